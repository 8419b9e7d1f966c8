//! Task that reports the traffic of this gateway to all members.
//!
//! Requests enter the cluster at any node, so the load of an agent is the sum of all reports. For
//! each agent, one member is the *recorder*, which also adds the traffic to its history. A lost
//! report is sent again only to a recorder, because its history would otherwise have a gap.

use std::{
    collections::{BTreeMap, VecDeque},
    mem,
};

use covey_node_logic::Node;
use covey_os::{clock, timer::Alarm};
use covey_types::{Name, NodeId};
use futures::future::join_all;

use super::{Gateway, ModelTraffic};
use crate::{
    base::{Base, ticks::next_second},
    observe::traffic::{TrafficEntry, TrafficReport, TrafficTable},
};

/// Report on its way to one member.
struct ReportDelivery {
    to: NodeId,
    report: TrafficReport,
}

/// Reports the traffic of each second that had any, until the node stops.
pub(super) async fn send_reports(base: Base, gateway: Gateway, table: TrafficTable) {
    let mut model_usage = gateway.models.read(|hook| hook.traffic());
    let mut alarm = Alarm::default();
    let mut had_connections = false;
    let mut pending = VecDeque::new();

    while !base.inputs.is_closed() {
        // Report at the start of each second. Metrics are sampled in the middle of a second, so
        // each sample then sees exactly one new report.
        let offset_into_second = 0;
        next_second(&mut alarm, offset_into_second).await;
        let entries = gateway.take_traffic(&mut model_usage);
        // Stay quiet while idle. After the last connection has closed, one more report is needed to
        // tell the members that the count is zero.
        if entries.is_empty() && !had_connections && pending.is_empty() {
            continue;
        }
        had_connections = entries.values().any(|entry| entry.connections > 0);

        let lookup = base
            .requests
            .read(move |node| (attribute_to_instances(node, entries), online_members(node)));
        let Ok((mut agents, members)) = lookup.await else {
            return;
        };
        for (agent, entry) in &mut agents {
            gateway.assign_recorder(agent, entry, &members);
        }

        let report = TrafficReport { agents, id: clock::wall_micros() };
        pending.extend(
            members
                .iter()
                .map(|to| ReportDelivery { to: *to, report: report.clone() }),
        );

        let attempts = mem::take(&mut pending)
            .into_iter()
            .map(|delivery| delivery.attempt(&gateway, &table, &members));
        let to_repeat = join_all(attempts).await.into_iter().flatten();
        pending.extend(to_repeat);

        // The oldest deliveries are given up first.
        let excess = pending.len().saturating_sub(TrafficReport::MAX_PENDING);
        pending.drain(..excess);
    }
}

impl ReportDelivery {
    /// Sends the report, and returns this delivery if it must be repeated.
    async fn attempt(
        self,
        gateway: &Gateway,
        table: &TrafficTable,
        members: &[NodeId],
    ) -> Option<Self> {
        // If the member has gone down, this node records the traffic in its place.
        if !members.contains(&self.to) {
            table.record_for(self.to, &self.report);
            return None;
        }

        let is_lost = gateway.rpc.query(self.to, &self.report).await.is_none();
        let is_recorder = self
            .report
            .agents
            .iter()
            .any(|(_, entry)| entry.recorder == Some(self.to));
        if is_lost && is_recorder { Some(self) } else { None }
    }
}

impl Gateway {
    /// Selects the recorder of an entry: the agent's node, or else the member with the lowest id.
    fn assign_recorder(&self, agent: &Name, entry: &mut TrafficEntry, members: &[NodeId]) {
        let host = self
            .rpc
            .routes()
            .get(agent)
            .map(|route| route.node)
            .filter(|node| members.contains(node));
        entry.is_unavailable = host.is_none();

        // Members refuse the reports of an observer, so nobody records them.
        let recorder = host.or_else(|| members.iter().copied().min());
        entry.recorder = if self.rpc.may_call() { recorder } else { None };
    }

    /// Returns the traffic since the last call. The usage of models is a running total, so
    /// `model_usage` keeps the totals from one call to the next.
    fn take_traffic(
        &self,
        model_usage: &mut BTreeMap<Name, ModelTraffic>,
    ) -> BTreeMap<Name, TrafficEntry> {
        let mut entries = self.meters.take();
        for (agent, count) in self.connections.in_flight() {
            entries.entry(agent).or_default().connections = count.try_into().unwrap_or(u32::MAX);
        }

        for (agent, usage) in self.models.read(|hook| hook.traffic()) {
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
}

/// Drops the entries of unknown agents. Requests to a service that reached no particular replica
/// count for the first replica.
fn attribute_to_instances(
    node: &Node,
    entries: BTreeMap<Name, TrafficEntry>,
) -> Vec<(Name, TrafficEntry)> {
    let mut resolved = Vec::new();
    for (name, entry) in entries {
        let Some(spec) = node.spec(&name) else { continue };

        let is_replica = spec.name != name;
        if is_replica {
            resolved.push((name, entry));
        } else if let Some(first_instance) = spec.instances().next() {
            resolved.push((first_instance, entry));
        }
    }

    resolved
}

/// Returns this node and the members that are up.
fn online_members(node: &Node) -> Vec<NodeId> {
    node.members()
        .filter(|(id, _, state)| *id == node.id() || state.is_present())
        .map(|(id, ..)| id)
        .collect()
}
