//! Requests of this node to consensus about names, and the commands that wait for the responses.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use covey_state::{
    cluster_state::{LeaseUpdate, NameCommandError, Voters},
    coordination,
    name_leases::{NameClaim, NameLease, NameLeaseCommand, NameLeaseError, NameLeaseResponse},
};
use covey_types::{
    ids::{Epoch, Name, Ticket},
    lease::LockKey,
    time::{Instant, Now},
};

use crate::{
    gossip::GossipState,
    outbox::{CommandError, CommandOutcome, Effect, NameError, NameOutcome, Outbox},
    registry::{
        Registry,
        backend::{ClaimStorage as _, LocalClaims},
        grants::NameGrants,
        waiting::WaitReply,
    },
};

/// Pending requests.
#[derive(Debug, Default)]
pub(super) struct LeaseRequests {
    voters: Voters,
    queue: VecDeque<LeaseRequest>,
    sent: BTreeMap<Ticket, LeaseRequest>,
    /// Requests that are sent at the end of the step.
    outgoing: Vec<(Ticket, NameLeaseCommand)>,
    commands: BTreeMap<Ticket, PendingCommand>,
    answers: Vec<WaitReply>,
    /// Time of the next retry of background requests.
    retry_at: Instant,
}

/// Item with the position of its name in the command.
type Positioned<T> = (usize, T);

/// Name to release, and its fencing token.
type NameRelease = (Name, u64);

/// Request to consensus.
#[derive(Clone, Debug)]
struct LeaseRequest {
    command: NameLeaseCommand,
    /// Command behind the request, and the positions of the names in it; `None` for a background
    /// request.
    origin: Option<(Ticket, Vec<usize>)>,
    /// `true` after a retry, because the first lease had expired.
    is_retry: bool,
}

/// Command with names that wait for consensus.
#[derive(Debug)]
struct PendingCommand {
    form: ReplyForm,
    names: Vec<(Name, Option<Result<(), CommandError>>)>,
    /// Last log entry that changed a name of the command; the reply waits until this node applied
    /// it.
    index: u64,
}

/// Form of the reply to a command.
#[derive(Clone, Copy, Debug)]
pub(super) enum ReplyForm {
    /// Result of each name.
    Names,
    /// Number of names released.
    Count,
    /// New revision of a single name.
    Revision(u64),
}

/// Next step for one name of a command.
#[derive(Debug)]
pub(super) enum NameStep {
    /// Nothing left to do.
    Done,
    /// Request the name from consensus.
    Claim(NameClaim),
    /// Release the grant with this token.
    Release(u64),
}

impl LeaseRequests {
    /// Interval between retries of background requests.
    const RETRY: Duration = Duration::from_secs(1);

    fn has_background_requests(&self) -> bool {
        self.queue.iter().chain(self.sent.values()).any(|request| request.origin.is_none())
    }

    pub(super) fn take_answers(&mut self) -> Vec<WaitReply> {
        std::mem::take(&mut self.answers)
    }
}

impl Registry {
    /// Updates the reachable voters.
    pub fn on_voters(&mut self, now: Now, voters: Voters, out: &mut Outbox) {
        self.lease_requests.voters = voters;
        self.send_background_requests(now, out);
    }

    /// Handles an update of the lease on this node's names.
    pub fn on_lease_update(
        &mut self,
        now: Now,
        claim: Epoch,
        lease_update: LeaseUpdate,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        let before = self.grants.token();
        if !self.grants.on_lease_update(now.at, claim, lease_update) {
            return;
        }
        if before != self.grants.token() {
            self.resolve_own_names(gossip, out);
        }
        if self.grants.token().is_some() {
            for request in std::mem::take(&mut self.lease_requests.queue) {
                self.send(request, out);
            }
            self.send_background_requests(now, out);
            self.leave_if_idle(out);
        } else if !self.grants.is_requested() {
            for request in std::mem::take(&mut self.lease_requests.queue) {
                let undone = self.unavailable_error();
                self.finish(request, Err(undone));
            }
            self.answer();
        }
    }

    /// Applies grants from the log of the Raft group.
    pub fn on_grants(
        &mut self,
        now: Now,
        index: u64,
        whole: bool,
        names: Vec<(Name, Option<NameLease>)>,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        let mut names: BTreeMap<Name, Option<NameLease>> = names.into_iter().collect();
        if whole {
            let before = self.grants.iter().map(|(name, _)| (name.clone(), None));
            names = before.chain(std::mem::take(&mut names)).collect();
        }
        self.grants.set_applied(index);
        for (name, held) in names {
            self.counting(&name, |it| it.grants.put(&name, held));
            let mine = self.grants.grant_of(&name).and_then(|held| held.claim.holder.clone());
            // The agent ended while the request was pending.
            if mine.is_some_and(|agent| self.check_agent(&agent).is_err()) {
                self.grants.release(&name);
            }
            self.resolve_owner(&name, gossip, out);
        }
        self.answer();
        self.send_background_requests(now, out);
    }

    /// Handles the response to a request.
    pub fn on_name_response(
        &mut self,
        now: Now,
        ticket: Ticket,
        result: Result<NameLeaseResponse, NameCommandError>,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        let Some(mut request) = self.lease_requests.sent.remove(&ticket) else { return };
        if result == Err(NameCommandError::Refused(NameLeaseError::Lapsed)) && !request.is_retry {
            request.is_retry = true;
            self.release_lease(gossip, out);
            self.submit(now, request, out);
            return;
        }
        if let (NameLeaseCommand::Release { names }, Some(_)) = (&request.command, &request.origin)
            && matches!(result, Err(NameCommandError::NoQuorum(_) | NameCommandError::NoLeader))
        {
            for (name, token) in names {
                self.grants.cancel_release(name, *token);
                self.resolve_owner(name, gossip, out);
            }
        }
        self.finish(request, result);
        self.answer();
    }

    /// Stops trusting the grants of this node if its lease has expired.
    pub fn check_lease(&mut self, now: Now, gossip: &GossipState, out: &mut Outbox) {
        if self.grants.until().is_some_and(|until| until <= now.at) {
            self.invalidate_grants(gossip, out);
        }
    }

    /// Stops trusting the grants of this node until the lease is renewed, because the clock was
    /// paused.
    pub(super) fn invalidate_grants(&mut self, gossip: &GossipState, out: &mut Outbox) {
        if self.grants.invalidate() {
            self.resolve_own_names(gossip, out);
        }
    }

    /// Releases the lease and thereby all granted names.
    pub fn release_lease(&mut self, gossip: &GossipState, out: &mut Outbox) {
        if let Some(claim) = self.grants.take_claim() {
            out.effect(Effect::Release { lock: LockKey::names(self.me), claim });
            self.resolve_own_names(gossip, out);
        }
    }

    /// Sends the requests that a command needs; returns the outcome at once if none is needed.
    pub(super) fn begin(
        &mut self,
        now: Now,
        ticket: Ticket,
        form: ReplyForm,
        steps: Vec<(Name, Result<NameStep, CommandError>)>,
        out: &mut Outbox,
    ) -> Result<Option<CommandOutcome>, CommandError> {
        let mut names = Vec::new();
        let mut claims = Vec::new();
        let mut releases = Vec::new();
        for (place, (name, step)) in steps.into_iter().enumerate() {
            let known = match step {
                Ok(NameStep::Done) => Some(Ok(())),
                Err(error) => Some(Err(error)),
                Ok(NameStep::Claim(_) | NameStep::Release(_))
                    if !self.lease_requests.voters.has_quorum() =>
                {
                    Some(Err(no_quorum(self.lease_requests.voters)))
                }
                Ok(NameStep::Claim(wanted)) => {
                    claims.push((place, wanted));
                    None
                }
                Ok(NameStep::Release(token)) => {
                    // The name is released locally first, because another node may get it as soon
                    // as the release is committed.
                    self.grants.release(&name);
                    LocalClaims.write(&name, None, out);
                    releases.push((place, (name.clone(), token)));
                    None
                }
            };
            names.push((name, known));
        }
        let command = PendingCommand { form, names, index: 0 };
        if claims.is_empty() && releases.is_empty() {
            return command.outcome().map(Some);
        }
        self.lease_requests.commands.insert(ticket, command);
        self.submit_all(now, Some(ticket), claims, releases, out);
        Ok(None)
    }

    /// Requests new metadata for a granted name of this node.
    pub(super) fn request_metadata_change(
        &mut self,
        now: Now,
        ticket: Ticket,
        lease_command: NameLeaseCommand,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let NameLeaseCommand::SetMetadata { name, .. } = &lease_command else { return Ok(()) };
        if !self.lease_requests.voters.has_quorum() {
            return Err(no_quorum(self.lease_requests.voters));
        }
        let names = vec![(name.clone(), None)];
        let command = PendingCommand { form: ReplyForm::Revision(0), names, index: 0 };
        self.lease_requests.commands.insert(ticket, command);
        self.submit(
            now,
            LeaseRequest {
                command: lease_command,
                origin: Some((ticket, vec![0])),
                is_retry: false,
            },
            out,
        );
        Ok(())
    }

    /// Batches claims and releases into as few requests as the limits allow.
    fn submit_all(
        &mut self,
        now: Now,
        ticket: Option<Ticket>,
        claims: Vec<Positioned<NameClaim>>,
        releases: Vec<Positioned<NameRelease>>,
        out: &mut Outbox,
    ) {
        let of = |places: Vec<usize>| ticket.map(|ticket| (ticket, places));
        let mut commands = Vec::new();
        for part in portions(claims, NameClaim::size) {
            let (places, names) = part.into_iter().unzip();
            commands.push((of(places), NameLeaseCommand::Claim { lease: 0, names }));
        }
        for part in portions(releases, |(name, _)| name.as_str().len()) {
            let (places, names) = part.into_iter().unzip();
            commands.push((of(places), NameLeaseCommand::Release { names }));
        }
        for (origin, command) in commands {
            self.submit(now, LeaseRequest { command, origin, is_retry: false }, out);
        }
    }

    fn submit(&mut self, now: Now, request: LeaseRequest, out: &mut Outbox) {
        let claims = matches!(request.command, NameLeaseCommand::Claim { .. });
        if !claims || self.grants.token().is_some() {
            return self.send(request, out);
        }
        self.lease_requests.queue.push_back(request);
        if !self.grants.is_requested() {
            let lock = LockKey::names(self.me);
            let claim = out.epoch(now);
            self.grants.begin_claim(claim);
            out.effect(Effect::Claim { lock, claim, lease: NameGrants::LEASE });
        }
    }

    fn send(&mut self, mut request: LeaseRequest, out: &mut Outbox) {
        if let (NameLeaseCommand::Claim { lease, .. }, Some(token)) =
            (&mut request.command, self.grants.token())
        {
            *lease = token;
        }
        let ticket = out.ticket();
        self.lease_requests.outgoing.push((ticket, request.command.clone()));
        self.lease_requests.sent.insert(ticket, request);
    }

    /// Sends the collected requests at the end of a step, after all services saw the releases.
    pub fn send_lease_requests(&mut self, out: &mut Outbox) {
        for (ticket, command) in self.lease_requests.outgoing.drain(..) {
            out.effect(Effect::ProposeNameLease { ticket, command });
        }
    }

    /// Sends background requests: claims on names that another backend still keeps, and releases of
    /// names.
    pub(super) fn send_background_requests(&mut self, now: Now, out: &mut Outbox) {
        let due = self.lease_requests.retry_at <= now.at && self.lease_requests.voters.has_quorum();
        if !due || self.lease_requests.has_background_requests() || !self.has_background_requests()
        {
            return;
        }
        self.lease_requests.retry_at = now.at + LeaseRequests::RETRY;
        let bring = |name: &Name| {
            let claim = self.unleased_claim(name)?;
            let over = self.grants.releasing().get(name).copied();
            let wanted = NameClaim {
                name: name.clone(),
                holder: claim.holder.clone(),
                over,
                since: claim.since,
                revision: claim.revision,
                metadata: claim.metadata.clone(),
            };
            Some((0, wanted))
        };
        let claims = self.ungranted.iter().filter_map(bring).collect();
        let given_up = self.grants.releasing().iter();
        let given_up = given_up.filter(|(name, _)| !self.ungranted.contains(*name));
        let releases = given_up.map(|(name, token)| (0, (name.clone(), *token))).collect();
        self.submit_all(now, None, claims, releases, out);
    }

    fn has_background_requests(&self) -> bool {
        !self.ungranted.is_empty() || !self.grants.releasing().is_empty()
    }

    /// Returns the time of the next retry of background requests.
    pub(super) fn next_background_retry(&self) -> Option<Instant> {
        let waits = self.has_background_requests()
            && self.lease_requests.voters.has_quorum()
            && !self.lease_requests.has_background_requests();
        waits.then_some(self.lease_requests.retry_at)
    }

    fn leave_if_idle(&mut self, out: &mut Outbox) {
        let holds = self.grants.iter().any(|(_, held)| held.node == self.me)
            || !self.lease_requests.sent.is_empty();
        if self.grants.is_idle(holds)
            && let Some(claim) = self.grants.take_claim()
        {
            out.effect(Effect::Release { lock: LockKey::names(self.me), claim });
        }
    }

    /// Records the response to a request in the command behind it.
    fn finish(
        &mut self,
        request: LeaseRequest,
        result: Result<NameLeaseResponse, NameCommandError>,
    ) {
        let Some((ticket, places)) = request.origin else { return };
        let Some(command) = self.lease_requests.commands.get_mut(&ticket) else { return };
        let mut refused: BTreeMap<usize, NameLeaseError> = BTreeMap::new();
        if let Ok(done) = &result {
            command.index = command.index.max(done.index());
        }
        let undone = match result {
            Ok(NameLeaseResponse::Claimed { refused: some, .. }) => {
                let place = |nth: u32| usize::try_from(nth).unwrap_or(usize::MAX);
                refused.extend(some.into_iter().map(|(nth, reason)| (place(nth), reason)));
                None
            }
            Ok(NameLeaseResponse::MetadataSet { revision, .. }) => {
                command.form = ReplyForm::Revision(revision);
                None
            }
            Ok(NameLeaseResponse::Released { .. }) => None,
            Err(undone) => Some(undone),
        };
        for (nth, place) in places.into_iter().enumerate() {
            let Some((name, outcome)) = command.names.get_mut(place) else { continue };
            let reason =
                refused.remove(&nth).map(NameCommandError::Refused).or_else(|| undone.clone());
            *outcome = Some(reason.map_or(Ok(()), |reason| Err(error(name, reason))));
        }
    }

    /// Replies to the commands whose names all have results, once this node applied those.
    fn answer(&mut self) {
        let taken_in = self.grants.index();
        let known = |command: &PendingCommand| {
            command.index <= taken_in && command.names.iter().all(|(_, outcome)| outcome.is_some())
        };
        let done: Vec<Ticket> = self
            .lease_requests
            .commands
            .iter()
            .filter(|(_, command)| known(command))
            .map(|(ticket, _)| *ticket)
            .collect();
        for ticket in done {
            if let Some(command) = self.lease_requests.commands.remove(&ticket) {
                self.lease_requests.answers.push((ticket, command.outcome()));
            }
        }
    }

    fn unavailable_error(&self) -> NameCommandError {
        let voters = self.lease_requests.voters;
        if voters.has_quorum() {
            NameCommandError::NoLeader
        } else {
            NameCommandError::NoQuorum(voters)
        }
    }

    fn resolve_own_names(&mut self, gossip: &GossipState, out: &mut Outbox) {
        let own = self.grants.iter().filter(|(_, held)| held.node == self.me);
        let own: BTreeSet<Name> = own.map(|(name, _)| name.clone()).collect();
        for name in own {
            self.resolve_owner(&name, gossip, out);
        }
    }
}

impl PendingCommand {
    fn outcome(self) -> Result<CommandOutcome, CommandError> {
        let outcomes = self
            .names
            .into_iter()
            .map(|(_, outcome)| outcome.unwrap_or(Err(NameError::Unknown.into())));
        match self.form {
            ReplyForm::Names => Ok(CommandOutcome::Names(outcomes.collect())),
            ReplyForm::Count => {
                let all = outcomes.collect::<Result<Vec<()>, CommandError>>()?;
                let count = u32::try_from(all.len()).unwrap_or(u32::MAX);
                Ok(CommandOutcome::Name(NameOutcome::Count(count)))
            }
            ReplyForm::Revision(revision) => {
                outcomes.collect::<Result<(), CommandError>>()?;
                Ok(CommandOutcome::Name(NameOutcome::Revision(revision)))
            }
        }
    }
}

/// Splits items into batches that fit one request each.
fn portions<T>(all: Vec<Positioned<T>>, size: impl Fn(&T) -> usize) -> Vec<Vec<Positioned<T>>> {
    let mut parts = Vec::new();
    let mut part = Vec::new();
    let mut bytes = 0;
    for (place, one) in all {
        let more = size(&one);
        let full =
            part.len() == NameLeaseCommand::MAX_NAMES || bytes + more > NameLeaseCommand::MAX_BYTES;
        if full && !part.is_empty() {
            parts.push(std::mem::take(&mut part));
            bytes = 0;
        }
        bytes += more;
        part.push((place, one));
    }
    if !part.is_empty() {
        parts.push(part);
    }
    parts
}

fn no_quorum(Voters { have, need }: Voters) -> CommandError {
    CommandError::NoQuorum { have, need: need.max(1) }
}

/// Converts the failure of a request into the error for one name.
fn error(name: &Name, undone: NameCommandError) -> CommandError {
    let name = name.clone();
    match undone {
        NameCommandError::NoQuorum(voters) => no_quorum(voters),
        NameCommandError::NoLeader | NameCommandError::Refused(NameLeaseError::Lapsed) => {
            NameError::NoLeader.into()
        }
        NameCommandError::Unknown => NameError::Unknown.into(),
        NameCommandError::Refused(NameLeaseError::Taken { by }) => {
            CommandError::NameTaken { name, owner: by }
        }
        NameCommandError::Refused(NameLeaseError::HeldFor { holder }) => {
            NameError::HeldHere { name, holder }.into()
        }
        NameCommandError::Refused(NameLeaseError::Fenced { .. }) => {
            CommandError::NotRegistered { name }
        }
        NameCommandError::Refused(NameLeaseError::Conflict { revision }) => {
            NameError::Conflict { name, revision }.into()
        }
        NameCommandError::Refused(NameLeaseError::OutOfSpace { capacity }) => {
            coordination::CoordinationError::OutOfSpace { capacity }.into()
        }
        NameCommandError::Refused(
            NameLeaseError::Full { capacity } | NameLeaseError::TooMany { most: capacity, .. },
        ) => coordination::CoordinationError::Full { capacity }.into(),
    }
}
