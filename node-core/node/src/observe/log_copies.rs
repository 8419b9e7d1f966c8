//! Replication of agents' logs: once a second, new lines go to one other member.
//!
//! After the loss of a node, the last lines of its agents can therefore still be read. Rendezvous
//! hashing selects the member per agent, as for snapshots.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_core::{Node, supervision::placement::steward};
use covey_host::Host;
use covey_raft::MembershipSnapshot;
use covey_types::{ClusterId, Name, NodeId, certificate::Role};
use tokio::{sync::watch, task::spawn_blocking};

use crate::{
    base::{Base, ticks::Ticks},
    rpc::NodeRpc,
};

/// Replication interval. The loss of a node loses at most the lines of one interval.
const INTERVAL: Duration = Duration::from_secs(1);
/// Maximum length of an agent's lines per interval, in bytes: hundreds of lines. Earlier lines are
/// skipped.
const MAX_AGENT_LEN: usize = 64 << 10;
/// Maximum length of all lines per interval, in bytes. It leaves room in the queue for calls to
/// agents.
const MAX_LEN: usize = 4 << 20;
/// Intervals between two searches for logs of removed agents: an hour.
const CLEANUP_INTERVALS: u32 = 3_600;

/// Sender of replicated log lines.
#[derive(Debug)]
struct LogCopier {
    host: Host,
    rpc: NodeRpc,
    membership: watch::Receiver<Option<(ClusterId, MembershipSnapshot)>>,
    /// Live members that can store replicas.
    candidates: BTreeSet<NodeId>,
    /// Sequence number and repeat count (`times`) of the last copied line, per agent.
    copied: BTreeMap<Name, (u64, u32)>,
}

/// Starts the copying of logs.
pub(crate) fn start(base: &Base, rpc: NodeRpc) {
    base.supervise_with("log copies", rpc, run);
}

/// Replicates new log lines, and deletes logs of removed agents, until the node stops.
async fn run(base: Base, rpc: NodeRpc) {
    let mut copier = LogCopier::new(&base, rpc);
    let Base { requests, inputs, .. } = base;
    let mut ticks = Ticks::new(INTERVAL, &inputs);
    loop {
        for _ in 0..CLEANUP_INTERVALS {
            if !ticks.next().await {
                return;
            }
            copier.copy();
        }
        let names = |node: &Node| node.agents().into_iter().map(|agent| agent.id).collect();
        let Ok(agents) = requests.read::<BTreeSet<Name>>(names).await else { return };
        let Ok(now) = requests.read(Node::trusted_time).await else { return };
        copier.delete_orphaned_logs(agents, now).await;
    }
}

impl LogCopier {
    fn new(base: &Base, rpc: NodeRpc) -> Self {
        Self {
            host: base.host.clone(),
            rpc,
            membership: base.consensus.membership(),
            candidates: BTreeSet::new(),
            copied: BTreeMap::new(),
        }
    }

    /// Sends the new lines of each agent to the member that stores its replica.
    fn copy(&mut self) {
        let candidates = self.eligible_members();
        if candidates != self.candidates {
            // If the target of an agent changes, its position is dropped, so that the new target
            // first gets all lines that are in memory.
            let is_same = |name: &Name| target(name, &candidates) == target(name, &self.candidates);
            self.copied.retain(|name, _| is_same(name));
            self.candidates = candidates;
        }
        if self.candidates.is_empty() {
            return;
        }
        let agents = self.host.logs().agents();
        let max_len = MAX_AGENT_LEN.min(MAX_LEN / agents.len().max(1));
        for name in agents {
            let last = self.copied.get(&name).copied().unwrap_or_default();
            let lines = self.host.logs().after(&name, last);
            let Some(last) = lines.last().map(|line| (line.seq, line.times)) else { continue };
            let to = target(&name, &self.candidates);
            if to.is_some_and(|to| self.rpc.copy_logs(to, &name, lines, max_len)) {
                self.copied.insert(name, last);
            }
        }
    }

    /// Returns the other live members, without observers.
    fn eligible_members(&self) -> BTreeSet<NodeId> {
        let membership = self.membership.borrow();
        let Some((_, MembershipSnapshot { members, alive, .. })) = &*membership else {
            return BTreeSet::new();
        };
        let is_eligible =
            |node: &&NodeId| members.get(*node).is_some_and(|role| *role > Role::Observer);
        alive.iter().filter(is_eligible).copied().collect()
    }

    /// Deletes logs of agents outside `agents`, a day after their last line.
    async fn delete_orphaned_logs(&mut self, agents: BTreeSet<Name>, now: covey_types::Wall) {
        self.copied.retain(|name, _| agents.contains(name));
        let host = self.host.clone();
        let _join_result = spawn_blocking(move || host.logs().forget(&agents, now)).await;
    }
}

/// Returns the member that stores the replica of an agent's log.
fn target(name: &Name, candidates: &BTreeSet<NodeId>) -> Option<NodeId> {
    steward(name.as_str(), candidates.iter().copied())
}
