//! Local variables, stored on the disk of a single node.
//!
//! A local variable takes the same commands as a replicated variable, but never leaves its node, so
//! nothing has to be merged. This file validates a change against the variable's *terms* (who may
//! write, and which values) and applies it in memory. The caller writes the result to disk.

use std::collections::BTreeMap;

use covey_cluster_logic::coordination::{CoordinationError, Variable};
use covey_types::ids::{Name, NodeId};

use crate::{
    crdt::{CrdtState, VariableCommand},
    records::LocalVariable,
};

/// All local variables.
#[derive(Clone, Debug, Default)]
pub(super) struct LocalVariables {
    variables: BTreeMap<Name, LocalVariable>,
    /// Total size of all values.
    bytes: usize,
}

impl LocalVariables {
    pub(super) fn new(stored_variables: Vec<(Name, LocalVariable)>) -> Self {
        let variables: BTreeMap<_, _> = stored_variables.into_iter().collect();
        let bytes = variables.values().map(|variable| variable.value.len()).sum();
        Self { variables, bytes }
    }

    pub(super) fn get(&self, variable: &Name) -> Option<&LocalVariable> {
        self.variables.get(variable)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Name, &LocalVariable)> {
        self.variables.iter()
    }

    /// Applies a change, and returns the variable's new state; `None` if the variable was removed.
    /// `wall` is the current wall-clock time, and `actor` the node whose user makes the change.
    pub(super) fn change(
        &mut self,
        wall: u64,
        actor: NodeId,
        variable: &Name,
        command: VariableCommand,
    ) -> Result<Option<&LocalVariable>, CoordinationError> {
        let current = self.variables.get(variable);
        let version = current.map_or(0, |current| current.version);
        command.check_version(variable, version)?;

        // Only a registration sets the terms. Other commands are bound by the existing terms.
        let current_terms = current.map(|current| current.terms.clone()).unwrap_or_default();
        let (value, terms) = match command {
            VariableCommand::Register { value, merge } => (Some(value), merge.terms),
            VariableCommand::Write { value, .. } => (Some(value), current_terms),
            VariableCommand::Erase { .. } => (None, current_terms),
        };

        if !terms.are_valid() {
            return Err(CoordinationError::InvalidTerms);
        }
        if !terms.admits(actor) {
            return Err(CoordinationError::NotWriter { variable: variable.clone() });
        }

        let freed_bytes = current.map_or(0, |current| current.value.len());
        let Some(value) = value else {
            self.variables.remove(variable);
            self.bytes -= freed_bytes;
            return Ok(None);
        };

        if !terms.rule.allows(&value) {
            return Err(CoordinationError::InvalidValue { variable: variable.clone() });
        }
        check_size(value.len(), self.bytes - freed_bytes)?;

        let is_new = version == 0;
        if is_new && self.variables.len() >= CrdtState::CAPACITY {
            return Err(CoordinationError::Full { capacity: CrdtState::CAPACITY });
        }

        // Starting from the wall clock keeps the version growing when a variable is removed and
        // created again.
        let new_version = wall.max(version.saturating_add(1));
        self.bytes = self.bytes - freed_bytes + value.len();
        self.variables
            .insert(variable.clone(), LocalVariable { value, version: new_version, terms });

        Ok(self.variables.get(variable))
    }
}

/// Returns an error if a value of `bytes` is too large, or would exceed the total size limit
/// together with the `used_bytes` of the other values.
pub(super) fn check_size(bytes: usize, used_bytes: usize) -> Result<(), CoordinationError> {
    if bytes > Variable::MAX_LEN {
        return Err(CoordinationError::TooLarge { bytes, capacity: Variable::MAX_LEN });
    }
    if used_bytes.saturating_add(bytes) > CrdtState::MAX_BYTES {
        return Err(CoordinationError::OutOfSpace { capacity: CrdtState::MAX_BYTES });
    }

    Ok(())
}
