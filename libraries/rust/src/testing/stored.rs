//! The test cluster's copy of an agent's state, which the agent's patches keep current.

use std::sync::{Arc, Mutex};

use serde::Deserialize;
use serde_json::Value;
use tokio::sync::mpsc;

use crate::{
    error::{Error, Result, text},
    locked,
};

#[derive(Debug)]
pub(super) struct Stored(Mutex<Option<Value>>);

#[derive(Deserialize)]
struct Line {
    #[serde(default)]
    changes: Vec<Change>,
}

#[derive(Deserialize)]
struct Change {
    patch: Vec<Value>,
}

impl Stored {
    pub(super) fn new(state: Option<Value>) -> Self {
        Self(Mutex::new(state))
    }

    pub(super) fn get(&self) -> Option<Value> {
        locked(&self.0).clone()
    }

    /// Applies the changes on each line of an agent, before it passes the line on.
    pub(super) async fn relay(
        self: Arc<Self>,
        mut lines: mpsc::Receiver<String>,
        next: mpsc::Sender<String>,
    ) -> Result<()> {
        while let Some(line) = lines.recv().await {
            let Line { changes } = serde_json::from_str(&line)?;
            for operation in changes.iter().flat_map(|change| &change.patch) {
                apply(locked(&self.0).get_or_insert_default(), operation)
                    .ok_or_else(|| Error::new(format!("{operation} doesn't fit the state")))?;
            }
            let _stopped = next.send(line).await;
        }

        Ok(())
    }
}

/// Performs one operation of a JSON Patch; `None` if it doesn't fit.
fn apply(state: &mut Value, operation: &Value) -> Option<()> {
    let (kind, path) = (text(operation, "/op"), text(operation, "/path"));
    let value = operation.get("value").cloned();
    if kind == "replace" {
        *state.pointer_mut(path)? = value?;
        return Some(());
    }

    let (parent, step) = path.rsplit_once('/')?;
    let name = step.replace("~1", "/").replace("~0", "~");
    match (state.pointer_mut(parent)?, kind, name.parse::<usize>()) {
        (Value::Object(members), "add", _) => drop(members.insert(name, value?)),
        (Value::Object(members), "remove", _) => drop(members.remove(&name)?),
        (Value::Array(items), "add", Ok(at)) if at <= items.len() => items.insert(at, value?),
        (Value::Array(items), "remove", Ok(at)) if at < items.len() => drop(items.remove(at)),
        _ => return None,
    }
    Some(())
}
