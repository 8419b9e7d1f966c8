//! Availability reports, for the panel and the command line.
//!
//! For each agent, a report has the total time in each state, the outages, and a *strip*: the
//! reported period divided into equal cells, which is drawn as a bar. The records are cleaned up
//! first, so that an ordinary start does not count as an outage, and outages that are moments apart
//! count as one.

use std::{collections::BTreeMap, time::Duration};

use covey_node_logic::node::{OutageCause, ServiceState};
use covey_types::{DurationExt as _, Name, NodeId, Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    history::{DAY_MS, Interval, NoteKind, Track, UptimeHistory},
    outages::{self, Outage},
};

/// Longest range of a report.
pub(crate) const MAX_SPAN: Duration = Duration::from_hours(30 * 24);
/// Cells of the strip on the page of an agent.
const DETAILED_CELLS: u64 = 60;
/// Cells of the strip in a list of agents.
const COMPACT_CELLS: u64 = 12;
/// Outages in a detailed report; more than a person reads.
const MAX_OUTAGES: usize = 200;
/// Time in which every connected node learns of a removal, and stops recording the agent.
const REMOVAL_DELAY: Duration = Duration::from_secs(2);
/// How long a starting agent may wait for a computer before the wait counts as an outage. Computers
/// that boot together find each other within this time.
const START_WAIT_MS: u64 = 60_000;
/// Shortest uptime that ends an outage. It exceeds the lag between the samples of two busy nodes.
const MIN_RECOVERY: Duration = Duration::from_secs(2);
/// How far the records may lag behind the clock before the gap counts as unknown time. Nothing is
/// recorded while a host is silent, so this covers the time that it takes to declare a host down.
const RECORDING_LAG: Duration = Duration::from_secs(10);

/// Availability of agents between two times.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AvailabilityReport {
    pub from: Wall,
    pub to: Wall,
    pub agents: Vec<AgentAvailability>,
}

/// Availability of an agent. A service with replicas is up while any replica is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AgentAvailability {
    pub name: Name,
    /// Time of the oldest record, where all totals begin at the earliest. `None` without records.
    pub since: Option<Wall>,
    /// Last 24 hours.
    pub day: AvailabilityTotals,
    /// Last 7 days.
    pub week: AvailabilityTotals,
    /// Last 30 days.
    pub month: AvailabilityTotals,
    /// Range of the report in equal parts, oldest first.
    pub strip: Vec<AvailabilityTotals>,
    /// Number of outages that reach into the range.
    pub outage_count: u32,
    /// Latest 200 of them, newest first; in a report on all agents, only the latest.
    pub outages: Vec<Outage>,
}

/// Time that an agent spent in each state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AvailabilityTotals {
    pub up_ms: u64,
    pub down_ms: u64,
    /// Time for which the agent was stopped on purpose, including the time it took to start again.
    pub stopped_ms: u64,
    /// Observed by no computer.
    pub unknown_ms: u64,
}

impl AvailabilityTotals {
    /// Returns `up / (up + down)` in hundredths of a percent, or `None` if both are zero. The
    /// result is rounded down, so that 100 % means no outage.
    #[must_use]
    pub fn basis_points(self) -> Option<u64> {
        self.up_ms
            .saturating_mul(10_000)
            .checked_div(self.up_ms.saturating_add(self.down_ms))
    }
}

/// The agents and the period that a report should cover.
#[derive(Debug)]
pub(crate) struct ReportScope {
    pub(crate) agents: Vec<ReportedAgent>,
    pub(crate) span: Duration,
    /// `true` for a fine strip and the list of outages.
    pub(crate) is_detailed: bool,
    pub(crate) node_names: BTreeMap<NodeId, String>,
}

#[derive(Debug)]
pub(crate) struct ReportedAgent {
    pub(crate) name: Name,
    /// Names of its replicas, under which events are recorded.
    pub(crate) instances: Vec<Name>,
    pub(crate) has_data: bool,
}

/// Records of an agent, without the records of removed agents that had the same name.
pub(super) struct Lifetime {
    pub(super) track: Track,
    /// Time of the oldest record.
    since: Option<Wall>,
    /// The time that the report treats as now: the end of the latest record if that is recent (see
    /// `RECORDING_LAG`), and otherwise the current time.
    pub(super) until: Wall,
}

/// Creates the report for the range that ends at `now`.
pub(super) fn create(
    history: &UptimeHistory,
    scope: &ReportScope,
    now: Wall,
) -> AvailabilityReport {
    let from = earlier_by(now, scope.span.saturating_millis());
    let cells = if scope.is_detailed {
        DETAILED_CELLS
    } else {
        COMPACT_CELLS
    };
    let max_outages = if scope.is_detailed { MAX_OUTAGES } else { 1 };

    let mut agents = Vec::new();
    for agent in &scope.agents {
        let lifetime = Lifetime::of(agent, history, now);
        let mut outages = outages::list(&lifetime, agent.has_data, &scope.node_names);
        outages.retain(|outage| outage.to > from);

        agents.push(AgentAvailability {
            name: agent.name.clone(),
            since: lifetime.since,
            day: lifetime.totals(earlier_by(now, DAY_MS), now),
            week: lifetime.totals(earlier_by(now, 7 * DAY_MS), now),
            month: lifetime.totals(earlier_by(now, 30 * DAY_MS), now),
            strip: lifetime.strip(from, now, cells),
            outage_count: u32::try_from(outages.len()).unwrap_or(u32::MAX),
            outages: outages.into_iter().rev().take(max_outages).collect(),
        });
    }

    AvailabilityReport { from, to: now, agents }
}

fn earlier_by(time: Wall, span_ms: u64) -> Wall {
    Wall(time.0.saturating_sub(span_ms))
}

impl Lifetime {
    /// Extracts the agent's records from `history`, and cleans them up for a report.
    fn of(agent: &ReportedAgent, history: &UptimeHistory, now: Wall) -> Self {
        let Track { intervals, mut notes } = history.track(&agent.name);

        // Records before the latest removal belong to a former agent with this name.
        let removal = notes
            .iter()
            .rfind(|note| note.kind == NoteKind::Removed && note.at <= now);
        let start = removal.map_or(Wall(0), |note| note.at + REMOVAL_DELAY);

        // Intervals are recorded for the service as a whole, but notes under each replica's name.
        for replica in agent.instances.iter().filter(|name| **name != agent.name) {
            notes.extend(history.track(replica).notes);
        }
        notes.retain(|note| note.at >= start);

        let clipped = intervals
            .iter()
            .map(|interval| interval.clipped(start, now))
            .filter(|interval| interval.length_ms() > 0)
            .collect();
        let intervals = without_plain_starts(&without_flicker(clipped));

        let since = intervals.first().map(|first| first.from);
        let until = match intervals.last() {
            Some(latest) if now.since(latest.to) < RECORDING_LAG => latest.to,
            _ => now,
        };
        Self { track: Track { intervals, notes }, since, until }
    }

    /// Divides a range into equal cells, and returns the totals of each cell.
    fn strip(&self, from: Wall, to: Wall, cells: u64) -> Vec<AvailabilityTotals> {
        let span_ms = to.0 - from.0;
        (0..cells)
            .map(|cell| {
                let start = Wall(from.0 + span_ms * cell / cells);
                let end = Wall(from.0 + span_ms * (cell + 1) / cells);
                self.totals(start, end)
            })
            .collect()
    }

    /// Sums up the time in each state between `from` and `to`.
    fn totals(&self, from: Wall, to: Wall) -> AvailabilityTotals {
        let mut totals = AvailabilityTotals::default();
        let Some(since) = self.since else { return totals };
        let from = from.max(since);
        let to = to.min(self.until);

        // All time is unknown, until an interval accounts for it.
        totals.unknown_ms = to.0.saturating_sub(from.0);

        let intervals = &self.track.intervals;
        let first = intervals.partition_point(|interval| interval.to <= from);
        for interval in intervals.iter().skip(first).take_while(|interval| interval.from < to) {
            let length_ms = interval.clipped(from, to).length_ms();
            totals.unknown_ms -= length_ms;
            match interval.observation.state {
                ServiceState::Up(_) => totals.up_ms += length_ms,
                ServiceState::Down(_) => totals.down_ms += length_ms,
                ServiceState::Stopped => totals.stopped_ms += length_ms,
            }
        }

        totals
    }
}

/// Joins outages between which the agent was up for less than [`MIN_RECOVERY`].
fn without_flicker(intervals: Vec<Interval>) -> Vec<Interval> {
    let mut kept: Vec<Interval> = Vec::new();
    for interval in intervals {
        // If an outage follows uptime, find the interval before that uptime. If that is a recent
        // outage too, extend it over the uptime.
        if is_down(&interval)
            && kept.last().is_some_and(is_up)
            && let Some(index) = kept.iter().rposition(|earlier| !is_up(earlier))
            && let Some(earlier) = kept.get_mut(index)
            && is_down(earlier)
            && interval.from.since(earlier.to) < MIN_RECOVERY
        {
            earlier.to = interval.from;
            kept.truncate(index + 1);
        }

        kept.push(interval);
    }

    kept
}

fn is_up(interval: &Interval) -> bool {
    matches!(interval.observation.state, ServiceState::Up(_))
}

fn is_down(interval: &Interval) -> bool {
    outages::cause_of(interval).is_some()
}

/// Keeps ordinary starts from counting as outages. A start that follows stopped or unknown time
/// becomes part of that time.
///
/// Such a start interrupts no service. After a restart of the node, the containers of a compose
/// stack have even kept running throughout.
fn without_plain_starts(intervals: &[Interval]) -> Vec<Interval> {
    let mut kept: Vec<Interval> = Vec::new();
    for run in outages::runs(intervals) {
        let (Some(first), Some(last)) = (run.first(), run.last()) else {
            continue;
        };
        let is_start = is_plain_start(run);

        let adjacent_before = kept.last_mut().filter(|before| before.to == first.from);
        match adjacent_before {
            // Leaving the run out makes its time unknown.
            None if is_start => {}
            Some(before) if is_start && before.observation.state == ServiceState::Stopped => {
                before.to = last.to;
            }
            _ => kept.extend_from_slice(run),
        }
    }

    kept
}

/// Returns `true` if `run` is a start with neither a fault nor a long wait.
fn is_plain_start(run: &[Interval]) -> bool {
    run.iter().all(|interval| match outages::cause_of(interval) {
        Some(OutageCause::Starting | OutageCause::Update) => true,
        Some(OutageCause::Waiting(_)) => interval.length_ms() <= START_WAIT_MS,
        _ => false,
    })
}
