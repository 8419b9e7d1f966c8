//! Texts of agents and schedules that are stored without encryption.
//!
//! The plan, the export and the report on a stolen computer all search these texts for passwords.
//! We collect them from the serialized form, so a new field is covered without a change here.

use covey_types::agent::{AgentSpec, Runtime};
use serde::Serialize;
use serde_json::Value;

use crate::{credential, schedule::ImportedSchedule};

/// Fields that hold identifiers, and are not searched. A weak password such as `postgres` would
/// match the name of an image or a user by chance.
const IDENTIFIER_FIELDS: [&str; 14] = [
    "adopted",
    "compose_name",
    "container_name",
    "depends_on",
    "folder",
    "image",
    "kind",
    "mounts",
    "name",
    "networks",
    "ports",
    "secrets",
    "user",
    "volumes",
];
/// Fields whose keys the user chooses.
const MAP_FIELDS: [&str; 5] = ["env", "labels", "metadata", "params", "services"];

/// Text in an agent or a schedule, which every member can read.
#[derive(Debug)]
pub(crate) struct PlainField {
    /// Keys that lead to the text.
    path: Vec<String>,
    pub(crate) text: String,
}

impl PlainField {
    /// Lists the texts of an agent, including the files in its specification.
    pub(crate) fn of_agent(spec: &AgentSpec) -> Vec<Self> {
        let mut spec = spec.clone();
        // The document only says where the compose file is stored, so it needn't be searched.
        spec.set_document(None);

        // The contents of files are bytes, so they are taken out and decoded here.
        let mut fields = Vec::new();
        if let Runtime::Program(program) = &mut spec.runtime {
            fields.extend(program.files.drain(..).map(|file| Self {
                path: vec![format!("the file {}", file.path)],
                text: String::from_utf8_lossy(&file.contents).into_owned(),
            }));
        }

        collect(&[], &to_value(&spec), &mut fields);
        fields
    }

    /// Lists the texts of a schedule.
    pub(crate) fn of_schedule(schedule: &ImportedSchedule) -> Vec<Self> {
        let mut fields = Vec::new();
        collect(&[], &to_value(schedule), &mut fields);
        fields
    }

    /// Returns the name of the field for people, such as `db.health.test`.
    pub(crate) fn name(&self) -> String {
        self.path
            .iter()
            .map(String::as_str)
            .skip_while(|key| matches!(*key, "runtime" | "services" | "job"))
            .collect::<Vec<_>>()
            .join(".")
    }

    /// Returns `true` if the field is an environment variable.
    pub(crate) fn is_variable(&self) -> bool {
        matches!(&*self.path, [.., parent, _] if parent == "env")
    }

    /// Returns `true` if the name or the text of the field suggests a password.
    pub(crate) fn looks_like_password(&self) -> bool {
        let key = self.path.last().map_or("", String::as_str);

        key.ends_with(".env")
            || credential::is_credential(key, &self.text)
            || self.text.split_whitespace().any(is_password_argument)
    }
}

/// Whether a word of a command passes a credential, as `--password` and `TOKEN=abc` do.
fn is_password_argument(word: &str) -> bool {
    let (name, value) = word.split_once('=').unwrap_or((word, ""));
    let is_option_or_assignment = word.starts_with("--") || !value.is_empty();
    let is_reference = value.starts_with('$');

    is_option_or_assignment && !is_reference && credential::is_credential(name, value)
}

fn to_value(item: &impl Serialize) -> Value {
    // Cannot fail: all fields can be serialized as JSON.
    serde_json::to_value(item).unwrap_or_default()
}

/// Appends the texts in `value`, which is the field at `path`.
fn collect(path: &[String], value: &Value, fields: &mut Vec<PlainField>) {
    match value {
        Value::String(text) if !text.is_empty() => {
            fields.push(PlainField { path: path.to_vec(), text: text.clone() });
        }

        Value::Array(items) => {
            // Compose splits a command into words, and so also splits a password that has spaces.
            // A list of strings is therefore joined into one text.
            let words: Option<Vec<&str>> = items.iter().map(Value::as_str).collect();
            if let Some(words) = words {
                collect(path, &Value::String(words.join(" ")), fields);
            } else {
                for item in items {
                    collect(path, item, fields);
                }
            }
        }

        Value::Object(entries) => {
            // Skip identifier fields, but not a label or service that happens to be called `user`.
            let is_map = path.last().is_some_and(|key| MAP_FIELDS.contains(&key.as_str()));
            for (key, entry) in entries {
                if is_map || !IDENTIFIER_FIELDS.contains(&key.as_str()) {
                    let mut entry_path = path.to_vec();
                    entry_path.push(key.clone());
                    collect(&entry_path, entry, fields);
                }
            }
        }

        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}
