//! Replication of agents' logs: once a second, new lines go to one other member.
//!
//! After the loss of a node, the last lines of its agents can therefore still be read. Rendezvous
//! hashing selects the member per agent, among those that the agent's owner trusts.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_node_logic::Node;
use covey_runner::Host;
use covey_types::{Name, NodeId};
use tokio::task::spawn_blocking;

use crate::{
    base::{Base, requests::RequestQueue, ticks::Ticks},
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
/// Intervals between two reviews of the keepers of logs without new lines. A review takes the event
/// loop some milliseconds for 10,000 agents.
const REVIEW_INTERVALS: u32 = 5;
/// Intervals between two searches for logs of removed agents: an hour.
const CLEANUP_INTERVALS: u32 = 3_600;

/// Sender of replicated log lines.
#[derive(Debug)]
struct LogCopier {
    host: Host,
    rpc: NodeRpc,
    /// Keeper, and sequence number and repeat count (`times`) of the last copied line, per agent.
    copied: BTreeMap<Name, (NodeId, (u64, u32))>,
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
            copier.copy(&requests, interval.is_multiple_of(REVIEW_INTERVALS)).await;
        }
        let names = |node: &Node| node.agents().into_iter().map(|agent| agent.id).collect();
        let Ok(agents) = requests.read::<BTreeSet<Name>>(names).await else { return };
        let Ok(now) = requests.read(Node::trusted_time).await else { return };
        copier.delete_orphaned_logs(agents, now).await;
    }
}

impl LogCopier {
    /// Sends the new lines of each agent to the member that stores its replica. With `reviews_all`,
    /// the agents without new lines are checked for a new keeper, too.
    async fn copy(&mut self, requests: &RequestQueue, reviews_all: bool) {
        let is_due = |name: &Name| {
            let last = self.copied.get(name).map(|(_, last)| *last);
            reviews_all || last.is_none_or(|last| !self.host.logs().after(name, last).is_empty())
        };
        let agents = self.host.logs().agents();
        let max_len = MAX_AGENT_LEN.min(MAX_LEN / agents.len().max(1));
        let due_agents: Vec<Name> = agents.into_iter().filter(is_due).collect();
        if due_agents.is_empty() {
            return;
        }
        let keepers = move |node: &Node| {
            due_agents
                .into_iter()
                .filter_map(|name| Some((node.log_keeper(&name)?, name)))
                .collect()
        };
        // The read fails only while the node stops.
        let Ok(keepers) = requests.read::<Vec<(NodeId, Name)>>(keepers).await else { return };
        for (to, name) in keepers {
            // A new keeper first gets all lines that are in memory.
            let copied = self.copied.get(&name).filter(|(keeper, _)| *keeper == to);
            let last = copied.map(|(_, last)| *last).unwrap_or_default();
            let lines = self.host.logs().after(&name, last);
            let Some(last) = lines.last().map(|line| (line.seq, line.times)) else { continue };
            if self.rpc.copy_logs(to, &name, lines, max_len) {
                self.copied.insert(name, (to, last));
            }
        }
    }

    /// Deletes logs of agents outside `agents`, a day after their last line.
    async fn delete_orphaned_logs(&mut self, agents: BTreeSet<Name>, now: covey_types::Wall) {
        self.copied.retain(|name, _| agents.contains(name));
        let host = self.host.clone();
        let _join_result = spawn_blocking(move || host.logs().forget(&agents, now)).await;
    }
}
