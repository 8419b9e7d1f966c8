//! Slow computers keep one leader, and run their schedules.
//!
//! `COVEY_SLOW_PROGRAM` names the `covey` program that the nodes run, and `COVEY_SLOW_PERCENT`
//! their share of a core. An optimised build should pass with 5 %; the default suits an unoptimised
//! one.

use std::{env, fs, path::Path, thread, time::Duration};

use covey_cluster::{Cluster, CpuShare, Delay, Node, api::NodeId, eventually, site};

const DEFAULT_CPU_PERCENT: u32 = 20;
const TIMEOUT: Duration = Duration::from_mins(4);
/// Number of scheduled runs, at least ten seconds apart, during which the leader must not change.
const RUNS: usize = 6;

#[test]
fn slow_nodes_with_one_second_round_trips_keep_one_leader_and_run_their_schedules() {
    let Some(shares) = create_cpu_shares("apart") else {
        return;
    };
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let runs = add_schedule(&cluster);
    cluster.nodes.iter_mut().for_each(Node::kill);
    // A round trip crosses two cables in both directions, so it takes one second.
    let delay = |node: &Node| Delay::on(&cluster.lan, node.host(), Duration::from_millis(250));
    let _delays: Vec<Delay> = cluster.nodes.iter().map(delay).collect();
    start_with_cpu_shares(&mut cluster, &shares);
    await_runs(runs.path(), 2);
    let before = leadership(&cluster);

    await_runs(runs.path(), RUNS);

    assert_eq!(leadership(&cluster), before);
}

#[test]
fn nodes_saturated_by_a_map_keep_one_leader_and_run_their_schedules() {
    let Some(shares) = create_cpu_shares("filled") else {
        return;
    };
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let runs = add_schedule(&cluster);
    cluster.nodes.iter_mut().for_each(Node::kill);
    start_with_cpu_shares(&mut cluster, &shares);
    await_runs(runs.path(), 1);
    let before = leadership(&cluster);
    let busy_file = tempfile::NamedTempFile::new().unwrap();
    let spin = format!("echo >> {0}; while [ -s {0} ]; do :; done", busy_file.path().display());
    let cores = 3 * thread::available_parallelism().map_or(2, usize::from);
    let numbers: Vec<String> = (0..2 * cores).map(|number| number.to_string()).collect();
    // Jobs that start after the file has been removed exit at once.
    let spin = format!("[ -e {} ] || exit 0; {spin}", busy_file.path().display());
    let mut map = vec!["map", "--", "sh", "-c", &spin, ":::"];
    map.extend(numbers.iter().map(String::as_str));

    thread::scope(|scope| {
        let map = scope.spawn(|| cluster.nodes[0].cli_ok(&map));
        // Moves the file into the scope, so that a panic also removes it and thereby ends the jobs.
        let busy_file = busy_file;
        await_lines(busy_file.path(), cores);
        await_runs(runs.path(), RUNS);
        drop(busy_file);
        map.join().unwrap();
    });

    assert_eq!(leadership(&cluster), before);
}

/// A copy that fills a slow link delays everything else on it like this.
#[test]
fn service_is_reached_through_a_computer_with_slow_round_trips() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [host, gateway] = [&cluster.nodes[0], &cluster.nodes[1]];
    cluster.start(site("wiki").on(host));
    host.await_page("wiki");

    // A tunnel takes two round trips to open, and so more than the first attempt waits.
    let _delay = Delay::on(&cluster.lan, gateway.host(), Duration::from_millis(600));

    assert_eq!(gateway.await_page("wiki"), host.id().to_string());
}

/// Creates a CPU share for each of three nodes; `None` if control groups are not available.
fn create_cpu_shares(test: &str) -> Option<Vec<CpuShare>> {
    let percent =
        env::var("COVEY_SLOW_PERCENT").map_or(DEFAULT_CPU_PERCENT, |text| text.parse().unwrap());
    let share = |number| CpuShare::new(&format!("{test}-{number}"), percent);
    let shares: Option<Vec<CpuShare>> = (0..3).map(share).collect();
    shares.or_else(|| covey_cluster::skip("the cpu controller of cgroup v1 is not writable"))
}

/// Waits for three voters, and adds a schedule whose runs append a line to the returned file.
fn add_schedule(cluster: &Cluster) -> tempfile::NamedTempFile {
    cluster.await_full_voter_set();
    let runs = tempfile::NamedTempFile::new().unwrap();
    let script = format!("echo >> {}", runs.path().display());
    let add = ["schedule", "add", "tick", "*/10 * * * * *", "--", "sh", "-c", &script];
    cluster.nodes[0].cli_ok(&add);
    runs
}

fn start_with_cpu_shares(cluster: &mut Cluster, shares: &[CpuShare]) {
    let program = env::var_os("COVEY_SLOW_PROGRAM");
    for (node, share) in cluster.nodes.iter_mut().zip(shares) {
        node.set_program(program.as_deref().map(Path::new));
        // The debug log of the harness would take much of the share.
        node.prepare(&format!("{}; export COVEY_LOG=info", share.entry()));
        node.launch();
    }
    cluster.nodes.iter_mut().for_each(Node::await_endpoint);
}

fn await_runs(file: &Path, additional_runs: usize) {
    let elapsed = await_lines(file, fs::read(file).unwrap().len() + additional_runs);
    println!("{additional_runs} runs took {elapsed:?}");
}

/// Waits until `file` has `count` lines, and returns the time taken. All lines are empty, so the
/// length of the file is their number.
fn await_lines(file: &Path, count: usize) -> Duration {
    let ((), elapsed) = eventually("jobs run", TIMEOUT, || match fs::read(file).unwrap().len() {
        lines if lines >= count => Ok(()),
        lines => Err(format!("{lines} of {count} have begun")),
    });
    elapsed
}

/// Returns the leader and the term, once all nodes name the same.
fn leadership(cluster: &Cluster) -> (Option<NodeId>, u64) {
    let leader_and_term = |node: &Node| {
        let group = node.raft_group();
        (group.leader, group.term)
    };
    let (common_view, _) = eventually("all know one leader", TIMEOUT, || {
        let views: Vec<_> = cluster.nodes.iter().map(leader_and_term).collect();
        let all_agree = views
            .iter()
            .all(|node_view| *node_view == views[0] && node_view.0.is_some());
        if all_agree {
            Ok(views[0])
        } else {
            Err(format!("{views:?}"))
        }
    });
    println!("leader and term: {common_view:?}");
    common_view
}
