//! Time at which a group returns to its home.
//!
//! A return restarts every stack. While all of them work on the standby, that can wait for the
//! night. Anything that they have left behind is a reason to return as soon as the home is steady.

use covey_types::ids::NodeId;

use super::index::should_run;
use crate::supervision::{LocalView, Supervision, desired_state, summary_of};

impl Supervision {
    /// Returns `true` if the group of `home` runs completely on one standby that stays on, and has
    /// left nothing behind. A single stack is no group.
    #[must_use]
    pub fn returns_at_night(&self, home: NodeId, view: LocalView<'_>) -> bool {
        let gossip = view.gossip;
        if summary_of(gossip, home).is_some_and(|summary| !summary.outside_servers.is_empty()) {
            return false;
        }

        let mut hosts = Vec::new();
        for name in self
            .failover_groups()
            .group_of(home)
            .filter(|it| should_run(gossip, it))
        {
            let Some(desired) = desired_state(gossip, name) else {
                continue;
            };
            // A stack that a person has moved elsewhere doesn't return.
            if desired.intent.pin.is_some_and(|pin| pin != home) {
                continue;
            }

            let Some((host, status)) = self.host_of(name, view) else {
                return false;
            };
            let is_whole = desired.spec.services_missing_on(host).is_empty();
            if host == home || view.is_portable(host) || !is_whole || !status.is_serving() {
                return false;
            }
            hosts.push(host);
        }

        matches!(hosts.as_slice(), [first, others @ ..] if !others.is_empty() && others.iter().all(|it| it == first))
    }
}
