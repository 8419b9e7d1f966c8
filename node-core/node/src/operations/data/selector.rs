//! Selection of a snapshot by its id, a time or an age.
//!
//! Commands accept `newest`, `yesterday`, the first digits of an id, an age such as `3d`, or a date
//! with an optional time. A time or an age selects the newest snapshot that existed by then.

use std::time::Duration;

use chrono::{DateTime, NaiveDate, NaiveDateTime, TimeZone as _};
use chrono_tz::Tz;
use covey_cluster_logic::settings;
use covey_types::{DurationExt as _, Wall};

use super::{
    SnapshotError,
    view::{DataHistory, SnapshotStanding, SnapshotView},
};

/// Snapshot that a person names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum SnapshotSelector {
    Newest,
    /// First digits of an id, in lower case.
    Id(String),
    /// Newest snapshot at or before the time.
    At(Wall),
}

/// Length from which a selector such as `12345d` is read as a hexadecimal id rather than an age in
/// days. As an age, it would be at least 10,000 days.
const MIN_ID_ONLY_LEN: usize = 6;

impl SnapshotSelector {
    /// Parses a selector at the time `now`, in the zone of this computer.
    pub(super) fn parse_local(text: &str, now: Wall) -> Result<Self, SnapshotError> {
        let zone = iana_time_zone::get_timezone().ok().and_then(|zone| zone.parse().ok());
        let selector = Self::parse(text, now, zone.unwrap_or(Tz::UTC));
        selector.ok_or_else(|| SnapshotError::Selector { text: text.to_owned() })
    }

    fn parse(text: &str, now: Wall, zone: Tz) -> Option<Self> {
        match text {
            "newest" => return Some(Self::Newest),
            "yesterday" => return Some(Self::ago(Duration::from_hours(24), now)),
            _ => {}
        }

        // A text such as `3d` is both hexadecimal and an age. If it is short, it counts as an age.
        let is_hex = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let may_be_days = text.len() < MIN_ID_ONLY_LEN && text.ends_with('d');
        if (!is_hex || may_be_days)
            && let Some(age) = settings::parse_span(text)
        {
            return Some(Self::ago(age, now));
        }
        if is_hex {
            return Some(Self::Id(text.to_ascii_lowercase()));
        }

        parse_time(text, zone).map(Self::At)
    }

    fn ago(age: Duration, now: Wall) -> Self {
        Self::At(Wall(now.0.saturating_sub(age.saturating_millis())))
    }

    /// Returns the selected snapshot. A conflict can be selected only by its id. `newest` and times
    /// select data of a removed agent only if no current agent has the name.
    pub(super) fn select<'a>(
        &self,
        history: &'a DataHistory,
    ) -> Result<&'a SnapshotView, SnapshotError> {
        let name = history.name.clone();
        let snapshots = &history.snapshots;
        // The snapshots are sorted newest first, so `find` returns the newest match.
        let mut main_line = snapshots.iter().filter(|snapshot| match snapshot.standing {
            SnapshotStanding::Newest | SnapshotStanding::Earlier => true,
            SnapshotStanding::Removed => !history.has_agent,
            _ => false,
        });

        let selection = match self {
            Self::Newest => {
                main_line.find(|snapshot| snapshot.standing != SnapshotStanding::Earlier)
            }
            Self::At(time) => main_line.find(|snapshot| snapshot.taken <= *time),
            Self::Id(digits) => {
                let mut matches =
                    snapshots.iter().filter(|snapshot| snapshot.id.starts_with(digits));
                let first = matches.next();
                if matches.next().is_some() {
                    return Err(SnapshotError::AmbiguousId { name, digits: digits.clone() });
                }
                first
            }
        };

        selection.ok_or(SnapshotError::NoSnapshot { name })
    }
}

/// Parses a date or a time, and returns the last millisecond of that day or second. A snapshot
/// taken at 12:00:05.300 is listed as 12:00:05, and that time has to select it.
fn parse_time(text: &str, zone: Tz) -> Option<Wall> {
    let (local, zone) = match text.strip_suffix('Z') {
        Some(utc) => (utc, Tz::UTC),
        None => (text, zone),
    };

    let seconds = match parse_without_zone(local) {
        Some(time) => zone.from_local_datetime(&time).earliest()?.timestamp(),
        None => DateTime::parse_from_rfc3339(text).ok()?.timestamp(),
    };

    let start_ms = u64::try_from(seconds).ok()?.checked_mul(1_000)?;
    start_ms.checked_add(999).map(Wall)
}

/// Parses a date with an optional time. A date alone stands for the last second of that day.
fn parse_without_zone(text: &str) -> Option<NaiveDateTime> {
    let text = text.replacen(' ', "T", 1);
    for format in ["%Y-%m-%dT%H:%M:%S", "%Y-%m-%dT%H:%M"] {
        if let Ok(time) = NaiveDateTime::parse_from_str(&text, format) {
            return Some(time);
        }
    }

    NaiveDate::parse_from_str(&text, "%Y-%m-%d")
        .ok()?
        .and_hms_opt(23, 59, 59)
}

#[cfg(test)]
mod tests {
    use covey_types::{Name, NodeId};

    use super::*;

    /// 2026-01-31T12:00:00Z.
    const NOON_MS: u64 = 1_769_860_800_000;
    const HOUR_MS: u64 = 3_600_000;

    #[test]
    fn selectors_are_ids_ages_and_times() {
        let at = |ms| Some(SnapshotSelector::At(Wall(ms)));
        let id = |digits: &str| Some(SnapshotSelector::Id(digits.to_owned()));
        for (text, selector) in [
            ("newest", Some(SnapshotSelector::Newest)),
            ("yesterday", at(NOON_MS - 24 * HOUR_MS)),
            ("2h", at(NOON_MS - 2 * HOUR_MS)),
            ("2d", at(NOON_MS - 48 * HOUR_MS)),
            ("3F2a", id("3f2a")),
            ("1234", id("1234")),
            ("1234567d", id("1234567d")),
            ("2026-01-31T12:00", at(NOON_MS - HOUR_MS + 999)),
            ("2026-01-31T12:00:00Z", at(NOON_MS + 999)),
            ("2026-01-31T12:00:00+02:00", at(NOON_MS - 2 * HOUR_MS + 999)),
            ("2026-01-31", at(NOON_MS + 11 * HOUR_MS - 1)),
            ("", None),
            ("last week", None),
        ] {
            let parsed = SnapshotSelector::parse(text, Wall(NOON_MS), Tz::Europe__Berlin);

            assert_eq!(parsed, selector, "{text}");
        }
    }

    #[test]
    fn time_selects_neither_a_conflict_nor_a_later_snapshot() {
        let history = history(&[
            ("aa", 40, SnapshotStanding::Newest),
            ("ab", 30, SnapshotStanding::Conflict),
            ("c", 25, SnapshotStanding::Removed),
            ("d", 20, SnapshotStanding::Earlier),
        ]);
        let select = |selector: SnapshotSelector| {
            selector.select(&history).ok().map(|snapshot| snapshot.id.as_str())
        };

        assert_eq!(select(SnapshotSelector::At(Wall(39))), Some("d"));
        assert_eq!(select(SnapshotSelector::At(Wall(19))), None);
        assert_eq!(select(SnapshotSelector::Newest), Some("aa"));
        assert_eq!(select(SnapshotSelector::Id("ab".to_owned())), Some("ab"));
        assert_eq!(select(SnapshotSelector::Id("a".to_owned())), None);
    }

    fn history(rows: &[(&str, u64, SnapshotStanding)]) -> DataHistory {
        let snapshot = |(id, taken, standing): &(&str, u64, SnapshotStanding)| SnapshotView {
            id: (*id).to_owned(),
            standing: *standing,
            taken: Wall(*taken),
            since: None,
            size: 0,
            files: 0,
            cause: String::new(),
            node: NodeId([1; 32]),
            nodes: Vec::new(),
        };
        DataHistory {
            name: Name::new("notes").unwrap(),
            has_agent: true,
            holds_state: false,
            snapshots: rows.iter().map(snapshot).collect(),
            silent: Vec::new(),
            wait: None,
            risk: None,
            snapshots_fail: false,
        }
    }
}
