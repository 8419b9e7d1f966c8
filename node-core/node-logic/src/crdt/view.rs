//! API views of CRDT counters and variables.
//!
//! The API uses the same view types as for the counters and variables that go through Raft, and
//! tells them apart by their scope. The variables here keep no history.

use covey_cluster_logic::coordination::{ConflictView, CounterView, VariableView};
use covey_types::{
    ids::{Name, NodeId},
    scope::ReplicationScope,
};

use crate::{
    crdt::MergedValue,
    records::{CounterTotal, LocalVariable},
};

impl CounterTotal {
    /// Creates the view of a counter.
    #[must_use]
    pub fn view(self, name: &Name) -> CounterView {
        CounterView {
            name: name.clone(),
            scope: ReplicationScope::Global,
            value: self.value.to_string(),
            version: self.changes,
        }
    }
}

impl MergedValue {
    /// Creates the view of a variable at its version on this node.
    #[must_use]
    pub fn view(self, name: &Name, version: u64) -> Option<VariableView> {
        let (latest_writer, _) = self.writes.last()?;
        let by = latest_writer.node;

        // Concurrent writes are listed even if the strategy has merged them into one value.
        let mut conflict = Vec::new();
        if self.writes.len() > 1 {
            for (writer, write) in self.writes {
                let Some(value) = write.value else { continue };
                let (at, _counter) = write.at;
                conflict.push(ConflictView { value, by: writer.node, at });
            }
        }

        Some(VariableView {
            name: name.clone(),
            scope: ReplicationScope::Global,
            value: self.value,
            version,
            by,
            conflict,
            terms: self.merge.terms,
            strategy: Some(self.merge.strategy),
            history: Vec::new(),
        })
    }
}

impl LocalVariable {
    /// Creates the view of a local variable.
    #[must_use]
    pub fn view(&self, name: &Name, me: NodeId) -> VariableView {
        VariableView {
            name: name.clone(),
            scope: ReplicationScope::Local,
            value: Some(self.value.clone()),
            version: self.version,
            by: me,
            terms: self.terms.clone(),
            strategy: None,
            conflict: Vec::new(),
            history: Vec::new(),
        }
    }
}
