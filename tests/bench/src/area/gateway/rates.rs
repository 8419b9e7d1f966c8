//! Requests a second, and their latency, with one connection and with 64.

use std::time::{Duration, Instant};

use tokio::{io, task::JoinSet};

use super::{
    super::{RUNS, consensus::refused},
    client::{Client, Target},
    stream::BareStream,
};
use crate::{
    error::BenchError,
    figure::{Report, median, ratios},
    machine::float,
};

/// Length of a run.
const RUN: Duration = Duration::from_secs(1);
/// Requests over the bare stream in a run.
const TIMED: usize = 2_000;
/// Bytes of a small answer with its head.
const ANSWER: usize = 1_200;

/// Names of the rate, the median latency, and the latency that 99 % do not exceed.
type Names = [&'static str; 3];
/// Names for the service on the same node, on another one, and behind nginx.
const ONE: [Names; 3] = [
    ["local_1", "local_1_p50", "local_1_p99"],
    ["remote_1", "remote_1_p50", "remote_1_p99"],
    ["nginx_1", "nginx_1_p50", "nginx_1_p99"],
];
const MANY: [Names; 3] = [
    ["local_64", "local_64_p50", "local_64_p99"],
    ["remote_64", "remote_64_p50", "remote_64_p99"],
    ["nginx_64", "nginx_64_p50", "nginx_64_p99"],
];

/// Requests a second, and latencies in microseconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    pub(super) rate: f64,
    p50: f64,
    p99: f64,
}

pub(super) async fn measure(
    report: &mut Report,
    targets: &[Target],
    relays: &Target,
    bare: &mut BareStream,
) -> Result<(), BenchError> {
    let mut round_trips = Vec::new();
    let mut relayed = Vec::new();
    for (connections, names) in [(1, ONE), (64, MANY)] {
        let mut loads: Vec<Vec<Load>> = vec![Vec::new(); targets.len()];
        for run in 0..=RUNS {
            for (target, loads) in targets.iter().zip(&mut loads) {
                let load = load(target, connections).await?;
                loads.extend((run > 0).then_some(load));
            }
            if connections == 1 {
                let time = round_trip(bare).await.map_err(BenchError::io("use a bare stream"))?;
                round_trips.extend((run > 0).then_some(time));
                let load = load(relays, connections).await?;
                relayed.extend((run > 0).then_some(load.p50));
            }
        }
        for (loads, [rate, p50, p99]) in loads.iter().zip(names) {
            report.median(rate, "1/s", &each(loads, |load| load.rate));
            report.median(p50, "µs", &each(loads, |load| load.p50));
            report.median(p99, "µs", &each(loads, |load| load.p99));
        }
        if let (1, [_, remote, ..]) = (connections, loads.as_slice()) {
            report.median("stream_p50", "µs", &round_trips);
            let remote = each(remote, |load| load.p50);
            report.median("remote_p50", "ratio", &ratios(&remote, &round_trips));
            report.median("relays_1_p50", "µs", &relayed);
            report.median("relays_p50", "ratio", &ratios(&relayed, &round_trips));
        }
        if let (64, [local, _, nginx]) = (connections, loads.as_slice()) {
            let [local, nginx] = [local, nginx].map(|loads| each(loads, |load| load.rate));
            report.median("local_rps", "ratio", &ratios(&local, &nginx));
        }
    }
    Ok(())
}

fn each(loads: &[Load], of: fn(&Load) -> f64) -> Vec<f64> {
    loads.iter().map(of).collect()
}

/// Sends requests over so many connections for a while; each waits for its answer before the next.
pub(super) async fn load(target: &Target, connections: usize) -> Result<Load, BenchError> {
    let failed = || BenchError::io("ask the service");
    let mut clients = Vec::new();
    for _ in 0..connections {
        clients.push(Client::connect(target).await.map_err(failed())?);
    }
    let begun = Instant::now();
    let mut requests = JoinSet::new();
    for mut client in clients {
        requests.spawn(async move {
            let mut times = Vec::new();
            while begun.elapsed() < RUN {
                let sent = Instant::now();
                client.get("/").await?;
                times.push(sent.elapsed().as_secs_f64() * 1e6);
            }
            Ok::<_, io::Error>(times)
        });
    }
    let mut times = Vec::new();
    while let Some(client) = requests.join_next().await {
        let client = client.map_err(|error| refused("a client", &error))?;
        times.extend(client.map_err(failed())?);
    }
    let rate = float(times.len()) / begun.elapsed().as_secs_f64();
    times.sort_by(f64::total_cmp);
    let [p50, p99] =
        [50, 99].map(|part| times.get(times.len() * part / 100).copied().unwrap_or_default());
    Ok(Load { rate, p50, p99 })
}

/// Median latency of a request over the bare stream, in microseconds.
async fn round_trip(bare: &mut BareStream) -> io::Result<f64> {
    let mut times = Vec::new();
    for _ in 0..TIMED {
        let sent = Instant::now();
        bare.get(ANSWER).await?;
        times.push(sent.elapsed().as_secs_f64() * 1e6);
    }
    Ok(median(times))
}
