//! Keeps the known models current.

use std::{collections::BTreeMap, future::ready, time::Duration};

use covey_core::{Node, records::SharedValue};
use covey_types::{Name, NodeId};
use serde::{Deserialize, Serialize};

use super::{ModelReport, Models, servers::LocalServers};
use crate::{
    base::{Base, ticks::Ticks},
    rpc::{NodeRpc, PeerQuery},
};

/// Interval between two reports of a member: the choice of a server depends on the requests in flight.
const INTERVAL: Duration = Duration::from_secs(1);
/// Number of reports between two looks at the servers of the agents on this node.
const REPORTS_PER_PROBE: usize = 3;
/// Members that are asked for a report at a time. In a larger cluster, members take turns.
const MAX_POLLED_MEMBERS: usize = 32;

/// Query for the models of a node's servers, and for its requests to all servers.
#[derive(Debug, Serialize, Deserialize)]
struct ModelsQuery;

impl PeerQuery for ModelsQuery {
    const NAME: &'static str = "models";
    /// A silent member delays the reports of the others for this long.
    const TIMEOUT: Duration = Duration::from_millis(500);
    type Response = ModelReport;
}

/// Starts the search for models, and answers the queries of members.
pub(crate) fn start(base: &Base, rpc: NodeRpc) -> Models {
    let models = Models::default();
    let queried = models.clone();
    rpc.register(move |_, ModelsQuery| ready(Some(queried.report())));
    let followed = models.clone();
    base.supervise("models", move |base| follow(base, followed.clone(), rpc.clone()));
    models
}

/// Asks the servers on this node for their models, and exchanges reports while the cluster has a model
/// server, until the node stops.
async fn follow(base: Base, models: Models, rpc: NodeRpc) {
    let Base { host, requests, inputs, .. } = base;
    let mut servers = LocalServers::default();
    let mut turn = 0_usize;
    let mut is_shared = false;
    let mut ticks = Ticks::new(INTERVAL, &inputs);
    while ticks.next().await {
        if turn.is_multiple_of(REPORTS_PER_PROBE) {
            let Ok(budgets) = requests.read(budgets_of_servers).await else { return };
            is_shared = !budgets.is_empty();
            let limited = budgets.into_iter().filter_map(|(agent, tokens)| Some((agent, tokens?)));
            models.set_budgets(limited.collect());
            models.set_local(servers.look(&host).await);
        }
        if is_shared {
            exchange(&models, &rpc, turn).await;
        }
        turn = turn.wrapping_add(1);
    }
}

/// Returns all agents of the cluster that serve models, with their budgets in tokens per day.
fn budgets_of_servers(node: &Node) -> BTreeMap<Name, Option<u64>> {
    let mut budgets = BTreeMap::new();
    for (_, value) in node.shared().iter() {
        let SharedValue::Spec(spec) = value else { continue };
        if spec.serves_models() {
            budgets.extend(spec.instances().map(|name| (name, spec.limits.tokens_per_day)));
        }
    }
    budgets
}

/// Requests the reports of some members.
async fn exchange(models: &Models, rpc: &NodeRpc, turn: usize) {
    let peers = rpc.peers();
    let first = turn.wrapping_mul(MAX_POLLED_MEMBERS).checked_rem(peers.len()).unwrap_or_default();
    let asked: Vec<NodeId> = peers
        .iter()
        .copied()
        .cycle()
        .skip(first)
        .take(MAX_POLLED_MEMBERS.min(peers.len()))
        .collect();
    for (peer, report) in rpc.query_all(&asked, &ModelsQuery).await {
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
        crate::rpc::check_corpus::<ModelsQuery>();
    }
}
