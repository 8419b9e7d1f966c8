//! Planned times of a schedule: cron line, time zone, and rule for missed runs.

use std::time::Duration;

use chrono::DateTime;
use chrono_tz::Tz;
use covey_state::schedules::{MissedRule, Schedule};
use covey_types::Wall;
use croner::{
    Cron, CronError,
    parser::{CronParser, FixedTimeRule, Year},
};

/// Delay after which a run counts as missed. The restart of a node, a new steward and a new leader
/// take less.
const MISSED_AFTER: Duration = Duration::from_mins(2);
/// Lead of the latest decided time over the clocks that a schedule waits out. Stewards whose clocks
/// differ by less repeat no planned time.
const MAX_LEAD: Duration = Duration::from_secs(30);
/// Maximum number of missed runs that are counted: a schedule by the second has 86,400 a day.
const MAX_COUNTED: usize = 1_000;

/// Planned times of a cron line in a time zone.
///
/// As in Vixie cron, a time of day that the change to summer time omits runs when the clock has
/// changed, and a time of day that occurs twice runs once. Lines with `*` or `/` in the time of day
/// follow the clock in both cases.
#[derive(Debug)]
pub(crate) struct Calendar {
    cron: Cron,
    zone: Tz,
}

/// Error of a cron line or a time zone.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CalendarError {
    /// The cron line is invalid.
    #[error(
        "{}; expected minute, hour, day of the month, month and day of the week, such as \
         '0 2 * * *'",
        sentence(.0)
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
fn sentence(error: &CronError) -> String {
    error.to_string().trim_end_matches('.').to_owned()
}

impl Calendar {
    /// Parses a cron line and the name of a time zone.
    pub(crate) fn new(line: &str, zone: &str) -> Result<Self, CalendarError> {
        let known: Option<Tz> = zone.parse().ok();
        let zone = known.ok_or_else(|| CalendarError::Zone(zone.to_owned()))?;
        let parser = CronParser::builder().year(Year::Disallowed);
        let parser = parser.fixed_time_rule(FixedTimeRule::NoWildcard).build();
        let cron = parser.parse(line).map_err(CalendarError::Line)?;
        Ok(Self { cron, zone })
    }

    /// Returns the first planned time after `time`.
    ///
    /// # Errors
    ///
    /// [`CalendarError::Never`].
    pub(crate) fn next(&self, time: Wall) -> Result<Wall, CalendarError> {
        let next = self.local(time).and_then(|time| {
            let next = self.cron.find_next_occurrence(&time, false).ok()?;
            wall(&next)
        });
        next.ok_or(CalendarError::Never)
    }

    /// Returns the next step at `now`, after the planned time `last` was decided. Several missed
    /// runs lead to one run at most.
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
        let is_open = |planned: &Wall| *planned > last;
        let Some(latest) = self.previous(now, true).filter(is_open) else {
            return self.next(now.max(last)).map(Due::Later);
        };
        let is_late = Duration::from_millis(now.0.saturating_sub(latest.0)) > MISSED_AFTER;
        let missed = if is_late && rule == MissedRule::Skip {
            Some(latest)
        } else {
            self.previous(latest, false).filter(is_open)
        };
        Ok(match missed {
            Some(planned) => Due::Missed { planned, count: self.count(last, planned) },
            None => Due::Run(latest),
        })
    }

    /// Returns the corrected latest decided time, if the one in `schedule` came from a wrong clock.
    pub(super) fn realigned(&self, schedule: &Schedule, now: Wall) -> Option<Wall> {
        let last = schedule.last;
        if !now.is_set() {
            return None;
        }
        if !last.is_set() || last.since(now) > MAX_LEAD {
            return Some(now);
        }
        // If the clock that set the schedule back was the wrong one, it leaps over recorded runs.
        let recorded = schedule.runs.iter().map(|run| run.planned);
        let passed = recorded.filter(|time| last < *time && *time <= now);
        let passed = passed.filter(|time| self.previous(*time, true) == Some(*time)).max()?;
        (now.since(self.next(last).ok()?) > MISSED_AFTER).then_some(passed)
    }

    /// Returns the latest planned time before `time`, or `time` itself if `inclusive`.
    pub(super) fn previous(&self, time: Wall, inclusive: bool) -> Option<Wall> {
        let previous = self.cron.find_previous_occurrence(&self.local(time)?, inclusive);
        wall(&previous.ok()?)
    }

    /// Counts the planned times after `after` and up to `until`.
    fn count(&self, after: Wall, until: Wall) -> u32 {
        let Some(after) = self.local(after) else { return 0 };
        let times = self.cron.iter_after(after).map_while(|time| wall(&time));
        let passed = times.take_while(|time| *time <= until).take(MAX_COUNTED).count();
        u32::try_from(passed).unwrap_or(u32::MAX)
    }

    fn local(&self, time: Wall) -> Option<DateTime<Tz>> {
        let time = DateTime::from_timestamp_millis(i64::try_from(time.0).ok()?)?;
        Some(time.with_timezone(&self.zone))
    }
}

fn wall(time: &DateTime<Tz>) -> Option<Wall> {
    u64::try_from(time.timestamp_millis()).ok().map(Wall)
}

/// Next step of a schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Due {
    /// The run that was planned for this time is due.
    Run(Wall),
    /// Planned times passed without a run: `count` of them, `planned` is the latest.
    Missed { planned: Wall, count: u32 },
    /// The next run is planned for this time.
    Later(Wall),
}
