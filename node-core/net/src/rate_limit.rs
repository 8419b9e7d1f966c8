//! Rate limit of lobby requests: a burst, then a rate per second.
//!
//! The lobby answers any peer on the LAN, member or not. Token buckets keep one peer, or many
//! together, from flooding the node with requests.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    time::{Duration, Instant},
};

use covey_cluster_logic::call_limits::{Bucket, Quota};
use covey_types::DurationExt as _;

use super::limits::{MAX_RATE_LIMITED_ADDRESSES, REQUESTS_IN_TOTAL, REQUESTS_PER_ADDRESS};

/// Rate limit of lobby requests, per source address and in total.
///
/// The limit goes by address rather than by peer id, because a peer can create any number of ids.
#[derive(Debug)]
pub(super) struct RequestRates {
    /// The buckets measure time in nanoseconds since this instant.
    start: Instant,
    total: Bucket,
    addresses: BTreeMap<IpAddr, Bucket>,
}

impl RequestRates {
    pub(super) fn new(now: Instant) -> Self {
        Self { start: now, total: Bucket::default(), addresses: BTreeMap::new() }
    }

    /// Takes a token for a request from `address`. Returns `false` if either limit is exceeded.
    pub(super) fn take(&mut self, address: IpAddr, now: Instant) -> bool {
        let now_nanos = now.saturating_duration_since(self.start).saturating_nanos();

        let is_new_address = !self.addresses.contains_key(&address);
        if is_new_address && self.addresses.len() >= MAX_RATE_LIMITED_ADDRESSES {
            // A full bucket behaves like a new one, so it can be forgotten to make room.
            self.addresses.retain(|_, bucket| !bucket.is_full(now_nanos));
            if self.addresses.len() >= MAX_RATE_LIMITED_ADDRESSES {
                return false;
            }
        }

        // The address is checked first, so that its excess requests do not use up the total.
        let bucket = self.addresses.entry(address).or_default();
        let tokens = 1;
        bucket.take(now_nanos, &quota(REQUESTS_PER_ADDRESS), tokens) == tokens
            && self.total.take(now_nanos, &quota(REQUESTS_IN_TOTAL), tokens) == tokens
    }
}

/// Converts a limit, given as burst and rate per second, to a quota.
fn quota((burst, count): (u32, u32)) -> Quota {
    Quota { count, per: Duration::from_secs(1), burst }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

    #[test]
    fn burst_passes_then_the_rate_holds() {
        let start = Instant::now();
        let mut rates = RequestRates::new(start);

        let burst_count = (0..1000).filter(|_| rates.take(LOCALHOST, start)).count();
        let later = start + Duration::from_secs(1);
        let later_count = (0..1000).filter(|_| rates.take(LOCALHOST, later)).count();

        assert_eq!((burst_count, later_count), (40, 20));
    }

    #[test]
    fn one_address_does_not_use_up_the_share_of_another() {
        let start = Instant::now();
        let mut rates = RequestRates::new(start);
        let flood_count = (0..1000).filter(|_| rates.take(LOCALHOST, start)).count();

        let is_other_admitted = rates.take(Ipv4Addr::new(10, 0, 0, 1).into(), start);

        assert!(is_other_admitted && flood_count == 40);
    }

    #[test]
    fn remembered_addresses_are_bounded() {
        let start = Instant::now();
        let mut rates = RequestRates::new(start);

        for n in 0..10_000u32 {
            rates.take(Ipv4Addr::from_bits(n).into(), start + Duration::from_millis(n.into()));
        }

        assert!(rates.addresses.len() <= MAX_RATE_LIMITED_ADDRESSES);
    }
}
