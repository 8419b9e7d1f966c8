//! Alerts: the shared record of lasting problems, and of their ends.
//!
//! A problem that stays open for a while gets an alert, on which the notifications are based. Each
//! recurrence of the problem is a new *episode* of the same alert. One member, the *steward*,
//! writes the alerts of the problems that every node can derive. A node that alone sees a problem
//! writes the alert itself, as its *reporter*.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_types::{
    alert::{AlertRule, ProblemSeverity, Severity, Subject},
    certificate::Role,
    event::{EventKind, Excerpt},
    ids::NodeId,
    time::Now,
};

use super::data::name_of;
use crate::{
    metrics::AlertThresholds,
    node::{Node, NodeView},
    problems::{ProblemKey, ProblemKind, ProblemView, ProblemWatch, Remedy, alerts},
    records::{Alert, AlertState, Breach, PeerState, SharedKey, SharedValue},
    supervision::placement,
};

/// Longest time for which the alert about a lost member waits for its agents to fail over, so that
/// a single message can also say where they went. An agent with data moves after 30 s by default.
const FAILOVER_TIME: Duration = Duration::from_secs(50);
/// Time for which an update may wait without an alert. A slow start at night should wake nobody.
const SLOW_UPDATE_TIME: Duration = Duration::from_mins(2);
/// Time that a node needs after its start to detect all problems. The slowest checks run once a
/// minute.
pub(super) const DETECTION_TIME: Duration = Duration::from_secs(90);
/// Maximum length of an alert's text and of its detail, in characters. Together they fit into one
/// message of the push service ntfy.
const MAX_TEXT_CHARS: usize = 500;
/// Longest time for which the end of an outage waits to learn what was lost. A computer with a
/// wiped disk never tells.
const VERDICT_TIMEOUT: Duration = Duration::from_mins(2);
/// Number of occurrences that an alert remembers. No kind has half as many topics.
const MAX_OCCURRENCES: usize = 16;

impl Node {
    /// Stores the exceeded thresholds, which are reported once a second. Then raises and ends
    /// alerts so that they match the list of problems.
    pub(in crate::node) fn on_measured(&mut self, now: Now, breaches: Vec<Breach>) {
        self.breaches = breaches;

        if self.is_disconnected() {
            // Start all observations afresh once this node can judge again. Until then it sends no
            // notifications, so it keeps no failed deliveries either.
            self.problem_watch = ProblemWatch::default();
            self.deliveries.retain(&[]);
            return;
        }

        // An overloaded computer stalls every few seconds. If that restarted the observations, no
        // problem would last long enough for an alert. The watch itself notices a long pause.
        if !self.has_caught_up() || !self.problem_watch.is_due(now.at) {
            return;
        }

        // Only the steward sends notifications, so any other node forgets its failed deliveries.
        let is_steward = self.is_alert_steward();
        if is_steward {
            self.deliveries.retain(self.settings.alert_targets.as_slice());
        } else {
            self.deliveries.retain(&[]);
        }

        let problems = self.detected_problems(&self.nodes());
        let open = open_by_key(&problems);

        // A problem that has left the list counts as ended only if there is evidence of its end.
        let vanished = self.alerts_without_problem(&open);
        let mut endings = BTreeMap::new();
        for key in vanished.keys() {
            if let Some(text) = self.ending(key, &problems) {
                endings.insert(key, text);
            }
        }

        // Consequences are left out, so that their own delay starts only if they outlast their
        // cause.
        let causes: Vec<&ProblemKey> = open
            .iter()
            .filter(|(_, problem)| !problem.is_covered())
            .map(|(key, _)| key)
            .collect();
        self.problem_watch
            .observe(now, is_steward, causes.into_iter(), endings.keys().copied());
        self.note_resettled_agents(&problems);

        for (key, problem) in &open {
            self.on_open_problem(key, problem, &problems);
        }
        for (key, alert) in &vanished {
            self.on_vanished_problem(key, alert, endings.remove(key));
        }
        self.delete_spent_dismissals(&problems);
    }

    /// Returns the active alerts that this node may end, and whose problem is no longer `open`.
    fn alerts_without_problem(
        &self,
        open: &BTreeMap<ProblemKey, &ProblemView>,
    ) -> BTreeMap<ProblemKey, Alert> {
        alerts(&self.gossip)
            .filter(|(key, alert)| {
                alert.is_active() && !open.contains_key(key) && self.may_end_alert(alert)
            })
            .map(|(key, alert)| (key, alert.clone()))
            .collect()
    }

    /// Returns `false` while this node's view of the cluster is unreliable: it has not caught up
    /// yet, or it is the one that is disconnected. It would then wrongly report the others as lost.
    pub(in crate::node) fn can_judge(&self) -> bool {
        self.supervision.is_settled() && !self.is_disconnected()
    }

    /// Returns `true` if this node reaches no member, and its own network is probably to blame.
    pub(super) fn is_disconnected(&self) -> bool {
        let is_alone = self.present() == 1 && self.members().count() > 1;
        if !is_alone {
            return false;
        }

        // Away from home, without its router, or a laptop that has lost all members at once.
        self.is_away()
            || self.membership.has_lost_witness(self.now)
            || (self.is_portable() && self.local_view().is_isolated())
    }

    /// Returns `true` if this node is the steward of alerts and notifications.
    ///
    /// Admins come first, because they can read the credentials for sending notifications. Next,
    /// computers that stay at home are preferred. Ties are broken by a hash, so all nodes agree.
    pub(super) fn is_alert_steward(&self) -> bool {
        let mut by_rank: BTreeMap<_, Vec<NodeId>> = BTreeMap::new();
        for (node, role) in self.roster.iter() {
            if role >= Role::Worker && self.membership.is_present(node) {
                let is_admin = role == Role::Admin;
                let stays_at_home = !self.local_view().is_portable(node);
                by_rank.entry((is_admin, stays_at_home)).or_default().push(node);
            }
        }

        let Some((_, best_nodes)) = by_rank.pop_last() else {
            return false;
        };
        placement::steward("alerts", best_nodes) == Some(self.me)
    }

    /// Adds the lasting problems that only other members see.
    pub(super) fn add_reported_problems(
        &self,
        problems: &mut Vec<ProblemView>,
        nodes: &[NodeView],
    ) {
        for (key, alert) in alerts(&self.gossip) {
            let Some(reporter) = alert.reporter.filter(|node| *node != self.me) else {
                continue;
            };
            // If this node can reach the reporter, its report of being cut off is outdated.
            if !self.is_still_reported(alert) || alert.kind == ProblemKind::CutOff {
                continue;
            }

            let mut problem = ProblemView::new(alert.kind, key.subject.clone(), &alert.text)
                .detail(&alert.detail)
                .remedy(remote_remedy(alert.kind, &key.subject, reporter, nodes));
            problem.rule = Some(key.rule);
            problem.severity = alert.severity;
            problem.since = alert.since;

            let listed = problems
                .iter_mut()
                .find(|listed| listed.has_key(&key) && listed.severity <= alert.severity);
            match listed {
                // A member's report about itself says more than the summary that this node derived.
                Some(listed)
                    if key.subject == Subject::Node(reporter) && listed.kind == alert.kind =>
                {
                    *listed = problem.severity(listed.severity);
                }
                Some(_) => {}
                None => problems.push(problem),
            }
        }
    }

    /// Starts the next episode of a problem, and returns its number.
    pub(super) fn raise_alert(
        &mut self,
        key: &ProblemKey,
        problem: &ProblemView,
        all: &[ProblemView],
    ) -> u64 {
        let episode = key.alert(&self.gossip).map_or(1, |last| last.episode.wrapping_add(1));
        let alert = self.alert_for(key, problem, episode, all);
        let severity = match problem.severity {
            ProblemSeverity::Critical => Severity::Critical,
            ProblemSeverity::Warning | ProblemSeverity::Notice => Severity::Warning,
        };

        self.out.event(EventKind::ProblemOpened {
            rule: key.rule,
            subject: key.subject.clone(),
            severity,
            text: Excerpt::new(&alert.text),
            episode,
        });
        self.write_alert(key, alert);
        episode
    }

    /// Raises the alert of an open problem once it is due, and then keeps the alert up to date.
    fn on_open_problem(&mut self, key: &ProblemKey, problem: &ProblemView, all: &[ProblemView]) {
        let may_write =
            self.roster.role(self.me) >= Some(Role::Worker) || key.subject.node() == Some(self.me);
        let is_in_charge =
            may_write && (self.is_alert_steward() || self.is_seen_only_here(key, problem));

        let Some(stored) = key.active_alert(&self.gossip) else {
            if is_in_charge
                && let Some(delay) = self.alert_delay(key, problem, all)
                && self.problem_watch.is_open_for(key, delay, self.now.at)
            {
                self.raise_alert(key, problem, all);
            }
            return;
        };

        // A problem can get worse, or a second update can fail, while the alert is active. That is
        // a new episode, so that people are notified again.
        let is_own_report = stored.reporter == Some(self.me);
        let news = all.iter().find(|it| {
            it.has_key(key)
                && it.severity <= stored.severity
                && !it.is_covered()
                && !stored.occurrences.contains(&it.occurrence())
                && !self.is_dismissed(it)
        });
        if let Some(news) = news
            && (is_own_report || (is_in_charge && stored.reporter.is_none()))
        {
            self.raise_alert(key, news, all);
            return;
        }

        // A reporter keeps its own alert up to date, and takes over the steward's alert about it.
        // If the alert is pending or its reporter is offline, the node in charge writes it again,
        // because the problem is evidently still open.
        let knows_better = key.subject.node() == Some(self.me)
            && stored.reporter.is_none()
            && self.is_seen_only_here(key, problem);
        if is_own_report || knows_better || (is_in_charge && !self.is_still_reported(stored)) {
            let alert = Alert {
                raised: stored.raised,
                ..self.alert_for(key, problem, stored.episode, all)
            };
            self.write_alert(key, alert);
        }
    }

    /// Ends the alert of a problem that has left the list, or keeps it pending while the end is
    /// uncertain.
    fn on_vanished_problem(&mut self, key: &ProblemKey, alert: &Alert, ending: Option<String>) {
        let text = match ending {
            Some(text) if self.is_end_certain(key, alert) => text,
            _ => {
                self.write_alert(key, Alert { state: AlertState::Pending, ..alert.clone() });
                return;
            }
        };

        let verdict = match (key.rule, &key.subject) {
            (AlertRule::NodeLost, Subject::Node(node)) => self.loss_sentences(*node).join(" "),
            _ => String::new(),
        };
        let report = if verdict.is_empty() {
            text.clone()
        } else {
            format!("{text}. {verdict}")
        };

        self.out.event(EventKind::ProblemEnded {
            rule: key.rule,
            subject: key.subject.clone(),
            text: Excerpt::new(&report),
            episode: alert.episode,
        });
        let state = AlertState::Ended { at: self.now.wall, text };
        let detail = verdict.chars().take(MAX_TEXT_CHARS).collect();
        self.write_alert(key, Alert { detail, state, ..alert.clone() });
    }

    /// Returns how long a problem must last before it raises an alert; `None` if its rule is off.
    fn alert_delay(
        &self,
        key: &ProblemKey,
        problem: &ProblemView,
        all: &[ProblemView],
    ) -> Option<Duration> {
        if key.rule == AlertRule::NodeLost
            && let Subject::Node(node) = key.subject
            && self.membership.state(node) == PeerState::Down
        {
            let delay = self.settings.alert_node_lost;
            let is_failing_over = self.is_failing_over(node, all);
            return Some(if is_failing_over {
                delay.max(FAILOVER_TIME)
            } else {
                delay
            });
        }

        if key.rule == AlertRule::Restarts {
            let is_enabled = self.settings.alert_restarts > 0;
            return if is_enabled {
                Some(self.settings.alert_after)
            } else {
                None
            };
        }

        let has_deadline = problem.next.as_ref().is_some_and(|next| next.at.is_some());
        if problem.kind == ProblemKind::UpdateFailed && has_deadline {
            return Some(self.settings.alert_after.max(SLOW_UPDATE_TIME));
        }

        // Two kinds need no delay. A threshold is reported only after it has been exceeded for a
        // while, and the auction for a contested reservation could close during the delay.
        let is_due =
            matches!(problem.kind, ProblemKind::Threshold | ProblemKind::ReservationContested);
        Some(if is_due {
            Duration::ZERO
        } else {
            self.settings.alert_after
        })
    }

    /// Returns `true` if a problem has been gone for long enough, and this node would have noticed
    /// if it were still there.
    fn is_end_certain(&self, key: &ProblemKey, alert: &Alert) -> bool {
        if key.rule == AlertRule::NodeLost {
            return !key.subject.node().is_some_and(|node| self.awaits_loss_verdict(node))
                || self.problem_watch.is_ended_for(key, VERDICT_TIMEOUT, self.now.at);
        }

        let detection_time = match AlertThresholds::of(key.rule, &self.settings) {
            Some(thresholds) => DETECTION_TIME + thresholds.raise_after,
            None => DETECTION_TIME,
        };

        // The measurements clear a threshold only after the value has been normal for a while, so
        // there is no need to wait a second time.
        let is_breach = alert.kind == ProblemKind::Threshold && !key.rule.is_agent_outage();
        let has_lasted = is_breach
            || self
                .problem_watch
                .is_ended_for(key, self.settings.alert_clear_after, self.now.at);
        has_lasted && self.problem_watch.would_see(key, detection_time, self.now.at)
    }

    /// Returns `true` if this node decides about the end of an alert.
    fn may_end_alert(&self, alert: &Alert) -> bool {
        match alert.reporter {
            Some(reporter) if self.roster.role(reporter).is_some() => reporter == self.me,
            // The steward also inherits the alerts of a reporter that is no longer a member.
            _ => self.is_alert_steward(),
        }
    }

    /// Returns `true` if an alert is open, and its reporter, if it has one, is still online.
    fn is_still_reported(&self, alert: &Alert) -> bool {
        alert.state == AlertState::Open
            && alert.reporter.is_none_or(|node| self.membership.is_present(node))
    }

    /// Returns `true` if only this node can see a problem, and therefore has to report it.
    fn is_seen_only_here(&self, key: &ProblemKey, problem: &ProblemView) -> bool {
        matches!(problem.kind, ProblemKind::Threshold | ProblemKind::CutOff)
            || self.local_problems().iter().any(|local| local.has_key(key))
    }

    fn alert_for(
        &self,
        key: &ProblemKey,
        problem: &ProblemView,
        episode: u64,
        all: &[ProblemView],
    ) -> Alert {
        let earlier = key.active_alert(&self.gossip);
        let mut occurrences = earlier.map(|alert| alert.occurrences.clone()).unwrap_or_default();
        for open in all.iter().filter(|it| it.has_key(key)).take(MAX_OCCURRENCES) {
            if !occurrences.contains(&open.occurrence()) {
                occurrences.insert(0, open.occurrence());
            }
        }
        occurrences.truncate(MAX_OCCURRENCES);

        let reporter = if self.is_seen_only_here(key, problem) {
            Some(self.me)
        } else {
            None
        };
        let problem = self.for_other_screens(problem);

        Alert {
            episode,
            raised: self.now.wall,
            reporter,
            kind: problem.kind,
            severity: problem.severity,
            text: problem.text.chars().take(MAX_TEXT_CHARS).collect(),
            detail: problem.detail.chars().take(MAX_TEXT_CHARS).collect(),
            since: problem.since,
            state: AlertState::Open,
            occurrences,
        }
    }

    /// Rewords a problem for people who read it on another device, where "this computer" would be
    /// misleading and is replaced by this node's name.
    pub(super) fn for_other_screens(&self, problem: &ProblemView) -> ProblemView {
        if matches!(problem.kind, ProblemKind::CutOff | ProblemKind::NoQuorum) {
            return problem.clone().on_computer(&self.profile.name);
        }
        problem.clone()
    }

    /// Writes an alert, unless it is stored already in this form.
    fn write_alert(&mut self, key: &ProblemKey, alert: Alert) {
        if key.alert(&self.gossip) != Some(&alert) {
            let key = SharedKey::Alert(key.rule, key.subject.clone());
            self.out.write_shared(key, SharedValue::Alert(Arc::new(alert)));
        }
    }
}

/// Returns the first problem of each key, without notices.
pub(super) fn open_by_key(problems: &[ProblemView]) -> BTreeMap<ProblemKey, &ProblemView> {
    let mut open = BTreeMap::new();
    for problem in problems {
        if !problem.is_notice()
            && let Some(key) = problem.key()
        {
            open.entry(key).or_insert(problem);
        }
    }
    open
}

/// Returns the remedy for a problem of another node. The reporter's own remedies cannot be reused,
/// because they would act on this node.
fn remote_remedy(
    kind: ProblemKind,
    subject: &Subject,
    reporter: NodeId,
    nodes: &[NodeView],
) -> Remedy {
    match (kind, subject.agent()) {
        (ProblemKind::NotificationsFailing, _) => Remedy::check_notifications(),
        (ProblemKind::Threshold, Some(agent)) => Remedy::view_logs(agent),
        (ProblemKind::Threshold, None) => Remedy::view_load(),
        (_, Some(agent)) => Remedy::view_agent(agent),
        (_, None) => Remedy::view_node(reporter, &name_of(reporter, nodes)),
    }
}
