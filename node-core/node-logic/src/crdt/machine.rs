//! State machine of CRDT counters and variables.
//!
//! Each node has its own *entry* for a counter or variable, and a command only ever replaces this
//! node's entry. The new entry gets a *stamp*, a timestamp from the hybrid clock, and local reads
//! see it at once.
//!
//! Other nodes must not see the entry before it is on disk, or a crash could take back a change
//! that they have already read (invariant C2 in `crdt`). So [`CrdtState::on_append`] notes which
//! disk write holds the entry, and [`CrdtState::on_appended`] releases it to the gossip afterwards.

use std::{collections::BTreeMap, sync::Arc};

use covey_cluster_logic::coordination::CoordinationError;
use covey_types::{
    hlc::Stamp,
    ids::{Name, NodeId, Ticket},
    scope::ReplicationScope,
    time::{Now, Wall},
};

use crate::{
    crdt::{
        CrdtCommand, CrdtScope, VariableCommand,
        index::CrdtIndex,
        local::{LocalVariables, check_size},
    },
    gossip::GossipState,
    outbox::{CrdtOutcome, InternalEvent, Outbox, StoreRecord},
    records::{
        CrdtWrite, LocalVariable, SharedKey, SharedValue, SharedWrite, VariableEntry, WriterId,
    },
};

/// Shared value with key and stamp.
type StampedEntry = (SharedKey, Stamp, SharedValue);

/// CRDT counters and variables of this node. Holds back the node's own entries until they are on
/// disk.
#[derive(Debug)]
pub struct CrdtState {
    pub(super) me: NodeId,
    /// Hybrid-clock time at which this node became a writer, which is part of its writer id; `None`
    /// before the first write.
    pub(super) since: Option<(Wall, u32)>,
    pub(super) locals: LocalVariables,
    pub(super) index: CrdtIndex,
    /// Entries written while the node handles the current input, which have no disk write yet.
    step_entries: Vec<StampedEntry>,
    /// Entries that are being written to disk, by the ticket that identifies the write.
    unsynced: BTreeMap<Ticket, Vec<StampedEntry>>,
    /// Latest entry of this node under each key that is not on disk yet. Local reads see these
    /// entries before they are published.
    pub(super) latest: BTreeMap<SharedKey, (Stamp, SharedValue)>,
}

impl CrdtState {
    /// Maximum number of names, counted separately for counters, variables and local variables. A
    /// removed variable does not count.
    ///
    /// Each side of a partition may reach the limit separately.
    pub const CAPACITY: usize = 10_000;
    /// Maximum size of all variables of a scope in bytes: every node stores all of them.
    pub const MAX_BYTES: usize = 16 * 1024 * 1024;

    /// Restores the state from disk: start time of this writer, and the local variables.
    #[must_use]
    pub fn new(me: NodeId, since: Option<(Wall, u32)>, locals: Vec<(Name, LocalVariable)>) -> Self {
        Self {
            me,
            since,
            locals: LocalVariables::new(locals),
            index: CrdtIndex::default(),
            step_entries: Vec::new(),
            unsynced: BTreeMap::new(),
            latest: BTreeMap::new(),
        }
    }

    /// Rebuilds the index from all replicated entries.
    pub fn rebuild_index(&mut self, gossip: &GossipState) {
        self.index = CrdtIndex::default();
        for (key, value) in gossip.shared().iter() {
            self.index.update(key, value);
            if let SharedKey::Variable(variable, _) = key {
                self.index_existence(variable, gossip);
            }
        }
    }

    /// Updates the index after an entry of `variable` has changed.
    fn index_existence(&mut self, variable: &Name, gossip: &GossipState) {
        let exists = self.variable_entries(variable, gossip).read().is_some();
        self.index.set_exists(variable, exists);
    }

    /// Resets the state when this node enters another cluster as a new writer; pending entries are
    /// discarded.
    pub fn reset_for_new_cluster(&mut self) {
        self.since = None;
        self.index = CrdtIndex::default();
        self.step_entries.clear();
        self.unsynced.clear();
        self.latest.clear();
    }

    /// Applies a command from a user of the node `actor`.
    ///
    /// # Errors
    ///
    /// See [`CoordinationError`]; nothing changed.
    pub fn on_command(
        &mut self,
        now: Now,
        actor: NodeId,
        command: CrdtCommand,
        gossip: &GossipState,
        out: &mut Outbox,
    ) -> Result<CrdtOutcome, CoordinationError> {
        match command {
            CrdtCommand::Count { counter, by } => {
                self.add_to_counter(now, counter, by, gossip, out)
            }
            CrdtCommand::Variable { variable, reach: CrdtScope::Local, command } => {
                if self.variable(&variable, gossip).is_some() {
                    return Err(CoordinationError::OtherScope {
                        name: variable,
                        scope: ReplicationScope::Global,
                    });
                }

                self.change_local(now, actor, variable, command, out)
            }
            CrdtCommand::Variable { variable, reach: CrdtScope::Global, command } => {
                if self.locals.get(&variable).is_some() {
                    return Err(CoordinationError::OtherScope {
                        name: variable,
                        scope: ReplicationScope::Local,
                    });
                }

                self.change_variable(now, actor, variable, command, gossip, out)
            }
        }
    }

    /// Applies a command to a local variable, and has the result written to disk.
    fn change_local(
        &mut self,
        now: Now,
        actor: NodeId,
        variable: Name,
        command: VariableCommand,
        out: &mut Outbox,
    ) -> Result<CrdtOutcome, CoordinationError> {
        let new_state = self.locals.change(now.wall.0, actor, &variable, command)?;
        let outcome = match new_state {
            Some(local) => CrdtOutcome::Wrote { version: local.version },
            None => CrdtOutcome::Erased,
        };

        out.record(StoreRecord::Local(variable, new_state.cloned()));
        Ok(outcome)
    }

    /// Adds `by` to this node's entry of a counter.
    fn add_to_counter(
        &mut self,
        now: Now,
        counter: Name,
        by: i64,
        gossip: &GossipState,
        out: &mut Outbox,
    ) -> Result<CrdtOutcome, CoordinationError> {
        if !self.index.has_counter(&counter) {
            check_capacity(self.index.counters().len())?;
        }

        // Both the total over all writers and this node's own entry have to stay in range.
        let value = self.counter(&counter, gossip).value + i128::from(by);
        if i64::try_from(value).is_err() {
            return Err(CoordinationError::Overflow { counter });
        }
        let Some(tally) = self.own_counter_entry(&counter, gossip).change(by) else {
            return Err(CoordinationError::Overflow { counter });
        };

        let writer = self.ensure_writer_id(now, out);
        self.store_own_entry(
            now,
            SharedKey::Tally(counter, writer),
            SharedValue::Tally(tally),
            out,
        );
        Ok(CrdtOutcome::Counted { value })
    }

    /// Applies a command to a replicated variable, as a write that supersedes all known writes.
    fn change_variable(
        &mut self,
        now: Now,
        actor: NodeId,
        variable: Name,
        command: VariableCommand,
        gossip: &GossipState,
        out: &mut Outbox,
    ) -> Result<CrdtOutcome, CoordinationError> {
        let entries = self.variable_entries(&variable, gossip);
        let current = entries.read();

        // A removed variable still has entries, but counts as not existing.
        let version = if current.is_some() { entries.version() } else { 0 };
        command.check_version(&variable, version)?;

        // Only a registration sets the terms: who may write, which values are valid, and how they
        // merge. A removal is a write without a value.
        let current_terms = current.map(|current| current.merge);
        let (value, merge) = match command {
            VariableCommand::Register { value, merge } => (Some(value), merge),
            VariableCommand::Write { value, .. } => {
                (Some(value), current_terms.unwrap_or_default())
            }
            VariableCommand::Erase { .. } => match current_terms {
                Some(merge) => (None, merge),
                None => return Ok(CrdtOutcome::Erased),
            },
        };

        if !merge.is_valid() {
            return Err(CoordinationError::InvalidTerms);
        }
        if !merge.terms.admits(actor) {
            return Err(CoordinationError::NotWriter { variable });
        }

        if let Some(value) = &value {
            if !merge.terms.rule.allows(value) || !merge.strategy.supports(value) {
                return Err(CoordinationError::InvalidValue { variable });
            }

            // The new entry replaces this node's previous entry, whose bytes become free.
            check_size(value.len(), self.index.bytes() - self.own_bytes(&entries))?;
            if !self.index.has_variable(&variable) {
                check_capacity(self.index.variables().len())?;
            }
        }

        let is_erase = value.is_none();
        let writer = self.ensure_writer_id(now, out);
        let stamp = out.stamp(now);
        let at = (stamp.wall, stamp.counter);
        let clock = entries.clock(writer);
        let entry = VariableEntry::Write(CrdtWrite { value, clock, at, merge });
        self.store_own_entry(
            now,
            SharedKey::Variable(variable.clone(), writer),
            to_shared_value(entry),
            out,
        );

        self.index_existence(&variable, gossip);

        if is_erase {
            return Ok(CrdtOutcome::Erased);
        }
        Ok(CrdtOutcome::Wrote { version: self.variable_entries(&variable, gossip).version() })
    }

    /// Indexes an entry that has changed in the gossip.
    ///
    /// If the entry supersedes this node's own write of a variable, that write is replaced with a
    /// tombstone, so that no node has to keep storing the old value.
    pub fn on_internal_event(
        &mut self,
        now: Now,
        event: &InternalEvent,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        let InternalEvent::SharedChanged(key) = event else {
            return;
        };
        if let SharedKey::Variable(variable, _) = key {
            self.index_existence(variable, gossip);
        }
        let Some(value) = gossip.shared().get(key) else { return };
        self.index.update(key, value);

        let SharedKey::Variable(variable, _) = key else { return };
        let Some(writer) = self.own_id() else { return };

        let entries = self.variable_entries(variable, gossip);
        if entries.is_superseded(writer) {
            // The tombstone keeps the number of writes, so that the version does not go back.
            let tombstone = VariableEntry::Withdrawn { count: entries.write_count(writer) };
            let own_key = SharedKey::Variable(variable.clone(), writer);
            self.store_own_entry(now, own_key, to_shared_value(tombstone), out);
            self.index_existence(variable, gossip);
        }
    }

    /// Notes that the disk write `ticket` holds the entries written during the current input.
    pub fn on_append(&mut self, ticket: Ticket) {
        if !self.step_entries.is_empty() {
            self.unsynced.insert(ticket, std::mem::take(&mut self.step_entries));
        }
    }

    /// Returns the entries that are now on disk and may be published.
    #[must_use]
    pub fn on_appended(&mut self, ticket: Ticket) -> Vec<StampedEntry> {
        let entries = self.unsynced.remove(&ticket).unwrap_or_default();

        // If a newer entry under the same key still waits for the disk, reads must keep seeing it.
        for (key, stamp, _) in &entries {
            if self.latest.get(key).is_some_and(|(latest, _)| latest == stamp) {
                self.latest.remove(key);
            }
        }

        entries
    }

    /// Returns the writer id of this node; `None` before its first write.
    pub(super) fn own_id(&self) -> Option<WriterId> {
        self.since.map(|since| WriterId { node: self.me, since })
    }

    /// Returns the writer id of this node, and creates and stores the id before the first write.
    fn ensure_writer_id(&mut self, now: Now, out: &mut Outbox) -> WriterId {
        if let Some(writer) = self.own_id() {
            return writer;
        }

        let writer = WriterId::starting_at(out.stamp(now));
        self.since = Some(writer.since);
        out.record(StoreRecord::WritesSince(writer.since));
        writer
    }

    /// Sends an entry of this node to the disk, and shows it to local reads without publishing it.
    fn store_own_entry(&mut self, now: Now, key: SharedKey, value: SharedValue, out: &mut Outbox) {
        let stamp = out.stamp(now);
        out.record(StoreRecord::Shared(SharedWrite::new(key.clone(), stamp, value.clone())));

        self.index.update(&key, &value);
        self.latest.insert(key.clone(), (stamp, value.clone()));
        self.step_entries.push((key, stamp, value));
    }
}

/// Returns an error if the number of names has reached the capacity.
fn check_capacity(name_count: usize) -> Result<(), CoordinationError> {
    if name_count >= CrdtState::CAPACITY {
        return Err(CoordinationError::Full { capacity: CrdtState::CAPACITY });
    }

    Ok(())
}

fn to_shared_value(entry: VariableEntry) -> SharedValue {
    SharedValue::Variable(Arc::new(entry))
}
