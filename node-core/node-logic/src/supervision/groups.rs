//! Supervision groups: restarts after the exit of a sibling, across nodes.
//!
//! Agents in a supervision group (*siblings*) restart when one of them crashes, as in Erlang. There
//! is no coordinator. Instead, each start and each crash gets an *epoch*, a number that grows
//! across the cluster, and agents publish their latest crash in `AgentStatus::crash_epoch`.
//!
//! An agent restarts if it was started before a relevant sibling's crash; the group's strategy says
//! which siblings are relevant. The new instance has a later epoch than the crash, so it is not
//! restarted again, no matter in which order the nodes learn of all this.

use covey_types::{
    agent::{AgentPhase, AgentStatus, GroupStrategy, SupervisionGroup},
    ids::{Epoch, Name},
};

use crate::supervision::{DesiredState, decision_inputs::DecisionInputs, stored_agent};

/// Another agent or replica in the same supervision group.
struct Sibling<'a> {
    name: Name,
    /// Position in the start order of the group; lower numbers start first.
    order: u32,
    /// `None` if no online node hosts the sibling.
    status: Option<&'a AgentStatus>,
}

impl Sibling<'_> {
    fn has_failed(&self) -> bool {
        self.status.is_some_and(|status| status.phase == AgentPhase::Failed)
    }

    /// Whether the sibling runs or has ended, so that later agents need not wait for it.
    fn is_past_start(&self) -> bool {
        let Some(status) = self.status else { return false };
        matches!(status.phase, AgentPhase::Running | AgentPhase::Finished | AgentPhase::Failed)
    }
}

impl<'a> DecisionInputs<'a> {
    /// Returns `true` if a relevant sibling ended unexpectedly after the start of instance `epoch`.
    pub(super) fn has_sibling_failed(&self, desired: &DesiredState<'_>, epoch: Epoch) -> bool {
        self.restart_siblings(desired)
            .iter()
            .any(|sibling| sibling.status.is_some_and(|status| status.crash_epoch > epoch))
    }

    /// Returns a relevant sibling that exceeded its restart limit, which keeps this agent from
    /// running.
    pub(super) fn failed_sibling(&self, desired: &DesiredState<'_>) -> Option<Name> {
        let failed = self.restart_siblings(desired).into_iter().find(Sibling::has_failed)?;
        Some(failed.name)
    }

    /// Returns a sibling with a lower start order that must run before this agent starts.
    pub(super) fn earlier_sibling(&self, desired: &DesiredState<'_>) -> Option<Name> {
        let group = desired.spec.group.as_ref()?;
        self.siblings(desired, group)
            .into_iter()
            .find(|sibling| sibling.order < group.order && !sibling.is_past_start())
            .map(|sibling| sibling.name)
    }

    /// Returns the siblings whose exits restart this agent.
    fn restart_siblings(&self, desired: &DesiredState<'_>) -> Vec<Sibling<'a>> {
        let Some(group) = &desired.spec.group else {
            return Vec::new();
        };

        let mut siblings = self.siblings(desired, group);
        siblings.retain(|sibling| match group.strategy {
            GroupStrategy::OneForAll => true,
            GroupStrategy::RestForOne => sibling.order < group.order,
            GroupStrategy::OneForOne => false,
        });
        siblings
    }

    /// Returns the other agents of the supervision group that should run.
    fn siblings(&self, desired: &DesiredState<'_>, group: &SupervisionGroup) -> Vec<Sibling<'a>> {
        let mut siblings = Vec::new();
        for member in self.relations.members(&group.name) {
            let Some((spec, _)) = stored_agent(self.view.gossip, member) else {
                continue;
            };
            let order = spec.group.as_ref().map_or(0, |group| group.order);

            for name in spec.instances() {
                // A stopped sibling neither delays nor restarts this agent.
                let should_run = self.desired_state(&name).is_some_and(|state| state.intent.run);
                if name != desired.name && should_run {
                    let status = self.host_of(&name).map(|(_, status)| status);
                    siblings.push(Sibling { name, order, status });
                }
            }
        }

        siblings
    }
}
