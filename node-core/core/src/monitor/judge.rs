//! Detection of breaches on a node and its agents.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use covey_state::settings::Values;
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
    /// Current values to which the rules of users apply.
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
    pub ended: u64,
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
    /// Counts of calls, second by second.
    calls: VecDeque<(Instant, (u64, u64))>,
    /// Times of unexpected exits.
    ends: VecDeque<Instant>,
    ended: Option<u64>,
}

impl AlertEvaluator {
    /// Maximum number of retained exits of an agent. It exceeds every threshold.
    const MAX_ENDS: usize = 1_024;

    /// Creates a judge without history.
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
            let past = self.agents.entry(agent.name.clone()).or_default();
            past.note(now.at, agent);
            let subject = || Subject::Agent(agent.name.clone());
            readings.push((AlertRule::Mailbox, subject(), share(agent.mailbox)));
            readings.push((AlertRule::Errors, subject(), past.errors()));
            readings.push((AlertRule::Restarts, subject(), Some(past.ends())));
        }
        readings.extend_from_slice(&vitals.readings);
        // An exited agent may restart, so its exits continue to count. Its other history is
        // dropped.
        self.agents.retain(|name, past| {
            let here = past.calls.back().is_some_and(|(at, _)| *at == now.at);
            if !here {
                past.calls.clear();
                past.forget(now.at);
                readings.push((
                    AlertRule::Restarts,
                    Subject::Agent(name.clone()),
                    Some(past.ends()),
                ));
            }
            here || !past.ends.is_empty()
        });
        self.watch(now, readings, values)
    }

    fn watch(
        &mut self,
        now: Now,
        readings: Vec<(AlertRule, Subject, Option<f32>)>,
        values: &Values,
    ) -> Vec<Breach> {
        let mut readings: BTreeMap<(AlertRule, Subject), Option<f32>> =
            readings.into_iter().map(|(rule, of, value)| ((rule, of), value)).collect();
        // A subject that is gone counts as not measured.
        for key in self.watches.keys() {
            readings.entry(key.clone()).or_insert(None);
        }
        for ((rule, subject), value) in readings {
            let Some(band) = AlertThresholds::of(rule, values) else {
                self.watches.remove(&(rule, subject));
                continue;
            };
            self.evaluate(now, (rule, subject), value, &band);
        }
        self.watches.values().filter_map(|(_, breach)| breach.clone()).collect()
    }

    fn evaluate(
        &mut self,
        now: Now,
        key: (AlertRule, Subject),
        value: Option<f32>,
        band: &AlertThresholds,
    ) {
        let (mut watch, mut breach) = self.watches.remove(&key).unwrap_or_default();
        let raised = watch.judge(now.at, value, band);
        let (rule, subject) = key.clone();
        if !raised {
            breach = None;
        } else if breach.is_none() {
            let value = value.map_or(0, |value| rounded(value * f32::from(rule.steps())));
            breach = Some(Breach { rule, subject, since: now.wall, value });
        }
        // An inactive watch without measurements is dropped.
        if raised || value.is_some() {
            self.watches.insert(key, (watch, breach));
        }
    }
}

impl AgentHistory {
    fn note(&mut self, at: Instant, agent: &AgentVitals) {
        // A new instance counts from zero.
        if self.calls.back().is_some_and(|(_, (calls, _))| *calls > agent.calls.0) {
            self.calls.clear();
        }
        self.calls.push_back((at, agent.calls));
        while self.calls.front().is_some_and(|(from, _)| at.since(*from) > AlertRule::ERROR_WINDOW)
        {
            self.calls.pop_front();
        }
        let fresh = self.ended.map_or(0, |before| agent.ended.saturating_sub(before));
        self.ended = Some(agent.ended);
        let fresh = usize::try_from(fresh)
            .unwrap_or(AlertEvaluator::MAX_ENDS)
            .min(AlertEvaluator::MAX_ENDS);
        self.ends.extend(std::iter::repeat_n(at, fresh));
        self.forget(at);
    }

    fn forget(&mut self, at: Instant) {
        let old = |then: &Instant, window: Duration| at.since(*then) > window;
        while self.ends.len() > AlertEvaluator::MAX_ENDS
            || self.ends.front().is_some_and(|then| old(then, AlertRule::RESTART_WINDOW))
        {
            self.ends.pop_front();
        }
    }

    /// Returns the percentage of failed calls in the last minute; `None` for too few calls.
    fn errors(&self) -> Option<f32> {
        let (_, first) = self.calls.front()?;
        let (_, last) = self.calls.back()?;
        let calls = last.0.saturating_sub(first.0);
        let failed = last.1.saturating_sub(first.1);
        if calls < AlertRule::MIN_CALLS { None } else { share64(failed, calls) }
    }

    fn ends(&self) -> f32 {
        u16::try_from(self.ends.len()).map_or(f32::INFINITY, f32::from)
    }
}

fn share((part, all): (u32, u32)) -> Option<f32> {
    share64(part.into(), all.into())
}

#[expect(clippy::cast_precision_loss, reason = "a share needs no more than seven digits")]
fn share64(part: u64, all: u64) -> Option<f32> {
    (all > 0).then(|| part as f32 / all as f32 * 100.0)
}

#[expect(clippy::cast_possible_truncation, reason = "whole units of what is shown")]
fn rounded(value: f32) -> i64 {
    value.round() as i64
}
