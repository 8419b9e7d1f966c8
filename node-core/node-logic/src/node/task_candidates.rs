//! Candidates for tasks.

use covey_cluster_logic::tasks::{JobQueue, NodeLoad, Queue, TaskCandidate};
use covey_types::{
    agent::{AgentSpec, Confinement, DataSetId, Intent, Isolation, Program, Runtime},
    certificate::Role,
    ids::{Name, NodeId},
};

use crate::{
    name_registry::{NameQuery, NameState, NameTerm, NameView},
    node::Node,
    supervision::{
        desired_state,
        placement::{PlacementCandidate, exclusions},
        summary_of,
    },
};

impl Node {
    /// Returns the running agents that accept calls and have the capabilities of a queue, at most
    /// ten times [`NameQuery::MAX_LIMIT`]; for jobs, the nodes that may run them.
    #[must_use]
    pub fn task_candidates(&self, queue: &Queue) -> Vec<TaskCandidate> {
        let required: Vec<String> = match queue {
            Queue::Agents(capabilities) => capabilities.names().map(str::to_owned).collect(),
            Queue::Jobs(jobs) => return self.job_candidates(jobs),
        };
        let required_count = required.len();
        let terms = vec![NameTerm::Capabilities { all: required }];
        let mut query = NameQuery { terms, after: None, limit: Some(NameQuery::MAX_LIMIT) };
        let mut candidates = Vec::new();
        for _ in 0..10 {
            let Ok(page) = self.registry().index().search(&query) else { break };
            let running_agents = page.names.into_iter().filter(|name| {
                name.state == NameState::Running
                    && self.spec(&name.id).is_none_or(|spec| spec.accepts_calls())
            });
            candidates.extend(running_agents.map(|name| self.task_candidate(name, required_count)));
            let Some(next) = page.next else { break };
            query.after = Some(next);
        }
        candidates
    }

    /// Creates the candidate for an agent; `extra_capabilities` counts its capabilities beyond the required
    /// ones.
    fn task_candidate(&self, name: NameView, required_count: usize) -> TaskCandidate {
        let extra_capabilities = name.capabilities.len().saturating_sub(required_count);
        let concurrency = desired_state(&self.gossip, &name.id)
            .map_or(Some(1), |desired| desired.spec.concurrency_limit());
        TaskCandidate {
            agent: name.id,
            node: name.node,
            extra_capabilities: u32::try_from(extra_capabilities).unwrap_or(u32::MAX),
            node_load: self.node_load(name.node),
            ask: summary_of(&self.gossip, name.node).and_then(|summary| summary.ask),
            concurrency,
        }
    }

    /// Returns the nodes that would run a program of the submitter as an agent; none if the
    /// submitter is no longer an operator.
    ///
    /// Each node takes as many jobs of one level as it has CPUs.
    fn job_candidates(&self, job: &JobQueue) -> Vec<TaskCandidate> {
        let nodes = self.supervision.candidates(self.local_view());
        let is_owner = |member: &&PlacementCandidate<'_>| {
            job.is_from(member.node) && member.role >= Role::Operator
        };
        let Some(owner) = nodes.iter().find(is_owner).map(|member| member.node) else {
            return Vec::new();
        };
        // Placement depends only on the isolation, so any folder stands for the jobs' paths.
        let program = Program {
            confinement: (job.isolation != Isolation::Unconfined).then(Confinement::default),
            folder: (job.isolation == Isolation::SharedPaths).then(String::new),
            ..Program::default()
        };
        let mut spec = AgentSpec::new(Name::from_node_id(owner), Runtime::Program(program));
        spec.placement.labels.clone_from(&job.labels);
        spec.secrets = job.secrets.iter().cloned().collect();
        let intent = Intent {
            run: true,
            generation: 0,
            moves: 0,
            pin: None,
            owner,
            data_set: DataSetId::default(),
            has_first_data: false,
        };
        let eligible_nodes = nodes.iter().filter(|member| {
            job.permits(member.node) && exclusions(&spec, &intent, member).is_empty()
        });
        let candidate = |node: NodeId| {
            let summary = summary_of(&self.gossip, node)?;
            Some(TaskCandidate {
                agent: Name::from_node_id(node),
                node,
                extra_capabilities: 0,
                node_load: self.node_load(node),
                ask: summary.ask,
                concurrency: Some(summary.cpus.into()),
            })
        };
        eligible_nodes.filter_map(|member| candidate(member.node)).collect()
    }

    /// Returns the latest published load of a node; `None` if unknown.
    fn node_load(&self, node: NodeId) -> Option<NodeLoad> {
        let summary = summary_of(&self.gossip, node)?;
        Some(NodeLoad::from_machine_load(summary.load, summary.cpus, summary.memory_mib))
    }
}
