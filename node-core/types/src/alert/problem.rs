//! Kinds of problems, and their alert rules.
//!
//! A *problem* is a state that needs a person, and stays open until its cause is gone. A problem
//! that lasts is recorded as an alert, under the rule that [`ProblemKind::rule`] returns.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::AlertRule;

/// Severity of a problem, the most severe first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ProblemSeverity {
    /// Data, an agent or a node is affected.
    Critical,
    /// Needs attention before the condition becomes worse.
    Warning,
    /// Quiet notice: listed, but never counted or notified.
    Notice,
}

/// Defines `ProblemKind` from a table of variants, each with its name, severity and fault.
macro_rules! kinds {
    ($($(#[doc = $doc:literal])+ $kind:ident $name:literal $severity:ident $fault:literal;)*) => {
        /// Kind of a problem.
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, TS,
        )]
        #[serde(rename_all = "snake_case")]
        pub enum ProblemKind {
            $($(#[doc = $doc])+ $kind,)*
        }

        impl ProblemKind {
            /// All kinds.
            pub const ALL: &[Self] = &[$(Self::$kind),*];

            /// Returns the name, as in JSON.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$kind => $name,)*
                }
            }

            /// Returns the fault as a noun phrase for people, such as "a failing disk".
            #[must_use]
            pub fn fault(self) -> &'static str {
                match self {
                    $(Self::$kind => $fault,)*
                }
            }

            /// Returns the usual severity; a single problem may have another.
            #[must_use]
            pub fn severity(self) -> ProblemSeverity {
                match self {
                    $(Self::$kind => ProblemSeverity::$severity,)*
                }
            }
        }
    };
}

// A kind is a cause that a person would name; its stages differ in text and severity. Add new kinds
// at the end, because the binary encoding of alerts identifies a kind by its position.
kinds! {
    /// A second machine runs with the identity of this node.
    DuplicateIdentity "duplicate_identity" Critical "a second computer with the same identity";
    /// This node reaches no member, and therefore cannot tell whether the members are up.
    CutOff "cut_off" Critical "a lost connection";
    /// A member is down.
    NodeDown "node_down" Critical "a lost connection";
    /// The disk of a store is full; a warning if a disk that agents use is almost full.
    DiskFull "disk_full" Critical "a lack of disk space";
    /// The disk of a store fails, or is read-only.
    DiskFailing "disk_failing" Critical "a failing disk";
    /// A node's store, an agent's snapshot or the cluster's backup is damaged.
    DataDamaged "data_damaged" Critical "damaged data";
    /// No majority of the voters is reachable, or the voters elect no lasting leader.
    NoQuorum "no_quorum" Critical "blocked changes";
    /// The container engine of a node with containers does not answer.
    EngineSilent "engine_silent" Critical "an unresponsive container engine";
    /// The clock of a member is more than a minute ahead.
    ClockAhead "clock_ahead" Warning "a wrong clock";
    /// This computer is not in a home network, so its agents are closed to the devices around it.
    UnknownNetwork "unknown_network" Warning "an unknown network";
    /// A background task of this node has panicked, and was restarted.
    InternalError "internal_error" Critical "an internal error";
    /// An agent crashes, fails its health check, or does not serve its clients.
    AgentUnhealthy "agent_unhealthy" Critical "failures";
    /// No node can run an agent.
    AgentUnplaced "agent_unplaced" Warning "a missing computer";
    /// No other node can stand in for the host of an agent, or for the cluster's only admin.
    NoFailover "no_failover" Notice "a missing second computer";
    /// The latest update of an agent is failing, or has failed.
    UpdateFailed "update_failed" Warning "a failed update";
    /// A service has a newer image; a warning if automatic updates wait for a person.
    UpdatePending "update_pending" Notice "a waiting update";
    /// An operation such as a move, a restore or a stop has failed, or waits for a node.
    OperationFailed "operation_failed" Warning "a failed operation";
    /// The last run of a schedule failed, does not end, or did not start.
    ScheduleFailed "schedule_failed" Warning "a failed run";
    /// An agent with data waits for its computer or for a person.
    DataWaiting "data_waiting" Critical "data that is out of reach";
    /// Snapshots of an agent's data fail.
    SnapshotFailing "snapshot_failing" Critical "failing snapshots";
    /// No second computer has a current snapshot of an agent's data.
    DataUnprotected "data_unprotected" Warning "data without a second copy";
    /// Two versions of an agent's data exist, and neither descends from the other.
    DataConflict "data_conflict" Warning "two versions of the data";
    /// Newer data may exist: an agent's standby has not answered since its host restarted, or a
    /// node's agents were restored from a backup and wait for a person.
    DataUnconfirmed "data_unconfirmed" Notice "unconfirmed data";
    /// An agent may write to folders, volumes or files that no snapshot includes.
    NoSnapshots "no_snapshots" Notice "data without snapshots";
    /// The folders on a stack's home computer were edited while the stack ran elsewhere; a notice
    /// if they are only stale.
    OriginalsDiffer "originals_differ" Warning "changes in the original folders";
    /// A container that Covey did not start can write to the data of a stack.
    ForeignContainer "foreign_container" Critical "a container that it didn't start";
    /// The backup has failed, is incomplete or has stopped; critical once it is overdue.
    BackupFailed "backup_failed" Warning "a missing or incomplete backup";
    /// No computer holds a virtual address, or a device outside the cluster uses it.
    AddressDown "address_down" Critical "an address that doesn't work";
    /// Something on the clients' path, such as a firewall or a DNS record, keeps them out.
    Unreachable "unreachable" Critical "an address that can't be reached";
    /// A port or a host name of an agent is taken.
    PortBlocked "port_blocked" Warning "a blocked port";
    /// A node or the domain lacks a valid certificate or the port for HTTPS, or will soon.
    HttpsFailing "https_failing" Warning "failing HTTPS";
    /// A node has lost access to a secret, a key or a password, but may still know it.
    SecretExposed "secret_exposed" Warning "an exposed secret";
    /// A member has made itself an admin, and the user of this node has not confirmed that.
    AdminClaimed "admin_claimed" Warning "an unconfirmed admin";
    /// Another user leads the auction for time that is reserved.
    ReservationContested "reservation_contested" Warning "a contested reservation";
    /// A receiver of notifications does not accept them.
    NotificationsFailing "notifications_failing" Warning "failing notifications";
    /// A metric is beyond the threshold of an alert rule.
    Threshold "threshold" Warning "a value above its limit";
    /// Most files of an agent were replaced or deleted within a few hours.
    FilesReplaced "files_replaced" Critical "replaced files";
    /// Containers that were replaced had written sizeable files outside of their volumes.
    FilesLeftBehind "files_left_behind" Warning "files that were left behind";
    /// The version of a member could apply the Raft log differently from another member's.
    VersionRefused "version_refused" Critical "an outdated version";
}

impl ProblemKind {
    /// Returns the rule whose alert reports this kind; `None` for a threshold, which has its own.
    #[must_use]
    pub fn rule(self) -> Option<AlertRule> {
        match self {
            Self::NoQuorum => Some(AlertRule::NoQuorum),
            Self::NodeDown => Some(AlertRule::NodeLost),
            Self::ClockAhead => Some(AlertRule::ClockSkew),
            Self::AgentUnhealthy => Some(AlertRule::Restarts),
            Self::Threshold => None,
            _ => Some(AlertRule::Problem(self)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kind_has_one_name_in_json_and_as_a_rule() {
        for kind in ProblemKind::ALL {
            assert_eq!(serde_json::json!(kind), kind.name());
            let Some(rule) = kind.rule() else { continue };
            assert_eq!(rule.name().parse(), Ok(rule));
        }
    }
}
