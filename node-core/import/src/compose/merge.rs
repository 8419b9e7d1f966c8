//! Merge of compose files, by the rules of the Compose Specification.
//!
//! Mappings are merged key by key, and lists are joined. Commands are replaced, and so is an entry
//! with the same target in the container.

use crate::yaml::Yaml;

/// Keys whose list is one value.
const REPLACED_LISTS: [&str; 3] = ["command", "entrypoint", "test"];
/// Keys whose value is a mapping, or a list of `NAME=value`.
const NAMED_VALUES: [&str; 6] =
    ["annotations", "args", "environment", "labels", "sysctls", "extra_hosts"];
/// Keys whose value is a mapping, or a list of its keys.
const NAMES: [&str; 2] = ["depends_on", "networks"];
/// Keys whose value is a list, or a single entry.
const LISTS: [&str; 5] = ["dns", "dns_opt", "dns_search", "env_file", "tmpfs"];

/// Returns `base` with the values of `layer`.
pub(super) fn merge(base: &Yaml, layer: &Yaml) -> Yaml {
    merge_value("", base, layer)
}

fn merge_value(key: &str, base: &Yaml, layer: &Yaml) -> Yaml {
    match (&normalize(key, base), &normalize(key, layer)) {
        (_, Yaml::Null) => base.clone(),
        (base @ Yaml::Map(old_pairs), layer @ Yaml::Map(new_pairs)) => {
            let merged = old_pairs.iter().map(|(name, old)| {
                let value = match layer.get(name) {
                    None => old.clone(),
                    // A variable without a value takes that of the environment.
                    Some(new) if NAMED_VALUES.contains(&key) => new.clone(),
                    // The name of a service may equal a key with special rules.
                    Some(new) if key == "services" => merge(old, new),
                    Some(new) => merge_value(name, old, new),
                };
                (name.clone(), value)
            });
            let added = new_pairs.iter().filter(|(name, _)| base.get(name).is_none());
            Yaml::map(merged.chain(added.cloned()))
        }
        (Yaml::List(old), Yaml::List(new)) if !REPLACED_LISTS.contains(&key) => {
            let mut entries = old.to_vec();
            for entry in new.iter() {
                let id = identity(key, entry);
                match entries.iter_mut().find(|known| identity(key, known) == id) {
                    Some(known) => *known = entry.clone(),
                    None => entries.push(entry.clone()),
                }
            }
            Yaml::List(entries.into())
        }
        (_, layer) => layer.clone(),
    }
}

/// Returns the value of a key that has two forms in the form that can be merged.
pub(super) fn normalize(key: &str, value: &Yaml) -> Yaml {
    let entries = value.items().iter().filter_map(Yaml::text);
    let is_list =
        matches!(value, Yaml::List(items) if items.iter().all(|item| item.text().is_some()));
    if is_list && NAMED_VALUES.contains(&key) {
        let pair = |entry: &str| {
            let host = || entry.split_once(':').filter(|_| key == "extra_hosts");
            match entry.split_once('=').or_else(host) {
                Some((name, text)) => (name.to_owned(), Yaml::Quoted(text.to_owned())),
                None => (entry.to_owned(), Yaml::Null),
            }
        };
        Yaml::map(entries.map(pair))
    } else if is_list && NAMES.contains(&key) {
        Yaml::map(entries.map(|name| (name.to_owned(), Yaml::Null)))
    } else if value.text().is_some() && LISTS.contains(&key) {
        Yaml::List([value.clone()].into())
    } else {
        value.clone()
    }
}

/// Returns the text by which two entries of a list count as the same entry.
fn identity(key: &str, entry: &Yaml) -> String {
    let target = match key {
        "volumes" | "devices" => entry
            .text()
            .map(|text| text.split(':').nth(1).unwrap_or(text))
            .or(entry.text_of("target")),
        "secrets" | "configs" => entry.text_of("target").or(entry.text_of("source")),
        _ => None,
    };
    target.or(entry.text()).map_or_else(|| entry.to_json().to_string(), str::to_owned)
}

/// Returns `value` without its tags, and without the keys that `!reset` removes.
pub(super) fn without_tags(value: &Yaml) -> Yaml {
    match value {
        Yaml::Null | Yaml::Scalar(_) | Yaml::Quoted(_) => value.clone(),
        Yaml::Override(value) => without_tags(value),
        Yaml::List(items) => Yaml::List(items.iter().map(without_tags).collect()),
        Yaml::Map(pairs) => {
            let pairs = pairs.iter().filter(|(_, value)| !is_reset(value));
            Yaml::map(pairs.map(|(key, value)| (key.clone(), without_tags(value))))
        }
    }
}

fn is_reset(value: &Yaml) -> bool {
    matches!(value, Yaml::Override(inner) if matches!(**inner, Yaml::Null))
}
