//! Start time of a node and of the app, and memory at rest.
//!
//! `first_frame` is the time from the start of the app's process, with an empty data folder, until
//! the virtual display shows more of its window than a background. `idle_pss_app` is the
//! proportional set size of the app and the processes of its page.

use std::{
    process::Stdio,
    time::{Duration, Instant},
};

use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::Command,
};

use super::RUNS;
use crate::{
    error::BenchError,
    figure::Report,
    machine,
    node::{Node, NodeNetwork},
    script::{self, FigureSpec},
    site::{self, Discovery, Site},
};

/// Time after which a started node counts as idle.
const IDLE_AFTER: Duration = Duration::from_secs(60);
/// Wrapper command that provides a session bus, which the app needs to detect a running instance.
const SESSION_BUS_WRAPPER: [&str; 2] = ["dbus-run-session", "--"];
const WINDOW_FIGURES: [FigureSpec; 2] =
    [FigureSpec("first_frame", "ms", 50), FigureSpec("idle_pss_app", "MiB", 50)];

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let mut ready_times = Vec::new();
    let mut nodes = Vec::new();
    for run in 0..=RUNS {
        let name = format!("n{run}");
        let mut node = Node::new(&site, &name, Discovery::Disabled, NodeNetwork::Here)?;
        let started_at = node.launch()?;
        let duration = node.ready().await?.duration_since(started_at);
        if run > 0 {
            ready_times.push(machine::ms(duration));
            nodes.push(node);
        }
    }
    report.median("node_ready", "ms", &ready_times);
    tokio::time::sleep(IDLE_AFTER).await;
    let resident = nodes.iter().map(|node| machine::resident_mib(node.pid()?));
    let resident: Vec<f64> = resident.collect::<Result<_, BenchError>>()?;
    report.median("idle_rss_node", "MiB", &resident);
    drop(nodes);

    let mut demo_times = Vec::new();
    for _ in 0..RUNS {
        demo_times.push(machine::ms(time_demo(&site).await?));
    }
    report.median("demo_ready", "ms", &demo_times);

    script::measure(report, &SESSION_BUS_WRAPPER, "window", &WINDOW_FIGURES).await
}

/// Returns the time until `covey demo` prints its address: guest book, vote and auction are ready.
async fn time_demo(site: &Site) -> Result<Duration, BenchError> {
    let mut command = Command::new(site::covey()?);
    command
        .args(["--json", "demo", "--attached"])
        .env("TMPDIR", site.path());
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null());
    let ended = || BenchError::Ended { node: "the demo".to_owned() };

    let started_at = Instant::now();
    let mut demo = command.spawn().map_err(BenchError::io("start the demo"))?;
    let mut lines = BufReader::new(demo.stdout.take().ok_or_else(ended)?).lines();
    lines.next_line().await.map_err(BenchError::io("read the address"))?;
    let duration = started_at.elapsed();

    // `wait` closes the input of the demo, which ends it.
    let status = demo.wait().await.map_err(BenchError::io("end the demo"))?;
    status.success().then_some(duration).ok_or_else(ended)
}
