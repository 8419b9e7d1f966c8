//! Cost of a cluster at rest: CPU time, wake-ups and disk writes of each node.
//!
//! Three nodes run ten web services without clients, five of them with a data folder. The machine
//! has 500 further processes, like a desktop. A wake-up is a voluntary context switch of a thread of
//! the node. Disk writes are the pages that the node makes dirty, without the journal of the file
//! system; a file system in memory does not count them. `binary` is the size of the measured `covey`.

mod containers;

use std::{
    collections::BTreeMap,
    env,
    ffi::OsString,
    fs, io,
    process::Stdio,
    time::{Duration, Instant},
};

use serde_json::json;
use tokio::{process::Command, time::sleep};

use super::cluster;
use crate::{
    error::BenchError,
    figure::Report,
    machine,
    node::Node,
    site::{self, Site},
};

const SERVICES: usize = 10;
const OTHER_PROCESSES: usize = 500;
/// Time for the first snapshots and their copies, and for the choice of the voters.
const SETTLE_TIME: Duration = Duration::from_secs(40);
/// Duration of the measurement.
const SPAN: Duration = Duration::from_mins(5);
/// Interval of the readings. The counters of a thread vanish at its end, which follows ten seconds
/// of rest.
const READ_INTERVAL: Duration = Duration::from_secs(5);
/// Script of a service, which writes one file if it has a data folder. `$0` is this program.
const SERVICE: &str = r#"[ -z "$COVEY_DATA" ] || date > "$COVEY_DATA/started"
exec "$0" --backend "$PORT""#;

/// Counters of a process since its start.
#[derive(Clone, Debug, Default)]
struct Counters {
    /// CPU time in nanoseconds and wake-ups, by thread; ended threads keep their last reading.
    threads: BTreeMap<OsString, (f64, f64)>,
    written_bytes: f64,
}

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let binary = site::covey()?
        .metadata()
        .map_err(BenchError::io("read the size of covey"))?;
    report.median("binary", "MB", &[machine::float(binary.len()) / 1e6]);

    measure_programs(report).await?;
    containers::measure(report).await
}

async fn measure_programs(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let nodes = cluster(&site, &["a", "b", "c"]).await?;
    start_services(&nodes).await?;
    let start_process = |_| {
        Command::new("sleep")
            .arg("600")
            .stdout(Stdio::null())
            .kill_on_drop(true)
            .spawn()
    };
    let processes: io::Result<Vec<_>> = (0..OTHER_PROCESSES).map(start_process).collect();
    let _processes = processes.map_err(BenchError::io("start other processes"))?;
    sleep(SETTLE_TIME).await;
    check_services(&nodes).await?;

    let mut counters = vec![Counters::default(); nodes.len()];
    read_all(&nodes, &mut counters)?;
    let first_counters = counters.clone();
    let start = Instant::now();
    while start.elapsed() < SPAN {
        sleep(READ_INTERVAL).await;
        read_all(&nodes, &mut counters)?;
    }
    let seconds = start.elapsed().as_secs_f64();
    check_services(&nodes).await?;

    let rates = |total: fn(&Counters) -> f64, factor: f64| -> Vec<f64> {
        let pairs = counters.iter().zip(&first_counters);
        pairs
            .map(|(last, first)| (total(last) - total(first)) / seconds * factor)
            .collect()
    };
    report.median("idle_cpu", "%", &rates(Counters::cpu_ns, 100.0 / 1e9));
    report.median("idle_wakeups", "1/s", &rates(Counters::wakeups, 1.0));
    if counters.iter().all(|node| node.written_bytes > 0.0) {
        report.median("idle_disk", "MB/day", &rates(|node| node.written_bytes, 86_400.0 / 1e6));
    } else {
        report.absent("idle_disk", "the file system of TMPDIR does not count writes");
    }
    Ok(())
}

/// Starts the services, which placement spreads over the nodes.
async fn start_services(nodes: &[Node]) -> Result<(), BenchError> {
    let program = env::current_exe().map_err(BenchError::io("find this program"))?;
    for (number, node) in (0..SERVICES).zip(nodes.iter().cycle()) {
        let spec = json!({
            "name": format!("idle-{number}"),
            "runtime": { "kind": "program", "command": ["sh", "-c", SERVICE, program] },
            "ports": [{}],
            "data": number.is_multiple_of(2).then(|| json!({})),
        });
        node.ask("agent.start", &json!({ "spec": spec })).await?;
    }
    Ok(())
}

/// Fails unless every node reports all services as running.
async fn check_services(nodes: &[Node]) -> Result<(), BenchError> {
    for node in nodes {
        let status = node.ask("status.get", &json!({})).await?;
        if status.get("agents_running") != Some(&json!(SERVICES)) {
            let what = "all services run".to_owned();
            let state = status.to_string();
            return Err(BenchError::TimedOut { what, within: SETTLE_TIME, state });
        }
    }
    Ok(())
}

fn read_all(nodes: &[Node], counters: &mut [Counters]) -> Result<(), BenchError> {
    for (node, counters) in nodes.iter().zip(counters) {
        counters
            .read(node.pid()?)
            .map_err(BenchError::io("read the counters of a node"))?;
    }
    Ok(())
}

impl Counters {
    fn read(&mut self, pid: u32) -> io::Result<()> {
        for thread in fs::read_dir(format!("/proc/{pid}/task"))?.flatten() {
            let read = |file: &str, label: &str| {
                number_after(&fs::read_to_string(thread.path().join(file)).ok()?, label)
            };
            let reading = read("schedstat", "").zip(read("status", "voluntary_ctxt_switches:"));
            self.threads
                .extend(reading.map(|reading| (thread.file_name(), reading)));
        }
        let bytes = number_after(&fs::read_to_string(format!("/proc/{pid}/io"))?, "write_bytes:");
        self.written_bytes = bytes
            .filter(|_| self.cpu_ns() > 0.0)
            .ok_or(io::ErrorKind::Unsupported)?;
        Ok(())
    }

    fn cpu_ns(&self) -> f64 {
        self.threads.values().map(|(cpu_ns, _)| cpu_ns).sum()
    }

    fn wakeups(&self) -> f64 {
        self.threads.values().map(|(_, wakeups)| wakeups).sum()
    }
}

/// Returns the first number of the line that begins with `label`.
fn number_after(text: &str, label: &str) -> Option<f64> {
    text.lines()
        .find_map(|line| line.strip_prefix(label)?.split_whitespace().next()?.parse().ok())
}
