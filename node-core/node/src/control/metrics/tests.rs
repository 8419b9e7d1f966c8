//! Figures of every range, compared with a calculation from the raw samples.

use std::cmp::Reverse;

use covey_node_logic::metrics::{Histogram, Metric, MetricRecord, MetricSource, Sample};
use covey_types::{Name, NodeId, Wall};
use tempfile::TempDir;

use super::{HistoryRequest, SeriesSum, WorkloadKind, load, window};
use crate::observe::metrics::{
    MetricResponse, MetricStore, MetricsWindow, SeriesSources, replica_number,
};

const DAY: u32 = 86_400;
/// Present second, in the middle of a step of every range.
const NOW: u64 = 1_700_000_523;
const METRICS: [Metric; 4] =
    [Metric::AgentRequests, Metric::AgentServerErrors, Metric::AgentCpu, Metric::AgentLatencyP95];

/// One second of the agent, with a value for each of [`METRICS`].
#[derive(Clone, Copy)]
struct RawSecond {
    at: u64,
    values: [u16; 4],
}

struct MeasuringNode {
    id: NodeId,
    store: MetricStore,
    folder: TempDir,
}

#[test]
fn month_with_gaps_moves_and_restarts_has_the_same_figures_in_every_range() {
    let mut nodes = [1, 2, 3].map(MeasuringNode::new);
    let raw = generate_month(&mut nodes);
    let now = Wall(NOW * 1_000);

    let spans = [60, 900, 3_600, 6 * 3_600, DAY, 2 * DAY, 7 * DAY, 30 * DAY];
    let mut windows = Vec::from(spans.map(|span| window::until_now(now, Some(span), None)));
    let stepped = [(900, 30), (3_600, 300), (30 * DAY, DAY)];
    windows.extend(stepped.map(|(span, step)| window::until_now(now, Some(span), Some(step))));
    for (ago, span) in [(300, 600), (5_000, 20_000), (DAY, 3 * DAY), (20 * DAY, DAY)] {
        windows.push(window::ending(now, Wall(now.0 - u64::from(ago) * 1_000), Some(span)));
    }

    for window in windows {
        let window = window.unwrap();
        let inside: Vec<_> = raw
            .iter()
            .copied()
            .filter(|raw| window.span().contains(&raw.at))
            .collect();
        check_figures(&read_shop(&nodes, window), &inside, window);
    }
}

#[test]
fn replicas_add_up_and_share_one_percentile() {
    let nodes = [1, 2].map(MeasuringNode::new);
    for at in NOW - 40..NOW {
        nodes[0]
            .store
            .record(at, vec![sample("shop.1", [3, 0, 10, 1]), sample("shop.db", [9; 4])]);
    }
    nodes[1]
        .store
        .record(NOW - 5, vec![sample("shop.2", [5, 5, 40, 900])]);

    for span in [900, 30 * DAY] {
        let sum =
            read_shop(&nodes, window::until_now(Wall(NOW * 1_000), Some(span), None).unwrap());

        let [requests, _, cpu, latency] = METRICS.map(|metric| sum.view(metric).summary.unwrap());
        assert_eq!((requests.total, cpu.mean, latency.mean.round()), (Some(125.0), 11.0, 1.0));
        assert_eq!(cpu.peak.map(|peak| (peak.value, peak.is_of_one_replica)), Some((40.0, true)));
    }
}

#[test]
fn workloads_have_the_same_shares_in_every_range() {
    let node = MeasuringNode::new(1);
    // An agent works steadily, and a job of the same name for a tenth of the time.
    for second in 0..120 {
        let machine =
            Sample { source: MetricSource::Node, values: vec![(Metric::Cpu, 50.0)], latency: None };
        let job = Sample { source: MetricSource::Job(shop()), ..sample("shop", [0, 0, 200, 0]) };
        let mut samples = vec![machine, sample("shop", [0, 0, 6, 0])];
        samples.extend((second < 12).then_some(job));
        node.store.record(NOW - 120 + second, samples);
    }

    for span in [900, 3_600, 30 * DAY] {
        let window = window::until_now(Wall(NOW * 1_000), Some(span), None).unwrap();

        let workloads = load::workloads(window, &node.read(&load::load_request(window)));

        let shares: Vec<_> = workloads
            .iter()
            .map(|entry| (entry.kind, entry.cpu_percent))
            .collect();
        assert_eq!(shares, [(WorkloadKind::Job, Some(10.0)), (WorkloadKind::Agent, Some(3.0))]);
    }
}

#[test]
fn containers_beyond_the_largest_are_summed_up_and_counted() {
    let node = MeasuringNode::new(1);
    let of = |source, values: &[_]| Sample { source, values: values.into(), latency: None };
    for second in 0..20 {
        let mut samples =
            vec![of(MetricSource::Node, &[(Metric::Cpu, 50.0), (Metric::Memory, 1e6)])];
        for size in 1..=36_u8 {
            let values = [(Metric::AgentCpu, size.into()), (Metric::AgentMemory, size.into())];
            samples.push(of(MetricSource::Container(format!("app{size}")), &values));
        }
        samples.push(of(
            MetricSource::Stack("\u{1b}[2J".to_owned()),
            &[(Metric::AgentCpu, 99.0), (Metric::AgentMemory, 99.0)],
        ));
        node.store.record(NOW - 20 + second, samples);
    }
    let window = window::until_now(Wall(NOW * 1_000), Some(900), None).unwrap();

    let workloads = load::workloads(window, &node.read(&load::load_request(window)));

    // The stack takes one of the 32 places, and is then dropped for its name.
    let (rest, named): (Vec<_>, Vec<_>) = workloads
        .iter()
        .partition(|workload| workload.kind == WorkloadKind::Rest);
    assert_eq!((named.len(), named[0].name.as_str()), (31, "app36"));
    assert_eq!((rest[0].name.as_str(), rest[0].cpu_percent), ("5 more", Some(7.5)));
    assert_eq!(rest[0].memory.iter().flatten().next(), Some(&15.0));
}

/// Runs the agent for short stays on random nodes, and returns the seconds that must have survived.
/// The gaps shrink towards the present, so that every range has many stays.
fn generate_month(nodes: &mut [MeasuringNode; 3]) -> Vec<RawSecond> {
    let mut bytes = blake3::Hasher::new().finalize_xof();
    let mut random = |bound: u16| {
        let mut pair = [0; 2];
        bytes.fill(&mut pair);
        u16::from_le_bytes(pair) % bound
    };

    let mut raw = Vec::new();
    let mut at = NOW - u64::from(31 * DAY);
    while at < NOW {
        // The agent moves twice, without a pause.
        let first = usize::from(random(3));
        for index in first..first + 3 {
            let node = &mut nodes[index % 3];
            let stay = at..NOW.min(at + 16 + u64::from(random(15)));
            for at in stay.clone() {
                let values = [random(5_000), random(40), random(60_000), 1 + random(2_000)];
                node.store.record(at, vec![sample("shop", values)]);
                raw.push(RawSecond { at, values });
            }
            at = stay.end;

            match random(8) {
                0 => node.store.close(),
                // A power cut loses the open slice.
                1 if at < NOW => {
                    raw.truncate(raw.partition_point(|raw| raw.at / 10 < (at - 1) / 10));
                }
                _ => continue,
            }
            node.store = MetricStore::new(node.id, 2, node.folder.path().to_owned());
        }
        at += 31 + ((NOW - at) / 10).min(u64::from(random(30_000)));
    }
    raw
}

fn check_figures(sum: &SeriesSum, raw: &[RawSecond], window: MetricsWindow) {
    let seconds = f64::from(u32::try_from(raw.len()).unwrap());
    for (column, metric) in METRICS.into_iter().enumerate().take(3) {
        let total: f64 = raw.iter().map(|raw| f64::from(raw.values[column])).sum();
        let highest = raw
            .iter()
            .max_by_key(|raw| (raw.values[column], Reverse(raw.at)))
            .unwrap();
        let peak = (f32::from(highest.values[column]), Wall(highest.at * 1_000));

        let summary = sum.view(metric).summary.unwrap();

        assert_eq!(summary.total, (metric != Metric::AgentCpu).then_some(total), "{window:?}");
        assert_eq!(summary.peak.map(|peak| (peak.value, peak.at)), Some(peak), "{window:?}");
        assert!((f64::from(summary.mean) * seconds / total - 1.0).abs() < 1e-6, "{window:?}");
    }

    let mut times: Vec<u16> = raw.iter().map(|raw| raw.values[3]).collect();
    times.sort_unstable();
    let exact = f32::from(times[(times.len() * 95).div_ceil(100) - 1]);
    let percentile = sum.view(Metric::AgentLatencyP95).summary.unwrap().mean;
    assert!((percentile / exact - 1.0).abs() < 0.008, "{window:?}");
}

fn read_shop(nodes: &[MeasuringNode], window: MetricsWindow) -> SeriesSum {
    let sources = SeriesSources::Agent(shop());
    let request = HistoryRequest { sources, window, metrics: METRICS.to_vec(), own: false };
    let records: Vec<_> = nodes.iter().flat_map(|node| node.read(&request)).collect();
    SeriesSum::new(window, &records, |source| replica_number(source, &shop()))
}

impl MeasuringNode {
    fn new(number: u8) -> Self {
        let id = NodeId([number; 32]);
        let folder = tempfile::tempdir().unwrap();
        Self { id, store: MetricStore::new(id, 2, folder.path().to_owned()), folder }
    }

    fn read(&self, request: &HistoryRequest) -> Vec<MetricRecord> {
        let response = self.store.read(&request.query(self.id, 0)).unwrap();
        let MetricResponse::Series { records, next: None } = response else {
            panic!("{response:?}")
        };
        records
    }
}

fn sample(agent: &str, [values @ .., latency_ms]: [u16; 4]) -> Sample {
    let mut latency = Histogram::default();
    latency.record(u64::from(latency_ms) * 1_000_000);
    Sample {
        source: MetricSource::Agent(agent.parse().unwrap()),
        values: METRICS.into_iter().zip(values.map(f32::from)).collect(),
        latency: Some(latency),
    }
}

fn shop() -> Name {
    Name::new("shop").unwrap()
}
