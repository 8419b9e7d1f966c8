//! Traffic of the whole cluster in the last minute, summed from the reports of the members.
//!
//! Each node has its own table, from which its views take the traffic of an agent. Each entry of a
//! report names one member as its *recorder*. On that member, the table also keeps the entry until
//! the collection of metrics takes it for the history.

use std::{
    collections::{BTreeMap, VecDeque},
    future::ready,
    mem,
    sync::Arc,
    time::{Duration, Instant},
};

use covey_node_logic::{metrics::Histogram, node::AgentTraffic};
use covey_runner::probe::LatestResponses;
use covey_types::{Name, NodeId, agent::AgentKind};
use parking_lot::Mutex;

use super::{TrafficCounts, TrafficReport};
use crate::rpc::NodeRpc;

/// Period over which the traffic figures and the error rate are computed.
const WINDOW: Duration = Duration::from_mins(1);
/// If a node sends no report for this long, which is three reports, we assume that its connections
/// have closed.
const CONNECTIONS_TTL: Duration = Duration::from_secs(3);

/// Recent traffic of all agents; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct TrafficTable {
    me: NodeId,
    state: Arc<Mutex<TrafficState>>,
}

#[derive(Debug, Default)]
struct TrafficState {
    agents: BTreeMap<Name, RecentTraffic>,
    /// Counts of the requests that entered by this node since its start.
    totals: BTreeMap<Name, TrafficCounts>,
    /// Traffic for which this node is the recorder, until `take_unrecorded` collects it.
    unrecorded: BTreeMap<Name, UnrecordedTraffic>,
    /// Ids of each member's latest reports, newest first; used to detect duplicates.
    seen: BTreeMap<NodeId, VecDeque<u64>>,
}

/// Traffic of an agent that this node has yet to add to its history.
#[derive(Debug, Default)]
pub(crate) struct UnrecordedTraffic {
    pub(crate) counts: TrafficCounts,
    pub(crate) latency: Histogram,
}

#[derive(Debug, Default)]
struct RecentTraffic {
    /// Counts of each report, with the time of its arrival, oldest first.
    reports: VecDeque<(Instant, TrafficCounts)>,
    /// Open connections, by the node at which they entered the cluster.
    connections: BTreeMap<NodeId, OpenConnections>,
    /// `true` if no node runs the agent, and this node was chosen to record its metrics.
    is_adopted: bool,
}

#[derive(Debug)]
struct OpenConnections {
    count: u32,
    reported_at: Instant,
}

/// Recent traffic of an agent, over all nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct AgentLoad {
    /// Counts of the last minute.
    pub(crate) minute: TrafficCounts,
    pub(crate) connections: u32,
    /// `true` if no node runs the agent, and this node was chosen to record its metrics.
    pub(crate) is_adopted: bool,
}

impl TrafficTable {
    /// Maximum number of agents with totals. Removed agents keep theirs until the node stops.
    const MAX_TOTALS: usize = 10_000;

    /// Creates the empty table of the node `me`.
    pub(crate) fn new(me: NodeId) -> Self {
        Self { me, state: Arc::default() }
    }

    /// Adds the reports of members to this table from now on.
    pub(crate) fn accept_reports(&self, rpc: &NodeRpc) {
        let table = self.clone();
        rpc.register(move |from, report: TrafficReport| {
            table.apply(from, report, Instant::now());
            ready(Some(()))
        });
    }

    /// Adds the report of a member. Its connections replace those of its previous report.
    pub(super) fn apply(&self, from: NodeId, report: TrafficReport, now: Instant) {
        let mut state = self.state.lock();

        // A sender repeats a report whose response it missed, and the report must count only once.
        let seen = state.seen.entry(from).or_default();
        if seen.contains(&report.id) {
            return;
        }
        seen.push_front(report.id);
        seen.truncate(2 * TrafficReport::MAX_PENDING);

        state.record(&report, self.me);

        // A report lists all of its sender's open connections, so forget the previous numbers.
        for traffic in state.agents.values_mut() {
            traffic.connections.remove(&from);
        }

        for (agent, entry) in report.agents {
            let has_counts = entry.counts != TrafficCounts::default();
            let has_room =
                state.totals.len() < Self::MAX_TOTALS || state.totals.contains_key(&agent);
            if has_counts && has_room && from == self.me {
                state.totals.entry(agent.clone()).or_default().add(&entry.counts);
            }

            let traffic = state.agents.entry(agent).or_default();
            traffic.is_adopted = entry.is_unavailable && entry.recorder == Some(self.me);
            if has_counts {
                traffic.reports.push_back((now, entry.counts));
            }

            // An agent may occur several times in one report.
            let open = traffic
                .connections
                .entry(from)
                .or_insert(OpenConnections { count: 0, reported_at: now });
            open.count = open.count.saturating_add(entry.connections);
        }
    }

    /// Takes over for a `recorder` that went down before it acknowledged `report`: its entries go
    /// into our own history instead.
    pub(crate) fn record_for(&self, recorder: NodeId, report: &TrafficReport) {
        self.state.lock().record(report, recorder);
    }

    /// Drops expired reports, and returns the load of every agent with recent traffic.
    pub(crate) fn loads(&self, now: Instant) -> BTreeMap<Name, AgentLoad> {
        let mut state = self.state.lock();
        state.agents.retain(|_, traffic| {
            traffic.reports.retain(|(at, _)| now.duration_since(*at) < WINDOW);
            traffic
                .connections
                .retain(|_, open| now.duration_since(open.reported_at) < CONNECTIONS_TTL);
            !traffic.reports.is_empty() || !traffic.connections.is_empty()
        });

        state
            .agents
            .iter()
            .map(|(agent, traffic)| (agent.clone(), traffic.load()))
            .collect()
    }

    /// Returns the times of an agent's latest responses within the last minute.
    pub(crate) fn latest_responses(&self, agent: &Name) -> LatestResponses {
        let state = self.state.lock();
        let mut latest = LatestResponses::default();
        for (at, counts) in state
            .agents
            .get(agent)
            .into_iter()
            .flat_map(|traffic| &traffic.reports)
        {
            let [successes, _, _, failures] = counts.responses;
            if successes > 0 {
                latest.success = Some(*at);
            }
            if failures > 0 {
                latest.failure = Some(*at);
            }
        }
        latest
    }

    /// Removes and returns the traffic that is waiting to be added to this node's history.
    pub(crate) fn take_unrecorded(&self) -> BTreeMap<Name, UnrecordedTraffic> {
        mem::take(&mut self.state.lock().unrecorded)
    }

    /// Returns the counts of the requests that entered by this node since its start.
    pub(crate) fn totals(&self) -> BTreeMap<Name, TrafficCounts> {
        self.state.lock().totals.clone()
    }
}

impl TrafficState {
    /// Queues the entries that are addressed to `recorder`, to be added to this node's history.
    fn record(&mut self, report: &TrafficReport, recorder: NodeId) {
        for (agent, entry) in &report.agents {
            if entry.recorder != Some(recorder) || entry.counts == TrafficCounts::default() {
                continue;
            }

            let traffic = self.unrecorded.entry(agent.clone()).or_default();
            traffic.counts.add(&entry.counts);
            for (bucket, count) in &entry.latency {
                traffic.latency.add(*bucket, (*count).into());
            }
            traffic.latency.add_sum(entry.latency_sum_ns);
        }
    }
}

impl RecentTraffic {
    fn load(&self) -> AgentLoad {
        let mut load = AgentLoad { is_adopted: self.is_adopted, ..AgentLoad::default() };
        for open in self.connections.values() {
            load.connections = load.connections.saturating_add(open.count);
        }
        for (_, counts) in &self.reports {
            load.minute.add(counts);
        }
        load
    }
}

impl AgentLoad {
    /// Returns the figures that apply to an agent of this kind; `None` for a kind without traffic.
    pub(crate) fn view(&self, kind: AgentKind, tools: Option<u32>) -> Option<AgentTraffic> {
        let minute = &self.minute;
        let tokens_per_s = minute.tokens.saturating_mul(1_000).checked_div(minute.tokens_ms);
        let mut traffic = AgentTraffic {
            tokens_per_s: tokens_per_s.map(saturating_u32),
            tools,
            ..AgentTraffic::default()
        };

        if kind.serves_requests() {
            traffic.requests_per_min = Some(saturating_u32(minute.requests()));
            traffic.errors_per_min = Some(saturating_u32(minute.errors()));
        }
        if kind.has_connections() {
            traffic.connections = Some(self.connections);
        }

        if traffic == AgentTraffic::default() {
            None
        } else {
            Some(traffic)
        }
    }
}

fn saturating_u32(count: u64) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}
