//! Metrics of the traffic that the gateways count.
//!
//! Requests are counted where they enter the cluster, but belong in the metrics of the agent that
//! they are meant for. Once a second, the collection task moves them from the traffic table into
//! its samples.

use std::{collections::BTreeMap, time::Instant};

use covey_cluster_logic::settings::Names;
use covey_node_logic::metrics::{AlertReading, Metric, MetricSource, Sample};
use covey_types::{
    Name,
    agent::AgentKind,
    alert::{AlertRule, Subject},
};

use super::{
    gather::{CollectedMetrics, to_f32},
    prometheus::{PrometheusText, float},
};
use crate::observe::traffic::{AgentLoad, TrafficCounts, TrafficTable};

/// Metric and Prometheus label of each class of responses.
const CLASSES: [(Metric, &str); 4] = [
    (Metric::AgentSuccesses, "2xx"),
    (Metric::AgentRedirects, "3xx"),
    (Metric::AgentClientErrors, "4xx"),
    (Metric::AgentServerErrors, "5xx"),
];

/// Adds the traffic of local agents to their samples. This node may also have to record requests
/// for an agent that does not run here, for example because it runs nowhere; such an agent gets a
/// new sample.
pub(super) fn add_traffic(
    collected: &mut CollectedMetrics,
    table: &TrafficTable,
    excluded: &Names,
) {
    let mut loads = table.loads(Instant::now());
    let mut unrecorded = table.take_unrecorded();
    let CollectedMetrics { samples, vitals, agents, .. } = collected;

    // `samples` begins with one sample for each of `agents`, in the same order.
    for (sample, agent) in samples.iter_mut().zip(agents) {
        let load = loads.remove(&agent.name).unwrap_or_default();
        let traffic = unrecorded.remove(&agent.name).unwrap_or_default();
        add_values(&mut sample.values, agent.kind, &traffic.counts, load.connections);
        vitals.readings.extend(error_reading(&agent.name, &load));

        if !traffic.latency.is_empty() {
            sample.latency.get_or_insert_default().merge(&traffic.latency);
            agent.latency.get_or_insert_default().merge(&traffic.latency);
        }
    }

    // The remaining agents do not run here. An *adopted* agent runs nowhere, and this node records
    // its failed requests, so it must also raise the alert about them.
    for (agent, load) in &loads {
        if load.is_adopted && load.minute.errors() > 0 && !excluded.has(agent) {
            vitals.readings.extend(error_reading(agent, load));

            // An empty entry makes the loop below add a sample even in a second without requests.
            unrecorded.entry(agent.clone()).or_default();
        }
    }

    for (agent, traffic) in unrecorded {
        if excluded.has(&agent) {
            continue;
        }

        // There is no local instance to tell us the agent's kind, so infer it from the traffic.
        let kind = if traffic.counts.tokens > 0 {
            AgentKind::Model
        } else {
            AgentKind::Web
        };
        let connections = loads.get(&agent).map_or(0, |load| load.connections);
        let mut values = Vec::new();
        add_values(&mut values, kind, &traffic.counts, connections);

        let latency = Some(traffic.latency);
        samples.push(Sample { source: MetricSource::Agent(agent), values, latency });
    }
}

/// Adds the traffic metrics that make sense for this kind of agent. Failed HTTP requests are added
/// to `AgentErrors`, which may already count failed messages.
fn add_values(
    values: &mut Vec<(Metric, f32)>,
    kind: AgentKind,
    counts: &TrafficCounts,
    connections: u32,
) {
    if kind.serves_requests() {
        values.push((Metric::AgentRequests, to_f32(counts.requests())));
        for ((metric, _), count) in CLASSES.into_iter().zip(counts.responses) {
            values.push((metric, to_f32(count)));
        }

        let errors = to_f32(counts.errors());
        match values.iter_mut().find(|(metric, _)| *metric == Metric::AgentErrors) {
            Some((_, failed_messages)) => *failed_messages += errors,
            None => values.push((Metric::AgentErrors, errors)),
        }
    }

    if kind.has_connections() {
        values.push((Metric::AgentConnections, to_f32(connections.into())));
    }

    if kind == AgentKind::Model {
        values.push((Metric::AgentTokens, to_f32(counts.tokens)));
    }
}

/// Returns the input for the alert on errors: the percentage of requests that failed in the last
/// minute. Returns `None` if there were too few requests to judge.
fn error_reading(agent: &Name, load: &AgentLoad) -> Option<AlertReading> {
    let requests = load.minute.requests();
    if requests < AlertRule::MIN_CALLS {
        return None;
    }

    let percent = to_f32(load.minute.errors()) / to_f32(requests) * 100.0;
    Some(AlertReading {
        rule: AlertRule::Errors,
        subject: Subject::Agent(agent.clone()),
        value: Some(percent),
    })
}

/// Formats the counts of the requests that entered by this node, for Prometheus.
pub(super) fn prometheus_counters(totals: &BTreeMap<Name, TrafficCounts>) -> String {
    const NAME: &str = "covey_gateway_responses_total";

    let mut text = PrometheusText::default();
    if !totals.is_empty() {
        text.head(NAME, "Responses to requests that entered the cluster by this node.", "counter");
    }
    for (agent, counts) in totals {
        for ((_, class), count) in CLASSES.into_iter().zip(counts.responses) {
            text.line(NAME, &[("agent", agent.as_str()), ("class", class)], float(count));
        }
    }

    text.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agent_gets_only_the_metrics_of_its_kind() {
        let counts = TrafficCounts { responses: [3, 0, 0, 1], ..TrafficCounts::default() };
        let values = |kind, mut values| {
            add_values(&mut values, kind, &counts, 2);
            values
        };

        assert_eq!(values(AgentKind::Program, Vec::new()), []);
        assert_eq!(values(AgentKind::Tcp, Vec::new()), [(Metric::AgentConnections, 2.0)]);
        let web = values(AgentKind::Web, vec![(Metric::AgentErrors, 2.0)]);
        assert_eq!(web[..2], [(Metric::AgentErrors, 3.0), (Metric::AgentRequests, 4.0)]);
    }

    #[test]
    fn share_of_errors_needs_ten_requests() {
        let agent = Name::new("photos").unwrap();
        let percent = |responses| {
            let mut load = AgentLoad::default();
            load.minute.responses = responses;
            error_reading(&agent, &load).and_then(|reading| reading.value)
        };

        assert_eq!(percent([0, 0, 0, 9]), None);
        assert_eq!(percent([10, 0, 5, 5]), Some(25.0));
    }
}
