//! Local variables, stored on the disk of a single node.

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
        let terms = current.map(|current| current.terms.clone());
        let (value, terms) = match command {
            VariableCommand::Register { value, merge } => (Some(value), merge.terms),
            VariableCommand::Write { value, .. } => (Some(value), terms.unwrap_or_default()),
            VariableCommand::Erase { .. } => (None, terms.unwrap_or_default()),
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
        if version == 0 && self.variables.len() >= CrdtState::CAPACITY {
            return Err(CoordinationError::Full { capacity: CrdtState::CAPACITY });
        }
        self.bytes = self.bytes - freed_bytes + value.len();
        // Starting from the wall clock keeps the version growing when a variable is removed and
        // created again.
        let new_variable =
            LocalVariable { value, version: wall.max(version.saturating_add(1)), terms };
        self.variables.insert(variable.clone(), new_variable);
        Ok(self.variables.get(variable))
    }
}

/// Returns an error if a value of `bytes` is too large, or would exceed the total size limit
/// together with the `used_bytes` of the other values.
pub(super) fn check_size(bytes: usize, used_bytes: usize) -> Result<(), CoordinationError> {
    let capacity = Variable::MAX_LEN;
    if bytes > capacity {
        return Err(CoordinationError::TooLarge { bytes, capacity });
    }
    let capacity = CrdtState::MAX_BYTES;
    if used_bytes.saturating_add(bytes) > capacity {
        return Err(CoordinationError::OutOfSpace { capacity });
    }
    Ok(())
}
