//! One node with a disk that the test syncs explicitly.

use std::collections::BTreeMap;

use covey_cluster_logic::coordination::{CoordinationError, MergeStrategy, VariableTerms};
use covey_types::{
    hlc::{Clock, Stamp},
    ids::{Incarnation, NodeId, Ticket},
    time::{Instant, Now, Wall},
};

use super::name;
use crate::{
    crdt::{CrdtCommand, CrdtScope, CrdtState, MergedValue, VariableCommand},
    gossip::GossipState,
    message::GossipDelta,
    outbox::{CrdtOutcome, Outbox, StoreRecord},
    records::{LocalVariable, MergeTerms, SharedKey, SharedValue, SharedWrite},
};

pub(super) struct TestNode {
    pub(super) me: NodeId,
    pub(super) wall: u64,
    pub(super) disk: Disk,
    pub(super) crdt: CrdtState,
    gossip: GossipState,
    out: Outbox,
    appends: Vec<(Ticket, Vec<StoreRecord>)>,
}

#[derive(Clone, Default)]
pub(super) struct Disk {
    pub(super) shared: BTreeMap<SharedKey, (Stamp, SharedValue)>,
    since: Option<(Wall, u32)>,
    locals: BTreeMap<covey_types::ids::Name, LocalVariable>,
}

impl TestNode {
    pub(super) fn new(number: u8) -> Self {
        Self::restore(number, Disk::default(), 1_000)
    }

    /// Restores a node from its disk.
    pub(super) fn restore(number: u8, disk: Disk, wall: u64) -> Self {
        let me = NodeId([number; 32]);
        let latest_wall = disk
            .shared
            .values()
            .map(|(stamp, _)| stamp.wall)
            .max()
            .unwrap_or_default();
        let entries = disk
            .shared
            .iter()
            .map(|(key, (stamp, value))| SharedWrite::new(key.clone(), *stamp, value.clone()));
        let now = Now { at: Instant(0), wall: Wall(wall) };
        let gossip = GossipState::new(now, me, Incarnation(1), entries.collect());
        let locals = disk.locals.clone().into_iter().collect();
        let mut crdt = CrdtState::new(me, disk.since, locals);
        crdt.rebuild_index(&gossip);
        let out = Outbox::new(Clock::new(me, latest_wall), [number; 32]);
        Self { me, wall, disk, crdt, gossip, out, appends: Vec::new() }
    }

    /// Cuts the power, which drops all unsynced writes.
    pub(super) fn lose_power(&mut self) {
        let [number, ..] = self.me.0;
        *self = Self::restore(number, self.disk.clone(), self.wall);
    }

    pub(super) fn execute(
        &mut self,
        command: CrdtCommand,
    ) -> Result<CrdtOutcome, CoordinationError> {
        let now = self.now();
        let result = self
            .crdt
            .on_command(now, self.me, command, &self.gossip, &mut self.out);
        self.finish();
        result
    }

    pub(super) fn add(&mut self, by: i64) -> Result<i128, CoordinationError> {
        let outcome = self.execute(CrdtCommand::Count { counter: name("hits"), by })?;
        let CrdtOutcome::Counted { value } = outcome else {
            panic!("{outcome:?}")
        };
        Ok(value)
    }

    pub(super) fn apply(&mut self, command: VariableCommand) -> Result<u64, CoordinationError> {
        let reach = CrdtScope::Global;
        match self.execute(CrdtCommand::Variable { variable: name("mode"), reach, command })? {
            CrdtOutcome::Wrote { version } => Ok(version),
            CrdtOutcome::Erased => Ok(0),
            outcome @ CrdtOutcome::Counted { .. } => panic!("{outcome:?}"),
        }
    }

    pub(super) fn register(&mut self, value: &str, strategy: MergeStrategy) -> u64 {
        let merge = MergeTerms { terms: VariableTerms::default(), strategy };
        self.apply(VariableCommand::Register { value: value.to_owned(), merge })
            .unwrap()
    }

    pub(super) fn set(&mut self, value: &str) -> u64 {
        self.apply(write(value, None)).unwrap()
    }

    pub(super) fn erase(&mut self) {
        self.apply(VariableCommand::Erase { expected: None }).unwrap();
    }

    pub(super) fn local(
        &mut self,
        command: VariableCommand,
    ) -> Result<CrdtOutcome, CoordinationError> {
        self.execute(CrdtCommand::Variable {
            variable: name("own"),
            reach: CrdtScope::Local,
            command,
        })
    }

    pub(super) fn local_value(&self) -> Option<&LocalVariable> {
        self.crdt.local(&name("own"))
    }

    /// Syncs the oldest pending write, which may then be published.
    pub(super) fn sync_one(&mut self) -> bool {
        if self.appends.is_empty() {
            return false;
        }
        let (ticket, records) = self.appends.remove(0);
        records.iter().for_each(|record| self.disk.write(record));
        let now = self.now();
        for (key, stamp, value) in self.crdt.on_appended(ticket) {
            self.gossip.publish_stored(now, key, stamp, value, &mut self.out);
        }
        self.finish();
        true
    }

    pub(super) fn sync(&mut self) {
        while self.sync_one() {}
    }

    /// Returns the published values.
    pub(super) fn published(&self) -> Vec<(SharedKey, Stamp, SharedValue)> {
        let entries = self.gossip.shared().entries();
        entries
            .map(|(key, stamp, value)| (key.clone(), stamp, value.clone()))
            .collect()
    }

    pub(super) fn merge_entries(&mut self, entries: Vec<(SharedKey, Stamp, SharedValue)>) {
        let now = self.now();
        let from = NodeId([9; 32]);
        let writes = entries
            .into_iter()
            .map(|(key, stamp, value)| SharedWrite::new(key, stamp, value));
        let delta = GossipDelta::Shared(writes.collect());
        self.gossip.on_delta(now, from, delta, &|_| true, &mut self.out);
        self.finish();
    }

    /// Merges the published values of `other`.
    pub(super) fn merge_from(&mut self, other: &Self) {
        self.merge_entries(other.published());
    }

    pub(super) fn counter(&self) -> i128 {
        self.crdt
            .find_counter(&name("hits"), &self.gossip)
            .unwrap_or_default()
            .value
    }

    pub(super) fn merged_value(&self) -> Option<MergedValue> {
        self.crdt
            .variable(&name("mode"), &self.gossip)
            .map(|(merged_value, _)| merged_value)
    }

    pub(super) fn version(&self) -> u64 {
        self.crdt
            .variable(&name("mode"), &self.gossip)
            .map_or(0, |(_, version)| version)
    }

    /// Returns the value of the variable.
    pub(super) fn value(&self) -> Option<String> {
        self.merged_value()?.value
    }

    /// Returns the concurrent values, sorted.
    pub(super) fn values(&self) -> Vec<String> {
        let writes = self
            .merged_value()
            .map_or_else(Vec::new, |merged_value| merged_value.writes);
        let mut values: Vec<_> = writes.into_iter().filter_map(|(_, write)| write.value).collect();
        values.sort();
        values
    }

    /// Resets the node as when it joins another cluster.
    pub(super) fn reset_for_new_cluster(&mut self) {
        self.crdt.reset_for_new_cluster();
        self.gossip.reset_for_new_cluster(&mut self.out);
        self.finish();
    }

    fn now(&mut self) -> Now {
        self.wall += 1;
        Now { at: Instant(self.wall * 1_000), wall: Wall(self.wall) }
    }

    /// Ends a step: handles the internal events, and queues the records as a pending disk write.
    fn finish(&mut self) {
        let now = Now { at: Instant(self.wall * 1_000), wall: Wall(self.wall) };
        while let Some(event) = self.out.poll_internal_event() {
            self.crdt.on_internal_event(now, &event, &self.gossip, &mut self.out);
        }
        let records = self.out.take_records();
        if !records.is_empty() {
            let ticket = self.out.ticket();
            self.crdt.on_append(ticket);
            self.appends.push((ticket, records));
        }
    }
}

impl Disk {
    fn write(&mut self, record: &StoreRecord) {
        match record.clone() {
            StoreRecord::Shared(SharedWrite { key, stamp, value, .. }) => {
                drop(self.shared.insert(key, (stamp, value)));
            }
            StoreRecord::WritesSince(since) => self.since = Some(since),
            StoreRecord::Local(name, Some(variable)) => drop(self.locals.insert(name, variable)),
            StoreRecord::Local(name, None) => drop(self.locals.remove(&name)),
            StoreRecord::ClearShared => {
                self.shared.clear();
                self.since = None;
            }
            StoreRecord::Snapshot(..)
            | StoreRecord::ForgetShared(..)
            | StoreRecord::Profile(_)
            | StoreRecord::Event(_)
            | StoreRecord::EventsFrom { .. } => panic!("{record:?}"),
        }
    }
}

pub(super) fn write(value: &str, expected: Option<u64>) -> VariableCommand {
    VariableCommand::Write { value: value.to_owned(), expected }
}
