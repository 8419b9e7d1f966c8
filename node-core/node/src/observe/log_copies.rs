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
    others: BTreeSet<NodeId>,
    /// Sequence number and count of the last copied line per agent.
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
        let Ok(known) = requests.read::<BTreeSet<Name>>(names).await else { return };
        let Ok(now) = requests.read(Node::trusted_time).await else { return };
        copier.forget(known, now).await;
    }
}

impl LogCopier {
    fn new(base: &Base, rpc: NodeRpc) -> Self {
        Self {
            host: base.host.clone(),
            rpc,
            membership: base.consensus.membership(),
            others: BTreeSet::new(),
            copied: BTreeMap::new(),
        }
    }

    /// Sends the new lines of each agent to the member that stores its replica.
    fn copy(&mut self) {
        let others = self.able_members();
        if others != self.others {
            // A member that newly stores an agent's log first gets the lines in memory.
            let is_same = |name: &Name| target(name, &others) == target(name, &self.others);
            self.copied.retain(|name, _| is_same(name));
            self.others = others;
        }
        if self.others.is_empty() {
            return;
        }
        let agents = self.host.logs().agents();
        let max_len = MAX_AGENT_LEN.min(MAX_LEN / agents.len().max(1));
        for name in agents {
            let last = self.copied.get(&name).copied().unwrap_or_default();
            let lines = self.host.logs().after(&name, last);
            let Some(last) = lines.last().map(|line| (line.seq, line.times)) else { continue };
            let to = target(&name, &self.others);
            if to.is_some_and(|to| self.rpc.copy_logs(to, &name, lines, max_len)) {
                self.copied.insert(name, last);
            }
        }
    }

    /// Returns the other live members, without observers.
    fn able_members(&self) -> BTreeSet<NodeId> {
        let membership = self.membership.borrow();
        let Some((_, MembershipSnapshot { members, alive, .. })) = &*membership else {
            return BTreeSet::new();
        };
        let is_able =
            |node: &&NodeId| members.get(*node).is_some_and(|role| *role > Role::Observer);
        alive.iter().filter(is_able).copied().collect()
    }

    /// Deletes logs of agents outside `known`, a day after their last line.
    async fn forget(&mut self, known: BTreeSet<Name>, now: covey_types::Wall) {
        self.copied.retain(|name, _| known.contains(name));
        let host = self.host.clone();
        let _runtime_ends = spawn_blocking(move || host.logs().forget(&known, now)).await;
    }
}

/// Returns the member that stores the replica of an agent's log.
fn target(name: &Name, others: &BTreeSet<NodeId>) -> Option<NodeId> {
    steward(name.as_str(), others.iter().copied())
}
