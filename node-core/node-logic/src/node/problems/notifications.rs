//! Notifications about problems and questions, for *receivers* such as a webhook.
//!
//! There is no queue of messages. Instead, a shared value called a *receipt* records what a
//! receiver was last told about a problem, and a message is due if the problem's alert has changed
//! since. `covey-node` asks for the due messages, delivers them, and reports the outcome. Only one
//! member, the *steward* of alerts, sends; if it is lost, the next one continues from the receipts.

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
/// Number of consequences that a message quotes. More would not fit a phone's notification.
const MAX_QUOTED: usize = 3;

impl Node {
    /// Returns the next message for each receiver that lacks one, if this node is the sender.
    /// `questions` are the open questions to people.
    #[must_use]
    pub fn due_notifications(&self, questions: &[QuestionReceipt]) -> Vec<Notification> {
        let is_informed = self.has_caught_up() && !self.is_disconnected();
        if !is_informed || !self.problem_watch.may_send(self.now) || !self.is_alert_steward() {
            return Vec::new();
        }

        // The list of problems is computed only if some alert is unsent.
        let problems = LazyCell::new(|| self.detected_problems(&self.nodes()));
        let mut notifications = Vec::new();

        for target in self.settings.alert_targets.as_slice() {
            let failure = self.deliveries.failure(target);
            if failure.is_some_and(|failure| self.now.at < failure.retry_at) {
                continue;
            }

            let receiver = ReceiverId::from(target);
            let mut due = self.unsent_questions(receiver, questions);
            for (key, alert) in alerts(&self.gossip) {
                if is_unsent(alert, key.receipt(&self.gossip, receiver)) {
                    due.extend(self.content_for(target, key, alert, &problems));
                }
            }

            let content = if due.is_empty() {
                // A receiver that was out of reach is at least told that it has missed messages.
                let Some(failure) = failure else { continue };
                NotificationContent::Missed { since: failure.since }
            } else {
                // Try a different message after each failure. Otherwise, one message that the
                // receiver always rejects would block all the others.
                let attempts = failure.map_or(0, |failure| failure.attempts);
                let Ok(turn) = usize::try_from(attempts) else { continue };
                due.swap_remove(turn % due.len())
            };

            let sequence = self.deliveries.sequence(target);
            notifications.push(Notification { target: target.clone(), sequence, content });
        }

        notifications
    }

    /// Records the outcome of an attempt. A success becomes a receipt, so that no later sender
    /// repeats the message.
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
        let mut failures = Vec::new();
        for target in self.settings.alert_targets.as_slice() {
            if let Some(failure) = self.deliveries.failure(target)
                && failure.attempts >= FAILURES_FOR_PROBLEM
            {
                failures.push((target.label(), failure));
            }
        }
        let (first_label, first) = failures.first()?;

        let labels: Vec<&str> = failures.iter().map(|(label, _)| label.as_str()).collect();
        let text = format!("Notifications don't reach {}", labels.join(" and "));
        let detail = format!("This computer keeps trying {first_label}: {}.", first.reason);
        let subject = Subject::Cluster(self.cluster());
        let problem = ProblemView::new(ProblemKind::NotificationsFailing, subject, text);
        Some(
            problem
                .detail(detail)
                .since(first.since)
                .remedy(Remedy::check_notifications()),
        )
    }

    /// Builds the message for an alert; `None` if the current list of problems contradicts the
    /// alert.
    fn content_for(
        &self,
        target: &AlertTarget,
        key: ProblemKey,
        alert: &Alert,
        problems: &[ProblemView],
    ) -> Option<NotificationContent> {
        let episode = alert.episode;
        let open: Vec<&ProblemView> = problems
            .iter()
            .filter(|problem| !problem.is_notice() && problem.has_key(&key))
            .collect();

        if let AlertState::Ended { text, .. } = &alert.state {
            if !open.is_empty() {
                return None;
            }
            let current = self.ending(&key, problems)?;

            // A computer may have its own thresholds, which this node does not know. So if it
            // reported the problem itself, its description of the end is used.
            let is_self_reported = alert.reporter.is_some() && key.subject.node().is_some();
            let text = if is_self_reported { text.clone() } else { current };

            let notice = problems.iter().find(|problem| problem.has_key(&key));
            let next = notice.and_then(|notice| notice.next.as_ref());
            let mut sentences = vec![alert.detail.clone()];
            sentences.extend(next.map(|next| next.sentence(self.now.wall)));
            sentences.push(format!("The problem was: {}", alert.text));
            let detail = sentences.join(" ").trim_start().to_owned();
            return Some(NotificationContent::Ending { key, episode, text, detail });
        }

        // "Notifications are failing" goes only to receivers that work, and only while another one
        // still fails. If it reached the failing receiver, it would be untrue by then.
        if alert.kind == ProblemKind::NotificationsFailing
            && (self.deliveries.failure(target).is_some() || self.delivery_problem().is_none())
        {
            return None;
        }

        // Of several problems with this key, the one that began the episode is the news.
        let problem = open
            .into_iter()
            .filter(|problem| !self.is_dismissed(problem) && !problem.is_covered())
            .min_by_key(|problem| problem.text != alert.text)?;
        let incident = problem.clone().detail(self.incident_detail(&key, problem, problems));
        let problem = Box::new(self.for_other_screens(&incident));
        Some(NotificationContent::Problem { key, episode, problem })
    }

    /// Returns the detail of a problem with its next step and its consequences, because a message
    /// cannot be unfolded.
    fn incident_detail(
        &self,
        key: &ProblemKey,
        problem: &ProblemView,
        all: &[ProblemView],
    ) -> String {
        let mut sentences = vec![problem.detail.clone()];
        sentences.extend(problem.next.iter().map(|next| next.sentence(self.now.wall)));

        let mut others = all.iter().filter(|it| {
            let belongs = it.cause.as_ref() == Some(key) || it.has_key(key);
            belongs && !it.is_notice() && it.text != problem.text
        });
        sentences.extend(others.by_ref().take(MAX_QUOTED).map(|it| format!("{}.", it.text)));
        let rest = others.count();
        if rest > 0 {
            sentences.push(format!("Home shows {rest} more."));
        }

        sentences.retain(|sentence| !sentence.is_empty());
        sentences.join(" ")
    }

    /// Returns a message for each open question that a receiver has not been told about.
    fn unsent_questions(
        &self,
        receiver: ReceiverId,
        open: &[QuestionReceipt],
    ) -> Vec<NotificationContent> {
        let stored = self.gossip.shared().get(&SharedKey::QuestionReceipts(receiver));
        let (sent, unsent): (Vec<_>, Vec<_>) =
            open.iter().copied().partition(|question| match stored {
                Some(SharedValue::QuestionReceipts(receipts)) => receipts.contains(question),
                _ => false,
            });

        // Each message carries the full list of receipts to store once it is delivered. The list is
        // built from the open questions only, so it does not grow forever.
        let mut messages = Vec::new();
        for question in unsent {
            let receipts = sent.iter().copied().chain([question]).collect();
            messages.push(NotificationContent::Question { id: question.id, receipts });
        }
        messages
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
