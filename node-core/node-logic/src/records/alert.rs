//! Shared values about problems: alerts, dismissals, and receipts of notifications.
//!
//! One member at a time, the steward, raises alerts and sends notifications. These records are
//! replicated so that the next steward knows what has been announced already. A problem is
//! identified by a rule, such as "disk almost full", and a subject, such as a computer. The
//! `problems` module describes the whole process.

use covey_types::{
    alert::{AlertRule, ProblemKind, ProblemSeverity, Subject},
    ids::NodeId,
    time::Wall,
};
use serde::{Deserialize, Serialize};

/// Measured value beyond its threshold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Breach {
    pub rule: AlertRule,
    pub subject: Subject,
    /// Start of the breach, by the clock of the measuring node.
    pub since: Wall,
    /// Value at the start, in whole units of the rule.
    pub value: i64,
}

/// Record of a problem that has lasted. Only the latest occurrence is kept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alert {
    /// Number of this occurrence of the problem. It is a count, so that two concurrent stewards
    /// write the same number.
    pub episode: u64,
    pub raised: Wall,
    /// Only node that sees the problem; `None` if every node derives it.
    pub reporter: Option<NodeId>,
    pub kind: ProblemKind,
    pub severity: ProblemSeverity,
    /// Sentence that states the problem. A reporter keeps it current, like `detail` and `since`.
    pub text: String,
    /// Consequence and advice; after the end, the data that was lost, if any was at stake.
    pub detail: String,
    pub since: Option<Wall>,
    pub state: AlertState,
    /// Hashes of the problems that were announced since the alert last ended, the latest first.
    pub occurrences: Vec<u64>,
}

/// State of an [`Alert`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AlertState {
    /// The problem is open.
    Open,
    /// The problem is not seen, but its end is not certain yet.
    Pending,
    /// The problem has ended in the way that `text` states.
    Ended { at: Wall, text: String },
}

impl Alert {
    /// Returns `true` until the problem has ended.
    #[must_use]
    pub fn is_active(&self) -> bool {
        !matches!(self.state, AlertState::Ended { .. })
    }
}

/// Decision of a user to hide the problems of a rule and a subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Dismissal {
    /// Covers all notices, and the current and future problems with one of these hashes, so that a
    /// more severe or a different problem is still shown.
    Always { topics: Vec<u64> },
    /// Covers the problems that were open at the time.
    Once {
        /// Node that deletes the dismissal after the end of the problems.
        by: NodeId,
        /// [`Alert::episode`] of the problems; `None` for notices, which have no alert.
        episode: Option<u64>,
        /// Hashes of the dismissed problems, which tell them from later ones with the same key.
        fingerprints: Vec<u64>,
    },
}

/// Hash of the address of a receiver of notifications, as the settings store it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ReceiverId(pub u64);

/// Latest message about a rule and a subject that a receiver has accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProblemReceipt {
    /// [`Alert::episode`] of the message.
    pub episode: u64,
    /// `true` if the message was about the end of the problem.
    pub is_ending: bool,
}

/// Question that a receiver has accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuestionReceipt {
    pub id: u64,
    /// Time of the question, because ids start again after a forced recovery.
    pub asked: Wall,
}
