//! Further names for language models.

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
        self.0.iter().map(|(alias, models)| (alias.as_str(), models.as_slice()))
    }
}

impl FromStr for ModelAliases {
    type Err = SettingProblem;

    fn from_str(text: &str) -> Result<Self, SettingProblem> {
        let mut aliases = BTreeMap::new();
        for entry in text.split(';').filter(|entry| !entry.trim().is_empty()) {
            let (alias, models) = parse_entry(entry).ok_or(SettingProblem::NotModelAliases)?;
            if aliases.insert(alias, models).is_some() {
                return Err(SettingProblem::NotModelAliases);
            }
        }
        Ok(Self(aliases))
    }
}

fn parse_entry(entry: &str) -> Option<(String, Vec<String>)> {
    let parse_name = |text: &str| {
        let name = text.trim();
        let is_reserved = |c: char| c.is_control() || matches!(c, '=' | ',');
        (!name.is_empty() && !name.contains(is_reserved)).then(|| name.to_owned())
    };
    let (alias, models) = entry.split_once('=')?;
    Some((parse_name(alias)?, models.split(',').map(parse_name).collect::<Option<_>>()?))
}

/// Writes the format that [`FromStr`] reads.
impl fmt::Display for ModelAliases {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entries = self.iter().map(|(alias, models)| format!("{alias} = {}", models.join(", ")));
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
