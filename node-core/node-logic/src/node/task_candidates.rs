//! Candidates for tasks.
//!
//! A *task* is work for any agent with the required capabilities, and a *job* is one run of a
//! command on a node. Their queues are in the cluster state, but running agents and loads are known
//! only by gossip. This module therefore lists who could take the work of a queue.

use covey_cluster_logic::tasks::{JobQueue, NodeLoad, Queue, TaskCandidate};
use covey_types::{
    agent::{AgentSpec, Confinement, DataSetId, Intent, Isolation, Program, Runtime},
    certificate::Role,
    ids::{Name, NodeId},
};

use crate::{
    name_registry::{NameQuery, NameState, NameTerm, NameView},
    node::Node,
    supervision::{desired_state, placement::exclusions, summary_of},
};

/// Maximum number of pages of the name index that are searched for candidates.
const MAX_PAGES: usize = 10;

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
        for _ in 0..MAX_PAGES {
            let Ok(page) = self.registry().index().search(&query) else {
                break;
            };

            for name in page.names {
                if name.state == NameState::Running
                    && self.spec(&name.id).is_none_or(|spec| spec.accepts_calls())
                {
                    candidates.push(self.task_candidate(name, required_count));
                }
            }

            let Some(next) = page.next else { break };
            query.after = Some(next);
        }

        candidates
    }

    /// Describes an agent as a candidate for a task that needs `required_count` of its
    /// capabilities.
    fn task_candidate(&self, name: NameView, required_count: usize) -> TaskCandidate {
        let extra_capabilities = name.capabilities.len().saturating_sub(required_count);
        let concurrency = match desired_state(&self.gossip, &name.id) {
            Some(desired) => desired.spec.concurrency_limit(),
            None => Some(1),
        };

        TaskCandidate {
            agent: name.id,
            node: name.node,
            extra_capabilities: u32::try_from(extra_capabilities).unwrap_or(u32::MAX),
            node_load: self.node_load(name.node),
            ask: summary_of(&self.gossip, name.node).and_then(|summary| summary.ask),
            concurrency,
        }
    }

    /// Returns the nodes that may run the jobs of a queue. These are the nodes that would also run
    /// the submitter's program as an agent. There are none if the submitter is no longer an
    /// admin.
    ///
    /// The concurrency of each node is its number of CPUs.
    fn job_candidates(&self, job: &JobQueue) -> Vec<TaskCandidate> {
        let members = self.supervision.candidates(self.local_view());
        let submitter = members
            .iter()
            .find(|member| job.is_from(member.node) && member.role == Role::Admin);
        let Some(submitter) = submitter else { return Vec::new() };

        // Make up an agent for the jobs, and ask placement where that agent would be allowed to
        // run.
        let owner = submitter.node;
        let spec = stand_in_spec(job, owner);
        let intent = Intent {
            run: true,
            serial: 0,
            moves: 0,
            pin: None,
            owner,
            data_set: DataSetId::default(),
            has_first_data: false,
            moved_from: None,
        };

        let mut candidates = Vec::new();
        for member in &members {
            let node = member.node;
            if !job.permits(node) || !exclusions(&spec, &intent, member).is_empty() {
                continue;
            }
            let Some(summary) = summary_of(&self.gossip, node) else {
                continue;
            };

            candidates.push(TaskCandidate {
                agent: Name::from_node_id(node),
                node,
                extra_capabilities: 0,
                node_load: self.node_load(node),
                ask: summary.ask,
                concurrency: Some(summary.cpus.into()),
            });
        }

        candidates
    }

    /// Returns the latest published load of a node; `None` if unknown.
    fn node_load(&self, node: NodeId) -> Option<NodeLoad> {
        let summary = summary_of(&self.gossip, node)?;
        Some(NodeLoad::from_machine_load(summary.load, summary.cpus, summary.memory_mib))
    }
}

/// Describes the jobs of a queue as an agent, so that the rules of placement apply to them.
fn stand_in_spec(job: &JobQueue, owner: NodeId) -> AgentSpec {
    let is_confined = job.isolation != Isolation::Unconfined;
    let shares_paths = job.isolation == Isolation::SharedPaths;
    let program = Program {
        confinement: if is_confined {
            Some(Confinement::default())
        } else {
            None
        },
        // Placement only asks whether the program uses a folder of the computer, not which one. So
        // an empty path will do.
        folder: if shares_paths { Some(String::new()) } else { None },
        ..Program::default()
    };

    let mut spec = AgentSpec::new(Name::from_node_id(owner), Runtime::Program(program));
    spec.placement.labels.clone_from(&job.labels);
    spec.secrets = job.secrets.iter().cloned().collect();
    spec
}
