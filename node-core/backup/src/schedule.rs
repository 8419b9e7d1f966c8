//! Times of backups, retries and checks, as a pure function of the shared results and the clock.
//!
//! No timer is stored, so any admin can make up a night that another has missed.

use std::time::Duration;

use chrono::{NaiveTime, Timelike as _};
use covey_node::schedules::Calendar;
use covey_node_logic::records::{BackupFailure, BackupHistory, BackupWork};
use covey_types::{
    Wall,
    backup::{BackupOptions, BackupOutcome},
};

use super::BackupError;

/// Delay of the first retry after a failure. It doubles up to [`MAX_RETRY_DELAY`].
const FIRST_RETRY_DELAY: Duration = Duration::from_mins(1);
const MAX_RETRY_DELAY: Duration = Duration::from_hours(1);
/// Delay of the first retry of a partial backup. It quadruples without a limit, because each retry
/// pauses the agents for a snapshot, and some causes, such as an unreadable file, last for months.
const FIRST_PARTIAL_DELAY: Duration = Duration::from_mins(5);
/// Time between two checks. It is less than a week, so that the seventh night is not missed.
const CHECK_INTERVAL: Duration = Duration::from_hours(6 * 24 + 12);
/// Lead beyond which a recorded time is blamed on a wrong clock. Waiting for such a time could
/// suspend the backups for years.
const MAX_LEAD: Duration = Duration::from_hours(1);

/// Inputs of the schedule.
#[derive(Debug)]
pub(super) struct BackupSchedule {
    pub(super) calendar: Calendar,
    /// Version of the current configuration.
    pub(super) version: u64,
    pub(super) history: BackupHistory,
    /// `true` if a member or a folder that the last failure lacked is back.
    pub(super) is_cause_gone: bool,
}

impl BackupSchedule {
    /// Returns the work that is due.
    pub(super) fn due(&self, now: Wall) -> Option<BackupWork> {
        // A computer without a clock battery gets the time a moment after it boots.
        if self.history.running.is_some() || !now.is_set() {
            return None;
        }

        if self.next_backup(now) <= now {
            return Some(BackupWork::Backup);
        }
        self.is_check_due().then_some(BackupWork::Check { all: false })
    }

    /// Returns the time of the next backup; `now` if it is due.
    pub(super) fn next_backup(&self, now: Wall) -> Wall {
        let history = &self.history;
        let Some(last) = &history.last_run else { return now };
        if history.version != self.version
            || history.needs_repair
            || last.ended.since(now) > MAX_LEAD
        {
            return now;
        }

        // A person who cancels a backup does not want another one before the next night.
        if last.outcome == BackupOutcome::Cancelled {
            return self.night_after(last.ended).max(now);
        }

        // The end is before the start if the clock was set back in between.
        let night = self.night_after(last.started.min(last.ended));
        match &history.failure {
            Some(_) if self.is_cause_gone => now,
            Some(failure) => night.min(last.ended + retry_delay(failure)).max(now),
            None => night.max(now),
        }
    }

    fn night_after(&self, time: Wall) -> Wall {
        self.calendar.next(time).unwrap_or(time + Duration::from_hours(24))
    }

    /// Returns `true` after the first backup of each week, so that checks run at night too.
    fn is_check_due(&self) -> bool {
        let history = &self.history;
        let (Some(saved), Some(checked)) = (&history.last_saved, history.checked) else {
            return false;
        };

        let distance = Duration::from_millis(saved.started.0.abs_diff(checked.0));
        let has_failed = history
            .last_check
            .as_ref()
            .is_some_and(|check| check.outcome == BackupOutcome::Failed);
        history.is_saved_since_check && (distance > CHECK_INTERVAL || has_failed)
    }
}

fn retry_delay(failure: &BackupFailure) -> Duration {
    let retries = failure.count.saturating_sub(1);
    if failure.latest.outcome == BackupOutcome::Partial {
        return FIRST_PARTIAL_DELAY * 4_u32.saturating_pow(retries);
    }
    MAX_RETRY_DELAY.min(FIRST_RETRY_DELAY * 2_u32.saturating_pow(retries))
}

/// Returns the planned times of the nightly backup.
pub(super) fn calendar(options: &BackupOptions) -> Result<Calendar, BackupError> {
    let Ok(time) = NaiveTime::parse_from_str(&options.time, "%H:%M") else {
        let reason = format!("{:?} isn't a time of day. Use a form such as 03:00", options.time);
        return Err(BackupError::Refused(reason));
    };

    let line = format!("{} {} * * *", time.minute(), time.hour());
    Calendar::new(&line, &options.zone).map_err(|error| BackupError::Refused(error.to_string()))
}

pub(super) fn default_options() -> BackupOptions {
    let zone = iana_time_zone::get_timezone()
        .ok()
        .filter(|zone| zone.parse::<chrono_tz::Tz>().is_ok());
    BackupOptions::new(zone.unwrap_or_else(|| "UTC".to_owned()))
}

#[cfg(test)]
mod tests {
    use covey_node_logic::records::{BackupReport, RunningBackup};
    use covey_types::NodeId;

    use super::*;

    const BACKUP: BackupWork = BackupWork::Backup;
    const CHECK: BackupWork = BackupWork::Check { all: false };

    #[test]
    fn backup_runs_at_the_local_time_across_a_change_of_the_clocks() {
        let mut schedule = after(BackupOutcome::Complete, at(28, 12));

        assert_eq!(schedule.next_backup(at(28, 13)), at(29, 2));
        record(&mut schedule, BACKUP, BackupOutcome::Complete, at(29, 2));
        assert_eq!(schedule.next_backup(at(29, 2)), at(30, 1));
    }

    #[test]
    fn missed_nights_are_made_up_once() {
        let mut schedule = after(BackupOutcome::Complete, at(1, 2));

        assert_eq!(schedule.due(at(4, 9)), Some(BACKUP));
        record(&mut schedule, BACKUP, BackupOutcome::Complete, at(4, 9));
        assert_eq!(schedule.due(at(4, 23)), None);
    }

    #[test]
    fn retries_slow_down_until_the_cause_is_gone() {
        for (outcome, minutes) in [
            (BackupOutcome::Failed, [1, 2, 4, 8, 16, 32, 60]),
            (BackupOutcome::Partial, [5, 20, 80, 320, 1015, 1440, 1440]),
        ] {
            let mut now = at(1, 2);
            let mut schedule = after(outcome, now);
            for expected in minutes {
                let next = schedule.next_backup(now);
                assert_eq!(next.since(now), Duration::from_mins(expected), "{outcome:?}");
                now = next;
                record(&mut schedule, BACKUP, outcome, now);
            }

            schedule.is_cause_gone = true;
            assert_eq!(schedule.due(now), Some(BACKUP));
        }
    }

    #[test]
    fn cancelled_retry_waits_for_the_night_or_for_new_credentials() {
        let mut schedule = after(BackupOutcome::Failed, at(1, 2));
        record(&mut schedule, BACKUP, BackupOutcome::Cancelled, at(1, 9));

        assert_eq!(schedule.next_backup(at(1, 10)), at(2, 2));
        schedule.version += 1;
        assert_eq!(schedule.due(at(1, 10)), Some(BACKUP));
    }

    #[test]
    fn wrong_clock_neither_suspends_nor_repeats_backups() {
        let mut schedule = after(BackupOutcome::Complete, at(3_000, 2));

        assert_eq!(schedule.due(Wall(60_000)), None);
        assert_eq!(schedule.due(at(1, 9)), Some(BACKUP));
        record(&mut schedule, BACKUP, BackupOutcome::Complete, at(1, 9));
        assert_eq!(schedule.next_backup(at(1, 8)), at(2, 2));
    }

    #[test]
    fn check_follows_every_seventh_backup_and_is_retried_after_the_next() {
        let mut schedule = after(BackupOutcome::Complete, at(1, 2));
        let mut check_days = Vec::new();

        for day in 2..20 {
            record(&mut schedule, BACKUP, BackupOutcome::Complete, at(day, 2));
            if schedule.due(at(day, 3)) == Some(CHECK) {
                let outcome = if day == 8 {
                    BackupOutcome::Failed
                } else {
                    BackupOutcome::Complete
                };
                record(&mut schedule, CHECK, outcome, at(day, 3));
                check_days.push(day);
            }
            assert_eq!(schedule.due(at(day, 4)), None);
        }

        assert_eq!(check_days, [8, 9, 16]);
    }

    #[test]
    fn damage_starts_one_backup() {
        let mut schedule = after(BackupOutcome::Complete, at(1, 2));
        record(&mut schedule, CHECK, BackupOutcome::Damaged, at(1, 9));

        assert_eq!(schedule.due(at(1, 9)), Some(BACKUP));
        record(&mut schedule, BACKUP, BackupOutcome::Complete, at(1, 9));
        assert_eq!(schedule.due(at(1, 10)), None);
    }

    /// Returns a time in March 2025, in UTC. Summer time begins in Berlin on the 30th.
    fn at(day: u64, hour: u64) -> Wall {
        Wall(1_740_787_200_000) + Duration::from_hours((day - 1) * 24 + hour)
    }

    /// Returns a schedule for 03:00 in Berlin, after its first backup.
    fn after(outcome: BackupOutcome, time: Wall) -> BackupSchedule {
        let calendar = calendar(&BackupOptions::new("Europe/Berlin".to_owned())).unwrap();
        let mut schedule = BackupSchedule {
            calendar,
            version: 1,
            history: BackupHistory::default(),
            is_cause_gone: false,
        };
        record(&mut schedule, BACKUP, outcome, time);
        schedule
    }

    fn record(schedule: &mut BackupSchedule, work: BackupWork, outcome: BackupOutcome, time: Wall) {
        let running = RunningBackup { work, node: NodeId([1; 32]), started: time };
        schedule.history.begin(running, schedule.version);
        let new_damage = (outcome == BackupOutcome::Damaged).then(String::new);
        let report = BackupReport { new_damage, ..BackupReport::new(outcome, None) };
        schedule.history.end(time, report, Vec::new());
    }
}
