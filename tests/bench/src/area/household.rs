//! A home server that runs ten stacks with real apps: its cost at rest, and a power loss.
//!
//! The stacks start under Compose, while no node runs, and are adopted with one command. Two
//! computers run a node without root, and a third host without Covey requests the apps at the
//! floating IP. Each computer has all its files on an ext4 file system of its own.
//!
//! At rest, the apps have no clients. One sensor of Home Assistant changes every 10 s, and
//! Prometheus scrapes itself every 15 s. Figures:
//!
//! - `writes_*`, `flushes_*`: bytes and cache flushes that reach the block device of a computer.
//! - `cpu_*`: share of a core for all processes of a computer; `cpu_server_node` for Covey's alone.
//! - `rest_writes`: the greater of `writes_server` and `writes_standby`, over `writes_compose`.
//! - `rest_cpu`: `cpu_server` over `cpu_compose`.
//!
//! Before each power loss, a client uploads a file to WordPress every two seconds. The power fails
//! right after the last confirmation. Figures:
//!
//! - `compose_start`: time from `docker compose up` for all stacks at once until all apps answer.
//! - `plug_outage`: time from the power loss until all apps answer that `covey node what-if` has
//!   promised to continue.
//! - `plug_wait`: `plug_outage` less the median of `compose_start`, which leaves Covey's share.
//! - `mariadb_loss`: time from the last confirmed upload that `MariaDB` still has on the standby until
//!   the last confirmed one, in the worst run.

mod home;
mod rest;

use std::{
    env,
    path::{Path, PathBuf},
    time::Instant,
};

use self::{
    home::{AdoptedHome, ComposeHome},
    rest::Rates,
};
use crate::{
    error::BenchError,
    figure::{Report, median},
};

/// Number of measured runs. It is lower than in other areas, because each run takes minutes.
const RUNS: usize = 3;
/// Number of uploads before the power loss of each run. They differ, so that the power fails at
/// different moments between two snapshots. Meanwhile, the apps finish the work of their start.
const UPLOADS: [u32; RUNS] = [20, 23, 27];

/// Rates at rest, and durations in seconds.
struct Samples {
    compose: Rates,
    server: Rates,
    standby: Rates,
    compose_starts: Vec<f64>,
    outages: Vec<f64>,
    losses: Vec<f64>,
}

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let Some(apps) = env::var_os("COVEY_APPS").map(PathBuf::from) else {
        report.absent("all figures", "`cargo xtask bench` installs their apps, with micromamba");
        return Ok(());
    };

    // The harness of the tests blocks, and reports a failure by a panic.
    let samples = tokio::task::spawn_blocking(move || take_samples(&apps)).await;
    let samples = samples.map_err(|_| BenchError::Ended { node: "the harness".to_owned() })?;
    let Some(Samples { compose, server, standby, compose_starts, outages, losses }) = samples
    else {
        report.absent("all figures", "they require root, network namespaces and Docker");
        return Ok(());
    };

    rest::report(report, &compose, &server, &standby);
    report.median("compose_start", "s", &compose_starts);
    report.median("plug_outage", "s", &outages);

    let baseline = median(compose_starts);
    let waits: Vec<_> = outages.iter().map(|outage| outage - baseline).collect();
    report.median("plug_wait", "s", &waits);
    report.quantile("mariadb_loss", "s", &losses, 100);
    Ok(())
}

fn take_samples(apps: &Path) -> Option<Samples> {
    let start = Instant::now();
    let announce = |step: &str| eprintln!("after {} s: {step}", start.elapsed().as_secs());

    announce("installing the apps");
    let home = ComposeHome::new(apps)?;

    announce("measuring Compose");
    let compose_starts = (0..RUNS).map(|_| time_compose_start(&home)).collect();
    let [compose] = rest::measure([("Compose", &home.desk)]);

    announce("adding the standby, and adopting the stacks");
    let mut home = home.adopt();
    home.await_protection();

    announce("measuring Covey at rest");
    let [server, standby] = rest::measure([("server", &home.desk), ("standby", &home.attic)]);

    let mut outages = Vec::new();
    let mut losses = Vec::new();
    for uploads in UPLOADS {
        announce("measuring a power loss");
        let (outage, loss) = time_power_loss(&mut home, uploads);
        outages.push(outage);
        losses.push(loss);
    }

    announce("removing the computers");
    Some(Samples { compose, server, standby, compose_starts, outages, losses })
}

/// Returns the seconds that Compose needs to start all apps. As after a failover, their data exists
/// and their containers do not.
fn time_compose_start(home: &ComposeHome) -> f64 {
    home.compose_down();

    let start = Instant::now();
    home.compose_up();
    let seconds = start.elapsed().as_secs_f64();

    eprintln!("Compose has started all apps in {seconds:.1} s");
    seconds
}

/// Returns the seconds from a power loss until the promised apps answer, and the seconds of uploads
/// that are missing then. Brings the apps back.
fn time_power_loss(home: &mut AdoptedHome, uploads: u32) -> (f64, f64) {
    let promised = home.await_protection();
    let confirmed = home.upload(uploads);

    let start = Instant::now();
    home.desk.pull_plug();
    home.await_answers(&promised);
    let seconds = start.elapsed().as_secs_f64();

    eprintln!("{} stacks answer {seconds:.1} s after the power loss", promised.len());
    let loss = home.lost_seconds(&confirmed);

    home.fail_back();
    (seconds, loss)
}
