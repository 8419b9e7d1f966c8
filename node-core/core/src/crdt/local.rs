//! Local variables, stored on the disk of a single node.

use std::collections::BTreeMap;

use covey_state::coordination::{CoordinationError, Variable};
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
    pub(super) fn new(kept: Vec<(Name, LocalVariable)>) -> Self {
        let variables: BTreeMap<_, _> = kept.into_iter().collect();
        let bytes = variables.values().map(|there| there.value.len()).sum();
        Self { variables, bytes }
    }

    pub(super) fn get(&self, variable: &Name) -> Option<&LocalVariable> {
        self.variables.get(variable)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Name, &LocalVariable)> {
        self.variables.iter()
    }

    /// Applies a change and returns the new state; `None`: the variable is removed.
    pub(super) fn change(
        &mut self,
        wall: u64,
        actor: NodeId,
        variable: &Name,
        command: VariableCommand,
    ) -> Result<Option<&LocalVariable>, CoordinationError> {
        let there = self.variables.get(variable);
        let version = there.map_or(0, |there| there.version);
        command.check_version(variable, version)?;
        let terms = there.map(|there| there.terms.clone());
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
        let freed = there.map_or(0, |there| there.value.len());
        let Some(value) = value else {
            self.variables.remove(variable);
            self.bytes -= freed;
            return Ok(None);
        };
        if !terms.rule.allows(&value) {
            return Err(CoordinationError::InvalidValue { variable: variable.clone() });
        }
        fits(value.len(), self.bytes - freed)?;
        if version == 0 && self.variables.len() >= CrdtState::CAPACITY {
            return Err(CoordinationError::Full { capacity: CrdtState::CAPACITY });
        }
        self.bytes = self.bytes - freed + value.len();
        let next = LocalVariable { value, version: wall.max(version.saturating_add(1)), terms };
        self.variables.insert(variable.clone(), next);
        Ok(self.variables.get(variable))
    }
}

/// Returns an error if a value is too large or would exceed the total size limit.
pub(super) fn fits(bytes: usize, there: usize) -> Result<(), CoordinationError> {
    let capacity = Variable::MAX_LEN;
    if bytes > capacity {
        return Err(CoordinationError::TooLarge { bytes, capacity });
    }
    let capacity = CrdtState::MAX_BYTES;
    if there.saturating_add(bytes) > capacity {
        return Err(CoordinationError::OutOfSpace { capacity });
    }
    Ok(())
}
