//! Throughput of large bodies in both directions.

use std::time::Instant;

use tokio::io;

use super::{
    super::RUNS,
    client::{Client, Target},
    stream::BareStream,
};
use crate::{
    error::BenchError,
    figure::{Report, ratios},
    machine::float,
};

/// Bytes of a body.
const BODY_BYTES: usize = 1 << 30;

/// Figure names for download and upload, in the order of the targets: local service, remote
/// service, nginx.
const NAMES: [[&str; 2]; 3] =
    [["local_down", "local_up"], ["remote_down", "remote_up"], ["nginx_down", "nginx_up"]];

pub(super) async fn measure(
    report: &mut Report,
    targets: &[Target],
    bare: &mut BareStream,
) -> Result<(), BenchError> {
    let mut rates = vec![[Vec::new(), Vec::new()]; targets.len()];
    let mut bare_rates = Vec::new();
    for run in 0..=RUNS {
        for (target, [down, up]) in targets.iter().zip(&mut rates) {
            let rates = transfer(target).await.map_err(BenchError::io("transfer a body"))?;
            if run > 0 {
                down.push(rates.0);
                up.push(rates.1);
            }
        }
        let started_at = Instant::now();
        bare.get(BODY_BYTES)
            .await
            .map_err(BenchError::io("use a bare stream"))?;
        bare_rates.extend((run > 0).then(|| mib_per_second(started_at)));
    }
    for (rates, names) in rates.iter().zip(NAMES) {
        for (rates, name) in rates.iter().zip(names) {
            report.median(name, "MiB/s", rates);
        }
    }
    report.median("stream_down", "MiB/s", &bare_rates);
    if let [_, [remote, _], ..] = rates.as_slice() {
        report.median("bulk", "ratio", &ratios(remote, &bare_rates));
    }
    Ok(())
}

/// Returns the throughput of one download and of one upload, in MiB/s.
async fn transfer(target: &Target) -> io::Result<(f64, f64)> {
    let mut client = Client::connect(target).await?;
    let started_at = Instant::now();
    client.get(&format!("/bulk/{BODY_BYTES}")).await?;
    let down = mib_per_second(started_at);
    let started_at = Instant::now();
    client.upload(BODY_BYTES).await?;
    Ok((down, mib_per_second(started_at)))
}

fn mib_per_second(started_at: Instant) -> f64 {
    float(BODY_BYTES >> 20) / started_at.elapsed().as_secs_f64()
}
