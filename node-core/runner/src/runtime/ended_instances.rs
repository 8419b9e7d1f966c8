//! Queue of the ended instances whose containers still exist.
//!
//! Removing a container can take long, because the files that it wrote are saved first. An instance
//! therefore only queues its containers here, and `container::cleanup` removes them afterwards.
//! The containers of a stack are *retained* instead: they stay for its next start on this computer.

use std::{
    collections::{BTreeSet, VecDeque},
    sync::Arc,
};

use covey_types::{Epoch, Name};
use parking_lot::Mutex;
use tokio::sync::{Notify, OnceCell};

use super::stack_table::StackTable;

/// Ended instances, in the order of their removal.
///
/// If an agent has many entries here, its next start is delayed, so that the clean-up can catch up.
#[derive(Debug)]
pub(crate) struct EndedInstances {
    /// Stacks whose containers have not ended.
    pub(crate) stacks: Arc<StackTable>,
    /// Set once the containers left over from earlier runs of this node have been ended and queued.
    pub(crate) swept: OnceCell<()>,
    queue: Mutex<VecDeque<EndedInstance>>,
    /// Wakes the task that waits for the first entry.
    pushed: Notify,
    /// Stacks whose containers were retained at an end. They may have started again since.
    retained: Mutex<BTreeSet<Name>>,
}

/// Ended instance of a project.
#[derive(Clone, Debug)]
pub(crate) struct EndedInstance {
    pub(crate) agent: Name,
    /// If set, all containers of the instance with this epoch are removed. It is `None` for a
    /// stack, whose containers can outlive an instance.
    pub(crate) epoch: Option<Epoch>,
    /// Ids of further containers to remove.
    pub(crate) containers: Vec<String>,
    /// Names of the containers that may still be running, because the engine did not answer.
    pub(crate) unconfirmed: Vec<String>,
}

impl EndedInstances {
    pub(crate) fn new(stacks: Arc<StackTable>) -> Self {
        Self {
            stacks,
            swept: OnceCell::new(),
            queue: Mutex::default(),
            pushed: Notify::new(),
            retained: Mutex::default(),
        }
    }

    /// Notes that the engine keeps the ended containers of a stack.
    pub(crate) fn retain(&self, stack: &Name) {
        self.retained.lock().insert(stack.clone());
    }

    pub(crate) fn forget_retained(&self, stack: &Name) {
        self.retained.lock().remove(stack);
    }

    /// Returns the stacks that have retained containers, and do not run.
    pub(crate) fn retained(&self) -> BTreeSet<Name> {
        let mut names = self.retained.lock().clone();
        names.retain(|name| self.stacks.get(name).is_none());
        names
    }

    /// Returns `true` if the container with this id is queued.
    pub(crate) fn has_container(&self, id: &str) -> bool {
        let queue = self.queue.lock();
        queue
            .iter()
            .flat_map(|instance| &instance.containers)
            .any(|it| it == id)
    }

    /// Queues the ended containers with these ids.
    pub(crate) fn push_containers(&self, agent: &Name, containers: Vec<String>) {
        let agent = agent.clone();
        self.push(EndedInstance { agent, epoch: None, containers, unconfirmed: Vec::new() });
    }

    pub(crate) fn push(&self, instance: EndedInstance) {
        self.queue.lock().push_back(instance);
        self.pushed.notify_one();
    }

    /// Returns the first entry, and waits if there is none. The entry stays in the queue until
    /// [`Self::finish_first`] is called.
    pub(crate) async fn first(&self) -> EndedInstance {
        loop {
            let first = self.queue.lock().front().cloned();
            if let Some(instance) = first {
                return instance;
            }
            self.pushed.notified().await;
        }
    }

    /// Drops the first instance, or moves it to the end if its removal has to be repeated.
    pub(crate) fn finish_first(&self, is_repeated: bool) {
        let mut queue = self.queue.lock();
        let Some(first) = queue.pop_front() else { return };
        if is_repeated {
            queue.push_back(first);
        }
    }

    /// Returns the number of queued instances of an agent.
    pub(crate) fn count(&self, agent: &Name) -> usize {
        self.queue
            .lock()
            .iter()
            .filter(|instance| instance.agent == *agent)
            .count()
    }

    /// Returns the names of all containers that may still run.
    pub(crate) fn unconfirmed(&self) -> Vec<String> {
        self.queue
            .lock()
            .iter()
            .flat_map(|instance| &instance.unconfirmed)
            .cloned()
            .collect()
    }
}
