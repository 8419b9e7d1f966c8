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

/// Defines `ProblemKind` from a table in which each row has a variant, its name and its severity.
macro_rules! kinds {
    ($($(#[doc = $doc:literal])+ $kind:ident $name:literal $severity:ident;)*) => {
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

            /// Returns the usual severity; a problem of any kind may be a notice instead.
            #[must_use]
            pub fn severity(self) -> ProblemSeverity {
                match self {
                    $(Self::$kind => ProblemSeverity::$severity,)*
                }
            }
        }
    };
}

// Add new kinds at the end, because the binary encoding of alerts identifies a kind by its
// position.
kinds! {
    /// A second machine runs with the identity of this node.
    DuplicateIdentity "duplicate_identity" Critical;
    /// The disk of a store is full.
    DiskFull "disk_full" Critical;
    /// The disk of a store is read-only.
    DiskReadOnly "disk_read_only" Critical;
    /// The disk of a store fails.
    DiskFailing "disk_failing" Critical;
    /// The database is damaged.
    StoreDamaged "store_damaged" Critical;
    /// The store of the Raft group is damaged, and no member holds its contents.
    GroupDamaged "group_damaged" Critical;
    /// The store of the Raft group is unusable.
    GroupUnusable "group_unusable" Critical;
    /// Members refill the store of the Raft group after damage.
    GroupFilling "group_filling" Warning;
    /// No majority of the voters is reachable.
    NoQuorum "no_quorum" Critical;
    /// The voters are reachable, but elect no lasting leader.
    NoLeader "no_leader" Critical;
    /// This node reaches no member, and therefore cannot tell whether the members are up.
    CutOff "cut_off" Critical;
    /// A member is down.
    NodeDown "node_down" Critical;
    /// A member reports a fault of its disk.
    NodeDisk "node_disk" Critical;
    /// The clock of a member is more than a minute ahead.
    ClockAhead "clock_ahead" Warning;
    /// An agent exceeded its restart limit.
    AgentFailed "agent_failed" Critical;
    /// An agent restarts again and again.
    AgentRestarting "agent_restarting" Critical;
    /// An agent failed its health check, or a service of a project fails.
    AgentUnhealthy "agent_unhealthy" Critical;
    /// No node can run an agent.
    AgentUnplaced "agent_unplaced" Warning;
    /// The last run of a schedule failed.
    ScheduleFailed "schedule_failed" Warning;
    /// A run of a schedule does not end, and keeps later runs from starting.
    ScheduleHung "schedule_hung" Warning;
    /// The last planned time of a schedule passed without a run.
    ScheduleMissed "schedule_missed" Warning;
    /// A metric is beyond the threshold of an alert rule.
    Threshold "threshold" Warning;
    /// The cluster has a single admin.
    OneAdmin "one_admin" Notice;
    /// An agent with data waits for its computer or for a person.
    DataWaiting "data_waiting" Critical;
    /// Snapshots of an agent's data fail.
    SnapshotFailing "snapshot_failing" Critical;
    /// No second computer has a current snapshot of an agent's data.
    DataUnprotected "data_unprotected" Warning;
    /// Two versions of an agent's data exist, and neither descends from the other.
    DataConflict "data_conflict" Warning;
    /// A program with data was killed at its stop timeout.
    KilledAtStop "killed_at_stop" Warning;
    /// This computer is not in a home network, so its agents are closed to the devices of the
    /// current network.
    UnknownNetwork "unknown_network" Warning;
    /// The disk of this node has damaged a snapshot, and no reachable member can repair it.
    SnapshotDamaged "snapshot_damaged" Warning;
    /// A background task of this node has panicked, and was restarted.
    InternalError "internal_error" Critical;
    /// This node cannot listen at the TCP port of an agent.
    PortBlocked "port_blocked" Warning;
    /// A node has lost access to a secret, but may still know its current value.
    SecretExposed "secret_exposed" Warning;
    /// A member has made itself an admin, and the user of this node has not confirmed that.
    AdminClaimed "admin_claimed" Warning;
    /// The latest update of an agent has failed, and its previous version is in effect.
    UpdateFailed "update_failed" Warning;
    /// A node that is no longer an admin had the key of the certificate authority.
    TlsKeyExposed "tls_key_exposed" Warning;
    /// This node lacks a valid certificate for HTTPS, or will soon, or cannot open the port.
    HttpsFailing "https_failing" Warning;
    /// The other nodes lack the program, a folder or an image of an agent.
    NoFailover "no_failover" Notice;
    /// This node cannot write the names of local models.
    ModelsNotSaved "models_not_saved" Warning;
    /// An agent runs on a node that has restarted. Its standby node has not answered since, and may
    /// have taken over and written newer data in the meantime.
    DataUnconfirmed "data_unconfirmed" Notice;
    /// A restore or an upload of files has failed after its client left, or waits for a
    /// node.
    OperationFailed "operation_failed" Warning;
    /// An agent may write to folders, volumes or files that no snapshot includes.
    NoSnapshots "no_snapshots" Notice;
    /// The container engine of a node with containers does not answer.
    EngineSilent "engine_silent" Critical;
    /// A disk with a folder or the containers of an agent is full, or almost full.
    AgentDiskFull "agent_disk_full" Warning;
    /// A container that Covey did not start can write to the data of a stack.
    ForeignContainer "foreign_container" Critical;
    /// A stack has continued on another computer, so the folders on its home computer are stale.
    OriginalsOutdated "originals_outdated" Notice;
    /// A stack cannot return to its home computer, because its folders there were changed
    /// meanwhile.
    OriginalsEdited "originals_edited" Warning;
    /// A service has a newer image under its tag.
    UpdateAvailable "update_available" Notice;
    /// Automatic updates wait for consent to a mount that no rollback restores.
    UpdatesPaused "updates_paused" Warning;
    /// Another user leads the auction for time that is reserved.
    ReservationContested "reservation_contested" Warning;
    /// A receiver of notifications does not accept them.
    NotificationsFailing "notifications_failing" Warning;
    /// The latest backup or check failed, or was interrupted.
    BackupFailed "backup_failed" Warning;
    /// The latest backup lacks some agents or files.
    BackupPartial "backup_partial" Warning;
    /// A night has passed without a backup, and was not made up.
    BackupOverdue "backup_overdue" Warning;
    /// A check has found damage in the backup.
    BackupDamaged "backup_damaged" Critical;
    /// A node that is no longer an admin had the password of the backup.
    BackupExposed "backup_exposed" Warning;
    /// A node had a backup, which did not come along into its new cluster.
    BackupStopped "backup_stopped" Warning;
    /// Restored agents stay stopped until a person confirms the restore.
    RestorePending "restore_pending" Notice;
    /// A device outside the cluster uses a virtual address.
    AddressConflict "address_conflict" Critical;
    /// No computer holds a virtual address.
    AddressDown "address_down" Critical;
    /// The certificate of the domain cannot be obtained, or its renewal is overdue.
    DomainFailing "domain_failing" Warning;
    /// The certificate of the domain has expired.
    DomainExpired "domain_expired" Critical;
    /// A node that is no longer an admin had the token of the DNS provider.
    DomainExposed "domain_exposed" Warning;
    /// Names under the domain do not resolve to the cluster's address.
    DomainUnresolved "domain_unresolved" Warning;
}

impl ProblemKind {
    /// Returns the rule whose alert reports this kind; `None` for kinds without an alert. Kinds
    /// with the same cause share a rule, so that a person is notified only once.
    #[must_use]
    pub fn rule(self) -> Option<AlertRule> {
        match self {
            Self::NoQuorum => Some(AlertRule::NoQuorum),
            Self::NodeDown => Some(AlertRule::NodeLost),
            Self::ClockAhead => Some(AlertRule::ClockSkew),
            Self::AgentFailed | Self::AgentRestarting | Self::AgentUnhealthy => {
                Some(AlertRule::Restarts)
            }
            // These would be duplicates: the member with the faulty disk raises an alert itself,
            // and a threshold already has its own rule.
            Self::NodeDisk | Self::Threshold => None,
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
