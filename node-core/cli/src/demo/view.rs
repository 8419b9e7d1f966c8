//! Requests and replies of the demo's own commands. `ui/src/lib/ipc/demo.ts` has the same types.

use covey_types::NodeId;
use serde::{Deserialize, Serialize};

/// Reply of `demo.get`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct DemoView {
    pub(super) computers: Vec<ComputerView>,
    /// Failover, vote and auction.
    pub(super) steps: Vec<Step>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct ComputerView {
    pub(super) name: String,
    pub(super) on: bool,
}

/// Current state of one step of the tour.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Step {
    pub(super) title: String,
    pub(super) text: String,
    pub(super) done: bool,
    pub(super) action: Option<Action>,
}

/// Next thing that the user can do: a button in the panel, and a command in the terminal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(super) enum Action {
    /// Sign the guest book.
    Sign,
    /// Read the guest book.
    Read,
    Switch(SwitchComputer),
    Vote {
        session: u64,
        question: u64,
    },
    Bid {
        computer: String,
        node: NodeId,
        minutes: u64,
        credits: u64,
    },
}

/// Arguments of `demo.switch`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SwitchComputer {
    pub(super) computer: String,
    pub(super) on: bool,
}

impl Step {
    /// Returns a step that the user has yet to complete. `action` is `None` if there is nothing
    /// to click or type at the moment.
    pub(super) fn open(title: &str, text: impl Into<String>, action: Option<Action>) -> Self {
        Self { title: title.to_owned(), text: text.into(), done: false, action }
    }

    pub(super) fn done(title: &str, text: impl Into<String>, action: Option<Action>) -> Self {
        Self { done: true, ..Self::open(title, text, action) }
    }
}

impl Action {
    pub(super) fn switch_on(computer: &str) -> Self {
        Self::Switch(SwitchComputer { computer: computer.to_owned(), on: true })
    }

    pub(super) fn switch_off(computer: &str) -> Self {
        Self::Switch(SwitchComputer { computer: computer.to_owned(), on: false })
    }
}
