//! Reads of the node's state that several parts of a backup or a restore need.

use std::collections::BTreeMap;

use covey_node::{NodeHandle, base::requests::AskError};
use covey_node_logic::{Node, records::SharedKey};
use covey_types::{Name, NodeId, address::AddressUse, agent::AgentSpec, secret::SecretName};

use crate::manifest::{SavedAgent, SavedReach, SavedSecret};

pub(super) fn computers(node: &Node) -> BTreeMap<NodeId, String> {
    node.nodes()
        .into_iter()
        .map(|member| (member.id, member.name))
        .collect()
}

pub(super) fn present_members(node: &Node) -> Vec<NodeId> {
    let present = node.members().filter(|(_, _, state)| state.is_present());
    present.map(|(id, ..)| id).collect()
}

pub(super) fn agent(node: &Node, spec: &AgentSpec) -> SavedAgent {
    let instances: Vec<_> = spec.instances().filter_map(|name| node.agent(&name)).collect();
    SavedAgent {
        spec: spec.clone(),
        should_run: instances.iter().any(|instance| instance.should_run),
        pin: instances.first().and_then(|instance| instance.pin),
        stopped_services: node.stopped_services(&spec.name).into_iter().collect(),
        reach: reach(node, &spec.name),
    }
}

pub(super) fn reach(node: &Node, agent: &Name) -> SavedReach {
    SavedReach {
        address: node.virtual_ip(&AddressUse::Stack(agent.clone())),
        access: node.service_access(agent),
    }
}

/// Returns `true` if a key has neither a value nor a tombstone. A revoked API key thus stays revoked.
pub(super) async fn is_unwritten(node: &NodeHandle, key: SharedKey) -> Result<bool, AskError> {
    node.read(move |node| node.shared().entry(&key).is_none()).await
}

/// Returns the selected secrets, and adds a gap for each one that this node may not read.
pub(super) fn secrets(
    node: &Node,
    select: impl Fn(&SecretName) -> bool,
    gaps: &mut Vec<String>,
) -> Vec<SavedSecret> {
    let mut saved = Vec::new();
    for secret in node.secrets().into_iter().filter(|secret| select(&secret.name)) {
        let name = secret.name;
        let Some(values) = node.secret_values(&name) else {
            gaps.push(format!(
                "The secret {name} is missing, because {} can't read it. Add that computer to its \
                 readers with `covey secret share`.",
                node.status().name
            ));
            continue;
        };
        saved.push(SavedSecret { name, value: values.present, audience: secret.audience });
    }
    saved
}
