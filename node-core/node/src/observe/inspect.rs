//! Details that only one node knows: its links, its log, and the calls of its agents.
//!
//! These details are not replicated, so a node queries the member that has them when a person wants
//! to see them. Each query states the role that the asking member needs. A *link* is the connection
//! to another member. A *project* is an agent made from a compose file, and its *services* are the
//! containers in that file.

use std::{future::ready, time::Duration};

use covey_node_logic::node::{LinkView, NodeState};
use covey_os::logging;
use covey_runner::{Host, Icon, MethodMeasure};
use covey_types::{
    Name, NodeId,
    agent::{MethodDescription, ServiceStatus},
    certificate::Role,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    base::{Base, requests::RequestQueue},
    rpc::{MAX_BODY_LEN, NodeRpc, PeerQuery},
};

/// Query for the links of a node to the other members.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct LinksQuery;

/// Query for the newest lines of a node's log, oldest first; for admins only.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct NodeLogQuery {
    /// Maximum number of lines.
    pub(crate) lines: u32,
    /// Text that the lines contain, regardless of case.
    pub(crate) search: String,
}

/// Query for an agent's call statistics, per method. The response is empty if the node does not run
/// the agent.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct MethodsQuery {
    pub(crate) agent: Name,
}

/// Query for the status of a project's services. The response is empty if the node does not run the
/// project.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ServicesQuery {
    pub(crate) agent: Name,
}

/// Query for the icon file of an agent. The response is `None` if the node does not run the agent,
/// or has found no icon.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct IconQuery {
    pub(crate) agent: Name,
}

/// Asks a member whether it has learned that `node` was removed from the cluster.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct RemovalQuery {
    pub(crate) node: NodeId,
}

impl PeerQuery for RemovalQuery {
    const NAME: &'static str = "removal";
    const ROLE: Role = Role::Admin;
    const TIMEOUT: Duration = Duration::from_secs(2);
    type Response = bool;
}

impl PeerQuery for LinksQuery {
    const NAME: &'static str = "links";
    const ROLE: Role = Role::Observer;
    const TIMEOUT: Duration = Duration::from_secs(1);
    type Response = Vec<MemberLink>;
}

impl PeerQuery for NodeLogQuery {
    const NAME: &'static str = "node_log";
    const ROLE: Role = Role::Admin;
    const TIMEOUT: Duration = Duration::from_secs(5);
    type Response = Vec<String>;
}

// All log lines in memory must fit into one response.
const _: () = assert!(logging::MAX_RECENT_LEN < MAX_BODY_LEN);

impl PeerQuery for MethodsQuery {
    const NAME: &'static str = "methods";
    const ROLE: Role = Role::Observer;
    const TIMEOUT: Duration = Duration::from_secs(5);
    type Response = Vec<MethodProfile>;
}

impl PeerQuery for ServicesQuery {
    const NAME: &'static str = "services";
    const ROLE: Role = Role::Observer;
    const TIMEOUT: Duration = Duration::from_secs(5);
    type Response = Vec<ServiceView>;
}

impl PeerQuery for IconQuery {
    const NAME: &'static str = "icon";
    const ROLE: Role = Role::Observer;
    const TIMEOUT: Duration = Icon::FETCH_TIMEOUT.saturating_add(Duration::from_secs(2));
    type Response = Option<Vec<u8>>;
}

/// Registers the handlers that answer these queries on this node.
pub(crate) fn start(base: &Base, rpc: &NodeRpc) {
    let requests = base.requests.clone();
    rpc.register(move |_, LinksQuery| links(requests.clone()));

    rpc.register(|_, query: NodeLogQuery| {
        ready(Some(logging::newest_lines(query.lines, &query.search)))
    });

    let requests = base.requests.clone();
    rpc.register(move |_, query: RemovalQuery| {
        let requests = requests.clone();
        async move { requests.read(move |node| node.is_removed(query.node)).await.ok() }
    });

    let host = base.host.clone();
    rpc.register(move |_, query: MethodsQuery| ready(Some(methods(&host, &query.agent))));

    let host = base.host.clone();
    rpc.register(move |_, query: ServicesQuery| ready(Some(services(&host, &query.agent))));

    let host = base.host.clone();
    rpc.register(move |_, query: IconQuery| {
        let host = host.clone();
        async move { Some(host.icon(&query.agent).await.map(Icon::into_bytes)) }
    });
}

/// Returns the links of this node to the other members; `None` if the node has stopped.
async fn links(requests: RequestQueue) -> Option<Vec<MemberLink>> {
    let views = requests.view_now().await.ok()?;

    let mut links = Vec::new();
    for member in views.nodes.iter().filter(|member| !member.this) {
        let traffic = views.traffic.iter().find(|row| row.id == member.id);
        links.push(MemberLink {
            node: member.id,
            state: member.state,
            link: member.link,
            sent_per_s: traffic.map_or(0, |row| row.sent_per_s),
            received_per_s: traffic.map_or(0, |row| row.received_per_s),
        });
    }

    Some(links)
}

/// Link to a member, as the reporting node measures it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MemberLink {
    pub node: NodeId,
    /// Liveness, as judged by the reporting node.
    pub state: NodeState,
    /// Quality of the connection; `None` while disconnected.
    pub link: Option<LinkView>,
    /// Agent messages sent per second.
    pub sent_per_s: u32,
    /// Agent messages received per second.
    pub received_per_s: u32,
}

/// Service of a running project.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ServiceView {
    pub name: String,
    pub status: ServiceStatus,
    /// Warnings about the service's container, as sentences. Most come from the container engine,
    /// and name a setting that has no effect on its computer.
    #[serde(default)]
    pub warnings: Vec<String>,
}

/// Method of an agent, with its calls since the start of the agent's instance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MethodProfile {
    pub method: String,
    /// Calls, failures included.
    pub calls: u64,
    /// Failed calls: answered with an error, timed out, or unanswered.
    pub failed: u64,
    /// Median response time in microseconds; `None` without responses.
    pub p50_us: Option<u64>,
    /// 95th percentile of the response time in microseconds; `None` without responses.
    pub p95_us: Option<u64>,
    /// Description by the agent; may be empty.
    #[serde(default)]
    pub description: String,
    /// JSON Schema of the parameters, as text; empty unless the agent has announced it.
    #[serde(default)]
    pub params: String,
}

/// Returns the methods that a local agent describes, and then the others that it has handled.
fn methods(host: &Host, name: &Name) -> Vec<MethodProfile> {
    let mut measures = host.measure_methods(name);

    let mut profiles = Vec::new();
    for MethodDescription { name: method, description, params } in host.methods(name) {
        let counts = match measures.iter().position(|measure| *measure.method == *method) {
            Some(index) => measured_profile(&measures.remove(index)),
            None => MethodProfile::default(),
        };
        profiles.push(MethodProfile { method, description, params, ..counts });
    }

    profiles.extend(measures.iter().map(measured_profile));
    profiles
}

fn measured_profile(measure: &MethodMeasure) -> MethodProfile {
    MethodProfile {
        method: measure.method.to_string(),
        calls: measure.calls,
        failed: measure.failed,
        // `quantile` takes parts per 10,000.
        p50_us: measure.latency.quantile(5_000).map(|ns| ns / 1_000),
        p95_us: measure.latency.quantile(9_500).map(|ns| ns / 1_000),
        ..MethodProfile::default()
    }
}

/// Returns the services of a project on this node, in the order of their names.
fn services(host: &Host, name: &Name) -> Vec<ServiceView> {
    host.services(name)
        .into_iter()
        .map(|(service, status)| {
            let warnings = host.service_warnings(name, &service);
            ServiceView { name: service, status, warnings }
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<LinksQuery>();
    }

    #[test]
    fn removal_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<RemovalQuery>();
    }

    #[test]
    fn log_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<NodeLogQuery>();
    }

    #[test]
    fn methods_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<MethodsQuery>();
    }

    #[test]
    fn services_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<ServicesQuery>();
    }

    #[test]
    fn icon_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<IconQuery>();
    }
}
