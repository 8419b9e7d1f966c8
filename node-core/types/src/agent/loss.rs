//! Changes that an agent lacks after a failover, and the words for them.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Changes that an agent lacks because it continued without the computer that had its data.
///
/// The first three variants are estimates. They end at the moment at which the computer fell
/// silent, because no other member can tell whether it kept running. The other variants are
/// verdicts, which that computer gives when it is back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum DataLoss {
    /// No online member knows for how long the computer ran after the copy was last current.
    Unknown,
    /// The copy was current this long before the computer fell silent.
    AtMost { seconds: u64 },
    /// The copy has every HTTP write that was acknowledged before the computer fell silent.
    Replicated,
    /// The computer's later changes are kept as a conflict.
    Conflict,
    /// The computer's data has prevailed, and its successor's changes are kept as a conflict.
    SuccessorConflict,
    /// The changes of the last seconds before a crash are kept as a conflict.
    LastSeconds,
    /// The computer had later changes, but no acknowledged HTTP write is among them.
    Unacknowledged,
    /// The agent has every change.
    Nothing,
}

impl DataLoss {
    /// Returns `true` for a verdict, and `false` for an estimate.
    #[must_use]
    pub fn is_final(self) -> bool {
        !matches!(self, Self::Unknown | Self::AtMost { .. } | Self::Replicated)
    }

    /// Returns the words that follow the names of one or more agents, such as "lost nothing".
    #[must_use]
    pub fn predicate(self, computer: &str) -> String {
        match self {
            Self::Unknown => format!("may lack the latest changes made on {computer}"),
            Self::AtMost { seconds } => format!("lost {}", bound(seconds, computer)),
            Self::Replicated => {
                format!("continued with every confirmed HTTP write, unless {computer} kept running")
            }
            Self::Conflict => format!(
                "continued without some changes made on {computer}, which are kept as a conflict"
            ),
            Self::SuccessorConflict => format!(
                "went back to the data on {computer}; changes made elsewhere in the meantime are \
                 kept as a conflict"
            ),
            Self::LastSeconds => format!(
                "continued without the last seconds on {computer}, which are kept as a conflict"
            ),
            Self::Unacknowledged => "lost no confirmed HTTP write".to_owned(),
            Self::Nothing => "lost nothing".to_owned(),
        }
    }

    /// Returns the words that follow an agent's name before a person accepts this estimate.
    #[must_use]
    pub fn forecast(self, computer: &str) -> String {
        match self {
            Self::AtMost { seconds } => format!("loses {}", bound(seconds, computer)),
            _ => format!("starts without any changes that only {computer} has"),
        }
    }
}

/// Words an upper bound. Larger units are rounded up, so that the bound stays true.
fn bound(seconds: u64, computer: &str) -> String {
    let span = match seconds {
        0..120 => format!("{seconds} s"),
        120..7_200 => format!("{} min", seconds.div_ceil(60)),
        _ => format!("{} h", seconds.div_ceil(3_600)),
    };
    format!("at most the last {span} of changes, unless {computer} kept running")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bound_of_a_loss_is_rounded_up() {
        for (seconds, span) in [(3, "last 3 s"), (121, "last 3 min"), (7_201, "last 3 h")] {
            let text = DataLoss::AtMost { seconds }.predicate("attic");
            assert!(text.contains(span), "{text}");
        }
    }
}
