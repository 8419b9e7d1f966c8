//! The host's copy of an agent's state: a JSON document that patches change (RFC 6902).
//!
//! A value stays text until a patch reaches into it. Numbers thus keep their digits, members keep
//! their order, and a patch costs no more than its path and its value.

use std::{collections::VecDeque, fmt};

use covey_types::agent::AgentState;
use indexmap::IndexMap;
use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{MapAccess, Visitor},
};
use serde_json::value::RawValue;

/// Maximum number of steps in a path. It bounds the recursion over a document.
const MAX_DEPTH: usize = 128;

/// State of an agent.
#[derive(Debug, Default)]
pub(super) struct Document {
    /// `None` until the first change.
    root: Option<Json>,
    /// Length of the JSON text in bytes, give or take some punctuation.
    len: usize,
}

#[derive(Debug)]
enum Json {
    Text(Box<RawValue>),
    Object(IndexMap<String, Self>),
    Array(VecDeque<Self>),
}

#[derive(Deserialize)]
struct Operation {
    op: OperationKind,
    path: String,
    #[serde(default, deserialize_with = "present")]
    value: Option<Box<RawValue>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum OperationKind {
    Add,
    Remove,
    Replace,
}

/// Why a patch does not apply. The document may have a part of the patch.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PatchError {
    #[error("the change is no JSON Patch of add, remove and replace: {0}")]
    Syntax(#[from] serde_json::Error),
    #[error("the change at {0:?} does not fit the saved state")]
    Path(String),
    #[error("the state has {0} bytes, and the limit is {max}", max = AgentState::MAX_LEN)]
    TooBig(usize),
}

impl Document {
    pub(super) fn new(text: Box<RawValue>) -> Self {
        Self { len: text.get().len(), root: Some(Json::Text(text)) }
    }

    /// Returns the JSON text; `None` if the agent has no state yet.
    pub(super) fn encode(&self) -> Option<Vec<u8>> {
        // Cannot fail: all keys are text.
        serde_json::to_vec(self.root.as_ref()?).ok()
    }

    /// Returns `true` if the document is known to be exactly this text.
    pub(super) fn is(&self, text: &RawValue) -> bool {
        matches!(&self.root, Some(Json::Text(own)) if own.get() == text.get())
    }

    pub(super) fn apply(&mut self, patch: &RawValue) -> Result<(), PatchError> {
        let operations: Vec<Operation> = serde_json::from_str(patch.get())?;
        for Operation { op, path, value } in operations {
            if self.change(op, &path, value.map(Json::Text)).is_none() {
                return Err(PatchError::Path(path));
            }
        }

        if self.len > AgentState::MAX_LEN {
            // The estimate drifts upwards where text with spaces was taken apart.
            self.len = self.root.as_ref().map_or(0, Json::len);
        }
        if self.len > AgentState::MAX_LEN {
            return Err(PatchError::TooBig(self.len));
        }
        Ok(())
    }

    /// Performs one operation; `None` if it does not fit.
    fn change(&mut self, kind: OperationKind, path: &str, value: Option<Json>) -> Option<()> {
        let value = if kind == OperationKind::Remove {
            None
        } else {
            Some(value?)
        };
        let Some((parent_path, last)) = path.rsplit_once('/') else {
            let root = value.filter(|_| path.is_empty())?;
            self.len = root.len();
            self.root = Some(root);
            return Some(());
        };
        if !path.starts_with('/') || path.matches('/').count() > MAX_DEPTH {
            return None;
        }

        let mut parent = self.root.as_mut()?;
        for step in parent_path.split('/').skip(1) {
            parent = match parent.expand()? {
                Json::Object(members) => members.get_mut(&unescape(step))?,
                Json::Array(items) => items.get_mut(step.parse().ok()?)?,
                Json::Text(_) => return None,
            };
        }

        let new_len = value.as_ref().map(Json::len);
        let (overhead, old) = match parent.expand()? {
            Json::Object(members) => {
                let key = unescape(last);
                (member_overhead(&key), change_member(members, kind, key, value)?)
            }
            Json::Array(items) => (1, change_item(items, kind, last, value)?),
            Json::Text(_) => return None,
        };

        let removed = old.map_or(0, |old| old.len() + overhead);
        self.len = (self.len + new_len.map_or(0, |len| len + overhead)).saturating_sub(removed);
        Some(())
    }
}

/// Changes a member, and returns its former value, if any; `None` if the operation does not fit.
#[expect(clippy::option_option, reason = "the outer one is the failure, as in the caller")]
fn change_member(
    members: &mut IndexMap<String, Json>,
    kind: OperationKind,
    key: String,
    value: Option<Json>,
) -> Option<Option<Json>> {
    match kind {
        OperationKind::Add => Some(members.insert(key, value?)),
        OperationKind::Remove => members.shift_remove(&key).map(Some),
        OperationKind::Replace => Some(Some(std::mem::replace(members.get_mut(&key)?, value?))),
    }
}

/// Like [`change_member`], for an array.
#[expect(clippy::option_option, reason = "the outer one is the failure, as in the caller")]
fn change_item(
    items: &mut VecDeque<Json>,
    kind: OperationKind,
    step: &str,
    value: Option<Json>,
) -> Option<Option<Json>> {
    let index = if step == "-" { items.len() } else { step.parse().ok()? };
    match kind {
        OperationKind::Add if index > items.len() => None,
        OperationKind::Add => {
            items.insert(index, value?);
            Some(None)
        }
        OperationKind::Remove => items.remove(index).map(Some),
        OperationKind::Replace => Some(Some(std::mem::replace(items.get_mut(index)?, value?))),
    }
}

impl Json {
    /// Takes the text of an object or an array apart by one level; `None` for other values.
    fn expand(&mut self) -> Option<&mut Self> {
        if let Self::Text(text) = self {
            *self = if text.get().starts_with('[') {
                let items: Vec<Box<RawValue>> = serde_json::from_str(text.get()).ok()?;
                Self::Array(items.into_iter().map(Self::Text).collect())
            } else {
                let mut reader = serde_json::Deserializer::from_str(text.get());
                Self::Object(reader.deserialize_map(MemberVisitor).ok()?)
            };
        }
        Some(self)
    }

    fn len(&self) -> usize {
        match self {
            Self::Text(text) => text.get().len(),
            Self::Object(members) => members
                .iter()
                .map(|(key, value)| member_overhead(key) + value.len())
                .sum(),
            Self::Array(items) => items.iter().map(|item| item.len() + 1).sum(),
        }
    }
}

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Text(text) => text.serialize(serializer),
            Self::Object(members) => serializer.collect_map(members),
            Self::Array(items) => serializer.collect_seq(items),
        }
    }
}

struct MemberVisitor;

impl<'de> Visitor<'de> for MemberVisitor {
    type Value = IndexMap<String, Json>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut members = IndexMap::new();
        while let Some((key, value)) = map.next_entry()? {
            members.insert(key, Json::Text(value));
        }
        Ok(members)
    }
}

/// Returns the bytes of a key with its quotes, its colon and a comma.
fn member_overhead(key: &str) -> usize {
    key.len() + 4
}

/// Decodes one step of a JSON Pointer (RFC 6901, section 4).
fn unescape(step: &str) -> String {
    step.replace("~1", "/").replace("~0", "~")
}

/// Reads a member whose value may be `null`, which an `Option` would take for a missing member.
pub(super) fn present<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Box<RawValue>>, D::Error> {
    Box::deserialize(deserializer).map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patch_keeps_the_digits_and_the_order_of_what_it_leaves_alone() {
        let patch = r#"[
            {"op":"add","path":"/a~1b/-","value":null},
            {"op":"add","path":"/a~1b/0","value":{"y":1}},
            {"op":"replace","path":"/a~1b/0/y","value":2.50},
            {"op":"remove","path":"/a~1b/1"},
            {"op":"remove","path":"/m"},
            {"op":"add","path":"/","value":"~"}
        ]"#;

        let result = patched(r#"{"z":123456789012345678901234567890,"m":0,"a/b":[7,8]}"#, patch);

        let expected = r#"{"z":123456789012345678901234567890,"a/b":[{"y":2.50},8,null],"":"~"}"#;
        assert_eq!(result.unwrap(), expected);
    }

    #[test]
    fn patch_that_does_not_fit_is_refused() {
        for operation in [
            r#"{"op":"replace","path":"/b","value":1}"#,
            r#"{"op":"remove","path":"/a/1"}"#,
            r#"{"op":"add","path":"/a/2","value":1}"#,
            r#"{"op":"add","path":"/a/0/x","value":1}"#,
            r#"{"op":"add","path":"a","value":1}"#,
            r#"{"op":"add","path":"/a"}"#,
            r#"{"op":"remove","path":""}"#,
            r#"{"op":"move","path":"/a","from":"/b"}"#,
        ] {
            assert!(patched(r#"{"a":[1]}"#, &format!("[{operation}]")).is_err(), "{operation}");
        }
    }

    #[test]
    fn only_what_the_state_holds_counts_against_its_limit() {
        let mut document = Document::new(raw("{}"));
        let add = |key| {
            let value = "x".repeat(AgentState::MAX_LEN / 3 * 2);
            raw(&format!(r#"[{{"op":"add","path":"/{key}","value":"{value}"}}]"#))
        };

        document.apply(&add("a")).unwrap();
        document.apply(&add("a")).unwrap();

        assert!(matches!(document.apply(&add("b")), Err(PatchError::TooBig(_))));
    }

    fn patched(text: &str, patch: &str) -> Result<String, PatchError> {
        let mut document = Document::new(raw(text));
        document.apply(&raw(patch))?;
        Ok(String::from_utf8(document.encode().unwrap()).unwrap())
    }

    fn raw(text: &str) -> Box<RawValue> {
        RawValue::from_string(text.to_owned()).unwrap()
    }
}
