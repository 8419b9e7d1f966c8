//! Task that keeps the table of models up to date.
//!
//! The task probes the model servers on this node, and polls the other members for their reports.
//! Requests to models are then routed from the table, without waiting for another node.

use std::{collections::BTreeMap, future::ready, path::PathBuf, time::Duration};

use covey_node::{
    NodeHandle,
    base::{Base, ticks::Ticks},
    rpc::{NodeRpc, PeerQuery},
    settings::NodeSettings,
};
use covey_node_logic::Node;
use covey_types::{Name, NodeId, certificate::Role};
use serde::{Deserialize, Serialize};

use super::{
    ModelReport, Models, candidates::Computer, keys::follow_keys, local_names::LocalNames,
    servers::LocalServers,
};

/// Interval between two reports of a member. It is short, because the choice of a server depends on
/// the requests in flight.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// Number of reports between two probes of the model servers on this node.
const REPORTS_PER_PROBE: usize = 3;
/// Maximum number of members that are polled in one round. In a larger cluster, the rounds rotate
/// through the members.
const MAX_POLLED_MEMBERS: usize = 32;

/// Query for a member's `ModelReport`.
#[derive(Debug, Serialize, Deserialize)]
struct ModelsQuery;

impl PeerQuery for ModelsQuery {
    const NAME: &'static str = "models";
    const ROLE: Role = Role::Observer;
    /// Short, because a silent member delays the reports of the others for this long.
    const TIMEOUT: Duration = Duration::from_millis(500);
    type Response = ModelReport;
}

/// Starts the search for models, and answers the queries of members.
pub(crate) fn start(base: &Base, node: &NodeHandle) -> Models {
    let rpc = node.rpc().clone();
    let settings = node.settings().clone();

    let path = node.data_dir().join("models.json");
    let models = Models::default();
    models.table.lock().routing.local_names = LocalNames::read(&path);

    let query_models = models.clone();
    rpc.register(move |_, ModelsQuery| ready(Some(query_models.report())));

    let task_models = models.clone();
    base.supervise("models", move |base| {
        follow(base, task_models.clone(), rpc.clone(), settings.clone(), path.clone())
    });
    let slot = node.gateway().models().clone();
    base.supervise_with("keys for models", (models.keys.clone(), slot), follow_keys);

    models
}

/// Asks the servers on this node for their models until the node stops. Also polls the members for
/// their reports, as long as the cluster has a model server.
async fn follow(base: Base, models: Models, rpc: NodeRpc, settings: NodeSettings, path: PathBuf) {
    let Base { host, requests, inputs, .. } = base;
    let mut servers = LocalServers::default();
    let mut round = 0_usize;
    let mut has_servers = false;
    let mut last_names = models.table.lock().routing.local_names.clone();

    let mut ticks = Ticks::new(REPORT_INTERVAL, &inputs);
    while ticks.next().await {
        models.table.lock().routing.settings = settings.values();

        if round.is_multiple_of(REPORTS_PER_PROBE) {
            let Ok(budgets) = requests.read(budgets_of_servers).await else {
                return;
            };
            has_servers = !budgets.is_empty();
            if has_servers {
                let Ok((own_node, computers)) = requests.read(read_computers).await else {
                    return;
                };
                let mut table = models.table.lock();
                table.routing.own_node = Some(own_node);
                table.routing.computers = computers;
            }

            let limits = budgets
                .iter()
                .filter_map(|(agent, budget)| budget.map(|tokens| (agent.clone(), tokens)))
                .collect();
            models.set_budgets(limits);
            models.set_local(servers.probe(&host).await);

            // A write that failed is repeated, even if the names are unchanged.
            let names = models.note_servers(|agent| budgets.contains_key(agent));
            if names != last_names || models.save_error().is_some() {
                models.save_names(&names, path.clone()).await;
                last_names = names;
            }
        }

        if has_servers {
            poll_members(&models, &rpc, round).await;
        }
        round = round.wrapping_add(1);
    }
}

/// Returns all agents of the cluster that serve models, each with its budget in tokens per day, or
/// `None` if it has no limit.
fn budgets_of_servers(node: &Node) -> BTreeMap<Name, Option<u64>> {
    let mut budgets = BTreeMap::new();
    for spec in node.specs() {
        if spec.serves_models() {
            budgets.extend(spec.instances().map(|name| (name, spec.limits.tokens_per_day)));
        }
    }
    budgets
}

/// Returns the id of this node, and all members with their video memory.
fn read_computers(node: &Node) -> (NodeId, BTreeMap<NodeId, Computer>) {
    let mut computers = BTreeMap::new();
    for member in node.nodes() {
        let mut computer = Computer { name: member.name, ..Computer::default() };
        for gpu in &member.gpus {
            if let Some(total_mib) = gpu.memory_mib
                && let Some(used_mib) = gpu.used_mib
            {
                computer.video_mib += u64::from(total_mib);
                computer.video_used_mib += u64::from(used_mib);
            }
        }
        computers.insert(member.id, computer);
    }

    (node.id(), computers)
}

/// Requests the reports of up to `MAX_POLLED_MEMBERS` members. Each round continues where the
/// previous round ended.
async fn poll_members(models: &Models, rpc: &NodeRpc, round: usize) {
    let peers = rpc.peers();
    let offset = round
        .wrapping_mul(MAX_POLLED_MEMBERS)
        .checked_rem(peers.len())
        .unwrap_or_default();
    let polled_peers: Vec<NodeId> = peers
        .iter()
        .copied()
        .cycle()
        .skip(offset)
        .take(MAX_POLLED_MEMBERS.min(peers.len()))
        .collect();

    for (peer, report) in rpc.query_all(&polled_peers, &ModelsQuery).await {
        if let Some(report) = report {
            models.set_report(peer, report);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn models_query_keeps_its_encoding() {
        covey_harness::corpus::check_query::<ModelsQuery>();
    }
}
