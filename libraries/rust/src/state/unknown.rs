//! Keeps the stored fields that this version of an agent doesn't know, for a later version.
//!
//! Serde drops such fields. They show as the members that the stored state has, and that the JSON
//! form of its value lacks. After each update, they are put back into the objects that they came
//! from.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    iter::zip,
};

use serde_json::Value;

use super::diff::trim_common_ends;

/// Returns the names of the members, at any depth, that `stored` has and `known` lacks.
pub(super) fn names(stored: &Value, known: &Value) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let mut pairs = vec![(stored, known)];
    while let Some(pair) = pairs.pop() {
        match pair {
            (Value::Array(stored), Value::Array(known)) => pairs.extend(zip(stored, known)),
            (Value::Object(stored), Value::Object(known)) => {
                for (name, item) in stored {
                    if let Some(known) = known.get(name) {
                        pairs.push((item, known));
                    } else {
                        found.insert(name.clone());
                    }
                }
            }
            _ => {}
        }
    }
    found
}

/// Returns `new`, plus the members with these `names` that `stored` has and `old` lacks.
pub(super) fn carry(names: &BTreeSet<String>, stored: &Value, old: &Value, new: &Value) -> Value {
    let mut carried = new.clone();
    if !names.is_empty() {
        carry_into(names, stored, old, &mut carried);
    }
    carried
}

fn carry_into(names: &BTreeSet<String>, stored: &Value, old: &Value, new: &mut Value) {
    match (stored, old, new) {
        (Value::Object(stored), Value::Object(old), Value::Object(new)) => {
            for (name, item) in stored {
                match (old.get(name), new.get_mut(name)) {
                    (Some(old), Some(new)) => carry_into(names, item, old, new),
                    (None, None) if names.contains(name) => {
                        new.insert(name.clone(), item.clone());
                    }
                    _ => {}
                }
            }
        }
        (Value::Array(stored), Value::Array(old), Value::Array(new)) if stored != old => {
            for (origin, new) in zip(origins(old, new), new) {
                if let Some(index) = origin
                    && let (Some(stored), Some(old)) = (stored.get(index), old.get(index))
                    && is_same_record(stored, old)
                {
                    carry_into(names, stored, old, new);
                }
            }
        }
        _ => {}
    }
}

/// Returns the index that each item of `new` had in `old`; `None` for an item that was added.
///
/// An item is recognised by its content, or else by its place between the recognised ones.
fn origins(old: &[Value], new: &[Value]) -> Vec<Option<usize>> {
    let (start, old_middle, new_middle) = trim_common_ends(old, new);

    let mut by_content: BTreeMap<String, VecDeque<usize>> = BTreeMap::new();
    for (index, item) in zip(start.., old_middle) {
        by_content.entry(item.to_string()).or_default().push_back(index);
    }
    let mut middle: Vec<_> = new_middle
        .iter()
        .map(|item| by_content.get_mut(&item.to_string())?.pop_front())
        .collect();

    // The remaining items, grouped by the number of recognised ones before them.
    let mut by_place: BTreeMap<usize, VecDeque<usize>> = BTreeMap::new();
    let remaining: BTreeSet<_> = by_content.into_values().flatten().collect();
    for (rank, index) in remaining.into_iter().enumerate() {
        by_place.entry(index - start - rank).or_default().push_back(index);
    }
    let unrecognised = middle.iter_mut().enumerate().filter(|(_, origin)| origin.is_none());
    for (rank, (offset, origin)) in unrecognised.enumerate() {
        *origin = by_place.get_mut(&(offset - rank)).and_then(VecDeque::pop_front);
    }

    let back = start + old_middle.len()..old.len();
    (0..start).map(Some).chain(middle).chain(back.map(Some)).collect()
}

/// Returns `false` if two objects differ in a text or an integer. A `HashSet` reorders its items
/// when it is restored, and no item must get the fields of another.
fn is_same_record(stored: &Value, known: &Value) -> bool {
    let Some(known) = known.as_object() else { return true };
    known
        .iter()
        .filter(|(_, item)| item.is_string() || item.is_i64() || item.is_u64())
        .all(|(name, item)| stored.get(name).is_none_or(|stored| stored == item))
}
