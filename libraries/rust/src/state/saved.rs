//! The state as it was last saved, and the patch from there to a new value.

use std::{collections::BTreeSet, fmt::Display};

use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use super::{diff::diff, finite, unknown};
use crate::{
    client::decode,
    error::{Error, Result},
};

/// Covey accepts 64 MiB, but the line that carries a whole state needs some room too.
const MAX_STATE_BYTES: usize = (64 << 20) - (64 << 10);
/// Levels of arrays and objects that Covey accepts.
const MAX_DEPTH: usize = 100;

#[derive(Debug)]
pub(super) struct Saved<T> {
    /// JSON form of the value.
    json: Value,
    stored: Stored,
    /// `true` while the value may have defaults that Covey's copy lacks.
    pub(super) is_ahead: bool,
    /// Names of the stored fields that this version doesn't know.
    unknown: BTreeSet<String>,
    /// Upper bound for the size of Covey's copy.
    size_bytes: usize,
    // Functions instead of bounds, because a `State` that isn't kept may have any type.
    encode: fn(&T) -> Result<Value>,
    decode: fn(&Value) -> Result<T>,
}

/// Covey's copy of the state.
#[derive(Debug)]
enum Stored {
    Missing,
    Same,
    /// Another version has written it, with more, fewer or other fields.
    Different(Value),
}

impl<T: Serialize + DeserializeOwned> Saved<T> {
    /// Starts from a value of which Covey has no copy.
    pub(super) fn new(value: &T) -> Result<Self> {
        let saved = Self {
            json: encode(value)?,
            stored: Stored::Missing,
            is_ahead: true,
            unknown: BTreeSet::new(),
            size_bytes: 0,
            encode: encode::<T>,
            decode: |json| decode(json, "the state"),
        };

        // An undo relies on this.
        saved.value().map_err(cannot_save)?;
        Ok(saved)
    }

    /// Starts from Covey's copy, and returns its value.
    pub(super) fn restore(stored: Value) -> Result<(T, Self)> {
        let value = decode(&stored, "the stored state")?;
        let mut saved = Self::new(&value)?;
        saved.size_bytes = stored.to_string().len();
        if stored == saved.json {
            saved.stored = Stored::Same;
            saved.is_ahead = false;
            return Ok((value, saved));
        }

        saved.unknown = unknown::names(&stored, &saved.json);
        // A field that `#[serde(alias)]` has renamed looks unknown, but must not appear twice.
        let is_readable = |names: &BTreeSet<String>| {
            T::deserialize(&unknown::carry(names, &stored, &saved.json, &saved.json)).is_ok()
        };
        if !is_readable(&saved.unknown) {
            let mut names = saved.unknown.clone();
            names.retain(|name| is_readable(&BTreeSet::from([name.clone()])));
            saved.unknown = names;
        }

        saved.stored = Stored::Different(stored);
        Ok((value, saved))
    }
}

impl<T> Saved<T> {
    /// Returns the value that was last saved.
    pub(super) fn value(&self) -> Result<T> {
        (self.decode)(&self.json)
    }

    /// Takes `value` as saved, and returns the patch for Covey's copy; `None` without a change.
    /// After an error, nothing has changed here.
    pub(super) fn advance(&mut self, value: &T) -> Result<Option<String>> {
        let json = (self.encode)(value)?;
        if json == self.json && !self.is_ahead {
            return Ok(None);
        }

        let (before, with_unknown) = match &self.stored {
            Stored::Missing => (None, None),
            Stored::Same => (Some(&self.json), None),
            Stored::Different(stored) => {
                let carried = unknown::carry(&self.unknown, stored, &self.json, &json);
                (Some(stored), Some(carried).filter(|carried| *carried != json))
            }
        };
        let after = with_unknown.as_ref().unwrap_or(&json);
        if is_deeper_than(after, MAX_DEPTH) {
            return Err(cannot_save(format!("it has over {MAX_DEPTH} levels of nesting")));
        }
        (self.decode)(after).map_err(cannot_save)?;

        let patch = before
            .map(|before| Value::from(diff(before, after)).to_string())
            .filter(|patch| patch.len() <= MAX_STATE_BYTES)
            .unwrap_or_else(|| {
                json!([{ "op": "replace", "path": "", "value": after }]).to_string()
            });

        // No patch adds more than its own length, so measuring the state is rarely necessary.
        let mut size_bytes = self.size_bytes + patch.len();
        if size_bytes > MAX_STATE_BYTES {
            size_bytes = after.to_string().len();
        }
        if size_bytes > MAX_STATE_BYTES {
            return Err(cannot_save(format!("it has {size_bytes} bytes, and the limit is 64 MiB")));
        }

        self.stored = with_unknown.map_or(Stored::Same, Stored::Different);
        self.json = json;
        self.size_bytes = size_bytes;
        self.is_ahead = false;
        Ok(Some(patch).filter(|patch| patch != "[]"))
    }
}

fn encode<T: Serialize>(value: &T) -> Result<Value> {
    finite::check(value).map_err(cannot_save)?;
    serde_json::to_value(value).map_err(cannot_save)
}

fn is_deeper_than(value: &Value, levels: usize) -> bool {
    match value {
        Value::Array(items) => {
            levels == 0 || items.iter().any(|item| is_deeper_than(item, levels - 1))
        }
        Value::Object(members) => {
            levels == 0 || members.values().any(|item| is_deeper_than(item, levels - 1))
        }
        _ => false,
    }
}

fn cannot_save(reason: impl Display) -> Error {
    Error::with_code("cannot_save", format!("the state can't be saved: {reason}"))
}
