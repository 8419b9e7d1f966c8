//! Merge of compose files, by the rules of the Compose Specification.
//!
//! Mappings are merged key by key, and lists are joined. There are two exceptions: a later command
//! replaces an earlier one, and a later mount replaces one at the same path in the container.

use crate::yaml::Yaml;

/// Keys whose list is a single value, and so is replaced rather than joined.
const REPLACED_LISTS: [&str; 3] = ["command", "entrypoint", "test"];
/// Keys whose value is a mapping, or a list of `NAME=value`.
const ASSIGNMENT_LISTS: [&str; 6] =
    ["annotations", "args", "environment", "labels", "sysctls", "extra_hosts"];
/// Keys whose value is a mapping, or a list of its keys.
const NAME_LISTS: [&str; 2] = ["depends_on", "networks"];
/// Keys whose value is a list, or a single entry.
const ONE_OR_MANY: [&str; 5] = ["dns", "dns_opt", "dns_search", "env_file", "tmpfs"];

/// Merges `layer` over `base`. Where they conflict, `layer` wins.
pub(super) fn merge(base: &Yaml, layer: &Yaml) -> Yaml {
    let no_key = "";
    merge_value(no_key, base, layer)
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
            Some(new) if ASSIGNMENT_LISTS.contains(&key) => new.clone(),
            // Don't pass the name on: a service called `labels` must not get the rules of that key.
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

/// Compose allows two spellings for some keys. Converts `value` to the one that can be merged, for
/// example `environment: [A=1]` to `environment: {A: "1"}`.
pub(crate) fn normalize(key: &str, value: &Yaml) -> Yaml {
    let entries = value.items().iter().filter_map(Yaml::text);
    let is_list =
        matches!(value, Yaml::List(items) if items.iter().all(|item| item.text().is_some()));

    if is_list && ASSIGNMENT_LISTS.contains(&key) {
        Yaml::map(entries.map(|entry| split_named_value(key, entry)))
    } else if is_list && NAME_LISTS.contains(&key) {
        Yaml::map(entries.map(|name| (name.to_owned(), Yaml::Null)))
    } else if value.text().is_some() && ONE_OR_MANY.contains(&key) {
        Yaml::List([value.clone()].into())
    } else {
        value.clone()
    }
}

/// Splits an entry `NAME=value`. In `extra_hosts`, a colon may stand for the equals sign.
fn split_named_value(key: &str, entry: &str) -> (String, Yaml) {
    let separator = if key == "extra_hosts" && !entry.contains('=') {
        ':'
    } else {
        '='
    };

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

/// Removes the `!override` tags from `value`, and drops the keys that are tagged `!reset`.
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
