//! Alternative names for language models.
//!
//! With the setting `models.aliases`, a program that asks for a fixed name such as `gpt-4o` gets a
//! model that the cluster serves. This file reads and writes the text of that setting.

use std::{collections::BTreeMap, fmt, str::FromStr};

use super::SettingProblem;

/// Aliases with their models, separated by semicolons: `gpt-4o = qwen3:32b, qwen3.gguf`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ModelAliases(BTreeMap<String, Vec<String>>);

impl ModelAliases {
    /// Contains no alias.
    pub const NONE: Self = Self(BTreeMap::new());

    /// Iterates over the aliases with their models, ordered by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &[String])> {
        self.0
            .iter()
            .map(|(alias, models)| (alias.as_str(), models.as_slice()))
    }
}

impl FromStr for ModelAliases {
    type Err = SettingProblem;

    fn from_str(text: &str) -> Result<Self, SettingProblem> {
        let mut aliases = BTreeMap::new();
        for entry in text.split(';').filter(|entry| !entry.trim().is_empty()) {
            let (alias, models) = parse_entry(entry).ok_or(SettingProblem::NotModelAliases)?;
            let is_duplicate = aliases.insert(alias, models).is_some();
            if is_duplicate {
                return Err(SettingProblem::NotModelAliases);
            }
        }

        Ok(Self(aliases))
    }
}

/// Parses `ALIAS = MODEL, MODEL, …` into the alias and its models.
fn parse_entry(entry: &str) -> Option<(String, Vec<String>)> {
    let (alias, models) = entry.split_once('=')?;
    let alias = parse_name(alias)?;
    let models = models.split(',').map(parse_name).collect::<Option<_>>()?;

    Some((alias, models))
}

/// Parses the name of an alias or a model, which must not contain the separators of an entry.
fn parse_name(text: &str) -> Option<String> {
    let name = text.trim();
    if name.is_empty() || name.contains(['=', ',']) || name.contains(char::is_control) {
        return None;
    }

    Some(name.to_owned())
}

/// Writes the format that [`FromStr`] reads.
impl fmt::Display for ModelAliases {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entries = self
            .iter()
            .map(|(alias, models)| format!("{alias} = {}", models.join(", ")));
        f.write_str(&entries.collect::<Vec<_>>().join("; "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_alias_is_defined_once_and_has_a_model() {
        let aliases: ModelAliases = "smol=smol:latest,my smol.gguf; gpt-4o = a/b;".parse().unwrap();

        assert_eq!(aliases.to_string(), "gpt-4o = a/b; smol = smol:latest, my smol.gguf");
        for text in ["a", "a =", "= b", "a = b,", "a = b = c", "a, b = c", "a = b; a = c"] {
            assert_eq!(
                text.parse::<ModelAliases>(),
                Err(SettingProblem::NotModelAliases),
                "{text}"
            );
        }
    }
}
