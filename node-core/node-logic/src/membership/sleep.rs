//! Sleep of the machine, and synchronization after a resume.
//!
//! A node that wakes up has missed all heartbeats, and its agents may run elsewhere by now. It
//! therefore enters a *grace period*, in which it accuses no member and starts no agent (invariant
//! M5 of `membership`). A sleep is either announced by the operating system, or detected afterwards
//! from the clocks. A pause that is too short to be a sleep is a *stall*.

use std::time::Duration;

use covey_types::{
    ids::{Incarnation, NodeId},
    limits::{SILENCE_TIMEOUT, STALL_THRESHOLD},
    time::{Instant, Now},
};

use crate::{
    membership::{
        Membership,
        machine::{PeerChange, send},
    },
    message::DetectorMessage,
    outbox::{InternalEvent, Outbox},
};

/// Sleep state of this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SleepState {
    Awake,
    /// This node has announced the sleep of its machine, and sends no messages.
    Asleep {
        since: Instant,
    },
    /// This node has resumed from sleep, and other nodes may have taken over its agents.
    Resuming {
        since: Instant,
        /// `true` once digests were compared with a member.
        synced: bool,
    },
}

impl Membership {
    /// Minimum pause that counts as sleep, because peers may have marked the node as down by then.
    ///
    /// Peers need at least [`SILENCE_TIMEOUT`] for that. This value is lower by a margin for clock
    /// drift, which is less than a second in that time.
    const MIN_SLEEP: Duration = Duration::from_millis(5_500);
    /// Time after a resume in which a node accuses no member and takes over no agents. Peers need
    /// the same time to detect further failures.
    const GRACE: Duration = SILENCE_TIMEOUT;
    /// Maximum grace period if no member is reachable. A Wi-Fi adapter needs about ten seconds to
    /// find its network.
    const MAX_GRACE: Duration = Duration::from_millis(20_000);
    /// Time after an announced sleep at which a node that still runs assumes that the sleep was
    /// cancelled.
    const SLEEP_NOTICE_TTL: Duration = Duration::from_millis(5_000);

    /// Returns `true` while `node` synchronizes after a resume; it starts no agents until then.
    #[must_use]
    pub fn is_resuming(&self, node: NodeId) -> bool {
        if node == self.me {
            return self.resumed_at().is_some();
        }
        self.peers.get(&node).is_some_and(|peer| peer.is_resuming)
    }

    /// Returns `true` from the announcement of a sleep to the resume.
    pub(crate) fn is_asleep(&self) -> bool {
        matches!(self.sleep_state, SleepState::Asleep { .. })
    }

    /// Returns `false` during and after a sleep: this node has missed heartbeats that remote
    /// members received.
    pub(super) fn may_accuse(&self) -> bool {
        self.sleep_state == SleepState::Awake
    }

    /// Returns the time of the resume from sleep while the grace period lasts; `None` otherwise.
    pub(super) fn resumed_at(&self) -> Option<Instant> {
        match self.sleep_state {
            SleepState::Resuming { since, .. } => Some(since),
            SleepState::Awake | SleepState::Asleep { .. } => None,
        }
    }

    /// Detects whether the node has slept or stalled since it handled the previous input.
    ///
    /// On Windows the monotonic clock runs during a sleep, so local timers are late afterwards. On
    /// Linux and macOS it stops, so the wall clock has advanced more than the monotonic clock. A
    /// wall clock that was set forward looks the same; the node then starts no agents for one grace
    /// period.
    pub fn begin_step(&mut self, now: Now, out: &mut Outbox) {
        let timer_delay = now.at.since(self.check_at);
        let monotonic_elapsed = now.at.since(self.last_step.at);
        let wall_elapsed = now.wall.since(self.last_step.wall);
        let wall_jump = wall_elapsed.saturating_sub(monotonic_elapsed);
        self.last_step = now;

        // After an announced sleep any pause counts as the sleep.
        let sleep_threshold = if self.is_asleep() {
            STALL_THRESHOLD
        } else {
            Self::MIN_SLEEP
        };
        if timer_delay >= sleep_threshold || wall_jump >= sleep_threshold {
            self.resume(now, out);
        } else if timer_delay > STALL_THRESHOLD {
            // No heartbeat could be handled during the stall, so the peers are not to blame for it.
            self.health.on_timer(now.at, timer_delay);
            self.check_at = now.at;
            for peer in self.peers.values_mut() {
                peer.exclude(now.at, timer_delay);
            }
            out.internal_event(InternalEvent::Stalled);
        }
    }

    /// Announces the imminent sleep of the machine to every member and stops sending.
    pub fn suspend(&mut self, now: Now, out: &mut Outbox) {
        self.sleep_state = SleepState::Asleep { since: now.at };

        let incarnation = self.version.incarnation;
        for node in self.connected() {
            send(node, DetectorMessage::Sleep { incarnation, seq: self.seq }, out);
        }
    }

    /// Ends an announced sleep that was cancelled, or too short to be noticed.
    pub fn on_resumed(&mut self, now: Now, out: &mut Outbox) {
        if self.is_asleep() {
            self.resume(now, out);
        }
    }

    /// Resumes from sleep: discards all evidence against the peers, and starts the grace period.
    fn resume(&mut self, now: Now, out: &mut Outbox) {
        self.check_at = now.at;
        self.interrupt_witness(now);

        for peer in self.peers.values_mut() {
            // Excluding an unlimited span resets the peer's silence to zero.
            peer.exclude(now.at, Duration::MAX);
            peer.refused = None;
            peer.witnesses.clear();
            peer.accusers.clear();
            peer.dial_at = now.at;
        }

        out.internal_event(InternalEvent::Stalled);
        if self.peers.is_empty() {
            // Without other members, nothing can have changed during the sleep.
            self.sleep_state = SleepState::Awake;
        } else {
            self.sleep_state = SleepState::Resuming { since: now.at, synced: false };
            out.internal_event(InternalEvent::Resumed);
        }
    }

    /// Records that this node has synchronized with a member, which lets the grace period end.
    pub fn on_synced(&mut self) {
        if let SleepState::Resuming { synced, .. } = &mut self.sleep_state {
            *synced = true;
        }
    }

    /// Ends an announced sleep that did not take place, or a grace period that is over.
    pub(super) fn advance_sleep_state(&mut self, now: Now, out: &mut Outbox) {
        match self.sleep_state {
            SleepState::Asleep { since } if now.at.since(since) >= Self::SLEEP_NOTICE_TTL => {
                self.resume(now, out);
            }
            SleepState::Resuming { since, synced } => {
                let elapsed = now.at.since(since);
                let is_over = elapsed >= Self::MAX_GRACE || (synced && elapsed >= Self::GRACE);
                if is_over {
                    self.sleep_state = SleepState::Awake;
                    out.internal_event(InternalEvent::Awake);
                }
            }
            SleepState::Awake | SleepState::Asleep { .. } => {}
        }
    }

    /// Handles the announcement of a peer that its machine goes to sleep.
    pub(super) fn on_sleep(
        &mut self,
        now: Now,
        from: NodeId,
        incarnation: Incarnation,
        seq: u64,
        out: &mut Outbox,
    ) {
        if let Some(peer) = self.peers.get_mut(&from)
            && peer.version.incarnation == incarnation
            && peer.state.is_present()
        {
            peer.sleep_start = Some((incarnation, seq));
            self.set_state(now, from, PeerChange::Sleeping, out);
        }
    }
}
