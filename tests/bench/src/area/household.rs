//! Power loss of a home server that runs ten stacks with real apps.
//!
//! The stacks start under Compose and are adopted with one command. Two computers run a node without
//! root, and a third host without Covey requests the apps at the floating IP.
//!
//! Figures:
//!
//! - `compose_start`: time from `docker compose up` for all stacks at once until all apps answer.
//! - `plug_outage`: time from the power loss until all apps answer that `covey node what-if` has
//!   promised to continue.
//! - `plug_wait`: `plug_outage` less the median of `compose_start`, which leaves Covey's share.

mod home;

use std::{
    env,
    path::{Path, PathBuf},
    time::Instant,
};

use self::home::{AdoptedHome, ComposeHome};
use crate::{
    error::BenchError,
    figure::{Report, median},
};

/// Number of measured runs. It is lower than in other areas, because each run takes minutes.
const RUNS: usize = 3;

/// Durations in seconds.
struct Samples {
    compose_starts: Vec<f64>,
    outages: Vec<f64>,
}

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let Some(apps) = env::var_os("COVEY_APPS").map(PathBuf::from) else {
        report.absent("all figures", "`cargo xtask bench` installs their apps, with micromamba");
        return Ok(());
    };

    // The harness of the tests blocks, and reports a failure by a panic.
    let samples = tokio::task::spawn_blocking(move || take_samples(&apps)).await;
    let samples = samples.map_err(|_| BenchError::Ended { node: "the harness".to_owned() })?;
    let Some(Samples { compose_starts, outages }) = samples else {
        report.absent("all figures", "they require root, network namespaces and Docker");
        return Ok(());
    };

    report.median("compose_start", "s", &compose_starts);
    report.median("plug_outage", "s", &outages);

    let baseline = median(compose_starts);
    let waits: Vec<_> = outages.iter().map(|outage| outage - baseline).collect();
    report.median("plug_wait", "s", &waits);
    Ok(())
}

fn take_samples(apps: &Path) -> Option<Samples> {
    let home = ComposeHome::new(apps)?;
    let compose_starts = (0..RUNS).map(|_| time_compose_start(&home)).collect();

    let mut home = home.adopt();
    let outages = (0..RUNS).map(|_| time_outage(&mut home)).collect();

    Some(Samples { compose_starts, outages })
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

/// Returns the seconds from a power loss until the promised apps answer, and brings them back.
fn time_outage(home: &mut AdoptedHome) -> f64 {
    let promised = home.await_protection();

    let start = Instant::now();
    home.desk.pull_plug();
    home.await_answers(&promised);
    let seconds = start.elapsed().as_secs_f64();

    eprintln!("{} stacks answer {seconds:.1} s after the power loss", promised.len());
    home.fail_back();
    seconds
}
