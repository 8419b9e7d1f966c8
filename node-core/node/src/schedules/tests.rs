//! Tests of planned times across daylight saving changes, against an independent calculation, and
//! of simulated stewards with wrong clocks.

use std::{collections::BTreeMap, iter::successors};

use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime};
use chrono_tz::Tz;
use covey_cluster_logic::{
    cluster_state::{ApplyResult, ClusterState, Proposal, ProposalEntry},
    schedules::{MissedRule, OverlapRule, Schedule, ScheduleCommand, SchedulePlan},
    tasks::{NewTask, TaskCommand},
};
use covey_simulator::rng::SimRng;
use covey_types::{Name, NodeId, Wall, job::JobSpec};

use super::{Calendar, Due};

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;
/// Start of 2026, in milliseconds since 1970.
const YEAR_START_MS: u64 = 1_767_225_600_000;
/// Zones whose clocks change by an hour or by half of one, at night or at midnight.
const ZONES: [&str; 5] = [
    "Europe/Berlin",
    "America/New_York",
    "Australia/Lord_Howe",
    "America/Santiago",
    "Pacific/Chatham",
];
/// Days around a change that the tests cover.
const DAYS: u64 = 8;
/// Hours of the day that a change of the clock omits or repeats, and their neighbours.
const HOURS: [u32; 5] = [0, 1, 2, 3, 23];

#[test]
fn time_of_day_runs_once_a_day_over_both_changes_of_the_clock() {
    let changes = clock_changes();
    assert_eq!(changes.len(), 2 * ZONES.len());
    for change in changes {
        let times = HOURS
            .into_iter()
            .flat_map(|hour| [0, 15, 30, 45].map(|minute| (hour, minute)));
        for (hour, minute) in times {
            let (time, calendar) = change.daily(hour, minute);
            for days in change.planned(time).windows(2) {
                let neighbours = (calendar.next(days[0]), calendar.previous(days[1], false));
                assert_eq!(neighbours, (Ok(days[1]), Some(days[0])), "{time} {}", change.zone);
            }
        }
    }
}

#[test]
fn interval_follows_the_clock() {
    for change in clock_changes()
        .into_iter()
        .filter(|change| change.zone == "Europe/Berlin")
    {
        let half_hours = Calendar::new("*/30 * * * *", change.zone).unwrap();
        let until = |time: &Wall| time.0 <= change.start + 3 * DAY_MS;
        let runs = successors(Some(Wall(change.start)), |time| half_hours.next(*time).ok());

        assert_eq!(runs.take_while(until).count(), 3 * 48 + 1);
    }
}

#[test]
fn both_day_fields_must_match_if_one_begins_with_a_star() {
    let first_day = |line| {
        let next = Calendar::new(line, "UTC").unwrap().next(Wall(YEAR_START_MS)).unwrap();
        1 + (next.0 - YEAR_START_MS) / DAY_MS
    };

    // The Mondays of January 2026 are the 5th, 12th, 19th and 26th.
    assert_eq!(first_day("0 0 */2 * 1"), 5);
    assert_eq!(first_day("0 0 0 */2 * 1"), 5);
    assert_eq!(first_day("0 0 15 * */3"), 31 + 15, "the 15th of February is a Sunday");
    assert_eq!(first_day("0 0 3 * 1"), 3);
}

#[test]
fn missed_runs_lead_to_one_run_or_none() {
    let nightly = Calendar::new("0 2 * * *", "UTC").unwrap();
    let night = |day: u64| Wall(YEAR_START_MS + day * DAY_MS + 2 * HOUR_MS);
    let morning = Wall(night(4).0 + 6 * HOUR_MS);
    let due = |rule, last, now| nightly.due(rule, last, now).unwrap();

    let missed = |planned, count| Due::Missed { planned, count };
    assert_eq!(due(MissedRule::Run, night(1), morning), missed(night(3), 2));
    assert_eq!(due(MissedRule::Run, night(3), morning), Due::Run(night(4)));
    assert_eq!(due(MissedRule::Skip, night(1), morning), missed(night(4), 3));
    assert_eq!(due(MissedRule::Skip, night(3), Wall(night(4).0 + 5_000)), Due::Run(night(4)));
    // The clock was set back.
    assert_eq!(due(MissedRule::Run, night(4), night(1)), Due::Later(night(5)));
}

#[test]
fn invalid_lines_and_zones_are_refused_with_an_example() {
    for (line, zone) in [("61 * * * *", "UTC"), ("0 2 * *", "UTC"), ("0 2 * * *", "Berlin")] {
        let message = Calendar::new(line, zone).unwrap_err().to_string();
        assert!(message.contains("such as") || message.contains("examples"), "{message}");
    }
    assert!(
        Calendar::new("0 0 30 2 *", "UTC")
            .unwrap()
            .next(Wall(YEAR_START_MS))
            .is_err()
    );
}

/// Each steward may lag behind the log, and has its own skewed clock. At times, none of them acts
/// for up to two days.
#[test]
fn each_planned_time_is_decided_once_for_every_seed() {
    let changes = clock_changes();
    let mut missed = 0;
    let mut rejected = 0;
    for seed in 1..=1_000 {
        let mut rng = SimRng::new(seed, 0);
        let change = &changes[rng.index(changes.len())];
        let (time, calendar) = change.daily(HOURS[rng.index(HOURS.len())], 30);
        let rule = if rng.chance(500) {
            MissedRule::Run
        } else {
            MissedRule::Skip
        };
        let mut log = ScheduleLog::new(change.planned(time), rule);
        let mut now = log.planned[0].0;
        let end = change.start + (DAYS - 2) * DAY_MS;
        let mut stewards = [(log.schedule().last, 0_i64); 3];

        while now < end - 2 * DAY_MS {
            let max_gap = if rng.chance(100) { 2 * DAY_MS } else { 8 * HOUR_MS };
            now += rng.below(max_gap);
            let (known_last, skew) = &mut stewards[rng.index(3)];
            if rng.chance(300) {
                *skew = rng.below(2 * DAY_MS).cast_signed() - DAY_MS.cast_signed();
            }
            if rng.chance(800) {
                *known_last = log.schedule().last;
            }
            let clock = Wall(now.saturating_add_signed(*skew));
            rejected += u32::from(log.step_steward(&calendar, *known_last, clock) == Some(false));
        }
        while log.step_steward(&calendar, log.schedule().last, Wall(end)) == Some(true) {}

        assert!(log.schedule().last.0 > end - DAY_MS - HOUR_MS, "seed {seed}: nothing is left out");
        assert_eq!(log.state.tasks().next_id(), log.runs + 1, "seed {seed}: one task a run");
        missed += log.missed;
    }
    // Checks that the seeds did produce missed runs and rejected proposals.
    assert!(missed > 100 && rejected > 100, "{missed} missed, {rejected} rejected");
}

/// Change of the clock in a zone.
struct ClockChange {
    zone: &'static str,
    /// Time at least a day before the change.
    start: u64,
    /// Each quarter of an hour, with the local time.
    quarters: Vec<(Wall, NaiveDateTime)>,
}

/// Returns the changes of the clock in 2026, in all `ZONES`.
fn clock_changes() -> Vec<ClockChange> {
    let change = |zone: &'static str, day: u64| {
        let tz: Tz = zone.parse().unwrap();
        let start: u64 = YEAR_START_MS + day * DAY_MS - DAY_MS;
        let quarters = (0..DAYS * 96).map(|quarter| start + quarter * HOUR_MS / 4);
        let quarters = quarters
            .map(|time| (Wall(time), to_local(time, tz).naive_local()))
            .collect();
        ClockChange { zone, start, quarters }
    };
    let days = |zone: &'static str| {
        let tz: Tz = zone.parse().unwrap();
        let offset = move |day: u64| {
            let time = to_local(YEAR_START_MS + day * DAY_MS, tz);
            time.naive_local() - time.naive_utc()
        };
        (1..364)
            .filter(move |day| offset(*day) != offset(day + 1))
            .map(move |day| (zone, day))
    };
    ZONES
        .into_iter()
        .flat_map(days)
        .map(|(zone, day)| change(zone, day))
        .collect()
}

#[test]
fn schedule_follows_a_corrected_clock() {
    let calendar = Calendar::new("0 2 * * *", "UTC").unwrap();
    let night = |day: u64| Wall(YEAR_START_MS + day * DAY_MS + 2 * HOUR_MS);
    let mut log = ScheduleLog::new((0..9).map(night).collect(), MissedRule::Run);
    let realign = |log: &mut ScheduleLog, now: Wall| {
        let after = log.schedule().last;
        let last = calendar.realigned(log.schedule(), now)?;
        log.apply(ScheduleCommand::Realign { name: name(), after, last })
            .unwrap();
        Some(last)
    };
    assert_eq!(log.step_steward(&calendar, night(0), night(1)), Some(true));
    let early = Wall(night(1).0 - HOUR_MS);
    let noon = Wall(night(1).0 + 10 * HOUR_MS);

    assert_eq!(realign(&mut log, Wall(5_000)), None, "a clock in 1970");
    assert_eq!(realign(&mut log, Wall(night(1).0 - 5_000)), None, "a clock that lags a little");

    // The clock was behind, and the missed run is not repeated.
    assert_eq!(realign(&mut log, early), Some(early));
    assert_eq!(realign(&mut log, noon), Some(night(1)));
    assert_eq!(log.step_steward(&calendar, night(1), noon), None);

    // The clock was ahead: the run starts at its time.
    assert_eq!(realign(&mut log, early), Some(early));
    assert_eq!(realign(&mut log, night(1)), None);
    assert_eq!(log.step_steward(&calendar, early, night(1)), Some(true));
}

fn to_local(time: u64, zone: Tz) -> DateTime<Tz> {
    let time = DateTime::from_timestamp_millis(i64::try_from(time).unwrap()).unwrap();
    time.with_timezone(&zone)
}

impl ClockChange {
    fn daily(&self, hour: u32, minute: u32) -> (NaiveTime, Calendar) {
        let line = format!("{minute} {hour} * * *");
        let time = NaiveTime::from_hms_opt(hour, minute, 0).unwrap();
        (time, Calendar::new(&line, self.zone).unwrap())
    }

    /// Returns for each whole day the first moment at which the clock shows `time` or later.
    fn planned(&self, time: NaiveTime) -> Vec<Wall> {
        let mut days: BTreeMap<NaiveDate, Wall> = BTreeMap::new();
        for (at, local) in self.quarters.iter().filter(|(_, local)| local.time() >= time) {
            days.entry(local.date()).or_insert(*at);
        }
        days.into_values().skip(1).collect()
    }
}

/// Cluster state with one schedule, and the expected planned times of that schedule.
struct ScheduleLog {
    state: ClusterState,
    planned: Vec<Wall>,
    rule: MissedRule,
    runs: u64,
    missed: u32,
}

impl ScheduleLog {
    fn new(planned: Vec<Wall>, missed: MissedRule) -> Self {
        let spec = JobSpec { command: vec!["true".to_owned()], ..JobSpec::default() };
        let task = NewTask::job(&spec, NODE).unwrap();
        let cron = String::new();
        let zone = String::new();
        let overlap = OverlapRule::Skip;
        let plan =
            Box::new(SchedulePlan { cron, zone, missed, overlap, task, alone: Default::default() });
        let after = planned[0];
        let state = ClusterState::default();
        let mut log = Self { state, planned, rule: missed, runs: 0, missed: 0 };
        log.apply(ScheduleCommand::Add { name: name(), plan, after }).unwrap();
        log
    }

    fn apply(&mut self, command: impl Into<Proposal>) -> ApplyResult {
        self.state.apply(ProposalEntry::new(NODE, Wall(7), command))
    }

    fn schedule(&self) -> &Schedule {
        self.state.schedules().get(&name()).unwrap()
    }

    /// Acts as a steward that knows the decisions up to `after`. Returns `None` if nothing is due,
    /// and `false` if the proposal was rejected.
    fn step_steward(&mut self, calendar: &Calendar, after: Wall, now: Wall) -> Option<bool> {
        let name = name();
        let last = self.schedule().last;
        let (command, planned, count) = match calendar.due(self.rule, after, now).unwrap() {
            Due::Later(_) => return None,
            Due::Run(planned) => (ScheduleCommand::Run { name, after, planned }, planned, 1),
            Due::Missed { planned, count } => {
                (ScheduleCommand::Miss { name, after, planned, count }, planned, count)
            }
        };
        if self.apply(command).is_err() {
            return Some(false);
        }
        let is_decided = |time: &Wall| last < *time && *time <= planned;
        let decided_times: Vec<Wall> = self.planned.iter().copied().filter(is_decided).collect();
        let expected_count = usize::try_from(count).unwrap();
        assert_eq!((decided_times.len(), decided_times.last()), (expected_count, Some(&planned)));
        match self.schedule().open_task() {
            Some(task) => {
                self.runs += 1;
                self.apply(TaskCommand::Cancel(vec![task])).unwrap();
            }
            None => self.missed += count,
        }
        Some(true)
    }
}

const NODE: NodeId = NodeId([1; 32]);

fn name() -> Name {
    Name::new("backup").unwrap()
}
