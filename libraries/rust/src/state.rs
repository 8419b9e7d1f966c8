//! State that Covey carries to the agent's next computer.

use std::sync::Mutex;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tokio::sync::Notify;

use crate::{agent::Agent, locked};

/// A value that the handlers of an agent share. See [`Agent::keep`].
///
/// The value is never freed. In return, this handle is `Copy`, so closures capture it with `move`.
#[derive(Debug)]
pub struct State<T: 'static>(&'static Shared<T>);

#[derive(Debug)]
struct Shared<T> {
    value: Mutex<T>,
    changes: Notify,
}

impl<T> State<T> {
    /// Creates the state with the value for the agent's very first start.
    pub fn new(initial: T) -> Self {
        Self(Box::leak(Box::new(Shared { value: Mutex::new(initial), changes: Notify::new() })))
    }

    /// Reads the value under a mutex, so `read` must not use this state again.
    pub fn read<R>(self, read: impl FnOnce(&T) -> R) -> R {
        read(&locked(&self.0.value))
    }

    /// Changes the value under a mutex, so `change` must not use this state again. No snapshot is
    /// taken in the middle of a change.
    pub fn update<R>(self, change: impl FnOnce(&mut T) -> R) -> R {
        let result = change(&mut locked(&self.0.value));
        self.0.changes.notify_one();
        result
    }
}

impl<T> Clone for State<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for State<T> {}

#[derive(Deserialize)]
struct Restore<T> {
    state: T,
}

impl Agent {
    /// Hands `state` to Covey. The agent must then be started with `--keep-state`.
    ///
    /// A planned move keeps every change that a handler has made. A crash loses the changes since the
    /// last snapshot.
    pub fn keep<T: Serialize + DeserializeOwned + Send>(mut self, state: State<T>) -> Self {
        self.state_changes = Some(&state.0.changes);

        self.on("covey/snapshot", move |_, _: serde_json::Value| async move {
            Ok(state.read(|value| serde_json::to_value(value))?)
        })
        .on("covey/restore", move |_, restore: Restore<T>| async move {
            *locked(&state.0.value) = restore.state;
            Ok(())
        })
    }
}
