//! Values of compose files: commands, durations, and sizes of memory.

use std::borrow::Cow;

use covey_state::settings::parse_span;

use crate::yaml::Yaml;

/// Returns the text of a value.
pub(super) fn text(value: &Yaml) -> Result<&str, String> {
    value.text().ok_or_else(|| "expected text".to_owned())
}

/// Returns the texts of a list, or a single text.
pub(super) fn texts(value: &Yaml) -> Result<Vec<String>, String> {
    value.items().iter().map(|item| text(item).map(str::to_owned)).collect()
}

/// Returns the words of a command: a list, or a text that is divided as in a shell.
pub(super) fn words(value: &Yaml) -> Result<Vec<String>, String> {
    match value.text() {
        Some(line) => shlex::split(line).ok_or_else(|| format!("{line:?} has an open quote")),
        None => texts(value),
    }
}

/// Quotes `text` as one shell word, for a command line that the user copies from the plan.
pub(super) fn quoted(text: &str) -> String {
    // Quoting fails only for text that contains NUL.
    shlex::try_quote(text).map(Cow::into_owned).unwrap_or_default()
}

/// Parses a value such as a number.
pub(super) fn parse_value<T: std::str::FromStr>(value: &Yaml) -> Result<T, String> {
    let text = text(value)?;
    text.parse().map_err(|_| format!("{text:?} is not valid here"))
}

/// Returns a duration such as `1m30s`, in milliseconds.
pub(super) fn milliseconds(value: &Yaml) -> Result<u64, String> {
    let text = text(value)?;
    let mut total = 0_u64;
    let mut rest = text;
    while !rest.is_empty() {
        // Split off the first number with its unit, such as `1m`.
        let after_digits = rest.trim_start_matches(|c: char| c.is_ascii_digit());
        let after_unit = after_digits.trim_start_matches(|c: char| c.is_ascii_alphabetic());
        let span = rest.strip_suffix(after_unit).filter(|_| after_unit.len() < after_digits.len());
        let span = span.and_then(parse_span).and_then(|span| u64::try_from(span.as_millis()).ok());
        let span = span.ok_or_else(|| format!("{text:?} is no duration such as 1m30s"))?;
        total = total.saturating_add(span);
        rest = after_unit;
    }
    Ok(total)
}

/// Returns a size of memory such as `1.5g`, in MiB, rounded up.
pub(super) fn mebibytes(value: &Yaml) -> Result<u32, String> {
    let text = text(value)?;
    parse_size(text).ok_or_else(|| format!("{text:?} is no size of memory such as 512m"))
}

fn parse_size(text: &str) -> Option<u32> {
    let number = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let unit = text.get(number.len()..)?.to_ascii_lowercase();
    let shift = match unit.chars().next() {
        None | Some('b') => 0,
        Some('k') => 10,
        Some('m') => 20,
        Some('g') => 30,
        Some(_) => return None,
    };
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits: u64 = format!("{whole}{fraction}").parse().ok()?;
    let divisor = 10_u64.checked_pow(u32::try_from(fraction.len()).ok()?)?;
    let bytes = digits.checked_mul(1 << shift)? / divisor;
    u32::try_from(bytes.div_ceil(1 << 20)).ok()
}
