//! Hooks of services: the commands under `post_start` and `pre_stop`.

use covey_types::agent::ServiceHook;

use super::{
    merge::normalize,
    unsupported_keys,
    values::{is_true, non_empty_text, words},
};
use crate::{variables::Variables, yaml::Yaml};

/// Reads a list of hooks. A variable without a value takes its value from `variables`.
pub(super) fn read(value: &Yaml, variables: &Variables) -> Result<Vec<ServiceHook>, String> {
    value
        .items()
        .iter()
        .map(|entry| read_hook(entry, variables))
        .collect()
}

fn read_hook(entry: &Yaml, variables: &Variables) -> Result<ServiceHook, String> {
    let mut hook = ServiceHook::default();
    for (key, value) in entry.pairs() {
        match key.as_str() {
            "command" => hook.command = words(value)?,
            "user" => hook.user = non_empty_text(value)?,
            "working_dir" => hook.folder = non_empty_text(value)?,
            "privileged" => hook.privileged = is_true(value),
            "environment" => {
                for (name, value) in normalize(key, value).pairs() {
                    if let Some(text) = value.text().or_else(|| variables.get(name)) {
                        hook.environment.insert(name.clone(), text.to_owned());
                    }
                }
            }
            key if key.starts_with("x-") => {}
            key => return Err(unsupported_keys::refusal(key)),
        }
    }

    Ok(hook)
}
