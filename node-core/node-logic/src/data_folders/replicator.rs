//! The primary's side of synchronous replication: the commit policy, and the leases that it grants.
//!
//! The rule is that the host acknowledges no write alone while a takeover lease may be running
//! (invariant D8 of `data_folders`), nor after it, if the standby may have used it (D11). See `docs/internals/synchronous-replication.md`.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    agent::{CommitPolicy, DataOutcome, StackLease, Version},
    ids::NodeId,
    time::Instant,
};

use crate::{
    data_folders::ReplicationStatus,
    message::{LeaseGrant, LeaseMessage, LeaseRequest},
    outbox::Outbox,
};

/// Synchronous replication of a folder that this node holds.
#[derive(Debug, Default)]
pub(super) struct Replicator {
    /// Chosen standby. It is in the catalog before anything is sent to it.
    pub(super) standby: Option<NodeId>,
    /// Set while the standby may have taken over without this node's knowledge.
    pub(super) absence: Option<Absence>,
    stage: Stage,
    /// Random number of the stage, which reports and answers repeat.
    attempt: u64,
    /// Policy that the host has.
    policy: Option<CommitPolicy>,
    /// Ends of the leases that may be running, by session; `None` for those of an earlier process.
    leases: BTreeMap<Option<u64>, Instant>,
    /// Latest grant, until it is known that the standby has not used it.
    open_grant: Option<OpenGrant>,
    /// Latest request of the standby, and the length that was granted for it.
    request: Option<(LeaseRequest, Duration)>,
    /// Reason why commits have stalled, until they succeed again.
    failure: Option<String>,
    /// Earliest time of the next attempt to catch up.
    retry_at: Instant,
    /// Earliest time of the next [`LeaseMessage::Revoke`].
    revoke_at: Instant,
}

/// Reason why a primary may have missed a takeover.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Absence {
    Restart,
    Sleep,
    /// The lease has run out while the primary may have been cut off.
    Silence,
    /// The standby is the target of a hand-off, and has been sent all that it needs to start.
    HandOff,
}

/// Grant of a lease that the standby has not given back.
#[derive(Clone, Copy, Debug)]
pub(super) struct OpenGrant {
    pub(super) at: Instant,
    /// See [`LeaseRequest::lacks_witness`].
    pub(super) lacks_witness: bool,
    /// `true` if the contact has been interrupted since, so that the standby may have seen a loss.
    is_in_doubt: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Alone,
    CatchingUp,
    /// Responses wait for the standby, which may still lack earlier writes.
    Joining,
    /// The standby has this version, and every write that was acknowledged after it.
    InSync(Version),
    /// The attempt has ended, and the revocation is about to begin.
    Interrupted,
    /// The policy stays as it is until no lease is left.
    Revoking,
}

impl Replicator {
    /// Lease for a program. Its last renewal may be two seconds old, and seeing a loss takes up to
    /// nine. Responses wait this long for a standby that has vanished.
    pub(super) const PROGRAM_LEASE: Duration = Duration::from_secs(15);
    /// Lease for a stack, whose takeover also waits for the end of its containers.
    pub(super) const STACK_LEASE: Duration = Duration::from_secs(20);
    /// Allowance for clocks that run at different rates.
    const MARGIN: Duration = Duration::from_secs(1);
    /// Pause after a stall, or after the standby has returned its lease.
    const RETRY_PAUSE: Duration = Duration::from_secs(5);
    /// Least time between two revocations.
    const REVOKE_INTERVAL: Duration = Duration::from_millis(500);

    /// Returns the state of a starting node whose catalog names `standby`.
    pub(super) fn after_restart(now: Instant, standby: Option<NodeId>) -> Self {
        if standby.is_none() {
            return Self::default();
        }

        let longest_lease = Self::STACK_LEASE + StackLease::Extended.extension() + Self::MARGIN;
        Self {
            standby,
            absence: Some(Absence::Restart),
            stage: Stage::Interrupted,
            leases: [(None, now + longest_lease)].into(),
            ..Self::default()
        }
    }

    /// Returns `true` if there is nothing to wind up once the switch is off.
    pub(super) fn is_idle(&self) -> bool {
        self.standby.is_none() && self.stage == Stage::Alone
    }

    /// Handles the end of a sleep. An open folder can only have been taken over under a lease.
    pub(super) fn on_resumed(&mut self, is_folder_open: bool) {
        let has_granted = !self.leases.is_empty() || self.open_grant.is_some();
        if self.standby.is_some() && (!is_folder_open || has_granted) {
            self.absence = Some(Absence::Sleep);
            self.stage = Stage::Interrupted;
        }
    }

    /// Notes that the standby may start the agent without a lease.
    pub(super) fn on_handed_off(&mut self) {
        if self.standby.is_some() {
            self.absence = Some(Absence::HandOff);
            self.stage = Stage::Interrupted;
        }
    }

    /// Stops waiting for the standby and for the end of its leases.
    pub(super) fn end_wait(&mut self) {
        self.absence = None;
        self.open_grant = None;
        self.leases.clear();
    }

    /// Notes that the standby may take this node for lost.
    pub(super) fn doubt_grant(&mut self) {
        if let Some(grant) = &mut self.open_grant {
            grant.is_in_doubt = true;
        }
    }

    /// Waits for the standby beyond the end of its lease, unless `is_unused` rules a takeover out.
    pub(super) fn settle_grant(&mut self, now: Instant, is_unused: impl FnOnce(OpenGrant) -> bool) {
        let Some(grant) = self.open_grant else { return };
        if self.leases.values().any(|until| now < *until) {
            return;
        }

        if !grant.is_in_doubt || is_unused(grant) {
            self.open_grant = None;
            self.absence.take_if(|absence| *absence == Absence::Silence);
        } else {
            self.absence.get_or_insert(Absence::Silence);
            self.interrupt();
        }
    }

    /// Ends the replication, because this node is not the primary. The host keeps its policy: the
    /// responses that it still holds must never be released.
    pub(super) fn resign(&mut self) {
        *self = Self { standby: self.standby, ..Self::default() };
    }

    /// Handles a report of the host about the commits.
    pub(super) fn on_outcome(&mut self, now: Instant, outcome: DataOutcome) {
        match (outcome, &self.stage) {
            (DataOutcome::CaughtUp { attempt }, Stage::CatchingUp) if attempt == self.attempt => {
                self.stage = Stage::Joining;
            }
            (DataOutcome::InSync { attempt, version }, Stage::Joining)
                if attempt == self.attempt =>
            {
                self.stage = Stage::InSync(version);
                self.failure = None;
            }
            (DataOutcome::CommitStalled { attempt, reason }, _) if attempt == self.attempt => {
                self.failure = Some(reason);
                self.retry_at = now + Self::RETRY_PAUSE;
                self.interrupt();
            }
            _ => {}
        }
    }

    pub(super) fn on_request(&mut self, request: LeaseRequest) {
        self.request = Some((request, Duration::ZERO));
    }

    pub(super) fn on_return(&mut self, now: Instant, session: u64) {
        if self.leases.remove(&Some(session)).is_some() && self.leases.is_empty() {
            self.open_grant = None;
        }
        self.retry_at = now + Self::RETRY_PAUSE;
        self.interrupt();
    }

    pub(super) fn on_revoked(&mut self, attempt: u64) {
        if self.stage == Stage::Revoking && attempt == self.attempt {
            self.end_wait();
        }
    }

    fn interrupt(&mut self) {
        if !matches!(self.stage, Stage::Alone | Stage::Revoking) {
            self.stage = Stage::Interrupted;
        }
    }

    fn enter(&mut self, stage: Stage, out: &mut Outbox) {
        self.stage = stage;
        self.attempt = out.random_below(u64::MAX);
    }

    /// Moves towards replication to `wanted`. `recorded` is the standby that the catalog names.
    pub(super) fn advance(
        &mut self,
        now: Instant,
        wanted: Option<NodeId>,
        recorded: Option<NodeId>,
        out: &mut Outbox,
    ) {
        self.leases.retain(|_, until| now < *until);

        if wanted != self.standby {
            self.interrupt();
        }
        if self.stage == Stage::Interrupted {
            self.enter(Stage::Revoking, out);
        }
        if self.stage == Stage::Revoking && self.leases.is_empty() && self.absence.is_none() {
            self.stage = Stage::Alone;
            self.request = None;
        }

        // Writes of the catalog may overtake each other, so only one change is under way.
        if self.stage != Stage::Alone || recorded != self.standby {
            return;
        }
        if wanted != self.standby {
            *self = Self { standby: wanted, policy: self.policy, ..Self::default() };
        } else if wanted.is_some() && self.retry_at <= now {
            self.enter(Stage::CatchingUp, out);
        }
    }

    /// Gets a new minimum version for the leases if a rollback has taken the folder, which is at
    /// `version`, to another branch.
    pub(super) fn follow_branch(&mut self, version: &Version, out: &mut Outbox) {
        if matches!(&self.stage, Stage::InSync(min) if !version.descends_from(min)) {
            self.enter(Stage::Joining, out);
        }
    }

    /// Returns the policy for the host, if it has changed.
    pub(super) fn poll_policy(&mut self) -> Option<CommitPolicy> {
        let attempt = self.attempt;
        let policy = match self.stage {
            Stage::Alone => CommitPolicy::Alone,
            Stage::CatchingUp => CommitPolicy::CatchUp { standby: self.standby?, attempt },
            Stage::Joining => CommitPolicy::Replicate { standby: self.standby?, attempt },
            Stage::InSync(_) | Stage::Interrupted | Stage::Revoking => return None,
        };

        (self.policy.replace(policy) != Some(policy)).then_some(policy)
    }

    /// Returns the message that is due for the standby. A lease is granted for `length`, and the
    /// same request is answered again if that has grown.
    pub(super) fn poll_message(
        &mut self,
        now: Instant,
        term: u64,
        length: Duration,
    ) -> Option<LeaseMessage> {
        if self.stage == Stage::Revoking && self.revoke_at <= now {
            self.revoke_at = now + Self::REVOKE_INTERVAL;
            return Some(LeaseMessage::Revoke { attempt: self.attempt });
        }

        let Stage::InSync(version) = &self.stage else {
            return None;
        };
        let (request, _) = self.request.filter(|(_, granted)| *granted < length)?;
        self.request = Some((request, length));
        let until = self.leases.entry(Some(request.session)).or_default();
        *until = (*until).max(now + length + Self::MARGIN);
        self.open_grant =
            Some(OpenGrant { at: now, lacks_witness: request.lacks_witness, is_in_doubt: false });

        let (min_version, length_s) = (version.clone(), length.as_secs());
        Some(LeaseMessage::Grant(LeaseGrant { request, term, min_version, length_s }))
    }

    pub(super) fn status(&self) -> ReplicationStatus {
        let Some(standby) = self.standby else {
            return ReplicationStatus::Alone { failure: None };
        };

        match (&self.stage, &self.failure) {
            (Stage::Interrupted | Stage::Revoking, _) => ReplicationStatus::Waiting { standby },
            (Stage::InSync(_), _) if !self.leases.is_empty() => {
                ReplicationStatus::InSync { standby }
            }
            (_, Some(reason)) => {
                ReplicationStatus::Alone { failure: Some((standby, reason.clone())) }
            }
            (_, None) => ReplicationStatus::CatchingUp { standby },
        }
    }
}
