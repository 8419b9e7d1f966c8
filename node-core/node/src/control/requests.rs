//! Requests without fields, and the macro that declares them.
//!
//! Each command has a request type of its own, even if it takes no arguments or the same arguments
//! as another command.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Declares several requests with the same fields.
#[macro_export]
macro_rules! requests_with {
    ($fields:tt $($(#[$doc:meta])* $request:ident)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
        #[serde(deny_unknown_fields)]
        pub struct $request $fields
    )*};
}
pub(super) use crate::requests_with;

requests_with! {
    {}
    /// Reads the topic `status` once.
    GetStatus
    /// Reads the topic `nodes` once.
    ListNodes
    /// Reads the topic `agents` once.
    ListAgents
    /// Reads the topic `pairing` once.
    GetPairing
    /// Diagnoses discovery and connection problems; takes some seconds.
    RunDoctor
    /// Lists the alert rules with the thresholds of this node.
    ListAlertRules
    /// Sends a test from this node to every destination of the setting `alerts.notify`.
    TestAlertTargets
    /// Previews which data this node would keep or archive when joining another cluster.
    GetJoinPlan
    /// Lists the archives of this node, one for each cluster that the node left.
    ListArchives
    /// Reads the certificates of this node, after an attempt to obtain missing ones.
    GetHttps
    /// Removes the cluster's certificate authority; user-supplied certificates stay.
    RemoveAuthority
    /// Lists the devices that are paired with this node.
    ListDevices
    /// Reads the consensus state, as applied by this node.
    GetCoordination
    /// Reads what a forced recovery on this node would keep and may lose.
    GetRecovery
    /// Recovers the Raft group by force: a new generation starts with the state of this node,
    /// without the lost voters. Voters that return follow the new generation, and changes that only
    /// they held are lost.
    RecoverGroup
    /// Sets the Raft group's damaged store aside and starts over with an empty one, if no other
    /// node can restore it. The cluster loses everything in that store.
    QuarantineGroup
    /// Reads statistics of the stored events.
    GetEventStatistics
    /// Verifies every stored event and reports corrupt ones.
    CheckEvents
    /// Lists the groups that have members.
    ListGroups
    /// Lists all namespaces.
    ListNamespaces
    /// Reads the circuit breakers, bulkheads and rate limits of this node.
    GetGuard
    /// Lists the kinds of auctions with their options.
    ListAuctionKinds
    /// Lists the open holds, including those of auctions.
    ListHolds
    /// Audits the ledger: recomputes every balance and reports discrepancies.
    AuditLedger
    /// Lists the available metrics.
    ListMetrics
    /// Reads the links between all members that are up.
    ListLinks
    /// Withdraws the join request of this node.
    Withdraw
    /// Accepts an offer to join a cluster, by confirming that both nodes show the same code.
    ConfirmCode
    /// Lists schedules with their latest runs.
    ListSchedules
    /// Plans the migrations that would balance the cluster.
    PreviewRebalance
    /// Reads the rebalance plan and its progress.
    GetRebalance
    /// Lists all secrets without their values.
    ListSecrets
    /// Lists running sessions and retained past sessions, latest first.
    ListSessions
    /// Lists how agents performed in past sessions, which can determine the weight of their votes.
    ListParticipantRecords
    /// Lists the available protocols with their options.
    ListProtocols
    /// Reads every setting with its value on this node and the source of the value.
    ListSettings
    /// Reads the task queues, their strategies and the load of the agents.
    GetBalancer
    /// Reads whether a successor of lost admins can be accepted, and who awaits a confirmation.
    GetSuccession
    /// Replaces this node's access token, and closes everything that was opened with the old one.
    ReplaceToken
    /// Reads the token with which Prometheus reads the metrics of the cluster from this node.
    GetMetricsToken
    /// Lists the newest traces.
    ListTraces
    /// Lists running workflows, and the latest ended ones.
    ListWorkflows
}
