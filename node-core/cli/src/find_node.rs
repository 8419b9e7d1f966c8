//! Resolves a node from a name or an id prefix.

use std::collections::BTreeSet;

use covey_node::control::ListNodes;
use covey_node_logic::node::NodeView;
use covey_types::{NodeId, audience::Audience};

use super::{CliError, CliResult, client::Client};

/// Returns the node of `nodes` with the id, the name or the id prefix `text`.
pub(super) fn node(text: &str, nodes: &[(NodeId, &str)]) -> CliResult<NodeId> {
    if let Ok(id) = text.parse::<NodeId>() {
        return Ok(id);
    }
    let all_nodes = || nodes.iter().copied();
    let by_name: Vec<_> = all_nodes().filter(|(_, name)| *name == text).collect();
    let matches = if by_name.is_empty() {
        let prefix = text.to_ascii_lowercase();
        let has_prefix =
            |id: NodeId| prefix.len() >= MIN_DIGITS && id.to_string().starts_with(&prefix);
        all_nodes().filter(|(id, _)| has_prefix(*id)).collect()
    } else {
        by_name
    };
    match matches.as_slice() {
        [(id, _)] => Ok(*id),
        [] => Err(CliError::Failed(format!("no node has the name or id {text:?}"))),
        several => {
            let list: Vec<_> =
                several.iter().map(|(id, name)| format!("{name} ({})", id.short())).collect();
            let list = list.join(", ");
            Err(CliError::Failed(format!("{text:?} is ambiguous: {list}; use a longer id")))
        }
    }
}

/// Minimum length of an id prefix, against accidental matches.
const MIN_DIGITS: usize = 4;

/// Returns ids and names of the members.
pub(super) fn named(nodes: &[NodeView]) -> Vec<(NodeId, &str)> {
    nodes.iter().map(|node| (node.id, node.name.as_str())).collect()
}

/// Resolves a member by name, id or id prefix.
pub(super) async fn member(client: &Client, text: &str) -> CliResult<NodeId> {
    let nodes = client.request(&ListNodes {}).await?;
    node(text, &named(&nodes))
}

/// Returns the audience of the members that `texts` name; `None` without a name.
pub(super) async fn audience(client: &Client, texts: &[String]) -> CliResult<Option<Audience>> {
    let mut nodes = BTreeSet::new();
    for text in texts {
        nodes.insert(member(client, text).await?);
    }
    Ok((!nodes.is_empty()).then_some(Audience::Only(nodes)))
}
