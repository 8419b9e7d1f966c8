//! Implements `covey name`, the commands of the name registry.
//!
//! The registry maps each name to the node that holds it, together with metadata that can be
//! searched. Names are divided into namespaces, whose *backend* decides whether a name stays local,
//! is replicated, or is granted by consensus.

mod group;
mod watch;

use covey_node::control::{
    CountNames, Deregister, DeregisterMatching, Lookup, NameOutcomes, NameToRegister, Register,
    SearchNames, SetName, WaitForName,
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
            let holder = client
                .request_within(&WaitForName { name, timeout_ms }, limit)
                .await?;

            let node_names = node::names(client).await?;
            out.result(&holder, || format!("{}  {}", node_names.of(holder.node), holder.node));
            Ok(())
        }
        NameVerb::Set { name, meta, expect } => {
            let request = SetName { name, expected: expect, metadata: metadata(&meta) };
            client
                .show(out, &request, |revision| format!("revision {}", revision.revision))
                .await
        }
        NameVerb::Group { verb } => group::run(client, out, verb).await,
        NameVerb::Namespace { verb } => group::namespaces(client, out, verb).await,
    }
}

/// Registers `names`, each with the same metadata, and fails if any of them is refused.
async fn register(
    client: &Client,
    out: &Out,
    names: Vec<Name>,
    holder: Option<Name>,
    meta: &[(String, String)],
) -> CliResult<()> {
    let metadata = metadata(meta);
    let entries = names
        .iter()
        .map(|name| NameToRegister { name: name.clone(), metadata: metadata.clone() })
        .collect();
    let reply = client.request(&Register { names: entries, holder }).await?;
    out.result(&reply, || outcomes_text(&names, &reply));

    // An outcome is `None` if the name was registered, and otherwise the reason for the refusal.
    let refused_count = reply.outcomes.iter().filter(|refusal| refusal.is_some()).count();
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
    // The reply has an outcome and a token for each name, in the order of the request.
    let results = reply.outcomes.iter().zip(&reply.tokens);

    let mut lines = Vec::new();
    for (name, (refusal, fencing_token)) in names.iter().zip(results) {
        lines.push(match refusal {
            None => format!("{name}  registered{}", token_suffix(*fencing_token)),
            Some(error) => format!("{name}  {}", error.why),
        });
    }

    lines.join("\n")
}

/// Prints the node that holds `name`. `linearizable` asks for an answer that Raft has confirmed to
/// be current, rather than one from this node's copy.
async fn lookup(client: &Client, out: &Out, name: Name, linearizable: bool) -> CliResult<()> {
    let holder = client.request(&Lookup { name: name.clone(), linearizable }).await?;
    let node_names = node::names(client).await?;

    let Some(owner) = holder else {
        if out.json {
            // Scripts get `null` as the result.
            out.result(&holder, String::new);
        }
        return Err(CliError::Failed(format!("no computer holds {name}")));
    };

    out.result(&holder, || {
        let token = token_suffix(owner.token);
        format!("{}  {}{token}", node_names.of(owner.node), owner.node)
    });
    if !out.json
        && let Some(index) = owner.index
    {
        out.note(&format!("at log index {index}"));
    }
    Ok(())
}

/// Formats a name's fencing token, the growing number that tells its holder from earlier holders.
/// Only names that are granted by consensus have one.
fn token_suffix(token: Option<u64>) -> String {
    match token {
        Some(token) => format!("  token {token}"),
        None => String::new(),
    }
}

async fn search(client: &Client, out: &Out, query: NameQuery) -> CliResult<()> {
    let page = client.request(&SearchNames(query)).await?;
    let node_names = node::names_for(client, out).await?;
    out.result(&page, || {
        let lines: Vec<_> = page.names.iter().map(|view| line(view, &node_names)).collect();
        if lines.is_empty() {
            "No matching names.".to_owned()
        } else {
            lines.join("\n")
        }
    });
    if out.json {
        return Ok(());
    }

    if let Some(next) = page.next {
        out.note(&format!("next page: --after {next}"));
    }
    if !page.indexed {
        out.note("slow search: no index covers these filters");
    }
    Ok(())
}

fn line(view: &NameView, node_names: &NodeNameTable) -> String {
    let token = token_suffix(view.token);
    format!("{}  {}{token}  {}", view.id, node_names.of(view.node), metadata_text(&view.metadata))
}

/// Formats metadata on one line.
fn metadata_text(metadata: &Metadata) -> String {
    metadata
        .iter()
        .map(|(field, values)| format!("{field}={}", values.0.join(",")))
        .collect::<Vec<_>>()
        .join(" ")
}

/// Converts the filter arguments into search terms.
async fn search_terms(client: &Client, args: TermArgs) -> CliResult<Vec<NameTerm>> {
    let mut terms = Vec::new();
    if let Some(name_or_id) = &args.on {
        let node = find_node::member(client, name_or_id).await?;
        terms.push(NameTerm::Node { node });
    }
    if let Some(namespace) = args.namespace {
        terms.push(NameTerm::Namespace { namespace });
    }
    if let Some(prefix) = args.prefix {
        terms.push(NameTerm::Prefix { prefix });
    }

    if !args.capability.is_empty() {
        terms.push(NameTerm::Capabilities { all: args.capability });
    }
    if let Some(kind) = args.kind {
        terms.push(NameTerm::Kind { kind });
    }
    if let Some(state) = args.state {
        terms.push(NameTerm::State { state });
    }

    for (field, value) in args.equals {
        terms.push(NameTerm::Equals { field, value });
    }
    for (field, min) in args.min {
        terms.push(NameTerm::Between { field, min: Some(min), max: None });
    }
    for (field, max) in args.max {
        terms.push(NameTerm::Between { field, min: None, max: Some(max) });
    }

    Ok(terms)
}
