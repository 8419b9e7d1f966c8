//! Reasons why a computer does not run a command for an admin at another computer.

use covey_types::{NodeId, certificate::Role};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::sentences::{Sentences, role_name};

/// Reason why a command did not run on another computer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum ManagementError {
    /// The computer has not agreed to be managed: its user can agree there.
    NoConsent { node: NodeId },
    /// The computer's own role does not permit the command: give it this role.
    Role { node: NodeId, required_role: Role },
    /// The command is only for the computer's own user.
    LocalCommand { command: String },
    /// The computer has only begun to hear from the others: try again.
    CatchingUp { node: NodeId },
}

impl ManagementError {
    pub(super) fn sentences(&self) -> Sentences {
        let (why, next) = match self {
            Self::NoConsent { node } => (
                format!("Computer {} hasn't agreed to be managed from here.", node.short()),
                "To agree, run `covey node manage on` there once, or turn on \"Let admins manage \
                 this computer\" in its own window.",
            ),
            Self::Role { node, required_role } => (
                format!(
                    "This needs the role {} on computer {}.",
                    role_name(*required_role),
                    node.short()
                ),
                "Change its role on its page or with `covey node role`, or choose another computer.",
            ),
            Self::LocalCommand { command } => (
                format!("The command {command:?} can't be sent to another computer."),
                "Run it on that computer itself.",
            ),
            Self::CatchingUp { node } => (
                format!("Computer {} is still catching up with the others.", node.short()),
                "Try again in a moment.",
            ),
        };

        Sentences { what: "Nothing was done.", why, next }
    }
}
