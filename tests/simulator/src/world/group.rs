//! Model of the Raft group: a single log. A machine reaches the log through a voter that reaches a
//! majority.
//!
//! Results come from the real [`ClusterState`] state machine; leader election, replication and
//! storage are left out. The seed determines the latency of every request and response, and the lag
//! at which a machine applies the log.

use std::{collections::BTreeMap, time::Duration};

use covey_cluster_logic::{
    cluster_state::{
        ApplyError, ApplyResponse, ClusterState, LeaseUpdate, Proposal, ProposalEntry, ProposalId,
        Voters,
    },
    coordination::{
        ActiveLease, CoordinationCommand, CoordinationError, CoordinationResponse,
        CoordinationResult,
    },
};
use covey_node_logic::{Input, name_registry::Registry};
use covey_types::{
    Epoch, Instant, Name, NodeId, Ticket, Wall,
    agent::ExitReason,
    lease::{LeaseHolder, LockKey, LockKind},
};

use crate::{
    rng::micros,
    world::{World, names::Names, shell::SimEvent},
};

/// Id of a claim on a lease: the machine, its boot count, and the number that the node gave the
/// claim.
pub(super) type ClaimKey = (usize, u64, Epoch);

/// State of the group, and pending requests of machines.
#[derive(Debug, Default)]
pub(super) struct Group {
    pub(super) cluster_state: ClusterState,
    /// World time at which each lease began, in microseconds.
    leases: BTreeMap<ActiveLease, u64>,
    claims: BTreeMap<ClaimKey, Claim>,
    pub(super) names: Names,
    /// Number of reachable voters last reported to each machine.
    reported_voters: BTreeMap<usize, Voters>,
}

#[derive(Clone, Debug)]
struct Claim {
    lock: LockKey,
    lease: Duration,
    token: Option<u64>,
    /// End of the granted lease, in world time.
    until: u64,
    is_released: bool,
}

/// Scheduled step of the model of the Raft group.
#[derive(Clone, Copy, Debug)]
pub(crate) enum GroupStep {
    /// Every machine counts the reachable voters.
    Voters,
    /// A machine sends a request or a retry.
    SendRequest(ClaimKey),
    /// A request arrives at the group. The pair is its send time, on the node's clock and in world
    /// time.
    Arrive(ClaimKey, (Instant, u64)),
    /// The lease guard of a machine checks a program.
    Guard(ClaimKey),
    /// A proposal on names arrives at the group, with machine, boot count and ticket of its sender.
    NameProposal(usize, u64, Ticket),
    /// A machine applies changes of names.
    Follow(usize),
}

impl World {
    // Intervals and timeouts of type `u64` are in microseconds.
    const CHECK_INTERVAL: u64 = 100_000;
    const RENEW_INTERVAL: u64 = 1_250_000;
    const ATTEMPT_TIMEOUT: u64 = 1_000_000;
    const RETRY_PAUSE: u64 = 100_000;
    const GUARD_MARGIN: Duration = Duration::from_millis(500);

    /// Founds the Raft group. Its voters are the first one, three or five machines.
    pub fn found_group(&mut self) {
        self.after(0, SimEvent::Group(GroupStep::Voters));
        for machine in 0..self.setup.machines {
            self.after(0, SimEvent::Group(GroupStep::Follow(machine)));
        }
    }

    fn voters(&self) -> std::ops::Range<usize> {
        0..match self.setup.machines {
            0..=2 => 1,
            3 | 4 => 3,
            _ => 5,
        }
    }

    pub(super) fn handle_group_step(&mut self, turn: GroupStep) {
        match turn {
            GroupStep::Voters => self.report_voters(),
            GroupStep::SendRequest(key) => self.send_lease_requests(key),
            GroupStep::Arrive(key, (sent_on_node_clock, sent_at)) => {
                self.handle_lease_request(key, sent_on_node_clock, sent_at);
            }
            GroupStep::Guard(key) => self.check_guard(key),
            GroupStep::NameProposal(machine, boot_count, ticket) => {
                self.deliver_name_request((machine, boot_count, ticket));
            }
            GroupStep::Follow(machine) => self.follow_names(machine),
        }
    }

    pub(super) fn claim(&mut self, machine: usize, claim: Epoch, lock: LockKey, lease: Duration) {
        let key = (machine, self.machine(machine).boot_count, claim);
        let claim = Claim { lock, lease, token: None, until: 0, is_released: false };
        self.group.claims.insert(key, claim);
        self.after(0, SimEvent::Group(GroupStep::SendRequest(key)));
    }

    pub(super) fn release_claim(&mut self, key: ClaimKey) {
        if let Some(claim) = self.group.claims.get_mut(&key) {
            claim.is_released = true;
            self.after(0, SimEvent::Group(GroupStep::SendRequest(key)));
        }
    }

    fn report_voters(&mut self) {
        for machine in 0..self.setup.machines {
            let boot_count = self.machine(machine).boot_count;
            let Some(node) = self.node(machine) else { continue };
            let is_present = |voter: usize| {
                let id = self.machine(voter).id;
                let is_present_voter =
                    |(member, _, state): (_, _, covey_node_logic::records::PeerState)| {
                        member == id && state.is_present()
                    };
                voter == machine || node.members().any(is_present_voter)
            };
            let to_u32 = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
            let have = to_u32(self.voters().filter(|voter| is_present(*voter)).count());
            let voters = Voters { have, need: to_u32(self.voters().len() / 2 + 1) };
            if self.group.reported_voters.insert(machine, voters) != Some(voters) {
                self.deliver(machine, boot_count, Input::Voters(voters));
            }
        }
        self.after(Self::CHECK_INTERVAL, SimEvent::Group(GroupStep::Voters));
    }

    /// Sends the request of a claim; a frozen machine retries later.
    fn send_lease_requests(&mut self, key @ (machine, boot_count, _): ClaimKey) {
        let sent_on_node_clock = self.local_time(machine).at;
        let now = self.now;
        let Some(process) = self.process_mut(machine, boot_count) else {
            self.group.claims.remove(&key);
            return;
        };
        let frozen = process.frozen();
        let delay = self.rng.log_micros(200, 200_000);
        let turn = if frozen {
            GroupStep::SendRequest(key)
        } else {
            GroupStep::Arrive(key, (sent_on_node_clock, now))
        };
        let delay = if frozen { Self::RETRY_PAUSE } else { delay };
        self.after(delay, SimEvent::Group(turn));
    }

    fn handle_lease_request(
        &mut self,
        key @ (machine, boot_count, id): ClaimKey,
        sent_on_node_clock: Instant,
        sent_at: u64,
    ) {
        let Some(claim) = self.group.claims.get(&key).cloned() else {
            return;
        };
        if !self.reaches_group(machine) {
            return self.handle_unreachable_group(key);
        }
        self.expire_leases();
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
            Some(token) if claim.is_released => CoordinationCommand::Release { lock, token },
            Some(token) => CoordinationCommand::Renew { lock, token },
            None => CoordinationCommand::Acquire { lock, holder, permits, lease, wait },
        };
        let outcome = self.apply_in_group(node, command);
        let delay = self.rng.log_micros(200, 200_000);
        let lease_over = |holder| Input::Lease {
            lock: claim.lock.clone(),
            claim: id,
            lease_update: LeaseUpdate::Lost { holder },
        };
        let input = match outcome {
            Ok(CoordinationResponse::Held { token }) => {
                let until = sent_at + micros(claim.lease);
                if let Some(claim) = self.group.claims.get_mut(&key) {
                    (claim.token, claim.until) = (Some(token), until);
                }
                if claim.lock.kind == LockKind::Agent {
                    let guard_at = until - micros(Self::GUARD_MARGIN);
                    self.at(guard_at, SimEvent::Group(GroupStep::Guard(key)));
                }
                self.after(Self::RENEW_INTERVAL, SimEvent::Group(GroupStep::SendRequest(key)));
                let lease_update =
                    LeaseUpdate::Granted { token, until: sent_on_node_clock + claim.lease };
                Input::Lease { lock: claim.lock, claim: id, lease_update }
            }
            Err(CoordinationError::Held { holder, .. }) => {
                self.group.claims.remove(&key);
                lease_over(Some(holder.node))
            }
            Ok(_) | Err(_) => {
                self.group.claims.remove(&key);
                lease_over(None)
            }
        };
        self.after(delay, SimEvent::Deliver { machine, boot_count, input });
    }

    /// Handles a request that does not reach the group. A holder retries until its lease ends; any
    /// other claim fails.
    fn handle_unreachable_group(&mut self, key @ (machine, boot_count, id): ClaimKey) {
        let Some(claim) = self.group.claims.get(&key).cloned() else {
            return;
        };
        if claim.token.is_some() && self.now < claim.until {
            let delay = Self::ATTEMPT_TIMEOUT + Self::RETRY_PAUSE;
            self.after(delay, SimEvent::Group(GroupStep::SendRequest(key)));
            return;
        }
        self.group.claims.remove(&key);
        let lease_update = LeaseUpdate::Lost { holder: None };
        let input = Input::Lease { lock: claim.lock, claim: id, lease_update };
        self.after(Self::ATTEMPT_TIMEOUT, SimEvent::Deliver { machine, boot_count, input });
    }

    /// Kills a program at the end of its lease if the node is frozen; a running node must have
    /// stopped the program itself.
    fn check_guard(&mut self, key @ (machine, boot_count, _): ClaimKey) {
        let Some(claim) = self.group.claims.get(&key).cloned() else {
            return;
        };
        if self.now < claim.until - micros(Self::GUARD_MARGIN) {
            return;
        }
        let Some(process) = self.process_mut(machine, boot_count) else {
            return;
        };
        if !process.frozen() {
            self.after(Self::CHECK_INTERVAL, SimEvent::Group(GroupStep::Guard(key)));
            return;
        }
        let instances = process
            .host
            .instances()
            .filter(|(name, _, _)| **name == claim.lock.name);
        let epochs: Vec<Epoch> = instances.map(|(_, epoch, _)| epoch).collect();
        for epoch in epochs {
            let name = claim.lock.name.clone();
            let reason = ExitReason::Killed { signal: 9 };
            self.after(1_000, SimEvent::Ended { machine, boot_count, name, epoch, reason });
        }
    }

    /// Returns `true` if a machine reaches a voter that reaches a majority of the voters.
    pub(super) fn reaches_group(&self, machine: usize) -> bool {
        let is_up = |voter: usize| {
            let process = self.machine(voter).process.as_ref();
            process.is_some_and(|process| !process.frozen())
        };
        let is_linked = |a: usize, b: usize| a == b || self.passes(a, b) && self.passes(b, a);
        let has_majority = |leader: usize| {
            let responds = |voter: &usize| is_up(*voter) && is_linked(leader, *voter);
            self.voters().filter(responds).count() * 2 > self.voters().len()
        };
        self.voters()
            .any(|leader| is_up(leader) && is_linked(machine, leader) && has_majority(leader))
    }

    fn apply_in_group(
        &mut self,
        actor: NodeId,
        command: CoordinationCommand,
    ) -> CoordinationResult {
        match self.apply_proposal(actor, None, command.into()) {
            Ok(ApplyResponse::Coordination(response)) => Ok(response),
            Err(ApplyError::Coordination(error)) => Err(error),
            other => panic!("group: {other:?}"),
        }
    }

    /// Applies the next log entry.
    pub(super) fn apply_proposal(
        &mut self,
        actor: NodeId,
        id: Option<ProposalId>,
        proposal: Proposal,
    ) -> covey_cluster_logic::cluster_state::ApplyResult {
        let clock = self.now * 1_000;
        let entry = ProposalEntry::new(actor, Wall(0), proposal);
        let entry = ProposalEntry { id, clock, ..entry };
        let outcome = self.group.cluster_state.apply(entry);
        let now = self.now;
        let active_leases: BTreeMap<ActiveLease, Duration> = self.leases().collect();
        self.group.leases.retain(|lease, _| active_leases.contains_key(lease));
        for lease in active_leases.into_keys() {
            self.group.leases.entry(lease).or_insert(now);
        }
        outcome
    }

    fn leases(&self) -> impl Iterator<Item = (ActiveLease, Duration)> {
        self.group.cluster_state.coordination().leases()
    }

    /// Expires the leases whose time is up, as the leader does.
    pub(super) fn expire_leases(&mut self) {
        let durations: BTreeMap<ActiveLease, Duration> = self.leases().collect();
        let now = self.now;
        let if_expired = |(lease, since): (&ActiveLease, &u64)| {
            let duration = durations.get(lease)?;
            (now - since >= micros(*duration)).then(|| lease.clone())
        };
        let expired_leases: Vec<ActiveLease> =
            self.group.leases.iter().filter_map(if_expired).collect();
        for ActiveLease { lock, token, renewed } in expired_leases {
            let leader = self.machine(0).id;
            let result =
                self.apply_in_group(leader, CoordinationCommand::Expire { lock, token, renewed });
            assert!(result.is_ok(), "group: expired a lease that was not active: {result:?}");
        }
    }
}

/// Session name of a claim in the group.
fn session(claim: Epoch) -> Option<Name> {
    Name::new(&format!("claim-{}", claim.0)).ok()
}

impl World {
    /// Releases the lease on a machine's names if the lease belongs to an earlier process, or to a
    /// claim that the node has given up.
    pub(super) fn end_previous_lease(&mut self, machine: usize) {
        let node = self.machine(machine).id;
        let boot_count = self.machine(machine).boot_count;
        let lock = LockKey::names(node);
        let lock_state = self.group.cluster_state.coordination().lock_state(&lock);
        let Some(lease) = lock_state.and_then(|lock_state| lock_state.leases.first().cloned())
        else {
            return;
        };
        let mut claims = self.group.claims.iter();
        let is_claimed = claims.any(|((claim_machine, claim_boot_count, claim_id), state)| {
            (*claim_machine, *claim_boot_count) == (machine, boot_count)
                && !state.is_released
                && session(*claim_id).as_ref() == Some(&lease.holder.session)
        });
        if !is_claimed {
            let result = self
                .apply_in_group(node, CoordinationCommand::Release { lock, token: lease.token });
            assert!(result.is_ok(), "group: {result:?}");
        }
    }

    /// Gives up a claim on names whose lease has expired, and returns the input that tells the
    /// node.
    ///
    /// Expiry is measured in world time, which includes sleep. The real shell makes the same check
    /// before the node handles an input.
    pub(super) fn release_expired_names(&mut self, machine: usize) -> Option<Input> {
        let boot_count = self.machine(machine).boot_count;
        let now = self.now;
        let is_expired = |((claim_machine, claim_boot_count, _), claim): &(&ClaimKey, &Claim)| {
            (*claim_machine, *claim_boot_count) == (machine, boot_count)
                && claim.lock.kind == LockKind::Names
                && claim.token.is_some()
                && claim.until <= now + micros(Registry::LEASE_MARGIN)
                && !claim.is_released
        };
        let (key, lock) = self
            .group
            .claims
            .iter()
            .find(is_expired)
            .map(|(key, claim)| (*key, claim.lock.clone()))?;
        self.release_claim(key);
        Some(Input::Lease { lock, claim: key.2, lease_update: LeaseUpdate::Lost { holder: None } })
    }
}
