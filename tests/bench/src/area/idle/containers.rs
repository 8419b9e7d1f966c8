//! CPU time of one node and of Docker, with ten web servers in containers and without clients.
//!
//! Docker runs in namespaces of its own, which takes root and a static `busybox`. All processes of
//! the engine count, but not the programs in the containers.

use std::{collections::BTreeMap, env, fs, io, process::Stdio, time::Duration};

use tokio::{
    process::Command,
    time::{Instant, sleep},
};

use super::{Counters, READ_INTERVAL, SERVICES, SETTLE_TIME, check_services};
use crate::{
    area::cluster,
    error::BenchError,
    figure::Report,
    site::Site,
    wait::{STEP_TIMEOUT, until},
};

const FIGURE: &str = "containers_cpu";
/// Duration of the measurement.
const SPAN: Duration = Duration::from_mins(1);

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    // Docker changes the firewall of the network in which it runs.
    let is_private = env::args().any(|argument| argument == "--private");
    if !is_private || env::var_os("DOCKER_HOST").is_some() {
        report.absent(FIGURE, "it takes a network namespace, and no DOCKER_HOST");
        return Ok(());
    }

    let site = Site::new()?;
    let mut engine = Command::new("unshare")
        .args(["--pid", "--kill-child", "--mount-proc", "sh", "-c", include_str!("docker.sh")])
        .arg(site.path())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .map_err(BenchError::io("start Docker"))?;
    let engine_pid = until("Docker has started or failed", STEP_TIMEOUT, async || {
        let is_ready = site.path().join("docker.ready").exists();
        match engine.try_wait() {
            Ok(None) if !is_ready => Err("it is starting".to_owned()),
            _ => Ok(engine.id()),
        }
    })
    .await?;
    let Some(engine_pid) = engine_pid else {
        report.absent(FIGURE, "it takes `dockerd`, `docker` and a static `busybox`");
        return Ok(());
    };

    let nodes = cluster(&site, &["a"]).await?;
    let names: Vec<String> = (0..SERVICES).map(|number| format!("idle-{number}")).collect();
    let mut processes = BTreeMap::new();
    for node in &nodes {
        processes.insert(node.pid()?, Counters::default());
        for name in &names {
            node.covey(&["start", name, "--image", "idle", "--port", "80"])
                .await?;
        }
    }
    sleep(SETTLE_TIME).await;
    check_services(&nodes).await?;

    let pids = processes_under(engine_pid).map_err(BenchError::io("list Docker's processes"))?;
    processes.extend(pids.into_iter().map(|pid| (pid, Counters::default())));
    let first_ns = read_cpu_ns(&mut processes);
    let mut last_ns = first_ns;
    let start = Instant::now();
    while start.elapsed() < SPAN {
        sleep(READ_INTERVAL).await;
        last_ns = read_cpu_ns(&mut processes);
    }
    let percent = (last_ns - first_ns) / start.elapsed().as_secs_f64() * 100.0 / 1e9;
    check_services(&nodes).await?;

    report.median(FIGURE, "%", &[percent]);
    Ok(())
}

/// Returns the processes in the PID namespace that the process `unshare` has created.
fn processes_under(unshare: u32) -> io::Result<Vec<u32>> {
    let namespace = fs::read_link(format!("/proc/{unshare}/ns/pid_for_children"))?;
    Ok(fs::read_dir("/proc")?
        .flatten()
        .filter(|entry| fs::read_link(entry.path().join("ns/pid")).is_ok_and(|it| it == namespace))
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .collect())
}

/// Returns the total CPU time of `processes`.
fn read_cpu_ns(processes: &mut BTreeMap<u32, Counters>) -> f64 {
    let mut total = 0.0;
    for (pid, counters) in processes {
        // A process that has ended keeps its last reading.
        drop(counters.read(*pid));
        total += counters.cpu_ns();
    }
    total
}
