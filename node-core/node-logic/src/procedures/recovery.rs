//! Steps that complete or undo the hand-over of a stack between Compose and Covey.
//!
//! An *adoption* moves a stack from Compose to Covey, and a *release* moves it back. What remains
//! to be done is read from their journal entry alone. The same steps therefore follow a success, a
//! failure and a power loss. If one of them fails, the entry stays, and the shell begins again.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{Instant, Name, agent::ServiceStatus, alert::Subject};

use super::{
    JournalEntry, Next, Procedure, ReleaseEntry, StackStep,
    first_start::{FirstStart, Services},
    stack::{has_stopped, resume_command, stop_command},
};
use crate::{
    Command, Node,
    problems::{ProblemKind, ProblemView},
};

/// Reason that is given for an undo if no error is known, as after a power loss.
const INTERRUPTED: &str = "Covey was interrupted";

/// End of one hand-over. `C` is the shell's record of a container of Compose.
///
/// After a boot, the shell must wait for [`Node::is_settled`] before the first step. Only the other
/// members know whether the stack was taken over while this computer was off.
#[derive(Clone, Debug)]
pub struct RecoveryProcedure<C> {
    name: Name,
    /// Time that the agent gets to start or to stop.
    timeout: Duration,
    /// Reason to report if the hand-over is undone.
    reason: String,
    /// Containers of Compose that an adoption has stopped.
    containers: Vec<C>,
    /// Services that the shell has read since the last verdict on the start.
    services: Option<Services>,
    stage: RecoveryStage,
    problem: Option<ProblemView>,
}

/// Work of the shell for a [`RecoveryProcedure`]. Each action can safely be repeated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RecoveryAction<C> {
    /// Shows a step as the progress.
    Show(StackStep),
    /// Replaces the journal entry durably.
    Record(JournalEntry<C>),
    /// As [`Self::Record`], but the procedure continues after a failure.
    TryRecord(JournalEntry<C>),
    /// Removes the journal entry durably.
    RemoveEntry,
    /// Gives the node a command, and waits for the reply.
    Execute(Box<Command>),
    /// Fails unless the container engine answers.
    CheckEngine,
    /// Passes the services of the stack to [`RecoveryProcedure::report_services`].
    ReadServices,
    /// Waits until this computer runs no container of the stopped agent.
    AwaitContainers,
    /// Replaces the containers of Compose by stopped copies.
    Park(Vec<C>),
    /// Restores the containers of Compose, and calls [`RecoveryProcedure::report_refusals`].
    BringBack(Vec<C>),
    /// Withdraws the stack's permissions for folders that it has not begun to use.
    Revoke,
    /// As [`Self::Revoke`], but the procedure continues after a failure.
    TryRevoke,
    /// Removes the placeholders of a release, and its new volumes unless they hold the data.
    CleanUpRelease(ReleaseEntry),
}

#[derive(Clone, Debug)]
enum RecoveryStage {
    /// An adoption has ended before it touched a container.
    Copied,
    /// An adoption has stopped the old containers, and may have created the agent.
    Switched,
    Starting(FirstStart),
    Park,
    Undo,
    /// The agent of a failed adoption has to stop.
    Stop,
    Stopping {
        deadline: Instant,
    },
    Stopped,
    /// A release has ended, with or without the removal of the agent.
    Released(ReleaseEntry),
    /// The traces of a failed release are gone.
    CleanedUp {
        was_running: bool,
    },
    /// Only the journal entry is left.
    Finished,
    Done,
}

impl<C: Clone> RecoveryProcedure<C> {
    /// Begins at the journal `entry` of a stack. `cause` is the error of the earlier steps, if they
    /// failed, and `timeout` is the time that the agent gets to start or to stop.
    #[must_use]
    pub fn new(
        name: Name,
        entry: Option<JournalEntry<C>>,
        cause: Option<String>,
        timeout: Duration,
    ) -> Self {
        let has_failed = cause.is_some();
        let mut recovery = Self {
            name,
            timeout,
            reason: cause.unwrap_or_else(|| INTERRUPTED.to_owned()),
            containers: Vec::new(),
            services: None,
            stage: RecoveryStage::Done,
            problem: None,
        };

        // Without an entry, no step has been taken, so there is nothing to undo.
        let Some(entry) = entry else {
            if has_failed {
                recovery.note_undo("handed over", "Nothing was changed.");
            }
            return recovery;
        };

        (recovery.stage, recovery.containers) = match entry {
            JournalEntry::Copy => (RecoveryStage::Copied, Vec::new()),
            JournalEntry::Switch(containers) => (RecoveryStage::Switched, containers),
            JournalEntry::Park(containers) => (RecoveryStage::Park, containers),
            JournalEntry::Undo { containers, reason } => {
                recovery.reason = reason;
                (RecoveryStage::Undo, containers)
            }
            JournalEntry::Release(entry) => (RecoveryStage::Released(entry), Vec::new()),
        };
        recovery
    }

    /// Takes the result of [`RecoveryAction::ReadServices`]: the status of each service by its
    /// name, or nothing unless this computer runs the stack.
    pub fn report_services(&mut self, services: BTreeMap<String, ServiceStatus>) {
        self.services = Some(services);
    }

    /// Takes the result of [`RecoveryAction::BringBack`]: a message for each container that the
    /// engine has refused to restore.
    pub fn report_refusals(&mut self, refusals: &[String]) {
        if refusals.is_empty() {
            self.note_undo("adopted", "Compose manages it, as before.");
            return;
        }

        let text = format!("{} was not adopted: {}", self.name, self.reason);
        let detail = format!(
            "Its containers did not come back ({}). Run `docker compose up -d` in its folder.",
            refusals.join("; ")
        );
        self.problem = Some(self.failure(text).detail(detail));
    }

    /// Returns the problem to report for an undone hand-over; `None` for a completed one.
    #[must_use]
    pub fn into_problem(self) -> Option<ProblemView> {
        self.problem
    }

    /// Parks the old containers if the first start of the agent succeeded, and undoes the adoption
    /// otherwise.
    fn park_or_undo(&mut self, start: Result<(), String>) -> Next<RecoveryAction<C>> {
        let Err(reason) = start else {
            return self.enter(RecoveryStage::Park, []);
        };
        self.reason.clone_from(&reason);

        // The start may have failed because the disk is full, and then this write fails too. We
        // undo the adoption anyway, so that the stack does not stay down.
        let entry = JournalEntry::Undo { containers: self.containers.clone(), reason };
        self.enter(RecoveryStage::Undo, [RecoveryAction::TryRecord(entry)])
    }

    /// Completes an adoption.
    fn park(&mut self) -> Next<RecoveryAction<C>> {
        let actions = [
            RecoveryAction::Record(JournalEntry::Park(self.containers.clone())),
            RecoveryAction::Show(StackStep::Parking),
            RecoveryAction::Park(self.containers.clone()),
        ];
        self.enter(RecoveryStage::Finished, actions)
    }

    /// Removes the stopped agent of a failed adoption, and brings the containers of Compose back.
    fn return_to_compose(&mut self, node: &Node) -> Next<RecoveryAction<C>> {
        let mut actions = Vec::new();
        if node.agent(&self.name).is_some() {
            // If another computer has taken the stack over, the folders here are out of date.
            // Compose must not run on them, so the adoption is completed after all.
            if node.has_data_elsewhere(&self.name) {
                let resume = resume_command(node, &self.name);
                return self.enter(RecoveryStage::Park, resume.map(RecoveryAction::Execute));
            }

            let removal = Command::RemoveAgent { name: self.name.clone() };
            actions.push(RecoveryAction::Execute(Box::new(removal)));
        }

        actions.push(RecoveryAction::BringBack(self.containers.clone()));
        actions.push(RecoveryAction::TryRevoke);
        self.enter(RecoveryStage::Finished, actions)
    }

    /// Begins to undo a release, unless it is complete.
    fn end_release(&mut self, node: &Node, entry: ReleaseEntry) -> Next<RecoveryAction<C>> {
        // Removing the agent is the last step of a release.
        if node.agent(&self.name).is_none() {
            return self.enter(RecoveryStage::Finished, []);
        }

        self.note_undo("released", "Covey still manages it.");
        let stage = RecoveryStage::CleanedUp { was_running: entry.was_running };
        self.enter(
            stage,
            [RecoveryAction::Show(StackStep::Undoing), RecoveryAction::CleanUpRelease(entry)],
        )
    }

    /// Lets the agent run or rest as it did before a failed release.
    fn reset_agent(&mut self, node: &Node, was_running: bool) -> Next<RecoveryAction<C>> {
        let command = if was_running {
            resume_command(node, &self.name)
        } else {
            // The stack may have been started only to move it back to this computer.
            stop_command(node, &self.name)
        };
        self.enter(RecoveryStage::Finished, command.map(RecoveryAction::Execute))
    }

    /// Returns `actions`, after which the procedure continues at `stage`.
    fn enter(
        &mut self,
        stage: RecoveryStage,
        actions: impl IntoIterator<Item = RecoveryAction<C>>,
    ) -> Next<RecoveryAction<C>> {
        self.stage = stage;
        Next::Act(actions.into_iter().collect())
    }

    /// Notes that the hand-over is undone. `state` says where the stack is then.
    fn note_undo(&mut self, verb: &str, state: &str) {
        let text = format!("{} was not {verb}: {}", self.name, self.reason.trim_end_matches('.'));
        self.problem = Some(self.failure(text).detail(state).quiet());
    }

    fn failure(&self, text: String) -> ProblemView {
        ProblemView::new(ProblemKind::OperationFailed, Subject::Agent(self.name.clone()), text)
    }
}

impl<C: Clone> Procedure for RecoveryProcedure<C> {
    type Action = RecoveryAction<C>;

    fn step(&mut self, node: &Node, now: Instant) -> Result<Next<Self::Action>, String> {
        Ok(match &mut self.stage {
            RecoveryStage::Copied => {
                self.note_undo("adopted", "Its containers were not touched.");
                self.enter(RecoveryStage::Finished, [RecoveryAction::Revoke])
            }
            RecoveryStage::Switched => {
                // After a boot, the container engine may not be up yet. The agent would then fail
                // through no fault of the stack, so the procedure fails first, and is retried.
                let actions =
                    [RecoveryAction::CheckEngine, RecoveryAction::Show(StackStep::Starting)];
                let start = FirstStart::new(now + self.timeout, self.reason.clone());
                self.enter(RecoveryStage::Starting(start), actions)
            }
            RecoveryStage::Starting(start) => {
                let Some(services) = self.services.take() else {
                    return Ok(Next::Act(vec![RecoveryAction::ReadServices]));
                };
                match start.judge(node.agent(&self.name).as_ref(), &services, now) {
                    Some(verdict) => self.park_or_undo(verdict),
                    None => Next::Wait,
                }
            }
            RecoveryStage::Park => self.park(),
            RecoveryStage::Undo => {
                let actions =
                    [RecoveryAction::CheckEngine, RecoveryAction::Show(StackStep::Undoing)];
                self.enter(RecoveryStage::Stop, actions)
            }
            RecoveryStage::Stop => {
                let stop = stop_command(node, &self.name).map(RecoveryAction::Execute);
                self.enter(RecoveryStage::Stopping { deadline: now + self.timeout }, stop)
            }
            RecoveryStage::Stopping { deadline } => {
                if !has_stopped(node, &self.name, *deadline, now)? {
                    return Ok(Next::Wait);
                }
                self.enter(RecoveryStage::Stopped, [RecoveryAction::AwaitContainers])
            }
            RecoveryStage::Stopped => self.return_to_compose(node),
            RecoveryStage::Released(entry) => {
                let entry = entry.clone();
                self.end_release(node, entry)
            }
            &mut RecoveryStage::CleanedUp { was_running } => self.reset_agent(node, was_running),
            RecoveryStage::Finished => {
                self.enter(RecoveryStage::Done, [RecoveryAction::RemoveEntry])
            }
            RecoveryStage::Done => Next::Done,
        })
    }
}
