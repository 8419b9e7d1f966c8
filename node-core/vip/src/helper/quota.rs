//! Rate limits per address, which outlast leases and connections.

use std::{collections::BTreeMap, net::Ipv4Addr, time::Duration};

/// Fixed-window rate limiter.
#[derive(Debug)]
pub(super) struct Quota {
    limit: u32,
    window: Duration,
    /// End of each address's window, and the attempts in it.
    used: BTreeMap<Ipv4Addr, (Duration, u32)>,
}

impl Quota {
    pub(super) const fn new(limit: u32, window: Duration) -> Self {
        Self { limit, window, used: BTreeMap::new() }
    }

    /// Counts an attempt, and returns `true` if it is within the limit.
    pub(super) fn take(&mut self, now: Duration, ip: Ipv4Addr) -> bool {
        self.used.retain(|_, (end, _)| now < *end);

        let (_, count) = self.used.entry(ip).or_insert((now + self.window, 0));
        *count = count.saturating_add(1);
        *count <= self.limit
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_applies_per_address_and_window() {
        let mut quota = Quota::new(2, Duration::from_secs(5));
        let take = |(secs, host)| quota.take(Duration::from_secs(secs), [10, 0, 0, host].into());

        let outcomes = [(0, 1), (1, 1), (4, 1), (4, 2), (5, 1)].map(take);

        assert_eq!(outcomes, [true, true, false, true, true]);
    }
}
