//! Resolves a node from a name or an id prefix.

use std::collections::BTreeSet;

use covey_node::control::ListNodes;
use covey_node_logic::node::{NodeView, People};
use covey_types::{NodeId, audience::Audience};

use super::{CliError, CliResult, client::Client};

/// Minimum length of an id prefix, which prevents accidental matches.
const MIN_DIGITS: usize = 4;

/// Resolves `text`, which is an id, a name or an id prefix, among the ids and names in `nodes`.
pub(super) fn node(text: &str, nodes: &[(NodeId, &str)]) -> CliResult<NodeId> {
    if let Ok(id) = text.parse::<NodeId>() {
        return Ok(id);
    }

    // A name takes precedence, because it may happen to look like the start of an id.
    let mut matches: Vec<_> = nodes.iter().copied().filter(|(_, name)| *name == text).collect();
    if matches.is_empty() && text.len() >= MIN_DIGITS {
        let prefix = text.to_ascii_lowercase();
        matches = nodes
            .iter()
            .copied()
            .filter(|(id, _)| id.to_string().starts_with(&prefix))
            .collect();
    }

    match matches.as_slice() {
        [(id, _)] => Ok(*id),
        [] => Err(CliError::Failed(format!(
            "no computer has the name or id {text:?}; `covey nodes` lists your computers"
        ))),
        several => {
            let list = several
                .iter()
                .map(|(id, name)| format!("{name} ({})", id.short()))
                .collect::<Vec<_>>()
                .join(", ");
            Err(CliError::Failed(format!("{text:?} is ambiguous: {list}; use a longer id")))
        }
    }
}

/// Returns each member's id and name, in the form that the function `node` searches.
pub(super) fn named(nodes: &[NodeView]) -> Vec<(NodeId, &str)> {
    nodes.iter().map(|node| (node.id, node.name.as_str())).collect()
}

/// Resolves a member by name, id or id prefix.
pub(super) async fn member(client: &Client, text: &str) -> CliResult<NodeId> {
    let nodes = client.request(&ListNodes {}).await?;
    node(text, &named(&nodes))
}

/// Returns a client whose commands run on the member with this name, id or id prefix.
pub(super) async fn client_on(client: &Client, text: &str) -> CliResult<Client> {
    let nodes = client.request(&ListNodes {}).await?;
    let id = node(text, &named(&nodes))?;

    match nodes.iter().find(|node| node.id == id) {
        Some(node) => Ok(client.on(node)),
        None => Err(CliError::Failed(format!("{text} is not in this cluster"))),
    }
}

/// Like [`member`], but also accepts the name of a person who uses exactly one computer.
pub(super) async fn computer_of(client: &Client, text: &str) -> CliResult<NodeId> {
    let mut nodes = client.request(&ListNodes {}).await?;
    let error = match node(text, &named(&nodes)) {
        Ok(id) => return Ok(id),
        Err(error) => error,
    };

    nodes.retain(|node| {
        node.person
            .as_ref()
            .is_some_and(|name| People::is_same_name(name, text))
    });
    match nodes.as_slice() {
        [] => Err(error),
        [node] => Ok(node.id),
        several => {
            let names: Vec<&str> = several.iter().map(|node| node.name.as_str()).collect();
            let names = names.join(", ");
            Err(CliError::Failed(format!("{text} uses several computers: choose one of {names}")))
        }
    }
}

/// Resolves `texts` to an audience, the members that are trusted with a secret or with data.
/// Returns `None` if `texts` is empty.
pub(super) async fn audience(client: &Client, texts: &[String]) -> CliResult<Option<Audience>> {
    if texts.is_empty() {
        return Ok(None);
    }

    let mut nodes = BTreeSet::new();
    for text in texts {
        nodes.insert(member(client, text).await?);
    }
    Ok(Some(Audience::Only(nodes)))
}
