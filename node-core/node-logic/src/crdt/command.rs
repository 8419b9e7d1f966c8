//! Commands for CRDT counters and variables, executed by this node alone.
//!
//! No other node is asked, so these commands also work during a partition. The drawback is that an
//! expected version can only be compared with what this node knows, which may be out of date.
//! The *terms* of a variable say who may write it, and which values are valid.

use covey_cluster_logic::coordination::CoordinationError;
use covey_types::ids::Name;

use crate::records::MergeTerms;

/// Command that requires no consensus.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CrdtCommand {
    /// Adds to a CRDT counter; a new counter starts at zero.
    Count {
        counter: Name,
        /// Amount to add; may be negative.
        by: i64,
    },
    /// Changes a variable.
    Variable { variable: Name, reach: CrdtScope, command: VariableCommand },
}

/// Replication scope of a variable without consensus.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CrdtScope {
    /// Stored on this node only.
    Local,
    /// Replicated to all nodes by gossip.
    Global,
}

/// Change of a variable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VariableCommand {
    /// Creates the variable, which must not exist as far as this node knows.
    Register {
        value: String,
        /// The variable's terms, and its strategy for merging concurrent writes. A local variable
        /// has nothing to merge, so it ignores the strategy.
        merge: MergeTerms,
    },
    /// Writes the variable, or creates it with terms that permit everything.
    Write {
        value: String,
        /// Version that the variable must have on this node; 0 requires that it does not exist.
        expected: Option<u64>,
    },
    /// Removes the variable.
    Erase {
        /// Version that the variable must have on this node; `None` removes any version.
        expected: Option<u64>,
    },
}

impl VariableCommand {
    /// Returns an error unless `version` is the version that the command expects. Version 0 stands
    /// for a variable that does not exist.
    pub(super) fn check_version(
        &self,
        variable: &Name,
        version: u64,
    ) -> Result<(), CoordinationError> {
        let expected = match self {
            Self::Register { .. } => Some(0),
            Self::Write { expected, .. } | Self::Erase { expected } => *expected,
        };

        if let Some(expected) = expected
            && expected != version
        {
            return Err(CoordinationError::VersionConflict { variable: variable.clone(), version });
        }

        Ok(())
    }
}
