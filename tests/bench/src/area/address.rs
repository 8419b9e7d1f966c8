//! Loss of the computer that holds the cluster's address, beside keepalived.
//!
//! A host without Covey requests one URL ten times a second. A gap is the longest time between two
//! answers, so it is 100 ms at best. The nodes run without root, and the service runs on a computer
//! that stays. Figures that end in `_three` are for three computers, and the others for two.

mod keepalived;

use std::{panic::resume_unwind, thread, time::Duration};

use covey_cluster::{Cluster, Fault, Lan, Watcher, api::Port, lan_port, site};
use covey_os::entropy;

use super::{NO_PEERS, RUNS};
use crate::{
    error::BenchError,
    figure::{Report, median},
    machine::ms,
};

const SERVICE: &str = "album";
const PORT: u16 = 8_080;
/// Least time for which the client runs before a fault, and after the takeover.
const SETTLE_TIME: Duration = Duration::from_millis(700);

/// Names of the figures for one number of computers.
struct Names {
    /// Covey's gaps, in the order of [`FAULTS`].
    gaps: [&'static str; 4],
    /// Gaps of keepalived after a stop and after a power loss.
    keepalived: [&'static str; 2],
    /// Covey's gap after a power loss, divided by the median gap of keepalived.
    ratio: &'static str,
}

const FAULTS: [Fault; 4] = [Fault::Stop, Fault::Kill, Fault::Freeze, Fault::PowerLoss];
const TWO: Names = Names {
    gaps: ["stop_gap", "kill_gap", "freeze_gap", "plug_wait"],
    keepalived: ["keepalived_stop", "keepalived_plug"],
    ratio: "plug_gap",
};
const THREE: Names = Names {
    gaps: ["stop_gap_three", "kill_gap_three", "freeze_gap_three", "plug_wait_three"],
    keepalived: ["keepalived_stop_three", "keepalived_plug_three"],
    ratio: "plug_gap_three",
};

pub(super) async fn measure(report: &mut Report, with_peers: bool) -> Result<(), BenchError> {
    for (size, names) in [(2, TWO), (3, THREE)] {
        // The harness of the tests blocks, and reports a failure by a panic.
        let samples = tokio::task::spawn_blocking(move || measure_both(size, with_peers)).await;
        let samples = samples.map_err(|_| BenchError::Ended { node: "the harness".to_owned() })?;
        let Some(Samples { covey, keepalived }) = samples? else {
            report.absent("all figures", "they require root and network namespaces");
            return Ok(());
        };

        for (name, gaps) in names.gaps.into_iter().zip(&covey) {
            report.median(name, "ms", gaps);
        }
        let Some(keepalived) = keepalived else {
            report.absent(names.ratio, NO_PEERS);
            continue;
        };
        for (name, gaps) in names.keepalived.into_iter().zip(&keepalived) {
            report.median(name, "ms", gaps);
        }

        let ([.., gaps], [_, baseline]) = (covey, keepalived);
        let baseline = median(baseline);
        let ratios: Vec<_> = gaps.iter().map(|gap| gap / baseline).collect();
        report.median(names.ratio, "ratio", &ratios);
    }
    Ok(())
}

/// Gaps in milliseconds, in the order of [`Names`].
struct Samples {
    covey: [Vec<f64>; 4],
    keepalived: Option<[Vec<f64>; 2]>,
}

/// Measures Covey and keepalived at the same time, in two networks. Both mostly wait for timers.
fn measure_both(size: u8, with_peers: bool) -> Result<Option<Samples>, BenchError> {
    let Some(mut cluster) = Cluster::without_root(size, 1) else {
        return Ok(None);
    };
    cluster.serve(site(SERVICE).ports([Port { published: Some(PORT), ..lan_port() }]));
    cluster.set_address(Lan::CLUSTER_ADDRESS);
    let _warm_up = lose_holder(&mut cluster, size + 1, Fault::Stop);

    thread::scope(|scope| {
        let peer = scope.spawn(|| {
            if with_peers {
                keepalived::measure(size)
            } else {
                Ok(None)
            }
        });
        let covey = FAULTS.map(|fault| {
            (0..RUNS)
                .map(|_| lose_holder(&mut cluster, size + 1, fault))
                .collect()
        });
        let keepalived = peer.join().unwrap_or_else(|panic| resume_unwind(panic))?;
        Ok(Some(Samples { covey, keepalived }))
    })
}

/// Returns the gap that `fault` of the holder causes, and brings that node back.
fn lose_holder(cluster: &mut Cluster, client: u8, fault: Fault) -> f64 {
    let index = cluster.await_holder(Lan::CLUSTER_ADDRESS);
    cluster.move_away_from(index, SERVICE);
    let Some(holder) = cluster.nodes.get_mut(index) else {
        unreachable!("the client has no virtual address")
    };

    let gap = gap_ms(&cluster.lan, client, holder.host(), || holder.inject(fault));

    holder.recover_from(fault);
    cluster.await_all();
    cluster.await_stand_ins(Lan::CLUSTER_ADDRESS);
    gap
}

/// Runs `fault` against the host `holder`, at a random phase of the heartbeats, and returns the gap
/// that the host `client` sees.
fn gap_ms(lan: &Lan, client: u8, holder: u8, fault: impl FnOnce()) -> f64 {
    let watcher = Watcher::http(lan, client, (Lan::CLUSTER_ADDRESS, PORT).into());
    let phase_ms = u64::from_le_bytes(entropy::bytes().unwrap_or_default()) % 1_000;
    thread::sleep(SETTLE_TIME + Duration::from_millis(phase_ms));
    assert_eq!(lan.holders(Lan::CLUSTER_ADDRESS), [holder], "the address left a healthy holder");

    fault();

    watcher.await_answer();
    thread::sleep(SETTLE_TIME);
    ms(watcher.finish())
}
