//! Replication of agents' logs: once a second, new lines go to one other member.
//!
//! After the loss of a node, the last lines of its agents can therefore still be read. The member
//! that stores the copy is the log's *keeper*. It is chosen for each agent by rendezvous hashing,
//! among the members that the agent's owner trusts.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_node_logic::Node;
use covey_os::task::spawn_blocking;
use covey_runner::Host;
use covey_types::{Name, NodeId};

use crate::{
    base::{Base, requests::RequestQueue, ticks::Ticks},
    rpc::NodeRpc,
};

/// Replication interval. The loss of a node loses at most the lines of one interval.
const INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of bytes copied per agent and interval, enough for hundreds of lines. If an agent
/// writes more, only its newest lines are copied.
const MAX_AGENT_LEN: usize = 64 << 10;
/// Maximum number of bytes copied per interval for all agents together. Logs share the send queue
/// with calls to agents, and must not crowd them out.
const MAX_LEN: usize = 4 << 20;
/// Once in this many intervals, we check whether logs without new lines have a new keeper. We don't
/// check every time, because for 10,000 agents that blocks the event loop for some milliseconds.
const REVIEW_INTERVALS: u32 = 5;
/// Intervals between two searches for logs of removed agents: an hour.
const CLEANUP_INTERVALS: u32 = 3_600;

/// Sender of replicated log lines.
#[derive(Debug)]
struct LogCopier {
    host: Host,
    rpc: NodeRpc,
    /// Progress of the copy of each agent's log.
    copied: BTreeMap<Name, CopyProgress>,
}

#[derive(Debug)]
struct CopyProgress {
    keeper: NodeId,
    /// Sequence number and repeat count of the last line that was sent to the keeper. The count is
    /// needed because a repeated line is not appended again, only counted.
    last_line: (u64, u32),
}

/// Starts the copying of logs.
pub(crate) fn start(base: &Base, rpc: NodeRpc) {
    base.supervise_with("log copies", rpc, run);
}

/// Replicates new log lines, and deletes logs of removed agents, until the node stops.
async fn run(base: Base, rpc: NodeRpc) {
    let mut copier = LogCopier { host: base.host.clone(), rpc, copied: BTreeMap::new() };
    let Base { requests, inputs, .. } = base;
    let mut ticks = Ticks::new(INTERVAL, &inputs);

    loop {
        for interval in 0..CLEANUP_INTERVALS {
            if !ticks.next().await {
                return;
            }
            let include_idle = interval.is_multiple_of(REVIEW_INTERVALS);
            copier.copy(&requests, include_idle).await;
        }

        let Ok(agents) = requests.read(agent_names).await else {
            return;
        };
        let Ok(now) = requests.read(Node::trusted_time).await else {
            return;
        };
        copier.delete_orphaned_logs(agents, now).await;
    }
}

fn agent_names(node: &Node) -> BTreeSet<Name> {
    node.agents().into_iter().map(|agent| agent.id).collect()
}

/// Pairs each agent with the keeper of its log; agents without a keeper are left out.
fn find_keepers(node: &Node, agents: Vec<Name>) -> Vec<(Name, NodeId)> {
    let mut keepers = Vec::new();
    for name in agents {
        if let Some(keeper) = node.log_keeper(&name) {
            keepers.push((name, keeper));
        }
    }
    keepers
}

impl LogCopier {
    /// Sends each agent's new lines to its keeper. With `include_idle`, agents without new lines
    /// are handled too, in case their keeper has changed.
    async fn copy(&mut self, requests: &RequestQueue, include_idle: bool) {
        let mut agents = self.host.logs().agents();
        let fair_share = MAX_LEN / agents.len().max(1);
        let max_len = fair_share.min(MAX_AGENT_LEN);

        if !include_idle {
            agents.retain(|name| self.has_new_lines(name));
        }
        if agents.is_empty() {
            return;
        }

        // The read fails only while the node stops.
        let Ok(keepers) = requests.read(move |node| find_keepers(node, agents)).await else {
            return;
        };

        for (name, keeper) in keepers {
            let last_sent = match self.copied.get(&name) {
                Some(progress) if progress.keeper == keeper => progress.last_line,
                // A new keeper first gets all lines that are in memory.
                _ => (0, 0),
            };
            let lines = self.host.logs().after(&name, last_sent);
            let Some(newest) = lines.last() else { continue };

            // Advance only on success, so that otherwise the same lines are sent again next time.
            let last_line = (newest.seq, newest.times);
            if self.rpc.copy_logs(keeper, &name, lines, max_len) {
                self.copied.insert(name, CopyProgress { keeper, last_line });
            }
        }
    }

    fn has_new_lines(&self, name: &Name) -> bool {
        match self.copied.get(name) {
            Some(progress) => !self.host.logs().after(name, progress.last_line).is_empty(),
            None => true,
        }
    }

    /// Deletes the logs of removed agents, a day after their last line. `agents` are those that
    /// still exist.
    async fn delete_orphaned_logs(&mut self, agents: BTreeSet<Name>, now: covey_types::Wall) {
        self.copied.retain(|name, _| agents.contains(name));

        let host = self.host.clone();
        let _join_result = spawn_blocking(move || host.logs().forget(&agents, now)).await;
    }
}
