//! Rules of the model, and the report of a history that breaks one.

use std::fmt;

/// Promise to the user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rule {
    /// An acknowledged write is in the data or in a listed conflict, unless a person gave it up, or
    /// its only disk was lost.
    WriteIsKept,
    /// A conflict arises only from an absent computer, a lost disk or an update that was undone.
    ConflictHasCause,
    /// The agent continues with the right side of a conflict.
    RightSideContinues,
    /// The data from before an update stays in a snapshot.
    WayBackIsKept,
    /// Once the faults end, each agent runs exactly once, or a problem names a remedy that works.
    RunsOnce,
    /// A computer that shuts down without an error leaves no agent waiting for it.
    ShutdownHandsOver,
    /// Data that was called safe survives the loss of one disk.
    SafeDataSurvives,
    /// An edit of the original folder of a stack that is away stays there, and does not prevail.
    EditAwaitsDecision,
    /// A released stack leaves its data in its original folder.
    ReleaseLeavesData,
}

/// Broken rule, with the evidence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    pub rule: Rule,
    pub evidence: String,
}

impl Violation {
    pub(crate) fn new(rule: Rule, evidence: impl Into<String>) -> Self {
        Self { rule, evidence: evidence.into() }
    }
}

/// Violation, and all that happened before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    pub violation: Violation,
    /// Steps with their times and outcomes, and the writes between them; one a line.
    pub log: String,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}\n{}", self.violation.rule, self.violation.evidence, self.log)
    }
}
