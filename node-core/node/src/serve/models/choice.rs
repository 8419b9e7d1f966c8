//! Choice of a server for a request.

use std::cmp::Reverse;

use covey_types::Name;

use super::ModelUsage;

/// Number of requests by which a server may exceed the least busy one before a conversation leaves
/// it. Staying reuses the server's cache of the earlier messages, but a longer queue would cost
/// more than that saves.
const MAX_LEAD: u32 = 2;

/// Server that has the requested model.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ModelHost {
    pub(super) agent: Name,
    /// `true` if the node of the server is silent.
    pub(super) is_silent: bool,
    /// Requests in flight for all models of the server.
    pub(super) in_flight: u32,
    /// Usage of the model there.
    pub(super) usage: ModelUsage,
}

/// Sorts servers by preference: the one that served the conversation before, then the least busy,
/// then the fastest. A server without a measured speed comes first, so that it gets measured.
pub(super) fn sort(hosts: &mut [ModelHost], last: Option<&Name>) {
    let least = hosts.iter().map(|host| host.in_flight).min().unwrap_or_default();
    hosts.sort_by_key(|host| {
        let stays = last == Some(&host.agent) && host.in_flight <= least.saturating_add(MAX_LEAD);
        let speed = host.usage.tokens_per_s().unwrap_or(u64::MAX);
        (host.is_silent, !stays, host.in_flight, Reverse(speed))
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

    fn sorted(mut hosts: Vec<ModelHost>, last: Option<&str>) -> Vec<String> {
        let last = last.map(|name| Name::new(name).unwrap());
        sort(&mut hosts, last.as_ref());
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
        let at = |in_flight| vec![host("fast", 0, 30), host("slow", in_flight, 9)];

        assert_eq!(sorted(at(MAX_LEAD), Some("slow")), ["slow", "fast"]);
        assert_eq!(sorted(at(MAX_LEAD + 1), Some("slow")), ["fast", "slow"]);
        assert_eq!(sorted(at(0), Some("gone")), ["fast", "slow"]);
    }
}
