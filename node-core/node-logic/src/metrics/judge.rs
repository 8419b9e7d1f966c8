//! Detection of breaches on a node and its agents.
//!
//! Once a second, the node's measurements are turned into *readings*: one value for each alert rule
//! and subject. A *watch* follows each reading over time, and a *breach* lasts for as long as its
//! watch is raised. The `problems` module turns breaches into problems that people see.

use std::collections::{BTreeMap, VecDeque};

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
    /// CPU usage of everything but jobs, in percent of all CPUs.
    pub cpu: Option<f32>,
    /// Memory usage in percent.
    pub memory: Option<f32>,
    /// Usage of the disk that holds the node's data folder, in percent.
    pub disk: Option<f32>,
    /// How far the other members' clocks are ahead of this node's, in milliseconds.
    pub clock_offset: Option<f32>,
    pub agents: Vec<AgentVitals>,
    /// Readings of user-defined rules and of failed requests.
    pub readings: Vec<AlertReading>,
}

/// Current value of what an alert rule watches, for one subject.
#[derive(Clone, Debug, PartialEq)]
pub struct AlertReading {
    pub rule: AlertRule,
    pub subject: Subject,
    /// `None` if there is no measurement.
    pub value: Option<f32>,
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
    watches: BTreeMap<WatchKey, WatchState>,
    agents: BTreeMap<Name, AgentHistory>,
}

/// Rule, and the node or agent to which it is applied.
type WatchKey = (AlertRule, Subject);

/// Watch of one reading, with its breach while it is raised.
#[derive(Clone, Debug, Default)]
struct WatchState {
    watch: Watch,
    breach: Option<Breach>,
}

/// Values of one second; `None` where the measurement failed.
#[derive(Default)]
struct Readings {
    by_key: BTreeMap<WatchKey, Option<f32>>,
}

/// Recent history of an agent.
#[derive(Clone, Debug, Default)]
struct AgentHistory {
    /// Call counters within the error window, sampled every second, oldest first.
    calls: VecDeque<CallSample>,
    /// Times of unexpected exits.
    exits: VecDeque<Instant>,
    /// Cumulative number of unexpected exits at the previous sample.
    previous_crashes: Option<u64>,
}

/// Numbers of calls since the start of an instance.
#[derive(Clone, Copy, Debug)]
struct CallSample {
    at: Instant,
    total: u64,
    failed: u64,
}

impl AlertEvaluator {
    /// Maximum number of retained exits of an agent. It exceeds every threshold.
    const MAX_EXITS: usize = 1_024;

    /// Creates an evaluator without history.
    #[must_use]
    pub fn new(me: NodeId) -> Self {
        Self { me, watches: BTreeMap::new(), agents: BTreeMap::new() }
    }

    /// Evaluates the measurements of one second, and returns the current breaches.
    pub fn judge(&mut self, now: Now, vitals: &Vitals, settings: &Values) -> Vec<Breach> {
        let mut readings = Readings::default();

        let node = Subject::Node(self.me);
        readings.add(AlertRule::Cpu, &node, vitals.cpu);
        readings.add(AlertRule::Memory, &node, vitals.memory);
        readings.add(AlertRule::Disk, &node, vitals.disk);
        readings.add(AlertRule::ClockSkew, &node, vitals.clock_offset.map(f32::abs));

        for agent in &vitals.agents {
            let history = self.agents.entry(agent.name.clone()).or_default();
            history.record(now.at, agent);

            let subject = Subject::Agent(agent.name.clone());
            let (waiting, capacity) = agent.mailbox;
            readings.add(AlertRule::Mailbox, &subject, percent(waiting.into(), capacity.into()));
            readings.add(AlertRule::Errors, &subject, history.error_percent());
            readings.add(AlertRule::Restarts, &subject, Some(history.exit_count()));
        }

        for AlertReading { rule, subject, value } in &vitals.readings {
            readings.add(*rule, subject, *value);
        }

        self.add_exited_agents(now.at, &mut readings);
        self.evaluate_all(now, readings, settings)
    }

    /// Adds the readings of the agents that were not measured this time. Such an agent may restart,
    /// so its exits continue to count until they expire. Its other history is dropped.
    fn add_exited_agents(&mut self, now: Instant, readings: &mut Readings) {
        self.agents.retain(|name, history| {
            let is_measured = history.calls.back().is_some_and(|sample| sample.at == now);
            if is_measured {
                return true;
            }

            history.calls.clear();
            history.expire_exits(now);

            let subject = Subject::Agent(name.clone());
            readings.add(AlertRule::Restarts, &subject, Some(history.exit_count()));
            !history.exits.is_empty()
        });
    }

    /// Passes each reading to its watch, and returns the current breaches.
    fn evaluate_all(&mut self, now: Now, mut readings: Readings, settings: &Values) -> Vec<Breach> {
        // A watch whose agent is gone has no reading. Give it an empty one, so that it can clear.
        for key in self.watches.keys() {
            readings.by_key.entry(key.clone()).or_insert(None);
        }

        for ((rule, subject), value) in readings.by_key {
            if let Some(thresholds) = AlertThresholds::of(rule, settings) {
                self.evaluate(now, &(rule, subject), value, &thresholds);
            } else {
                // The settings disable this rule.
                self.watches.remove(&(rule, subject));
            }
        }

        self.watches
            .values()
            .filter_map(|state| state.breach.clone())
            .collect()
    }

    /// Updates one watch. A breach keeps the time and the value with which it began.
    fn evaluate(
        &mut self,
        now: Now,
        key: &WatchKey,
        value: Option<f32>,
        thresholds: &AlertThresholds,
    ) {
        let state = self.watches.entry(key.clone()).or_default();

        let is_raised = state.watch.judge(now.at, value, thresholds);
        if !is_raised {
            state.breach = None;
        } else if state.breach.is_none() {
            let (rule, subject) = key.clone();
            let scaled = value.map_or(0, |value| rounded(value * f32::from(rule.scale_factor())));
            state.breach = Some(Breach { rule, subject, since: now.wall, value: scaled });
        }

        // An inactive watch without measurements is dropped.
        if !is_raised && value.is_none() {
            self.watches.remove(key);
        }
    }
}

impl AgentHistory {
    /// Adds the measurements of one second, and drops those that have become too old.
    fn record(&mut self, at: Instant, agent: &AgentVitals) {
        let (total, failed) = agent.calls;

        // A new instance counts from zero.
        if self.calls.back().is_some_and(|last| last.total > total) {
            self.calls.clear();
        }

        self.calls.push_back(CallSample { at, total, failed });
        while let Some(oldest) = self.calls.front()
            && at.since(oldest.at) > AlertRule::ERROR_WINDOW
        {
            self.calls.pop_front();
        }

        // Exits before the first sample have no known time, so they do not count.
        if let Some(previous) = self.previous_crashes {
            let new_exits =
                usize::try_from(agent.crashes.saturating_sub(previous)).unwrap_or(usize::MAX);
            self.exits
                .extend(std::iter::repeat_n(at, new_exits.min(AlertEvaluator::MAX_EXITS)));
        }
        self.previous_crashes = Some(agent.crashes);
        self.expire_exits(at);
    }

    /// Drops the exits that are older than the restart window, or exceed `MAX_EXITS`.
    fn expire_exits(&mut self, at: Instant) {
        while let Some(&oldest) = self.exits.front() {
            let is_expired = at.since(oldest) > AlertRule::RESTART_WINDOW;
            if !is_expired && self.exits.len() <= AlertEvaluator::MAX_EXITS {
                break;
            }
            self.exits.pop_front();
        }
    }

    /// Returns the percentage of failed calls in the last minute; `None` for too few calls.
    fn error_percent(&self) -> Option<f32> {
        let first = self.calls.front()?;
        let last = self.calls.back()?;

        let calls = last.total.saturating_sub(first.total);
        let failed = last.failed.saturating_sub(first.failed);
        if calls < AlertRule::MIN_CALLS {
            None
        } else {
            percent(failed, calls)
        }
    }

    fn exit_count(&self) -> f32 {
        u16::try_from(self.exits.len()).map_or(f32::INFINITY, f32::from)
    }
}

impl Readings {
    /// Adds a value. If the rule and subject already have one, the higher value counts. For
    /// example, an agent has one error rate for its messages and another for its requests.
    fn add(&mut self, rule: AlertRule, subject: &Subject, value: Option<f32>) {
        let highest = self.by_key.entry((rule, subject.clone())).or_default();
        if let Some(value) = value {
            *highest = Some(value.max(highest.unwrap_or(value)));
        }
    }
}

#[expect(clippy::cast_precision_loss, reason = "a percentage needs no more than seven digits")]
fn percent(part: u64, total: u64) -> Option<f32> {
    if total == 0 {
        None
    } else {
        Some(part as f32 / total as f32 * 100.0)
    }
}

#[expect(clippy::cast_possible_truncation, reason = "values are displayed in whole units")]
fn rounded(value: f32) -> i64 {
    value.round() as i64
}
