//! State machine of CRDT counters and variables.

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
/// disk (C2).
#[derive(Debug)]
pub struct CrdtState {
    pub(super) me: NodeId,
    /// Start time of this node as a writer; `None` before the first write.
    pub(super) since: Option<(Wall, u32)>,
    pub(super) locals: LocalVariables,
    pub(super) index: CrdtIndex,
    /// Entries written in the current step.
    step_entries: Vec<StampedEntry>,
    /// Entries of pending disk writes.
    unsynced: BTreeMap<Ticket, Vec<StampedEntry>>,
    /// Latest entry of this node under each key that is not on disk yet. Local reads see these
    /// entries before they are published.
    pub(super) latest: BTreeMap<SharedKey, (Stamp, SharedValue)>,
}

impl CrdtState {
    /// Maximum number of names, counted separately for counters, variables and local variables. A
    /// removed variable counts, because its tombstone remains, but its name can be used again.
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
        }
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
                let new_state = self.locals.change(now.wall.0, actor, &variable, command)?.cloned();
                let version = new_state.as_ref().map(|local| local.version);
                out.record(StoreRecord::Local(variable, new_state));
                Ok(version.map_or(CrdtOutcome::Erased, |version| CrdtOutcome::Wrote { version }))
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
        let own_entry = self.own_counter_entry(&counter, gossip);
        let value = self.counter(&counter, gossip).value + i128::from(by);
        let new_entry = own_entry.change(by);
        let (Some(tally), Ok(_)) = (new_entry, i64::try_from(value)) else {
            return Err(CoordinationError::Overflow { counter });
        };
        let writer = self.writer(now, out);
        self.write(now, SharedKey::Tally(counter, writer), SharedValue::Tally(tally), out);
        Ok(CrdtOutcome::Counted { value })
    }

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
        command.check_version(&variable, current.as_ref().map_or(0, |_| entries.version()))?;
        let merge = current.as_ref().map(|current| current.merge.clone());
        let (value, merge) = match command {
            VariableCommand::Register { value, merge } => (Some(value), merge),
            VariableCommand::Write { value, .. } => (Some(value), merge.unwrap_or_default()),
            VariableCommand::Erase { .. } => match merge {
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
            check_size(value.len(), self.index.bytes() - self.own_bytes(&entries))?;
            if !self.index.has_variable(&variable) {
                check_capacity(self.index.variables().len())?;
            }
        }
        let is_erase = value.is_none();
        let writer = self.writer(now, out);
        let stamp = out.stamp(now);
        let at = (stamp.wall, stamp.counter);
        let clock = entries.clock(writer);
        let entry = VariableEntry::Write(CrdtWrite { value, clock, at, merge });
        self.write(now, SharedKey::Variable(variable.clone(), writer), to_shared_value(entry), out);
        if is_erase {
            return Ok(CrdtOutcome::Erased);
        }
        Ok(CrdtOutcome::Wrote { version: self.variable_entries(&variable, gossip).version() })
    }

    /// Indexes a changed entry. Withdraws a write of this node that is now superseded, so that no
    /// node has to keep its value.
    pub fn on_internal_event(
        &mut self,
        now: Now,
        event: &InternalEvent,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        let InternalEvent::SharedChanged(key) = event else { return };
        let Some(value) = gossip.shared().get(key) else { return };
        self.index.update(key, value);
        let (SharedKey::Variable(variable, _), Some(since)) = (key, self.since) else { return };
        let writer = WriterId { node: self.me, since };
        let entries = self.variable_entries(variable, gossip);
        if entries.is_superseded(writer) {
            let count = entries.0.get(&writer).map_or(0, |entry| entry.count(&writer));
            let key = SharedKey::Variable(variable.clone(), writer);
            self.write(now, key, to_shared_value(VariableEntry::Withdrawn { count }), out);
        }
    }

    /// Assigns the entries of this step to the disk write `ticket`.
    pub fn on_append(&mut self, ticket: Ticket) {
        if !self.step_entries.is_empty() {
            self.unsynced.insert(ticket, std::mem::take(&mut self.step_entries));
        }
    }

    /// Returns the entries that are now on disk and may be published.
    #[must_use]
    pub fn on_appended(&mut self, ticket: Ticket) -> Vec<StampedEntry> {
        let entries = self.unsynced.remove(&ticket).unwrap_or_default();
        for (key, stamp, _) in &entries {
            if self.latest.get(key).is_some_and(|(latest, _)| latest == stamp) {
                self.latest.remove(key);
            }
        }
        entries
    }

    /// Returns the writer id of this node, and creates and stores the id before the first write.
    fn writer(&mut self, now: Now, out: &mut Outbox) -> WriterId {
        if let Some(since) = self.since {
            return WriterId { node: self.me, since };
        }
        let writer = WriterId::starting_at(out.stamp(now));
        self.since = Some(writer.since);
        out.record(StoreRecord::WritesSince(writer.since));
        writer
    }

    fn write(&mut self, now: Now, key: SharedKey, value: SharedValue, out: &mut Outbox) {
        let stamp = out.stamp(now);
        out.record(StoreRecord::Shared(SharedWrite::new(key.clone(), stamp, value.clone())));
        self.index.update(&key, &value);
        self.latest.insert(key.clone(), (stamp, value.clone()));
        self.step_entries.push((key, stamp, value));
    }
}

/// Returns an error if the number of names has reached the capacity.
fn check_capacity(name_count: usize) -> Result<(), CoordinationError> {
    let capacity = CrdtState::CAPACITY;
    if name_count < capacity { Ok(()) } else { Err(CoordinationError::Full { capacity }) }
}

fn to_shared_value(entry: VariableEntry) -> SharedValue {
    SharedValue::Variable(Arc::new(entry))
}
