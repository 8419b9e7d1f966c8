//! Completes or undoes the hand-over of a stack between Compose and Covey.
//!
//! An *adoption* moves a stack from Compose to Covey, where it runs as an agent. A *release* moves
//! it back. Both record how far they have come in a journal entry on disk.
//!
//! [`RecoveryProcedure`] decides from that entry what remains to be done. This module takes its
//! actions, each of which can safely be repeated.

use std::io;

use covey_import::ImportedAgent;
use covey_node_logic::{
    problems::ProblemView,
    procedures::{RecoveryAction, RecoveryProcedure, ReleaseEntry},
};
use covey_runner::{ComposeEngine, OldContainer};

use super::StackOperation;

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

    /// Does the work that the journal entry calls for. `cause` is the error of the earlier steps, if
    /// they failed. Returns the problem to report if the operation was undone.
    async fn follow_journal(&self, cause: Option<String>) -> io::Result<Option<ProblemView>> {
        let entry = self.stacks.journal.read(&self.name).await?;
        let mut recovery =
            RecoveryProcedure::new(self.name.clone(), entry, cause, ImportedAgent::START_TIMEOUT);

        while let Some(actions) = self.next_actions(&mut recovery).await? {
            for action in actions {
                self.take_action(&mut recovery, action).await?;
            }
        }

        Ok(recovery.into_problem())
    }

    async fn take_action(
        &self,
        recovery: &mut RecoveryProcedure<OldContainer>,
        action: RecoveryAction<OldContainer>,
    ) -> io::Result<()> {
        let name = &self.name;
        let host = &self.stacks.base.host;

        match action {
            RecoveryAction::Show(step) => self.enter(step),
            RecoveryAction::Record(entry) => self.record(&entry).await?,
            RecoveryAction::TryRecord(entry) => {
                if let Err(error) = self.record(&entry).await {
                    tracing::warn!(stack = %name, %error, "the undo is not in the journal");
                }
            }
            RecoveryAction::RemoveEntry => self.stacks.journal.remove(name).await?,
            RecoveryAction::Execute(command) => self.execute(*command).await?,
            RecoveryAction::CheckEngine => {
                ComposeEngine::find().await?;
            }
            RecoveryAction::ReadServices => recovery.report_services(host.services(name)),
            RecoveryAction::AwaitContainers => {
                self.await_containers().await?;
            }
            RecoveryAction::Park(containers) => {
                ComposeEngine::find().await?.park(&containers).await?;
            }
            RecoveryAction::BringBack(containers) => {
                let refusals = ComposeEngine::find().await?.bring_back(&containers).await?;
                recovery.report_refusals(&refusals);
            }
            RecoveryAction::Revoke => host.revoke(name).await?,
            RecoveryAction::TryRevoke => {
                if let Err(error) = host.revoke(name).await {
                    tracing::warn!(stack = %name, %error, "unused grants are kept");
                }
            }
            RecoveryAction::CleanUpRelease(entry) => self.clean_up_release(&entry).await?,
        }

        Ok(())
    }

    /// Removes what a failed release has prepared for Compose: the placeholder containers, and the
    /// new volumes unless they already hold the stack's data.
    async fn clean_up_release(&self, entry: &ReleaseEntry) -> io::Result<()> {
        let ReleaseEntry { project, new_volumes, .. } = entry;
        let engine = ComposeEngine::find().await?;
        let host = &self.stacks.base.host;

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
}
