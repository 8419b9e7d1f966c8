//! Requests a second, and their latency, with one connection and with 64.

use std::time::{Duration, Instant};

use tokio::{
    io::{self, AsyncRead, AsyncWrite},
    task::JoinSet,
};

use super::{
    super::{RUNS, consensus::refused_error},
    client::{Client, Target},
    stream::BareStream,
};
use crate::{
    error::BenchError,
    figure::{Report, median, ratios},
    machine::float,
};

/// Length of a run.
const RUN_DURATION: Duration = Duration::from_secs(1);
/// Requests over the bare stream in a run.
const BARE_STREAM_REQUESTS: usize = 2_000;
/// Size of a small HTTP response, including its head.
const RESPONSE_BYTES: usize = 1_200;
/// Size of the body of a POST request.
const POST_BYTES: usize = 200;

/// Figure names of the rate, the median latency, and the 99th percentile of the latency.
type Names = [&'static str; 3];
/// Figure names in the order of the targets: local service, remote service, nginx.
const NAMES_1_CONNECTION: [Names; 3] = [
    ["local_1", "local_1_p50", "local_1_p99"],
    ["remote_1", "remote_1_p50", "remote_1_p99"],
    ["nginx_1", "nginx_1_p50", "nginx_1_p99"],
];
const NAMES_64_CONNECTIONS: [Names; 3] = [
    ["local_64", "local_64_p50", "local_64_p99"],
    ["remote_64", "remote_64_p50", "remote_64_p99"],
    ["nginx_64", "nginx_64_p50", "nginx_64_p99"],
];

/// Request that a load repeats.
#[derive(Clone, Copy, Debug)]
pub(super) enum LoadRequest {
    Get,
    Post,
}

/// Requests a second, and latencies in microseconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct LoadResult {
    pub(super) rate: f64,
    pub(super) requests: usize,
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
    let mut relay_latencies = Vec::new();
    for (connections, names) in [(1, NAMES_1_CONNECTION), (64, NAMES_64_CONNECTIONS)] {
        let mut loads: Vec<Vec<LoadResult>> = vec![Vec::new(); targets.len()];
        for run in 0..=RUNS {
            for (target, loads) in targets.iter().zip(&mut loads) {
                let load = run_load(target, connections, LoadRequest::Get).await?;
                loads.extend((run > 0).then_some(load));
            }
            if connections == 1 {
                let time = median_round_trip_us(bare)
                    .await
                    .map_err(BenchError::io("use a bare stream"))?;
                round_trips.extend((run > 0).then_some(time));
                let load = run_load(relays, connections, LoadRequest::Get).await?;
                relay_latencies.extend((run > 0).then_some(load.p50));
            }
        }
        for (loads, [rate, p50, p99]) in loads.iter().zip(names) {
            report.median(rate, "1/s", &samples_of(loads, |load| load.rate));
            report.median(p50, "µs", &samples_of(loads, |load| load.p50));
            report.median(p99, "µs", &samples_of(loads, |load| load.p99));
        }
        if let (1, [_, remote, ..]) = (connections, loads.as_slice()) {
            report.median("stream_p50", "µs", &round_trips);
            let remote = samples_of(remote, |load| load.p50);
            report.median("remote_p50", "ratio", &ratios(&remote, &round_trips));
            report.median("relays_1_p50", "µs", &relay_latencies);
            report.median("relays_p50", "ratio", &ratios(&relay_latencies, &round_trips));
        }
    }
    Ok(())
}

fn samples_of(loads: &[LoadResult], field: fn(&LoadResult) -> f64) -> Vec<f64> {
    loads.iter().map(field).collect()
}

/// Sends requests over `connections` connections for the duration of a run. Each connection waits
/// for its response before the next request.
pub(super) async fn run_load(
    target: &Target,
    connections: usize,
    request: LoadRequest,
) -> Result<LoadResult, BenchError> {
    let io_error = || BenchError::io("ask the service");
    let mut clients = Vec::new();
    for _ in 0..connections {
        clients.push(Client::connect(target).await.map_err(io_error())?);
    }
    run_clients(clients, request).await
}

/// Sends requests like [`run_load`], over connections that are open already.
pub(super) async fn run_clients<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
    clients: Vec<Client<S>>,
    request: LoadRequest,
) -> Result<LoadResult, BenchError> {
    let io_error = || BenchError::io("ask the service");
    let started_at = Instant::now();
    let mut requests = JoinSet::new();
    for mut client in clients {
        requests.spawn(async move {
            let body = "x".repeat(POST_BYTES);
            let mut times = Vec::new();
            while started_at.elapsed() < RUN_DURATION {
                let sent_at = Instant::now();
                match request {
                    LoadRequest::Get => client.get("/").await?,
                    LoadRequest::Post => client.post(&body).await?,
                }
                times.push(sent_at.elapsed().as_secs_f64() * 1e6);
            }
            Ok::<_, io::Error>(times)
        });
    }
    let mut times = Vec::new();
    while let Some(client) = requests.join_next().await {
        let client = client.map_err(|error| refused_error("a client", &error))?;
        times.extend(client.map_err(io_error())?);
    }
    let rate = float(times.len()) / started_at.elapsed().as_secs_f64();
    times.sort_by(f64::total_cmp);
    let [p50, p99] =
        [50, 99].map(|percent| times.get(times.len() * percent / 100).copied().unwrap_or_default());
    Ok(LoadResult { rate, requests: times.len(), p50, p99 })
}

/// Median latency of a request over the bare stream, in microseconds.
async fn median_round_trip_us(bare: &mut BareStream) -> io::Result<f64> {
    let mut times = Vec::new();
    for _ in 0..BARE_STREAM_REQUESTS {
        let sent_at = Instant::now();
        bare.get(RESPONSE_BYTES).await?;
        times.push(sent_at.elapsed().as_secs_f64() * 1e6);
    }
    Ok(median(times))
}
