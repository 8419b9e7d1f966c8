//! Patterns that select names, for settings that list agents, such as `monitor.exclude`.

use std::{fmt, str::FromStr};

use covey_types::ids::Name;

/// Comma-separated names and prefixes that end in `*`: `ticker, shop/*`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Names(Vec<NamePattern>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum NamePattern {
    Exact(Name),
    Prefix(String),
}

/// Parse error of [`Names`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected names, or prefixes with a star, like ticker, shop/*")]
pub struct NamePatternError;

impl Names {
    /// Selects no names.
    pub const NONE: Self = Self(Vec::new());

    /// Returns `true` if `name` is selected.
    #[must_use]
    pub fn has(&self, name: &Name) -> bool {
        self.0.iter().any(|pattern| match pattern {
            NamePattern::Exact(exact) => exact == name,
            NamePattern::Prefix(prefix) => name.as_str().starts_with(prefix),
        })
    }
}

impl FromStr for Names {
    type Err = NamePatternError;

    fn from_str(text: &str) -> Result<Self, NamePatternError> {
        let mut patterns = Vec::new();
        for word in text.split(',').map(str::trim) {
            if !word.is_empty() {
                patterns.push(word.parse()?);
            }
        }

        Ok(Self(patterns))
    }
}

impl FromStr for NamePattern {
    type Err = NamePatternError;

    fn from_str(word: &str) -> Result<Self, NamePatternError> {
        let Some(prefix) = word.strip_suffix('*') else {
            return Name::new(word).map(Self::Exact).map_err(|_no_name| NamePatternError);
        };

        // A prefix such as `shop/` need not be a valid name itself. It only has to be the beginning
        // of one, which we test by appending an arbitrary letter.
        let is_valid_prefix = prefix.is_empty() || Name::new(&format!("{prefix}x")).is_ok();
        if !is_valid_prefix {
            return Err(NamePatternError);
        }

        Ok(Self::Prefix(prefix.to_owned()))
    }
}

/// Writes the format that [`FromStr`] reads.
impl fmt::Display for Names {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, pattern) in self.0.iter().enumerate() {
            if index > 0 {
                f.write_str(", ")?;
            }
            match pattern {
                NamePattern::Exact(name) => name.fmt(f)?,
                NamePattern::Prefix(prefix) => write!(f, "{prefix}*")?,
            }
        }

        Ok(())
    }
}
