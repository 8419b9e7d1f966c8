//! Check before a move, a restart, an update or a restore stops an agent.
//!
//! The node that gets the command asks each node on which the agent would start next. Only a known
//! cause refuses the command. A node or a check that gives no answer in time does not, because the
//! command may be the way to get the agent off a computer that hangs.

use std::time::Duration;

use covey_node_logic::{Node, supervision::needs_restart};
use covey_runner::StartOccasion;
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, Requirement},
    certificate::Role,
};
use futures::future::{BoxFuture, join_all};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::{CheckResults, LocalParts};
use crate::{
    base::requests::RequestQueue,
    rpc::{NodeRpc, PeerQuery},
};

/// Time for the checks of one query. A client waits 15 s for its whole command.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(7);

/// Asks a node whether an agent could start there. The response has the causes why it could not.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct PreflightQuery {
    agent: Name,
    #[serde(default)]
    occasion: StartOccasion,
    /// Specification that the command would write; `None` if the current one stays.
    #[serde(default)]
    draft: Option<Box<AgentSpec>>,
    /// `true` if the start gets its secrets otherwise, as from the command, so that none has to exist.
    #[serde(default)]
    has_own_secrets: bool,
}

/// Reason why a command was not executed. The agent is untouched.
#[derive(Debug, thiserror::Error)]
#[error("{name} would not start on {computer}: {}", .reasons.join("; "))]
pub(crate) struct StartRefusal {
    pub(crate) name: Name,
    pub(crate) node: NodeId,
    /// Name of `node`.
    pub(crate) computer: String,
    pub(crate) occasion: StartOccasion,
    pub(crate) reasons: Vec<String>,
}

/// Work of the node that answers a query.
#[derive(Debug)]
struct Checklist {
    requirements: Vec<Requirement>,
    /// Specification of the instance that would start; `None` for a stopped agent.
    starting: Option<AgentSpec>,
    missing_secret: Option<String>,
}

impl PeerQuery for PreflightQuery {
    const NAME: &'static str = "preflight";
    const ROLE: Role = Role::Admin;
    const TIMEOUT: Duration = ANSWER_TIMEOUT.saturating_add(Duration::from_secs(1));
    type Response = Vec<String>;
}

impl PreflightQuery {
    /// Returns the query for a start with the current specification.
    pub(crate) fn new(agent: &Name, occasion: StartOccasion) -> Self {
        Self { agent: agent.clone(), occasion, draft: None, has_own_secrets: false }
    }

    /// Returns the query for a start with the specification `draft`.
    pub(crate) fn of_draft(draft: &AgentSpec, occasion: StartOccasion) -> Self {
        Self { draft: Some(Box::new(draft.clone())), ..Self::new(&draft.name, occasion) }
    }

    /// States whether the start does without the secrets that exist already.
    pub(crate) fn with_own_secrets(self, has_own_secrets: bool) -> Self {
        Self { has_own_secrets, ..self }
    }

    /// Asks the nodes concerned. `pin` is the preferred node that the command sets, if any.
    pub(crate) fn ask<'a>(
        self,
        requests: &'a RequestQueue,
        rpc: &'a NodeRpc,
        pin: Option<NodeId>,
    ) -> BoxFuture<'a, Result<(), StartRefusal>> {
        Box::pin(async move {
            // If the node is stopping, the command itself reports that.
            let queries = requests
                .read(move |node| self.address(node, pin))
                .await
                .unwrap_or_default();
            let mut pending = Vec::new();
            for (node, query) in &queries {
                pending.push(rpc.query(*node, query));
            }
            let responses = join_all(pending).await;

            for ((node, query), response) in queries.into_iter().zip(responses) {
                let reasons = response.unwrap_or_default();
                if reasons.is_empty() {
                    continue;
                }

                let Self { agent: name, occasion, .. } = query;
                let computer = requests
                    .read(move |local| local.computer_name(node))
                    .await
                    .unwrap_or_default();
                tracing::info!(agent = %name, computer, ?occasion, ?reasons, "command refused by a check");
                return Err(StartRefusal { name, node, computer, occasion, reasons });
            }

            Ok(())
        })
    }

    /// Returns each node to ask, with the query about its instance.
    fn address(mut self, node: &Node, pin: Option<NodeId>) -> Vec<(NodeId, Self)> {
        let Some(current) = node.spec(&self.agent) else {
            return Vec::new();
        };

        // A move is checked even for an agent that is down, which it would tie to the wrong node.
        if let (StartOccasion::Move, Some(target)) = (self.occasion, pin) {
            return Vec::from_iter(self.may_go_to(target, node).then_some((target, self)));
        }

        let new_pin = pin.filter(|_| pin != node.preferred_node(&self.agent));
        if let Some(draft) = &mut self.draft {
            draft.inherit_data_folder(current);
            draft.runtime.inherit_image_state(&current.runtime);

            // The command has a more precise refusal for an edit that would strand data.
            let stops_agent =
                needs_restart(current, draft) || self.has_own_secrets || new_pin.is_some();
            if self.occasion == StartOccasion::Update
                && (!stops_agent || node.continuity_error(draft).is_some())
            {
                return Vec::new();
            }
        }

        let mut queries = Vec::new();
        for (agent, host) in node.working_instances(&self.agent) {
            let target = new_pin.unwrap_or(host);
            let occasion = if target == host {
                self.occasion
            } else {
                StartOccasion::Move
            };
            if self.may_go_to(target, node) {
                queries.push((target, Self { agent, occasion, ..self.clone() }));
            }
        }
        queries
    }

    /// Returns `false` if the query has a draft that `member` may not read, and so would not run.
    fn may_go_to(&self, member: NodeId, node: &Node) -> bool {
        self.draft
            .as_ref()
            .is_none_or(|draft| node.may_read_spec(draft, member))
    }

    /// Makes all checks now, even if their last `results` are still valid. Returns `None` if this
    /// node would not run the agent, or is stopping.
    pub(super) async fn answer(
        self,
        from: NodeId,
        local: LocalParts,
        results: CheckResults,
    ) -> Option<Vec<String>> {
        // The needs of a draft must not be published as unmet.
        let results = if self.draft.is_some() {
            CheckResults::default()
        } else {
            results
        };
        let occasion = self.occasion;
        let Checklist { requirements, starting, missing_secret } = local
            .requests
            .read(move |node| self.checklist(node, from))
            .await
            .ok()??;

        // Separate timeouts keep a slow registry from hiding an obstacle in the engine.
        let search = async { local.host.find_obstacle(starting.as_ref()?, occasion).await };
        let (unmet, obstacle) = tokio::join!(
            timeout(ANSWER_TIMEOUT, results.check_all(requirements)),
            timeout(ANSWER_TIMEOUT, search),
        );

        // An obstacle often repeats an unmet requirement, with a remedy. Its reader may sit at
        // another computer.
        let mut causes = match obstacle {
            Ok(Some(cause)) => vec![cause.replace(" on this computer", "")],
            Ok(None) | Err(_) => unmet.unwrap_or_default(),
        };
        causes.extend(missing_secret);
        Some(causes)
    }

    fn checklist(self, node: &Node, from: NodeId) -> Option<Checklist> {
        let current = node.spec(&self.agent)?;
        let (spec, requirements) = match &self.draft {
            Some(draft) if draft.name != current.name => return None,
            Some(draft) => (&**draft, node.requirements_of_draft(draft, from)?),
            None => (&**current, node.requirements_of(&self.agent)),
        };
        let mut checklist = Checklist { requirements, starting: None, missing_secret: None };

        // Stopped stacks that depend on each other may be moved in any order.
        if current.instances().any(|instance| node.should_check_agent(&instance)) {
            let starting = if self.occasion == StartOccasion::Move {
                node.spec_for_arrival(spec)
            } else {
                spec.clone()
            };
            checklist.starting = Some(AgentSpec { name: self.agent.clone(), ..starting });
            if !self.has_own_secrets
                && let Err(missing) = node.open_secrets(&spec.secrets)
            {
                checklist.missing_secret = Some(missing.to_string());
            }
        }

        Some(checklist)
    }
}
