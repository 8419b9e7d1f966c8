//! Keeps the known models current.

use std::{collections::BTreeMap, time::Duration};

use covey_core::{Input, Node, records::SharedValue};
use covey_types::{Name, NodeId};
use futures::future::join_all;
use tokio::sync::mpsc;

use super::{ModelReport, Models, servers::LocalServers};
use crate::{
    base::{requests::RequestQueue, ticks::Ticks},
    driver::NodeParts,
    observe::monitor::{MetricAnswer, MetricQuestion, decode, encode},
    rpc::NodeRpc,
};

/// Interval between two reports of a member: the choice of a server depends on the requests in flight.
const INTERVAL: Duration = Duration::from_secs(1);
/// Time limit for a report: a silent member delays the others only so long.
const TIMEOUT: Duration = Duration::from_millis(500);
/// Number of reports between two looks at the servers of the agents on this node.
const LOOK_TURN: usize = 3;
/// Members that are asked for a report at a time. In a larger cluster, members take turns.
const ASKED: usize = 32;

/// Asks the servers on this node for their models, and exchanges reports while the cluster has a model
/// server, until the node stops.
pub(crate) async fn follow(parts: NodeParts, requests: RequestQueue, inputs: mpsc::Sender<Input>) {
    let models = parts.monitor.models().clone();
    let (mut servers, mut turn, mut is_shared) = (LocalServers::default(), 0_usize, false);
    let mut ticks = Ticks::new(INTERVAL, &inputs);
    while ticks.next().await {
        if turn.is_multiple_of(LOOK_TURN) {
            let Ok(budgets) = requests.read(budgets_of_servers).await else { return };
            is_shared = !budgets.is_empty();
            let limited = budgets.into_iter().filter_map(|(agent, tokens)| Some((agent, tokens?)));
            models.set_budgets(limited.collect());
            models.set_local(servers.look(&parts.host).await);
        }
        if is_shared {
            exchange(&models, &parts.rpc, turn).await;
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
    let Some(question) = encode(&MetricQuestion::Models) else { return };
    let peers = rpc.peers();
    let first = turn.wrapping_mul(ASKED).checked_rem(peers.len()).unwrap_or_default();
    let asked = peers.iter().cycle().skip(first).take(ASKED.min(peers.len()));
    let reports = join_all(asked.map(|peer| report_of(rpc, *peer, &question))).await;
    for (peer, report) in reports.into_iter().flatten() {
        models.set_report(peer, report);
    }
}

async fn report_of(rpc: &NodeRpc, peer: NodeId, question: &[u8]) -> Option<(NodeId, ModelReport)> {
    let answer = rpc.question(peer, question, TIMEOUT).await?;
    let MetricAnswer::Models(report) = decode(&answer)? else { return None };
    Some((peer, report))
}
