//! Choice of a server for a request.

use std::cmp::Reverse;

use covey_types::Name;

use super::ModelUsage;

/// Maximum number of requests in flight by which a conversation's server may exceed the least busy
/// one.
///
/// Staying on a server reuses its cache of the earlier messages, but a longer queue would cost more
/// than the cache saves.
const MAX_EXTRA_LOAD: u32 = 2;

/// Server that has the requested model.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ModelHost {
    pub(super) agent: Name,
    /// `true` if the node of the server is silent.
    pub(super) is_silent: bool,
    /// Requests in flight for all models of the server.
    pub(super) in_flight: u32,
    /// Usage of the requested model on this server.
    pub(super) usage: ModelUsage,
}

/// Sorts servers by preference: the one that served the conversation before, then the least busy,
/// then the fastest. A server without a measured speed comes first, so that it gets measured.
pub(super) fn sort(hosts: &mut [ModelHost], previous_server: Option<&Name>) {
    let min_in_flight = hosts.iter().map(|host| host.in_flight).min().unwrap_or_default();
    hosts.sort_by_key(|host| {
        let is_sticky = previous_server == Some(&host.agent)
            && host.in_flight <= min_in_flight.saturating_add(MAX_EXTRA_LOAD);
        let speed = host.usage.tokens_per_s().unwrap_or(u64::MAX);
        (host.is_silent, !is_sticky, host.in_flight, Reverse(speed))
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    fn host(name: &str, in_flight: u32, tokens_per_s: u64) -> ModelHost {
        let usage =
            ModelUsage { output_tokens: tokens_per_s, output_ms: 1_000, ..ModelUsage::default() };
        ModelHost { agent: Name::new(name).unwrap(), is_silent: false, in_flight, usage }
    }

    fn sorted(mut hosts: Vec<ModelHost>, previous_server: Option<&str>) -> Vec<String> {
        let previous_server = previous_server.map(|name| Name::new(name).unwrap());
        sort(&mut hosts, previous_server.as_ref());
        hosts.iter().map(|host| host.agent.to_string()).collect()
    }

    #[test]
    fn least_busy_server_is_chosen_and_then_the_fastest() {
        let hosts = vec![host("slow", 0, 9), host("busy", 1, 90), host("fast", 0, 30)];
        let asleep = ModelHost { is_silent: true, ..host("asleep", 0, 99) };

        assert_eq!(sorted(hosts.clone(), None), ["fast", "slow", "busy"]);
        assert_eq!(sorted([vec![asleep], hosts].concat(), None)[3], "asleep");
    }

    #[test]
    fn conversation_stays_with_its_server_unless_that_is_much_busier() {
        let hosts_with_load = |in_flight| vec![host("fast", 0, 30), host("slow", in_flight, 9)];

        assert_eq!(sorted(hosts_with_load(MAX_EXTRA_LOAD), Some("slow")), ["slow", "fast"]);
        assert_eq!(sorted(hosts_with_load(MAX_EXTRA_LOAD + 1), Some("slow")), ["fast", "slow"]);
        assert_eq!(sorted(hosts_with_load(0), Some("gone")), ["fast", "slow"]);
    }
}
