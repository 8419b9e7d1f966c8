//! Metrics of the whole cluster for Prometheus.
//!
//! Prometheus needs to scrape only one node. That node asks every member for its *page* (its own
//! metrics, as text), and merges the pages, telling them apart by the label `node`. It then adds
//! the cluster-wide metrics: problems, services and tasks.

use std::{collections::BTreeMap, future::ready, time::Duration};

use covey_cluster_logic::tasks::{TaskPhase, Tasks};
use covey_node_logic::{
    node::{AgentHealth, AgentView, NodeState, NodeView},
    problems::ProblemSeverity,
};
use covey_raft::{ConsensusHandle, GroupView, RaftRole};
use covey_types::{NodeId, certificate::Role};
use serde::{Deserialize, Serialize};

use crate::{
    Views,
    base::Base,
    gateway::ModelSlot,
    observe::metrics::{
        Monitor,
        prometheus::{PrometheusText, float},
    },
    rpc::{NodeRpc, PeerQuery},
};

/// Query for the metrics of a member, in the text format of Prometheus.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ScrapeQuery;

impl PeerQuery for ScrapeQuery {
    const NAME: &'static str = "scrape";
    const ROLE: Role = Role::Observer;
    /// Well below the 10 s that Prometheus waits by default.
    const TIMEOUT: Duration = Duration::from_secs(3);
    type Response = String;
}

/// Gauge with one value for each service, which is the sum over its replicas.
struct ServiceGauge {
    name: &'static str,
    doc: &'static str,
    /// Returns the contribution of a replica; `None` if it is not measured.
    share_of: fn(&AgentView) -> Option<u32>,
}

const SERVICE_GAUGES: [ServiceGauge; 5] = [
    ServiceGauge {
        name: "covey_service_desired_replicas",
        doc: "Replicas that should run.",
        share_of: |agent| Some(agent.should_run.into()),
    },
    ServiceGauge {
        name: "covey_service_healthy_replicas",
        doc: "Replicas that run and are healthy.",
        share_of: |agent| Some((agent.health == AgentHealth::Healthy).into()),
    },
    ServiceGauge {
        name: "covey_service_recent_requests",
        doc: "Requests through gateways in the last minute.",
        share_of: |agent| agent.traffic?.requests_per_min,
    },
    ServiceGauge {
        name: "covey_service_recent_errors",
        doc: "Server errors in the last minute.",
        share_of: |agent| agent.traffic?.errors_per_min,
    },
    ServiceGauge {
        name: "covey_service_connections",
        doc: "Open connections through gateways.",
        share_of: |agent| agent.traffic?.connections,
    },
];

/// Sends this node's metrics to any member that asks for them during a scrape.
pub(crate) fn start(base: &Base, rpc: &NodeRpc, monitor: Monitor, models: ModelSlot) {
    let consensus = base.consensus.clone();
    rpc.register(move |_, ScrapeQuery| {
        let mut text =
            PrometheusText(monitor.prometheus() + &models.read(|hook| hook.prometheus()));
        if let Some(group) = consensus.group() {
            write_raft(&mut text, &group.view());
        }

        ready(Some(text.0))
    });
}

/// Returns the metrics of the cluster. Needs no majority, so that an outage stays visible.
pub(crate) async fn cluster_page(
    views: &Views,
    rpc: &NodeRpc,
    consensus: &ConsensusHandle,
) -> String {
    let live_nodes: Vec<NodeId> = views
        .nodes
        .iter()
        .filter(|node| is_up(node))
        .map(|node| node.id)
        .collect();
    let responses = rpc.query_all(&live_nodes, &ScrapeQuery).await;

    // A member that sent no metrics gets a page too, so that its absence can raise an alert.
    let mut pages = Vec::new();
    for node in &views.nodes {
        let response = responses.iter().find(|(id, _)| *id == node.id);
        let page = response.and_then(|(_, page)| page.as_deref());

        let mut text = PrometheusText::default();
        text.gauge("covey_node_up", "1 if the member is reachable.", is_up(node).into());
        text.gauge("covey_node_scraped", "1 if the member sent metrics.", page.is_some().into());
        pages.push((label_of(node, &views.nodes), text.0 + page.unwrap_or_default()));
    }

    let mut text = PrometheusText::merge(&pages);
    write_problems(&mut text, views);
    write_services(&mut text, &views.agents);
    if let Some(group) = consensus.group() {
        group.read_local(|state| write_tasks(&mut text, state.tasks()));
    }

    text.0
}

fn is_up(node: &NodeView) -> bool {
    matches!(node.state, NodeState::Alive | NodeState::Suspect | NodeState::Resuming)
}

/// Returns the name of a node, with the short id if two members have that name.
fn label_of(node: &NodeView, nodes: &[NodeView]) -> String {
    if nodes.iter().any(|peer| peer.name == node.name && peer.id != node.id) {
        format!("{}-{}", node.name, node.id.short())
    } else {
        node.name.clone()
    }
}

fn write_raft(text: &mut PrometheusText, group: &GroupView) {
    let is_leader = group.role == RaftRole::Leader;
    let is_voter = is_leader || group.role == RaftRole::Voter;

    text.gauge("covey_raft_leader", "1 if the node is the leader.", is_leader.into());
    text.gauge("covey_raft_voter", "1 if the node votes.", is_voter.into());
    text.gauge("covey_raft_term", "Latest term that the node knows.", group.term);
    text.gauge("covey_raft_last_index", "Index of the last entry on the node.", group.last);
    text.gauge("covey_raft_applied_index", "Index of the last applied entry.", group.applied);
    text.gauge("covey_raft_reachable_voters", "Reachable voters.", group.voters_reachable.into());
    text.gauge("covey_raft_needed_voters", "Voters of a majority.", group.voters_needed.into());
}

fn write_problems(text: &mut PrometheusText, views: &Views) {
    const NAME: &str = "covey_problems";
    text.head(NAME, "Open problems, as the scraped node lists them.", "gauge");

    for (severity, label) in
        [(ProblemSeverity::Critical, "critical"), (ProblemSeverity::Warning, "warning")]
    {
        let problems = views
            .status
            .problems
            .iter()
            .filter(|problem| problem.severity == severity);
        text.line(NAME, &[("severity", label)], float(problems.count() as u64));
    }
}

fn write_services(text: &mut PrometheusText, agents: &[AgentView]) {
    for ServiceGauge { name, doc, share_of } in SERVICE_GAUGES {
        let mut sums: BTreeMap<&str, f64> = BTreeMap::new();
        for agent in agents {
            let Some(share) = share_of(agent) else { continue };
            let service = agent.replica_of.as_ref().unwrap_or(&agent.id);
            *sums.entry(service.as_str()).or_default() += f64::from(share);
        }

        text.head(name, doc, "gauge");
        for (service, sum) in sums {
            text.line(name, &[("service", service)], sum);
        }
    }
}

fn write_tasks(text: &mut PrometheusText, tasks: &Tasks) {
    const PHASES: [(TaskPhase, &str); 6] = [
        (TaskPhase::Queued, "queued"),
        (TaskPhase::Running, "running"),
        (TaskPhase::Done, "done"),
        (TaskPhase::Failed, "failed"),
        (TaskPhase::Expired, "expired"),
        (TaskPhase::Cancelled, "cancelled"),
    ];

    let mut job_counts: BTreeMap<TaskPhase, u32> = BTreeMap::new();
    let mut task_counts: BTreeMap<TaskPhase, u32> = BTreeMap::new();
    for (_, task) in tasks.iter() {
        let counts = if task.spec.queue.is_job() {
            &mut job_counts
        } else {
            &mut task_counts
        };
        *counts.entry(task.phase()).or_default() += 1;
    }

    for (name, doc, counts) in [
        ("covey_jobs", "Open jobs, and ended jobs that are still listed.", job_counts),
        ("covey_tasks", "Open tasks, and ended tasks that are still listed.", task_counts),
    ] {
        text.head(name, doc, "gauge");
        for (phase, label) in PHASES {
            let count = counts.get(&phase).copied().unwrap_or(0);
            text.line(name, &[("state", label)], count.into());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scrape_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<ScrapeQuery>();
    }
}
