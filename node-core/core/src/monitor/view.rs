//! API views of alerts.

use covey_types::{
    alert::{AlertRule, Severity, Subject},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::records::{Acknowledged, Alert, AlertSilence, Muted};

/// State of an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum AlertState {
    /// The condition lasts, and the alert is not acknowledged.
    Active,
    /// The condition lasts, and a user acknowledged the alert.
    Acknowledged,
    /// The condition has ended.
    Cleared,
}

/// Latest alert of a rule and a subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AlertView {
    pub rule: AlertRule,
    pub subject: Subject,
    pub severity: Severity,
    pub state: AlertState,
    /// Value when raised, in whole units of the rule: percent, exits, or milliseconds.
    pub value: Option<i64>,
    pub raised: Wall,
    /// Time of the clearance.
    pub cleared: Option<Wall>,
    /// Acknowledgement, if present.
    pub acknowledged: Option<Acknowledged>,
    pub muted: Option<Muted>,
    /// Number of times raised, each within a day after the previous clearance.
    pub times: u32,
}

impl AlertView {
    pub(super) fn new(
        rule: AlertRule,
        subject: &Subject,
        alert: &Alert,
        silence: Option<&AlertSilence>,
        now: Wall,
    ) -> Self {
        let acknowledged = silence.and_then(|silence| silence.acknowledged);
        let acknowledged =
            acknowledged.filter(|acknowledgement| acknowledgement.episode == alert.episode);
        Self {
            rule,
            subject: subject.clone(),
            severity: alert.severity,
            state: match (alert.is_active(), acknowledged) {
                (false, _) => AlertState::Cleared,
                (true, Some(_)) => AlertState::Acknowledged,
                (true, None) => AlertState::Active,
            },
            value: alert.value,
            raised: alert.raised,
            cleared: alert.cleared,
            acknowledged,
            muted: silence
                .filter(|silence| silence.is_muted(now))
                .and_then(|silence| silence.muted),
            times: alert.times,
        }
    }
}
