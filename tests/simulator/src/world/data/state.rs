//! States of agents on the simulated hosts.
//!
//! A state is a list, to which each call appends its idempotency key. It is stored like a folder
//! with synchronous replication, but only its commits are on the disk.

use covey_types::{
    Name, Wall,
    agent::{AgentState, Capture, DataOutcome, DataSetId, DataStart, SnapshotCause},
};

use super::{FULL_STORE_ERROR, StoredAgent, last_write};
use crate::{planted::Planted, saved::Answer, world::World};

impl StoredAgent {
    /// Handles a crash, which takes the changes of a state since its last commit.
    pub(super) fn drop_uncommitted_state(&mut self) {
        if self.catalog.holds_state {
            self.last = self.catalog.folder_snapshot().and_then(last_write);
        }
    }
}

impl World {
    /// Calls an agent with a state from a machine. The agent appends `key` to its list, unless the
    /// list has it already. Returns `false` if no instance handled the call.
    pub fn call_with_key(&mut self, index: usize, name: &Name, key: u64) -> bool {
        let Some((host, _)) = self.callee(index, name) else {
            return false;
        };

        let mut writes = self.folder(host, name).into_iter();
        if let Some(earlier) = writes.find(|write| self.key_of(*write) == Some(key))
            && self.setup.planted != Some(Planted::IgnoredKeys)
        {
            self.respond(host, name, earlier);
            return true;
        }

        let next_write = self.data.writes.len();
        self.call(index, name);
        let Some(write) = self.data.writes.get_mut(next_write) else {
            return false;
        };
        write.key = Some(key);
        true
    }

    /// Returns the answers that the callers of [`Self::call_with_key`] have received, in order.
    pub fn answers(&self, name: &Name) -> impl DoubleEndedIterator<Item = Answer> {
        self.data.answered.iter().filter_map(move |index| {
            let write = self.data.writes.get(*index).filter(|write| write.name == *name)?;
            Some(Answer { key: write.key?, position: usize::try_from(write.count - 1).ok()? })
        })
    }

    /// Returns the list of an agent on a machine; a call without a key has appended `None`.
    #[must_use]
    pub fn keys(&self, machine: usize, name: &Name) -> Vec<Option<u64>> {
        let writes = self.folder(machine, name).into_iter().rev();
        writes.map(|write| self.key_of(write)).collect()
    }

    fn key_of(&self, write: usize) -> Option<u64> {
        self.data.writes.get(write)?.key
    }

    /// Returns `true` if the data of an agent is a state, as far as a machine's node knows.
    pub(in crate::world) fn holds_state(&self, machine: usize, name: &Name) -> bool {
        match self.instance(machine, name) {
            Some(instance) => instance.holds_state,
            None => self
                .node(machine)
                .and_then(|node| node.spec(name))
                .is_some_and(|spec| spec.handoff.state),
        }
    }

    /// Records a state from the database as the first snapshot of `set`. The state is a count.
    pub(super) fn import_state(
        &mut self,
        machine: usize,
        name: &Name,
        set: DataSetId,
        state: &AgentState,
    ) -> DataOutcome {
        let catalog = self.catalog(machine, name);
        if catalog.snapshots.iter().any(|snapshot| snapshot.version.set == set) {
            return DataOutcome::Done;
        }
        if self.full_disks.contains(&machine) {
            return DataOutcome::SnapshotFailed(FULL_STORE_ERROR.to_owned());
        }

        let count = std::str::from_utf8(&state.0).ok().and_then(|text| text.parse().ok());
        let count: u64 = count.unwrap_or_else(|| panic!("host: {state:?} is no count"));
        let folder_write = self.stored_agent_mut(machine, name).last.take();
        for _ in 0..count {
            self.append_write(machine, name, true);
        }
        let capture = Capture {
            files: self.files(machine, name),
            taken: self.local_time(machine).wall,
            boot_time: Wall(0),
            cause: SnapshotCause::Stopped,
            pause: None,
            has_served: true,
            is_incidental: false,
            writer: self.rng.below(u64::MAX),
            os: None,
        };
        self.stored_agent_mut(machine, name).last = folder_write;

        let own_id = self.id(machine);
        self.update_catalog(machine, name, |catalog| {
            catalog.put(own_id, &DataStart::empty(set), &capture);
            catalog.holds_state = true;
        });
        DataOutcome::Done
    }
}
