//! Candidates for tasks.

use covey_state::balancer::{JobQueue, NodeLoad, Queue, TaskCandidate};
use covey_types::{
    agent::{AgentSpec, DataSetId, Intent, Program, Runtime},
    certificate::Role,
    ids::{Name, NodeId},
};

use crate::{
    node::Node,
    registry::{NameQuery, NameState, NameTerm, NameView},
    supervision::{
        desired_state,
        placement::{PlacementCandidate, exclusions},
        summary_of,
    },
};

/// Operating systems on which nodes run programs.
const PROGRAM_SYSTEMS: [&str; 2] = ["linux", "macos"];

impl Node {
    /// Returns the running agents with the capabilities of a queue, at most ten times
    /// [`NameQuery::MAX_LIMIT`]; for jobs, the nodes that may run them.
    #[must_use]
    pub fn task_candidates(&self, queue: &Queue) -> Vec<TaskCandidate> {
        let all: Vec<String> = match queue {
            Queue::Agents(capabilities) => capabilities.names().map(str::to_owned).collect(),
            Queue::Jobs(jobs) => return self.job_candidates(jobs),
        };
        let taken = all.len();
        let terms = vec![NameTerm::Capabilities { all }];
        let mut query = NameQuery { terms, after: None, limit: Some(NameQuery::MAX_LIMIT) };
        let mut eligible = Vec::new();
        for _ in 0..10 {
            let Ok(page) = self.registry().index().search(&query) else { break };
            let running = page.names.into_iter().filter(|name| name.state == NameState::Running);
            eligible.extend(running.map(|name| self.task_candidate(name, taken)));
            let Some(next) = page.next else { break };
            query.after = Some(next);
        }
        eligible
    }

    fn task_candidate(&self, name: NameView, taken: usize) -> TaskCandidate {
        let extra = name.capabilities.len().saturating_sub(taken);
        let places =
            desired_state(&self.gossip, &name.id).map_or(Some(1), |desired| desired.spec.places());
        TaskCandidate {
            agent: name.id,
            node: name.node,
            extra: u32::try_from(extra).unwrap_or(u32::MAX),
            node_load: self.node_load(name.node),
            ask: summary_of(&self.gossip, name.node).and_then(|summary| summary.ask),
            places,
        }
    }

    /// Returns the nodes that would run a program of the submitter as an agent; none if the
    /// submitter is no operator any more. Each takes as many jobs of a level as it has CPUs.
    fn job_candidates(&self, job: &JobQueue) -> Vec<TaskCandidate> {
        let nodes = self.supervision.candidates(self.local_view());
        let is_owner = |place: &&PlacementCandidate<'_>| {
            job.is_from(place.node) && place.role >= Role::Operator
        };
        let Some(owner) = nodes.iter().find(is_owner).map(|place| place.node) else {
            return Vec::new();
        };
        let mut spec = AgentSpec::new(Name::of_node(owner), Runtime::Program(Program::default()));
        spec.placement.labels.clone_from(&job.labels);
        spec.placement.os = PROGRAM_SYSTEMS.map(str::to_owned).to_vec();
        let intent = Intent {
            run: true,
            generation: 0,
            moves: 0,
            pin: None,
            owner,
            data_set: DataSetId::default(),
        };
        let eligible = nodes.iter().filter(|place| {
            job.permits(place.node) && exclusions(&spec, &intent, place).is_empty()
        });
        let candidate = |node: NodeId| {
            let summary = summary_of(&self.gossip, node)?;
            Some(TaskCandidate {
                agent: Name::of_node(node),
                node,
                extra: 0,
                node_load: self.node_load(node),
                ask: summary.ask,
                places: Some(summary.cpus.into()),
            })
        };
        eligible.filter_map(|place| candidate(place.node)).collect()
    }

    /// Returns the latest published load of a node; `None` if unknown.
    fn node_load(&self, node: NodeId) -> Option<NodeLoad> {
        let summary = summary_of(&self.gossip, node)?;
        Some(NodeLoad::of(summary.load, summary.cpus, summary.memory_mib))
    }
}
