//! Supervision groups: restarts after the exit of a sibling, across nodes.
//!
//! A supervision group has no coordinator. Every status carries the time of the agent's latest
//! unexpected exit ([`AgentStatus::crash_epoch`](covey_types::agent::AgentStatus::crash_epoch)) as an epoch,
//! which lies between the epochs of the instances before and after the exit. A member whose
//! instance is older than a relevant exit of a sibling is restarted, and its new instance is then
//! younger than that exit. The rule therefore converges, regardless of the node and the order in
//! which it is applied.

use covey_types::{
    agent::{AgentPhase, AgentStatus, GroupStrategy, SupervisionGroup},
    ids::{Epoch, Name},
};

use crate::supervision::{DesiredState, decision_inputs::DecisionInputs, stored_agent};

struct Sibling<'a> {
    name: Name,
    order: u32,
    status: Option<&'a AgentStatus>,
}

impl<'a> DecisionInputs<'a> {
    /// Returns `true` if a relevant sibling ended unexpectedly after the start of instance `epoch`.
    pub(super) fn has_sibling_failed(&self, desired: &DesiredState<'_>, epoch: Epoch) -> bool {
        self.restart_siblings(desired)
            .any(|sibling| sibling.status.is_some_and(|s| s.crash_epoch > epoch))
    }

    /// Returns a relevant sibling that exceeded its restart limit, which keeps this agent from
    /// running.
    pub(super) fn failed_sibling(&self, desired: &DesiredState<'_>) -> Option<Name> {
        let has_failed = |status: &AgentStatus| status.phase == AgentPhase::Failed;
        self.restart_siblings(desired)
            .find(|sibling| sibling.status.is_some_and(has_failed))
            .map(|sibling| sibling.name)
    }

    /// Returns a sibling with a lower start order that must run before this agent starts.
    pub(super) fn earlier_sibling(&self, desired: &DesiredState<'_>) -> Option<Name> {
        let group = desired.spec.group.as_ref()?;
        let is_past_start = |status: &AgentStatus| {
            matches!(status.phase, AgentPhase::Running | AgentPhase::Finished | AgentPhase::Failed)
        };
        self.siblings(desired, group)
            .find(|sibling| {
                sibling.order < group.order && !sibling.status.is_some_and(is_past_start)
            })
            .map(|sibling| sibling.name)
    }

    /// Returns the siblings whose exits restart this agent.
    fn restart_siblings(&self, desired: &DesiredState<'_>) -> impl Iterator<Item = Sibling<'a>> {
        let group = desired.spec.group.as_ref();
        let siblings = group.into_iter().flat_map(|group| self.siblings(desired, group));
        let rule = group.map(|group| (group.strategy, group.order));
        siblings.filter(move |sibling| match rule {
            Some((GroupStrategy::OneForAll, _)) => true,
            Some((GroupStrategy::RestForOne, order)) => sibling.order < order,
            Some((GroupStrategy::OneForOne, _)) | None => false,
        })
    }

    /// Returns the other agents of the supervision group that should run.
    fn siblings(
        &self,
        desired: &DesiredState<'_>,
        group: &SupervisionGroup,
    ) -> impl Iterator<Item = Sibling<'a>> {
        let inputs = *self;
        let own_name = desired.name.clone();
        let members: Vec<&'a Name> = self.relations.members(&group.name).collect();
        members
            .into_iter()
            .filter_map(move |member| stored_agent(inputs.view.gossip, member))
            .flat_map(|(spec, _)| {
                let order = spec.group.as_ref().map_or(0, |group| group.order);
                spec.instances().map(move |name| (name, order))
            })
            .filter(move |(name, _)| *name != own_name)
            .filter(move |(name, _)| {
                inputs.desired_state(name).is_some_and(|desired| desired.intent.run)
            })
            .map(move |(name, order)| {
                let status = inputs.holder(&name).map(|(_, status)| status);
                Sibling { name, order, status }
            })
    }
}
