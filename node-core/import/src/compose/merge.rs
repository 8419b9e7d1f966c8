//! Merge of compose files, by the rules of the Compose Specification.
//!
//! Mappings are merged key by key, and lists are joined. Commands are replaced, and so is an entry
//! with the same target in the container.

use crate::yaml::Yaml;

/// Keys whose list is a single value, and so is replaced rather than joined.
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

/// Merges two values of `key`, which decides the rules that apply.
fn merge_value(key: &str, base: &Yaml, layer: &Yaml) -> Yaml {
    match (&normalize(key, base), &normalize(key, layer)) {
        (_, Yaml::Null) => base.clone(),
        (old @ Yaml::Map(_), new @ Yaml::Map(_)) => merge_maps(key, old, new),
        (Yaml::List(old), Yaml::List(new)) if !REPLACED_LISTS.contains(&key) => {
            merge_lists(key, old, new)
        }
        (_, layer) => layer.clone(),
    }
}

/// Merges two mappings. The keys of `base` keep their order, and new keys follow.
fn merge_maps(key: &str, base: &Yaml, layer: &Yaml) -> Yaml {
    let mut pairs = Vec::new();
    for (name, old) in base.pairs() {
        let value = match layer.get(name) {
            None => old.clone(),
            // Here even a null replaces the old value: it means "take it from the environment".
            Some(new) if NAMED_VALUES.contains(&key) => new.clone(),
            // The name of a service may equal a key with special rules.
            Some(new) if key == "services" => merge(old, new),
            Some(new) => merge_value(name, old, new),
        };
        pairs.push((name.clone(), value));
    }

    for (name, new) in layer.pairs() {
        if base.get(name).is_none() {
            pairs.push((name.clone(), new.clone()));
        }
    }

    Yaml::map(pairs)
}

/// Joins two lists. An entry of `layer` replaces an earlier entry with the same identity.
fn merge_lists(key: &str, base: &[Yaml], layer: &[Yaml]) -> Yaml {
    let mut entries = base.to_vec();
    for entry in layer {
        let id = identity(key, entry);
        match entries.iter_mut().find(|known| identity(key, known) == id) {
            Some(known) => *known = entry.clone(),
            None => entries.push(entry.clone()),
        }
    }

    Yaml::List(entries.into())
}

/// Converts `value` to the form that can be merged, if Compose allows two forms for `key`.
pub(super) fn normalize(key: &str, value: &Yaml) -> Yaml {
    let entries = value.items().iter().filter_map(Yaml::text);
    let is_list =
        matches!(value, Yaml::List(items) if items.iter().all(|item| item.text().is_some()));

    if is_list && NAMED_VALUES.contains(&key) {
        Yaml::map(entries.map(|entry| split_named_value(key, entry)))
    } else if is_list && NAMES.contains(&key) {
        Yaml::map(entries.map(|name| (name.to_owned(), Yaml::Null)))
    } else if value.text().is_some() && LISTS.contains(&key) {
        Yaml::List([value.clone()].into())
    } else {
        value.clone()
    }
}

/// Splits an entry `NAME=value`. In `extra_hosts`, a colon may stand for the equals sign.
fn split_named_value(key: &str, entry: &str) -> (String, Yaml) {
    let separator = if key == "extra_hosts" && !entry.contains('=') { ':' } else { '=' };

    match entry.split_once(separator) {
        Some((name, text)) => (name.to_owned(), Yaml::Quoted(text.to_owned())),
        None => (entry.to_owned(), Yaml::Null),
    }
}

/// Returns the text by which two entries of a list count as the same entry.
fn identity(key: &str, entry: &Yaml) -> String {
    let target = match key {
        "volumes" | "devices" => match entry.text() {
            // The short form is `SOURCE:TARGET[:OPTIONS]`, or only the target.
            Some(text) => Some(text.split(':').nth(1).unwrap_or(text)),
            None => entry.text_of("target"),
        },
        "secrets" | "configs" => entry.text_of("target").or(entry.text_of("source")),
        _ => None,
    };

    match target.or(entry.text()) {
        Some(text) => text.to_owned(),
        None => entry.to_json().to_string(),
    }
}

/// Returns `value` without its tags, and without the keys that `!reset` removes.
pub(super) fn without_tags(value: &Yaml) -> Yaml {
    match value {
        Yaml::Null | Yaml::Scalar(_) | Yaml::Quoted(_) => value.clone(),
        Yaml::Override(value) => without_tags(value),
        Yaml::List(items) => Yaml::List(items.iter().map(without_tags).collect()),
        Yaml::Map(pairs) => Yaml::map(
            pairs
                .iter()
                .filter(|(_, value)| !is_reset(value))
                .map(|(key, value)| (key.clone(), without_tags(value))),
        ),
    }
}

fn is_reset(value: &Yaml) -> bool {
    matches!(value, Yaml::Override(inner) if matches!(**inner, Yaml::Null))
}
