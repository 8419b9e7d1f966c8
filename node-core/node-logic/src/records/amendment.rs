//! Amendment of an intent by the host of its agent.
//!
//! An intent is what a user wants of an agent: whether it runs, and on which node (its pin). The
//! node that runs the agent records its own changes separately, and readers apply them on top.

use covey_types::{agent::Intent, hlc::Stamp, ids::NodeId};
use serde::{Deserialize, Serialize};

/// Changes that an agent's host makes to the intent without a user. They are stored separately
/// because the host may only have the worker role, which is not allowed to write intents.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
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
}

impl Amendment {
    /// Returns the amended intent. It runs only if its user wants that, and keeps the user's pin.
    #[must_use]
    pub fn apply(&self, intent: Intent) -> Intent {
        Intent {
            run: intent.run && !self.finished,
            serial: intent.serial.saturating_add(self.moves.into()),
            moves: intent.moves.saturating_add(self.moves.into()),
            pin: intent.pin.or(self.pin),
            ..intent
        }
    }
}
