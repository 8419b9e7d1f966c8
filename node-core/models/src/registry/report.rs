//! Reports about models, which the members exchange.
//!
//! Each node reports its own servers and its own requests. The load of a server is therefore the
//! sum over the reports of all members.

use std::collections::BTreeSet;

use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{DailyTokens, ModelFacts};

/// A node's report to the other members: the models that its servers offer, and the requests that
/// its programs have sent to servers anywhere in the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelReport {
    pub servers: Vec<ModelServer>,
    pub uses: Vec<(ModelUser, ModelUsage)>,
    /// Tokens that count against the daily budgets, including those of other members.
    pub today: DailyTokens,
    #[serde(default)]
    pub speeds: Vec<ModelSpeed>,
    /// Models that both a hosted API on the node and one of the cluster's own servers have.
    #[serde(default)]
    pub local_names: BTreeSet<String>,
}

/// Recent speed of a model on a server, as a node has measured it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelSpeed {
    /// Agent or replica that runs the server.
    pub agent: Name,
    pub model: String,
    /// Time per token of output, in microseconds.
    pub token_us: u64,
}

/// Models of a shared server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelServer {
    /// Agent or replica that runs the server.
    pub agent: Name,
    pub models: Vec<ServedModel>,
}

/// Model of a server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServedModel {
    pub id: String,
    /// Creation time that the server reports, in seconds since 1970; 0 if it reports none.
    pub created: u64,
    #[serde(default)]
    pub facts: ModelFacts,
}

#[cfg(test)]
impl ServedModel {
    /// Returns a model without facts.
    pub(crate) fn named(id: &str, created: u64) -> Self {
        Self { id: id.to_owned(), created, facts: ModelFacts::default() }
    }
}

/// Program that uses a model of a server.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
pub struct ModelUser {
    /// Agent or replica that runs the server.
    pub agent: Name,
    pub model: String,
    /// Product name in the header `User-Agent`; empty if the program is not known.
    pub program: String,
}

/// Requests since the start of the node, and their tokens.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ModelUsage {
    pub in_flight: u32,
    /// Answered requests.
    pub requests: u64,
    pub input_tokens: u64,
    pub output_tokens: u64,
    /// Time in which the servers wrote their output, in milliseconds.
    pub output_ms: u64,
}

impl ModelUsage {
    /// Adds the usage of another program or node.
    pub(crate) fn add(&mut self, other: &Self) {
        self.in_flight = self.in_flight.saturating_add(other.in_flight);
        self.requests = self.requests.saturating_add(other.requests);
        self.input_tokens = self.input_tokens.saturating_add(other.input_tokens);
        self.output_tokens = self.output_tokens.saturating_add(other.output_tokens);
        self.output_ms = self.output_ms.saturating_add(other.output_ms);
    }
}
