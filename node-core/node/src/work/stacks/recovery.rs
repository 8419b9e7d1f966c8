//! The end of an operation, from its journal entry alone. The same steps follow a success, a failure
//! and a power loss, and each of them can be repeated.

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

/// Reason for an undo of which the node knows no other.
const INTERRUPTED: &str = "Covey was interrupted";
/// Time without an exit after which the services count as started, as in the trial of an update.
const STABLE_TIME: Duration = Duration::from_secs(5);
/// Number of such times in which a service may crash, as many do until their database is ready.
const STABILITY_ROUNDS: usize = 12;

/// Problem of an operation that was undone; `None` if the operation is complete.
type HandOverEnd = Option<ProblemView>;

impl StackOperation {
    /// Completes or undoes the operation, whose steps so far had the result `steps`.
    ///
    /// # Errors
    ///
    /// Sentences for people, which are also a problem. If work remains, the node retries it.
    pub(crate) async fn finish(self, steps: io::Result<()>) -> Result<(), String> {
        let cause = steps.err().map(|error| error.to_string());
        let outcome = Box::pin(self.follow_journal(cause)).await.unwrap_or_else(|error| {
            let text = format!("The hand-over of {} is unfinished: {error}", self.name);
            let advice = "Covey keeps trying. Don't use docker compose on this stack until then.";
            Some(self.problem(text).detail(advice))
        });

        let Some(problem) = outcome else {
            self.clear_failure();
            return Ok(());
        };
        let sentences = format!("{}. {}", problem.text, problem.detail);
        tracing::warn!(stack = %self.name, reason = %sentences, "hand-over has failed");
        self.set_failure(problem);
        Err(sentences)
    }

    async fn follow_journal(&self, cause: Option<String>) -> io::Result<HandOverEnd> {
        let journal = &self.stacks.journal;
        let Some(entry) = journal.read(&self.name).await? else {
            return Ok(
                cause.map(|cause| self.undone("handed over", &cause, "Nothing was changed."))
            );
        };
        let reason = cause.as_deref().unwrap_or(INTERRUPTED);

        let outcome = match entry {
            JournalEntry::Copy => {
                self.stacks.base.host.revoke(&self.name).await?;
                Some(self.undone("adopted", reason, "Its containers were not touched."))
            }
            JournalEntry::Switch(containers) => self.decide(containers, reason).await?,
            JournalEntry::Park(containers) => self.park(containers).await?,
            JournalEntry::Undo { containers, reason } => self.undo(containers, &reason).await?,
            JournalEntry::Release { .. } if self.read(Node::agent).await?.is_none() => None,
            JournalEntry::Release { project, new_volumes, was_running } => {
                self.take_back(&project, &new_volumes).await?;
                if was_running {
                    self.resume().await?;
                } else if self.read(Node::agent).await?.is_some_and(|agent| agent.should_run) {
                    // The move home has started it.
                    self.execute(Command::StopAgent { name: self.name.clone() }).await?;
                }
                Some(self.undone("released", reason, "It stays under Covey."))
            }
        };
        journal.remove(&self.name).await?;
        Ok(outcome)
    }

    /// Completes an adoption whose agent starts, and undoes any other.
    async fn decide(&self, containers: Vec<OldContainer>, reason: &str) -> io::Result<HandOverEnd> {
        // After a boot, a start that fails for want of the engine says nothing about the stack.
        ComposeEngine::find().await?;
        self.enter(StackStep::Starting);

        let verdict = |agent: Option<AgentView>| match agent {
            Some(agent) => start_result(&agent),
            None => Some(Err(reason.to_owned())),
        };
        // A crash loop would keep the stack down for its whole start timeout.
        let crashes = async {
            loop {
                if let Some(reason) = self.crashing_service().await {
                    break reason;
                }
            }
        };
        let result = tokio::select! {
            result = self.await_agent(verdict) => result?,
            reason = crashes => Some(Err(reason)),
        };

        let failure = match result {
            Some(Ok(())) => self.crashing_service().await,
            Some(Err(reason)) => Some(reason),
            None => Some("it did not start in time".to_owned()),
        };
        let Some(reason) = failure else { return self.park(containers).await };

        // The cause may be a full disk, which must not keep the stack down.
        let entry = JournalEntry::Undo { containers: containers.clone(), reason: reason.clone() };
        if let Err(error) = self.record(&entry).await {
            tracing::warn!(stack = %self.name, %error, "the undo is not in the journal");
        }
        self.undo(containers, &reason).await
    }

    /// Describes a service that keeps exiting; `None` once all have run for [`STABLE_TIME`]. A service
    /// without a health check counts as started before it can fail.
    async fn crashing_service(&self) -> Option<String> {
        let services = || self.stacks.base.host.services(&self.name);
        let mut failure = None;
        for _ in 0..STABILITY_ROUNDS {
            let before = services();
            sleep(STABLE_TIME).await;

            let after = services();
            if after.is_empty() {
                let agent = self.read(Node::agent).await.ok()??;
                return start_result(&agent)?.err();
            }
            let (name, _) = after.into_iter().find(|(name, status)| {
                status.phase == ServicePhase::BackingOff
                    || before.get(name).is_some_and(|before| before.restarts != status.restarts)
            })?;
            failure = Some(format!("the service {name} keeps crashing"));
        }
        failure
    }

    async fn park(&self, containers: Vec<OldContainer>) -> io::Result<HandOverEnd> {
        self.record(&JournalEntry::Park(containers.clone())).await?;
        self.enter(StackStep::Parking);
        ComposeEngine::find().await?.park(&containers).await?;
        Ok(None)
    }

    async fn undo(&self, containers: Vec<OldContainer>, reason: &str) -> io::Result<HandOverEnd> {
        let engine = ComposeEngine::find().await?;
        self.enter(StackStep::Undoing);
        self.stop_agent().await?;

        if self.read(Node::agent).await?.is_some() {
            // After a takeover, the folders on this computer are out of date.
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
            return Ok(Some(self.undone("adopted", reason, "It is under Compose as before.")));
        }

        let detail = format!(
            "Its containers did not come back ({}). Run `docker compose up -d` in its folder.",
            refusals.join("; ")
        );
        Ok(Some(self.problem(format!("{} was not adopted: {reason}", self.name)).detail(detail)))
    }

    /// Removes the placeholders of a release, and those of its volumes that hold no data yet.
    async fn take_back(&self, project: &str, new_volumes: &[String]) -> io::Result<()> {
        let (engine, host) = (ComposeEngine::find().await?, &self.stacks.base.host);
        self.enter(StackStep::Undoing);
        engine.remove_placeholders(project).await?;
        if !new_volumes.is_empty() {
            host.revoke(&self.name).await?;
        }

        let grants = host.grants(&self.name);
        for volume in new_volumes {
            if grants.iter().all(|grant| grant.volume.as_ref() != Some(volume))
                && let Err(error) = engine.remove_volume(volume).await
            {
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

    fn undone(&self, verb: &str, reason: &str, state: &str) -> ProblemView {
        let text = format!("{} was not {verb}: {}", self.name, reason.trim_end_matches('.'));
        self.problem(text).detail(state).quiet()
    }
}

/// Returns the result of the first start of an adopted stack; `None` while it is open.
fn start_result(agent: &AgentView) -> Option<Result<(), String>> {
    let failure = agent.last_exit.as_ref().map(|exit| &exit.reason).filter(|it| !it.is_clean());
    match (agent.phase, failure) {
        (Some(AgentPhase::Running), _) | (Some(AgentPhase::Finished), None) => Some(Ok(())),
        (Some(AgentPhase::Starting), _) if agent.restarts == 0 => None,
        (_, Some(reason)) => Some(Err(format!("it {reason}"))),
        _ if !agent.should_run => Some(Err("it was stopped".to_owned())),
        _ if agent.health == AgentHealth::Unhealthy => {
            let note = agent.health_note.iter().map(|note| format!("it {note}"));
            Some(Err(note.chain(agent.waiting.clone()).collect::<Vec<_>>().join(": ")))
        }
        _ => None,
    }
}
