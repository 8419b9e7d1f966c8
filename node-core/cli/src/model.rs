//! Implements `covey model`.

mod key;

use covey_cluster_logic::market::reservation::{
    ReservationPhase, ReservationTarget, ReservationView,
};
use covey_node::{
    control::{ChatMessage, ChatWithModel, ListModels, ModelCatalog, ModelRow},
    serve::models::{NameConflict, ServerPriority},
};

use super::{
    CliResult,
    args::ModelVerb,
    client::{Client, MAX_TIMEOUT},
    model_copy, node,
    out::{Out, table},
    reserved,
    text::NodeNameTable,
};

pub(super) async fn run(client: &Client, out: &Out, verb: ModelVerb) -> CliResult<()> {
    match verb {
        ModelVerb::Key { verb } => key::run(client, out, verb).await,
        ModelVerb::Ls => {
            let names = node::names_for(client, out).await?;
            let reserved = reserved::current(client).await;
            client
                .show(out, &ListModels {}, |catalog| catalog_text(catalog, &reserved, &names))
                .await
        }
        ModelVerb::Copy(args) => Box::pin(model_copy::copy(client, out, args)).await,
        ModelVerb::Copies => model_copy::list(client, out).await,
        ModelVerb::Cancel { model, to } => model_copy::cancel(client, out, model, to).await,
        ModelVerb::Chat { model, prompt } => {
            let messages = vec![ChatMessage { role: "user".to_owned(), content: prompt }];
            let request = ChatWithModel { model, messages };
            let response = client.request_within(&request, MAX_TIMEOUT).await?;
            out.result(&response, || response.text.clone());
            Ok(())
        }
    }
}

fn catalog_text(
    catalog: &ModelCatalog,
    reserved: &[ReservationView],
    names: &NodeNameTable,
) -> String {
    if catalog.models.is_empty() {
        return "No models yet. Share the servers of this computer: covey apply --running"
            .to_owned();
    }
    let row = |row: &ModelRow| {
        vec![
            row.model.clone(),
            state_text(row).to_owned(),
            row.agent.to_string(),
            row.node.map_or_else(|| "-".to_owned(), |node| names.of(node)),
            row.in_flight.to_string(),
            row.tokens_per_s.map_or_else(|| "-".to_owned(), |speed| speed.to_string()),
            row.context_tokens.map_or_else(|| "-".to_owned(), |tokens| tokens.to_string()),
            notes_text(row, reservation_note(row, reserved, names).as_deref()),
        ]
    };
    let rows: Vec<_> = catalog.models.iter().map(row).collect();
    let head = ["MODEL", "STATE", "AGENT", "NODE", ">IN FLIGHT", ">TOKENS/s", ">CONTEXT", "NOTES"];
    let models = table(&head, &rows);
    if catalog.aliases.is_empty() {
        return models;
    }
    let aliases = catalog.aliases.iter();
    let rows: Vec<_> = aliases.map(|it| vec![it.name.clone(), it.models.join(", ")]).collect();
    format!("{}\n\n{}", models.trim_end(), table(&["ALIAS", "MODELS"], &rows))
}

fn state_text(row: &ModelRow) -> &'static str {
    if row.node.is_none() {
        "unreachable"
    } else if row.conflict == Some(NameConflict::Shadowed) {
        "not used"
    } else if row.is_used_up {
        "over budget"
    } else if row.is_loaded == Some(true) {
        "loaded"
    } else {
        "ready"
    }
}

/// Names the holder of a model. The reservation of its computer precedes that of the model.
fn reservation_note(
    row: &ModelRow,
    reserved: &[ReservationView],
    names: &NodeNameTable,
) -> Option<String> {
    let computer = ReservationTarget::Computer(row.node.filter(|_| !row.is_hosted)?);
    let mut active = reserved.iter().filter(|view| view.phase == ReservationPhase::Active);
    let of_computer = active.clone().find(|view| view.terms.target == computer);
    let view =
        of_computer.or_else(|| active.find(|view| view.terms.target.is_model(&row.model)))?;
    Some(format!("reserved {}", reserved::holder_text(view, names)))
}

fn notes_text(row: &ModelRow, reservation: Option<&str>) -> String {
    let priority = match row.priority {
        ServerPriority::Preferred => Some("preferred"),
        ServerPriority::Fallback => Some("fallback"),
        ServerPriority::Normal | ServerPriority::Separate => None,
    };
    let conflict = row.conflict.map(|conflict| match conflict {
        NameConflict::Shadowed => "a local model has this name",
        NameConflict::Differs => "files differ between servers",
    });
    let notes = [reservation, row.is_hosted.then_some("hosted"), priority, conflict];
    notes.into_iter().flatten().collect::<Vec<_>>().join(", ")
}
