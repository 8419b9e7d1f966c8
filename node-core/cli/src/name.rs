//! Implements `covey name`.

mod group;
mod watch;

use covey_node::control::{
    ApiError, CountNames, Deregister, DeregisterMatching, ListNodes, Lookup, NameOutcomes,
    NameToRegister, Register, SetName, WaitForName,
};
use covey_node_logic::name_registry::{NameQuery, NameTerm, NameView};
use covey_types::{Name, metadata::Metadata};

use crate::{
    CliError, CliResult,
    args::{NameVerb, TermArgs},
    client::{Client, RESPONSE_TIMEOUT},
    find_node, node,
    out::Out,
    text::{self, NodeNameTable},
};

pub(super) async fn run(client: &Client, out: &Out, verb: NameVerb) -> CliResult<()> {
    match verb {
        NameVerb::Register { names, meta, holder } => {
            register(client, out, names, holder, &meta).await
        }
        NameVerb::Deregister { matching: true, terms, .. } => {
            let terms = search_terms(client, terms).await?;
            let request = DeregisterMatching { terms };
            client
                .show(out, &request, |response| format!("released {} names", response.count))
                .await
        }
        NameVerb::Deregister { names, .. } => {
            client.change(out, &Deregister { names }, "names released").await
        }
        NameVerb::Lookup { name, linearizable } => lookup(client, out, name, linearizable).await,
        NameVerb::Search { terms, count: true, .. } => {
            let terms = search_terms(client, terms).await?;
            let count = client.request(&CountNames { terms }).await?;
            let qualifier = if count.exact { "" } else { "at least " };
            out.result(&count, || format!("{qualifier}{}", count.count));
            Ok(())
        }
        NameVerb::Search { terms, after, limit, .. } => {
            let terms = search_terms(client, terms).await?;
            search(client, out, NameQuery { terms, after, limit: Some(limit) }).await
        }
        NameVerb::Watch { prefix } => watch::run(client, out, prefix).await,
        NameVerb::Wait { name, timeout } => {
            let timeout_ms = text::millis(timeout);
            let limit = timeout.saturating_add(RESPONSE_TIMEOUT);
            let holder = client.request_within(&WaitForName { name, timeout_ms }, limit).await?;
            let names = node::names(client).await?;
            out.result(&holder, || format!("{}  {}", names.of(holder.node), holder.node));
            Ok(())
        }
        NameVerb::Set { name, meta, expect } => {
            let request = SetName { name, expected: expect, metadata: metadata(&meta) };
            client.show(out, &request, |revision| format!("revision {}", revision.revision)).await
        }
        NameVerb::Group { verb } => group::run(client, out, verb).await,
        NameVerb::Namespace { verb } => group::namespaces(client, out, verb).await,
    }
}

async fn register(
    client: &Client,
    out: &Out,
    names: Vec<Name>,
    holder: Option<Name>,
    meta: &[(String, String)],
) -> CliResult<()> {
    let metadata = metadata(meta);
    let claim = |name: &Name| NameToRegister { name: name.clone(), metadata: metadata.clone() };
    let claims = names.iter().map(claim).collect();
    let reply = client.request(&Register { names: claims, holder }).await?;
    out.result(&reply, || outcomes_text(&names, &reply));
    let refused_count = reply.outcomes.iter().flatten().count();
    if refused_count > 0 {
        let total = names.len();
        return Err(CliError::Failed(format!(
            "{refused_count} of {total} names were not registered"
        )));
    }
    Ok(())
}

/// Groups the `key=value` arguments into metadata; a repeated key gets several values.
fn metadata(meta: &[(String, String)]) -> Metadata {
    let mut metadata = Metadata::new();
    for (field, value) in meta {
        metadata.entry(field.clone()).or_default().0.push(value.clone());
    }
    metadata
}

fn outcomes_text(names: &[Name], reply: &NameOutcomes) -> String {
    let line = |((name, outcome), fencing_token): ((&Name, &Option<ApiError>), &Option<u64>)| {
        match outcome {
            None => format!("{name}  registered{}", token_suffix(*fencing_token)),
            Some(error) => format!("{name}  {}", error.why),
        }
    };
    let outcomes = names.iter().zip(&reply.outcomes).zip(&reply.tokens);
    outcomes.map(line).collect::<Vec<_>>().join("\n")
}

async fn lookup(client: &Client, out: &Out, name: Name, linearizable: bool) -> CliResult<()> {
    let holder = client.request(&Lookup { name: name.clone(), linearizable }).await?;
    let names = node::names(client).await?;
    match holder {
        None if !out.json => Err(CliError::Failed(format!("no node holds {name}"))),
        None => {
            out.result(&holder, String::new);
            Err(CliError::Failed(format!("no node holds {name}")))
        }
        Some(owner) => {
            out.result(&holder, || {
                let token = token_suffix(owner.token);
                format!("{}  {}{token}", names.of(owner.node), owner.node)
            });
            if let (false, Some(index)) = (out.json, owner.index) {
                out.note(&format!("at log index {index}"));
            }
            Ok(())
        }
    }
}

/// Formats the fencing token of a name from the consensus backend.
fn token_suffix(token: Option<u64>) -> String {
    token.map_or_else(String::new, |token| format!("  token {token}"))
}

async fn search(client: &Client, out: &Out, query: NameQuery) -> CliResult<()> {
    let page = client.request(&query).await?;
    let names = node::names_for(client, out).await?;
    out.result(&page, || {
        let lines: Vec<_> = page.names.iter().map(|view| line(view, &names)).collect();
        if lines.is_empty() { "No matching names.".to_owned() } else { lines.join("\n") }
    });
    if let (false, Some(next)) = (out.json, page.next) {
        out.note(&format!("next page: --after {next}"));
    }
    if !(out.json || page.indexed) {
        out.note("slow search: no index covers these filters");
    }
    Ok(())
}

fn line(view: &NameView, names: &NodeNameTable) -> String {
    let token = token_suffix(view.token);
    format!("{}  {}{token}  {}", view.id, names.of(view.node), fields(&view.metadata))
}

/// Formats metadata on one line.
fn fields(metadata: &Metadata) -> String {
    let field = |(field, values): (&String, &covey_types::metadata::MetadataValues)| {
        format!("{field}={}", values.0.join(","))
    };
    metadata.iter().map(field).collect::<Vec<_>>().join(" ")
}

/// Converts the filter arguments into search terms.
async fn search_terms(client: &Client, args: TermArgs) -> CliResult<Vec<NameTerm>> {
    let on = match &args.on {
        Some(text) => {
            let nodes = client.request(&ListNodes {}).await?;
            let node = find_node::node(text, &find_node::named(&nodes))?;
            Some(NameTerm::Node { node })
        }
        None => None,
    };
    let capabilities = args.capability;
    let between = |field, min, max| NameTerm::Between { field, min, max };
    Ok(on
        .into_iter()
        .chain(args.namespace.map(|namespace| NameTerm::Namespace { namespace }))
        .chain(args.prefix.map(|prefix| NameTerm::Prefix { prefix }))
        .chain((!capabilities.is_empty()).then_some(NameTerm::Capabilities { all: capabilities }))
        .chain(args.kind.map(|kind| NameTerm::Kind { kind }))
        .chain(args.state.map(|state| NameTerm::State { state }))
        .chain(args.equals.into_iter().map(|(field, value)| NameTerm::Equals { field, value }))
        .chain(args.min.into_iter().map(|(field, min)| between(field, Some(min), None)))
        .chain(args.max.into_iter().map(|(field, max)| between(field, None, Some(max))))
        .collect())
}
