//! Evidence about absent members: losses that were announced, seen, or not seen.
//!
//! A member that this node cannot reach may still be running, if it is this node that slept or was
//! cut off. Before an agent is taken over, other services therefore ask how much is known about the
//! loss. The answer rests on this node's *witness*, the router or link that it probes, and on how
//! many members stayed reachable (invariant M6 of `membership`).
//!
//! A member is *present* while it is alive or merely suspect, and *absent* otherwise.

use std::time::Duration;

use covey_types::{
    event::DownCause,
    ids::NodeId,
    limits::SUSPECT_AFTER,
    time::{Instant, Now},
    uplink::{Uplink, Witness},
};

use crate::{
    membership::{Membership, Peer, machine::PeerChange, witness::ProbeRate},
    outbox::{Effect, Outbox},
    records::PeerState,
};

/// Evidence of this node about an absent member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// The member announced its leave or sleep, and this node has been awake and connected since.
    Announced,
    /// This node observed the loss, and has evidence that it was not cut off itself.
    Seen {
        /// Time since the last message of the member.
        silent_for: Duration,
    },
    /// The member may be running: this node has started, resumed or reconnected since the member's
    /// last message, or may be the one that is cut off.
    Unseen,
}

/// Position of this node against an absent member, which may be running and judging it in turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LossSide {
    /// The member has stopped, or this node has the majority. The member has seen no loss.
    Prevailing,
    /// Only the two were up, and this node has its witness. If the member has its witness too, each
    /// has seen the loss of the other.
    Tied,
    /// The member may have seen the loss of this node.
    CutOff,
}

/// Circumstances in which a present member became absent.
#[derive(Clone, Copy, Debug)]
pub(super) struct Absence {
    /// Time at which the member was declared absent.
    at: Instant,
    /// Latest time at which a message of the member may have arrived, here or at a probed member.
    silent_since: Instant,
    /// Time of the member's last heartbeat before the loss. This is a copy of `Peer::heard_at`,
    /// which moves on with the first heartbeat of a returning member. Using that later time would
    /// hide that this node had an outage in between.
    heard_at: Instant,
    cause: AbsenceCause,
    /// Number of members that may have run until the loss, including this node.
    up_before: usize,
    /// Number of those members that remained reachable after the loss.
    stayed: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AbsenceCause {
    /// The member announced its leave or its sleep.
    Announced,
    /// The member's machine has refused connections ever since.
    Refused,
    /// The member's heartbeats have stopped.
    Silent,
}

impl Membership {
    /// Time for absent members to return after an unseen loss. Computers start and find their
    /// network within a minute of each other.
    pub const RETURN_TIME: Duration = Duration::from_mins(1);
    /// Silence after which a majority needs no witness. A router restarts within five minutes, even
    /// after an update.
    pub const ROUTER_RESTART: Duration = Duration::from_mins(5);
    /// Time after a resume in which messages do not prove liveness, because they may have waited in
    /// a socket during the sleep.
    const BACKLOG_TIME: Duration = Duration::from_secs(1);

    /// Returns the evidence about an absent member; `None` while the member is present.
    #[must_use]
    pub fn loss(&self, now: Now, node: NodeId) -> Option<Loss> {
        if self.is_present(node) {
            return None;
        }
        let Some(absence) = self.peers.get(&node).and_then(|peer| peer.absence) else {
            return Some(Loss::Unseen);
        };

        let has_been_awake = self.awake_since < absence.heard_at && !self.is_asleep();
        if !has_been_awake {
            return Some(Loss::Unseen);
        }

        let silent_for = now.at.since(absence.silent_since);
        let has_stayed_connected = self.witness.is_unbroken(absence.heard_at, now.at);
        match absence.cause {
            AbsenceCause::Announced if has_stayed_connected => return Some(Loss::Announced),
            // A refusal comes from the member's machine, so the network between them works.
            AbsenceCause::Refused => return Some(Loss::Seen { silent_for }),
            AbsenceCause::Announced | AbsenceCause::Silent => {}
        }

        // If this node's own network had failed, that would have happened within `SUSPECT_AFTER` of
        // the last heartbeat. A successful probe of the witness after that time rules it out.
        let is_confirmed = self.witness.has_confirmed(absence.silent_since + SUSPECT_AFTER);
        let has_half_stayed = absence.stayed * 2 >= absence.up_before;
        if has_stayed_connected && is_confirmed && has_half_stayed {
            return Some(Loss::Seen { silent_for });
        }

        // Without the witness, the silence might only be a router that restarts. So wait longer
        // than a restart takes, and require that this node is on the majority's side.
        if silent_for >= Self::ROUTER_RESTART && self.keeps_majority(absence) {
            return Some(Loss::Seen { silent_for });
        }

        Some(Loss::Unseen)
    }

    /// Returns the time since the last message of an absent member; `None` if the member is
    /// present, or never was.
    pub(crate) fn absent_for(&self, now: Now, node: NodeId) -> Option<Duration> {
        let absence = self.peers.get(&node)?.absence?;
        Some(now.at.since(absence.silent_since))
    }

    /// Returns `true` if this node has been with a majority ever since it lost the absent `node`.
    pub(crate) fn has_kept_majority(&self, node: NodeId) -> bool {
        let Some(absence) = self.peers.get(&node).and_then(|peer| peer.absence) else {
            return false;
        };

        let has_majority_stayed = absence.stayed * 2 > absence.up_before;
        has_majority_stayed && self.keeps_majority(absence)
    }

    /// Returns the side on which this node was when it lost the absent `node`. `None` if that member
    /// has also been absent at another time after `since`, for which no evidence is left.
    pub(crate) fn side_against(&self, now: Now, node: NodeId, since: Instant) -> Option<LossSide> {
        let peer = self.peers.get(&node).filter(|peer| peer.present_since <= since)?;
        let absence = peer.absence?;

        Some(if absence.cause != AbsenceCause::Silent || self.has_kept_majority(node) {
            LossSide::Prevailing
        } else if absence.up_before == 2 && self.loss(now, node) != Some(Loss::Unseen) {
            LossSide::Tied
        } else {
            LossSide::CutOff
        })
    }

    /// Returns `true` if the machine of an absent member refuses connections: its node does not
    /// run.
    #[must_use]
    pub fn is_refusing(&self, now: Now, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|peer| is_refusing(peer, now.at))
    }

    /// Returns since when an absent member could have reached this node, had it been running.
    /// Returns `None` while this node is cut off itself.
    #[must_use]
    pub fn reachable_since(&self, now: Now, node: NodeId) -> Option<Instant> {
        let absence = self.peers.get(&node).and_then(|peer| peer.absence);
        let silent_since = absence.map(|absence| absence.silent_since).unwrap_or_default();

        // This node counts as cut off only if its router fell silent together with the member, or
        // later. A router that was silent while the member was still reachable proves nothing.
        // Neither does a lost link, because the member may be at the other end of the cable.
        if self.witness.kind() == Witness::Router
            && let Some(lost_at) = self.witness.lost_since(now.at)
            && lost_at + SUSPECT_AFTER >= silent_since
        {
            return None;
        }

        Some(silent_since.max(self.witness.interrupted_until()))
    }

    /// Returns the kind of this node's witness.
    #[must_use]
    pub fn witness(&self) -> Witness {
        self.witness.kind()
    }

    /// Returns `true` if the router or the link of this node has failed.
    #[must_use]
    pub fn has_lost_witness(&self, now: Now) -> bool {
        self.witness.lost_since(now.at).is_some()
    }

    /// Handles the result of [`Effect::ProbeUplink`].
    pub fn on_uplink(&mut self, now: Now, uplink: Uplink) {
        self.witness.on_probed(now.at, uplink);
    }

    /// Requests a probe of the witness if one is due. Probes are more frequent while a takeover may
    /// depend on them. Also reclassifies members that have stopped refusing connections as silent.
    pub(super) fn watch_uplink(&mut self, now: Now, out: &mut Outbox) {
        let mut rate = if self.peers.is_empty() {
            ProbeRate::Alone
        } else {
            ProbeRate::Idle
        };

        for peer in self.peers.values_mut() {
            if peer.doubtful_since.is_some() {
                rate = ProbeRate::Urgent;
            }
            if peer.state.is_present() {
                continue;
            }

            let is_refusing = is_refusing(peer, now.at);
            let Some(absence) = &mut peer.absence else { continue };
            if absence.cause == AbsenceCause::Refused && !is_refusing {
                absence.cause = AbsenceCause::Silent;
            }
            if now.at.since(absence.at) < Self::RETURN_TIME {
                rate = ProbeRate::Urgent;
            }
        }

        if !self.is_asleep() && self.witness.begin_probe(now.at, rate) {
            out.effect(Effect::ProbeUplink);
        }
    }

    /// Discards the evidence from before this node resumed from sleep.
    pub(super) fn interrupt_witness(&mut self, now: Now) {
        self.awake_since = now.at + Self::BACKLOG_TIME;
        self.witness.interrupt(self.awake_since);
    }

    /// Records when and why a peer becomes absent, or when it becomes present. Must be called
    /// before the state of the peer changes.
    pub(super) fn record_presence(&mut self, now: Now, node: NodeId, change: PeerChange) {
        let Some(peer) = self.peers.get(&node) else { return };
        let was_present = peer.state.is_present();
        let cause = match change {
            PeerChange::Alive | PeerChange::Suspect => None,
            PeerChange::Sleeping | PeerChange::Gone(DownCause::Left) => {
                Some(AbsenceCause::Announced)
            }
            PeerChange::Gone(DownCause::Refused) => Some(AbsenceCause::Refused),
            PeerChange::Gone(DownCause::Silent) => Some(AbsenceCause::Silent),
        };

        let absence = match cause {
            // The peer goes offline.
            Some(cause) if was_present => Some(self.absence(now, peer, cause)),
            // The peer comes online, which ends its absence.
            None if !was_present => None,
            // The peer stays present, or stays absent.
            _ => return,
        };

        let Some(peer) = self.peers.get_mut(&node) else { return };
        peer.absence = absence;
        if absence.is_none() {
            peer.present_since = now.at;
        }
    }

    /// Creates the record of an absence, with the number of members that were up before it and that
    /// stayed reachable.
    ///
    /// Members that fell silent at the same time count as up before: they are either still present,
    /// or were declared down a moment earlier.
    fn absence(&self, now: Now, lost: &Peer, cause: AbsenceCause) -> Absence {
        let silent_since = now.at.ago(lost.silence(now.at));
        let up_before = self.count_up_before(silent_since);

        let stayed = match cause {
            AbsenceCause::Silent => {
                let heard_later = self.peers.values().filter(|peer| {
                    let heard_at = now.at.ago(peer.silence(now.at));
                    peer.state.is_present() && heard_at > silent_since + SUSPECT_AFTER
                });
                // This node counts too.
                1 + heard_later.count()
            }
            // The loss is known at once, before any other member could be heard again, so all live
            // peers count. That still includes the lost member but not this node, which cancels
            // out.
            AbsenceCause::Announced | AbsenceCause::Refused => self
                .peers
                .values()
                .filter(|peer| peer.state == PeerState::Alive)
                .count()
                .max(1),
        };

        Absence { at: now.at, silent_since, heard_at: lost.heard_at, cause, up_before, stayed }
    }

    /// Returns the number of members that may have run until `silent_since`, including this node.
    pub(super) fn count_up_before(&self, silent_since: Instant) -> usize {
        let mut count = 1;
        for peer in self.peers.values() {
            let fell_silent_too = peer.absence.is_some_and(|absence| {
                absence.cause == AbsenceCause::Silent && absence.at >= silent_since
            });
            if peer.state.is_present() || fell_silent_too {
                count += 1;
            }
        }
        count
    }

    /// Returns `true` if more than half of the members from before a loss have been present since.
    fn keeps_majority(&self, absence: Absence) -> bool {
        let stayed_peers = self
            .peers
            .values()
            .filter(|peer| peer.state.is_present() && peer.present_since < absence.at)
            .count();

        // This node counts too.
        (stayed_peers + 1) * 2 > absence.up_before
    }
}

/// Returns `true` if `peer` is disconnected and has refused a connection within `REFUSAL_TTL`.
fn is_refusing(peer: &Peer, now: Instant) -> bool {
    !peer.connected && peer.refused.is_some_and(|at| now.since(at) < Membership::REFUSAL_TTL)
}
