//! Exposure: what the finder or thief of a member's disk gets.
//!
//! The answer cannot be exact. No node tracks every copy that a member ever stored, and the
//! member's own reports vanish when it is removed. The lists therefore name everything that the
//! member may have, and mark what it is known to have.

use covey_types::{
    agent::Runtime,
    ids::{Name, NodeId},
    secret::SecretName,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    data_folders::DataStatus,
    node::Node,
    records::{SharedKey, SharedValue},
    supervision::{name_of, owner_of, versions_of},
};

/// What a member may have on its disk and what it has set up, as far as this node can tell.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Exposure {
    /// Name of the member.
    pub name: String,
    /// `true` if the member has been removed.
    pub is_removed: bool,
    /// Secrets whose current value the member could read.
    pub secrets: Vec<SecretName>,
    /// Data folders that the member may have a copy of, including those of removed agents.
    pub data: Vec<HeldCopy>,
    /// Agent logs that the member may have a copy of.
    pub logs: Vec<HeldCopy>,
    /// Agents whose specifications contain environment variables, in any version.
    pub variables: Vec<Name>,
    /// Agents whose specifications the member wrote. They stay after its removal.
    pub agents: Vec<Name>,
    /// Other members whose role the member granted, itself or through admins that it made.
    pub admitted: Vec<NodeId>,
}

/// Copy of an agent's data or log that a member may have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct HeldCopy {
    pub agent: Name,
    /// `true` if the member is known to have the copy.
    pub is_certain: bool,
}

impl Node {
    /// Returns `true` if this node knows that an admin has removed `node`.
    #[must_use]
    pub fn is_removed(&self, node: NodeId) -> bool {
        self.roster.revoked().is_revoked(node)
    }

    /// Returns the exposure of a current or former member; `None` if `node` never was one.
    #[must_use]
    pub fn exposure(&self, node: NodeId) -> Option<Exposure> {
        // Return early if `node` never was a member. Even a deleted entry would have a timestamp.
        self.gossip.shared().stamp(&SharedKey::Member(node))?;
        let name = match name_of(&self.gossip, node) {
            Some(name) => name.to_owned(),
            None => node.short(),
        };

        let secrets = self
            .secrets()
            .into_iter()
            .filter(|secret| secret.readers.contains(&node) || secret.exposed_to.contains(&name))
            .map(|secret| secret.name)
            .collect();

        let mut exposure = Exposure {
            name,
            is_removed: self.is_removed(node),
            secrets,
            data: Vec::new(),
            logs: Vec::new(),
            variables: Vec::new(),
            agents: Vec::new(),
            admitted: Vec::new(),
        };
        self.add_agents_and_members(node, &mut exposure);
        self.add_copies(node, &mut exposure);
        Some(exposure)
    }

    /// Adds the agents that have environment variables, the agents that `node` wrote, and the
    /// members that it admitted.
    fn add_agents_and_members(&self, node: NodeId, exposure: &mut Exposure) {
        for (key, stamp, value) in self.gossip.shared().entries() {
            match (key, value) {
                (SharedKey::Spec(agent), SharedValue::Spec(_)) => {
                    let versions = versions_of(&self.gossip, agent);
                    if versions.iter().any(|version| has_variables(&version.spec.runtime)) {
                        exposure.variables.push(agent.clone());
                    }

                    // The last writer is not always the owner: after a failed update, the previous
                    // version is in effect again, and its author owns the agent.
                    let is_own = stamp.node == node || owner_of(&self.gossip, agent) == Some(node);
                    if is_own {
                        exposure.agents.push(agent.clone());
                    }
                }
                (SharedKey::Member(member), SharedValue::Member(certificate)) => {
                    let is_third_node = *member != node && *member != self.me;
                    let is_member = self.roster.role(*member).is_some();
                    let is_admitted_by_node = certificate.issuers().any(|issuer| issuer == node);
                    if is_third_node && is_member && is_admitted_by_node {
                        exposure.admitted.push(*member);
                    }
                }
                _ => {}
            }
        }
    }

    /// Adds all logs and data folders, and marks those that `node` is known to have.
    fn add_copies(&self, node: NodeId, exposure: &mut Exposure) {
        let mut names = self.data_names();
        for agent in self.agents() {
            if self.spec(&agent.id).is_some_and(|spec| spec.keeps_state()) {
                names.push(agent.id.clone());
            }
            exposure
                .logs
                .push(HeldCopy { is_certain: agent.node == Some(node), agent: agent.id });
        }

        names.sort_unstable();
        names.dedup();
        for agent in names {
            let is_certain = self
                .data_status(&agent)
                .is_some_and(|status| has_known_copy(&status, node));
            exposure.data.push(HeldCopy { agent, is_certain });
        }
    }
}

/// Returns `true` if `node` used the folder last, or took or stores a known snapshot.
fn has_known_copy(status: &DataStatus, node: NodeId) -> bool {
    if status.primary == Some(node) {
        return true;
    }

    for stored in status.newest.iter().chain(&status.earlier) {
        if stored.snapshot.node == node || stored.nodes.contains(&node) {
            return true;
        }
    }

    status
        .conflicts
        .iter()
        .any(|conflict| conflict.snapshot.node == node || conflict.nodes.contains(&node))
}

fn has_variables(runtime: &Runtime) -> bool {
    match runtime {
        Runtime::Program(program) => !program.env.is_empty(),
        Runtime::Project(project) => {
            project.services.values().any(|service| !service.env.is_empty())
        }
        _ => false,
    }
}
