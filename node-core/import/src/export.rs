//! Export of a cluster's agents and schedules as a compose file that `covey apply` reads.
//!
//! Everything is written under the key `x-covey`, and applying the file to the same cluster changes
//! nothing. Comments at the top tell the user what the file lacks, such as data and the values of
//! secrets, and that it has all commands and variables.

use std::collections::BTreeSet;

use covey_types::{agent::Runtime, secret::SecretName};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Map, Value, json};
use ts_rs::TS;

use crate::{compare::ClusterContents, extension::Extension};

/// Words that need quotes, because some YAML parsers read them as a boolean or as `null`.
const KEYWORDS: [&str; 9] = ["false", "n", "no", "null", "off", "on", "true", "y", "yes"];

/// File that describes a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ClusterFile {
    /// Compose file in YAML.
    pub text: String,
    /// Sentences that say what the file lacks, such as data. They are also comments in `text`.
    pub omissions: Vec<String>,
    /// Warnings that the file may contain passwords. They are comments in `text` too.
    pub warnings: Vec<String>,
}

impl ClusterContents {
    /// Returns the file that describes all agents and schedules, without default values.
    #[must_use]
    pub fn export(&self) -> ClusterFile {
        let mut agents = Map::new();
        for agent in &self.agents {
            let mut fields = non_default_fields(&agent.spec);
            if let Some(on) = &agent.on {
                fields.insert("on".to_owned(), Value::String(on.clone()));
            }
            if agent.is_stopped {
                fields.insert("stopped".to_owned(), Value::Bool(true));
            }
            agents.insert(agent.spec.name.to_string(), Value::Object(fields));
        }

        let mut schedules = Map::new();
        for schedule in &self.schedules {
            schedules
                .insert(schedule.name.to_string(), Value::Object(non_default_fields(schedule)));
        }

        let is_private = self.agents.iter().any(|agent| agent.spec.has_private_parts())
            || self.schedules.iter().any(|schedule| schedule.job.is_some());
        let warning = "Keep this file private: it has all commands and variables, with any \
                       passwords in them.";
        let warnings = Vec::from_iter(is_private.then(|| warning.to_owned()));
        let omissions = self.omissions();

        let mut lines = vec!["# Agents and schedules of a cluster, for `covey apply`.".to_owned()];
        for sentence in warnings.iter().chain(&omissions) {
            // A line break would end the comment.
            lines.push(format!("# {}", sentence.replace(char::is_control, " ")));
        }

        let root = json!({ "scope": "cluster", "agents": agents, "schedules": schedules });
        let depth = 1;
        write_entry(&mut lines, &format!("{}:", Extension::KEY), depth, &root);

        ClusterFile { text: lines.join("\n") + "\n", omissions, warnings }
    }

    /// Iterates over the secrets that agents and schedules get.
    fn used_secrets(&self) -> impl Iterator<Item = &SecretName> {
        let jobs = self.schedules.iter().filter_map(|schedule| schedule.job.as_ref());
        let of_agents = self.agents.iter().flat_map(|agent| &agent.spec.secrets);
        of_agents.chain(jobs.flat_map(|job| &job.secrets))
    }

    /// Returns a sentence for each kind of thing that the cluster has and the file lacks.
    fn omissions(&self) -> Vec<String> {
        let secrets: BTreeSet<&str> = self.used_secrets().map(SecretName::as_str).collect();

        let mut with_data = BTreeSet::new();
        let mut with_compose_file = BTreeSet::new();
        let mut with_files = BTreeSet::new();
        for agent in &self.agents {
            let spec = &agent.spec;
            if spec.keeps_state() {
                with_data.insert(spec.name.as_str());
            }
            if spec.document().is_some() {
                with_compose_file.insert(spec.name.as_str());
            }
            if matches!(&spec.runtime, Runtime::Program(program) if program.tree.is_some()) {
                with_files.insert(spec.name.as_str());
            }
        }
        for schedule in &self.schedules {
            if let Some(job) = &schedule.job
                && job.files().next().is_some()
            {
                with_files.insert(schedule.name.as_str());
            }
        }

        let lists = [
            ("values of the secrets", secrets),
            ("data of", with_data),
            ("compose text of", with_compose_file),
            ("stored files of", with_files),
        ];
        lists
            .into_iter()
            .filter(|(_, names)| !names.is_empty())
            .map(|(subject, names)| {
                format!("Not in the file: the {subject} {}.", Vec::from_iter(names).join(", "))
            })
            .collect()
    }
}

/// Returns the fields of `item`, without its name and without default values.
///
/// Defaults are found by trial: a field is dropped if the rest still parses to the same item.
fn non_default_fields<T: Serialize + DeserializeOwned + PartialEq>(item: &T) -> Map<String, Value> {
    // Cannot fail: all fields can be serialized as JSON.
    let mut root = serde_json::to_value(item).unwrap_or_default();

    // JSON pointers (RFC 6901) to the values that are yet to be visited; "" is the root.
    let mut pointers = vec![String::new()];
    while let Some(pointer) = pointers.pop() {
        let keys: Vec<String> = match root.pointer(&pointer) {
            Some(Value::Object(fields)) => fields.keys().cloned().collect(),
            Some(Value::Array(items)) => {
                pointers.extend((0..items.len()).map(|index| format!("{pointer}/{index}")));
                continue;
            }
            _ => continue,
        };

        for key in keys {
            let mut shorter = root.clone();
            if let Some(Value::Object(fields)) = shorter.pointer_mut(&pointer) {
                fields.remove(&key);
            }

            if T::deserialize(shorter.clone()).is_ok_and(|parsed| parsed == *item) {
                root = shorter;
            } else if key != "files" {
                // The field is needed, but may have defaults inside. `files` is not searched: each
                // trial copies all files, so that would take quadratic time.
                let escaped_key = key.replace('~', "~0").replace('/', "~1");
                pointers.push(format!("{pointer}/{escaped_key}"));
            }
        }
    }

    let Value::Object(mut fields) = root else {
        return Map::new();
    };
    fields.remove("name");
    fields
}

/// Writes `value` as YAML after `head`, which is a key or a list item's dash. Nested entries are
/// indented by `depth` levels.
pub(crate) fn write_entry(lines: &mut Vec<String>, head: &str, depth: usize, value: &Value) {
    let indent = "  ".repeat(depth);

    match value {
        Value::Object(fields) if !fields.is_empty() => {
            lines.push(head.to_owned());
            for (key, value) in fields {
                let key = if is_word(key) { key.clone() } else { quote(key) };
                write_entry(lines, &format!("{indent}{key}:"), depth + 1, value);
            }
        }
        Value::Array(items) if items.iter().any(is_nested) => {
            lines.push(head.to_owned());
            for item in items {
                write_entry(lines, &format!("{indent}-"), depth + 1, item);
            }
        }
        _ => lines.push(format!("{head} {}", inline(value))),
    }
}

fn is_nested(value: &Value) -> bool {
    value.is_object() || value.is_array()
}

/// Returns a scalar, a list of scalars or an empty mapping on one line.
fn inline(value: &Value) -> String {
    match value {
        Value::String(text) => {
            let is_keyword = KEYWORDS.contains(&text.to_ascii_lowercase().as_str());
            if is_word(text) && !is_keyword {
                text.clone()
            } else {
                // The import would take a single `$` for a reference to a variable.
                quote(&text.replace('$', "$$"))
            }
        }
        Value::Array(items) => {
            format!("[{}]", items.iter().map(inline).collect::<Vec<_>>().join(", "))
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::Object(_) => value.to_string(),
    }
}

/// Returns `true` for a text that needs no quotes.
fn is_word(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/')
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "_./-".contains(c))
}

/// Returns `text` as a double-quoted YAML string.
fn quote(text: &str) -> String {
    format!("\"{}\"", text.chars().map(escape).collect::<String>())
}

/// Returns a character as it is written between double quotes.
fn escape(c: char) -> String {
    match c {
        '"' | '\\' => format!("\\{c}"),
        '\n' => "\\n".to_owned(),
        // These three are the line separator, the paragraph separator and the byte order mark.
        c if c.is_control() || matches!(c, '\u{2028}' | '\u{2029}' | '\u{feff}') => {
            format!("\\u{:04x}", u32::from(c))
        }
        c => c.to_string(),
    }
}
