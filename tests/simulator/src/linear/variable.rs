//! Sequential specification of a variable with versions.

use super::Model;

/// Variable that does not exist at first.
#[derive(Debug)]
pub struct Variable;

/// Operation of a variable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VariableOp {
    /// Writes a value if the version is as expected.
    Write {
        /// New value.
        value: u64,
        /// Expected version: zero for a variable that does not exist, `None` for any.
        expected: Option<u64>,
    },
    /// Deletes the variable if the version is as expected.
    Erase {
        /// Expected version, as for a write.
        expected: Option<u64>,
    },
    /// Reads the variable.
    Read,
}

/// Result of a variable operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VariableRet {
    /// Written, with this version.
    Wrote(u64),
    /// Deleted.
    Erased,
    /// Version conflict, with the current version.
    Conflict(u64),
    /// Result of a read: value and version; `None` if the variable does not exist.
    Read(Option<(u64, u64)>),
}

/// State of a variable.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct VariableState {
    /// Value and version, if the variable exists. The version is `None` if the result of the write
    /// is unknown.
    current: Option<(u64, Option<u64>)>,
    /// Greatest known version; later versions are greater.
    max_version: u64,
}

impl VariableState {
    /// Returns the state after `version` was observed as the current version; `None` if that is
    /// impossible.
    fn observe_version(&self, version: u64) -> Option<Self> {
        match self.current {
            None => (version == 0).then(|| self.clone()),
            Some((_, Some(current_version))) => (version == current_version).then(|| self.clone()),
            Some((value, None)) => (version > self.max_version)
                .then_some(Self { current: Some((value, Some(version))), max_version: version }),
        }
    }

    fn after_write(&self, value: u64, version: Option<u64>) -> Option<Self> {
        let grows = version.is_none_or(|version| version > self.max_version);
        let max_version = version.unwrap_or(self.max_version);
        grows.then_some(Self { current: Some((value, version)), max_version })
    }

    fn require_version(&self, version: Option<u64>) -> Option<Self> {
        version.map_or_else(|| Some(self.clone()), |version| self.observe_version(version))
    }
}

impl Model for Variable {
    type State = VariableState;
    type Op = VariableOp;
    type Ret = VariableRet;

    fn step(
        state: &VariableState,
        _: usize,
        op: &VariableOp,
        ret: Option<&VariableRet>,
    ) -> Vec<VariableState> {
        let next_state = match (op, ret) {
            (VariableOp::Write { value, expected }, None) => state
                .require_version(*expected)
                .and_then(|before| before.after_write(*value, None)),
            (VariableOp::Write { value, expected }, Some(VariableRet::Wrote(version))) => state
                .require_version(*expected)
                .and_then(|before| before.after_write(*value, Some(*version))),
            (VariableOp::Erase { expected }, None | Some(VariableRet::Erased)) => state
                .require_version(*expected)
                .map(|before| VariableState { current: None, ..before }),
            (
                VariableOp::Write { expected: Some(expected), .. }
                | VariableOp::Erase { expected: Some(expected) },
                Some(VariableRet::Conflict(version)),
            ) if expected != version => state.observe_version(*version),
            (VariableOp::Read, Some(VariableRet::Read(None))) => {
                state.current.is_none().then(|| state.clone())
            }
            (VariableOp::Read, Some(VariableRet::Read(Some((value, version))))) => {
                let has_same_value =
                    state.current.is_some_and(|(stored_value, _)| stored_value == *value);
                has_same_value.then(|| state.observe_version(*version)).flatten()
            }
            _ => None,
        };
        next_state.into_iter().collect()
    }
}
