//! Alerts, and the breaches that lead to them.

use covey_types::{
    alert::{AlertRule, Severity, Subject},
    ids::NodeId,
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Measured value beyond its alert threshold, published in the node record while the condition
/// lasts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Breach {
    pub rule: AlertRule,
    pub subject: Subject,
    /// Start of the breach, by the clock of the measuring node.
    pub since: Wall,
    /// Value at the start, in whole units of the rule.
    pub value: i64,
}

impl Breach {
    /// Value of a breach that stems from a problem, and not from a measurement.
    pub const UNMEASURED: i64 = i64::MIN;
}

/// Latest alert of a rule and a subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alert {
    /// Identifies the alert among those of the same rule and subject, regardless of the steward. It
    /// is the start of the breach by the measuring node's clock, or the incarnation of the lost
    /// node.
    pub episode: u64,
    pub severity: Severity,
    /// Value in whole units of the rule; `None` for a rule without a value.
    pub value: Option<i64>,
    pub raised: Wall,
    /// Time of the clearance; `None` while active.
    pub cleared: Option<Wall>,
    /// Number of times raised, each within a day after the previous clearance.
    pub times: u32,
    /// Last change that notifications have reported.
    pub notified: Option<AlertChange>,
}

/// Change that notifications report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AlertChange {
    /// The alert was raised.
    Raised,
    /// The alert was cleared.
    Cleared,
}

/// User settings for the alerts of a rule and a subject.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertSilence {
    pub muted: Option<Muted>,
    pub acknowledged: Option<Acknowledged>,
}

/// Mute of notifications.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(rename = "AlertMuted")]
pub struct Muted {
    pub by: NodeId,
    /// End of the mute; `None`: until unmuted.
    pub until: Option<Wall>,
}

/// Acknowledgement of an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(rename = "AlertAcknowledged")]
pub struct Acknowledged {
    pub by: NodeId,
    /// Time of the acknowledgement.
    pub at: Wall,
    /// Acknowledged [`Alert::episode`]: later alerts are unacknowledged.
    #[ts(skip)]
    pub episode: u64,
}

impl Alert {
    /// Period within which alerts count as repeated. A person who checks once a day then sees all
    /// repetitions.
    const REPEATS_WITHIN_MS: u64 = 24 * 3_600_000;

    /// Returns the number of times raised, including `episode`, which is raised at `now`.
    pub(crate) fn times_with(&self, episode: u64, now: Wall) -> u32 {
        let is_recent = |cleared: Wall| now.0.saturating_sub(cleared.0) < Self::REPEATS_WITHIN_MS;
        if self.episode == episode {
            self.times
        } else if self.cleared.is_none_or(is_recent) {
            self.times.saturating_add(1)
        } else {
            1
        }
    }

    /// Returns the value of `notified` for an alert that is raised again: `Raised` if that was
    /// already notified for the same `episode`, and `None` otherwise.
    pub(crate) fn notified_of(&self, episode: u64) -> Option<AlertChange> {
        let still_applies =
            |change: &AlertChange| self.episode == episode && *change == AlertChange::Raised;
        self.notified.filter(still_applies)
    }

    /// Returns the change that is not reported yet. The end of an alert is reported only after the
    /// beginning.
    pub(crate) fn unreported(&self) -> Option<AlertChange> {
        match (self.is_active(), self.notified) {
            (true, None) => Some(AlertChange::Raised),
            (false, Some(AlertChange::Raised)) => Some(AlertChange::Cleared),
            (_, _) => None,
        }
    }

    /// Returns `true` if the alert is not cleared.
    #[must_use]
    pub fn is_active(&self) -> bool {
        self.cleared.is_none()
    }
}

impl AlertSilence {
    /// Returns `true` if notifications are muted at `now`.
    #[must_use]
    pub fn is_muted(&self, now: Wall) -> bool {
        self.muted.is_some_and(|muted| muted.until.is_none_or(|until| now < until))
    }
}
