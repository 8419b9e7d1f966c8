//! Variables and settled questions, under a common size limit.

use std::collections::BTreeMap;

use covey_types::ids::{Name, NodeId};
use serde::{Deserialize, Serialize};

use crate::coordination::{
    Coordination, CoordinationError, CoordinationResponse, CoordinationResult, Variable,
    VariableTerms, VariableWrite, machine::room,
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
        written: VariableWrite,
        terms: VariableTerms,
    ) -> CoordinationResult {
        if !terms.are_valid() {
            return Err(CoordinationError::InvalidTerms);
        }
        self.check_version(&name, Some(0))?;
        self.create(name, written, terms)
    }

    pub(super) fn write(
        &mut self,
        name: Name,
        written: VariableWrite,
        expected: Option<u64>,
    ) -> CoordinationResult {
        self.check_version(&name, expected)?;
        let Some(there) = self.variables.get(&name) else {
            return self.create(name, written, VariableTerms::default());
        };
        may_write(&name, &there.terms, &written)?;
        self.space_for(&written)?;
        let version = written.version;
        if let Some(there) = self.variables.get_mut(&name) {
            let before = there.bytes();
            there.write(written);
            self.bytes = self.bytes - before + there.bytes();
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
        if self.variables.get(name).is_some_and(|there| !there.terms.admits(by)) {
            return Err(CoordinationError::NotWriter { variable: name.clone() });
        }
        if let Some(gone) = self.variables.remove(name) {
            self.bytes -= gone.bytes();
        }
        Ok(CoordinationResponse::Erased)
    }

    pub(super) fn decide(&mut self, question: Name, proposed: VariableWrite) -> CoordinationResult {
        if let Some(settled) = self.decisions.get(&question) {
            return Ok(CoordinationResponse::Decided { version: settled.version, first: false });
        }
        room(self.decisions.len())?;
        self.space_for(&proposed)?;
        let version = proposed.version;
        self.bytes += proposed.value.len();
        self.decisions.insert(question, proposed);
        Ok(CoordinationResponse::Decided { version, first: true })
    }

    pub(super) fn reopen(&mut self, question: &Name) -> CoordinationResponse {
        if let Some(gone) = self.decisions.remove(question) {
            self.bytes -= gone.value.len();
        }
        CoordinationResponse::Erased
    }

    fn create(
        &mut self,
        name: Name,
        written: VariableWrite,
        terms: VariableTerms,
    ) -> CoordinationResult {
        may_write(&name, &terms, &written)?;
        room(self.variables.len())?;
        self.space_for(&written)?;
        let version = written.version;
        self.bytes += written.value.len();
        self.variables.insert(name, Variable::new(written, terms));
        Ok(CoordinationResponse::Wrote { version })
    }

    fn check_version(
        &self,
        variable: &Name,
        expected: Option<u64>,
    ) -> Result<(), CoordinationError> {
        let version = self.variables.get(variable).map_or(0, |there| there.last.version);
        if expected.is_none_or(|expected| expected == version) {
            Ok(())
        } else {
            Err(CoordinationError::VersionConflict { variable: variable.clone(), version })
        }
    }

    fn space_for(&self, written: &VariableWrite) -> Result<(), CoordinationError> {
        let bytes = written.value.len();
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

fn may_write(
    variable: &Name,
    terms: &VariableTerms,
    written: &VariableWrite,
) -> Result<(), CoordinationError> {
    if !terms.admits(written.by) {
        return Err(CoordinationError::NotWriter { variable: variable.clone() });
    }
    if !terms.rule.allows(&written.value) {
        return Err(CoordinationError::InvalidValue { variable: variable.clone() });
    }
    Ok(())
}
