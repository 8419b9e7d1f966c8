//! Differences between two specifications, field by field.
//!
//! The comparison reads the JSON form, so it covers every field without naming one.

use std::{collections::BTreeSet, fmt};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use ts_rs::TS;

use crate::agent::{AgentLimits, AgentSpec, PortBinding, blob};

/// Field that differs between two specifications.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct FieldChange {
    /// Path of the field, such as `runtime.env.MODE`. An entry of a list appears under its name or
    /// path, as in `ports.web.number`.
    pub field: String,
    /// Earlier value as text; `None` if the field was absent or empty.
    pub before: Option<String>,
    /// New value as text; `None` if the field is absent or empty.
    pub after: Option<String>,
}

impl FieldChange {
    /// Returns the name of the field for people. A rare field keeps its path, which is also the
    /// name by which `covey agent set` changes it.
    fn title(&self) -> String {
        let field = self.field.as_str();
        if let Some(variable) = field.strip_prefix("runtime.env.") {
            return format!("variable {variable}");
        }
        if let Some(path) = self.file_path() {
            return format!("file {path}");
        }

        let of_service = field.strip_prefix("runtime.services.");
        let Some((service, part)) = of_service.and_then(|rest| rest.split_once('.')) else {
            return match field {
                "runtime.command" => "command",
                "runtime.tree" => "files",
                _ => field,
            }
            .to_owned();
        };

        match (part, part.strip_prefix("env.")) {
            (_, Some(variable)) => format!("variable {variable} of {service}"),
            ("image" | "digest" | "image_id", None) => format!("image of {service}"),
            ("bindings", None) => format!("ports of {service}"),
            ("command" | "volumes", None) => format!("{part} of {service}"),
            (_, None) => field.to_owned(),
        }
    }

    /// Returns the path of the program's file whose contents have changed, if that is the change.
    fn file_path(&self) -> Option<&str> {
        self.field.strip_prefix("runtime.files.")?.strip_suffix(".contents")
    }

    /// Returns `true` if the values are hashes or ids, which tell a person only that they differ.
    fn is_opaque(&self) -> bool {
        const FIELDS: [&str; 3] = [TEXT_FIELD, "runtime.tree", "runtime.home"];
        const OF_SERVICE: [&str; 2] = [".digest", ".image_id"];

        let is_users = self.field.contains(".env.") || self.field.contains(".labels.");
        FIELDS.contains(&self.field.as_str())
            || self.file_path().is_some()
            || (!is_users && OF_SERVICE.iter().any(|suffix| self.field.ends_with(suffix)))
    }
}

impl fmt::Display for FieldChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let title = self.title();

        match (self.before.as_deref(), self.after.as_deref()) {
            (None, Some(_)) if self.file_path().is_some() => write!(f, "{title}: added"),
            (Some(_), None) if self.file_path().is_some() => write!(f, "{title}: removed"),
            _ if self.is_opaque() => write!(f, "{title}: changed"),
            (before, after) => {
                write!(f, "{title}: {} → {}", before.unwrap_or("–"), after.unwrap_or("–"))
            }
        }
    }
}

/// Pseudo-field under which a change of a project's compose text is listed. Its value is the
/// text's revision id, not the text itself.
pub const TEXT_FIELD: &str = "compose text";
/// Keys that identify an entry of a list: of a port, a file and a dependency.
const ENTRY_KEYS: [&str; 3] = ["name", "path", "on"];

/// Returns the fields that differ, sorted by path; empty if the specifications are equal.
#[must_use]
pub fn between(before: &AgentSpec, after: &AgentSpec) -> Vec<FieldChange> {
    let mut changes = Vec::new();
    if before.document() != after.document() {
        changes.push(change(TEXT_FIELD, revision_text(before), revision_text(after)));
    }
    let root_path = "";
    compare(root_path, &json_without_document(before), &json_without_document(after), &mut changes);

    // Leave out Covey's own bookkeeping. A new `image_id` adds nothing if the same service's new
    // `digest` is listed, and `skipped_image` only remembers an image that was rolled back.
    let redundant_ids: Vec<String> = changes
        .iter()
        .filter_map(|change| change.field.strip_suffix(".digest"))
        .map(|service| format!("{service}.image_id"))
        .collect();
    changes.retain(|change| {
        !redundant_ids.contains(&change.field) && !is_skipped_image(&change.field)
    });

    changes
}

/// Returns the value of [`TEXT_FIELD`]; `None` if the agent has no stored compose text.
fn revision_text(spec: &AgentSpec) -> Option<String> {
    let document = spec.document()?;
    let state = if document.is_edited { " (not in the file)" } else { "" };
    Some(format!("{}{state}", document.revision()?))
}

/// Returns the specification as JSON, without the reference to its compose text (`document`),
/// which is compared separately.
fn json_without_document(spec: &AgentSpec) -> Value {
    let mut spec = spec.clone();
    spec.set_document(None);

    // Cannot fail: all fields can be serialized as JSON.
    serde_json::to_value(spec).unwrap_or_default()
}

/// Returns `true` for a service's `skipped_image` field, but not for an environment variable or a
/// label that happens to have that name.
fn is_skipped_image(field: &str) -> bool {
    field.ends_with(".skipped_image") && !field.contains(".env.") && !field.contains(".labels.")
}

/// Compares two values of `field` recursively, and appends their differences to `changes`.
fn compare(field: &str, before: &Value, after: &Value, changes: &mut Vec<FieldChange>) {
    if before == after {
        return;
    }
    let (Some(old), Some(new)) = (children(before), children(after)) else {
        changes.push(change(field, format_value(field, before), format_value(field, after)));
        return;
    };

    let count_before = changes.len();
    let keys: BTreeSet<_> = old.keys().chain(new.keys()).collect();
    for key in keys {
        let path = if field.is_empty() {
            key.clone()
        } else {
            format!("{field}.{key}")
        };
        let old_child = old.get(key).unwrap_or(&Value::Null);
        let new_child = new.get(key).unwrap_or(&Value::Null);
        compare(&path, old_child, new_child, changes);
    }

    // If no child differs, then either a list was reordered, or an object with only empty fields
    // was added or removed. Both matter: an agent's address leads to its first port, and a
    // confinement restricts a program even if it lists no paths.
    let has_children = !old.is_empty() || !new.is_empty();
    if has_children && changes.len() == count_before {
        changes.push(change(field, outline(before), outline(after)));
    }
}

fn change(field: &str, before: Option<String>, after: Option<String>) -> FieldChange {
    FieldChange { field: field.to_owned(), before, after }
}

/// Returns the parts of a value by key; `None` for a value that is compared as a whole.
fn children(value: &Value) -> Option<Map<String, Value>> {
    match value {
        Value::Null => Some(Map::new()),
        Value::Object(fields) => Some(fields.clone()),
        Value::Array(entries) => {
            // A list is compared entry by entry only if each entry has a key of its own.
            let mut by_key = Map::new();
            for entry in entries {
                let key = key_of(entry)?.to_owned();
                if by_key.insert(key, entry.clone()).is_some() {
                    return None;
                }
            }
            Some(by_key)
        }
        Value::Bool(_) | Value::Number(_) | Value::String(_) => None,
    }
}

fn key_of(entry: &Value) -> Option<&str> {
    ENTRY_KEYS.iter().find_map(|key| entry.get(key)?.as_str())
}

/// Returns the keys of a list's entries in their order, or `on` for an object.
fn outline(value: &Value) -> Option<String> {
    if value.is_object() {
        return Some("on".to_owned());
    }

    let keys: Vec<_> = value.as_array()?.iter().filter_map(key_of).collect();
    Some(keys.join(" "))
}

/// Formats a value for people. The contents of a file appear only as their size and hash.
fn format_value(field: &str, value: &Value) -> Option<String> {
    let no_memory_limit = u64::from(AgentLimits::MAX_MEMORY_MIB);
    if field == "limits.memory_mib" && value.as_u64() == Some(no_memory_limit) {
        return Some("no limit".to_owned());
    }

    match value {
        Value::Null => None,
        Value::Array(entries) if entries.is_empty() => None,
        Value::Array(entries) if entries.iter().any(Value::is_object) => {
            let entries = entries.iter().map(|entry| format_record(field, entry));
            Some(entries.collect::<Vec<_>>().join(", "))
        }
        Value::Array(entries) => {
            Some(entries.iter().map(format_entry).collect::<Vec<_>>().join(" "))
        }
        Value::String(contents) if field.contains(".files.") && field.ends_with(".contents") => {
            let bytes = blob::decode(contents).unwrap_or_default();
            let hash: String = blake3::hash(&bytes).to_hex().chars().take(8).collect();
            Some(format!("{} bytes ({hash})", bytes.len()))
        }
        Value::String(text) if !text.is_empty() => Some(text.clone()),
        Value::String(_) | Value::Bool(_) | Value::Number(_) | Value::Object(_) => {
            Some(value.to_string())
        }
    }
}

/// Formats an entry of a list that has fields: a published port as in a compose file, and any other
/// as `key=value` pairs.
fn format_record(field: &str, entry: &Value) -> String {
    if field.ends_with(".bindings")
        && let Ok(binding) = PortBinding::deserialize(entry)
    {
        return binding.to_string();
    }
    let Value::Object(fields) = entry else {
        return format_entry(entry);
    };

    let mut pairs = Vec::new();
    for (key, value) in fields {
        let text = match value {
            Value::Object(_) => Some(format!("({})", format_record(key, value))),
            _ => format_value(key, value),
        };
        pairs.extend(text.map(|text| format!("{key}={text}")));
    }
    pairs.join(" ")
}

/// Returns an entry of a list, in quotes unless it is one word.
fn format_entry(value: &Value) -> String {
    match value.as_str() {
        Some(text) if !text.is_empty() && !text.contains(char::is_whitespace) => text.to_owned(),
        _ => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        agent::{Port, Program, Project, ProjectService, Runtime, SpecFile},
        ids::Name,
    };

    #[test]
    fn each_changed_field_is_listed_with_both_values() {
        let command = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect();
        let old = Program { command: command(&["serve"]), ..Program::default() };
        let env = [("MODE".to_owned(), "fast".to_owned())].into();
        let new = Program { command: command(&["serve", "a b"]), env, ..Program::default() };

        assert_eq!(lines(&spec(old.clone()), &spec(old.clone())), [""; 0]);
        assert_eq!(
            lines(&spec(old), &AgentSpec { replicas: 3, ..spec(new) }),
            ["replicas: 1 → 3", "command: serve → serve \"a b\"", "variable MODE: – → fast"]
        );
    }

    #[test]
    fn change_of_a_service_is_told_without_json_and_hashes() {
        let with = |target, digit: &str| {
            let binding = PortBinding { number: Some(8080), target, ..PortBinding::default() };
            let digest = Some(format!("sha256:{}", digit.repeat(64)));
            let web = ProjectService { bindings: vec![binding], digest, ..Default::default() };
            let services = [("web".to_owned(), web)].into();
            let runtime = Runtime::Project(Project { services, ..Project::default() });
            AgentSpec::new(Name::new("a").unwrap(), runtime)
        };

        assert_eq!(
            lines(&with(80, "1"), &with(8000, "2")),
            ["ports of web: 8080:80/tcp → 8080:8000/tcp", "image of web: changed"]
        );
    }

    #[test]
    fn highest_memory_limit_is_shown_as_no_limit() {
        let mut old = spec(Program::default());
        old.limits.memory_mib = AgentLimits::MAX_MEMORY_MIB;
        let mut new = old.clone();
        new.limits.memory_mib = 512;

        assert_eq!(lines(&old, &new), ["limits.memory_mib: no limit → 512"]);
    }

    #[test]
    fn ports_are_compared_by_name_and_by_order() {
        let port = |name: &str, number| Port { name: name.to_owned(), number, ..Port::default() };
        let with = |ports| AgentSpec { ports, ..spec(Program::default()) };
        let old = with(vec![port("a", None), port("b", None)]);

        let numbered = with(vec![port("a", None), port("b", Some(80))]);
        assert_eq!(lines(&old, &numbered), ["ports.b.number: – → 80"]);
        let swapped = with(vec![port("b", None), port("a", None)]);
        assert_eq!(lines(&old, &swapped), ["ports: a b → b a"]);
    }

    #[test]
    fn file_is_shown_by_size_and_hash() {
        let with = |contents: &[u8]| {
            let path = "app.py".to_owned();
            let file = SpecFile { path, contents: contents.into(), executable: false };
            spec(Program { files: vec![file], ..Program::default() })
        };

        let [change] = between(&with(b"one"), &with(b"two")).try_into().unwrap();

        assert_eq!(change.field, "runtime.files.app.py.contents");
        assert!(change.after.as_ref().unwrap().starts_with("3 bytes ("));
        assert_ne!(change.before, change.after);
        assert_eq!(change.to_string(), "file app.py: changed");
    }

    fn spec(program: Program) -> AgentSpec {
        AgentSpec::new(Name::new("a").unwrap(), Runtime::Program(program))
    }

    fn lines(before: &AgentSpec, after: &AgentSpec) -> Vec<String> {
        between(before, after).iter().map(ToString::to_string).collect()
    }
}
