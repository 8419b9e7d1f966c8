//! Reports about traffic, which the members exchange.
//!
//! Every member receives every report, and uses it for its live figures. Only one member, the
//! *recorder* of an entry, also writes that entry to its history of metrics, so that each request
//! is stored once.

use std::time::Duration;

use covey_types::{Name, NodeId, certificate::Role};
use serde::{Deserialize, Serialize};

use crate::rpc::PeerQuery;

/// Traffic that entered the cluster through one node since that node's previous report.
///
/// A lost report is sent again only to the recorders of its entries. If another member misses it,
/// its live figures merely lack that second.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TrafficReport {
    /// Agents and replicas with traffic; a name may occur several times.
    pub(crate) agents: Vec<(Name, TrafficEntry)>,
    /// Time of the report in microseconds. Receivers use it as an id, to detect duplicates.
    pub(crate) id: u64,
}

impl TrafficReport {
    /// Number of reports that a sender keeps for resending, before it drops the oldest. They span
    /// two minutes, which is longer than it takes to declare a silent member down.
    pub(crate) const MAX_PENDING: usize = 120;
}

impl PeerQuery for TrafficReport {
    const NAME: &'static str = "traffic";
    const ROLE: Role = Role::Worker;
    /// Shorter than the time between reports, so that a silent member cannot delay the next one.
    const TIMEOUT: Duration = Duration::from_millis(500);
    type Response = ();
}

/// Traffic of one agent in a report.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TrafficEntry {
    pub(crate) counts: TrafficCounts,
    /// Histogram of response times, as pairs of a bucket's index and its count.
    pub(crate) latency: Vec<(u16, u32)>,
    pub(crate) latency_sum_ns: u64,
    /// Open TCP connections, upgraded connections, and requests in flight.
    pub(crate) connections: u32,
    /// The one member that adds this entry to its history: the agent's node, if there is one.
    pub(crate) recorder: Option<NodeId>,
    /// `true` if no node runs the agent.
    pub(crate) is_unavailable: bool,
}

/// Responses and tokens of a period.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TrafficCounts {
    /// Responses by class, from 2xx to 5xx.
    pub(crate) responses: [u64; 4],
    /// Tokens that a language model has generated.
    pub(crate) tokens: u64,
    /// Time that it took to generate these tokens, in milliseconds.
    pub(crate) tokens_ms: u64,
}

impl TrafficCounts {
    /// Adds the counts of another period or node.
    pub(crate) fn add(&mut self, other: &Self) {
        for (count, other_count) in self.responses.iter_mut().zip(other.responses) {
            *count = count.saturating_add(other_count);
        }
        self.tokens = self.tokens.saturating_add(other.tokens);
        self.tokens_ms = self.tokens_ms.saturating_add(other.tokens_ms);
    }

    /// Returns the number of requests.
    pub(crate) fn requests(&self) -> u64 {
        self.responses.into_iter().fold(0, u64::saturating_add)
    }

    /// Returns the number of responses with a status of 500 or above.
    pub(crate) fn errors(&self) -> u64 {
        let [.., server_errors] = self.responses;
        server_errors
    }
}
