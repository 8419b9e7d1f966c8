//! Model of the Raft group: a single log. A machine reaches the log through a voter that reaches a
//! majority.
//!
//! Results come from the real [`ClusterState`] state machine; leader election, replication and storage
//! are
//! left out. The seed determines the latency of every request and response, and the lag at which a
//! machine applies the log.

use std::{collections::BTreeMap, time::Duration};

use covey_core::{Input, registry::Registry};
use covey_state::{
    cluster_state::{
        ApplyError, ApplyResponse, ClusterState, LeaseUpdate, Proposal, ProposalEntry, ProposalId,
        Voters,
    },
    coordination::{
        ActiveLease, CoordinationCommand, CoordinationError, CoordinationResponse,
        CoordinationResult,
    },
};
use covey_types::{
    Epoch, Instant, Name, NodeId, Ticket, Wall,
    agent::ExitReason,
    lease::{LeaseHolder, LockKey, LockKind},
};

use crate::{
    rng::micros,
    world::{World, names::Names, shell::SimEvent},
};

/// Id of a claim: machine, number of its process, and claim.
pub(super) type Key = (usize, u64, Epoch);

/// State of the group, and pending requests of machines.
#[derive(Debug, Default)]
pub(super) struct Group {
    pub(super) cluster_state: ClusterState,
    /// Start of each lease.
    leases: BTreeMap<ActiveLease, u64>,
    claims: BTreeMap<Key, Claim>,
    pub(super) names: Names,
    /// Number of reachable voters last reported to each machine.
    delivered: BTreeMap<usize, Voters>,
}

#[derive(Clone, Debug)]
struct Claim {
    lock: LockKey,
    lease: Duration,
    token: Option<u64>,
    /// End of the granted lease, in world time.
    until: u64,
    given_back: bool,
}

/// Next step in the group.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Turn {
    /// Every machine counts the reachable voters.
    Voters,
    /// A machine sends a request or a retry.
    Ask(Key),
    /// A request with this send time arrives.
    Arrive(Key, (Instant, u64)),
    /// The lease guard of a machine checks a program.
    Guard(Key),
    /// A proposal on names arrives.
    NameProposal(usize, u64, Ticket),
    /// A machine applies changes of names.
    Follow(usize),
}

impl World {
    const CHECK_INTERVAL: u64 = 100_000;
    const RENEW_INTERVAL: u64 = 1_250_000;
    const TRY_TIMEOUT: u64 = 1_000_000;
    const RETRY_PAUSE: u64 = 100_000;
    const GUARD_MARGIN: Duration = Duration::from_millis(500);

    /// Founds the group. The first one, three or five machines vote.
    pub fn found_group(&mut self) {
        self.after(0, SimEvent::Group(Turn::Voters));
        for machine in 0..self.setup.machines {
            self.after(0, SimEvent::Group(Turn::Follow(machine)));
        }
    }

    fn voters(&self) -> std::ops::Range<usize> {
        0..match self.setup.machines {
            0..=2 => 1,
            3 | 4 => 3,
            _ => 5,
        }
    }

    pub(super) fn group_turns(&mut self, turn: Turn) {
        match turn {
            Turn::Voters => self.look_at_voters(),
            Turn::Ask(key) => self.send_lease_requests(key),
            Turn::Arrive(key, (asked, sent)) => self.arrives_at_group(key, asked, sent),
            Turn::Guard(key) => self.check_guard(key),
            Turn::NameProposal(machine, boot_count, ticket) => {
                self.deliver_name_request((machine, boot_count, ticket));
            }
            Turn::Follow(machine) => self.follow_names(machine),
        }
    }

    pub(super) fn claim(&mut self, machine: usize, claim: Epoch, lock: LockKey, lease: Duration) {
        let key = (machine, self.machine(machine).boot_count, claim);
        let claim = Claim { lock, lease, token: None, until: 0, given_back: false };
        self.group.claims.insert(key, claim);
        self.after(0, SimEvent::Group(Turn::Ask(key)));
    }

    pub(super) fn release_claim(&mut self, key: Key) {
        if let Some(claim) = self.group.claims.get_mut(&key) {
            claim.given_back = true;
            self.after(0, SimEvent::Group(Turn::Ask(key)));
        }
    }

    fn look_at_voters(&mut self) {
        for machine in 0..self.setup.machines {
            let boot_count = self.machine(machine).boot_count;
            let Some(node) = self.node(machine) else { continue };
            let present = |voter: usize| {
                let id = self.machine(voter).id;
                let seen = |(other, _, state): (_, _, covey_core::records::PeerState)| {
                    other == id && state.is_present()
                };
                voter == machine || node.members().any(seen)
            };
            let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
            let have = count(self.voters().filter(|voter| present(*voter)).count());
            let voters = Voters { have, need: count(self.voters().len() / 2 + 1) };
            if self.group.delivered.insert(machine, voters) != Some(voters) {
                self.deliver(machine, boot_count, Input::Voters(voters));
            }
        }
        self.after(Self::CHECK_INTERVAL, SimEvent::Group(Turn::Voters));
    }

    /// Sends the request of a claim; a frozen machine retries later.
    fn send_lease_requests(&mut self, key @ (machine, boot_count, _): Key) {
        let asked = self.moment(machine).at;
        let now = self.now;
        let Some(process) = self.process_mut(machine, boot_count) else {
            self.group.claims.remove(&key);
            return;
        };
        let frozen = process.frozen();
        let delay = self.rng.log_micros(200, 200_000);
        let turn = if frozen { Turn::Ask(key) } else { Turn::Arrive(key, (asked, now)) };
        let delay = if frozen { Self::RETRY_PAUSE } else { delay };
        self.after(delay, SimEvent::Group(turn));
    }

    fn arrives_at_group(
        &mut self,
        key @ (machine, boot_count, id): Key,
        asked: Instant,
        sent: u64,
    ) {
        let Some(claim) = self.group.claims.get(&key).cloned() else { return };
        if !self.reaches_group(machine) {
            return self.not_agreed(key);
        }
        self.end_leases();
        let lock = claim.lock.clone();
        let node = self.machine(machine).id;
        let Some(session) = session(id) else { return };
        let holder = LeaseHolder::session(node, session);
        if lock.kind == LockKind::Names && claim.token.is_none() {
            self.end_previous_lease(machine);
        }
        let lease = claim.lease;
        let permits = 1;
        let wait = false;
        let command = match claim.token {
            Some(token) if claim.given_back => CoordinationCommand::Release { lock, token },
            Some(token) => CoordinationCommand::Renew { lock, token },
            None => CoordinationCommand::Acquire { lock, holder, permits, lease, wait },
        };
        let outcome = self.apply_in_group(node, command);
        let delay = self.rng.log_micros(200, 200_000);
        let over = |holder| Input::Lease {
            lock: claim.lock.clone(),
            claim: id,
            lease_update: LeaseUpdate::Over { holder },
        };
        let input = match outcome {
            Ok(CoordinationResponse::Held { token }) => {
                let until = sent + micros(claim.lease);
                if let Some(claim) = self.group.claims.get_mut(&key) {
                    (claim.token, claim.until) = (Some(token), until);
                }
                if claim.lock.kind == LockKind::Agent {
                    let guard_at = until - micros(Self::GUARD_MARGIN);
                    self.at(guard_at, SimEvent::Group(Turn::Guard(key)));
                }
                self.after(Self::RENEW_INTERVAL, SimEvent::Group(Turn::Ask(key)));
                let lease_update = LeaseUpdate::Granted { token, until: asked + claim.lease };
                Input::Lease { lock: claim.lock, claim: id, lease_update }
            }
            Err(CoordinationError::Held { holder, .. }) => {
                self.group.claims.remove(&key);
                over(Some(holder.node))
            }
            Ok(_) | Err(_) => {
                self.group.claims.remove(&key);
                over(None)
            }
        };
        self.after(delay, SimEvent::Deliver { machine, boot_count, input });
    }

    /// Handles a request without response: a holder retries until the end of its lease.
    fn not_agreed(&mut self, key @ (machine, boot_count, id): Key) {
        let Some(claim) = self.group.claims.get(&key).cloned() else { return };
        if claim.token.is_some() && self.now < claim.until {
            let delay = Self::TRY_TIMEOUT + Self::RETRY_PAUSE;
            self.after(delay, SimEvent::Group(Turn::Ask(key)));
            return;
        }
        self.group.claims.remove(&key);
        let lease_update = LeaseUpdate::Over { holder: None };
        let input = Input::Lease { lock: claim.lock, claim: id, lease_update };
        self.after(Self::TRY_TIMEOUT, SimEvent::Deliver { machine, boot_count, input });
    }

    /// Kills a program at the end of its lease if the node is frozen; a running node must have
    /// stopped the program itself.
    fn check_guard(&mut self, key @ (machine, boot_count, _): Key) {
        let Some(claim) = self.group.claims.get(&key).cloned() else { return };
        if self.now < claim.until - micros(Self::GUARD_MARGIN) {
            return;
        }
        let Some(process) = self.process_mut(machine, boot_count) else { return };
        if !process.frozen() {
            self.after(Self::CHECK_INTERVAL, SimEvent::Group(Turn::Guard(key)));
            return;
        }
        let instances = process.host.instances().filter(|(name, _, _)| **name == claim.lock.name);
        let epochs: Vec<Epoch> = instances.map(|(_, epoch, _)| epoch).collect();
        for epoch in epochs {
            let name = claim.lock.name.clone();
            let reason = ExitReason::Killed { signal: 9 };
            self.after(1_000, SimEvent::Ended { machine, boot_count, name, epoch, reason });
        }
    }

    /// Returns `true` if a machine reaches a voter that reaches a majority of the voters.
    pub(super) fn reaches_group(&self, machine: usize) -> bool {
        let up = |voter: usize| {
            let process = self.machine(voter).process.as_ref();
            process.is_some_and(|process| !process.frozen())
        };
        let linked = |one: usize, other: usize| {
            one == other || self.passes(one, other) && self.passes(other, one)
        };
        let leads = |leader: usize| {
            let answer = |voter: &usize| up(*voter) && linked(leader, *voter);
            self.voters().filter(answer).count() * 2 > self.voters().len()
        };
        self.voters().any(|leader| up(leader) && linked(machine, leader) && leads(leader))
    }

    #[expect(clippy::panic, reason = "an act is answered as an act")]
    fn apply_in_group(
        &mut self,
        actor: NodeId,
        command: CoordinationCommand,
    ) -> CoordinationResult {
        match self.agree(actor, None, command.into()) {
            Ok(ApplyResponse::Coordination(done)) => Ok(done),
            Err(ApplyError::Coordination(refused)) => Err(refused),
            other => panic!("group: {other:?}"),
        }
    }

    /// Applies the next log entry.
    pub(super) fn agree(
        &mut self,
        actor: NodeId,
        id: Option<ProposalId>,
        proposal: Proposal,
    ) -> covey_state::cluster_state::ApplyResult {
        let clock = self.now * 1_000;
        let entry = ProposalEntry::new(actor, Wall(0), proposal);
        let entry = ProposalEntry { id, clock, ..entry };
        let outcome = self.group.cluster_state.apply(entry);
        let now = self.now;
        let running: BTreeMap<ActiveLease, Duration> = self.leases().collect();
        self.group.leases.retain(|lease, _| running.contains_key(lease));
        for lease in running.into_keys() {
            self.group.leases.entry(lease).or_insert(now);
        }
        outcome
    }

    fn leases(&self) -> impl Iterator<Item = (ActiveLease, Duration)> {
        self.group.cluster_state.coordination().leases()
    }

    /// Expires leases, as the leader does.
    pub(super) fn end_leases(&mut self) {
        let spans: BTreeMap<ActiveLease, Duration> = self.leases().collect();
        let now = self.now;
        let ended = |(lease, since): (&ActiveLease, &u64)| {
            let span = spans.get(lease)?;
            (now - since >= micros(*span)).then(|| lease.clone())
        };
        let ended: Vec<ActiveLease> = self.group.leases.iter().filter_map(ended).collect();
        for ActiveLease { lock, token, renewed } in ended {
            let leader = self.machine(0).id;
            let report =
                self.apply_in_group(leader, CoordinationCommand::Expire { lock, token, renewed });
            assert!(report.is_ok(), "group: a lease ended that did not run: {report:?}");
        }
    }
}

/// Session name of a claim in the group.
fn session(claim: Epoch) -> Option<Name> {
    Name::new(&format!("claim-{}", claim.0)).ok()
}

impl World {
    /// Releases the name lease of an earlier process of a machine, or of a released claim.
    pub(super) fn end_previous_lease(&mut self, machine: usize) {
        let node = self.machine(machine).id;
        let boot_count = self.machine(machine).boot_count;
        let lock = LockKey::names(node);
        let seats = self.group.cluster_state.coordination().lock_state(&lock);
        let Some(hold) = seats.and_then(|seats| seats.leases.first().cloned()) else { return };
        let mut claims = self.group.claims.iter();
        let stands = claims.any(|((at, of, claim), stands)| {
            (*at, *of) == (machine, boot_count)
                && !stands.given_back
                && session(*claim).as_ref() == Some(&hold.holder.session)
        });
        if !stands {
            let released =
                self.apply_in_group(node, CoordinationCommand::Release { lock, token: hold.token });
            assert!(released.is_ok(), "group: {released:?}");
        }
    }

    /// Releases names whose lease has expired by time since boot, which includes suspension. The
    /// shell does so before a node handles an input.
    pub(super) fn release_expired_names(&mut self, machine: usize) -> Option<Input> {
        let boot_count = self.machine(machine).boot_count;
        let now = self.now;
        let over = |((at, of, _), claim): &(&Key, &Claim)| {
            (*at, *of) == (machine, boot_count)
                && claim.lock.kind == LockKind::Names
                && claim.token.is_some()
                && claim.until <= now + micros(Registry::LEASE_MARGIN)
                && !claim.given_back
        };
        let (key, lock) =
            self.group.claims.iter().find(over).map(|(key, it)| (*key, it.lock.clone()))?;
        self.release_claim(key);
        Some(Input::Lease { lock, claim: key.2, lease_update: LeaseUpdate::Over { holder: None } })
    }
}
