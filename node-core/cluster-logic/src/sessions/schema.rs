//! Options of protocols and their text format.
//!
//! Each session protocol declares its options, and users give their values as text, such as
//! `cpu=8, memory=64`. The texts are validated once, when the session starts, so the protocol can
//! read them without handling errors.

use std::collections::BTreeMap;

use crate::sessions::{InvalidOption, SessionError};

/// Option of a protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProtocolOption {
    pub name: &'static str,
    pub kind: ProtocolOptionKind,
    /// Default value; empty if the option has no default.
    pub default: &'static str,
    /// Description in one sentence.
    pub doc: &'static str,
}

/// Value type of an option.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProtocolOptionKind {
    /// Choice from a list.
    Choice(&'static [&'static str]),
    /// Whole number.
    Integer {
        /// Minimum.
        min: u64,
        /// Maximum.
        max: u64,
        unit: &'static str,
    },
    /// Comma-separated texts.
    Texts {
        /// Minimum number of texts.
        min: usize,
        /// Maximum number of texts.
        max: usize,
    },
    /// Named amounts from 1 up, such as `cpu=8, memory=64`.
    Amounts {
        /// Minimum number of `name=amount` pairs.
        min: usize,
        /// Maximum number of pairs.
        max: usize,
        /// Maximum amount.
        max_amount: u64,
    },
}

/// Validated options, including defaults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionOptions(BTreeMap<String, String>);

impl SessionOptions {
    /// Validates options against a schema.
    ///
    /// # Errors
    ///
    /// [`SessionError::Option`] if an option is unknown or has an invalid value.
    pub fn new(
        schema: &[ProtocolOption],
        requested: &BTreeMap<String, String>,
    ) -> Result<Self, SessionError> {
        for key in requested.keys() {
            let is_known = schema.iter().any(|field| field.name == key.as_str());
            if !is_known {
                return Err(SessionError::invalid_option(key, InvalidOption::Unknown));
            }
        }

        let mut values = BTreeMap::new();
        for field in schema {
            let text = requested.get(field.name).map_or(field.default, |text| text.trim());
            if !text.is_empty() {
                field
                    .kind
                    .check(text)
                    .map_err(|problem| SessionError::invalid_option(field.name, problem))?;
            } else if requested.contains_key(field.name) && !field.default.is_empty() {
                // An option with a default always has a value, so it cannot be set to nothing.
                return Err(SessionError::invalid_option(field.name, InvalidOption::Missing));
            }
            values.insert(field.name.to_owned(), text.to_owned());
        }

        Ok(Self(values))
    }

    /// Returns all options as text.
    #[must_use]
    pub fn texts(&self) -> &BTreeMap<String, String> {
        &self.0
    }

    /// Returns an option as text; empty if it has no value.
    #[must_use]
    pub fn text(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    /// Returns an option as a number, if it has a value.
    #[must_use]
    pub fn number(&self, name: &str) -> Option<u64> {
        self.text(name).parse().ok()
    }

    /// Returns an option as a list of texts.
    #[must_use]
    pub fn list(&self, name: &str) -> Vec<String> {
        split_list(self.text(name)).map(ToOwned::to_owned).collect()
    }

    /// Returns an option as named amounts, in their original order.
    #[must_use]
    pub fn amounts(&self, name: &str) -> Vec<(String, u64)> {
        split_list(self.text(name))
            .filter_map(|part| parse_amount(part).ok())
            .map(|(name, amount)| (name.to_owned(), amount))
            .collect()
    }
}

impl ProtocolOptionKind {
    /// Checks that `text` is a valid value of this kind.
    fn check(self, text: &str) -> Result<(), InvalidOption> {
        match self {
            Self::Choice(choices) if choices.contains(&text) => Ok(()),
            Self::Choice(choices) => {
                let choices = choices.iter().map(|&choice| choice.to_owned()).collect();
                Err(InvalidOption::InvalidChoice { choices })
            }
            Self::Integer { min, max, .. } => check_range(parse_number(text)?, min, max),
            Self::Texts { min, max } => {
                let texts: Vec<_> = split_list(text).collect();
                check_parts(&texts, min, max)
            }
            Self::Amounts { min, max, max_amount } => {
                let amounts = split_list(text).map(parse_amount).collect::<Result<Vec<_>, _>>()?;
                let names: Vec<_> = amounts.iter().map(|(name, _)| *name).collect();
                check_parts(&names, min, max)?;

                for (_, amount) in amounts {
                    check_range(amount, 1, max_amount)?;
                }
                Ok(())
            }
        }
    }
}

fn split_list(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').map(str::trim).filter(|part| !part.is_empty())
}

fn parse_number(text: &str) -> Result<u64, InvalidOption> {
    text.parse::<u64>().map_err(|_| InvalidOption::NotInteger)
}

fn check_range(number: u64, min: u64, max: u64) -> Result<(), InvalidOption> {
    if (min..=max).contains(&number) {
        Ok(())
    } else {
        Err(InvalidOption::OutOfRange { min, max })
    }
}

/// Parses `name=amount`.
fn parse_amount(part: &str) -> Result<(&str, u64), InvalidOption> {
    let (name, amount) = part.split_once('=').ok_or(InvalidOption::NotAmount)?;
    let name = name.trim();
    if name.is_empty() {
        return Err(InvalidOption::NotAmount);
    }

    Ok((name, parse_number(amount.trim())?))
}

/// Maximum length of a list item in bytes.
const MAX_ITEM_BYTES: usize = 64;

/// Checks that a list has `min` to `max` items, all of them short and different.
fn check_parts(parts: &[&str], min: usize, max: usize) -> Result<(), InvalidOption> {
    if !(min..=max).contains(&parts.len()) {
        return Err(InvalidOption::ItemCount { min, max });
    }
    if parts.iter().any(|part| part.len() > MAX_ITEM_BYTES) {
        return Err(InvalidOption::TooLong { max: MAX_ITEM_BYTES });
    }

    let mut sorted = parts.to_vec();
    sorted.sort_unstable();
    if sorted.array_windows().any(|[a, b]| a == b) {
        return Err(InvalidOption::Duplicate);
    }
    Ok(())
}
