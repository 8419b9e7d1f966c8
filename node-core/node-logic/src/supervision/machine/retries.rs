//! Failed starts on this node, and when to repeat them (invariant S15 in `supervision`).
//!
//! A node that cannot run an agent publishes the failure, so that the agent is placed elsewhere.
//! After a delay the node offers another attempt, which it gets if no other node is left. The
//! periodic sweep of supervision makes these offers, and withdraws failures that have expired.

use std::{sync::Arc, time::Duration};

use covey_types::{
    agent::{Requirement, Runtime},
    ids::{Name, NodeId},
    time::{Instant, Now},
};

use crate::{
    outbox::{Outbox, StopReason},
    records::{NodeRecord, NodeRecordKey, StartFailure},
    supervision::{
        DesiredState, Lineage, LocalView, Supervision, desired_state, move_trial,
        proven_host::fallback_host, unmet_of,
    },
};

/// Latest failed start of an agent on this node.
#[derive(Debug)]
pub(super) struct FailedStart {
    record: StartFailure,
    at: Instant,
    /// Number of consecutive attempts in which a registry refused to serve an image.
    refusals: u32,
    /// `true` if the program started, but kept crashing.
    has_crashed: bool,
    /// `true` for one sweep after the offer of another attempt. Nodes that make their offers at the
    /// same moment learn of each other in that time, so only one of them starts the agent.
    is_announced: bool,
}

impl FailedStart {
    /// Delay before the next attempt. It takes up to two more sweeps to make and use the offer.
    const RETRY_DELAY: Duration = Duration::from_secs(5);
    /// Delay before an attempt that takes the agent or its data away from a better node.
    const TRANSFER_DELAY: Duration = Duration::from_mins(1);
    /// Longest delay after a refused pull: seven requests an hour. It must be shorter than
    /// [`StartFailure::LIFETIME`], or the failure would expire and the back-off would start over.
    const MAX_PULL_DELAY: Duration = Duration::from_mins(9);

    pub(super) fn is_announced(&self) -> bool {
        self.is_announced
    }

    /// Whether this node has offered another attempt.
    pub(super) fn is_offered(&self) -> bool {
        self.record.is_due
    }

    /// Returns `true` if an offered attempt has ended with the same `error` as this one.
    pub(super) fn is_retry_of(&self, error: &str) -> bool {
        self.record.is_due && self.record.error == error
    }

    /// Returns the time from the failure to the next attempt on `me`; `None` while the cause is
    /// known to last.
    fn delay(
        &self,
        me: NodeId,
        desired: &DesiredState<'_>,
        view: LocalView<'_>,
    ) -> Option<Duration> {
        let spec = desired.spec;

        // If a secret is missing or an API has rejected its key, retrying won't help, and may get
        // us locked out by the provider. The failure is cleared as soon as the secret changes.
        let awaits_secret = matches!(spec.runtime, Runtime::Endpoint { .. })
            || spec
                .secrets
                .iter()
                .any(|secret| self.record.error.contains(secret.as_str()));
        if awaits_secret {
            return None;
        }

        if let Some(unmet) = unmet_of(view.gossip, me) {
            let lacks_files = spec
                .requirements()
                .iter()
                .any(|requirement| is_about_files(requirement) && unmet.contains_key(requirement));
            if lacks_files {
                return None;
            }
        }

        // Registries limit pulls, so each refusal doubles the delay.
        let factor = 2_u32.saturating_pow(self.refusals);
        let delay = Self::RETRY_DELAY.saturating_mul(factor).min(Self::MAX_PULL_DELAY);

        // An attempt is costly if it takes the agent from the node where it ran well, or from the
        // node that has its data.
        let fallback = fallback_host(view.gossip, desired);
        let better_node = if self.has_crashed {
            fallback.filter(|node| view.membership.is_present(*node))
        } else {
            Lineage::of(&desired.name, view).home()
        };
        let needs_transfer = fallback != Some(me) && better_node.is_some_and(|node| node != me);

        Some(if needs_transfer {
            delay.max(Self::TRANSFER_DELAY)
        } else {
            delay
        })
    }

    fn publish(&self, name: &Name, out: &mut Outbox) {
        let value = NodeRecord::StartFailure(Arc::new(self.record.clone()));
        out.publish_record(NodeRecordKey::StartFailure(name.clone()), Some(value));
    }
}

/// Whether a requirement concerns files. Files are checked every few seconds, so a missing file
/// shows that a retry would fail too. The results of other checks may be out of date.
fn is_about_files(requirement: &Requirement) -> bool {
    matches!(
        requirement,
        Requirement::Program { .. }
            | Requirement::Folder(_)
            | Requirement::Path(_)
            | Requirement::Disk { .. }
            | Requirement::Share { .. }
    )
}

impl Supervision {
    /// Publishes that this node cannot run the program of an agent, before the status of the agent
    /// is withdrawn.
    pub(super) fn publish_start_failure(
        &mut self,
        now: Now,
        name: &Name,
        error: String,
        out: &mut Outbox,
    ) {
        let Some(hosted) = self.hosted.get(name) else { return };

        let refusals = if error.contains(StartFailure::REFUSED_PULL) {
            self.start_failures
                .get(name)
                .map_or(0, |last| last.refusals)
                .saturating_add(1)
        } else {
            0
        };

        let serial = hosted.status.serial;
        let record = StartFailure { serial, at: now.wall, error, is_due: false };
        let failure =
            FailedStart { record, at: now.at, refusals, has_crashed: false, is_announced: false };
        failure.publish(name, out);
        self.start_failures.insert(name.clone(), failure);
    }

    /// Releases an agent that keeps crashing, so that placement selects another node.
    pub(super) fn give_up(&mut self, now: Now, name: &Name, fault: String, out: &mut Outbox) {
        self.publish_start_failure(now, name, fault, out);
        if let Some(failure) = self.start_failures.get_mut(name) {
            failure.has_crashed = true;
        }
        self.stop(now, name, StopReason::KeepsCrashing, out);
    }

    /// Undoes the moves of the agents that this node has failed to start.
    pub(super) fn undo_failed_moves(&self, view: LocalView<'_>, out: &mut Outbox) {
        for (name, FailedStart { record, .. }) in &self.start_failures {
            move_trial::fail(name, self.me, record.serial, &record.error, view, out);
        }
    }

    /// Withdraws the expired failures, and offers the attempts that are due.
    pub(super) fn offer_retries(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        let now = view.now.at;
        self.clear_start_failures(|_, at| now.since(at) >= StartFailure::LIFETIME, out);

        for (name, failure) in &mut self.start_failures {
            // An announcement lasts for one sweep.
            failure.is_announced = false;
            if failure.is_offered() {
                continue;
            }

            let Some(desired) = desired_state(view.gossip, name) else {
                continue;
            };
            let Some(delay) = failure.delay(self.me, &desired, view) else {
                continue;
            };
            if now.since(failure.at) >= delay {
                failure.is_announced = true;
                failure.record.is_due = true;
                failure.publish(name, out);
            }
        }
    }

    /// Withdraws the failures that `select` picks by agent and time.
    pub(super) fn clear_start_failures(
        &mut self,
        mut select: impl FnMut(&Name, Instant) -> bool,
        out: &mut Outbox,
    ) {
        for (agent, _) in self
            .start_failures
            .extract_if(.., |agent, last| select(agent, last.at))
        {
            out.publish_record(NodeRecordKey::StartFailure(agent), None);
        }
    }
}
