//! Lasting problems as breaches, from which stewards raise alerts.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_state::{cluster_state::Voters, settings::Values};
use covey_types::{
    alert::{AlertRule, Subject},
    ids::ClusterId,
    time::{Instant, Now, Wall},
};

use super::ProblemView;
use crate::{
    monitor::{AlertThresholds, AlertView, Watch},
    records::Breach,
};

/// Hysteresis of problems: a breach begins once a problem has been open for `alerts.after`, and ends
/// once the problem has been gone for `alerts.clear_after`.
#[derive(Debug, Default)]
pub struct ProblemWatch {
    /// Watches by rule and subject, each with the start of its breach.
    watches: BTreeMap<(AlertRule, Subject), (Watch, Option<Wall>)>,
    /// Time of the latest evaluation.
    evaluated_at: Option<Instant>,
    /// Start of the time without a reachable majority of the voters.
    quorum_lost_since: Option<Wall>,
}

impl ProblemWatch {
    /// Interval between evaluations, each of which visits every agent. It is a tenth of the default
    /// of `alerts.after`.
    const EVALUATION_INTERVAL: Duration = Duration::from_secs(3);

    /// Returns `true` if the next evaluation is due.
    #[must_use]
    pub fn is_due(&self, now: Instant) -> bool {
        self.evaluated_at.is_none_or(|last| now.since(last) >= Self::EVALUATION_INTERVAL)
    }

    /// Evaluates the open problems. The first evaluation adopts the active alerts, so that the restart
    /// of a node neither ends nor repeats a notification.
    pub fn evaluate(
        &mut self,
        now: Now,
        problems: &[ProblemView],
        alerts: &[AlertView],
        values: &Values,
    ) {
        let open_problems: BTreeSet<(AlertRule, Subject)> = problems
            .iter()
            .filter(|problem| !problem.is_notice())
            .filter_map(|problem| Some((problem.kind.rule()?, problem.subject.clone())))
            .filter(|(rule, _)| is_watched(*rule, values))
            .collect();
        if self.evaluated_at.replace(now.at).is_none() {
            for alert in alerts.iter().filter(|alert| alert.cleared.is_none()) {
                let key = (alert.rule, alert.subject.clone());
                if open_problems.contains(&key) || matches!(alert.rule, AlertRule::Problem(_)) {
                    self.watches.insert(key, (Watch::RAISED, Some(alert.raised)));
                }
            }
        }
        for key in &open_problems {
            self.watches.entry(key.clone()).or_default();
        }
        let thresholds = AlertThresholds::of_problems(values);
        self.watches.retain(|key, (watch, since)| {
            let is_open = open_problems.contains(key);
            let is_raised = watch.judge(now.at, is_open.then_some(1.0), &thresholds);
            *since = is_raised.then(|| since.unwrap_or(now.wall));
            is_raised || is_open
        });
    }

    /// Returns the breach of a lost majority, which begins and ends without delay.
    pub fn quorum(&mut self, now: Now, voters: Voters, cluster: ClusterId) -> Option<Breach> {
        self.quorum_lost_since =
            voters.is_lost().then(|| self.quorum_lost_since.unwrap_or(now.wall));
        let rule = AlertRule::NoQuorum;
        let subject = Subject::Cluster(cluster);
        Some(Breach { rule, subject, since: self.quorum_lost_since?, value: voters.have.into() })
    }

    /// Returns the breaches of lasting problems.
    pub fn breaches(&self) -> impl Iterator<Item = Breach> {
        self.watches.iter().filter_map(|((rule, subject), (_, since))| {
            let rule = *rule;
            let subject = subject.clone();
            let value = Breach::UNMEASURED;
            Some(Breach { rule, subject, since: (*since)?, value })
        })
    }
}

/// Returns `true` if the alerts of `rule` are raised through this watch.
///
/// That excludes rules that a setting switches off, and the rules for lost nodes and majorities,
/// whose alerts have shorter delays.
fn is_watched(rule: AlertRule, values: &Values) -> bool {
    matches!(rule, AlertRule::Problem(_)) || AlertThresholds::of(rule, values).is_some()
}
