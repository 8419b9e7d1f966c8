//! Planned times of a schedule: cron line, time zone, and rule for missed runs.
//!
//! A *planned time* is a moment that matches the cron line. It is *decided* once the cluster has
//! recorded it as run or as missed. From the latest decided time and the clock, this module
//! computes what `trigger` has to propose next.

use std::time::Duration;

use chrono::DateTime;
use chrono_tz::Tz;
use covey_cluster_logic::schedules::{MissedRule, Schedule};
use covey_types::Wall;
use croner::{
    Cron, CronError,
    parser::{CronParser, FixedTimeRule, Year},
};

/// Delay after which a run counts as missed. Restarting a node, replacing a steward and electing a
/// leader all take less time.
const MISSED_AFTER: Duration = Duration::from_mins(2);
/// How far a schedule's latest decided time may lie in the future before we blame a wrong clock and
/// set it back.
///
/// Setting it back can repeat a run. That must not happen merely because the previous steward's
/// clock was a few seconds ahead of ours.
const MAX_LEAD: Duration = Duration::from_secs(30);
/// Maximum number of missed runs that are counted. A schedule that runs every second has 86,400
/// runs a day.
const MAX_MISSED_COUNT: usize = 1_000;

/// Planned times of a cron line in a time zone.
///
/// Daylight saving time is handled as in Vixie cron. If the clocks skip 02:30, a run planned for
/// 02:30 starts right after the change. If 02:30 occurs twice, the run starts only once. Lines with
/// `*` or `/` in the time of day get no such treatment, and simply follow the clock.
#[derive(Debug)]
pub struct Calendar {
    cron: Cron,
    zone: Tz,
}

/// Error of a cron line or a time zone.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CalendarError {
    /// The cron line is invalid.
    #[error(
        "{}; expected minute, hour, day of the month, month and day of the week, such as \
         '0 2 * * *'",
        without_full_stop(.0)
    )]
    Line(CronError),
    /// No date matches the cron line.
    #[error("no date matches the cron line")]
    Never,
    /// The time zone is unknown.
    #[error("there is no time zone {0:?}; examples are Europe/Berlin and UTC")]
    Zone(String),
}

/// Returns the text of an error without the full stop.
fn without_full_stop(error: &CronError) -> String {
    error.to_string().trim_end_matches('.').to_owned()
}

/// Returns `true` if a day must match the day of the month and the day of the week. As in Vixie
/// cron, either is enough unless one of the two fields begins with `*`, as `*/2` does.
fn needs_both_days(line: &str) -> bool {
    // The fields are counted from the end, because a line may begin with a field for seconds.
    let fields: Vec<&str> = line.split_whitespace().rev().collect();
    let day_of_week = fields.first().copied().unwrap_or_default();
    let day_of_month = fields.get(2).copied().unwrap_or_default();

    day_of_week.starts_with('*') || day_of_month.starts_with('*')
}

impl Calendar {
    /// Parses a cron line and the name of a time zone.
    ///
    /// # Errors
    ///
    /// See [`CalendarError`].
    pub fn new(line: &str, zone: &str) -> Result<Self, CalendarError> {
        let zone = zone.parse::<Tz>().map_err(|_| CalendarError::Zone(zone.to_owned()))?;

        let parser = CronParser::builder()
            .year(Year::Disallowed)
            .dom_and_dow(needs_both_days(line))
            .fixed_time_rule(FixedTimeRule::NoWildcard)
            .build();
        let cron = parser.parse(line).map_err(CalendarError::Line)?;

        Ok(Self { cron, zone })
    }

    /// Describes the cron line for use within a sentence, such as `at 02:00`.
    pub fn describe(&self) -> String {
        let mut text = self.cron.describe().replace("At every", "Every");
        if let Some(first) = text.get_mut(..1) {
            first.make_ascii_lowercase();
        }
        text.trim_end_matches('.').to_owned()
    }

    /// Returns the first planned time after `time`.
    ///
    /// # Errors
    ///
    /// [`CalendarError::Never`].
    pub fn next(&self, time: Wall) -> Result<Wall, CalendarError> {
        let local_time = self.to_local(time).ok_or(CalendarError::Never)?;
        let inclusive = false;
        let next = self
            .cron
            .find_next_occurrence(&local_time, inclusive)
            .map_err(|_| CalendarError::Never)?;
        to_wall(&next).ok_or(CalendarError::Never)
    }

    /// Returns what a schedule has to do at `now`, given its latest decided time `last`. However
    /// many runs were missed since then, at most one is made up for.
    ///
    /// # Errors
    ///
    /// [`CalendarError::Never`].
    pub(super) fn due(
        &self,
        rule: MissedRule,
        last: Wall,
        now: Wall,
    ) -> Result<Due, CalendarError> {
        let including_now = true;
        let latest = match self.previous(now, including_now) {
            Some(planned) if planned > last => planned,
            // Every planned time up to now is decided.
            _ => return self.next(now.max(last)).map(Due::Later),
        };

        let is_late = Duration::from_millis(now.0.saturating_sub(latest.0)) > MISSED_AFTER;
        if is_late && rule == MissedRule::Skip {
            return Ok(Due::Missed { planned: latest, count: self.count_planned(last, latest) });
        }

        // Only the latest time gets a run, so any earlier ones are recorded as missed first.
        let including_latest = false;
        if let Some(planned) = self.previous(latest, including_latest)
            && planned > last
        {
            return Ok(Due::Missed { planned, count: self.count_planned(last, planned) });
        }

        Ok(Due::Run(latest))
    }

    /// Returns a corrected value for `schedule.last`, the latest decided time, if a wrong clock has
    /// set it; `None` if no correction is needed.
    pub(super) fn realigned(&self, schedule: &Schedule, now: Wall) -> Option<Wall> {
        // A clock that was never set cannot correct anything.
        if !now.is_set() {
            return None;
        }

        // `last` came from a clock that was not set, or that ran ahead.
        let last = schedule.last;
        if !last.is_set() || last.since(now) > MAX_LEAD {
            return Some(now);
        }

        // A slow clock may have set `last` back. Once the clock is right again, `last` moves
        // forward past the runs that are recorded already, so that they are not repeated.
        let latest_run = schedule
            .runs
            .iter()
            .map(|run| run.planned)
            .filter(|time| last < *time && *time <= now && self.is_planned(*time))
            .max()?;

        // A clock that has jumped forward shows in the next planned time being long overdue.
        let next = self.next(last).ok()?;
        let is_overdue = now.since(next) > MISSED_AFTER;
        if is_overdue { Some(latest_run) } else { None }
    }

    /// Returns `true` if `time` matches the cron line.
    fn is_planned(&self, time: Wall) -> bool {
        let inclusive = true;
        self.previous(time, inclusive) == Some(time)
    }

    /// Returns the latest planned time before `time`, or `time` itself if `inclusive`.
    pub(super) fn previous(&self, time: Wall, inclusive: bool) -> Option<Wall> {
        let local_time = self.to_local(time)?;
        let previous = self.cron.find_previous_occurrence(&local_time, inclusive).ok()?;
        to_wall(&previous)
    }

    /// Counts the planned times after `after` and up to `until`.
    fn count_planned(&self, after: Wall, until: Wall) -> u32 {
        let Some(after) = self.to_local(after) else { return 0 };

        let count = self
            .cron
            .iter_after(after)
            .map_while(|time| to_wall(&time))
            .take_while(|time| *time <= until)
            .take(MAX_MISSED_COUNT)
            .count();
        u32::try_from(count).unwrap_or(u32::MAX)
    }

    fn to_local(&self, time: Wall) -> Option<DateTime<Tz>> {
        let time = DateTime::from_timestamp_millis(i64::try_from(time.0).ok()?)?;
        Some(time.with_timezone(&self.zone))
    }
}

fn to_wall(time: &DateTime<Tz>) -> Option<Wall> {
    u64::try_from(time.timestamp_millis()).ok().map(Wall)
}

/// Next step of a schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Due {
    /// The run that was planned for this time is due.
    Run(Wall),
    /// `count` planned times passed without a run; `planned` is the latest of them.
    Missed { planned: Wall, count: u32 },
    /// The next run is planned for this time.
    Later(Wall),
}
