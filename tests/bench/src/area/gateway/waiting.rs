//! Clients that disconnect before the response, and clients that read slowly.

use std::time::Duration;

use tokio::io;

use super::{
    super::RUNS,
    client::{Client, Target},
    loopback_target,
    rates::{LoadRequest, run_load},
};
use crate::{
    backend::PART_BYTES,
    error::BenchError,
    figure::Report,
    machine::{ms, shared_now},
    wait::{STEP_TIMEOUT, until},
};

/// Number of clients that disconnect, one after another.
const DISCONNECTING_CLIENTS: usize = 20;
/// Number of fast connections that run next to the slow reader.
const FAST_CONNECTIONS: usize = 8;
/// Pause of the slow reader after each [`PART_BYTES`].
const PAUSE: Duration = Duration::from_millis(10);

/// Measures the local and the remote service. Each is given as its address at the gateway, and its
/// own port.
pub(super) async fn measure(
    report: &mut Report,
    [local_service, remote_service]: [(&Target, u16); 2],
) -> Result<(), BenchError> {
    for (name, (target, port)) in [("local_left", local_service), ("remote_left", remote_service)] {
        let mut times = Vec::new();
        for _ in 0..DISCONNECTING_CLIENTS {
            times.push(disconnect_delay_ms(target, &loopback_target(port)).await?);
        }
        report.median(name, "ms", &times);
    }
    let (target, _) = remote_service;
    let mut ratios = Vec::new();
    for run in 0..=RUNS {
        let reader = tokio::spawn(read_slowly(target.clone()));
        let with_reader = run_load(target, FAST_CONNECTIONS, LoadRequest::Get).await?;
        reader.abort();
        let without_reader = run_load(target, FAST_CONNECTIONS, LoadRequest::Get).await?;
        ratios.extend((run > 0).then_some(with_reader.rate / without_reader.rate));
    }
    report.median("beside_slow_reader", "ratio", &ratios);
    Ok(())
}

/// Returns the milliseconds from a client's disconnect from `target` until its request ends at
/// `service`.
async fn disconnect_delay_ms(target: &Target, service: &Target) -> Result<f64, BenchError> {
    let io_error = || BenchError::io("ask the service");
    let mut observer = Client::connect(service).await.map_err(io_error())?;
    let (count_before, _) = read_wait_stats(&mut observer).await.map_err(io_error())?;
    let mut client = Client::connect(target).await.map_err(io_error())?;
    client.send("/wait").await.map_err(io_error())?;
    until("the request waits", STEP_TIMEOUT, async || {
        let (waits, _) = read_wait_stats(&mut observer)
            .await
            .map_err(|error| error.to_string())?;
        if waits > count_before {
            Ok(())
        } else {
            Err(format!("{waits} wait"))
        }
    })
    .await?;
    let disconnected_at = shared_now();
    drop(client);
    let end = until("the request ends", STEP_TIMEOUT, async || {
        let (_, end) = read_wait_stats(&mut observer)
            .await
            .map_err(|error| error.to_string())?;
        if end > disconnected_at {
            Ok(end)
        } else {
            Err("it waits".to_owned())
        }
    });
    Ok(ms(end.await?.saturating_sub(disconnected_at)))
}

/// Returns the number of requests to `/wait` so far, and the time at which the last of them ended.
async fn read_wait_stats(service: &mut Client) -> io::Result<(u64, Duration)> {
    let text = service.text("/waits").await?;
    let numbers = text.split_once(' ').and_then(|(waits, end)| {
        Some((waits.parse().ok()?, Duration::from_nanos(end.parse().ok()?)))
    });
    numbers.ok_or_else(|| io::Error::other(text))
}

async fn read_slowly(target: Target) -> io::Result<()> {
    let mut client = Client::connect(&target).await?;
    client.send(&format!("/bulk/{}", 1_usize << 30)).await?;
    let mut remaining = client.read_head().await?;
    while remaining > 0 {
        client.skip(PART_BYTES).await?;
        remaining -= PART_BYTES;
        tokio::time::sleep(PAUSE).await;
    }
    Ok(())
}
