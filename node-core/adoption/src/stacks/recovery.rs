//! Completes or undoes the hand-over of a stack between Compose and Covey.
//!
//! An *adoption* moves a stack from Compose to Covey, where it runs as an agent. A *release* moves
//! it back. Both record how far they have come in a journal entry on disk.
//!
//! What remains to be done is read from the journal entry alone. The same steps therefore follow a
//! success, a failure and a power loss, and each of them can safely be repeated.

use std::{io, time::Duration};

use covey_node_logic::{
    Command, Node,
    node::{AgentHealth, AgentView},
    problems::ProblemView,
};
use covey_runner::{ComposeEngine, OldContainer};
use covey_types::agent::{AgentPhase, ServicePhase};
use tokio::time::sleep;

use super::{StackOperation, StackStep, journal::JournalEntry};

/// Reason that is given for an undo if no error is known, as after a power loss.
const INTERRUPTED: &str = "Covey was interrupted";
/// Time for which all services must run without exiting before they count as started. Updates of
/// agents use the same time.
const STABLE_TIME: Duration = Duration::from_secs(5);
/// Number of `STABLE_TIME` periods in which a service may crash. Many services crash until their
/// database is ready.
const STABILITY_ROUNDS: usize = 12;

/// Outcome of a hand-over: `None` if it was completed, or the problem to report if it was undone.
type HandOverEnd = Option<ProblemView>;

impl StackOperation {
    /// Completes or undoes the operation. `steps` is the result of the steps taken so far.
    ///
    /// # Errors
    ///
    /// A message for the user, which is also listed as a problem. If work remains, the node
    /// retries it.
    pub(crate) async fn finish(self, steps: io::Result<()>) -> Result<(), String> {
        let cause = steps.err().map(|error| error.to_string());
        let outcome = match Box::pin(self.follow_journal(cause)).await {
            Ok(outcome) => outcome,
            Err(error) => {
                let text = format!("The hand-over of {} is unfinished: {error}", self.name);
                let advice =
                    "Covey keeps trying. Don't use docker compose on this stack until then.";
                Some(self.problem(text).detail(advice))
            }
        };

        let Some(problem) = outcome else {
            self.clear_failure();
            return Ok(());
        };

        let sentences = format!("{}. {}", problem.text, problem.detail);
        tracing::warn!(stack = %self.name, reason = %sentences, "hand-over has failed");
        self.set_failure(problem);
        Err(sentences)
    }

    /// Does the work that the journal entry calls for, and then removes the entry. `cause` is the
    /// error of the earlier steps, if they failed.
    async fn follow_journal(&self, cause: Option<String>) -> io::Result<HandOverEnd> {
        let journal = &self.stacks.journal;
        let Some(entry) = journal.read(&self.name).await? else {
            // Without an entry, no step has been taken, so there is nothing to undo.
            return Ok(
                cause.map(|cause| self.undo_notice("handed over", &cause, "Nothing was changed."))
            );
        };
        let reason = cause.as_deref().unwrap_or(INTERRUPTED);

        let outcome = match entry {
            JournalEntry::Copy => {
                // Only the permissions to use the stack's folders have to be withdrawn.
                self.stacks.base.host.revoke(&self.name).await?;
                Some(self.undo_notice("adopted", reason, "Its containers were not touched."))
            }
            JournalEntry::Switch(containers) => self.park_or_undo(containers, reason).await?,
            JournalEntry::Park(containers) => self.park(containers).await?,
            JournalEntry::Undo { containers, reason } => self.undo(containers, &reason).await?,
            // Removing the agent is the last step of a release, so this release is complete.
            JournalEntry::Release { .. } if self.read(Node::agent).await?.is_none() => None,
            JournalEntry::Release { project, new_volumes, was_running } => {
                self.clean_up_release(&project, &new_volumes).await?;
                if was_running {
                    self.resume().await?;
                } else if self.read(Node::agent).await?.is_some_and(|agent| agent.should_run) {
                    // The stack was started only to move it back to this computer.
                    self.execute(Command::StopAgent { name: self.name.clone() }).await?;
                }
                Some(self.undo_notice("released", reason, "Covey still manages it."))
            }
        };

        journal.remove(&self.name).await?;
        Ok(outcome)
    }

    /// Completes the adoption if the new agent starts successfully, and undoes it otherwise.
    async fn park_or_undo(
        &self,
        containers: Vec<OldContainer>,
        reason: &str,
    ) -> io::Result<HandOverEnd> {
        // After a boot, the container engine may not be up yet. The agent would then fail through
        // no fault of the stack, so we return an error here and are retried later.
        ComposeEngine::find().await?;
        self.enter(StackStep::Starting);

        let Some(reason) = self.start_failure(reason).await? else {
            return self.park(containers).await;
        };

        // The start may have failed because the disk is full, and then this write fails too. We
        // undo the adoption anyway, so that the stack does not stay down.
        let entry = JournalEntry::Undo { containers: containers.clone(), reason: reason.clone() };
        if let Err(error) = self.record(&entry).await {
            tracing::warn!(stack = %self.name, %error, "the undo is not in the journal");
        }

        self.undo(containers, &reason).await
    }

    /// Waits for the first start of the agent, and returns why it failed; `None` if it succeeded.
    /// `reason_if_missing` is returned if the agent does not exist.
    async fn start_failure(&self, reason_if_missing: &str) -> io::Result<Option<String>> {
        let start = self.await_agent(|agent| match agent {
            Some(agent) => start_result(&agent),
            None => Some(Err(reason_if_missing.to_owned())),
        });

        // Watch for a crash loop meanwhile. Otherwise we would only notice it at the start timeout,
        // and the stack would be down all that time.
        let crashes = async {
            loop {
                if let Some(reason) = self.crashing_service().await {
                    break reason;
                }
            }
        };
        let result = tokio::select! {
            result = start => result?,
            reason = crashes => Some(Err(reason)),
        };

        Ok(match result {
            // A service without a health check counts as started at once, even if it crashes a
            // second later. So watch the services a little longer.
            Some(Ok(())) => self.crashing_service().await,
            Some(Err(reason)) => Some(reason),
            None => Some("it did not start in time".to_owned()),
        })
    }

    /// Describes a service that keeps exiting; `None` once all have run for [`STABLE_TIME`].
    async fn crashing_service(&self) -> Option<String> {
        let host = &self.stacks.base.host;

        let mut failure = None;
        for _ in 0..STABILITY_ROUNDS {
            let before = host.services(&self.name);
            sleep(STABLE_TIME).await;
            let after = host.services(&self.name);

            // Without services on this computer, only the state of the agent can show a failure.
            if after.is_empty() {
                let agent = self.read(Node::agent).await.ok()??;
                return start_result(&agent)?.err();
            }

            // If no service has crashed in this round, the stack is stable and `?` returns `None`.
            let (name, _) = after.into_iter().find(|(name, status)| {
                let has_restarted = before
                    .get(name)
                    .is_some_and(|earlier| earlier.restarts != status.restarts);
                status.phase == ServicePhase::BackingOff || has_restarted
            })?;
            failure = Some(format!("the service {name} keeps crashing"));
        }

        failure
    }

    /// Completes an adoption by replacing the containers of Compose with stopped copies.
    async fn park(&self, containers: Vec<OldContainer>) -> io::Result<HandOverEnd> {
        self.record(&JournalEntry::Park(containers.clone())).await?;
        self.enter(StackStep::Parking);
        ComposeEngine::find().await?.park(&containers).await?;
        Ok(None)
    }

    /// Undoes an adoption: removes the agent, and brings the containers of Compose back.
    async fn undo(&self, containers: Vec<OldContainer>, reason: &str) -> io::Result<HandOverEnd> {
        let engine = ComposeEngine::find().await?;
        self.enter(StackStep::Undoing);
        self.stop_agent().await?;

        if self.read(Node::agent).await?.is_some() {
            // If another computer has taken the stack over, the folders here are out of date.
            // Compose must not run on them, so the adoption is completed after all.
            if self.read(Node::has_data_elsewhere).await? {
                self.resume().await?;
                return self.park(containers).await;
            }
            self.execute(Command::RemoveAgent { name: self.name.clone() }).await?;
        }

        let refusals = engine.bring_back(&containers).await?;
        if let Err(error) = self.stacks.base.host.revoke(&self.name).await {
            tracing::warn!(stack = %self.name, %error, "unused grants are kept");
        }

        if refusals.is_empty() {
            return Ok(Some(self.undo_notice("adopted", reason, "Compose manages it, as before.")));
        }

        let detail = format!(
            "Its containers did not come back ({}). Run `docker compose up -d` in its folder.",
            refusals.join("; ")
        );
        Ok(Some(
            self.problem(format!("{} was not adopted: {reason}", self.name))
                .detail(detail),
        ))
    }

    /// Removes what a failed release has prepared for Compose: the placeholder containers, and the
    /// new volumes unless they already hold the stack's data.
    async fn clean_up_release(&self, project: &str, new_volumes: &[String]) -> io::Result<()> {
        let engine = ComposeEngine::find().await?;
        let host = &self.stacks.base.host;

        self.enter(StackStep::Undoing);
        engine.remove_placeholders(project).await?;

        // Withdraw the stack's permission (its *grant*) for new volumes that it has not begun to
        // use. A volume that is still granted afterwards is part of the stack's data, and must
        // stay.
        if !new_volumes.is_empty() {
            host.revoke(&self.name).await?;
        }

        let grants = host.grants(&self.name);
        for volume in new_volumes {
            let is_granted = grants.iter().any(|grant| grant.volume.as_ref() == Some(volume));
            if !is_granted && let Err(error) = engine.remove_volume(volume).await {
                tracing::warn!(%volume, %error, "the volume of a failed release is kept");
            }
        }

        Ok(())
    }

    /// Starts the agent, if it is stopped.
    pub(crate) async fn resume(&self) -> io::Result<()> {
        if self.read(Node::agent).await?.is_some_and(|agent| !agent.should_run) {
            self.execute(Command::ResumeAgent { name: self.name.clone() }).await?;
        }
        Ok(())
    }

    /// Returns the problem that reports an undone operation. `state` says where the stack is now.
    fn undo_notice(&self, verb: &str, reason: &str, state: &str) -> ProblemView {
        let text = format!("{} was not {verb}: {}", self.name, reason.trim_end_matches('.'));
        self.problem(text).detail(state).quiet()
    }
}

/// Returns the result of the first start of an adopted stack; `None` while it is undecided.
fn start_result(agent: &AgentView) -> Option<Result<(), String>> {
    let failure = match &agent.last_exit {
        Some(exit) if !exit.reason.is_clean() => Some(&exit.reason),
        _ => None,
    };

    match (agent.phase, failure) {
        (Some(AgentPhase::Running), _) | (Some(AgentPhase::Finished), None) => Some(Ok(())),
        (Some(AgentPhase::Starting), _) if agent.restarts == 0 => None,
        (_, Some(reason)) => Some(Err(format!("it {reason}"))),
        _ if !agent.should_run => Some(Err("it was stopped".to_owned())),
        _ if agent.health == AgentHealth::Unhealthy => {
            let mut causes = agent.waiting.clone();
            if let Some(note) = &agent.health_note {
                causes.insert(0, format!("it {note}"));
            }
            Some(Err(causes.join(": ")))
        }
        _ => None,
    }
}
