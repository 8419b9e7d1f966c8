//! Dismissal of problems by users.
//!
//! A dismissed problem stays in the list as a notice, and sends no notifications. The dismissal is
//! a shared value, so it applies on every node. It holds either forever, or only for the current
//! *episode*: this one occurrence of the problem, which is over when its alert ends.

use std::{collections::BTreeSet, sync::Arc};

use covey_types::{
    certificate::Role,
    event::{EventKind, Excerpt},
    ids::NodeId,
};

use super::alerts::DETECTION_TIME;
use crate::{
    node::Node,
    outbox::CommandError,
    problems::{ProblemCommand, ProblemKey, ProblemView, dismissals},
    records::{Dismissal, SharedKey, SharedValue},
};

impl Node {
    /// Applies a user's command to the open problems with this key.
    pub(in crate::node) fn on_problem_command(
        &mut self,
        actor: NodeId,
        key: &ProblemKey,
        command: ProblemCommand,
    ) -> Result<(), CommandError> {
        let mut problems = self.detected_problems(&self.nodes());
        problems.retain(|problem| problem.has_key(key));
        let worst = problems.first().ok_or(CommandError::NoProblem)?;

        let value = match command {
            ProblemCommand::Restore => SharedValue::Deleted,
            ProblemCommand::DismissAlways => {
                let mut topics: BTreeSet<u64> = problems.iter().map(ProblemView::topic).collect();
                if let Some(Dismissal::Always { topics: earlier }) = key.dismissal(&self.gossip) {
                    topics.extend(earlier);
                }
                SharedValue::Dismissal(Arc::new(Dismissal::Always {
                    topics: Vec::from_iter(topics),
                }))
            }
            ProblemCommand::Dismiss => {
                let episode = if worst.is_notice() {
                    None
                } else if let Some(alert) = key.active_alert(&self.gossip) {
                    Some(alert.episode)
                } else {
                    // A dismissal lasts as long as the alert. This problem is too new to have an
                    // alert, so raise it now.
                    Some(self.raise_alert(key, worst, &problems))
                };

                let fingerprints = problems.iter().map(ProblemView::fingerprint).collect();
                SharedValue::Dismissal(Arc::new(Dismissal::Once {
                    by: self.me,
                    episode,
                    fingerprints,
                }))
            }
        };
        self.out
            .write_shared(SharedKey::Dismissal(key.rule, key.subject.clone()), value);

        let subject = key.subject.clone();
        let text = Excerpt::new(&self.for_other_screens(worst).text);
        let event = if command == ProblemCommand::Restore {
            EventKind::ProblemRestored { subject, text }
        } else {
            EventKind::ProblemDismissed { subject, text }
        };
        self.out.event_by(actor, event);
        Ok(())
    }

    pub(super) fn is_dismissed(&self, problem: &ProblemView) -> bool {
        let Some(key) = problem.key() else { return false };

        match key.dismissal(&self.gossip) {
            None => false,
            Some(Dismissal::Always { topics }) => {
                problem.is_notice() || topics.contains(&problem.topic())
            }
            Some(Dismissal::Once { episode, fingerprints, .. }) => {
                let active = key.active_alert(&self.gossip).map(|alert| alert.episode);
                // A dismissed notice has no episode, because notices raise no alerts.
                let is_same_episode = episode.is_none() || *episode == active;
                is_same_episode && fingerprints.contains(&problem.fingerprint())
            }
        }
    }

    /// Deletes this node's dismissals of problems that have ended, so that a notice shows again
    /// when it recurs.
    pub(super) fn delete_spent_dismissals(&mut self, problems: &[ProblemView]) {
        if self.roster.role(self.me) < Some(Role::Admin) {
            return;
        }

        for (key, dismissal) in dismissals(&self.gossip) {
            let is_own = matches!(dismissal, Dismissal::Once { by, .. } if *by == self.me);
            if !is_own || key.active_alert(&self.gossip).is_some() {
                continue;
            }

            // Absence from the list is not enough: this node may just be unable to see the problem.
            let is_listed = problems.iter().any(|problem| problem.has_key(&key));
            let is_obsolete = !is_listed
                && self.problem_watch.would_see(&key, DETECTION_TIME, self.now.at)
                && self.ending(&key, problems).is_some();
            if is_obsolete {
                self.out.write_shared(
                    SharedKey::Dismissal(key.rule, key.subject),
                    SharedValue::Deleted,
                );
            }
        }
    }
}
