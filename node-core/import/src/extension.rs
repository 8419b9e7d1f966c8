//! The key `x-covey` of a compose file, which holds everything that Compose has no key for.
//!
//! It can set fields of the stack itself (`project`), and can describe further agents and
//! schedules. An agent is written with the fields of its specification and parsed by serde, so a
//! new field needs no change in this module.

use std::collections::BTreeMap;

use covey_types::agent::image::{UpdateMode, UpdatePolicy};
use covey_types::{Name, agent::AgentSpec};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Map, Value};

use crate::{
    access,
    plan::{ImportAccess, ImportScope, ImportedAgent},
    schedule::ImportedSchedule,
    yaml::Yaml,
};

/// Fields whose entries must be strings, even if they look like a number (`PORT: 80`) or a boolean.
const TEXT_FIELDS: [&str; 6] = ["command", "entrypoint", "env", "labels", "metadata", "needs"];

/// Contents of `x-covey` at the top of a file.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Extension {
    /// `cluster` for a file that describes all agents and schedules.
    scope: Option<String>,
    /// Fields of the agent that runs the services.
    project: Map<String, Value>,
    /// Reaction to newer images of the services.
    updates: Option<UpdateMode>,
    /// Folders and volumes that an automatic update may change, although a rollback can't restore
    /// them.
    update_without_rollback: Vec<String>,
    /// Short form of `project.data.synchronous`.
    sync_replication: Option<bool>,
    agents: Map<String, Value>,
    schedules: Map<String, Value>,
    /// The class that the user has chosen for each mount, by its path or volume name in the file.
    pub(crate) mounts: BTreeMap<String, String>,
}

impl Extension {
    /// Key in a compose file.
    pub(crate) const KEY: &str = "x-covey";

    /// Reads the extension of a document; it is empty without the key.
    pub(crate) fn read(root: &Yaml) -> Result<Self, String> {
        let Some(value) = root.get(Self::KEY) else {
            return Ok(Self::default());
        };

        let mut value = value.to_json();
        stringify_text_fields(&mut value);
        serde_json::from_value(value).map_err(|error| format!("x-covey: {error}"))
    }

    /// Whether `x-covey` has any settings for the stack itself.
    pub(crate) fn has_project(&self) -> bool {
        !self.project.is_empty() || self.updates.is_some() || self.sync_replication.is_some()
    }

    /// Returns the policy for image updates, if the file sets one.
    pub(crate) fn update_policy(&self) -> Result<Option<UpdatePolicy>, String> {
        let without_rollback = self.update_without_rollback.clone();
        if self.updates != Some(UpdateMode::Automatic) && !without_rollback.is_empty() {
            return Err("x-covey: `update_without_rollback` needs `updates: automatic`".to_owned());
        }
        if let Some(path) = without_rollback.iter().find(|path| path.starts_with("./")) {
            return Err(format!("x-covey: update_without_rollback: write {path} as a full path"));
        }

        Ok(self.updates.map(|mode| UpdatePolicy { mode, without_rollback }))
    }

    /// Returns the file's scope: which of the cluster's agents and schedules it may change or
    /// remove. `project` is the name of its stack.
    pub(crate) fn scope(
        &self,
        project: &Name,
        prefix: Option<&Name>,
    ) -> Result<ImportScope, String> {
        match (self.scope.as_deref(), prefix) {
            (None, _) => Ok(ImportScope::File {
                origin: project.to_string(),
                namespace: Some(project.clone()),
            }),
            (Some("cluster"), None) => Ok(ImportScope::Cluster),
            (Some("cluster"), Some(_)) => {
                Err("a file for the whole cluster takes no prefix".to_owned())
            }
            (Some(scope), _) => Err(format!("x-covey: the scope is `cluster`, not {scope:?}")),
        }
    }

    /// Applies the fields under `x-covey.project` to `spec`, and returns the resulting agent.
    pub(crate) fn project(&self, spec: &AgentSpec) -> Result<ImportedAgent, String> {
        let derived = ["name", "ports", "runtime", "secrets"];
        if let Some(key) = derived.iter().find(|key| self.project.contains_key(**key)) {
            return Err(format!("x-covey: project: `{key}` follows from the rest of the file"));
        }

        let mut spec = spec.clone();
        if self.sync_replication == Some(true) {
            spec.data.get_or_insert_default().synchronous = true;
        }

        let name = spec.name.to_string();
        let agent = build_agent(name, self.project.clone(), |fields| overlay(&spec, &fields))
            .map_err(|error| format!("x-covey: project: {error}"))?;
        if self
            .sync_replication
            .is_some_and(|is_on| is_on != agent.spec.is_synchronous())
        {
            return Err(
                "x-covey: `project.data` contradicts `sync_replication`; remove one".to_owned()
            );
        }

        let long_form = self
            .project
            .get("data")
            .and_then(|data| data.get("synchronous")?.as_bool());
        Ok(ImportedAgent { sync_replication: self.sync_replication.or(long_form), ..agent })
    }

    /// Returns the agents under `agents`, whose file has the access `to_importer`.
    pub(crate) fn agents(
        &self,
        prefix: Option<&Name>,
        to_importer: &[ImportAccess],
    ) -> Result<Vec<ImportedAgent>, String> {
        let mut agents = Vec::new();
        for (name, fields) in &self.agents {
            let mut agent = self
                .read_agent(name, fields, prefix)
                .map_err(|error| format!("x-covey: agents: {name}: {error}"))?;

            access::derive(&mut agent, to_importer)?;
            agents.push(agent);
        }

        Ok(agents)
    }

    /// Reads one entry of `agents`.
    fn read_agent(
        &self,
        name: &str,
        fields: &Value,
        prefix: Option<&Name>,
    ) -> Result<ImportedAgent, String> {
        let fields = fields_with_name(name, fields)?;
        let mut agent = build_agent(name.to_owned(), fields, |fields| parse(&fields))?;
        if let Some(prefix) = prefix {
            self.add_prefix(prefix, &mut agent.spec)?;
        }

        Ok(agent)
    }

    /// Adds `prefix` to the name of an agent, and to its references to other agents of the file.
    fn add_prefix(&self, prefix: &Name, spec: &mut AgentSpec) -> Result<(), String> {
        let dependencies = spec.depends_on.iter_mut().map(|dependency| &mut dependency.on);
        let related = dependencies
            .chain(&mut spec.placement.near)
            .chain(&mut spec.placement.apart);

        for name in related.chain([&mut spec.name]) {
            if self.agents.contains_key(name.as_str()) {
                *name =
                    Name::new(&format!("{prefix}-{name}")).map_err(|error| error.to_string())?;
            }
        }

        Ok(())
    }

    /// Returns the schedules, with their names in `namespace`.
    pub(crate) fn schedules(
        &self,
        namespace: Option<&Name>,
    ) -> Result<Vec<ImportedSchedule>, String> {
        let mut schedules = Vec::new();
        for (name, fields) in &self.schedules {
            let full_name = match namespace {
                Some(namespace) => format!("{namespace}/{name}"),
                None => name.clone(),
            };
            let schedule = read_schedule(&full_name, fields)
                .map_err(|error| format!("x-covey: schedules: {name}: {error}"))?;
            schedules.push(schedule);
        }

        Ok(schedules)
    }
}

/// Reads one entry of `schedules`.
fn read_schedule(name: &str, fields: &Value) -> Result<ImportedSchedule, String> {
    let fields = fields_with_name(name, fields)?;
    let mut schedule: ImportedSchedule = parse(&Value::Object(fields))?;
    schedule.check()?;

    // Capabilities are a set, so their order must not count as a change.
    if let Some(task) = &mut schedule.task {
        task.capabilities.sort_unstable();
        task.capabilities.dedup();
    }

    Ok(schedule)
}

/// Returns the fields of an entry, together with its name.
fn fields_with_name(name: &str, fields: &Value) -> Result<Map<String, Value>, String> {
    let mut fields = fields.as_object().cloned().ok_or("expected a mapping")?;
    match fields.insert("name".to_owned(), name.into()) {
        Some(_) => Err("the key of the entry is its name; remove `name`".to_owned()),
        None => Ok(fields),
    }
}

/// Builds an agent from `fields`. `on` and `stopped` are not part of a specification, so they are
/// taken out before `to_spec` reads the rest.
fn build_agent(
    name: String,
    mut fields: Map<String, Value>,
    to_spec: impl FnOnce(Value) -> Result<AgentSpec, String>,
) -> Result<ImportedAgent, String> {
    let on = fields.remove("on").unwrap_or_default();
    let on: Option<String> = parse(&on).map_err(|error| format!("on: {error}"))?;

    let is_stopped = fields.remove("stopped").unwrap_or(Value::Bool(false));
    let is_stopped: bool = parse(&is_stopped).map_err(|error| format!("stopped: {error}"))?;

    let spec = to_spec(Value::Object(fields))?;
    Ok(ImportedAgent { on, is_stopped, ..ImportedAgent::new(name, spec) })
}

/// Applies `fields` on top of `base`. Mappings are merged, and other values are replaced.
pub(crate) fn overlay<T: Serialize + DeserializeOwned>(
    base: &T,
    fields: &Value,
) -> Result<T, String> {
    let mut value = serde_json::to_value(base).map_err(|error| error.to_string())?;
    merge_fields(&mut value, fields);
    parse(&value)
}

fn merge_fields(base: &mut Value, fields: &Value) {
    if let (Value::Object(base), Value::Object(fields)) = (&mut *base, fields) {
        for (key, value) in fields {
            merge_fields(base.entry(key.clone()).or_insert(Value::Null), value);
        }
    } else {
        base.clone_from(fields);
    }
}

/// Parses a value, and fails on keys that serde would silently ignore, such as misspelled ones.
fn parse<T: Serialize + DeserializeOwned>(value: &Value) -> Result<T, String> {
    let parsed: T = serde_json::from_value(value.clone()).map_err(|error| error.to_string())?;

    // A key that does not survive the round trip was ignored.
    let round_tripped = serde_json::to_value(&parsed).map_err(|error| error.to_string())?;
    match ignored_key(value, &round_tripped) {
        Some(key) => Err(format!("unknown field `{key}`")),
        None => Ok(parsed),
    }
}

/// Returns the path of the first key in `input` that `round_tripped` lacks.
fn ignored_key(input: &Value, round_tripped: &Value) -> Option<String> {
    for (key, value) in input.as_object()? {
        match round_tripped.get(key) {
            Some(kept_value) => {
                if let Some(inner) = ignored_key(value, kept_value) {
                    return Some(format!("{key}.{inner}"));
                }
            }
            // Types omit their defaults when they are serialized, so this key may well be known.
            None if is_empty(value) => {}
            None => return Some(key.clone()),
        }
    }

    None
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::Array(items) => items.is_empty(),
        _ => false,
    }
}

/// Converts the numbers and booleans in [`TEXT_FIELDS`] to strings, at any depth.
fn stringify_text_fields(value: &mut Value) {
    let Value::Object(fields) = value else { return };

    for (key, field) in fields {
        // The parameters of a task are the user's own JSON.
        if key == "params" {
            continue;
        }

        if TEXT_FIELDS.contains(&key.as_str()) {
            match field {
                Value::Array(items) => items.iter_mut().for_each(stringify_scalar),
                Value::Object(entries) => entries.values_mut().for_each(stringify_scalar),
                _ => {}
            }
        }
        stringify_text_fields(field);
    }
}

fn stringify_scalar(entry: &mut Value) {
    if entry.is_number() || entry.is_boolean() {
        *entry = Value::String(entry.to_string());
    }
}
