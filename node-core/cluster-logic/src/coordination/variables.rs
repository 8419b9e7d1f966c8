//! Variables and settled questions, under a common size limit.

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

    pub(super) fn register(
        &mut self,
        name: Name,
        write: VariableWrite,
        terms: VariableTerms,
    ) -> CoordinationResult {
        if !terms.are_valid() {
            return Err(CoordinationError::InvalidTerms);
        }
        self.check_version(&name, Some(0))?;
        self.create(name, write, terms)
    }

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
            let old_bytes = variable.bytes();
            variable.write(write);
            self.bytes = self.bytes - old_bytes + variable.bytes();
        }
        Ok(CoordinationResponse::Wrote { version })
    }

    pub(super) fn erase(
        &mut self,
        name: &Name,
        by: NodeId,
        expected: Option<u64>,
    ) -> CoordinationResult {
        self.check_version(name, expected)?;
        if self.variables.get(name).is_some_and(|variable| !variable.terms.admits(by)) {
            return Err(CoordinationError::NotWriter { variable: name.clone() });
        }
        if let Some(variable) = self.variables.remove(name) {
            self.bytes -= variable.bytes();
        }
        Ok(CoordinationResponse::Erased)
    }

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

    fn check_space(&self, write: &VariableWrite) -> Result<(), CoordinationError> {
        let bytes = write.value.len();
        let capacity = Variable::MAX_LEN;
        if bytes > capacity {
            return Err(CoordinationError::TooLarge { bytes, capacity });
        }
        let capacity = Coordination::MAX_BYTES;
        if self.bytes + bytes > capacity {
            return Err(CoordinationError::OutOfSpace { capacity });
        }
        Ok(())
    }
}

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
