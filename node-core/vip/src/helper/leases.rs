//! Drives all claims and probes: gives them time and packets, and carries out their effects.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    future::pending,
    io,
    net::Ipv4Addr,
    path::PathBuf,
    time::Duration,
};

use rustix::time::{ClockId, clock_gettime};

use super::{
    claim::{Claim, Effect},
    conntrack::FlowSweeper,
    files,
    kernel::Kernel,
    probe::{Pace, Probe},
    quota::Quota,
};
use crate::protocol::{AddressState, Hold, MAX_ADDRESSES};

/// Longest wait with a lease. Timers stand still during sleep, and the allow list may change.
const MAX_WAIT: Duration = Duration::from_millis(500);
/// Shortest sleep that is noticed. A smaller difference of the clocks may be jitter.
const MIN_SLEEP: Duration = Duration::from_secs(1);
/// A chain of handovers would keep the address of a device that never lets go.
const HANDOVERS: Quota = Quota::new(5, Duration::from_mins(1));
/// Any request can start a probe. The limit is twice what a contested address needs.
const PACKETS: Quota = Quota::new(100, Duration::from_secs(1));

#[derive(Debug)]
pub(super) struct Leases {
    pub(super) kernel: Kernel,
    pub(super) claims: BTreeMap<Ipv4Addr, Claim>,
    /// Probes that the client asked for.
    probes: BTreeMap<Ipv4Addr, Probe>,
    pub(super) probe_states: BTreeMap<Ipv4Addr, AddressState>,
    handovers: Quota,
    packets: Quota,
    flows: FlowSweeper,
    file: PathBuf,
    /// Last content of the file.
    saved: Vec<u8>,
    /// Identifies the boot, from which all times count.
    boot_id: String,
    time_asleep: Duration,
}

impl Leases {
    /// Continues with the leases in `file`, if they are readable and from this boot.
    pub(super) fn restore(kernel: Kernel, file: PathBuf) -> io::Result<Self> {
        let boot_id = fs::read_to_string("/proc/sys/kernel/random/boot_id")?;
        let mut claims: BTreeMap<Ipv4Addr, Claim> = match files::read::<(String, _)>(&file) {
            Ok((id, claims)) if id == boot_id => claims,
            _ => BTreeMap::new(),
        };
        for claim in claims.values_mut() {
            claim.on_restart(now());
        }

        Ok(Self {
            kernel,
            claims,
            probes: BTreeMap::new(),
            probe_states: BTreeMap::new(),
            handovers: HANDOVERS,
            packets: PACKETS,
            flows: FlowSweeper::start()?,
            file,
            saved: Vec::new(),
            boot_id,
            time_asleep: time_asleep(),
        })
    }

    /// Returns `true` if `ip` may get a claim or a probe. With any address allowed, the list does not
    /// limit their number.
    pub(super) fn make_room(&mut self, ip: Ipv4Addr) -> bool {
        if self.probe_states.len() > MAX_ADDRESSES {
            self.probe_states
                .retain(|other, _| *other == ip || self.probes.contains_key(other));
        }

        let others = self
            .claims
            .keys()
            .chain(self.probes.keys())
            .filter(|other| **other != ip);
        others.collect::<BTreeSet<_>>().len() < MAX_ADDRESSES
    }

    pub(super) fn hold(&mut self, mut hold: Hold) {
        let starts_handover = match self.claims.get(&hold.ip) {
            Some(claim) => claim.starts_handover(&hold),
            None => !hold.handover_from.is_empty(),
        };
        if starts_handover && !self.handovers.take(now(), hold.ip) {
            hold.handover_from.clear();
        }

        if let Some(claim) = self.claims.get_mut(&hold.ip) {
            claim.renew(now(), hold);
        } else {
            self.claims.insert(hold.ip, Claim::new(now(), hold));
        }
    }

    /// Starts a probe, unless one runs. The network must be up to date.
    pub(super) fn probe(&mut self, ip: Ipv4Addr) {
        let state = match self.kernel.network.link_for(ip, self.raised_on(ip)) {
            Ok(link) => {
                self.probes
                    .entry(ip)
                    .or_insert_with(|| Probe::new(now(), ip, link, Pace::THOROUGH, None));
                AddressState::Probing
            }
            Err(reason) => reason,
        };
        self.probe_states.insert(ip, state);
    }

    pub(super) fn raised_on(&self, ip: Ipv4Addr) -> Option<u32> {
        self.claims.get(&ip)?.raised_on()
    }

    /// Waits until a step is due; forever while there is no lease or probe. Cancel safe.
    pub(super) async fn due(&self) {
        let probes = self.probes.values().map(|probe| probe.due);
        let Some(deadline) = self.claims.values().map(Claim::deadline).chain(probes).min() else {
            return pending().await;
        };

        let wait = deadline.saturating_sub(now()).min(MAX_WAIT);
        let _either = tokio::time::timeout(wait, self.kernel.event()).await;
    }

    /// Does what is due for every address.
    pub(super) async fn step(&mut self) {
        if self.is_idle() {
            return;
        }

        let readiness = match self.kernel.watch() {
            Ok(()) => self.kernel.refresh().await,
            Err(error) => Err(error),
        };
        let readiness = readiness.map_err(|error| failure("cannot watch the network", &error));

        // The clock is read first, so that no probe ends with a timely reply unread.
        let now = now();
        for (index, packet) in self.kernel.take_packets() {
            for claim in self.claims.values_mut() {
                claim.on_packet(now, index, packet);
            }
            for probe in self.probes.values_mut().filter(|probe| probe.link.index == index) {
                probe.on_packet(packet);
            }
        }

        self.step_claims(now, &readiness).await;
        self.step_probes(now);
        let raised = self
            .claims
            .keys()
            .copied()
            .filter(|ip| self.raised_on(*ip).is_some())
            .collect();
        self.flows.step(now, raised);

        if let Err(error) = self.save() {
            eprintln!("cannot save the leases: {error}");
        }
        if self.is_idle() {
            self.kernel.unwatch();
        }
    }

    fn is_idle(&self) -> bool {
        self.claims.is_empty() && self.probes.is_empty()
    }

    async fn step_claims(&mut self, now: Duration, readiness: &Result<(), AddressState>) {
        let before = std::mem::replace(&mut self.time_asleep, time_asleep());
        let has_slept = self.time_asleep > before + MIN_SLEEP;

        for (&ip, claim) in &mut self.claims {
            let old_state = claim.state().clone();
            let link = self.kernel.network.link_for(ip, claim.raised_on());
            let mut effects = Vec::new();
            if has_slept {
                claim.back_off(now, AddressState::Probing, &mut effects);
            }
            claim.step(now, readiness.clone().and(link), &mut effects);

            while !effects.is_empty() {
                let effect = effects.remove(0);
                if matches!(effect, Effect::Send(..)) && !self.packets.take(now, ip) {
                    effects.clear();
                    claim.back_off(now, too_many_probes(), &mut effects);
                    continue;
                }

                // A holder can afford a lost packet, but an unsent probe proves nothing.
                let is_optional = matches!(effect, Effect::Send(..)) && claim.raised_on().is_some();
                if let Err(error) = self.kernel.apply(ip, effect).await
                    && !is_optional
                {
                    effects.clear();
                    claim.back_off(now, failure("cannot hold the address", &error), &mut effects);
                }
            }

            if std::mem::discriminant(claim.state()) != std::mem::discriminant(&old_state) {
                eprintln!("{ip}: {}", claim.state());
            }
        }
        self.claims.retain(|_, claim| !claim.has_ended(now));
    }

    fn step_probes(&mut self, now: Duration) {
        self.probes.retain(|&ip, probe| {
            let mut packets = Vec::new();
            let mut state = probe.step(now, |packet| packets.push(packet));
            for packet in packets {
                if !self.packets.take(now, ip) {
                    state = too_many_probes();
                } else if let Err(error) = self.kernel.send(probe.link.index, packet) {
                    state = failure("cannot probe the address", &error);
                }
            }

            let is_running = state == AddressState::Probing;
            self.probe_states.insert(ip, state);
            is_running
        });
    }

    fn save(&mut self) -> io::Result<()> {
        let content = serde_json::to_vec(&(&self.boot_id, &self.claims))?;
        if content == self.saved {
            return Ok(());
        }

        self.saved = content;
        files::write(&self.file, &self.saved, 0o600)
    }
}

fn too_many_probes() -> AddressState {
    AddressState::Failed("the address was probed too often: try again in a second".to_owned())
}

fn failure(action: &str, error: &io::Error) -> AddressState {
    AddressState::Failed(format!("{action}: {error}"))
}

/// Returns the time since boot, including sleep.
fn now() -> Duration {
    clock_gettime(ClockId::Boottime).try_into().unwrap_or_default()
}

fn time_asleep() -> Duration {
    now().saturating_sub(clock_gettime(ClockId::Monotonic).try_into().unwrap_or_default())
}
