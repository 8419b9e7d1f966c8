//! API views of CRDT counters and variables.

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
        let scope = ReplicationScope::Global;
        CounterView {
            name: name.clone(),
            scope,
            value: self.value.to_string(),
            version: self.changes,
        }
    }
}

impl MergedValue {
    /// Creates the view of a variable at its version on this node.
    #[must_use]
    pub fn view(self, name: &Name, version: u64) -> Option<VariableView> {
        let by = self.writes.last().map(|(writer, _)| writer.node)?;
        let is_conflict = self.writes.len() > 1;
        let conflict =
            self.writes.into_iter().filter(|_| is_conflict).filter_map(|(writer, write)| {
                Some(ConflictView { value: write.value?, by: writer.node, at: write.at.0 })
            });
        Some(VariableView {
            name: name.clone(),
            scope: ReplicationScope::Global,
            value: self.value,
            version,
            by,
            conflict: conflict.collect(),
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
