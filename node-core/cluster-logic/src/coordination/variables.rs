//! Variables and write-once decisions, which share one size limit.
//!
//! A variable can be overwritten, optionally only if it still has an expected version. A *question*
//! is settled by the first value proposed for it, its *decision*. Each operation makes all its
//! checks before it changes anything, because a rejected command must have no effect.

use std::collections::BTreeMap;

use covey_types::ids::{Name, NodeId};
use serde::{Deserialize, Serialize};

use crate::coordination::{
    Coordination, CoordinationError, CoordinationResponse, CoordinationResult, Variable,
    VariableTerms, VariableWrite, machine::check_capacity,
};

/// All variables and settled questions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Variables {
    variables: BTreeMap<Name, Variable>,
    decisions: BTreeMap<Name, VariableWrite>,
    /// Size of all values, including the history.
    bytes: usize,
}

impl Variables {
    pub(super) fn variables(&self) -> &BTreeMap<Name, Variable> {
        &self.variables
    }

    pub(super) fn decisions(&self) -> &BTreeMap<Name, VariableWrite> {
        &self.decisions
    }

    /// Gives each current value the `version`, so that a watcher who has seen a lost write gets
    /// the value that counts instead.
    pub(super) fn renumber(&mut self, version: u64) {
        for variable in self.variables.values_mut() {
            variable.last.version = version;
        }
    }

    /// Creates a variable with `terms`; fails if the variable exists already.
    pub(super) fn register(
        &mut self,
        name: Name,
        write: VariableWrite,
        terms: VariableTerms,
    ) -> CoordinationResult {
        if !terms.are_valid() {
            return Err(CoordinationError::InvalidTerms);
        }

        let must_not_exist = Some(0);
        self.check_version(&name, must_not_exist)?;
        self.create(name, write, terms)
    }

    /// Writes a variable. A missing variable is created, and then accepts any value from any node.
    pub(super) fn write(
        &mut self,
        name: Name,
        write: VariableWrite,
        expected: Option<u64>,
    ) -> CoordinationResult {
        self.check_version(&name, expected)?;
        let Some(variable) = self.variables.get(&name) else {
            return self.create(name, write, VariableTerms::default());
        };

        check_write(&name, &variable.terms, &write)?;
        self.check_space(&write)?;

        let version = write.version;
        if let Some(variable) = self.variables.get_mut(&name) {
            // The write may push an old value out of the history, so the size is measured again.
            let old_bytes = variable.bytes();
            variable.write(write);
            self.bytes = self.bytes - old_bytes + variable.bytes();
        }

        Ok(CoordinationResponse::Wrote { version })
    }

    /// Removes a variable on behalf of the node `by`. A missing variable is not an error in itself.
    pub(super) fn erase(
        &mut self,
        name: &Name,
        by: NodeId,
        expected: Option<u64>,
    ) -> CoordinationResult {
        self.check_version(name, expected)?;
        if let Some(variable) = self.variables.get(name)
            && !variable.terms.admits(by)
        {
            return Err(CoordinationError::NotWriter { variable: name.clone() });
        }

        if let Some(variable) = self.variables.remove(name) {
            self.bytes -= variable.bytes();
        }
        Ok(CoordinationResponse::Erased)
    }

    /// Settles a question with `proposal`. If it is settled already, the earlier decision stands.
    pub(super) fn decide(&mut self, question: Name, proposal: VariableWrite) -> CoordinationResult {
        if let Some(decision) = self.decisions.get(&question) {
            return Ok(CoordinationResponse::Decided { version: decision.version, first: false });
        }

        check_capacity(self.decisions.len())?;
        self.check_space(&proposal)?;

        let version = proposal.version;
        self.bytes += proposal.value.len();
        self.decisions.insert(question, proposal);
        Ok(CoordinationResponse::Decided { version, first: true })
    }

    pub(super) fn reopen(&mut self, question: &Name) -> CoordinationResponse {
        if let Some(decision) = self.decisions.remove(question) {
            self.bytes -= decision.value.len();
        }
        CoordinationResponse::Erased
    }

    fn create(
        &mut self,
        name: Name,
        write: VariableWrite,
        terms: VariableTerms,
    ) -> CoordinationResult {
        check_write(&name, &terms, &write)?;
        check_capacity(self.variables.len())?;
        self.check_space(&write)?;

        let version = write.version;
        self.bytes += write.value.len();
        self.variables.insert(name, Variable::new(write, terms));
        Ok(CoordinationResponse::Wrote { version })
    }

    /// Checks that a variable has the `expected` version, if any. A missing variable has version 0.
    fn check_version(
        &self,
        variable: &Name,
        expected: Option<u64>,
    ) -> Result<(), CoordinationError> {
        let version = self.variables.get(variable).map_or(0, |entry| entry.last.version);
        if expected.is_none_or(|expected| expected == version) {
            Ok(())
        } else {
            Err(CoordinationError::VersionConflict { variable: variable.clone(), version })
        }
    }

    /// Checks a value against the limit for one value, and against the limit for all values.
    fn check_space(&self, write: &VariableWrite) -> Result<(), CoordinationError> {
        let bytes = write.value.len();
        if bytes > Variable::MAX_LEN {
            return Err(CoordinationError::TooLarge { bytes, capacity: Variable::MAX_LEN });
        }
        if self.bytes + bytes > Coordination::MAX_BYTES {
            return Err(CoordinationError::OutOfSpace { capacity: Coordination::MAX_BYTES });
        }
        Ok(())
    }
}

/// Checks that the terms of a variable allow both the writer and the value.
fn check_write(
    variable: &Name,
    terms: &VariableTerms,
    write: &VariableWrite,
) -> Result<(), CoordinationError> {
    if !terms.admits(write.by) {
        return Err(CoordinationError::NotWriter { variable: variable.clone() });
    }
    if !terms.rule.allows(&write.value) {
        return Err(CoordinationError::InvalidValue { variable: variable.clone() });
    }
    Ok(())
}
