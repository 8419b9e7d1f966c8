//! State that Covey saves, and carries to the agent's next computer.
//!
//! Each update is a transaction. `saved.rs` turns its result into a patch, which `changes.rs` puts
//! on the next line to Covey. If the update fails, the value is decoded from what was last saved.

mod diff;
mod finite;
mod saved;
#[cfg(test)]
mod tests;
mod unknown;

use std::{
    panic::{self, AssertUnwindSafe},
    sync::Mutex,
};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::Value;

use self::saved::Saved;
use crate::{
    agent::Agent,
    changes::{CALL, Changes, Kept},
    error::Result,
    locked,
};

/// A value that the handlers of an agent share. See [`Agent::keep`].
///
/// The value is never freed. In return, this handle is `Copy`, so closures capture it with `move`.
#[derive(Debug)]
pub struct State<T: 'static>(&'static Shared<T>);

#[derive(Debug)]
struct Shared<T> {
    inner: Mutex<Inner<T>>,
    changes: Changes,
}

#[derive(Debug)]
struct Inner<T> {
    value: T,
    /// `None` until Covey has restored the state or started the agent. An earlier patch would
    /// overwrite the stored state.
    saved: Option<Saved<T>>,
}

impl<T> State<T> {
    /// Creates the state with the value for the agent's very first start.
    pub fn new(initial: T) -> Self {
        let inner = Mutex::new(Inner { value: initial, saved: None });
        Self(Box::leak(Box::new(Shared { inner, changes: Changes::default() })))
    }

    /// Reads the value under a mutex, so `read` must not use this state again.
    pub fn read<R>(self, read: impl FnOnce(&T) -> R) -> R {
        let mut inner = locked(&self.0.inner);
        let Inner { value, saved } = &mut *inner;

        // A default may be random, so it is saved before anyone sees it. That is no change of the
        // handler, and a retry of its call still runs.
        if let Some(saved) = saved.as_mut().filter(|saved| saved.is_ahead)
            && let Ok(patch) = saved.advance(value)
        {
            CALL.sync_scope(None, || self.0.changes.record(patch));
        }
        read(value)
    }

    /// Changes the value under a mutex, so `change` must not use this state again.
    ///
    /// Covey saves the change before it passes on anything that the agent sends afterwards. If
    /// `change` panics, a state that the agent keeps is unchanged.
    ///
    /// # Panics
    ///
    /// If the new value can't be saved, such as `NaN`. The change is undone, and its call fails.
    #[track_caller]
    #[expect(clippy::panic, reason = "the result of `change` has no room for an error")]
    pub fn update<R>(self, change: impl FnOnce(&mut T) -> R) -> R {
        let mut inner = locked(&self.0.inner);
        let Inner { value, saved } = &mut *inner;
        let Some(saved) = saved else { return change(value) };

        match transact(value, saved, |value| Ok(change(value))) {
            Ok((result, patch)) => {
                self.0.changes.record(patch);
                result
            }
            Err(error) => panic!("{error}"),
        }
    }

    /// Like [`Self::update`], but also undoes the change if `change` returns an error.
    ///
    /// # Errors
    ///
    /// The error of `change`, or `cannot_save` if the new value can't be saved.
    pub fn try_update<R>(self, change: impl FnOnce(&mut T) -> Result<R>) -> Result<R>
    where
        T: Serialize + DeserializeOwned,
    {
        let mut inner = locked(&self.0.inner);
        let Inner { value, saved } = &mut *inner;
        let Some(saved) = saved else {
            let mut before = Saved::new(&*value)?;
            return transact(value, &mut before, change).map(|(result, _)| result);
        };

        let (result, patch) = transact(value, saved, change)?;
        self.0.changes.record(patch);
        Ok(result)
    }
}

/// Runs `change`, and returns its result and its patch. After an error or a panic, `value` is reset.
fn transact<T, R>(
    value: &mut T,
    saved: &mut Saved<T>,
    change: impl FnOnce(&mut T) -> Result<R>,
) -> Result<(R, Option<String>)> {
    let outcome = panic::catch_unwind(AssertUnwindSafe(|| {
        let result = change(value)?;
        Ok((result, saved.advance(value)?))
    }));

    if !matches!(outcome, Ok(Ok(_))) {
        *value = saved.value()?;
    }
    outcome.unwrap_or_else(|payload| panic::resume_unwind(payload))
}

impl<T> Clone for State<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for State<T> {}

impl<T: Serialize + DeserializeOwned + Send> Kept for Shared<T> {
    fn changes(&self) -> &Changes {
        &self.changes
    }

    fn reset(&self) {
        let mut inner = locked(&self.inner);
        inner.saved = None;
        self.changes.clear();
    }

    fn begin(&self) -> Result<()> {
        let mut inner = locked(&self.inner);
        if inner.saved.is_none() {
            inner.saved = Some(Saved::new(&inner.value)?);
        }
        Ok(())
    }
}

#[derive(Deserialize)]
struct Restore {
    state: Value,
}

impl Agent {
    /// Hands `state` to Covey. The agent must then be started with `--keep-state`.
    pub fn keep<T: Serialize + DeserializeOwned + Send>(mut self, state: State<T>) -> Self {
        self.state = Some(state.0);

        self.on("covey/restore", move |_, restore: Restore| async move {
            let (value, saved) = Saved::restore(restore.state)?;
            *locked(&state.0.inner) = Inner { value, saved: Some(saved) };
            Ok(())
        })
    }
}
