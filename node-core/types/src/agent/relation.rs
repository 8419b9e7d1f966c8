//! Relations of an agent: network partitions, migration, supervision groups and dependencies.

use serde::{Deserialize, Serialize, Serializer, ser::SerializeStruct as _};
use ts_rs::TS;

use crate::ids::Name;

/// Behaviour of an agent during a network partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum PartitionClass {
    /// Runs in every partition; after healing a single instance remains.
    AnyPartition,
    /// Runs only in the partition that contains more than half of the members.
    MajorityOnly,
    /// Runs at most once at any time, under a lease granted by a majority of the Raft voters.
    Exclusive,
    /// Starts on another node only with evidence that its node is lost, and not merely out of
    /// reach.
    #[default]
    Witnessed,
}

impl PartitionClass {
    /// Returns `true` if the class lets two instances run at once.
    #[must_use]
    pub fn permits_duplicates(self) -> bool {
        matches!(self, Self::AnyPartition | Self::Witnessed)
    }
}

/// State that an agent passes on to its next instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, TS)]
#[serde(deny_unknown_fields, default, rename_all = "snake_case")]
pub struct Handoff {
    /// `true` if Covey saves the agent's state before its answers leave, and restores it at each
    /// start. Otherwise only a user or a leaving node moves the agent, which then starts afresh.
    pub state: bool,
    /// Field of stored specifications and backups, which are signed or never rewritten. Any
    /// interval is met, because each change is saved.
    #[ts(skip)]
    checkpoint_ms: u64,
}

impl Handoff {
    /// Value for an agent that keeps a state.
    pub const STATE: Self = Self { state: true, checkpoint_ms: 1_000 };
}

#[expect(clippy::derivable_impls, reason = "the lint overlooks the base of the struct")]
impl Default for Handoff {
    fn default() -> Self {
        Self { state: false, ..Self::STATE }
    }
}

impl Serialize for Handoff {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let is_wire = !serializer.is_human_readable();
        let mut fields = serializer.serialize_struct("Handoff", 1 + usize::from(is_wire))?;
        fields.serialize_field("state", &self.state)?;
        if is_wire {
            fields.serialize_field("checkpoint_ms", &self.checkpoint_ms)?;
        }
        fields.end()
    }
}

/// Supervision group of an agent, as in Erlang/OTP.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, rename_all = "snake_case")]
pub struct SupervisionGroup {
    /// Name of the group; its members may run on any nodes.
    pub name: Name,
    #[serde(default)]
    pub strategy: GroupStrategy,
    /// Start order; lower values start first.
    #[serde(default)]
    pub order: u32,
}

/// Selects which *siblings*, the other agents in the group, restart this agent when they crash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum GroupStrategy {
    /// No sibling.
    #[default]
    OneForOne,
    /// Every sibling.
    OneForAll,
    /// Siblings with a lower start order.
    RestForOne,
}

/// Dependency on an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, rename_all = "snake_case")]
pub struct Dependency {
    /// Required agent; the dependent agent starts once the required agent runs.
    pub on: Name,
    #[serde(default)]
    pub loss: OnLoss,
}

/// Reaction of a running agent to the loss of a dependency.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum OnLoss {
    /// Continues to run.
    #[default]
    Ignore,
    /// Stops until the dependency runs again.
    Stop,
    /// Restarts once the dependency runs again.
    Restart,
}
