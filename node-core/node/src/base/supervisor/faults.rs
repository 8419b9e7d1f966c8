//! Injection of panics into supervised tasks, for tests.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use tokio::sync::oneshot;

/// Senders that make the latest run of a task panic, by the name of the task.
#[derive(Clone, Debug, Default)]
pub(crate) struct Faults(Arc<Mutex<BTreeMap<&'static str, oneshot::Sender<()>>>>);

impl Faults {
    /// Returns the names of the tasks that are running.
    pub(crate) fn running(&self) -> Vec<&'static str> {
        let triggers = self.0.lock();
        triggers
            .iter()
            .filter(|(_, trigger)| !trigger.is_closed())
            .map(|(name, _)| *name)
            .collect()
    }

    /// Makes a running task panic. It counts as running again after its restart.
    pub(crate) fn plant_panic(&self, name: &str) {
        self.0.lock().remove(name).unwrap().send(()).unwrap();
    }

    /// Returns a future that runs `task` until a panic is planted in it.
    pub(super) fn attach<F: Future<Output = ()>>(
        &self,
        name: &'static str,
        task: F,
    ) -> impl Future<Output = ()> + use<F> {
        let (trigger, triggered) = oneshot::channel();
        self.0.lock().insert(name, trigger);

        let task = Box::pin(task);
        async move {
            tokio::select! {
                () = task => {}
                Ok(()) = triggered => panic!("planted"),
            }
        }
    }
}
