//! Names and values of secrets, such as passwords and API keys.
//!
//! A secret reaches a program as an environment variable, so both its name and its value must be
//! valid for such a variable. Names may appear anywhere. Values have a type of their own, which
//! keeps them out of logs.

use std::{fmt, str::FromStr, sync::Arc};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use zeroize::Zeroizing;

use crate::ids::{Name, checked_text};

/// Name of a secret: `VARIABLE` or `SCOPE/VARIABLE`, such as `db/POSTGRES_PASSWORD`.
///
/// Programs get the value as the environment variable `VARIABLE`. The scope is a [`Name`], and
/// keeps different values of the same variable apart.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(transparent)]
pub struct SecretName(Arc<str>);

/// Value of a secret. Debug output omits the text, and the memory is overwritten on drop.
#[derive(Clone, PartialEq, Eq)]
pub struct SecretValue(Zeroizing<String>);

/// Invalid name or value of a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SecretError {
    /// Name that an environment variable cannot have, or that belongs to Covey.
    #[error(
        "expected 1 to {} letters, digits and '_', without a digit at the start, alone or after \
         a scope such as db/; names that begin with COVEY_ belong to Covey",
        SecretName::MAX_LEN
    )]
    Name,
    /// Value that an environment variable cannot have.
    #[error("expected 1 to {} bytes of text without NUL", SecretValue::MAX_LEN)]
    Value,
}

impl SecretName {
    /// Maximum length of the variable in bytes. It is low because every member stores the name.
    pub const MAX_LEN: usize = 64;

    /// Parses `text`.
    ///
    /// # Errors
    ///
    /// Returns [`SecretError::Name`] if `text` is not a valid name.
    pub fn new(text: &str) -> Result<Self, SecretError> {
        let variable = match text.rsplit_once('/') {
            Some((scope, _)) if Name::new(scope).is_err() => return Err(SecretError::Name),
            Some((_, variable)) => variable,
            None => text,
        };

        let is_identifier = variable.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
            && variable.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let is_reserved = variable.starts_with("COVEY_");
        if !is_identifier || is_reserved || variable.len() > Self::MAX_LEN {
            return Err(SecretError::Name);
        }

        Ok(Self(text.into()))
    }

    /// Returns the name of the environment variable: the name without its scope.
    #[must_use]
    pub fn variable(&self) -> &str {
        self.0.rsplit('/').next().unwrap_or_default()
    }
}

impl SecretValue {
    /// Maximum length in bytes. At this length, 32 secrets take half of the 2 MiB that
    /// Linux allows for the arguments and environment of a program.
    pub const MAX_LEN: usize = 32 << 10;

    /// Creates a value.
    ///
    /// # Errors
    ///
    /// Returns [`SecretError::Value`] if `text` is empty or too long, or contains NUL.
    pub fn new(text: String) -> Result<Self, SecretError> {
        // The text is wrapped first, so that a rejected value is overwritten too.
        let text = Zeroizing::new(text);
        if text.is_empty() || text.len() > Self::MAX_LEN || text.contains('\0') {
            return Err(SecretError::Value);
        }

        Ok(Self(text))
    }

    /// Returns the text, for encryption and for the program that uses the secret.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

checked_text!(SecretName, SecretError);

/// Returns an input as an error may quote it. Of an address, only the scheme remains, because its
/// login, its path and its query may each be a password, and an invalid one has no certain parts.
#[must_use]
pub fn quotable(input: &str) -> String {
    if let Some((start, _)) = input.split_once("://") {
        let scheme = start.rsplit(|c: char| !c.is_ascii_alphanumeric()).next();
        return format!("{}://…", scheme.unwrap_or_default());
    }

    match input.rsplit_once('@') {
        Some((login, host)) if login.contains(':') => format!("…@{host}"),
        _ => input.to_owned(),
    }
}

impl fmt::Debug for SecretValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SecretValue(***)")
    }
}

/// Writes the value in plain text. The only message with a value is the request that sets a secret.
impl Serialize for SecretValue {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.reveal())
    }
}

impl<'de> Deserialize<'de> for SecretValue {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Self::new(text).map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_those_of_environment_variables() {
        for name in ["API_TOKEN", "_a", "a1"] {
            assert!(SecretName::new(name).is_ok(), "{name}");
        }
        for name in ["", "1A", "A-B", "A=B", "É", "COVEY_TOKEN", &"A".repeat(65)] {
            assert_eq!(SecretName::new(name), Err(SecretError::Name), "{name}");
        }
    }

    #[test]
    fn scope_is_no_part_of_the_variable() {
        for name in ["TOKEN", "db/TOKEN", "lab/db/TOKEN"] {
            assert_eq!(SecretName::new(name).unwrap().variable(), "TOKEN");
        }
        for name in ["/TOKEN", "db/", "Db/TOKEN", "db/COVEY_TOKEN"] {
            assert_eq!(SecretName::new(name), Err(SecretError::Name), "{name}");
        }
    }

    #[test]
    fn addresses_are_quoted_without_credentials() {
        assert_eq!(quotable("smtps://ann:horse@a.example?from=A <a@b>"), "smtps://…");
        assert_eq!(quotable("KEY=horse ntfy:https://a.example/horse"), "https://…");
        assert_eq!(quotable("ann:horse@ghcr.io"), "…@ghcr.io");
        assert_eq!(quotable("ann@a.example"), "ann@a.example");
    }

    #[test]
    fn value_is_in_no_debug_output_and_in_no_error() {
        let value = SecretValue::new("correct horse".to_owned()).unwrap();
        assert!(!format!("{value:?}").contains("horse"));

        let error = serde_json::from_str::<SecretValue>(r#""correct\u0000horse""#).unwrap_err();
        assert!(!error.to_string().contains("horse"), "{error}");
    }
}
