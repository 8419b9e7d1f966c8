//! Rules for one leased address, as a state machine without I/O.
//!
//! ARP is the arbiter: an address is raised after a probe that no host answered, and is dropped
//! when a host answers a later probe. Times are durations since boot, including sleep.

#[cfg(test)]
mod tests;

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{
    arp::Arp,
    network::Link,
    probe::{Pace, Probe},
};
use crate::protocol::{AddressState, Hold, Mac};

/// Limit of an address's lifetime in the kernel: long enough for a restart of the helper.
const MAX_LIFETIME: Duration = Duration::from_secs(10);
/// Interval of a holder's probe and announcement, which ends a duplicate after a partition.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Time in which the previous holder must drop the address.
const HANDOVER: Duration = Duration::from_secs(2);
/// Delays of the announcements of a raised address, in milliseconds. Broadcasts can get lost.
const BURST_MS: [u64; 4] = [0, 100, 400, 1200];
/// Delay of the announcement after a rival's packet, in which the rival drops the address.
const REPAIR_DELAY: Duration = Duration::from_millis(200);
/// Time for which an owner is expected to go away: longer than the lease of a frozen node.
const EAGER_PERIOD: Duration = Duration::from_secs(5);
const EAGER_RETRY: Duration = Duration::from_millis(100);
/// Pause between other probes. It leaves a host with a higher MAC the time for its own probe.
const RETRY: Duration = Duration::from_secs(1);

/// Action on the interface with the given index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    Send(u32, Arp),
    /// Adds the address, with a lifetime in whole seconds.
    Raise(u32, Duration),
    Renew(u32, Duration),
    Lower(u32),
}

/// Lease and progress of one address. A restarted helper continues from its serialised form.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Claim {
    hold: Hold,
    lease_end: Duration,
    /// Outcome of the last probe, which stays during a retry.
    state: AddressState,
    raised: Option<Raised>,
    predecessor: Vec<Mac>,
    handover_end: Duration,
    eager_end: Duration,
    #[serde(skip)]
    probe: Option<Probe>,
    #[serde(skip)]
    next_probe: Duration,
    /// Another host has claimed the raised address since the last probe started.
    #[serde(skip)]
    is_contested: bool,
    #[serde(skip)]
    announcements: Vec<Duration>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Raised {
    link: Link,
    renewed: Duration,
    lifetime: Duration,
}

impl Claim {
    pub(super) fn new(now: Duration, hold: Hold) -> Self {
        let mut claim = Self {
            hold: Hold { handover_from: Vec::new(), ..hold },
            lease_end: now,
            state: AddressState::Probing,
            raised: None,
            predecessor: Vec::new(),
            handover_end: now,
            eager_end: now + EAGER_PERIOD,
            probe: None,
            next_probe: now,
            is_contested: false,
            announcements: Vec::new(),
        };
        claim.renew(now, hold);
        claim
    }

    /// Replaces the lease. Changed conditions start a new probe.
    pub(super) fn renew(&mut self, now: Duration, hold: Hold) {
        let starts_handover = self.starts_handover(&hold);
        if starts_handover {
            self.predecessor.clone_from(&hold.handover_from);
            self.handover_end = now + HANDOVER;
        }

        let is_unblocked = self.state == AddressState::RouterSilent && !hold.needs_router;
        if starts_handover || is_unblocked || hold.router != self.hold.router {
            self.probe = None;
            self.next_probe = now;
            if self.raised.is_none() {
                self.state = AddressState::Probing;
            }
        }

        self.lease_end = now.saturating_add(hold.lease.unwrap_or(Duration::MAX));
        self.hold = hold;
    }

    /// Returns `true` if `hold` names another previous holder than the current lease does.
    pub(super) fn starts_handover(&self, hold: &Hold) -> bool {
        !hold.handover_from.is_empty() && hold.handover_from != self.hold.handover_from
    }

    /// Ends the lease at the next step.
    pub(super) fn release(&mut self) {
        self.lease_end = Duration::ZERO;
    }

    pub(super) fn on_disconnect(&mut self) {
        if self.hold.ends_with_connection {
            self.release();
        }
    }

    /// Limits a lease whose connection ended with the previous helper.
    pub(super) fn on_restart(&mut self, now: Duration) {
        if self.hold.ends_with_connection {
            self.lease_end = self.lease_end.min(now + MAX_LIFETIME);
        }
    }

    pub(super) fn has_ended(&self, now: Duration) -> bool {
        now >= self.lease_end
    }

    pub(super) fn state(&self) -> &AddressState {
        &self.state
    }

    /// Returns the index of the interface that has the address.
    pub(super) fn raised_on(&self) -> Option<u32> {
        self.raised.map(|raised| raised.link.index)
    }

    /// Returns the time of the next step.
    pub(super) fn deadline(&self) -> Duration {
        let probe = self.probe.as_ref().map_or(self.next_probe, |probe| probe.due);
        let others = self.announcements.iter().copied().chain(self.renewal());
        others.fold(probe.min(self.lease_end), Duration::min)
    }

    /// Notes a packet that another host sent to the interface `index`.
    pub(super) fn on_packet(&mut self, now: Duration, index: u32, packet: Arp) {
        let is_claim = packet.sender == self.hold.ip;
        let is_probe = packet.is_probe_for(self.hold.ip);
        let is_handover = now < self.handover_end;
        let is_tolerated = is_claim && is_handover && self.predecessor.contains(&packet.mac);

        if let Some(probe) = &mut self.probe
            && probe.link.index == index
            && !is_tolerated
        {
            probe.on_packet(packet);
            // Of two hosts that probe at once, the lower MAC wins, unless this is the successor.
            let loses_tie = is_probe && !is_handover && packet.mac < probe.link.mac;
            if self.raised.is_none() && (is_claim || loses_tie) {
                probe.owner = Some(packet.mac);
            }
        }

        if self.raised_on() != Some(index) {
            return;
        }
        if is_claim && !is_tolerated {
            self.is_contested = true;
            self.next_probe = now;
        } else if (is_claim || is_probe)
            && self.announcements.iter().all(|due| *due > now + REPAIR_DELAY)
        {
            self.announcements.push(now + REPAIR_DELAY);
        }
    }

    /// Does what is due. `link` is the place where the address may be, or the reason against it.
    pub(super) fn step(
        &mut self,
        now: Duration,
        link: Result<Link, AddressState>,
        out: &mut Vec<Effect>,
    ) {
        let link = match link {
            _ if self.has_ended(now) => return self.back_off(now, AddressState::Free, out),
            Err(reason) => return self.back_off(now, reason, out),
            Ok(link) => link,
        };

        // If the helper was frozen, another host may have taken the address meanwhile.
        if self
            .raised
            .is_some_and(|raised| now >= raised.renewed + raised.lifetime)
        {
            self.back_off(now, AddressState::Probing, out);
        }
        let is_stale = self
            .probe
            .as_ref()
            .is_some_and(|probe| probe.link != link || now > probe.due + RETRY);
        let has_new_link = match &mut self.raised {
            Some(raised) => std::mem::replace(&mut raised.link, link) != link,
            None => self.probe.is_none() && self.state == AddressState::NoNetwork,
        };
        if is_stale || has_new_link {
            self.probe = None;
            self.next_probe = now;
        }

        self.step_probe(now, link, out);

        if self.renewal().is_some_and(|due| due <= now) {
            out.push(Effect::Renew(link.index, self.extend(now, link)));
        }
        if self.announcements.iter().any(|due| *due <= now) {
            self.announcements.retain(|due| *due > now);
            out.push(Effect::Send(link.index, Arp::announcement(link.mac, self.hold.ip)));
        }
    }

    /// Drops the address if it is raised, and plans the next attempt.
    pub(super) fn back_off(&mut self, now: Duration, reason: AddressState, out: &mut Vec<Effect>) {
        if let Some(raised) = self.raised.take() {
            out.push(Effect::Lower(raised.link.index));
            self.eager_end = now + EAGER_PERIOD;
        }

        self.next_probe = match reason {
            AddressState::Probing => now,
            AddressState::InUse(_) if now < self.eager_end => now + EAGER_RETRY,
            _ => now + RETRY,
        };
        self.probe = None;
        self.announcements.clear();
        self.state = reason;
    }

    fn step_probe(&mut self, now: Duration, link: Link, out: &mut Vec<Effect>) {
        if self.probe.is_none() && now >= self.next_probe {
            let is_routine = self.raised.is_some() && !self.is_contested;
            let pace = if is_routine { Pace::ROUTINE } else { Pace::QUICK };
            self.probe = Some(Probe::new(now, self.hold.ip, link, pace, self.hold.router));
            self.is_contested = false;
            // The end of a handover shows whether the previous holder has let go.
            self.next_probe = if now < self.handover_end {
                self.handover_end
            } else {
                now + CHECK_INTERVAL
            };
        }
        let Some(probe) = &mut self.probe else {
            return;
        };

        match probe.step(now, |packet| out.push(Effect::Send(link.index, packet))) {
            AddressState::Probing => return,
            AddressState::Free if self.raised.is_some() => self.announcements.push(now),
            AddressState::Free if self.hold.needs_router && !probe.has_heard_router() => {
                self.back_off(now, AddressState::RouterSilent, out);
            }
            AddressState::Free => {
                out.push(Effect::Raise(link.index, self.extend(now, link)));
                self.announcements = BURST_MS.map(|ms| now + Duration::from_millis(ms)).into();
                self.state = AddressState::Held;
            }
            reason => self.back_off(now, reason, out),
        }
        self.probe = None;
    }

    /// Returns the time to renew the kernel's lifetime; `None` if that ends with the lease.
    fn renewal(&self) -> Option<Duration> {
        let Raised { renewed, lifetime, .. } = self.raised?;
        match (renewed + lifetime).checked_sub(self.lease_end) {
            None => Some(renewed + lifetime / 4),
            // More than the rounding: the lease was shortened.
            Some(excess) if excess.as_secs() > 0 => Some(renewed),
            Some(_) => None,
        }
    }

    /// Records and returns a new lifetime: the rest of the lease, rounded up to seconds.
    fn extend(&mut self, now: Duration, link: Link) -> Duration {
        let rest = self.lease_end.saturating_sub(now).min(MAX_LIFETIME);
        let lifetime = Duration::from_secs(rest.as_secs() + u64::from(rest.subsec_nanos() > 0));
        self.raised = Some(Raised { link, renewed: now, lifetime });
        lifetime
    }
}
