//! Constraints that exclude a node for an agent.
//!
//! Placement considers only nodes without an exclusion. All violated constraints are collected, not
//! just the first, because their texts explain to users why an agent cannot run on a computer. Most
//! checks read the summary, in which a node publishes its system, load and policies.

use covey_types::{
    agent::{AgentSpec, Intent, Isolation, PlacementStrategy, ProgramPolicy, RuntimeKind},
    certificate::Role,
    ids::{Name, NodeId},
    node_summary::NodeSummary,
    secret::SecretName,
};

use crate::supervision::placement::{PlacementCandidate, SystemLimit, system_limit};

/// Reason why a node cannot run an agent.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Exclusion {
    /// The node is not up.
    #[error("offline")]
    Absent,
    /// The node has not published its summary yet.
    #[error("not synced yet")]
    NoSummary,
    /// Observers host no agents.
    #[error("observers don't run agents")]
    Observer,
    /// An admin cordoned the node.
    #[error("accepts no new agents")]
    Cordoned,
    /// The node hosts as many agents as its owner allows.
    #[error("at its limit of {0} agents")]
    Full(u32),
    /// The agent requires a different operating system.
    #[error("the agent does not support {0}")]
    Os(String),
    /// The system of the node lacks a feature that the agent needs.
    #[error(transparent)]
    System(SystemLimit),
    /// The node would keep the agent's state in its database, beside the data set.
    #[error("its Covey is too old to keep the agent's state")]
    OldVersion,
    /// The data of the agent was written on this other system.
    #[error("the data stays on {0}, unless the agent lists its systems (`--os`)")]
    DataSystem(String),
    /// The stack's data exists only in the user's own folders (the originals) on another node.
    #[error("has no copy of the stack's original folders yet")]
    NoCopyOfOriginals,
    /// The original folders on the node have changes about which a person has to decide.
    #[error("the original folders have changes to use or discard first; see `covey status`")]
    OriginalsEdited,
    /// The stack has run elsewhere, and the node has not yet checked its originals for edits.
    #[error("the original folders are not checked for changes yet")]
    OriginalsUnchecked,
    /// The agent has left the node because of its storage, which no person has confirmed since.
    #[error("its disk has failed, and you haven't confirmed it since; see `covey status`")]
    FailedDisk,
    /// The agent requires a different architecture.
    #[error("the agent does not support {0}")]
    Arch(String),
    /// A label is missing or differs.
    #[error("doesn't have the label {0}={1}")]
    Label(String, String),
    /// The node lacks a capability.
    #[error("does not offer {0}")]
    Capability(String),
    /// Too little memory is free.
    #[error("not enough memory: {free} MiB free, {needed} MiB needed")]
    Memory {
        /// Free memory of the latest sample, in MiB.
        free: u32,
        /// Required memory, in MiB.
        needed: u32,
    },
    /// Too little CPU time is idle.
    #[error("not enough CPU: {idle} % idle, {needed} % needed")]
    Cpu {
        /// Idle CPU time of the latest sample, in percent of one CPU.
        idle: u32,
        /// Required CPU time, in percent of one CPU.
        needed: u32,
    },
    /// The node takes no auctioned work.
    #[error("accepts no work by auction")]
    NoAsk,
    /// The owner of the node allows no programs of remote users.
    #[error("does not accept agents from other computers")]
    Programs,
    /// The owner of the node demands full isolation of the programs of remote users.
    #[error(
        "only accepts agents from other computers if they are confined, or are containers \
        without bind mounts"
    )]
    Unconfined,
    /// The agent is confined, and the system of the node cannot enforce that.
    #[error("cannot confine programs, which needs Linux 6.12 or later with Landlock")]
    NoConfinement,
    /// The node may not read a secret of the agent.
    #[error("may not read the secret {0}")]
    Secret(SecretName),
    /// The agent keeps data or state, and its owner does not trust the node with them.
    #[error("is not among the computers that may keep the agent's data")]
    NoKeeper,
    /// A portable computer in another network runs no agents of other owners.
    #[error("away from home")]
    Away,
    /// A start on the node failed: the program is missing or cannot be executed.
    #[error("cannot run the program: {0}")]
    StartFailure(String),
    /// A check on the node found that the program, a folder or an image is missing.
    #[error("{0}")]
    Unmet(String),
    /// An agent that must share the node runs elsewhere.
    #[error("{0}, which must run on the same computer, does not run there")]
    Affinity(Name),
    /// An agent that must not share the node is there.
    #[error("{0}, which must run on a different computer, runs there")]
    AntiAffinity(Name),
    /// The stack shares a network, a container or a folder with a stack that runs elsewhere. The
    /// fields name that stack and what they share.
    #[error("shares {1} with {0}, so both move together")]
    Tied(Name, String),
}

/// Returns the constraints that exclude `candidate` regardless of other agents; empty if the node
/// may run the agent.
#[must_use]
pub fn exclusions(
    spec: &AgentSpec,
    intent: &Intent,
    candidate: &PlacementCandidate<'_>,
) -> Vec<Exclusion> {
    let mut violations = Vec::new();

    // The node must be available at all.
    if !candidate.present() {
        violations.push(Exclusion::Absent);
    }
    if candidate.role == Role::Observer {
        violations.push(Exclusion::Observer);
    }
    if candidate.cordoned {
        violations.push(Exclusion::Cordoned);
    }
    let Some(summary) = candidate.summary else {
        violations.push(Exclusion::NoSummary);
        return violations;
    };

    // It must have the system and the resources that the agent needs.
    if candidate.agents >= summary.max_agents {
        violations.push(Exclusion::Full(summary.max_agents));
    }
    add_static_violations(spec, summary, &mut violations);

    let free = summary.memory_mib.saturating_sub(summary.load.used_mib);
    let needed = spec.placement.free_memory_mib;
    if free < needed {
        violations.push(Exclusion::Memory { free, needed });
    }

    let idle = candidate.idle_percent();
    let needed = spec.placement.free_cpu_percent;
    if idle < needed {
        violations.push(Exclusion::Cpu { idle, needed });
    }

    // It must accept this kind of work from the agent's owner.
    if spec.placement.strategy == PlacementStrategy::Auction && summary.ask.is_none() {
        violations.push(Exclusion::NoAsk);
    }
    if !is_permitted(spec, intent, candidate.node, summary) {
        if summary.programs == ProgramPolicy::Confined {
            violations.push(Exclusion::Unconfined);
        } else {
            violations.push(Exclusion::Programs);
        }
    }
    if spec.runtime.confinement().is_some() && !summary.can_confine {
        violations.push(Exclusion::NoConfinement);
    }
    if is_barred_away(spec, intent, candidate.node, summary) {
        violations.push(Exclusion::Away);
    }

    // It must be trusted with the agent's data and secrets.
    if spec.keeps_state() && !is_keeper(spec, intent, candidate.node, Some(candidate.role)) {
        violations.push(Exclusion::NoKeeper);
    }
    let rights = candidate.secrets;
    if let Some(secret) = spec
        .secrets
        .iter()
        .find(|name| rights.denies_reading(name, candidate.node))
    {
        violations.push(Exclusion::Secret(secret.clone()));
    }

    violations
}

/// Returns `true` if the owner of an agent trusts `node` with its data and with copies of its log.
/// `role` is `None` for a node that is not a member.
#[must_use]
pub fn is_keeper(spec: &AgentSpec, intent: &Intent, node: NodeId, role: Option<Role>) -> bool {
    spec.placement.keepers.includes(intent.owner, node, role)
}

/// Whether `node` is a laptop in a foreign network, and therefore must not run the agent. It may
/// still run its own user's agents, and those for which [`travels_with`] holds.
#[must_use]
pub fn is_barred_away(
    spec: &AgentSpec,
    intent: &Intent,
    node: NodeId,
    summary: &NodeSummary,
) -> bool {
    summary.away_since.is_some()
        && intent.owner != node
        && !travels_with(spec, intent, node, summary)
}

/// Whether the agent goes wherever `node` goes: it has data, and is pinned to that portable
/// computer.
#[must_use]
pub fn travels_with(
    spec: &AgentSpec,
    intent: &Intent,
    node: NodeId,
    summary: &NodeSummary,
) -> bool {
    summary.portable && spec.keeps_state() && intent.pin == Some(node)
}

/// Returns `true` if the owner of a node allows the program of an agent there.
#[must_use]
pub fn is_permitted(
    spec: &AgentSpec,
    intent: &Intent,
    node: NodeId,
    summary: &NodeSummary,
) -> bool {
    // The policy concerns only the programs of other users.
    if spec.runtime.kind() == RuntimeKind::Builtin || intent.owner == node {
        return true;
    }

    match summary.programs {
        ProgramPolicy::Own => false,
        // We validate the specification again, because a compromised node could have skipped that.
        // An invalid one can escape the isolation, for example with a relative volume path, or by
        // writing files through symbolic links. A redacted one is never started.
        ProgramPolicy::Confined => {
            spec.runtime.isolation() == Isolation::Full && (spec.redacted || spec.check().is_ok())
        }
        ProgramPolicy::Cluster => true,
    }
}

/// Returns `true` if a node fulfils the constraints of an agent, regardless of the load.
#[must_use]
pub fn is_suitable(spec: &AgentSpec, summary: &NodeSummary) -> bool {
    let mut violations = Vec::new();
    add_static_violations(spec, summary, &mut violations);
    violations.is_empty()
}

/// Adds the constraints that a node violates regardless of its load.
fn add_static_violations(spec: &AgentSpec, summary: &NodeSummary, violations: &mut Vec<Exclusion>) {
    let rule = &spec.placement;

    if let Some(limit) = system_limit(spec, &summary.os) {
        violations.push(Exclusion::System(limit));
    }
    if spec.handoff.state && !summary.commits_state {
        violations.push(Exclusion::OldVersion);
    }
    if !rule.os.is_empty() && !rule.os.contains(&summary.os) {
        violations.push(Exclusion::Os(summary.os.clone()));
    }
    if !rule.arch.is_empty() && !rule.arch.contains(&summary.arch) {
        violations.push(Exclusion::Arch(summary.arch.clone()));
    }

    for (label, value) in &rule.labels {
        if summary.labels.get(label) != Some(value) {
            violations.push(Exclusion::Label(label.clone(), value.clone()));
        }
    }
    for capability in &rule.capabilities {
        if !summary.labels.contains_key(capability) {
            violations.push(Exclusion::Capability(capability.clone()));
        }
    }
}
