//! Report of the network diagnosis, as `covey doctor` and the panel show it.

use covey_net::SourceReport;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Result of all checks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DoctorReport {
    /// Worst verdict of all conclusive checks.
    pub verdict: Verdict,
    /// Checks in the order in which a person would work through them.
    pub checks: Vec<CheckView>,
    /// State of each way in which this node looks for other nodes.
    pub sources: Vec<SourceReport>,
}

/// Result of a check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct CheckView {
    pub kind: CheckKind,
    pub verdict: Verdict,
    /// Summary in a few words.
    pub title: String,
    /// Observations, one sentence each.
    pub evidence: Vec<String>,
    /// Suggested action, if any.
    pub fix: Option<String>,
}

/// Verdict of a check, in increasing severity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// Not checked: no other node answers, or the feature is disabled.
    Unknown,
    /// No fault.
    Ok,
    /// Some nodes may not be discovered or reachable, or a feature is impaired.
    Warn,
    /// Nodes are not discovered or not reachable, or a feature does not work.
    Fail,
}

/// Kind of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum CheckKind {
    /// Network interfaces of this machine.
    Interface,
    /// Multicast on the local network.
    Multicast,
    /// Availability of the configured ports.
    Port,
    /// Reachability of this machine's ports from other nodes.
    Firewall,
    /// Reachability of announced nodes from this machine.
    OneWay,
    /// Connections to members.
    Members,
    /// Nearby nodes of other clusters.
    OtherCluster,
    /// Versions of other nodes.
    Version,
    /// Clocks of other nodes.
    Clock,
    /// Another machine with this node's identity.
    Identity,
    /// Validity of the settings.
    Settings,
    /// State of the discovery sources.
    Source,
    /// Problems of the backup; listed only if there are any.
    Backup,
    /// Permission of each computer to raise the virtual addresses.
    AddressHelper,
    /// Holders of the virtual addresses.
    AddressHolder,
    /// Computers that can take a virtual address over.
    AddressStandIn,
    /// Wildcard certificate of the domain.
    Certificate,
    /// Port 443 at the cluster's address.
    WebPort,
    /// Wildcard record of the domain, at its name servers and in this network.
    DnsRecord,
    /// Reachability of agents at the addresses that devices use.
    Services,
    /// Docker or Podman; listed only if one of them is running.
    Engine,
}

impl DoctorReport {
    /// Appends checks, and updates the verdict.
    pub fn with_checks(mut self, checks: impl IntoIterator<Item = CheckView>) -> Self {
        for check in checks {
            self.verdict = self.verdict.max(check.verdict);
            self.checks.push(check);
        }
        self
    }
}

impl CheckView {
    /// Creates a check without evidence and without a fix.
    pub fn new(kind: CheckKind, verdict: Verdict, title: &str) -> Self {
        Self { kind, verdict, title: title.to_owned(), evidence: Vec::new(), fix: None }
    }

    /// Adds evidence.
    pub fn with_evidence(mut self, evidence: impl IntoIterator<Item = String>) -> Self {
        self.evidence.extend(evidence);
        self
    }

    /// Sets the fix.
    pub fn with_fix(mut self, fix: impl Into<String>) -> Self {
        self.fix = Some(fix.into());
        self
    }
}
