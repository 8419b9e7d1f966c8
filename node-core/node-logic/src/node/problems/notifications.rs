//! Notifications as the difference between the present state and the receipts of a receiver.

use std::{cell::LazyCell, sync::Arc};

use covey_cluster_logic::settings::AlertTarget;
use covey_types::alert::Subject;

use crate::{
    node::Node,
    problems::{
        DeliveryOutcome, Notification, NotificationContent, ProblemKey, ProblemKind, ProblemView,
        Remedy, alerts,
    },
    records::{
        Alert, AlertState, ProblemReceipt, QuestionReceipt, ReceiverId, SharedKey, SharedValue,
    },
};

/// Number of failed attempts in a row that make a problem. One or two happen on any network.
const FAILURES_FOR_PROBLEM: u32 = 3;

impl Node {
    /// Returns the next message for each receiver that lacks one, if this node is the sender.
    /// `questions` are the open questions to people.
    #[must_use]
    pub fn due_notifications(&self, questions: &[QuestionReceipt]) -> Vec<Notification> {
        if !self.problem_watch.may_send(self.now) || !self.can_judge() || !self.is_alert_steward() {
            return Vec::new();
        }

        let problems = LazyCell::new(|| self.detected_problems(&self.nodes()));
        let next_for = |target: &AlertTarget| {
            let failure = self.deliveries.failure(target);
            if failure.is_some_and(|failure| self.now.at < failure.retry_at) {
                return None;
            }

            let receiver = ReceiverId::from(target);
            let mut due = self.unsent_questions(receiver, questions);
            for (key, alert) in alerts(&self.gossip) {
                if is_unsent(alert, key.receipt(&self.gossip, receiver)) {
                    due.extend(self.content_for(target, key, alert, &problems));
                }
            }

            // Attempts take turns, so that a message that the receiver refuses holds up no other.
            let attempts = usize::try_from(failure.map_or(0, |failure| failure.attempts)).ok()?;
            let content = match attempts.checked_rem(due.len()) {
                Some(turn) => due.swap_remove(turn),
                None => NotificationContent::Missed { since: failure?.since },
            };
            let sequence = self.deliveries.sequence(target);
            Some(Notification { target: target.clone(), sequence, content })
        };
        self.settings.alert_targets.as_slice().iter().filter_map(next_for).collect()
    }

    /// Records the outcome of an attempt; a success as a shared value, for later senders.
    pub(in crate::node) fn on_notified(&mut self, outcome: DeliveryOutcome) {
        let receiver = ReceiverId::from(&outcome.notification.target);
        let has_failed = outcome.error.is_some();
        self.deliveries.record(self.now, receiver, outcome.error);
        if has_failed {
            return;
        }

        let is_ending = matches!(outcome.notification.content, NotificationContent::Ending { .. });
        match outcome.notification.content {
            NotificationContent::Problem { key, episode, .. }
            | NotificationContent::Ending { key, episode, .. } => self.out.write_shared(
                SharedKey::ProblemReceipt(receiver, key.rule, key.subject),
                SharedValue::ProblemReceipt(ProblemReceipt { episode, is_ending }),
            ),
            NotificationContent::Question { receipts, .. } => self.out.write_shared(
                SharedKey::QuestionReceipts(receiver),
                SharedValue::QuestionReceipts(Arc::new(receipts)),
            ),
            NotificationContent::Missed { .. } => {}
        }
    }

    /// Returns one problem for all receivers to which this node cannot deliver.
    pub(super) fn delivery_problem(&self) -> Option<ProblemView> {
        let targets = self.settings.alert_targets.as_slice().iter();
        let failures: Vec<_> = targets
            .filter_map(|target| Some((target.label(), self.deliveries.failure(target)?)))
            .filter(|(_, failure)| failure.attempts >= FAILURES_FOR_PROBLEM)
            .collect();
        let (first_label, first) = failures.first()?;

        let labels: Vec<&str> = failures.iter().map(|(label, _)| label.as_str()).collect();
        let text = format!("Notifications don't reach {}", labels.join(" and "));
        let detail = format!("This computer keeps trying {first_label}: {}.", first.reason);
        let subject = Subject::Cluster(self.cluster());
        let problem = ProblemView::new(ProblemKind::NotificationsFailing, subject, text);
        Some(problem.detail(detail).since(first.since).remedy(Remedy::check_notifications()))
    }

    /// Words the state of an alert; `None` if the list of problems does not confirm that state.
    fn content_for(
        &self,
        target: &AlertTarget,
        key: ProblemKey,
        alert: &Alert,
        problems: &[ProblemView],
    ) -> Option<NotificationContent> {
        let episode = alert.episode;
        let mut open =
            problems.iter().filter(|it| !it.is_notice() && it.key().as_ref() == Some(&key));

        if let AlertState::Ended { text, .. } = &alert.state {
            let current = self.ending(&key, problems).filter(|_| open.next().is_none())?;
            // The thresholds of a computer are its own settings.
            let is_of_reporter = alert.reporter.is_some() && key.subject.node().is_some();
            let text = if is_of_reporter { text.clone() } else { current };
            return Some(NotificationContent::Ending {
                key,
                episode,
                text,
                was: alert.text.clone(),
            });
        }

        // The arrival of this message must not disprove it.
        if alert.kind == ProblemKind::NotificationsFailing
            && (self.deliveries.failure(target).is_some() || self.delivery_problem().is_none())
        {
            return None;
        }

        let problem = open.find(|it| !self.is_dismissed(it) && !self.is_consequence(it))?;
        let problem = Box::new(self.for_other_screens(problem));
        Some(NotificationContent::Problem { key, episode, problem })
    }

    fn unsent_questions(
        &self,
        receiver: ReceiverId,
        open: &[QuestionReceipt],
    ) -> Vec<NotificationContent> {
        let stored = self.gossip.shared().get(&SharedKey::QuestionReceipts(receiver));
        let is_sent = |question: &QuestionReceipt| matches!(stored, Some(SharedValue::QuestionReceipts(sent)) if sent.contains(question));
        let (sent, unsent): (Vec<_>, Vec<_>) = open.iter().copied().partition(is_sent);

        let content = |question: QuestionReceipt| NotificationContent::Question {
            id: question.id,
            receipts: sent.iter().copied().chain([question]).collect(),
        };
        unsent.into_iter().map(content).collect()
    }
}

/// Returns `true` if a receiver with this receipt does not know the state of an alert. A receiver
/// that has missed the beginning is not told of the end.
fn is_unsent(alert: &Alert, receipt: Option<ProblemReceipt>) -> bool {
    match alert.state {
        AlertState::Open => {
            receipt != Some(ProblemReceipt { episode: alert.episode, is_ending: false })
        }
        AlertState::Pending => false,
        AlertState::Ended { .. } => receipt.is_some_and(|receipt| !receipt.is_ending),
    }
}
