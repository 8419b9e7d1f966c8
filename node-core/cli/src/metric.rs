//! Implements `covey metric` and `covey top`.
//!
//! Every node measures itself and its agents, and keeps a history of the values. `covey top` shows
//! the latest values of the whole cluster. `covey metric` reads the history, in which a *series*
//! holds the values of one metric at regular steps.

use std::time::Duration;

use covey_node::control::{
    ComputerContainers, ComputerLoad, ContainerGroup, ExportMetrics, GetLoad, GetMetrics,
    GetMetricsNow, GetMetricsToken, ListContainers, ListMetrics, ListNodes, MetricRow, MetricsNow,
    MetricsRead, SeriesView, WorkloadKind,
};
use covey_node_logic::{
    metrics::{Metric, MetricUnit},
    node::NodeView,
};
use covey_os::clock;
use covey_types::{
    Name, NodeId, Wall,
    alert::{MetricSubject, Subject},
};

use super::{
    CliResult,
    args::{MetricVerb, WindowArgs, export_format},
    client::Client,
    find_node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

/// Columns that `covey top` always shows for nodes.
const NODE_METRICS: [Metric; 8] = [
    Metric::Cpu,
    Metric::MemoryShare,
    Metric::DiskShare,
    Metric::NetworkIn,
    Metric::NetworkOut,
    Metric::Agents,
    Metric::Messages,
    Metric::Errors,
];
/// Columns that appear only if a node measures them, because many clusters lack these sensors.
const SENSOR_METRICS: [Metric; 3] =
    [Metric::CpuTemperature, Metric::GpuLoad, Metric::GpuMemoryShare];
/// Columns that `covey top` shows for agents.
const AGENT_METRICS: [Metric; 8] = [
    Metric::AgentCpu,
    Metric::AgentMemory,
    Metric::AgentRequests,
    Metric::AgentConnections,
    Metric::AgentMailbox,
    Metric::AgentMessages,
    Metric::AgentErrors,
    Metric::AgentRestarts,
];

pub(super) async fn run(client: &Client, out: &Out, verb: MetricVerb) -> CliResult<()> {
    match verb {
        MetricVerb::Ls => {
            let rows = client.request(&ListMetrics {}).await?;
            out.result(&rows, || metric_table(&rows));
        }
        MetricVerb::Get { node, agent, metrics, window } => {
            let subject = subject(client, node.as_deref(), agent).await?;
            let (span_s, step_s) = window_seconds(&window);
            let metrics = if metrics.is_empty() { None } else { Some(metrics) };
            let response = client
                .request(&GetMetrics { subject, metrics, span_s, step_s })
                .await?;

            note_unanswered(out, &response.silent);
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
                let Some(until) = computer.copy_until.map(text::format_time) else {
                    continue;
                };
                out.note(&format!(
                    "{} is offline: showing its history until {until}",
                    computer.name
                ));
            }
            out.result(&load, || load_tables(&load.computers));
        }
        MetricVerb::Export { format, agents, metrics, window } => {
            let (span_s, step_s) = window_seconds(&window);
            let subject_kind = Some(if agents {
                MetricSubject::Agent
            } else {
                MetricSubject::Node
            });
            let metrics = if metrics.is_empty() { None } else { Some(metrics) };
            let format = export_format(format, out.json);

            let request = ExportMetrics { format, subject_kind, metrics, span_s, step_s };
            let export = client.request(&request).await?;
            note_unanswered(out, &export.silent);
            out.text(export.text.trim_end());
        }
    }

    Ok(())
}

fn metric_table(metrics: &[MetricRow]) -> String {
    let mut rows: Vec<Vec<String>> = Vec::new();
    for MetricRow { metric, unit, description, .. } in metrics {
        rows.push(vec![metric.name().into(), unit.symbol().into(), description.clone()]);
    }

    table(&["METRIC", "UNIT", "DESCRIPTION"], &rows)
}

/// Formats the load of all computers and their workloads, followed by the usage of their disks.
fn load_tables(computers: &[ComputerLoad]) -> String {
    let loads: Vec<_> = computers.iter().flat_map(load_rows).collect();
    let disks: Vec<_> = computers.iter().flat_map(disk_rows).collect();

    let load_table =
        table(&["COMPUTER", "WORKLOAD", ">MEAN CPU", ">PEAK MEMORY", "PEAK CPU"], &loads);
    let disk_table = table(&["COMPUTER", "DISK", ">PEAK USED"], &disks);
    format!("{load_table}\n\n{disk_table}")
}

/// Returns a row for a whole computer, and one for each of its workloads. In all rows, 100 % CPU
/// means the whole machine, not one core.
fn load_rows(computer: &ComputerLoad) -> Vec<Vec<String>> {
    let cpu = series_of(computer, Metric::Cpu);
    let mean_cpu = cpu.and_then(|series| series.summary).map(|summary| summary.mean);
    let peak_memory = series_of(computer, Metric::MemoryShare).and_then(peak_of);

    // Other members may have a copy of the history of a computer that is offline.
    let has_history = computer.answered || computer.copy_until.is_some();
    let mut rows = vec![vec![
        computer.name.clone(),
        if has_history { "all" } else { "no response" }.to_owned(),
        format_value(Metric::Cpu, mean_cpu),
        format_value(Metric::MemoryShare, peak_memory),
        cpu.map(describe_peak).unwrap_or_default(),
    ]];

    for workload in &computer.workloads {
        let kind = match workload.kind {
            WorkloadKind::Agent => "agent",
            WorkloadKind::Job => "job",
            WorkloadKind::Program => "program",
            WorkloadKind::Stack => "stack",
            WorkloadKind::Container => "container",
            WorkloadKind::Rest => "and",
        };
        rows.push(vec![
            computer.name.clone(),
            format!("{kind} {}", workload.name),
            format_value(Metric::Cpu, workload.cpu_percent),
            format_value(Metric::AgentMemory, workload.memory_bytes),
            String::new(),
        ]);
    }

    rows
}

/// Returns a row for each disk that a node or its agents use.
fn disk_rows(computer: &ComputerLoad) -> Vec<Vec<String>> {
    let mut rows = Vec::new();
    if let Some(used) = series_of(computer, Metric::DiskShare) {
        rows.push(disk_row(computer, "Covey's folder", used));
    }
    for disk in &computer.disks {
        rows.push(disk_row(computer, disk.mount_point.as_str(), &disk.used));
    }
    rows
}

fn disk_row(computer: &ComputerLoad, disk: &str, used: &SeriesView) -> Vec<String> {
    vec![computer.name.clone(), disk.to_owned(), format_value(used.metric, peak_of(used))]
}

fn series_of(computer: &ComputerLoad, metric: Metric) -> Option<&SeriesView> {
    computer.series.iter().find(|series| series.metric == metric)
}

fn peak_of(series: &SeriesView) -> Option<f32> {
    Some(series.summary?.peak?.value)
}

fn describe_peak(series: &SeriesView) -> String {
    let Some(peak) = series.summary.and_then(|summary| summary.peak) else {
        return "-".to_owned();
    };

    let value = format_value(series.metric, Some(peak.value));
    let scope = if peak.is_of_one_replica { " (one replica)" } else { "" };
    format!("{value} at {}{scope}", text::format_time(peak.at))
}

/// Formats each metric's mean, total and peak over the whole period.
fn summary_table(all_series: &[SeriesView]) -> String {
    let mut rows = Vec::new();
    for series in all_series {
        let Some(summary) = series.summary else { continue };

        // The total of a rate in bytes per second is a number of bytes.
        let unit = if series.metric.unit() == MetricUnit::BytesPerSecond {
            " B"
        } else {
            ""
        };
        rows.push(vec![
            series.metric.name().to_owned(),
            format_value(series.metric, Some(summary.mean)),
            text::or_dash(summary.total.map(|total| format!("{total:.0}{unit}"))),
            describe_peak(series),
        ]);
    }

    table(&["METRIC", ">OVERALL", ">TOTAL", "PEAK"], &rows)
}

/// Prints the number of members whose metrics are missing.
fn note_unanswered(out: &Out, silent: &[NodeId]) {
    if !silent.is_empty() {
        out.note(&format!("{} members did not answer", silent.len()));
    }
}

/// Prints the nodes, agents and other containers of the cluster, the busiest first.
pub(super) async fn top(client: &Client, out: &Out) -> CliResult<()> {
    let rows = client.request(&GetMetricsNow::default()).await?;
    let containers = client.request(&ListContainers::default()).await?;
    let nodes = client.request(&ListNodes {}).await?;

    out.result(&rows, || {
        let rows = with_cpu_of_whole_computer(rows.clone(), &nodes);
        let names = NodeNameTable::new(nodes.clone());

        let mut node_metrics = NODE_METRICS.to_vec();
        for metric in SENSOR_METRICS {
            if rows.iter().any(|row| value_of(row, metric).is_some()) {
                node_metrics.push(metric);
            }
        }

        let node_table = top_table(&rows, &node_metrics, &names);
        let agent_table = top_table(&rows, &AGENT_METRICS, &names);
        let mut tables = vec![node_table, agent_table];
        if containers.iter().any(|computer| !computer.groups.is_empty()) {
            tables.push(container_table(&containers, &names));
        }
        tables.join("\n\n")
    });
    Ok(())
}

/// Converts the CPU usage of agents from percent of one CPU to percent of their computer, so that
/// it can be compared with the other tables.
fn with_cpu_of_whole_computer(mut rows: Vec<MetricsNow>, nodes: &[NodeView]) -> Vec<MetricsNow> {
    for row in &mut rows {
        let cpus = nodes
            .iter()
            .find(|node| node.id == row.node)
            .map_or(1, |node| node.cpus);
        for sample in row
            .values
            .iter_mut()
            .filter(|sample| sample.metric == Metric::AgentCpu)
        {
            sample.value /= f32::from(cpus.max(1));
        }
    }
    rows
}

/// Formats the Compose projects and single containers that Covey does not run.
fn container_table(computers: &[ComputerContainers], names: &NodeNameTable) -> String {
    let mut groups: Vec<(NodeId, &ContainerGroup)> = computers
        .iter()
        .flat_map(|computer| computer.groups.iter().map(|group| (computer.node, group)))
        .collect();
    let load = |group: &ContainerGroup| group.cpu_percent.unwrap_or(-1.0);
    groups.sort_by(|(_, a), (_, b)| load(b).total_cmp(&load(a)));

    let mut rows = Vec::new();
    for (node, group) in groups {
        let state = match (group.running, group.is_stack) {
            (0, _) => "stopped".to_owned(),
            (_, false) => "running".to_owned(),
            (running, true) => format!("{running} of {} running", group.containers),
        };
        rows.push(vec![
            group.name.clone(),
            names.of(node),
            format_value(Metric::Cpu, group.cpu_percent),
            format_value(Metric::AgentMemory, group.memory_bytes),
            state,
        ]);
    }
    for computer in computers.iter().filter(|computer| computer.omitted > 0) {
        rows.push(vec![format!("{} more", computer.omitted), names.of(computer.node)]);
    }

    table(&["NOT RUN BY COVEY", "COMPUTER", ">CPU", ">MEMORY", "STATE"], &rows)
}

/// Formats the table of nodes if `metrics` are node metrics, and the table of agents otherwise.
/// `rows` contains both kinds. The table is sorted by the first metric, in descending order.
fn top_table(rows: &[MetricsNow], metrics: &[Metric], names: &NodeNameTable) -> String {
    let Some(&sort_metric) = metrics.first() else {
        return String::new();
    };
    let subject_kind = sort_metric.subject_kind();

    // Rows without a value go last.
    let load = |row: &MetricsNow| value_of(row, sort_metric).unwrap_or(-1.0);
    let mut shown: Vec<_> = rows.iter().filter(|row| kind_of(row) == subject_kind).collect();
    shown.sort_by(|a, b| load(b).total_cmp(&load(a)));

    let mut table_rows = Vec::new();
    for row in shown {
        let mut cells = match row.subject.agent() {
            Some(agent) => vec![agent.to_string(), names.of(row.node)],
            None => vec![names.of(row.node)],
        };
        for &metric in metrics {
            cells.push(format_value(metric, value_of(row, metric)));
        }
        table_rows.push(cells);
    }

    let titles: Vec<String> = metrics
        .iter()
        .map(|metric| format!(">{}", metric.name().trim_start_matches("agent_").to_uppercase()))
        .collect();
    let mut header = if subject_kind == MetricSubject::Agent {
        vec!["AGENT", "COMPUTER"]
    } else {
        vec!["COMPUTER"]
    };
    header.extend(titles.iter().map(String::as_str));

    table(&header, &table_rows)
}

fn kind_of(row: &MetricsNow) -> MetricSubject {
    if row.subject.node().is_some() {
        MetricSubject::Node
    } else {
        MetricSubject::Agent
    }
}

fn value_of(row: &MetricsNow, metric: Metric) -> Option<f32> {
    row.values
        .iter()
        .find(|sample| sample.metric == metric)
        .map(|sample| sample.value)
}

/// Formats the mean values, with a row for each step of time and a column for each metric.
fn series_table(response: &MetricsRead) -> String {
    let titles: Vec<String> = response
        .series
        .iter()
        .map(|series| format!(">{}?", series.metric.name()))
        .collect();
    let mut header = vec!["TIME"];
    header.extend(titles.iter().map(String::as_str));

    let steps = response.series.first().map_or(0, |series| series.mean.len());
    let mut rows = Vec::new();
    for step in 0..steps {
        let offset_ms = u64::try_from(step).unwrap_or(0) * u64::from(response.step_s) * 1_000;
        let mut row = vec![text::format_time(Wall(response.from.0 + offset_ms))];
        for series in &response.series {
            let mean = series.mean.get(step).copied().flatten();
            row.push(format_value(series.metric, mean));
        }

        // The time before the first measurement needs no rows.
        if !rows.is_empty() || row.iter().skip(1).any(|cell| cell != "-") {
            rows.push(row);
        }
    }

    table(&header, &rows)
}

/// Formats a value with its unit, or a dash for a missing value.
fn format_value(metric: Metric, value: Option<f32>) -> String {
    let Some(value) = value else { return "-".to_owned() };

    match metric.unit() {
        MetricUnit::Percent => format!("{value:.1} %"),
        MetricUnit::Bytes => format_bytes(value),
        MetricUnit::BytesPerSecond => format!("{}/s", format_bytes(value)),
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

/// Formats a size in the largest unit that fits.
fn format_bytes(bytes: f32) -> String {
    const BYTE_UNITS: [(f32, &str); 3] = [(1.074e9, "GiB"), (1.049e6, "MiB"), (1_024.0, "KiB")];

    for (size, unit) in BYTE_UNITS {
        if bytes >= size {
            return format!("{:.1} {unit}", bytes / size);
        }
    }
    format!("{bytes:.0} B")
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

    let id = find_node::member(client, node.unwrap_or_default()).await?;
    Ok(Subject::Node(id))
}

/// Returns the length of the requested period and the interval between its values, in seconds.
fn window_seconds(window: &WindowArgs) -> (Option<u32>, Option<u32>) {
    (window.span.map(seconds), window.step.map(seconds))
}

fn seconds(span: Duration) -> u32 {
    u32::try_from(span.as_secs()).unwrap_or(u32::MAX)
}
