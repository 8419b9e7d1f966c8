//! Implements `covey model`, which lists and uses the language models of the cluster.
//!
//! Each model is served by an agent. A *hosted* model is an API behind a URL; every other model
//! runs on a computer of the cluster, which a user may have reserved.

mod key;

use covey_cluster_logic::market::reservation::{
    ReservationPhase, ReservationTarget, ReservationView,
};
use covey_models::{
    commands::{ChatMessage, ChatWithModel, ListModels, ModelCatalog, ModelRow},
    registry::{NameConflict, ServerPriority},
};

use super::{
    CliResult,
    args::ModelVerb,
    client::{Client, MAX_TIMEOUT},
    node,
    out::{Out, table},
    reserved,
    text::{NodeNameTable, or_dash},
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

    let rows: Vec<_> = catalog
        .models
        .iter()
        .map(|row| model_cells(row, reserved, names))
        .collect();
    let head =
        ["MODEL", "STATE", "AGENT", "COMPUTER", ">IN FLIGHT", ">TOKENS/s", ">CONTEXT", "NOTES"];
    let models = table(&head, &rows);
    if catalog.aliases.is_empty() {
        return models;
    }

    let aliases: Vec<_> = catalog
        .aliases
        .iter()
        .map(|alias| vec![alias.name.clone(), alias.models.join(", ")])
        .collect();
    format!("{}\n\n{}", models.trim_end(), table(&["ALIAS", "MODELS"], &aliases))
}

/// Formats the row of one model on one server. `reserved` are the cluster's current reservations.
fn model_cells(row: &ModelRow, reserved: &[ReservationView], names: &NodeNameTable) -> Vec<String> {
    let reservation = reservation_note(row, reserved, names);
    vec![
        row.model.clone(),
        state_text(row).to_owned(),
        row.agent.to_string(),
        or_dash(row.node.map(|node| names.of(node))),
        row.in_flight.to_string(),
        or_dash(row.tokens_per_s),
        or_dash(row.context_tokens),
        notes_text(row, reservation.as_deref()),
    ]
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

/// Names the user for whom a model is reserved right now, if any.
fn reservation_note(
    row: &ModelRow,
    reserved: &[ReservationView],
    names: &NodeNameTable,
) -> Option<String> {
    if row.is_hosted {
        return None;
    }
    let computer = ReservationTarget::Computer(row.node?);

    // A reservation of the whole computer takes precedence over a reservation of the model.
    let active: Vec<_> = reserved
        .iter()
        .filter(|view| view.phase == ReservationPhase::Active)
        .collect();
    let view = active
        .iter()
        .find(|view| view.terms.target == computer)
        .or_else(|| active.iter().find(|view| view.terms.target.is_model(&row.model)))?;

    Some(format!("reserved {}", reserved::holder_text(view, names)))
}

fn notes_text(row: &ModelRow, reservation: Option<&str>) -> String {
    let mut notes = Vec::new();
    if let Some(reservation) = reservation {
        notes.push(reservation);
    }
    if row.is_hosted {
        notes.push("hosted");
    }

    match row.priority {
        ServerPriority::Preferred => notes.push("preferred"),
        ServerPriority::Fallback => notes.push("fallback"),
        ServerPriority::Normal | ServerPriority::Separate => {}
    }

    match row.conflict {
        Some(NameConflict::Shadowed) => notes.push("a local model has this name"),
        Some(NameConflict::Differs) => notes.push("files differ between servers"),
        None => {}
    }

    notes.join(", ")
}
