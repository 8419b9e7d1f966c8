//! Detection of breaches on a node and its agents.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use covey_cluster_logic::settings::Values;
use covey_types::{
    alert::{AlertRule, Subject},
    ids::{Name, NodeId},
    time::{Instant, Now},
};

use super::{AlertThresholds, Watch};
use crate::records::Breach;

/// Measurements of a node and its agents in one second; `None` if a measurement failed.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Vitals {
    /// CPU usage in percent of all CPUs.
    pub cpu: Option<f32>,
    /// Memory usage in percent.
    pub memory: Option<f32>,
    /// Usage of the volume of the data folder, in percent.
    pub disk: Option<f32>,
    /// Lead of the clocks of other members, in milliseconds.
    pub clock_offset: Option<f32>,
    pub agents: Vec<AgentVitals>,
    /// Current values for user-defined rules and of failed requests, each with its rule and subject.
    pub readings: Vec<(AlertRule, Subject, Option<f32>)>,
}

/// Measurements of an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgentVitals {
    pub name: Name,
    /// Number of waiting messages, and capacity of the mailbox.
    pub mailbox: (u32, u32),
    /// Number of calls since the start of the instance, and of failed calls.
    pub calls: (u64, u64),
    /// Number of unexpected exits since the start of the node.
    pub crashes: u64,
}

/// Evaluates the measurements of every second.
#[derive(Clone, Debug)]
pub struct AlertEvaluator {
    me: NodeId,
    watches: BTreeMap<(AlertRule, Subject), (Watch, Option<Breach>)>,
    agents: BTreeMap<Name, AgentHistory>,
}

/// Recent history of an agent.
#[derive(Clone, Debug, Default)]
struct AgentHistory {
    /// Cumulative numbers of all calls and of failed calls, sampled every second.
    calls: VecDeque<(Instant, (u64, u64))>,
    /// Times of unexpected exits.
    exits: VecDeque<Instant>,
    /// Cumulative number of unexpected exits at the previous sample.
    ended: Option<u64>,
}

impl AlertEvaluator {
    /// Maximum number of retained exits of an agent. It exceeds every threshold.
    const MAX_EXITS: usize = 1_024;

    /// Creates an evaluator without history.
    #[must_use]
    pub fn new(me: NodeId) -> Self {
        Self { me, watches: BTreeMap::new(), agents: BTreeMap::new() }
    }

    /// Returns the current breaches.
    pub fn judge(&mut self, now: Now, vitals: &Vitals, values: &Values) -> Vec<Breach> {
        let node = || Subject::Node(self.me);
        let mut readings = vec![
            (AlertRule::Cpu, node(), vitals.cpu),
            (AlertRule::Memory, node(), vitals.memory),
            (AlertRule::Disk, node(), vitals.disk),
            (AlertRule::ClockSkew, node(), vitals.clock_offset.map(f32::abs)),
        ];
        for agent in &vitals.agents {
            let history = self.agents.entry(agent.name.clone()).or_default();
            history.record(now.at, agent);
            let subject = || Subject::Agent(agent.name.clone());
            readings.push((AlertRule::Mailbox, subject(), percent(agent.mailbox)));
            readings.push((AlertRule::Errors, subject(), history.error_percent()));
            readings.push((AlertRule::Restarts, subject(), Some(history.exit_count())));
        }
        readings.extend_from_slice(&vitals.readings);
        // An exited agent may restart, so its exits continue to count. Its other history is
        // dropped.
        self.agents.retain(|name, history| {
            let is_measured = history.calls.back().is_some_and(|(at, _)| *at == now.at);
            if !is_measured {
                history.calls.clear();
                history.expire_exits(now.at);
                readings.push((
                    AlertRule::Restarts,
                    Subject::Agent(name.clone()),
                    Some(history.exit_count()),
                ));
            }
            is_measured || !history.exits.is_empty()
        });
        self.evaluate_all(now, readings, values)
    }

    /// Passes each reading to its watch, and returns the current breaches.
    fn evaluate_all(
        &mut self,
        now: Now,
        readings: Vec<(AlertRule, Subject, Option<f32>)>,
        values: &Values,
    ) -> Vec<Breach> {
        let mut readings = highest_readings(readings);
        // A subject that is gone counts as not measured.
        for key in self.watches.keys() {
            readings.entry(key.clone()).or_insert(None);
        }
        for ((rule, subject), value) in readings {
            let Some(thresholds) = AlertThresholds::of(rule, values) else {
                self.watches.remove(&(rule, subject));
                continue;
            };
            self.evaluate(now, (rule, subject), value, &thresholds);
        }
        self.watches.values().filter_map(|(_, breach)| breach.clone()).collect()
    }

    fn evaluate(
        &mut self,
        now: Now,
        key: (AlertRule, Subject),
        value: Option<f32>,
        thresholds: &AlertThresholds,
    ) {
        let (mut watch, mut breach) = self.watches.remove(&key).unwrap_or_default();
        let is_raised = watch.judge(now.at, value, thresholds);
        let (rule, subject) = key.clone();
        if !is_raised {
            breach = None;
        } else if breach.is_none() {
            let value = value.map_or(0, |value| rounded(value * f32::from(rule.scale_factor())));
            breach = Some(Breach { rule, subject, since: now.wall, value });
        }
        // An inactive watch without measurements is dropped.
        if is_raised || value.is_some() {
            self.watches.insert(key, (watch, breach));
        }
    }
}

impl AgentHistory {
    fn record(&mut self, at: Instant, agent: &AgentVitals) {
        // A new instance counts from zero.
        if self.calls.back().is_some_and(|(_, (calls, _))| *calls > agent.calls.0) {
            self.calls.clear();
        }
        self.calls.push_back((at, agent.calls));
        while self.calls.front().is_some_and(|(from, _)| at.since(*from) > AlertRule::ERROR_WINDOW)
        {
            self.calls.pop_front();
        }
        let new_exits =
            self.ended.map_or(0, |previous_total| agent.crashes.saturating_sub(previous_total));
        self.ended = Some(agent.crashes);
        let new_exits = usize::try_from(new_exits)
            .unwrap_or(AlertEvaluator::MAX_EXITS)
            .min(AlertEvaluator::MAX_EXITS);
        self.exits.extend(std::iter::repeat_n(at, new_exits));
        self.expire_exits(at);
    }

    /// Drops the exits that are older than the restart window, or exceed `MAX_EXITS`.
    fn expire_exits(&mut self, at: Instant) {
        let is_expired = |exited_at: &Instant, window: Duration| at.since(*exited_at) > window;
        while self.exits.len() > AlertEvaluator::MAX_EXITS
            || self
                .exits
                .front()
                .is_some_and(|exited_at| is_expired(exited_at, AlertRule::RESTART_WINDOW))
        {
            self.exits.pop_front();
        }
    }

    /// Returns the percentage of failed calls in the last minute; `None` for too few calls.
    fn error_percent(&self) -> Option<f32> {
        let (_, first) = self.calls.front()?;
        let (_, last) = self.calls.back()?;
        let calls = last.0.saturating_sub(first.0);
        let failed = last.1.saturating_sub(first.1);
        if calls < AlertRule::MIN_CALLS { None } else { percent_u64(failed, calls) }
    }

    fn exit_count(&self) -> f32 {
        u16::try_from(self.exits.len()).map_or(f32::INFINITY, f32::from)
    }
}

/// Returns the highest reading of each rule and subject. The messages and the requests of an agent
/// each have a share of errors.
fn highest_readings(
    readings: Vec<(AlertRule, Subject, Option<f32>)>,
) -> BTreeMap<(AlertRule, Subject), Option<f32>> {
    let mut highest = BTreeMap::<(AlertRule, Subject), Option<f32>>::new();
    for (rule, subject, value) in readings {
        let reading = highest.entry((rule, subject)).or_default();
        *reading = value.into_iter().chain(*reading).reduce(f32::max);
    }
    highest
}

fn percent((part, total): (u32, u32)) -> Option<f32> {
    percent_u64(part.into(), total.into())
}

#[expect(clippy::cast_precision_loss, reason = "a percentage needs no more than seven digits")]
fn percent_u64(part: u64, total: u64) -> Option<f32> {
    (total > 0).then(|| part as f32 / total as f32 * 100.0)
}

#[expect(clippy::cast_possible_truncation, reason = "values are displayed in whole units")]
fn rounded(value: f32) -> i64 {
    value.round() as i64
}
