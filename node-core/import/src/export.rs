//! Export of a cluster's agents and schedules as a compose file that `covey apply` reads.

use std::collections::BTreeSet;

use covey_types::{Name, agent::Runtime, secret::SecretName};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Map, Value, json};
use ts_rs::TS;

use crate::{compare::ClusterContents, extension::Extension, passwords::PlainPasswords};

/// Words that some reader of YAML takes for a switch or for `null`.
const KEYWORDS: [&str; 9] = ["false", "n", "no", "null", "off", "on", "true", "y", "yes"];

/// File that describes a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ClusterFile {
    /// Compose file in YAML.
    pub text: String,
    /// Sentences on all that a new cluster needs besides the file, which has them as comments.
    pub omissions: Vec<String>,
    /// Sentences on the passwords that the file contains or may contain, which are comments too.
    pub warnings: Vec<String>,
}

impl ClusterContents {
    /// Returns the file that describes all agents and schedules, without default values.
    #[must_use]
    pub fn export(&self) -> ClusterFile {
        let mut agents = Map::new();
        for agent in &self.agents {
            let mut fields = stated_fields(&agent.spec);
            fields.extend(agent.on.as_deref().map(|on| ("on".to_owned(), Value::from(on))));
            fields.extend(agent.is_stopped.then(|| ("stopped".to_owned(), Value::Bool(true))));
            agents.insert(agent.spec.name.to_string(), Value::Object(fields));
        }
        let mut schedules = Map::new();
        for schedule in &self.schedules {
            schedules.insert(schedule.name.to_string(), Value::Object(stated_fields(schedule)));
        }

        let passwords = self.plain_passwords();
        let warnings = self.warnings(&passwords);
        let omissions = self.omissions(&passwords);

        let mut lines = vec!["# Agents and schedules of a cluster, for `covey apply`.".to_owned()];
        lines.extend(
            warnings
                .iter()
                .chain(&omissions)
                .map(|sentence| format!("# {}", sentence.replace(char::is_control, " "))),
        );
        let root = json!({ "scope": "cluster", "agents": agents, "schedules": schedules });
        write_entry(&mut lines, &format!("{}:", Extension::KEY), 1, &root);
        ClusterFile { text: lines.join("\n") + "\n", omissions, warnings }
    }

    fn warnings(&self, passwords: &PlainPasswords) -> Vec<String> {
        let unreadable = self.used_secrets().filter(|name| self.is_unreadable(name));
        let lists: [(&str, BTreeSet<&str>); 3] = [
            (
                "Keep this file private. It seems to have passwords in",
                passwords.places.iter().map(String::as_str).collect(),
            ),
            (
                "In the file, as plain text: the values of the secrets",
                passwords.secrets.iter().map(SecretName::as_str).collect(),
            ),
            (
                "This computer can't check the file for the values of the secrets",
                unreadable.map(SecretName::as_str).collect(),
            ),
        ];

        let lists = lists.into_iter().filter(|(_, names)| !names.is_empty());
        lists
            .map(|(start, names)| format!("{start} {}.", Vec::from_iter(names).join(", ")))
            .collect()
    }

    /// Iterates over the secrets that agents and schedules get.
    fn used_secrets(&self) -> impl Iterator<Item = &SecretName> {
        let jobs = self.schedules.iter().filter_map(|schedule| schedule.job.as_ref());
        let of_agents = self.agents.iter().flat_map(|agent| &agent.spec.secrets);
        of_agents.chain(jobs.flat_map(|job| &job.secrets))
    }

    fn is_unreadable(&self, secret: &SecretName) -> bool {
        self.secrets.get(secret).is_some_and(Option::is_none)
    }

    fn omissions(&self, passwords: &PlainPasswords) -> Vec<String> {
        let specs = || self.agents.iter().map(|agent| &agent.spec);
        let jobs =
            || self.schedules.iter().filter_map(|entry| Some((&entry.name, entry.job.as_ref()?)));
        let secrets = self
            .used_secrets()
            .filter(|name| !passwords.secrets.contains(*name) && !self.is_unreadable(name));
        let with_data = specs().filter(|spec| spec.keeps_state()).map(|spec| spec.name.as_str());
        let with_tree = specs().filter(
            |spec| matches!(&spec.runtime, Runtime::Program(program) if program.tree.is_some()),
        );
        let with_files = jobs().filter(|(_, job)| job.files().next().is_some());
        let with_files = with_tree.map(|spec| &spec.name).chain(with_files.map(|(name, _)| name));
        let with_text = specs().filter(|spec| spec.document().is_some());
        let lists: [(&str, BTreeSet<&str>); 4] = [
            ("values of the secrets", secrets.map(SecretName::as_str).collect()),
            ("data of", with_data.collect()),
            ("compose text of", with_text.map(|spec| spec.name.as_str()).collect()),
            ("stored files of", with_files.map(Name::as_str).collect()),
        ];
        let lists = lists.into_iter().filter(|(_, names)| !names.is_empty());
        let sentences = lists.map(|(subject, names)| {
            format!("Not in the file: the {subject} {}.", Vec::from_iter(names).join(", "))
        });
        sentences.collect()
    }
}

/// Returns the fields of `item` without its name, and without each field whose absence gives the
/// same item.
fn stated_fields<T: Serialize + DeserializeOwned + PartialEq>(item: &T) -> Map<String, Value> {
    // Cannot fail: all fields can be serialized as JSON.
    let mut root = serde_json::to_value(item).unwrap_or_default();
    let mut pointers = vec![String::new()];
    while let Some(pointer) = pointers.pop() {
        let value = root.pointer(&pointer);
        let length = value.and_then(Value::as_array).map_or(0, Vec::len);
        pointers.extend((0..length).map(|index| format!("{pointer}/{index}")));
        let fields = value.and_then(Value::as_object);
        let keys: Vec<String> = fields.into_iter().flat_map(Map::keys).cloned().collect();
        for key in keys {
            let mut shorter = root.clone();
            if let Some(Value::Object(fields)) = shorter.pointer_mut(&pointer) {
                fields.remove(&key);
            }
            if T::deserialize(&shorter).is_ok_and(|parsed| parsed == *item) {
                root = shorter;
            } else if key != "files" {
                // Each attempt copies all files, so theirs would take quadratic time.
                pointers.push(format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1")));
            }
        }
    }
    let Value::Object(mut fields) = root else { return Map::new() };
    fields.remove("name");
    fields
}

/// Appends `value` after `head`, which is a key or a dash. Its parts are indented `depth` times.
fn write_entry(lines: &mut Vec<String>, head: &str, depth: usize, value: &Value) {
    let indent = "  ".repeat(depth);
    if let Some(fields) = value.as_object().filter(|fields| !fields.is_empty()) {
        lines.push(head.to_owned());
        for (key, value) in fields {
            let key = if is_word(key) { key.clone() } else { quote(key) };
            write_entry(lines, &format!("{indent}{key}:"), depth + 1, value);
        }
    } else if let Some(items) = value.as_array().filter(|items| items.iter().any(is_nested)) {
        lines.push(head.to_owned());
        for item in items {
            write_entry(lines, &format!("{indent}-"), depth + 1, item);
        }
    } else {
        lines.push(format!("{head} {}", inline(value)));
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

/// Returns `text` in double quotes, with escapes for all that YAML would not keep.
fn quote(text: &str) -> String {
    let escape = |c: char| match c {
        '"' | '\\' => format!("\\{c}"),
        '\n' => "\\n".to_owned(),
        c if c.is_control() || matches!(c, '\u{2028}' | '\u{2029}' | '\u{feff}') => {
            format!("\\u{:04x}", u32::from(c))
        }
        c => c.to_string(),
    };
    format!("\"{}\"", text.chars().map(escape).collect::<String>())
}
