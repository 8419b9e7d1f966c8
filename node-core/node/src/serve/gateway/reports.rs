//! Task that reports the traffic of this gateway to all members.

use std::{collections::BTreeMap, time::Duration};

use covey_core::Node;
use covey_types::{Name, NodeId};
use tokio::time::{MissedTickBehavior, interval};

use super::Gateway;
use crate::{
    base::Base,
    observe::traffic::{TrafficEntry, TrafficReport},
    serve::models::ModelUsage,
};

/// Interval between two reports, equal to the interval of metrics.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// Reports the traffic of each second that had any, until the node stops.
pub(super) async fn send_reports(base: Base, gateway: Gateway) {
    // A coalesced timer would drift against the metrics, and leave seconds without a report.
    let mut ticks = interval(REPORT_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut model_usage = gateway.model_usage();
    let mut had_connections = false;
    while !base.inputs.is_closed() {
        ticks.tick().await;
        let entries = gateway.take_traffic(&mut model_usage);
        // The first report without connections tells the members that all are closed.
        if entries.is_empty() && !had_connections {
            continue;
        }
        had_connections = entries.values().any(|entry| entry.connections > 0);
        let resolve = move |node: &Node| (of_instances(node, entries), present_members(node));
        let Ok((mut agents, members)) = base.requests.read(resolve).await else { return };
        for (agent, entry) in &mut agents {
            if gateway.rpc.routes().get(agent).is_none() {
                entry.recorder = members.iter().copied().min();
            }
        }
        gateway.rpc.query_all(&members, &TrafficReport { agents }).await;
    }
}

impl Gateway {
    /// Returns the traffic since the last call, which left its usage of models in `model_usage`.
    fn take_traffic(
        &self,
        model_usage: &mut BTreeMap<Name, ModelUsage>,
    ) -> BTreeMap<Name, TrafficEntry> {
        let mut entries = self.meters.take();
        for (agent, count) in self.connections.in_flight() {
            entries.entry(agent).or_default().connections = count.try_into().unwrap_or(u32::MAX);
        }
        for (agent, usage) in self.model_usage() {
            let before = model_usage.insert(agent.clone(), usage).unwrap_or_default();
            let tokens = usage.output_tokens.saturating_sub(before.output_tokens);
            if tokens > 0 || usage.in_flight > 0 {
                let entry = entries.entry(agent).or_default();
                entry.counts.tokens = tokens;
                entry.counts.tokens_ms = usage.output_ms.saturating_sub(before.output_ms);
                entry.connections = entry.connections.saturating_add(usage.in_flight);
            }
        }
        entries
    }

    /// Returns the usage of each model server by the programs on this node.
    fn model_usage(&self) -> BTreeMap<Name, ModelUsage> {
        let mut servers = BTreeMap::<Name, ModelUsage>::new();
        for (user, usage) in self.models.report().uses {
            servers.entry(user.agent).or_default().add(&usage);
        }
        servers
    }
}

/// Drops the entries of unknown agents. Requests to a service that reached no particular replica
/// count for the first replica.
fn of_instances(node: &Node, entries: BTreeMap<Name, TrafficEntry>) -> Vec<(Name, TrafficEntry)> {
    let resolve = |(name, entry): (Name, TrafficEntry)| {
        let spec = node.spec(&name)?;
        let instance = if spec.name == name { spec.instances().next()? } else { name };
        Some((instance, entry))
    };
    entries.into_iter().filter_map(resolve).collect()
}

/// Returns this node and the members that are up.
fn present_members(node: &Node) -> Vec<NodeId> {
    let present = node.members().filter(|(id, _, state)| *id == node.id() || state.is_present());
    present.map(|(id, ..)| id).collect()
}
