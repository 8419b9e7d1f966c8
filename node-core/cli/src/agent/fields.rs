//! Changes of single fields of a specification, for `covey agent set`.
//!
//! Common fields have options of their own, such as `--image` and `--env`. Any other field is named
//! by its dotted path in the JSON form of the specification, as in `limits.memory_mib=1024`.

use covey_types::agent::{AgentSpec, Runtime};
use serde_json::{Map, Value};

use crate::args::SetAgentArgs;

/// Returns `spec` with the changes that the arguments name.
pub(super) fn apply_changes(mut spec: AgentSpec, args: &SetAgentArgs) -> Result<AgentSpec, String> {
    spec.replicas = args.replicas.unwrap_or(spec.replicas);

    if !args.probe.is_empty() {
        spec.probes = args.probe.iter().filter(|rule| *rule != "default").cloned().collect();
    }

    if let Some(image) = &args.image {
        let Some(service) = spec.runtime.standalone_service_mut() else {
            return Err(wrong_kind_message(&spec, "a single container"));
        };
        service.image.clone_from(image);
    }

    if !args.env.is_empty() || !args.unset.is_empty() || !args.command.is_empty() {
        change_command_and_env(&mut spec, args)?;
    }

    for (field, text) in &args.fields {
        spec = with_field(&spec, field, text)?;
    }
    Ok(spec)
}

/// Applies `--env`, `--unset` and a new command to a program or a single container.
fn change_command_and_env(spec: &mut AgentSpec, args: &SetAgentArgs) -> Result<(), String> {
    let (command, env) = if let Runtime::Program(program) = &mut spec.runtime {
        (&mut program.command, &mut program.env)
    } else if let Some(service) = spec.runtime.standalone_service_mut() {
        (&mut service.command, &mut service.env)
    } else {
        return Err(wrong_kind_message(spec, "a program or a single container"));
    };

    for name in &args.unset {
        if env.remove(name).is_none() {
            return Err(format!("there is no variable {name}"));
        }
    }
    env.extend(args.env.iter().cloned());

    if !args.command.is_empty() {
        command.clone_from(&args.command);
    }
    Ok(())
}

/// Returns the error message for an option that applies only to another `kind` of agent.
fn wrong_kind_message(spec: &AgentSpec, kind: &str) -> String {
    let example = "runtime.services.web.image=nginx:1";
    format!("{} is not {kind}; name the field instead, as in `{example}`", spec.name)
}

/// Returns `spec` with a field set to `text`. The text is tried as JSON first, and is taken as a
/// plain string if that does not fit the field.
fn with_field(spec: &AgentSpec, field: &str, text: &str) -> Result<AgentSpec, String> {
    if field == "name" {
        return Err("an agent can't be renamed".to_owned());
    }

    // `4` is a number for `replicas`, but a string for an environment variable.
    if let Ok(value) = serde_json::from_str::<Value>(text)
        && let Ok(changed) = with_value(spec, field, value)
    {
        return Ok(changed);
    }

    with_value(spec, field, Value::from(text))
}

/// Returns `spec` with a field set to `value`. The value `null` removes the field.
fn with_value(spec: &AgentSpec, field: &str, value: Value) -> Result<AgentSpec, String> {
    let unknown_field = format!("a specification has no field {field}");
    let is_removal = value.is_null();

    let mut tree = serde_json::to_value(spec).map_err(|error| error.to_string())?;
    let Some(slot) = value_at(&mut tree, field) else {
        return Err(unknown_field);
    };
    *slot = value;
    let changed: AgentSpec =
        serde_json::from_value(tree).map_err(|error| format!("{field}: {error}"))?;

    // Deserializing `runtime` ignores unknown fields, because later versions may add some. To catch
    // a misspelt field, we serialize the result again and check that the value is still there.
    let mut round_trip = serde_json::to_value(&changed).map_err(|error| error.to_string())?;
    if !is_removal && value_at(&mut round_trip, field).is_none_or(|value| value.is_null()) {
        return Err(unknown_field);
    }

    Ok(changed)
}

/// Returns the value at a dotted path, and adds the fields that are missing. An entry of a list is
/// found by its name.
fn value_at<'a>(tree: &'a mut Value, field: &str) -> Option<&'a mut Value> {
    let mut value = tree;

    for key in field.split('.') {
        if value.is_null() {
            *value = Value::Object(Map::new());
        }

        value = match value {
            Value::Object(fields) => fields.entry(key).or_insert(Value::Null),
            Value::Array(entries) => entries
                .iter_mut()
                .find(|entry| entry.get("name").and_then(Value::as_str) == Some(key))?,
            Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => return None,
        };
    }

    Some(value)
}

#[cfg(test)]
mod tests {
    use covey_types::{
        Name,
        agent::{Port, Program, difference},
    };

    use super::*;

    #[test]
    fn field_changes_alone_and_takes_text_or_json() {
        for (field, text, expected) in [
            ("limits.memory_mib", "1024", "limits.memory_mib: 512 → 1024"),
            ("runtime.env.WORKERS", "4", "variable WORKERS: – → 4"),
            ("ports.web.health.path", "/up", "ports.web.health.path: – → /up"),
            ("runtime.command", r#"["a","b"]"#, "command: – → a b"),
        ] {
            let changes = difference::between(&spec(), &with_field(&spec(), field, text).unwrap());

            assert_eq!(changes.iter().map(ToString::to_string).collect::<Vec<_>>(), [expected]);
        }
    }

    #[test]
    fn unknown_field_and_wrong_value_are_refused() {
        for (field, text) in [
            ("limits.memory", "1"),
            ("runtime.comand", "a"),
            ("ports.admin.number", "80"),
            ("replicas", "many"),
            ("name", "b"),
        ] {
            assert!(with_field(&spec(), field, text).is_err(), "{field}");
        }
    }

    fn spec() -> AgentSpec {
        let spec = AgentSpec::new(Name::new("a").unwrap(), Runtime::Program(Program::default()));
        AgentSpec { ports: vec![Port::default()], ..spec }
    }
}
