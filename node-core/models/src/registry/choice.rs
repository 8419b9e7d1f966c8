//! Choice of a server for a request.
//!
//! Servers are ranked by the expected wait for an answer. A server's speed shows only in its
//! answers, so a server without a recent measurement now and then gets a *trial*: a real request
//! that is sent there in order to measure it. A conversation is *sticky*: it prefers the server
//! that answered its previous message.

use std::time::Duration;

use covey_node::gateway::Spread;
use covey_types::{Name, NodeId};

use super::{ServerPriority, speed::Trial};

/// A preferred or sticky server keeps its advantage until it has more than this many requests in
/// flight beyond those of the least busy server.
///
/// Staying on a server reuses its cache of the earlier messages, but a longer queue would cost more
/// than the cache saves.
const MAX_EXTRA_LOAD: u32 = 2;
/// Maximum factor by which the server of a conversation may be slower than the fastest server.
const MAX_SLOWDOWN: u32 = 2;
/// Assumed length of an answer: two paragraphs.
const ANSWER_TOKENS: u32 = 200;
/// Assumed time per token while no server of the model is measured: a small model on a laptop.
const DEFAULT_TOKEN_TIME: Duration = Duration::from_millis(50);
/// Assumed time to load a model: 5 GB from a disk at 500 MB/s.
const LOAD_TIME: Duration = Duration::from_secs(10);
/// Assumed cost of loading a model into a full GPU. The model either evicts a model that has to be
/// loaded again, or runs in part on the CPU.
const EVICTION_TIME: Duration = Duration::from_secs(30);
/// Number of recent requests from which a model counts as in demand. The time to load the model is
/// then ignored, because further requests are likely to profit from it.
const MIN_DEMAND: u32 = 3;

/// Whether a model is ready for use on a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Residence {
    /// The model is in memory, or the server does not report that.
    Loaded,
    /// The model has to be loaded.
    OnDisk,
    /// The model has to be loaded, and the video memory is taken.
    NoRoom,
}

/// Server that has the requested model.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ModelHost {
    pub(super) agent: Name,
    /// Node of the server; `None` for this node.
    pub(super) node: Option<NodeId>,
    /// Whether the node of the server has missed its last few reports.
    pub(super) is_silent: bool,
    pub(super) priority: ServerPriority,
    /// Requests in flight for all models of the server.
    pub(super) in_flight: u32,
    pub(super) residence: Residence,
    /// Recent time per token of output; `None` without a measurement.
    pub(super) token_time: Option<Duration>,
    /// Reason to measure the server.
    pub(super) trial: Option<Trial>,
    /// Recent requests of this node for the model on this server.
    pub(super) demand: u32,
}

/// Class of a server. A server of a lower tier is chosen first, whatever its load and speed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Tier {
    is_silent: bool,
    is_fallback: bool,
}

/// Load and speed of the servers in the best tier, with which each server is compared.
struct Baseline {
    min_in_flight: u32,
    /// Shortest time per token; `None` if no server is measured.
    fastest: Option<Duration>,
    /// Longest time per token, which is assumed for a server without a measurement.
    slowest: Option<Duration>,
    /// Whether enough requests arrive to justify loading the model on another server.
    is_in_demand: bool,
}

impl ModelHost {
    fn tier(&self) -> Tier {
        Tier { is_silent: self.is_silent, is_fallback: self.priority >= ServerPriority::Fallback }
    }
}

impl Baseline {
    fn of(hosts: &[ModelHost]) -> Self {
        let best_tier = hosts.iter().map(ModelHost::tier).min();
        let rivals: Vec<&ModelHost> =
            hosts.iter().filter(|host| Some(host.tier()) == best_tier).collect();

        let fastest = rivals.iter().filter_map(|host| host.token_time).min();
        let demand = rivals.iter().map(|host| host.demand).fold(0, u32::saturating_add);

        Self {
            min_in_flight: rivals.iter().map(|host| host.in_flight).min().unwrap_or_default(),
            fastest,
            slowest: rivals.iter().filter_map(|host| host.token_time).max(),
            // Embedding models produce no output tokens, so their speed is never measured. Loading
            // one on a second server to compare speeds would gain nothing.
            is_in_demand: fastest.is_some() && demand >= MIN_DEMAND,
        }
    }
}

/// Sorts servers by preference. `previous_server` served the conversation before.
pub(super) fn sort(
    hosts: &mut [ModelHost],
    previous_server: Option<&Name>,
    spread: Option<&Spread>,
) {
    let Baseline { min_in_flight, fastest, slowest, is_in_demand } = Baseline::of(hosts);

    hosts.sort_by_cached_key(|host| {
        // The wait consists of loading the model, the answers in flight, and this answer.
        let token_time = host.token_time.or(slowest).unwrap_or(DEFAULT_TOKEN_TIME);
        let load_time = match host.residence {
            Residence::OnDisk if !is_in_demand => LOAD_TIME,
            Residence::Loaded | Residence::OnDisk => Duration::ZERO,
            Residence::NoRoom => EVICTION_TIME,
        };
        let tokens = host.in_flight.saturating_add(1).saturating_mul(ANSWER_TOKENS);
        let wait = token_time.saturating_mul(tokens).saturating_add(load_time);

        let has_capacity = host.in_flight <= min_in_flight.saturating_add(MAX_EXTRA_LOAD);
        let is_preferred = host.priority == ServerPriority::Preferred && has_capacity;
        let is_fast_enough =
            fastest.is_none_or(|fastest| token_time <= fastest.saturating_mul(MAX_SLOWDOWN));
        let is_sticky = previous_server == Some(&host.agent) && has_capacity && is_fast_enough;

        // A trial needs another speed to compare with, and must not make the request wait for
        // other answers or for a costly load.
        let can_be_tried = fastest.is_some() && host.in_flight == 0 && load_time.is_zero();
        let trial = if can_be_tried { host.trial } else { None };

        // The most important criterion comes first. Advantages are negated, because `false` sorts
        // before `true`.
        (
            host.tier(),
            spread.map(|spread| spread.requests_to(host.node)),
            !is_preferred,
            trial != Some(Trial::First),
            !is_sticky,
            trial.is_none(),
            wait,
            host.residence,
        )
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn server_with_the_shortest_wait_is_chosen() {
        let hosts = |in_flight| vec![host("slow", 0, 10), host("fast", in_flight, 45)];
        let asleep = ModelHost { is_silent: true, ..host("asleep", 0, 99) };

        assert_eq!(sorted(hosts(3), None), ["fast", "slow"]);
        assert_eq!(sorted(hosts(4), None), ["slow", "fast"]);
        assert_eq!(sorted([vec![asleep], hosts(0)].concat(), None), ["fast", "slow", "asleep"]);
    }

    #[test]
    fn conversation_stays_with_its_server_unless_that_is_much_busier_or_slower() {
        let hosts = |in_flight, speed| vec![host("fast", 0, 30), host("slow", in_flight, speed)];

        assert_eq!(sorted(hosts(MAX_EXTRA_LOAD, 20), Some("slow")), ["slow", "fast"]);
        assert_eq!(sorted(hosts(MAX_EXTRA_LOAD + 1, 20), Some("slow")), ["fast", "slow"]);
        assert_eq!(sorted(hosts(0, 9), Some("slow")), ["fast", "slow"]);
        assert_eq!(sorted(hosts(0, 20), Some("gone")), ["fast", "slow"]);
    }

    #[test]
    fn model_is_loaded_on_a_faster_server_once_it_is_in_demand_and_has_room() {
        let hosts = |residence, demand| {
            let cold = ModelHost { residence, ..host("cold", 0, 60) };
            vec![cold, ModelHost { demand, ..host("warm", 0, 30) }]
        };

        assert_eq!(sorted(hosts(Residence::OnDisk, 0), None), ["warm", "cold"]);
        assert_eq!(sorted(hosts(Residence::OnDisk, MIN_DEMAND), None), ["cold", "warm"]);
        assert_eq!(sorted(hosts(Residence::NoRoom, MIN_DEMAND), None), ["warm", "cold"]);
    }

    #[test]
    fn priority_ranks_above_speed() {
        let hosts = |in_flight| {
            vec![
                ModelHost { priority: ServerPriority::Fallback, ..host("api", 0, 500) },
                host("fast", 1, 90),
                ModelHost { priority: ServerPriority::Preferred, ..host("quiet", in_flight, 9) },
            ]
        };

        assert_eq!(sorted(hosts(1 + MAX_EXTRA_LOAD), Some("api")), ["quiet", "fast", "api"]);
        assert_eq!(sorted(hosts(2 + MAX_EXTRA_LOAD), None), ["fast", "quiet", "api"]);
    }

    fn host(name: &str, in_flight: u32, tokens_per_s: u32) -> ModelHost {
        ModelHost {
            agent: Name::new(name).unwrap(),
            node: None,
            is_silent: false,
            priority: ServerPriority::Normal,
            in_flight,
            residence: Residence::Loaded,
            token_time: Some(Duration::from_secs(1) / tokens_per_s),
            trial: None,
            demand: 0,
        }
    }

    fn sorted(mut hosts: Vec<ModelHost>, previous_server: Option<&str>) -> Vec<String> {
        let previous_server = previous_server.map(|name| Name::new(name).unwrap());
        sort(&mut hosts, previous_server.as_ref(), None);
        hosts.iter().map(|host| host.agent.to_string()).collect()
    }
}
