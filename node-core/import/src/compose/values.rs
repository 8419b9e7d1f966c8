//! Values of compose files: commands, durations, and sizes of memory.
//!
//! The YAML reader keeps every scalar as text. These functions parse that text as Compose does.
//! Their errors describe only the value; the caller adds the service and the key.

use std::{borrow::Cow, collections::BTreeMap};

use super::merge::normalize;
use crate::yaml::Yaml;

/// Returns the text of a value.
pub(super) fn text(value: &Yaml) -> Result<&str, String> {
    value.text().ok_or_else(|| "expected text".to_owned())
}

/// Returns the texts of a list, or a single text.
pub(super) fn texts(value: &Yaml) -> Result<Vec<String>, String> {
    value
        .items()
        .iter()
        .map(|item| text(item).map(str::to_owned))
        .collect()
}

/// Returns the text of a value, or `None` if it is empty. An unset `${VARIABLE}` expands to an
/// empty text, and the image's default should then apply.
pub(super) fn non_empty_text(value: &Yaml) -> Result<Option<String>, String> {
    match text(value)? {
        "" => Ok(None),
        text => Ok(Some(text.to_owned())),
    }
}

/// Returns the entries of `key`, whose value is a mapping or a list of `NAME=value`.
pub(super) fn named_texts(key: &str, value: &Yaml) -> BTreeMap<String, String> {
    normalize(key, value)
        .pairs()
        .iter()
        .map(|(name, value)| (name.clone(), value.text().unwrap_or_default().to_owned()))
        .collect()
}

/// Whether the value is one of YAML's spellings of `true`.
pub(super) fn is_true(value: &Yaml) -> bool {
    let text = value.text().unwrap_or_default();
    ["true", "yes", "on", "y"]
        .iter()
        .any(|word| text.eq_ignore_ascii_case(word))
}

/// Returns the words of a command, which is either a list or a line that has to be split.
pub(super) fn words(value: &Yaml) -> Result<Vec<String>, String> {
    match value.text() {
        Some(line) => split_command(line).ok_or_else(|| "a quote is not closed".to_owned()),
        None => texts(value),
    }
}

/// Splits a command into words as Compose does. Unlike a shell, Compose has no comments, reads `\n`
/// and `\t` as a newline and a tab, and stops at the first operator, such as `;` or `|`.
///
/// Returns `None` if the line ends within quotes or after a backslash.
fn split_command(line: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    // `None` between words. This differs from an empty word, which `""` produces.
    let mut word: Option<String> = None;
    let mut open_quote: Option<char> = None;

    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match (open_quote, c) {
            // A backslash escapes the next character, except within single quotes.
            (None | Some('"' | '`'), '\\') => {
                let escaped = match chars.next()? {
                    'n' => '\n',
                    't' => '\t',
                    other => other,
                };
                word.get_or_insert_default().push(escaped);
            }
            // Backticks group like quotes, but remain part of the word.
            (None | Some('`'), '`') => {
                open_quote = if open_quote.is_some() { None } else { Some(c) };
                word.get_or_insert_default().push(c);
            }
            (None, '"' | '\'') => {
                open_quote = Some(c);
                // Start a word now, so that empty quotes yield an empty argument.
                word.get_or_insert_default();
            }
            (Some(quote), _) if quote == c => open_quote = None,
            (None, ' ' | '\t' | '\r' | '\n') => words.extend(word.take()),
            (None, ';' | '&' | '|' | '<' | '>') => {
                // In `2>`, the `2` is part of the operator and not an argument, so drop it.
                if c == '>' {
                    word.take_if(|word| word.starts_with(|first: char| first.is_ascii_digit()));
                }
                break;
            }
            _ => word.get_or_insert_default().push(c),
        }
    }

    if open_quote.is_some() {
        return None;
    }
    words.extend(word);
    Some(words)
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

/// Returns a duration such as `1m30s` or `1.5s`, in milliseconds, rounded up.
pub(super) fn milliseconds(value: &Yaml) -> Result<u64, String> {
    Ok(nanoseconds(value)?.div_ceil(1_000_000))
}

/// Returns a duration in nanoseconds.
pub(super) fn nanoseconds(value: &Yaml) -> Result<u64, String> {
    let text = text(value)?;
    if text == "0" {
        return Ok(0);
    }

    parse_duration(text).ok_or_else(|| format!("{text:?} is not a duration such as 1m30s"))
}

/// Adds up a sequence of numbers with units, in nanoseconds.
fn parse_duration(mut text: &str) -> Option<u64> {
    let mut nanoseconds = 0_u64;
    while !text.is_empty() {
        let (number, rest) = text.split_at(text.find(char::is_alphabetic)?);
        let unit_len = rest.find(|c: char| !c.is_alphabetic()).unwrap_or(rest.len());
        let (unit, rest) = rest.split_at(unit_len);

        let factor = match unit {
            "ns" => 1,
            "us" => 1_000,
            "ms" => 1_000_000,
            "s" => 1_000_000_000,
            "m" => 60_000_000_000,
            "h" => 3_600_000_000_000,
            _ => return None,
        };
        nanoseconds = nanoseconds.checked_add(scale(number, factor)?)?;
        text = rest;
    }

    Some(nanoseconds)
}

/// Returns a number of cores such as `0.5`, in thousandths.
pub(super) fn cpu_millis(value: &Yaml) -> Result<u32, String> {
    let text = text(value)?;
    scale(text, 1_000)
        .and_then(|millis| u32::try_from(millis).ok())
        .ok_or_else(|| format!("{text:?} is not a number of cores such as 0.5"))
}

/// Returns a size of memory such as `1.5g`, in MiB, rounded up.
pub(super) fn mebibytes(value: &Yaml) -> Result<u32, String> {
    u32::try_from(bytes(value)?.div_ceil(1 << 20)).map_err(|_| "the size is too large".to_owned())
}

/// Returns a size such as `1.5g`, in bytes.
pub(super) fn bytes(value: &Yaml) -> Result<u64, String> {
    let text = text(value)?;
    parse_size(text).ok_or_else(|| format!("{text:?} is not a memory size such as 512m"))
}

fn parse_size(text: &str) -> Option<u64> {
    let number = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let unit = text.get(number.len()..)?.to_ascii_lowercase();

    // Only the first letter counts: `m`, `mb` and `MiB` are the same unit.
    let shift = match unit.chars().next() {
        None | Some('b') => 0,
        Some('k') => 10,
        Some('m') => 20,
        Some('g') => 30,
        Some(_) => return None,
    };

    scale(number.trim_end(), 1 << shift)
}

/// Multiplies a decimal number such as `1.5` by `factor`.
fn scale(number: &str, factor: u64) -> Option<u64> {
    // `1.5` is taken as 15 / 10, which avoids the rounding errors of floating point.
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits: u64 = format!("{whole}{fraction}").parse().ok()?;
    let divisor = 10_u64.checked_pow(u32::try_from(fraction.len()).ok()?)?;

    Some(digits.checked_mul(factor)? / divisor)
}
