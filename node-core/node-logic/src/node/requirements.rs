//! Requirements of agents that this node checks beforehand, and the result of those checks.
//!
//! A *requirement* is a program, folder or image that an agent needs on its computer. `covey-node`
//! checks the requirements that this module lists, and reports the unmet ones. The node publishes
//! them, so that placement can avoid this node without trying a start here.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_types::{
    agent::{AgentPhase, AgentSpec, Requirement, Runtime, RuntimeKind, UnmetRequirements},
    alert::Subject,
    certificate::Role,
    ids::{Name, NodeId},
    wire,
};

use crate::{
    node::{AgentHealth, Node},
    problems::{ProblemKind, ProblemView, Remedy},
    records::{NodeRecord, NodeRecordKey},
    supervision::{
        DecisionInputs, DesiredState, HoldReason, Update, desired_state, move_trial::failed_move,
        name_of, placement, specs, status_of, stored_agent, summary_of, unmet_of,
    },
};

/// Maximum size of the published unmet requirements, in bytes. This is enough for about 150, and
/// fits into one gossip message. Any further ones show up only when a start fails.
const MAX_UNMET_LEN: usize = 32 << 10;
/// Time for which a failed move is a problem: long enough for a person who left it to run overnight.
const FAILED_MOVE_TIME: Duration = Duration::from_hours(24);

impl Node {
    /// Returns the requirements to check: the needs of each agent that should run and may run here,
    /// and the free space for each agent that does run here.
    #[must_use]
    pub fn requirements(&self) -> BTreeSet<Requirement> {
        let mut requirements = BTreeSet::new();
        for spec in specs(&self.gossip) {
            let needed = self.open_requirements(spec);
            if !needed.is_empty() && spec.instances().any(|name| self.should_check_agent(&name)) {
                requirements.extend(needed);
                requirements.extend(self.clash_requirement(spec));
            }
        }

        let hosted = self.gossip.agents_of(self.me).filter_map(|(name, _)| self.spec(name));
        requirements.extend(hosted.flat_map(|spec| spec.space_requirements()));

        requirements.retain(|requirement| requirement.applies_to(self.me));
        requirements
    }

    /// Returns `true` if an agent should run, and this node would run it.
    #[must_use]
    pub fn should_check_agent(&self, name: &Name) -> bool {
        desired_state(&self.gossip, name)
            .is_some_and(|desired| desired.intent.run && self.may_check(&desired))
    }

    /// Returns the desired state of an agent, or of its first replica.
    fn desired_first_instance(&self, name: &Name) -> Option<DesiredState<'_>> {
        let instance = self.spec(name)?.instances().next()?;
        desired_state(&self.gossip, &instance)
    }

    /// Returns the requirements of one agent, replica or replicated agent; none unless it may run
    /// here.
    #[must_use]
    pub fn requirements_of(&self, name: &Name) -> Vec<Requirement> {
        let Some(desired) = self.desired_first_instance(name) else {
            return Vec::new();
        };
        if !self.may_check(&desired) {
            return Vec::new();
        }

        let mut requirements = self.open_requirements(desired.spec);
        requirements.extend(self.clash_requirement(desired.spec));
        requirements.retain(|requirement| requirement.applies_to(self.me));
        requirements
    }

    /// Returns the requirement that nothing here is in the way of a stack that runs elsewhere, or
    /// waits for a takeover.
    fn clash_requirement(&self, spec: &AgentSpec) -> Option<Requirement> {
        let project = spec.compose_project()?;
        if spec.is_pinned() || spec.may_overlap() {
            return None;
        }

        // At home, a stack that is about to start finds out by itself.
        let is_elsewhere = match self.supervision.host_of(&spec.name, self.local_view()) {
            Some((host, _)) => host != self.me,
            None => project.home.is_some_and(|home| home != self.me),
        };
        is_elsewhere.then(|| Requirement::NoClash(spec.name.clone()))
    }

    /// Returns a specification as it is checked before a move: without the containers of other
    /// stacks, which will have arrived first.
    #[must_use]
    pub fn spec_for_arrival(&self, spec: &AgentSpec) -> AgentSpec {
        let mut spec = spec.clone();
        if let Runtime::Project(project) = &mut spec.runtime {
            project.leave_containers(
                &self.supervision.failover_groups().provided_containers(&spec.name),
            );
        }
        spec
    }

    /// Returns the node that the cluster's address follows, because it runs the stacks.
    #[must_use]
    pub fn main_site(&self) -> Option<NodeId> {
        self.supervision.main_site(&BTreeMap::new(), self.local_view())
    }

    /// Returns the stacks that a move of the whole group of `name` takes along, and the running ones
    /// that stay behind. Both are empty unless `name` is a stack.
    #[must_use]
    pub fn group_move(&self, name: &Name) -> (Vec<Name>, Vec<Name>) {
        self.supervision.failover_groups().split_for_move(name, &self.gossip)
    }

    /// Returns the requirements that an agent would have here after an edit by `editor`; `None` if
    /// this node would not run `draft`.
    #[must_use]
    pub fn requirements_of_draft(
        &self,
        draft: &AgentSpec,
        editor: NodeId,
    ) -> Option<Vec<Requirement>> {
        let spec = Arc::new(draft.clone());
        let mut desired = DesiredState { spec: &spec, ..self.desired_first_instance(&draft.name)? };
        desired.intent.owner = editor;
        if draft.check().is_err() || !self.may_check(&desired) {
            return None;
        }

        let mut requirements = draft.requirements();
        requirements.retain(|requirement| match requirement {
            // The check knows neither the images of other members, nor the logins in secrets.
            Requirement::Image(image) => image.id.is_none() && !self.has_registry_login(image),
            _ => requirement.applies_to(self.me),
        });
        Some(requirements)
    }

    /// Returns the working instances of an agent or a replica, with their nodes. Only these have
    /// something to lose by a stop, so no check stands in the way of repairing the others.
    #[must_use]
    pub fn working_instances(&self, name: &Name) -> Vec<(Name, NodeId)> {
        let Some(spec) = self.spec(name) else { return Vec::new() };
        let update = Update::of(&self.gossip, &spec.name);
        let has_several_services = spec.runtime.images().len() > 1;

        let mut instances = Vec::new();
        for instance in spec.instances().filter(|it| it == name || spec.name == *name) {
            let Some(agent) = self.agent(&instance) else { continue };
            let Some(host) = agent.node else { continue };

            let runs = agent.should_run && agent.phase == Some(AgentPhase::Running);
            // A stack goes on serving beside a foreign writer, or with one failing service of many.
            let fault =
                status_of(&self.gossip, host, &instance).and_then(|it| it.service_fault.as_ref());
            let is_partial =
                fault.is_some_and(|text| has_several_services || !text.starts_with("the service "));
            let works = agent.health != AgentHealth::Unhealthy
                || (is_partial && !self.lacks_engine(spec, host));
            let is_on_trial = update.as_ref().is_some_and(|update| update.is_on_trial(&instance));
            if runs && works && !is_on_trial {
                instances.push((instance, host));
            }
        }

        instances
    }

    /// Returns the name of a member, or else its short id.
    #[must_use]
    pub fn computer_name(&self, node: NodeId) -> String {
        name_of(&self.gossip, node).map_or_else(|| node.short(), str::to_owned)
    }

    /// Returns the node that an agent prefers, which has the folders that the agent mounts.
    #[must_use]
    pub fn preferred_node(&self, name: &Name) -> Option<NodeId> {
        let (_, intent) = stored_agent(&self.gossip, name)?;
        intent.pin
    }

    /// Returns the computer that has the mounts of a stack or container that stay in one place.
    #[must_use]
    pub fn mount_home(&self, name: &Name) -> Option<NodeId> {
        let desired = self.desired_first_instance(name)?;
        let Runtime::Project(project) = &desired.spec.runtime else {
            return None;
        };
        project.home.or(desired.intent.pin)
    }

    /// Returns the specification of an agent whose mounts this node may read for a backup. Any
    /// admin can write a specification, so it counts only if this node would agree to run it.
    #[must_use]
    pub fn spec_with_local_mounts(&self, name: &Name) -> Option<AgentSpec> {
        let desired = self.desired_first_instance(name)?;
        let summary = summary_of(&self.gossip, self.me)?;

        let is_permitted = self.mount_home(name) == Some(self.me)
            && self.roster.role(self.me) >= Some(Role::Worker)
            && placement::is_permitted(desired.spec, &desired.intent, self.me, summary);
        is_permitted.then(|| AgentSpec::clone(desired.spec))
    }

    /// Returns the specification of an agent, if this node would run it after an edit by `editor`.
    #[must_use]
    pub fn spec_to_check(&self, name: &Name, editor: NodeId) -> Option<AgentSpec> {
        let mut desired = self.desired_first_instance(name)?;
        // Whoever edits an agent becomes its owner, so the editor's rights decide.
        desired.intent.owner = editor;
        if !self.may_check(&desired) {
            return None;
        }

        Some(AgentSpec::clone(desired.spec))
    }

    /// Returns `true` if this node may check the requirements of an agent.
    ///
    /// A check reveals to the cluster whether a path exists on this computer. So the node does it
    /// only for agents that it would also agree to run.
    pub(super) fn may_check(&self, desired: &DesiredState<'_>) -> bool {
        let Some(summary) = summary_of(&self.gossip, self.me) else {
            return false;
        };

        self.roster.role(self.me) >= Some(Role::Worker)
            && !desired.spec.redacted
            && placement::is_suitable(desired.spec, summary)
            && placement::is_permitted(desired.spec, &desired.intent, self.me, summary)
    }

    /// Returns `true` for a project on a `host` whose container engine does not answer.
    pub(super) fn lacks_engine(&self, spec: &AgentSpec, host: NodeId) -> bool {
        spec.runtime.kind() == RuntimeKind::Project
            && unmet_of(&self.gossip, host)
                .is_some_and(|unmet| unmet.contains_key(&Requirement::Engine))
    }

    /// Publishes the unmet requirements, if they have changed.
    pub(super) fn on_unmet(&mut self, mut unmet: UnmetRequirements) {
        unmet.retain(|requirement, _| !matches!(requirement, Requirement::Address(_)));
        unmet.extend(self.virtual_addresses.unmet.clone());

        // The record must fit into one gossip message.
        let mut room = MAX_UNMET_LEN;
        unmet.retain(|requirement, cause| {
            let Ok(entry) = wire::to_bytes(&(requirement, &*cause)) else {
                return false;
            };
            if entry.len() > room {
                return false;
            }

            room -= entry.len();
            true
        });

        let unmet = if unmet.is_empty() { None } else { Some(unmet) };
        if unmet.as_ref() != unmet_of(&self.gossip, self.me) {
            let record = unmet.map(|unmet| NodeRecord::Unmet(Arc::new(unmet)));
            self.out.publish_record(NodeRecordKey::Unmet, record);
        }
    }
}

/// Returns a notice if no node except `host` meets the requirements of an agent. For an agent with
/// replicas, only the first replica gets the notice.
pub(super) fn no_failover_problem(
    desired: &DesiredState<'_>,
    host: NodeId,
    inputs: DecisionInputs<'_>,
) -> Option<ProblemView> {
    let Some(HoldReason::OnlyOn { causes, .. }) = inputs.only_host(desired, host) else {
        return None;
    };
    let name = desired.spec.instances().next()?;
    if name != desired.name {
        return None;
    }

    let host = inputs.candidate(host)?.title();
    let text = format!("{} can only run on {host}", desired.spec.name);
    let problem = ProblemView::new(ProblemKind::NoFailover, Subject::Agent(name.clone()), text)
        .detail(format!("No other computer could take over: {causes}."));
    Some(problem.remedy(Remedy::view_placement(&name)))
}

/// Returns the problem of a recent move that was undone.
pub(super) fn failed_move_problem(name: &Name, inputs: DecisionInputs<'_>) -> Option<ProblemView> {
    let failed = failed_move(inputs.view.gossip, name)?;
    // The agent may not have left the target yet, or a failover may have brought it there.
    let is_on_target = inputs.host_of(name).is_some_and(|(host, _)| host == failed.to);
    if is_on_target || inputs.view.now.wall.since(failed.at) >= FAILED_MOVE_TIME {
        return None;
    }

    let text = format!("{name} could not move to {}", inputs.candidate(failed.to)?.title());
    let problem =
        ProblemView::new(ProblemKind::OperationFailed, Subject::Agent(name.clone()), text)
            .detail(format!("Covey has undone the move: {}.", failed.reason.trim_end_matches('.')))
            .since(failed.at);
    Some(problem.remedy(Remedy::view_logs(name)))
}
