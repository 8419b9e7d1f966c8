//! Text format of durations.

use std::time::Duration;

use covey_types::DurationExt as _;

/// Units in milliseconds, largest first.
const UNITS: [(&str, u64); 5] =
    [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1)];

/// Parses a duration such as `30s`, `10m`, `2h`, `1d` or `500ms`; `None` if `text` is invalid.
#[must_use]
pub fn parse_span(text: &str) -> Option<Duration> {
    let digits = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let unit = text.get(digits.len()..)?;

    let count: u64 = digits.parse().ok()?;
    let (_, unit_ms) = UNITS.iter().find(|(name, _)| *name == unit)?;
    count.checked_mul(*unit_ms).map(Duration::from_millis)
}

/// Formats a duration in the largest unit that gives a whole number: 120 seconds become `2m`, but
/// 90 seconds become `90s`. Fractions of a millisecond are dropped.
#[must_use]
pub fn write_span(span: Duration) -> String {
    let ms = span.saturating_millis();
    for (name, unit_ms) in UNITS {
        if ms >= unit_ms && ms.is_multiple_of(unit_ms) {
            return format!("{}{name}", ms / unit_ms);
        }
    }

    // Only zero is smaller than every unit.
    format!("{ms}ms")
}
