//! Slow computers keep one leader, and run their schedules.
//!
//! `COVEY_SLOW_PROGRAM` names the `covey` of the nodes, and `COVEY_SLOW_PERCENT` their share of a
//! core. An optimised build is meant to manage with 5 %; the default suits an unoptimised one.

use std::{env, fs, path::Path, thread, time::Duration};

use covey_cluster::{Cluster, CpuShare, Delay, Node, eventually};
use serde_json::{Value, json};

use crate::consensus::await_full_voter_set;

const PERCENT: u32 = 20;
const PATIENCE: Duration = Duration::from_mins(4);
/// Runs of a schedule, ten seconds apart at least, over which the leader has to last.
const RUNS: usize = 6;

#[test]
fn slow_nodes_a_second_apart_keep_one_leader_and_run_their_schedules() {
    let Some(shares) = shares("apart") else { return };
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let runs = add_schedule(&cluster);
    cluster.nodes.iter_mut().for_each(Node::kill);
    // A round trip passes two cables twice.
    let delay = |node: &Node| Delay::on(&cluster.lan, node.host(), Duration::from_millis(250));
    let _delays: Vec<Delay> = cluster.nodes.iter().map(delay).collect();
    start_within(&mut cluster, &shares);
    await_runs(runs.path(), 2);
    let before = leadership(&cluster);

    await_runs(runs.path(), RUNS);

    assert_eq!(leadership(&cluster), before);
}

#[test]
fn nodes_whose_cores_a_map_fills_keep_one_leader_and_run_their_schedules() {
    let Some(shares) = shares("filled") else { return };
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let runs = add_schedule(&cluster);
    cluster.nodes.iter_mut().for_each(Node::kill);
    start_within(&mut cluster, &shares);
    await_runs(runs.path(), 1);
    let before = leadership(&cluster);
    let busy = tempfile::NamedTempFile::new().unwrap();
    let spin = format!("echo >> {0}; while [ -s {0} ]; do :; done", busy.path().display());
    let cores = 3 * thread::available_parallelism().map_or(2, usize::from);
    let numbers: Vec<String> = (0..2 * cores).map(|number| number.to_string()).collect();
    // Later jobs find no file, and end at once.
    let spin = format!("[ -e {} ] || exit 0; {spin}", busy.path().display());
    let mut map = vec!["map", "--", "sh", "-c", &spin, ":::"];
    map.extend(numbers.iter().map(String::as_str));

    thread::scope(|scope| {
        let map = scope.spawn(|| cluster.nodes[0].does(&map));
        // Dropped by a panic too, which ends the jobs.
        let busy = busy;
        await_lines(busy.path(), cores);
        await_runs(runs.path(), RUNS);
        drop(busy);
        map.join().unwrap();
    });

    assert_eq!(leadership(&cluster), before);
}

fn shares(test: &str) -> Option<Vec<CpuShare>> {
    let percent = env::var("COVEY_SLOW_PERCENT").map_or(PERCENT, |text| text.parse().unwrap());
    let share = |number| CpuShare::new(&format!("{test}-{number}"), percent);
    let shares: Option<Vec<CpuShare>> = (0..3).map(share).collect();
    if shares.is_none() {
        println!("skipped: the cpu controller of cgroup v1 is not writable");
    }
    shares
}

/// Seats three voters, and adds a schedule whose runs append a line to the returned file.
fn add_schedule(cluster: &Cluster) -> tempfile::NamedTempFile {
    await_full_voter_set(cluster);
    let runs = tempfile::NamedTempFile::new().unwrap();
    let script = format!("echo >> {}", runs.path().display());
    let add = ["schedule", "add", "tick", "*/10 * * * * *", "--", "sh", "-c", &script];
    cluster.nodes[0].does(&add);
    runs
}

fn start_within(cluster: &mut Cluster, shares: &[CpuShare]) {
    let program = env::var_os("COVEY_SLOW_PROGRAM");
    for (node, share) in cluster.nodes.iter_mut().zip(shares) {
        node.update(program.as_deref().map(Path::new));
        // The debug log of the harness would take much of the share.
        node.prepare(&format!("{}; export COVEY_LOG=info", share.entry()));
        node.launch();
    }
    cluster.nodes.iter_mut().for_each(Node::await_endpoint);
}

fn await_runs(file: &Path, more: usize) {
    let took = await_lines(file, fs::read(file).unwrap().len() + more);
    println!("{more} runs took {took:?}");
}

fn await_lines(file: &Path, count: usize) -> Duration {
    let ((), took) = eventually("jobs run", PATIENCE, || match fs::read(file).unwrap().len() {
        lines if lines >= count => Ok(()),
        lines => Err(format!("{lines} of {count} have begun")),
    });
    took
}

/// Returns the leader and the term, once all nodes name the same.
fn leadership(cluster: &Cluster) -> [Value; 2] {
    let of = |node: &Node| {
        let view = node.get("coordination.get", &json!({}));
        ["leader", "term"].map(|field| view["group"][field].clone())
    };
    let (found, _) = eventually("all know one leader", PATIENCE, || {
        let all: Vec<[Value; 2]> = cluster.nodes.iter().map(of).collect();
        let agree = all.iter().all(|one| *one == all[0] && one[0].is_string());
        if agree { Ok(all[0].clone()) } else { Err(format!("{all:?}")) }
    });
    println!("leader and term: {found:?}");
    found
}
