//! Cost of synchronous replication for a web application with SQLite in WAL mode.
//!
//! Two computers run the application twice, with and without the switch, each among 50,000 resting
//! files in the same folder. The clients are on two other hosts, and keep their connections open.
//!
//! Figures:
//!
//! - `sync_added_p50`: time that the switch adds to the median POST of a single client.
//! - `sync_rate`: POSTs a second of 64 clients with the switch, relative to those without.
//! - `sync_plug_wait`: time from a power loss of the primary to the first successful POST.

use std::{
    io::{self, ErrorKind, Read as _, Write as _},
    net::TcpStream,
    panic::resume_unwind,
    path::Path,
    sync::atomic::{AtomicU64, Ordering},
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{
    AgentViewExt as _, Cluster, Lan, TIMEOUT,
    api::{AgentView, Port, Role, Witness},
    await_ok, lan_port, require_root, row_store,
};
use covey_os::entropy;

use super::{MANY_FILES, SMALL_FILE_BYTES, write_small_files};
use crate::{
    area::RUNS,
    error::BenchError,
    figure::{Report, differences, median, ratios},
    machine::{float, ms},
    site::Site,
};

/// Names and ports of the two applications.
const PLAIN: (&str, u16) = ("plain", 8_080);
const SYNCHRONOUS: (&str, u16) = ("synchronous", 8_081);
/// Host of the applications until the first power loss.
const FIRST_HOST: u8 = 1;
/// Hosts of the clients. A gateway accepts 64 connections from one device, and may still count
/// those of the previous run.
const CLIENT_HOSTS: [u8; 2] = [3, 4];
const MANY_CLIENTS: usize = 64;
/// Duration of a run: the default interval of snapshots, so that each run pays for one.
const RUN_TIME: Duration = Duration::from_secs(5);

/// Samples of one application.
#[derive(Default)]
struct Samples {
    latencies_ms: Vec<f64>,
    rates: Vec<f64>,
}

pub(crate) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let Some(lan) = require_root().and_then(|()| Lan::with_router(CLIENT_HOSTS[1])) else {
        report.absent("sync_*", "they require root and network namespaces");
        return Ok(());
    };
    let site = Site::new()?;

    let (mut cluster, [plain, synchronous]) = blocking(move || {
        let cluster =
            Cluster::prepared(Role::Admin, 2, lan, |node| node.set_env("COVEY_LOG", "warn"));
        start_applications(&cluster, &site.path().join("files"))?;
        let samples = measure_posts(&cluster)?;
        Ok((cluster, samples))
    })
    .await?;
    let added = differences(&synchronous.latencies_ms, &plain.latencies_ms);
    report.median("sync_added_p50", "ms", &added);
    report.median("sync_posts", "1/s", &synchronous.rates);
    report.median("sync_rate", "ratio", &ratios(&synchronous.rates, &plain.rates));

    let waits: Vec<_> = blocking(move || {
        cluster.first().cli_ok(&["stop", PLAIN.0]);
        Ok((0..RUNS).map(|_| lose_primary(&mut cluster).as_secs_f64()).collect())
    })
    .await?;
    report.median("sync_plug_wait", "s", &waits);
    Ok(())
}

/// Runs steps of the tests' harness, which blocks, and reports a failure by a panic.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> Result<T, BenchError> {
    let result = tokio::task::spawn_blocking(work).await;
    let result = result.map_err(|_| BenchError::Ended { node: "the harness".to_owned() })?;
    result.map_err(BenchError::io("write to the application"))
}

fn start_applications(cluster: &Cluster, files: &Path) -> io::Result<()> {
    write_small_files(files, MANY_FILES)?;

    let node = cluster.first();
    for (name, port) in [PLAIN, SYNCHRONOUS] {
        let port = Port { published: Some(port), ..lan_port() };
        cluster.serve(row_store(name, "sqlite").ports([port]));
        node.cli_ok(&["data", "put", name, &files.to_string_lossy()]);
        node.await_agent(name, "has its files on both computers", |agent| {
            let size = agent.data.as_ref().map_or(0, |data| data.size);
            agent.is_running()
                && agent.copied_at().is_some()
                && size >= MANY_FILES * SMALL_FILE_BYTES
        });
    }

    node.cli_ok(&["agent", "set", SYNCHRONOUS.0, "data.synchronous=true"]);
    Ok(())
}

/// Measures both applications in turns.
fn measure_posts(cluster: &Cluster) -> io::Result<[Samples; 2]> {
    await_sync(cluster);

    let mut both = [Samples::default(), Samples::default()];
    for run in 0..=RUNS {
        for (samples, (_, port)) in both.iter_mut().zip([PLAIN, SYNCHRONOUS]) {
            let latency = median(run_clients(&cluster.lan, port, 1)?);
            samples.latencies_ms.extend((run > 0).then_some(latency));

            let start = Instant::now();
            let count = run_clients(&cluster.lan, port, MANY_CLIENTS)?.len();
            let rate = float(count) / start.elapsed().as_secs_f64();
            samples.rates.extend((run > 0).then_some(rate));
        }

        // A primary that has given up its standby would look fast.
        if !cluster.first().agent(SYNCHRONOUS.0).is_in_sync() {
            return Err(io::Error::other("the standby has fallen behind"));
        }
    }
    Ok(both)
}

/// Lets `count` clients write for [`RUN_TIME`]. Returns the milliseconds of each request.
fn run_clients(lan: &Lan, port: u16, count: usize) -> io::Result<Vec<f64>> {
    let end = Instant::now() + RUN_TIME;
    let client = |from: u8| {
        let mut stream = connect(lan, from, FIRST_HOST, port)?;
        let mut latencies = Vec::new();
        while Instant::now() < end {
            latencies.push(ms(post(&mut stream)?));
        }
        io::Result::Ok(latencies)
    };

    thread::scope(|scope| {
        let hosts = CLIENT_HOSTS.into_iter().cycle().take(count);
        let clients: Vec<_> = hosts.map(|from| scope.spawn(move || client(from))).collect();
        let mut latencies = Vec::new();
        for client in clients {
            latencies.extend(client.join().unwrap_or_else(|panic| resume_unwind(panic))?);
        }
        Ok(latencies)
    })
}

/// Returns the time for which a power loss of the primary interrupts writes, and boots that
/// computer.
fn lose_primary(cluster: &mut Cluster) -> Duration {
    await_sync(cluster);
    // The loss comes at a random phase of the heartbeats.
    let phase_ms = u64::from_le_bytes(entropy::bytes().unwrap_or_default()) % 2_000;
    thread::sleep(Duration::from_millis(phase_ms));

    let index = cluster.host_index(SYNCHRONOUS.0);
    let Ok([primary, standby]) = cluster.nodes.get_disjoint_mut([index, 1 - index]) else {
        unreachable!("the cluster has two nodes")
    };
    let write =
        || post(&mut connect(&cluster.lan, CLIENT_HOSTS[0], standby.host(), SYNCHRONOUS.1)?);
    await_ok("the primary accepts a row", write);

    let start = Instant::now();
    primary.pull_plug();
    await_ok("the standby accepts a row", write);
    let wait = start.elapsed();

    primary.power_on();
    wait
}

fn await_sync(cluster: &Cluster) {
    for node in &cluster.nodes {
        node.await_witness(Witness::Router);
        node.await_agent(SYNCHRONOUS.0, "is in sync", AgentView::is_in_sync);
    }
}

fn connect(lan: &Lan, from: u8, to: u8, port: u16) -> io::Result<TcpStream> {
    let stream = lan.inside(from, || TcpStream::connect((Lan::address(to), port)))?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    Ok(stream)
}

/// Adds a row, and returns the time until the end of the response.
fn post(stream: &mut TcpStream) -> io::Result<Duration> {
    static NEXT_ROW: AtomicU64 = AtomicU64::new(1);

    let row = NEXT_ROW.fetch_add(1, Ordering::Relaxed);
    let host = stream.peer_addr()?;
    let request =
        format!("POST /cgi-bin/rows?{row} HTTP/1.1\r\nHost: {host}\r\nContent-Length: 0\r\n\r\n");
    let start = Instant::now();
    stream.write_all(request.as_bytes())?;

    let mut response = Vec::new();
    let mut buffer = [0; 1_024];
    while !response.ends_with(b"\r\n\r\nend") {
        let count = stream.read(&mut buffer)?;
        response.extend(buffer.iter().take(count));
        if count == 0 || !response.starts_with(b"HTTP/1.1 200") {
            return Err(io::Error::new(ErrorKind::InvalidData, String::from_utf8_lossy(&response)));
        }
    }
    Ok(start.elapsed())
}
