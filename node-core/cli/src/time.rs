//! Parses the times of `covey logs --since` and `--until`, in the notations that Docker accepts.

use chrono::{DateTime, NaiveDateTime, TimeZone};
use covey_node::control::local_zone;
use covey_os::clock;
use covey_types::Wall;

use crate::text;

/// Fewest digits of a Unix time. A shorter number is more likely an age without its unit.
const MIN_UNIX_DIGITS: usize = 9;

/// Parses an age, a Unix time, or a date with an optional time and zone.
pub(super) fn parse_time(text: &str) -> Result<Wall, &'static str> {
    parse_at(text, clock::wall(), &local_zone())
        .ok_or("expected an age such as 10m or 1h30m, or a time such as 2026-01-31T08:00")
}

/// Does the work of `parse_time`. Ages count back from `now`, and `zone` is the default time zone.
fn parse_at(text: &str, now: Wall, zone: &impl TimeZone) -> Option<Wall> {
    if let Some(age_ms) = parse_age_ms(text) {
        return Some(Wall(now.0.saturating_sub(age_ms)));
    }
    if text.len() >= MIN_UNIX_DIGITS
        && let Ok(seconds) = text.parse::<u64>()
    {
        return seconds.checked_mul(1_000).map(Wall);
    }

    let ms = if let Ok(time) = DateTime::parse_from_rfc3339(text) {
        time.timestamp_millis()
    } else if let Some(utc) = text.strip_suffix('Z') {
        parse_without_zone(utc)?.and_utc().timestamp_millis()
    } else {
        // When the clocks go back, a local time occurs twice. Take the first.
        zone.from_local_datetime(&parse_without_zone(text)?)
            .earliest()?
            .timestamp_millis()
    };
    u64::try_from(ms).ok().map(Wall)
}

/// Parses one or more durations, as in `1h30m`, and returns their sum.
fn parse_age_ms(age: &str) -> Option<u64> {
    // Split off the first number with its unit, and recurse: for `1h30m`, `rest` is `30m`.
    let is_digit = |c: char| c.is_ascii_digit();
    let rest = age
        .trim_start_matches(is_digit)
        .trim_start_matches(char::is_alphabetic);
    let first_ms = text::millis(text::parse_span(age.strip_suffix(rest)?).ok()?);

    if rest.is_empty() {
        Some(first_ms)
    } else {
        first_ms.checked_add(parse_age_ms(rest)?)
    }
}

/// Parses a date and a time. Missing parts of the time are zero.
fn parse_without_zone(text: &str) -> Option<NaiveDateTime> {
    let text = text.replacen(' ', "T", 1);

    // The parser needs a complete time, so try the text as it is, with seconds, and with midnight.
    ["", ":00", "T00:00:00"]
        .iter()
        .find_map(|ending| format!("{text}{ending}").parse().ok())
}

#[cfg(test)]
mod tests {
    use chrono::FixedOffset;

    use super::*;

    #[test]
    fn time_is_an_age_or_a_date_in_the_local_zone() {
        let zone = FixedOffset::east_opt(3_600).unwrap();
        let parse = |text| parse_at(text, Wall(86_400_000), &zone).map(text::format_time);

        for (text, expected) in [
            ("10m", "1970-01-01T23:50:00Z"),
            ("1h30m", "1970-01-01T22:30:00Z"),
            ("1709251200", "2024-03-01T00:00:00Z"),
            ("2026-01-31", "2026-01-30T23:00:00Z"),
            ("2026-01-31 08:00", "2026-01-31T07:00:00Z"),
            ("2026-01-31T08:00Z", "2026-01-31T08:00:00Z"),
            ("2026-01-31T08:00:05-02:00", "2026-01-31T10:00:05Z"),
        ] {
            assert_eq!(parse(text).as_deref(), Some(expected), "{text}");
        }
        for text in ["", "10", "1h30", "soon", "2026-02-30"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
