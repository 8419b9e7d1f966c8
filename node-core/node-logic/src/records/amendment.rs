//! Amendment of an intent by the host of its agent.
//!
//! An intent is what a user wants of an agent: whether it runs, and on which node (its pin). The
//! node that runs the agent records its own changes separately, and readers apply them on top.

use covey_types::{agent::Intent, event::Excerpt, hlc::Stamp, ids::NodeId, time::Wall};
use serde::{Deserialize, Serialize};

/// Changes that an agent's host makes to the intent without a user. They are stored separately
/// because the host may only have the worker role, which is not allowed to write intents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Amendment {
    /// Timestamp of the intent that is amended. A user's next command writes an intent with a new
    /// timestamp, and the amendment then no longer applies.
    pub of: Stamp,
    /// `true` if the agent has completed its work.
    pub finished: bool,
    /// Number of planned moves that restarted the agent.
    pub moves: u32,
    /// Target of the planned move in progress.
    pub pin: Option<NodeId>,
    /// End of the move that the intent asks for; `None` while the move is on trial.
    #[serde(default)]
    pub move_outcome: Option<MoveOutcome>,
}

/// End of a move that a user has requested.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MoveOutcome {
    /// The agent has run well on its new node.
    Passed,
    /// The agent did not get to its new node, or did not work there.
    Failed { at: Wall, reason: Excerpt },
}

impl Amendment {
    /// Returns the amended intent. It runs only if its user wants that, and keeps a user's pin.
    #[must_use]
    pub fn apply(&self, intent: Intent) -> Intent {
        Intent {
            run: intent.run && !self.finished,
            serial: intent.serial.saturating_add(self.moves.into()),
            moves: intent.moves.saturating_add(self.moves.into()),
            pin: self.chosen_pin(&intent).or(self.pin),
            moved_from: intent.moved_from.filter(|_| self.move_outcome.is_none()),
            ..intent
        }
    }

    /// Returns the pin that a user chose: after a failed move, the pin from before that move.
    pub(crate) fn chosen_pin(&self, intent: &Intent) -> Option<NodeId> {
        match (&self.move_outcome, intent.moved_from) {
            (Some(MoveOutcome::Failed { .. }), Some(origin)) => origin.pin,
            _ => intent.pin,
        }
    }
}
