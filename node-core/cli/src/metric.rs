//! Implements `covey metric` and `covey top`.

use std::time::Duration;

use covey_node::control::{
    ComputerLoad, ExportMetrics, GetLoad, GetMetrics, GetMetricsNow, GetMetricsToken, ListMetrics,
    ListNodes, MetricsNow, MetricsRead, SeriesView, WorkloadKind,
};
use covey_node_logic::metrics::{Metric, MetricUnit};
use covey_os::clock;
use covey_types::{
    Name, NodeId, Wall,
    alert::{MetricSubject, Subject},
};

use super::{
    CliResult,
    args::{MetricVerb, WindowArgs, export_format},
    client::Client,
    find_node, node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

pub(super) async fn run(client: &Client, out: &Out, verb: MetricVerb) -> CliResult<()> {
    match verb {
        MetricVerb::Ls => {
            let rows = client.request(&ListMetrics {}).await?;
            out.result(&rows, || {
                let row = |row: &covey_node::control::MetricRow| {
                    vec![
                        row.metric.name().into(),
                        row.unit.symbol().into(),
                        row.description.clone(),
                    ]
                };
                table(&["METRIC", "UNIT", "DESCRIPTION"], &rows.iter().map(row).collect::<Vec<_>>())
            });
        }
        MetricVerb::Get { node, agent, metrics, window } => {
            let subject = subject(client, node.as_deref(), agent).await?;
            let (span_s, step_s) = window_seconds(&window);
            let metrics = (!metrics.is_empty()).then_some(metrics);
            let response = client.request(&GetMetrics { subject, metrics, span_s, step_s }).await?;
            note_silent(out, &response.silent);
            out.result(&response, || {
                format!("{}\n\n{}", series_table(&response), summary_table(&response.series))
            });
        }
        MetricVerb::Token => {
            let access = client.request(&GetMetricsToken {}).await?;
            out.note(&format!("reads {}", access.url));
            out.result(&access, || access.token.clone());
        }
        MetricVerb::Load { span, ago } => {
            let until = ago.map(|ago| Wall(clock::wall().0.saturating_sub(text::millis(ago))));
            let request = GetLoad { node: None, span_s: span.map(seconds), until };
            let load = client.request(&request).await?;
            for computer in &load.computers {
                let Some(until) = computer.copy_until.map(text::format_time) else { continue };
                out.note(&format!(
                    "{} is offline: showing its history until {until}",
                    computer.name
                ));
            }
            out.result(&load, || {
                let rows: Vec<_> = load.computers.iter().flat_map(load_rows).collect();
                let disks: Vec<_> = load.computers.iter().flat_map(disk_rows).collect();
                let header = ["NODE", "WORKLOAD", ">MEAN CPU", ">PEAK MEMORY", "PEAK CPU"];
                let disks = table(&["NODE", "DISK", ">PEAK USED"], &disks);
                format!("{}\n\n{disks}", table(&header, &rows))
            });
        }
        MetricVerb::Export { format, agents, metrics, window } => {
            let (span_s, step_s) = window_seconds(&window);
            let subject_kind =
                Some(if agents { MetricSubject::Agent } else { MetricSubject::Node });
            let metrics = (!metrics.is_empty()).then_some(metrics);
            let format = export_format(format, out.json);
            let request = ExportMetrics { format, subject_kind, metrics, span_s, step_s };
            let export = client.request(&request).await?;
            note_silent(out, &export.silent);
            out.text(export.text.trim_end());
        }
    }
    Ok(())
}

/// Returns a row for a node, and one for each of its workloads. All CPU figures are shares of the
/// whole machine.
fn load_rows(computer: &ComputerLoad) -> Vec<Vec<String>> {
    let cpu = series_of(computer, Metric::Cpu);
    let has_history = computer.answered || computer.copy_until.is_some();
    let mut rows = vec![vec![
        computer.name.clone(),
        if has_history { "all" } else { "no response" }.to_owned(),
        format_value(Metric::Cpu, cpu.and_then(|cpu| Some(cpu.summary?.mean))),
        format_value(
            Metric::MemoryShare,
            series_of(computer, Metric::MemoryShare).and_then(peak_of),
        ),
        cpu.map(describe_peak).unwrap_or_default(),
    ]];

    rows.extend(computer.workloads.iter().map(|workload| {
        let kind = match workload.kind {
            WorkloadKind::Agent => "agent",
            WorkloadKind::Job => "job",
            WorkloadKind::Program => "program",
        };
        vec![
            computer.name.clone(),
            format!("{kind} {}", workload.name),
            format_value(Metric::Cpu, workload.cpu_percent),
            format_value(Metric::AgentMemory, workload.memory_bytes),
            String::new(),
        ]
    }));
    rows
}

/// Returns a row for each disk that a node or its agents use.
fn disk_rows(computer: &ComputerLoad) -> Vec<Vec<String>> {
    let own = series_of(computer, Metric::DiskShare).map(|used| ("Covey's folder", used));
    let others = computer.disks.iter().map(|disk| (disk.mount_point.as_str(), &disk.used));
    let row = |(disk, used): (&str, &SeriesView)| {
        vec![computer.name.clone(), disk.to_owned(), format_value(used.metric, peak_of(used))]
    };
    own.into_iter().chain(others).map(row).collect()
}

fn series_of(computer: &ComputerLoad, metric: Metric) -> Option<&SeriesView> {
    computer.series.iter().find(|series| series.metric == metric)
}

fn peak_of(series: &SeriesView) -> Option<f32> {
    Some(series.summary?.peak?.value)
}

fn describe_peak(series: &SeriesView) -> String {
    let Some(peak) = series.summary.and_then(|summary| summary.peak) else { return "-".to_owned() };
    let value = format_value(series.metric, Some(peak.value));
    let scope = if peak.is_of_one_replica { " (one replica)" } else { "" };
    format!("{value} at {}{scope}", text::format_time(peak.at))
}

/// Formats the figures of the whole range for each measured metric.
fn summary_table(series: &[SeriesView]) -> String {
    let row = |series: &SeriesView| {
        let summary = series.summary?;
        let unit = if series.metric.unit() == MetricUnit::BytesPerSecond { " B" } else { "" };
        Some(vec![
            series.metric.name().to_owned(),
            format_value(series.metric, Some(summary.mean)),
            summary.total.map_or_else(|| "-".to_owned(), |total| format!("{total:.0}{unit}")),
            describe_peak(series),
        ])
    };
    let rows: Vec<_> = series.iter().filter_map(row).collect();
    table(&["METRIC", ">OVERALL", ">TOTAL", "PEAK"], &rows)
}

/// Prints the number of members whose metrics are missing.
fn note_silent(out: &Out, silent: &[NodeId]) {
    if !silent.is_empty() {
        out.note(&format!("{} members did not answer", silent.len()));
    }
}

/// Prints the nodes and agents of the cluster, the busiest first.
pub(super) async fn top(client: &Client, out: &Out) -> CliResult<()> {
    let rows = client.request(&GetMetricsNow::default()).await?;
    let names = node::names_for(client, out).await?;
    out.result(&rows, || {
        let node_metrics = [
            Metric::Cpu,
            Metric::MemoryShare,
            Metric::DiskShare,
            Metric::NetworkIn,
            Metric::NetworkOut,
            Metric::Agents,
            Metric::Messages,
            Metric::Errors,
        ];
        // Many clusters have no GPU or no temperature sensor, and get no column for it.
        let sensor_metrics = [Metric::CpuTemperature, Metric::GpuLoad, Metric::GpuMemoryShare];
        let is_measured = |metric: &Metric| {
            rows.iter().flat_map(|row| &row.values).any(|value| value.metric == *metric)
        };
        let node_metrics: Vec<Metric> = node_metrics
            .into_iter()
            .chain(sensor_metrics.into_iter().filter(is_measured))
            .collect();
        let agent_metrics = [
            Metric::AgentCpu,
            Metric::AgentMemory,
            Metric::AgentRequests,
            Metric::AgentConnections,
            Metric::AgentMailbox,
            Metric::AgentMessages,
            Metric::AgentErrors,
            Metric::AgentRestarts,
        ];
        let node_table = top_table(&rows, &node_metrics, &names);
        format!("{node_table}\n\n{}", top_table(&rows, &agent_metrics, &names))
    });
    Ok(())
}

/// Formats a table of either the nodes or the agents in `rows`, depending on the subject of
/// `metrics`. The rows are sorted by the first metric, in descending order.
fn top_table(rows: &[MetricsNow], metrics: &[Metric], names: &NodeNameTable) -> String {
    let subject_kind = metrics.first().map(|metric| metric.subject_kind());
    let value = |row: &MetricsNow, metric: Metric| {
        row.values.iter().find(|sample| sample.metric == metric).map(|sample| sample.value)
    };
    let is_of_kind = |row: &&MetricsNow| {
        subject_kind
            == Some(if row.subject.node().is_some() {
                MetricSubject::Node
            } else {
                MetricSubject::Agent
            })
    };
    let mut rows: Vec<&MetricsNow> = rows.iter().filter(is_of_kind).collect();
    let load = |row: &MetricsNow| metrics.first().and_then(|first| value(row, *first));
    rows.sort_by(|a, b| load(b).unwrap_or(-1.0).total_cmp(&load(a).unwrap_or(-1.0)));
    let cells = |row: &&MetricsNow| {
        let agent = row.subject.agent().map(ToString::to_string);
        let name_cells = match agent {
            Some(agent) => vec![agent, names.of(row.node)],
            None => vec![names.of(row.node)],
        };
        let values = metrics.iter().map(|metric| format_value(*metric, value(row, *metric)));
        name_cells.into_iter().chain(values).collect::<Vec<String>>()
    };
    let titles: Vec<String> = metrics
        .iter()
        .map(|metric| format!(">{}", metric.name().trim_start_matches("agent_").to_uppercase()))
        .collect();
    let name_titles = if subject_kind == Some(MetricSubject::Agent) {
        vec!["AGENT", "NODE"]
    } else {
        vec!["NODE"]
    };
    let header: Vec<&str> =
        name_titles.into_iter().chain(titles.iter().map(String::as_str)).collect();
    table(&header, &rows.iter().map(cells).collect::<Vec<_>>())
}

fn series_table(response: &MetricsRead) -> String {
    let titles: Vec<String> =
        response.series.iter().map(|series| format!(">{}", series.metric.name())).collect();
    let header: Vec<&str> = ["TIME"].into_iter().chain(titles.iter().map(String::as_str)).collect();
    let steps = response.series.first().map_or(0, |series| series.mean.len());
    let row = |step: usize| {
        let offset_ms = u64::try_from(step).unwrap_or(0) * u64::from(response.step_s) * 1_000;
        let values = response
            .series
            .iter()
            .map(|series| format_value(series.metric, series.mean.get(step).copied().flatten()));
        [text::format_time(Wall(response.from.0 + offset_ms))]
            .into_iter()
            .chain(values)
            .collect::<Vec<_>>()
    };
    table(&header, &(0..steps).map(row).collect::<Vec<_>>())
}

/// Formats a value with its unit, or a dash for a missing value.
fn format_value(metric: Metric, value: Option<f32>) -> String {
    const BYTE_UNITS: [(f32, &str); 3] = [(1.074e9, "GiB"), (1.049e6, "MiB"), (1_024.0, "KiB")];
    let Some(value) = value else { return "-".to_owned() };
    let format_bytes = |suffix: &str| {
        let byte_unit = BYTE_UNITS.into_iter().find(|(size, _)| value >= *size);
        byte_unit.map_or_else(
            || format!("{value:.0} B{suffix}"),
            |(size, unit)| format!("{:.1} {unit}{suffix}", value / size),
        )
    };
    match metric.unit() {
        MetricUnit::Percent => format!("{value:.1} %"),
        MetricUnit::Bytes => format_bytes(""),
        MetricUnit::BytesPerSecond => format_bytes("/s"),
        MetricUnit::PerSecond => format!("{value:.1}/s"),
        // Metrics that agents report may be fractions.
        MetricUnit::Count if matches!(metric, Metric::Own(_)) => {
            ((value * 100.0).round() / 100.0).to_string()
        }
        MetricUnit::Count => format!("{value:.0}"),
        MetricUnit::Milliseconds => format!("{value:.3} ms"),
        MetricUnit::Celsius => format!("{value:.0} °C"),
    }
}

/// Resolves the agent, or else the node, that the arguments name.
pub(super) async fn subject(
    client: &Client,
    node: Option<&str>,
    agent: Option<Name>,
) -> CliResult<Subject> {
    if let Some(name) = agent {
        return Ok(Subject::Agent(name));
    }
    let nodes = client.request(&ListNodes {}).await?;
    let node_names: Vec<(NodeId, &str)> =
        nodes.iter().map(|node| (node.id, node.name.as_str())).collect();
    Ok(Subject::Node(find_node::node(node.unwrap_or_default(), &node_names)?))
}

/// Returns the span and the step of a window, in seconds.
fn window_seconds(window: &WindowArgs) -> (Option<u32>, Option<u32>) {
    (window.span.map(seconds), window.step.map(seconds))
}

fn seconds(span: Duration) -> u32 {
    u32::try_from(span.as_secs()).unwrap_or(u32::MAX)
}
