//! Implements `covey model`.

use covey_node::control::{ChatMessage, ChatWithModel, ListModels, ModelCatalog, ModelRow};

use super::{
    CliResult,
    args::ModelVerb,
    client::{Client, MAX_TIMEOUT},
    model_copy, node,
    out::{Out, table},
    text::NodeNameTable,
};

pub(super) async fn run(client: &Client, out: &Out, verb: ModelVerb) -> CliResult<()> {
    match verb {
        ModelVerb::Ls => {
            let names = node::names_for(client, out).await?;
            client.show(out, &ListModels {}, |catalog| catalog_text(catalog, &names)).await
        }
        ModelVerb::Copy(args) => Box::pin(model_copy::copy(client, out, args)).await,
        ModelVerb::Copies => model_copy::list(client, out).await,
        ModelVerb::Cancel { model, to } => model_copy::cancel(client, out, model, to).await,
        ModelVerb::Chat { model, prompt } => {
            let messages = vec![ChatMessage { role: "user".to_owned(), content: prompt }];
            let request = ChatWithModel { model, messages };
            let response = client.request_within(&request, MAX_TIMEOUT).await?;
            out.result(&response, || response.clone());
            Ok(())
        }
    }
}

fn catalog_text(catalog: &ModelCatalog, names: &NodeNameTable) -> String {
    if catalog.models.is_empty() {
        return "No models yet. Share the servers of this computer: covey import --running"
            .to_owned();
    }
    let row = |row: &ModelRow| {
        let state = match (row.node, row.is_used_up) {
            (None, _) => "unreachable",
            (Some(_), true) => "over budget",
            (Some(_), false) => "ready",
        };
        vec![
            row.model.clone(),
            state.to_owned(),
            row.agent.to_string(),
            row.node.map_or_else(|| "-".to_owned(), |node| names.of(node)),
            row.in_flight.to_string(),
            row.tokens_per_s.map_or_else(|| "-".to_owned(), |speed| speed.to_string()),
        ]
    };
    let rows: Vec<_> = catalog.models.iter().map(row).collect();
    table(&["MODEL", "STATE", "AGENT", "NODE", ">IN FLIGHT", ">TOKENS/s"], &rows)
}
