//! Steps of an adoption up to the creation of its agent.
//!
//! An *adoption* turns a project that Compose runs into an agent. The data is copied while the old
//! containers still run, so that the project is down only briefly. Each phase is written to the
//! journal first. Whether these steps succeed or fail, `recovery` follows them.

use std::sync::Arc;

use covey_types::{Instant, NodeId, agent::AgentSpec};

use super::{JournalEntry, Next, Procedure, StackStep};
use crate::Node;

/// Adoption of one project. `C` is the shell's record of a container of Compose.
#[derive(Clone, Debug)]
pub struct AdoptionProcedure<C> {
    spec: Arc<AgentSpec>,
    /// Ids of the containers in the plan that the person has confirmed.
    planned_ids: Vec<String>,
    stage: AdoptionStage<C>,
}

/// Work of the shell for an [`AdoptionProcedure`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdoptionAction<C> {
    /// Shows a step as the progress.
    Show(StackStep),
    /// Replaces the journal entry durably.
    Record(JournalEntry<C>),
    /// Fails if this computer could not start the stack.
    CheckStart,
    /// Permits the stack to use its folders and volumes as its data.
    Grant,
    /// Copies the data to the snapshot store, and shows `next`. A person may cancel until then.
    Precopy { next: StackStep },
    /// Passes the containers of the project to [`AdoptionProcedure::report_containers`].
    ListContainers,
    /// Stops the containers of Compose, and frees their names.
    StopContainers(Vec<C>),
    /// Creates the agent, with the checks of a person's command.
    StartAgent { pin: NodeId },
}

#[derive(Clone, Debug)]
enum AdoptionStage<C> {
    Planned,
    Checked,
    Copied,
    Listed { ids: Vec<String>, containers: Vec<C> },
    Switched,
}

impl<C> AdoptionProcedure<C> {
    /// Begins to adopt the containers with `planned_ids` as the new agent `spec`.
    #[must_use]
    pub fn new(spec: Arc<AgentSpec>, planned_ids: Vec<String>) -> Self {
        Self { spec, planned_ids, stage: AdoptionStage::Planned }
    }

    /// Takes the result of [`AdoptionAction::ListContainers`].
    pub fn report_containers(&mut self, ids: Vec<String>, containers: Vec<C>) {
        self.stage = AdoptionStage::Listed { ids, containers };
    }

    /// Checks that this node would run the stack, before any container stops.
    fn check_placement(&self, node: &Node) -> Result<(), String> {
        let me = node.id();
        for candidate in node.preview_agent(AgentSpec::clone(&self.spec), Some(me)).candidates {
            if candidate.node == me && !candidate.excluded.is_empty() {
                return Err(format!("{}: {}", candidate.name, candidate.excluded.join("; ")));
            }
        }

        Ok(())
    }
}

impl<C: Clone> Procedure for AdoptionProcedure<C> {
    type Action = AdoptionAction<C>;

    fn step(&mut self, node: &Node, _now: Instant) -> Result<Next<Self::Action>, String> {
        let (stage, actions) = match &self.stage {
            AdoptionStage::Planned => (AdoptionStage::Checked, vec![AdoptionAction::CheckStart]),
            AdoptionStage::Checked => {
                self.check_placement(node)?;

                let actions = vec![
                    AdoptionAction::Record(JournalEntry::Copy),
                    AdoptionAction::Show(StackStep::Copying),
                    AdoptionAction::Grant,
                    AdoptionAction::Precopy { next: StackStep::Stopping },
                ];
                (AdoptionStage::Copied, actions)
            }
            AdoptionStage::Copied => return Ok(Next::Act(vec![AdoptionAction::ListContainers])),
            AdoptionStage::Listed { ids, containers } => {
                // The copy may have taken hours, in which a cron job may have updated the stack.
                if *ids != self.planned_ids {
                    return Err("its containers have changed since the plan; try again".to_owned());
                }
                if node.agent(&self.spec.name).is_some() {
                    return Err("an agent of this name was started meanwhile".to_owned());
                }

                // The downtime begins here.
                let actions = vec![
                    AdoptionAction::Record(JournalEntry::Switch(containers.clone())),
                    AdoptionAction::StopContainers(containers.clone()),
                    AdoptionAction::StartAgent { pin: node.id() },
                ];
                (AdoptionStage::Switched, actions)
            }
            AdoptionStage::Switched => return Ok(Next::Done),
        };

        self.stage = stage;
        Ok(Next::Act(actions))
    }
}
