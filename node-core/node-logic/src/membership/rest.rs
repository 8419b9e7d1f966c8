//! Pace of the failure detector's checks.
//!
//! While nothing happens, the detector *rests*: it checks only when it sends its heartbeats.
//! Otherwise it checks every [`DETECT_INTERVAL`]. Each check is a step of the node, so rules whose
//! delays have no timer of their own call [`Membership::stay_alert`] while such a delay runs.
//!
//! A rest delays no verdict, because it ends within [`DETECT_INTERVAL`] of the earliest time at
//! which a peer can be overdue. Nor does it hide a stall or a sleep that peers could notice: a
//! pause that delays a heartbeat delays a check by just as much.

use std::time::Duration;

use covey_types::{
    limits::{DETECT_INTERVAL, OVERDUE_AFTER},
    time::Instant,
};

use crate::{
    membership::{Membership, Peer},
    records::PeerState,
};

impl Membership {
    /// Time without a rest after an event, in which its consequences reach the other services.
    const ALERT_TIME: Duration = Duration::from_secs(1);
    /// Time after which an absent member no longer prevents a rest. Delays that are still running
    /// then may end up to one heartbeat interval late.
    const LONG_ABSENCE: Duration = Duration::from_mins(10);

    /// Ends a rest, and prevents the next one for a second.
    pub(crate) fn stay_alert(&mut self, now: Instant) {
        self.alert_until = now + Self::ALERT_TIME;
        self.check_at = self.check_at.min(now + DETECT_INTERVAL);
    }

    /// Returns `true` if this node is awake and punctual, and every peer is either in good order or
    /// has long been absent.
    pub(crate) fn is_quiet(&self, now: Instant) -> bool {
        self.may_accuse()
            && !self.leaving
            && self.health.is_punctual()
            && self.peers.values().all(|peer| peer.is_quiet(now))
    }

    /// Returns the due time of the check after the one at `now`.
    pub(super) fn next_check(&self, now: Instant) -> Instant {
        let soon = now + DETECT_INTERVAL;
        if now < self.alert_until || !self.is_quiet(now) {
            return soon;
        }

        let mut due = self.heartbeat_at;
        for peer in self.peers.values() {
            let needs_check_in = if peer.state.is_present() {
                OVERDUE_AFTER.saturating_sub(peer.phi.silence(now))
            } else if peer.connected && peer.state != PeerState::Down {
                // Such a peer is neither judged nor dialled.
                continue;
            } else {
                peer.dial_at.since(now)
            };
            due = due.min(soon + needs_check_in);
        }
        due
    }
}

impl Peer {
    fn is_quiet(&self, now: Instant) -> bool {
        match self.state {
            PeerState::Alive => {
                self.connected && !self.is_resuming && self.phi.silence(now) <= OVERDUE_AFTER
            }
            PeerState::Suspect => false,
            PeerState::Unseen | PeerState::Down | PeerState::Left | PeerState::Sleeping => {
                now.since(self.heard_at.max(self.present_since)) >= Membership::LONG_ABSENCE
            }
        }
    }
}
