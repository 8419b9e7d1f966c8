//! Alert rules, and the subjects of alerts.
//!
//! An alert records that an [`AlertRule`] fires for a [`Subject`], such as a node or an agent. A
//! rule is a built-in threshold, a threshold that a user has defined, or a kind of lasting problem.

mod problem;

use std::time::Duration;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

pub use self::problem::{ProblemKind, ProblemSeverity};
use crate::{
    ids::{ClusterId, Name, NodeId},
    short_name::ShortName,
};

/// Severity of an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[ts(rename = "AlertSeverity")]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// Needs attention before the condition becomes worse.
    Warning,
    /// Needs attention at once: data, an agent or a node is already affected.
    Critical,
}

/// Alert rule; its thresholds are settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum AlertRule {
    /// A member is down without a graceful leave.
    NodeLost,
    /// A node reaches no majority of the voters.
    NoQuorum,
    /// High CPU usage of a machine.
    Cpu,
    /// High memory usage of a machine.
    Memory,
    /// The disk that holds the node's data folder is filling up.
    Disk,
    /// High share of failed calls of an agent.
    Errors,
    /// Repeated unexpected exits of an agent.
    Restarts,
    /// Full mailbox of an agent.
    Mailbox,
    /// A node's clock deviates from the other members' clocks.
    ClockSkew,
    /// Rule that a user defined in the setting `alerts.rules`.
    Own(ShortName),
    /// Lasting problem of this kind.
    Problem(ProblemKind),
}

impl AlertRule {
    /// All rules, except for those of problems and of the setting `alerts.rules`.
    pub const ALL: [Self; 9] = [
        Self::NodeLost,
        Self::NoQuorum,
        Self::Cpu,
        Self::Memory,
        Self::Disk,
        Self::Errors,
        Self::Restarts,
        Self::Mailbox,
        Self::ClockSkew,
    ];
    /// Period in which calls of an agent count for [`Self::Errors`].
    pub const ERROR_WINDOW: Duration = Duration::from_mins(1);
    /// Minimum number of calls in that period. One failure in two calls is too little evidence.
    pub const MIN_CALLS: u64 = 10;
    /// Period in which exits of an agent count for [`Self::Restarts`].
    pub const RESTART_WINDOW: Duration = Duration::from_mins(5);

    /// Returns the name.
    #[must_use]
    pub fn name(&self) -> &str {
        match self {
            Self::NodeLost => "node_lost",
            Self::NoQuorum => "no_quorum",
            Self::Cpu => "cpu",
            Self::Memory => "memory",
            Self::Disk => "disk",
            Self::Errors => "errors",
            Self::Restarts => "restarts",
            Self::Mailbox => "mailbox",
            Self::ClockSkew => "clock_skew",
            Self::Own(name) => name.as_str(),
            Self::Problem(kind) => kind.name(),
        }
    }

    /// Returns the kind of subject that the alerts are about; `None` if a setting or a problem
    /// defines the rule.
    #[must_use]
    pub fn subject_kind(self) -> Option<MetricSubject> {
        Some(match self {
            Self::NodeLost
            | Self::NoQuorum
            | Self::Cpu
            | Self::Memory
            | Self::Disk
            | Self::ClockSkew => MetricSubject::Node,
            Self::Errors | Self::Restarts | Self::Mailbox => MetricSubject::Agent,
            Self::Own(_) | Self::Problem(_) => return None,
        })
    }

    /// Returns the factor that turns a measurement into the integer that an alert stores.
    /// User-defined rules store thousandths, because their metrics may be fractions.
    #[must_use]
    pub fn scale_factor(self) -> u16 {
        if matches!(self, Self::Own(_)) { 1_000 } else { 1 }
    }

    /// Converts the integer value of an alert back to the measurement.
    #[must_use]
    #[expect(
        clippy::cast_precision_loss,
        reason = "samples are stored with seven significant digits"
    )]
    pub fn amount(self, value: i64) -> f64 {
        value as f64 / f64::from(self.scale_factor())
    }

    /// Returns the value of an alert as text, with its unit.
    #[must_use]
    pub fn with_unit(self, value: i64) -> String {
        let unit = match self {
            Self::Cpu | Self::Memory | Self::Disk | Self::Errors | Self::Mailbox => " %",
            Self::ClockSkew => " ms",
            Self::NoQuorum => " reachable",
            Self::NodeLost | Self::Restarts | Self::Own(_) | Self::Problem(_) => "",
        };
        format!("{}{unit}", self.amount(value))
    }

    /// Returns `true` if a problem of this rule keeps its agent from serving.
    #[must_use]
    pub fn is_agent_outage(self) -> bool {
        matches!(
            self,
            Self::Restarts | Self::Problem(ProblemKind::AgentUnplaced | ProblemKind::DataWaiting)
        )
    }

    /// Returns the severity.
    #[must_use]
    pub fn severity(self) -> Severity {
        match self {
            Self::NodeLost | Self::NoQuorum | Self::Disk | Self::Restarts => Severity::Critical,
            Self::Problem(kind) if kind.severity() == ProblemSeverity::Critical => {
                Severity::Critical
            }
            Self::Problem(_)
            | Self::Cpu
            | Self::Memory
            | Self::Errors
            | Self::Mailbox
            | Self::ClockSkew
            | Self::Own(_) => Severity::Warning,
        }
    }
}

impl std::str::FromStr for AlertRule {
    type Err = UnknownRule;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        let problem_rules = ProblemKind::ALL.iter().filter_map(|kind| kind.rule());
        let mut builtin_rules = Self::ALL.into_iter().chain(problem_rules);
        if let Some(rule) = builtin_rules.find(|rule| rule.name() == name) {
            return Ok(rule);
        }

        // Any other valid name may be a rule that a user has defined.
        name.parse()
            .map(Self::Own)
            .map_err(|_| UnknownRule { name: name.to_owned() })
    }
}

/// Error: no rule can have this name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("there is no rule {name}")]
pub struct UnknownRule {
    pub name: String,
}

/// Subject of a measurement, an alert or a problem.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    /// Node and its machine.
    Node(NodeId),
    /// Agent.
    Agent(Name),
    /// Schedule.
    Schedule(Name),
    /// Whole cluster.
    Cluster(ClusterId),
}

impl std::fmt::Display for Subject {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Node(node) => node.fmt(f),
            Self::Agent(name) | Self::Schedule(name) => name.fmt(f),
            Self::Cluster(cluster) => cluster.fmt(f),
        }
    }
}

impl Subject {
    /// Returns the name of the variant, as in JSON.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Node(_) => "node",
            Self::Agent(_) => "agent",
            Self::Schedule(_) => "schedule",
            Self::Cluster(_) => "cluster",
        }
    }

    /// Returns the node, if the subject is a node.
    #[must_use]
    pub fn node(&self) -> Option<NodeId> {
        if let Self::Node(node) = self { Some(*node) } else { None }
    }

    /// Returns the agent, if the subject is an agent.
    #[must_use]
    pub fn agent(&self) -> Option<&Name> {
        if let Self::Agent(name) = self { Some(name) } else { None }
    }
}

/// Subject of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum MetricSubject {
    /// Node and its machine.
    Node,
    /// Agent, on its node.
    Agent,
}
