//! Requirements of agents that this node checks beforehand, and the result of those checks.

use std::{collections::BTreeSet, sync::Arc};

use covey_types::{
    agent::{AgentSpec, Requirement, RuntimeKind, UnmetRequirements},
    alert::Subject,
    certificate::Role,
    ids::{Name, NodeId},
    wire,
};

use crate::{
    node::Node,
    problems::{ProblemKind, ProblemView, Remedy},
    records::{NodeRecord, NodeRecordKey},
    supervision::{
        DecisionInputs, DesiredState, HoldReason, desired_state, placement, specs, stored_agent,
        summary_of, unmet_of,
    },
};

/// Maximum size of the published unmet requirements, in bytes: some 150 of them, which fit into one
/// gossip message. Further ones are found by a failed start.
const MAX_UNMET_LEN: usize = 32 << 10;

impl Node {
    /// Returns the requirements to check: those of the agents that should run, and may run here,
    /// and the free space for those that do.
    #[must_use]
    pub fn requirements(&self) -> BTreeSet<Requirement> {
        let mut requirements = BTreeSet::new();
        for spec in specs(&self.gossip) {
            let needed = self.open_requirements(spec);
            let is_wanted = |name: Name| {
                desired_state(&self.gossip, &name)
                    .is_some_and(|desired| desired.intent.run && self.may_check(&desired))
            };
            if !needed.is_empty() && spec.instances().any(is_wanted) {
                requirements.extend(needed);
            }
        }

        let hosted = self.gossip.agents_of(self.me).filter_map(|(name, _)| self.spec(name));
        requirements.extend(hosted.flat_map(|spec| spec.space_requirements()));
        requirements.retain(|requirement| requirement.applies_to(self.me));
        requirements
    }

    /// Returns the requirements of one agent, replica or replicated agent; none unless it may run
    /// here.
    #[must_use]
    pub fn requirements_of(&self, name: &Name) -> Vec<Requirement> {
        let instance = self.spec(name).and_then(|spec| spec.instances().next());
        let desired = instance.and_then(|instance| desired_state(&self.gossip, &instance));
        let desired = desired.filter(|desired| self.may_check(desired));
        let all = desired.into_iter().flat_map(|desired| self.open_requirements(desired.spec));
        all.filter(|requirement| requirement.applies_to(self.me)).collect()
    }

    /// Returns the node that an agent prefers, which has the folders that the agent mounts.
    #[must_use]
    pub fn preferred_node(&self, name: &Name) -> Option<NodeId> {
        stored_agent(&self.gossip, name)?.1.pin
    }

    /// Returns the specification of an agent, if this node would run it after an edit by `editor`.
    #[must_use]
    pub fn spec_to_check(&self, name: &Name, editor: NodeId) -> Option<AgentSpec> {
        let instance = self.spec(name)?.instances().next()?;
        let mut desired = desired_state(&self.gossip, &instance)?;
        desired.intent.owner = editor;
        self.may_check(&desired).then(|| AgentSpec::clone(desired.spec))
    }

    /// Returns `true` if this node would run the program of an agent. A check tells the cluster
    /// whether a path exists, so it needs the same consent as a start.
    pub(super) fn may_check(&self, desired: &DesiredState<'_>) -> bool {
        self.roster.role(self.me) >= Some(Role::Worker)
            && summary_of(&self.gossip, self.me).is_some_and(|summary| {
                placement::is_suitable(desired.spec, summary)
                    && placement::is_permitted(desired.spec, &desired.intent, self.me, summary)
            })
    }

    /// Returns `true` for a project on a `host` whose container engine does not answer.
    pub(super) fn lacks_engine(&self, spec: &AgentSpec, host: NodeId) -> bool {
        spec.runtime.kind() == RuntimeKind::Project
            && unmet_of(&self.gossip, host)
                .is_some_and(|unmet| unmet.contains_key(&Requirement::Engine))
    }

    /// Publishes the unmet requirements, if they have changed.
    pub(super) fn on_unmet(&mut self, mut unmet: UnmetRequirements) {
        let mut room = MAX_UNMET_LEN;
        unmet.retain(|requirement, cause| {
            let entry = wire::to_bytes(&(requirement, &*cause)).ok();
            let rest = entry.and_then(|entry| room.checked_sub(entry.len()));
            room = rest.unwrap_or(room);
            rest.is_some()
        });
        let unmet = (!unmet.is_empty()).then_some(unmet);
        if unmet.as_ref() != unmet_of(&self.gossip, self.me) {
            let record = unmet.map(|unmet| NodeRecord::Unmet(Arc::new(unmet)));
            self.out.publish_record(NodeRecordKey::Unmet, record);
        }
    }
}

/// Returns the notice about an agent on `host` whose requirements no other node meets. The first
/// replica stands for all replicas.
pub(super) fn no_failover_problem(
    desired: &DesiredState<'_>,
    host: NodeId,
    inputs: DecisionInputs<'_>,
) -> Option<ProblemView> {
    let Some(HoldReason::OnlyOn { causes, .. }) = inputs.only_host(desired, host) else {
        return None;
    };
    let name = desired.spec.instances().next().filter(|first| *first == desired.name)?;
    let host = inputs.candidate(host)?.title();
    let text = format!("{} can only run on {host}", desired.spec.name);
    let problem = ProblemView::new(ProblemKind::NoFailover, Subject::Agent(name.clone()), text)
        .detail(format!("No other computer could take it over: {causes}."));
    Some(problem.remedy(Remedy::view_placement(&name)))
}
