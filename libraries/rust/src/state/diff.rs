//! The JSON Patch (RFC 6902) from one value to another.
//!
//! A comparison by index would rewrite a whole queue whenever its first item leaves. So this one
//! recognises the items of an array that have only shifted.

use std::iter::zip;

use serde_json::{Map, Value, json};

/// Each insertion or removal makes Covey shift the rest of the array, at about 1/200 of the cost of
/// sending that rest again.
const MAX_SHIFTS: usize = 200;

/// Returns the operations that turn `old` into `new`.
pub(super) fn diff(old: &Value, new: &Value) -> Vec<Value> {
    let mut patch = Vec::new();
    diff_values(old, new, "", &mut patch);
    patch
}

fn diff_values(old: &Value, new: &Value, path: &str, patch: &mut Vec<Value>) {
    match (old, new) {
        (Value::Object(old), Value::Object(new)) => diff_objects(old, new, path, patch),
        (Value::Array(old), Value::Array(new)) => diff_arrays(old, new, path, patch),
        _ if old == new => {}
        _ => patch.push(json!({ "op": "replace", "path": path, "value": new })),
    }
}

fn diff_objects(
    old: &Map<String, Value>,
    new: &Map<String, Value>,
    path: &str,
    patch: &mut Vec<Value>,
) {
    for name in old.keys().filter(|name| !new.contains_key(*name)) {
        patch.push(json!({ "op": "remove", "path": member_path(path, name) }));
    }

    for (name, item) in new {
        match old.get(name) {
            Some(previous) if previous == item => {}
            Some(previous) => diff_values(previous, item, &member_path(path, name), patch),
            None => {
                patch.push(json!({ "op": "add", "path": member_path(path, name), "value": item }));
            }
        }
    }
}

fn diff_arrays(old: &[Value], new: &[Value], path: &str, patch: &mut Vec<Value>) {
    let (start, old_middle, new_middle) = trim_common_ends(old, new);

    // A bounded queue loses items at one end, and gains them at the other.
    let dropped = shift(old_middle, new_middle);
    let inserted = if dropped == 0 { shift(new_middle, old_middle) } else { 0 };
    let (_, old_rest) = old_middle.split_at(dropped);
    let (new_front, new_rest) = new_middle.split_at(inserted);

    let reaches_end = start + old_middle.len() == old.len();
    let shifts_at_back = if reaches_end {
        0
    } else {
        old_rest.len().abs_diff(new_rest.len())
    };
    if shifts_at_back > MAX_SHIFTS || old_rest.len() > new.len() + MAX_SHIFTS {
        return patch.push(json!({ "op": "replace", "path": path, "value": new }));
    }

    for _ in 0..dropped {
        patch.push(json!({ "op": "remove", "path": format!("{path}/{start}") }));
    }
    for (index, item) in zip(start.., new_front) {
        patch.push(json!({ "op": "add", "path": format!("{path}/{index}"), "value": item }));
    }
    diff_by_index(old_rest, new_rest, start + inserted, path, patch);
}

/// Compares two parts of arrays, which both begin at the index `start`.
fn diff_by_index(old: &[Value], new: &[Value], start: usize, path: &str, patch: &mut Vec<Value>) {
    for index in (start + new.len()..start + old.len()).rev() {
        patch.push(json!({ "op": "remove", "path": format!("{path}/{index}") }));
    }

    for (offset, item) in new.iter().enumerate() {
        let previous = old.get(offset);
        if previous == Some(item) {
            continue;
        }

        let path = format!("{path}/{}", start + offset);
        match previous {
            Some(previous) => diff_values(previous, item, &path, patch),
            None => patch.push(json!({ "op": "add", "path": path, "value": item })),
        }
    }
}

/// Returns the number of equal items at the front, and what lies between the equal ends.
pub(super) fn trim_common_ends<'a>(
    old: &'a [Value],
    new: &'a [Value],
) -> (usize, &'a [Value], &'a [Value]) {
    let front = zip(old, new).take_while(|(old, new)| old == new).count();
    let (old, new) = (old.split_at(front).1, new.split_at(front).1);

    let back = zip(old.iter().rev(), new.iter().rev())
        .take_while(|(old, new)| old == new)
        .count();
    (front, old.split_at(old.len() - back).0, new.split_at(new.len() - back).0)
}

/// Returns the number of items after which `longer` continues as `other` begins; 0 if it doesn't.
fn shift(longer: &[Value], other: &[Value]) -> usize {
    // An overlap that is shorter than the shift would be a coincidence, and save nothing.
    let limit = MAX_SHIFTS.min(longer.len() / 2);
    (1..=limit)
        .find(|&count| other.starts_with(longer.split_at(count).1))
        .unwrap_or(0)
}

fn member_path(path: &str, name: &str) -> String {
    format!("{path}/{}", name.replace('~', "~0").replace('/', "~1"))
}
