//! CRDT counters and variables: reads, and events about their changes.
//!
//! These values merge without conflicts, so they need no consensus and stay writable during a
//! partition. The `crdt` service holds them; this file connects it to clients and the event log.

use covey_cluster_logic::coordination::{CoordinationError, CounterView, VariableView};
use covey_types::{
    event::{EventKind, Excerpt},
    ids::{Name, NodeId},
    scope::ReplicationScope,
    time::Now,
};

use crate::{
    crdt::{CrdtCommand, CrdtScope},
    node::Node,
    outbox::CrdtOutcome,
};

impl Node {
    /// Applies a change and records it as an event.
    pub(super) fn on_crdt(
        &mut self,
        now: Now,
        actor: NodeId,
        command: CrdtCommand,
    ) -> Result<CrdtOutcome, CoordinationError> {
        // The event shows the previous value, which has to be read before the change.
        let target = match &command {
            CrdtCommand::Count { counter, by } => {
                ChangedValue::Counter { counter: counter.clone(), by: *by }
            }
            CrdtCommand::Variable { variable, reach, .. } => ChangedValue::Variable {
                variable: variable.clone(),
                reach: *reach,
                old_view: self.crdt_variable(variable, *reach),
            },
        };

        let outcome = self
            .crdt
            .on_command(now, actor, command, &self.gossip, &mut self.out)?;
        if let Some((name, kind)) = self.change_event(target, outcome) {
            self.record_limited(now, Some(actor), name, kind);
        }
        Ok(outcome)
    }

    /// Returns the event for a change, with the name concerned.
    fn change_event(
        &self,
        target: ChangedValue,
        outcome: CrdtOutcome,
    ) -> Option<(Name, EventKind)> {
        match target {
            ChangedValue::Counter { counter, by } => {
                let CrdtOutcome::Counted { value } = outcome else {
                    return None;
                };
                let value = value.to_string();
                Some((counter.clone(), EventKind::CounterChanged { counter, by, value }))
            }
            ChangedValue::Variable { variable, reach, old_view } => {
                let removed = outcome == CrdtOutcome::Erased;
                if removed && old_view.is_none() {
                    return None;
                }

                let scope = match reach {
                    CrdtScope::Local => ReplicationScope::Local,
                    CrdtScope::Global => ReplicationScope::Global,
                };
                let old = excerpt(old_view, reach);
                let new = excerpt(self.crdt_variable(&variable, reach), reach);

                let name = variable.clone();
                Some((name, EventKind::VariableWritten { variable, scope, old, new, removed }))
            }
        }
    }

    /// Returns a CRDT counter as known to this node; `None` if it was never changed.
    #[must_use]
    pub fn crdt_counter(&self, counter: &Name) -> Option<CounterView> {
        let state = self.crdt.find_counter(counter, &self.gossip)?;
        Some(state.view(counter))
    }

    /// Returns all CRDT counters as known to this node, ordered by name.
    pub fn crdt_counters(&self) -> impl Iterator<Item = CounterView> {
        self.crdt.counters().filter_map(|counter| self.crdt_counter(counter))
    }

    /// Returns a local variable, or a CRDT variable as known to this node.
    #[must_use]
    pub fn crdt_variable(&self, variable: &Name, scope: CrdtScope) -> Option<VariableView> {
        match scope {
            CrdtScope::Local => {
                self.crdt.local(variable).map(|state| state.view(variable, self.me))
            }
            CrdtScope::Global => {
                let (state, version) = self.crdt.variable(variable, &self.gossip)?;
                state.view(variable, version)
            }
        }
    }

    /// Returns at most `limit` local or CRDT variables, ordered by name.
    #[must_use]
    pub fn crdt_variables(&self, scope: CrdtScope, limit: usize) -> Vec<VariableView> {
        let names: Vec<&Name> = match scope {
            CrdtScope::Local => self.crdt.locals().map(|(name, _)| name).collect(),
            CrdtScope::Global => self.crdt.variables().collect(),
        };

        names
            .into_iter()
            .filter_map(|name| self.crdt_variable(name, scope))
            .take(limit)
            .collect()
    }
}

/// Subject of a change, with its previous state.
enum ChangedValue {
    Counter { counter: Name, by: i64 },
    Variable { variable: Name, reach: CrdtScope, old_view: Option<VariableView> },
}

/// Returns the part of a variable's value that an event shows. Events reach every node, so they
/// omit the values of local variables.
fn excerpt(view: Option<VariableView>, reach: CrdtScope) -> Option<Excerpt> {
    let value = view?.value?;
    match reach {
        CrdtScope::Local => None,
        CrdtScope::Global => Some(Excerpt::new(&value)),
    }
}
