//! Names: latency, look-up rate, traffic and memory.
//!
//! Three nodes: one inside the benchmark, which registers names, and two workers, which resolve
//! them.

use std::time::{Duration, Instant};

use covey_node::NodeHandle;
use covey_node_logic::{
    Command,
    name_registry::{NameQuery, NameTerm},
};
use covey_types::Name;

use super::RUNS;
use crate::{
    error::BenchError,
    figure::Report,
    machine::{float, loopback_bytes, ms, resident_mib, shared_now},
    site::{Discovery, Site},
    wait::{STEP_TIMEOUT, until},
    worker::{Worker, claim, deregister, embed, names},
};

/// Number of names whose latency is measured one by one.
const SINGLE_NAMES: u32 = 200;
/// Warm-up tries before the measured ones.
const WARM_UP: u32 = 10;
/// Names per burst.
const BURST_NAMES: usize = 10_000;
/// Names of a full node.
const FULL_NODE_NAMES: usize = 100_000;
/// Number of names that are registered while a member is frozen.
const MISSED_NAMES: usize = 1_000;
/// Time for which the member is frozen before these registrations; long enough to count as down.
const FREEZE_TIME: Duration = Duration::from_secs(15);
/// Number and length of the idle periods.
const IDLE_PERIODS: (u32, Duration) = (6, Duration::from_secs(10));
/// Time for a worker to start polling, and for a burst to settle.
const SETTLE: Duration = Duration::from_millis(20);
const SETTLE_BURST: Duration = Duration::from_secs(5);
/// Length of a look-up run.
const LOOKUP_RUN_DURATION: Duration = Duration::from_secs(1);

pub(super) async fn measure(report: &mut Report, private: bool) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("claims", Discovery::Keyed)?).await?;
    let mut workers = [
        Worker::start(&site.data("looks", Discovery::Keyed)?).await?,
        Worker::start(&site.data("looks_too", Discovery::Keyed)?).await?,
    ];
    await_convergence(&node, 3).await?;
    let [first, _] = &mut workers;
    measure_visibility(report, &node, first).await?;
    measure_lookups(report, &node, first).await?;
    measure_bursts(report, private, &node, &mut workers).await?;
    drop(workers);
    node.kill().await;
    measure_full_node(report).await?;
    measure_joining_node(report, private).await?;
    measure_searches(report).await
}

/// Waits until all members are alive and converged.
pub(super) async fn await_convergence(node: &NodeHandle, size: u32) -> Result<(), BenchError> {
    until("all nodes are members and have converged", STEP_TIMEOUT, async || {
        let views = node.view_now().await.map_err(|error| error.to_string())?;
        let status = &views.status;
        if (status.nodes_alive, status.converged) == (size, size) {
            Ok(())
        } else {
            Err(format!("{status:?}"))
        }
    })
    .await
}

/// Latency of a single name, from its acceptance here until a worker resolves it.
async fn measure_visibility(
    report: &mut Report,
    node: &NodeHandle,
    worker: &mut Worker,
) -> Result<(), BenchError> {
    let mut samples = Vec::new();
    for run in 0..WARM_UP + SINGLE_NAMES {
        let prefix = format!("one-{run}");
        worker.send_command("find", &prefix, 1).await?;
        // A varying delay spreads the registrations over the phases of the node's periodic tasks.
        tokio::time::sleep(SETTLE + Duration::from_micros(u64::from(run * 7_919 % 30_000))).await;
        claim(node, &names(&prefix, 1)?).await?;
        let accepted_at = shared_now();
        let resolved_at = worker.await_completion().await?;
        samples.extend((run >= WARM_UP).then(|| ms(resolved_at.saturating_sub(accepted_at))));
    }
    report.median("visible_p50", "ms", &samples);
    report.quantile("visible_p99", "ms", &samples, 99);
    Ok(())
}

async fn measure_lookups(
    report: &mut Report,
    node: &NodeHandle,
    worker: &mut Worker,
) -> Result<(), BenchError> {
    let local = names("local", 1_000)?;
    let remote = names("remote", 1_000)?;
    claim(node, &local).await?;
    worker.send_command("claim", "remote", remote.len()).await?;
    worker.await_completion().await?;
    for (figure, names) in [("lookup_local", local), ("lookup_remote", remote)] {
        until("the names are replicated to this node", STEP_TIMEOUT, async || {
            let missing = names.iter().find(|name| node.lookup(name).is_none());
            missing.map_or(Ok(()), |name| Err(format!("{name} is missing")))
        })
        .await?;
        let handle = node.clone();
        let rates = tokio::task::spawn_blocking(move || {
            (0..=RUNS)
                .map(|_| lookup_rate(&handle, &names))
                .skip(1)
                .collect::<Vec<_>>()
        });
        report.median(figure, "1/s", &rates.await.unwrap_or_default());
    }
    Ok(())
}

fn lookup_rate(node: &NodeHandle, names: &[Name]) -> f64 {
    let started_at = Instant::now();
    let mut lookup_count = 0_usize;
    while started_at.elapsed() < LOOKUP_RUN_DURATION {
        for name in names {
            std::hint::black_box(node.lookup(std::hint::black_box(name)));
        }
        lookup_count += names.len();
    }
    float(lookup_count) / started_at.elapsed().as_secs_f64()
}

/// Ten thousand names at once: latency until the workers resolve all, and bytes on the wire.
async fn measure_bursts(
    report: &mut Report,
    private: bool,
    node: &NodeHandle,
    workers: &mut [Worker; 2],
) -> Result<(), BenchError> {
    let mut latencies = Vec::new();
    let mut bytes = Vec::new();
    for run in 0..=RUNS {
        let prefix = format!("burst-{run}");
        let names = names(&prefix, BURST_NAMES)?;
        for worker in &mut *workers {
            worker.send_command("find", &prefix, BURST_NAMES).await?;
        }
        tokio::time::sleep(SETTLE).await;
        let bytes_before = loopback_bytes()?;
        claim(node, &names).await?;
        let accepted_at = shared_now();
        let mut resolved_at = accepted_at;
        for worker in &mut *workers {
            resolved_at = resolved_at.max(worker.await_completion().await?);
        }
        let sent_bytes = loopback_bytes()?.saturating_sub(bytes_before);
        if run == 0 {
            tokio::time::sleep(SETTLE_BURST).await;
            measure_idle_traffic(report, private).await?;
        } else {
            latencies.push(ms(resolved_at.saturating_sub(accepted_at)));
            bytes.push(float(sent_bytes) / float(BURST_NAMES));
        }
        deregister(node, &names).await?;
        await_convergence(node, 3).await?;
        tokio::time::sleep(SETTLE_BURST).await;
    }
    report.median("bulk_10k_visible", "ms", &latencies);
    if private {
        report.median("wire_bytes_per_name", "bytes", &bytes);
    } else {
        report.absent("wire_bytes_per_name", "others use this loopback");
    }
    Ok(())
}

/// Measures the traffic of three idle nodes that hold the names of one burst.
async fn measure_idle_traffic(report: &mut Report, private: bool) -> Result<(), BenchError> {
    if !private {
        report.absent("idle_10k_bytes", "others use this loopback");
        return Ok(());
    }
    let (period_count, period) = IDLE_PERIODS;
    let mut rates = Vec::new();
    for _ in 0..period_count {
        let started_at = Instant::now();
        let bytes_before = loopback_bytes()?;
        tokio::time::sleep(period).await;
        let sent_bytes = loopback_bytes()?.saturating_sub(bytes_before);
        rates.push(float(sent_bytes) / started_at.elapsed().as_secs_f64());
    }
    report.median("idle_10k_bytes", "B/s", &rates);
    Ok(())
}

/// A hundred thousand names on a single node: registration rate and memory.
async fn measure_full_node(report: &mut Report) -> Result<(), BenchError> {
    let mut rates = Vec::new();
    let mut memory = Vec::new();
    for run in 0..=RUNS {
        let site = Site::new()?;
        let mut worker = Worker::start(&site.data("full", Discovery::Disabled)?).await?;
        tokio::time::sleep(SETTLE_BURST).await;
        let empty_mib = resident_mib(worker.pid()?)?;
        let started_at = shared_now();
        worker.send_command("claim", "name", FULL_NODE_NAMES).await?;
        let duration = worker.await_completion().await?.saturating_sub(started_at);
        tokio::time::sleep(SETTLE_BURST).await;
        let growth_mib = resident_mib(worker.pid()?)? - empty_mib;
        if run > 0 {
            rates.push(float(FULL_NODE_NAMES) / duration.as_secs_f64());
            memory.push(growth_mib);
        }
    }
    report.median("register_100k", "1/s", &rates);
    report.median("rss_100k", "MiB", &memory);
    Ok(())
}

/// Searches by one of a thousand values over a hundred thousand names, in pages of twenty.
async fn measure_searches(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("search", Discovery::Disabled)?).await?;
    for batch in names("name", FULL_NODE_NAMES)?.chunks(1_000) {
        let registration = |(number, name): (usize, &Name)| {
            let metadata = [("rack".to_owned(), number.to_string().into())];
            (name.clone(), metadata.into_iter().collect())
        };
        let names = batch.iter().enumerate().map(registration).collect();
        node.command(node.id(), Command::Register { names }).await?;
    }
    let mut rates = Vec::new();
    for run in 0..=RUNS {
        let started_at = Instant::now();
        let mut search_count = 0_usize;
        while started_at.elapsed() < LOOKUP_RUN_DURATION {
            let value = (search_count % 1_000).to_string();
            let term = NameTerm::Equals { field: "rack".to_owned(), value };
            let query = NameQuery::all(vec![term]);
            let page = node.read(move |node| node.registry().index().search(&query)).await?;
            let is_full_page = page.is_ok_and(|page| page.names.len() == 20);
            if !is_full_page {
                let answer = "no page of twenty".to_owned();
                return Err(BenchError::Refused { command: "name.search".to_owned(), answer });
            }
            search_count += 1;
        }
        rates.extend((run > 0).then(|| float(search_count) / started_at.elapsed().as_secs_f64()));
    }
    report.median("search_100k", "1/s", &rates);
    node.kill().await;
    Ok(())
}

/// Measures a node that joins a cluster with a hundred thousand names.
///
/// The figures are the time from its start until it resolves all names, the bytes on the wire for
/// that, and the bytes for a thousand further names that it missed while frozen.
async fn measure_joining_node(report: &mut Report, private: bool) -> Result<(), BenchError> {
    let mut times = Vec::new();
    let mut join_traffic = Vec::new();
    let mut catch_up_traffic = Vec::new();
    for run in 0..=RUNS {
        let site = Site::new()?;
        let mut holder = Worker::start(&site.data("holds", Discovery::Keyed)?).await?;
        holder.send_command("claim", "name", FULL_NODE_NAMES).await?;
        holder.await_completion().await?;
        // Pairing is measured separately, so the node joins once beforehand and is then restarted.
        // Names are held only in memory, so it starts again without any.
        let data = site.data("joins", Discovery::Keyed)?;
        let mut member = Worker::start(&data).await?;
        member.send_command("find", "name", 1).await?;
        member.await_completion().await?;
        drop(member);
        tokio::time::sleep(SETTLE_BURST).await;
        let started_at = shared_now();
        let bytes_before = loopback_bytes()?;
        let mut member = Worker::start(&data).await?;
        member.send_command("find", "name", FULL_NODE_NAMES).await?;
        let duration = member.await_completion().await?.saturating_sub(started_at);
        tokio::time::sleep(SETTLE_BURST).await;
        let join_bytes = loopback_bytes()?.saturating_sub(bytes_before);

        member.freeze()?;
        tokio::time::sleep(FREEZE_TIME).await;
        holder.send_command("claim", "later", MISSED_NAMES).await?;
        holder.await_completion().await?;
        let bytes_before = loopback_bytes()?;
        member.thaw()?;
        member.send_command("find", "later", MISSED_NAMES).await?;
        member.await_completion().await?;
        tokio::time::sleep(SETTLE_BURST).await;
        let catch_up_bytes = loopback_bytes()?.saturating_sub(bytes_before);
        if run > 0 {
            times.push(ms(duration));
            join_traffic.push(float(join_bytes));
            catch_up_traffic.push(float(catch_up_bytes));
        }
    }
    report.median("join_100k", "ms", &times);
    if private {
        report.median("join_100k_bytes", "bytes", &join_traffic);
        report.median("away_1k_bytes", "bytes", &catch_up_traffic);
    } else {
        report.absent("join_100k_bytes", "others use this loopback");
        report.absent("away_1k_bytes", "others use this loopback");
    }
    Ok(())
}
