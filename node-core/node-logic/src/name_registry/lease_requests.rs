//! Requests of this node to consensus about names, and the commands that wait for the responses.
//!
//! In a namespace with the backend `consensus`, the Raft group grants and releases names. A
//! client's *command* may list many names, so it is split into *requests* of limited size, and gets
//! its reply when all of them are answered and applied here. *Background requests* have no client:
//! they ask for names that were claimed under another backend, and commit releases that this node
//! has already made locally.
//!
//! All names of a node depend on a single lease (see `grants`), so the node has to acquire that
//! lease before it can claim its first name.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use covey_cluster_logic::{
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
    name_registry::{
        Registry,
        backend::{ClaimStorage as _, LocalClaims},
        grants::NameGrants,
        waiting::WaitReply,
    },
    outbox::{CommandError, CommandOutcome, Effect, NameError, NameOutcome, Outbox},
};

/// Pending requests.
#[derive(Debug, Default)]
pub(super) struct LeaseRequests {
    /// Reachable voters. Without a quorum, commands fail at once.
    voters: Voters,
    /// Claim requests that wait for the lease of this node.
    awaiting_lease: VecDeque<LeaseRequest>,
    /// Requests that wait for their response.
    in_flight: BTreeMap<Ticket, LeaseRequest>,
    /// Requests that are sent once the node has finished handling its current input.
    outgoing: Vec<(Ticket, NameLeaseCommand)>,
    /// Commands of clients that wait for consensus.
    commands: BTreeMap<Ticket, PendingCommand>,
    /// Replies that the node has yet to collect.
    answers: Vec<WaitReply>,
    /// Time of the next retry of background requests.
    retry_at: Instant,
}

/// Item with the position of its name in the command.
type Positioned<T> = (usize, T);

/// Name to release, and its fencing token.
type NameRelease = (Name, u64);

/// Result of a command for one of its names.
type NameResult = Result<(), CommandError>;

/// Request to consensus.
#[derive(Clone, Debug)]
struct LeaseRequest {
    command: NameLeaseCommand,
    /// `None` for a background request.
    origin: Option<RequestOrigin>,
    /// `true` if the request is repeated because its lease had expired at the first attempt.
    is_retry: bool,
}

/// Command that caused a request.
#[derive(Clone, Debug)]
struct RequestOrigin {
    ticket: Ticket,
    /// Position in the command of each name in the request.
    positions: Vec<usize>,
}

impl LeaseRequest {
    /// Creates a first attempt; without a `ticket` it is a background request.
    fn new(command: NameLeaseCommand, ticket: Option<Ticket>, positions: Vec<usize>) -> Self {
        let origin = ticket.map(|ticket| RequestOrigin { ticket, positions });
        Self { command, origin, is_retry: false }
    }
}

/// Command with names that wait for consensus.
#[derive(Debug)]
struct PendingCommand {
    form: ReplyForm,
    /// Names with their results; a result is `None` while the response of consensus is pending.
    names: Vec<(Name, Option<NameResult>)>,
    /// Index of the last Raft log entry that the command caused; 0 before the first response. The
    /// reply waits until this node has applied that entry, so that the client can read its change.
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
    const RETRY_INTERVAL: Duration = Duration::from_secs(1);

    fn has_background_requests(&self) -> bool {
        self.awaiting_lease
            .iter()
            .chain(self.in_flight.values())
            .any(|request| request.origin.is_none())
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
        request_id: Epoch,
        lease_update: LeaseUpdate,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        let old_token = self.grants.token();
        let is_current_request = self.grants.on_lease_update(now.at, request_id, lease_update);
        if !is_current_request {
            return;
        }

        // This node owns a granted name only under the lease with which it got the name.
        if old_token != self.grants.token() {
            self.resolve_own_names(gossip, out);
        }

        if self.grants.token().is_some() {
            for request in std::mem::take(&mut self.lease_requests.awaiting_lease) {
                self.queue_outgoing(request, out);
            }
            self.send_background_requests(now, out);
            self.release_lease_if_idle(out);
        } else if !self.grants.is_requested() {
            // The lease is lost, so the claims that waited for it fail.
            for request in std::mem::take(&mut self.lease_requests.awaiting_lease) {
                let failure = self.unavailable_error();
                self.record_response(request, Err(failure));
            }
            self.reply_to_finished_commands();
        }
    }

    /// Applies grants from the log of the Raft group. `whole` is `true` if `names` lists all
    /// grants, and `false` if it lists only the changed ones.
    pub fn on_grants(
        &mut self,
        now: Now,
        index: u64,
        whole: bool,
        names: Vec<(Name, Option<NameLease>)>,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        let mut changes: BTreeMap<Name, Option<NameLease>> = BTreeMap::new();
        if whole {
            // Every known grant is removed, unless `names` lists it again.
            changes.extend(self.grants.iter().map(|(name, _)| (name.clone(), None)));
        }
        changes.extend(names);

        self.grants.set_applied(index);
        for (name, grant) in changes {
            self.change_own_claim(&name, |registry| registry.grants.put(&name, grant));

            // A name is released if its agent ended while the request was pending.
            if let Some(own_grant) = self.grants.grant_of(&name)
                && let Some(agent) = &own_grant.claim.holder
                && self.check_agent(agent).is_err()
            {
                self.grants.release(&name);
            }
            self.resolve_owner(&name, gossip, out);
        }

        self.reply_to_finished_commands();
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
        let Some(mut request) = self.lease_requests.in_flight.remove(&ticket) else {
            return;
        };

        // If the lease ended before the request was committed, try once more with a new lease.
        if result == Err(NameCommandError::Refused(NameLeaseError::Lapsed)) && !request.is_retry {
            request.is_retry = true;
            self.release_lease(gossip, out);
            self.submit(now, request, out);
            return;
        }

        // These errors mean that the release was not committed, so the client's names are still
        // held. A background release stays pending instead, and is retried.
        if let NameLeaseCommand::Release { names } = &request.command
            && request.origin.is_some()
            && matches!(result, Err(NameCommandError::NoQuorum(_) | NameCommandError::NoLeader))
        {
            for (name, token) in names {
                self.grants.cancel_release(name, *token);
                self.resolve_owner(name, gossip, out);
            }
        }

        self.record_response(request, result);
        self.reply_to_finished_commands();
    }

    /// Stops trusting the grants of this node if its lease has expired.
    pub fn check_lease(&mut self, now: Now, gossip: &GossipState, out: &mut Outbox) {
        if self.grants.until().is_some_and(|until| until <= now.at) {
            self.invalidate_grants(gossip, out);
        }
    }

    /// Stops trusting the grants of this node until the lease is renewed. This is also needed after
    /// a sleep: the clock was paused, so the lease may have expired unnoticed.
    pub(super) fn invalidate_grants(&mut self, gossip: &GossipState, out: &mut Outbox) {
        if self.grants.invalidate() {
            self.resolve_own_names(gossip, out);
        }
    }

    /// Releases the lease and thereby all granted names.
    pub fn release_lease(&mut self, gossip: &GossipState, out: &mut Outbox) {
        if let Some(request_id) = self.grants.forget_lease() {
            out.effect(Effect::Release { lock: LockKey::names(self.me), claim: request_id });
            self.resolve_own_names(gossip, out);
        }
    }

    /// Sends the requests that a command needs; returns the outcome at once if none is needed.
    pub(super) fn begin_command(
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

        for (position, (name, step)) in steps.into_iter().enumerate() {
            // The result stays `None` for a name that has to wait for consensus.
            let result = match step {
                Ok(NameStep::Done) => Some(Ok(())),
                Err(error) => Some(Err(error)),
                Ok(NameStep::Claim(_) | NameStep::Release(_))
                    if !self.lease_requests.voters.has_quorum() =>
                {
                    Some(Err(no_quorum(self.lease_requests.voters)))
                }
                Ok(NameStep::Claim(claim)) => {
                    claims.push((position, claim));
                    None
                }
                Ok(NameStep::Release(token)) => {
                    // The name is released locally first, because another node may get it as soon
                    // as the release is committed.
                    self.grants.release(&name);
                    LocalClaims.write(&name, None, out);
                    releases.push((position, (name.clone(), token)));
                    None
                }
            };
            names.push((name, result));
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
        let NameLeaseCommand::SetMetadata { name, .. } = &lease_command else {
            return Ok(());
        };
        if !self.lease_requests.voters.has_quorum() {
            return Err(no_quorum(self.lease_requests.voters));
        }

        // The revision 0 is a placeholder, which `record_response` replaces.
        let names = vec![(name.clone(), None)];
        let command = PendingCommand { form: ReplyForm::Revision(0), names, index: 0 };
        self.lease_requests.commands.insert(ticket, command);

        // The request covers the first and only name of the command.
        let positions = vec![0];
        self.submit(now, LeaseRequest::new(lease_command, Some(ticket), positions), out);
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
        for batch in split_into_batches(claims, NameClaim::size) {
            let (positions, names) = batch.into_iter().unzip();
            // The lease may not be granted yet, so `queue_outgoing` fills in its token later.
            let command = NameLeaseCommand::Claim { lease: 0, names };
            self.submit(now, LeaseRequest::new(command, ticket, positions), out);
        }

        for batch in split_into_batches(releases, |(name, _)| name.as_str().len()) {
            let (positions, names) = batch.into_iter().unzip();
            let command = NameLeaseCommand::Release { names };
            self.submit(now, LeaseRequest::new(command, ticket, positions), out);
        }
    }

    /// Queues a request for sending. A claim needs this node's lease. If there is no valid lease,
    /// the claim is held back and the lease is requested.
    fn submit(&mut self, now: Now, request: LeaseRequest, out: &mut Outbox) {
        let is_claim = matches!(request.command, NameLeaseCommand::Claim { .. });
        if !is_claim || self.grants.token().is_some() {
            self.queue_outgoing(request, out);
            return;
        }

        self.lease_requests.awaiting_lease.push_back(request);
        if !self.grants.is_requested() {
            let lock = LockKey::names(self.me);
            let request_id = out.epoch(now);
            self.grants.on_lease_requested(request_id);
            out.effect(Effect::Claim { lock, claim: request_id, lease: NameGrants::LEASE });
        }
    }

    /// Queues a request for `send_lease_requests`. A claim gets the token of the current lease.
    fn queue_outgoing(&mut self, mut request: LeaseRequest, out: &mut Outbox) {
        if let NameLeaseCommand::Claim { lease, .. } = &mut request.command
            && let Some(token) = self.grants.token()
        {
            *lease = token;
        }

        let ticket = out.ticket();
        self.lease_requests.outgoing.push((ticket, request.command.clone()));
        self.lease_requests.in_flight.insert(ticket, request);
    }

    /// Sends the queued requests. The node calls this after all services have reacted to the
    /// current input, so that they have stopped using a released name before another node can get
    /// it.
    pub fn send_lease_requests(&mut self, out: &mut Outbox) {
        for (ticket, command) in self.lease_requests.outgoing.drain(..) {
            out.effect(Effect::ProposeNameLease { ticket, command });
        }
    }

    /// Sends the requests that no command waits for: claims on the names in `ungranted`, and
    /// releases of the names that this node has released locally.
    pub(super) fn send_background_requests(&mut self, now: Now, out: &mut Outbox) {
        let is_due = self
            .next_background_retry()
            .is_some_and(|retry_at| retry_at <= now.at);
        if !is_due {
            return;
        }
        self.lease_requests.retry_at = now.at + LeaseRequests::RETRY_INTERVAL;

        // Tickets and positions serve to reply to a command, and there is no command here.
        let no_ticket = None;
        let unused_position = 0;

        let mut claims = Vec::new();
        for name in &self.ungranted {
            let Some(claim) = self.unleased_claim(name) else {
                continue;
            };
            let released_token = self.grants.releasing().get(name).copied();
            let name_claim = NameClaim {
                name: name.clone(),
                holder: claim.holder.clone(),
                replaces_token: released_token,
                since: claim.since,
                revision: claim.revision,
                metadata: claim.metadata.clone(),
            };
            claims.push((unused_position, name_claim));
        }

        let mut releases = Vec::new();
        for (name, token) in self.grants.releasing() {
            // A name that is claimed again needs no release: the claim replaces the old grant.
            if !self.ungranted.contains(name) {
                releases.push((unused_position, (name.clone(), *token)));
            }
        }

        self.submit_all(now, no_ticket, claims, releases, out);
    }

    /// Returns `true` if claims or releases remain to be sent in the background.
    fn has_background_work(&self) -> bool {
        !self.ungranted.is_empty() || !self.grants.releasing().is_empty()
    }

    /// Returns the time of the next retry of background requests.
    pub(super) fn next_background_retry(&self) -> Option<Instant> {
        let is_retry_needed = self.has_background_work()
            && self.lease_requests.voters.has_quorum()
            && !self.lease_requests.has_background_requests();
        if is_retry_needed {
            Some(self.lease_requests.retry_at)
        } else {
            None
        }
    }

    /// Gives up the lease if this node had no use for it at two renewals in a row.
    fn release_lease_if_idle(&mut self, out: &mut Outbox) {
        let holds_names = self.grants.iter().any(|(_, grant)| grant.node == self.me)
            || !self.lease_requests.in_flight.is_empty();
        if self.grants.update_idle(holds_names)
            && let Some(request_id) = self.grants.forget_lease()
        {
            out.effect(Effect::Release { lock: LockKey::names(self.me), claim: request_id });
        }
    }

    /// Records the response to a request in the command that caused the request.
    fn record_response(
        &mut self,
        request: LeaseRequest,
        result: Result<NameLeaseResponse, NameCommandError>,
    ) {
        let Some(RequestOrigin { ticket, positions }) = request.origin else {
            return;
        };
        let Some(command) = self.lease_requests.commands.get_mut(&ticket) else {
            return;
        };
        if let Ok(response) = &result {
            command.index = command.index.max(response.index());
        }

        // A request can fail as a whole, or succeed with some of its names refused.
        let mut failure = None;
        let mut refusals: BTreeMap<usize, NameLeaseError> = BTreeMap::new();
        match result {
            Ok(NameLeaseResponse::Claimed { refused, .. }) => {
                for (position, reason) in refused {
                    refusals.insert(usize::try_from(position).unwrap_or(usize::MAX), reason);
                }
            }
            Ok(NameLeaseResponse::MetadataSet { revision, .. }) => {
                command.form = ReplyForm::Revision(revision);
            }
            Ok(NameLeaseResponse::Released { .. }) => {}
            Err(error) => failure = Some(error),
        }

        // Refusals refer to positions in the request, which may be only a part of the command.
        for (request_position, position) in positions.into_iter().enumerate() {
            let Some((name, outcome)) = command.names.get_mut(position) else {
                continue;
            };
            let error = match refusals.remove(&request_position) {
                Some(refusal) => Some(NameCommandError::Refused(refusal)),
                None => failure.clone(),
            };
            *outcome = match error {
                Some(error) => Some(Err(to_command_error(name, error))),
                None => Some(Ok(())),
            };
        }
    }

    /// Replies to each command whose names all have results, once this node has applied the log
    /// entries of that command.
    fn reply_to_finished_commands(&mut self) {
        let applied_index = self.grants.index();
        let LeaseRequests { commands, answers, .. } = &mut self.lease_requests;

        let finished = commands.extract_if(.., |_, command| command.is_finished(applied_index));
        for (ticket, command) in finished {
            answers.push((ticket, command.outcome()));
        }
    }

    /// Returns the likely reason why consensus did not grant the lease.
    fn unavailable_error(&self) -> NameCommandError {
        let voters = self.lease_requests.voters;
        if voters.has_quorum() {
            NameCommandError::NoLeader
        } else {
            NameCommandError::NoQuorum(voters)
        }
    }

    /// Determines the owners of the names granted to this node again, after its lease has changed.
    fn resolve_own_names(&mut self, gossip: &GossipState, out: &mut Outbox) {
        let own_names: BTreeSet<Name> = self
            .grants
            .iter()
            .filter(|(_, grant)| grant.node == self.me)
            .map(|(name, _)| name.clone())
            .collect();

        for name in own_names {
            self.resolve_owner(&name, gossip, out);
        }
    }
}

impl PendingCommand {
    fn is_finished(&self, applied_index: u64) -> bool {
        self.index <= applied_index && self.names.iter().all(|(_, outcome)| outcome.is_some())
    }

    /// Builds the reply. Unless it lists every name, the first error fails the whole command.
    fn outcome(self) -> Result<CommandOutcome, CommandError> {
        let outcomes = self
            .names
            .into_iter()
            .map(|(_, outcome)| outcome.unwrap_or(Err(NameError::Unknown.into())));

        match self.form {
            ReplyForm::Names => Ok(CommandOutcome::Names(outcomes.collect())),
            ReplyForm::Count => {
                let results = outcomes.collect::<Result<Vec<()>, CommandError>>()?;
                let count = u32::try_from(results.len()).unwrap_or(u32::MAX);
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
fn split_into_batches<T>(
    items: Vec<Positioned<T>>,
    size: impl Fn(&T) -> usize,
) -> Vec<Vec<Positioned<T>>> {
    let mut batches = Vec::new();
    let mut batch = Vec::new();
    let mut bytes = 0;

    for (position, item) in items {
        let item_bytes = size(&item);
        let is_full = batch.len() == NameLeaseCommand::MAX_NAMES
            || bytes + item_bytes > NameLeaseCommand::MAX_BYTES;
        if is_full && !batch.is_empty() {
            batches.push(std::mem::take(&mut batch));
            bytes = 0;
        }

        bytes += item_bytes;
        batch.push((position, item));
    }

    if !batch.is_empty() {
        batches.push(batch);
    }
    batches
}

fn no_quorum(Voters { have, need }: Voters) -> CommandError {
    // `need` is 0 while the Raft group is unknown, but any majority has at least one voter.
    CommandError::NoQuorum { have, need: need.max(1) }
}

/// Converts the failure of a request into the error for one name.
fn to_command_error(name: &Name, failure: NameCommandError) -> CommandError {
    let name = name.clone();
    match failure {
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
            NameLeaseError::Full { capacity } | NameLeaseError::TooMany { max: capacity, .. },
        ) => coordination::CoordinationError::Full { capacity }.into(),
    }
}
