//! Bugs that are deliberately planted in the group's environment. The checks must detect each of
//! them.

/// Deliberate bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::tests) enum Planted {
    /// The disk acknowledges a write before it is durable.
    EarlyAcknowledgement,
    /// A leader answers reads locally, without confirming its leadership.
    StaleLeader,
    /// A proposal is acknowledged once it is on the leader's disk alone.
    LeaderAlone,
    /// All shells of a node share one session.
    OneSession,
}
