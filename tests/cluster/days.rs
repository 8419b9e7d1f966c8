//! Everyday faults on real nodes with real databases: every acknowledged entry stays in the data
//! folder or in a listed conflict.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    time::{Duration, Instant},
};

use covey_cluster::{
    AgentViewExt as _, Cluster, Lan, Node, Volume,
    api::{AgentView, DataHistory, ProblemKind, Wall},
    eventually, hold, processes_of,
};
use covey_simulator::rng::SimRng;

use crate::data::{Journal, Report};

/// Time limit from the end of a fault until every agent has exactly one instance.
const RECOVERY_TIMEOUT: Duration = Duration::from_mins(5);
/// Duration of a fault that is too short for the takeover of an agent with data.
const SHORT_FAULT: Duration = Duration::from_secs(12);
/// Duration of a fault that is long enough for a takeover.
const LONG_FAULT: Duration = Duration::from_secs(45);
const DATABASES: [&str; 3] = ["sqlite", "postgresql", "redis"];

/// `COVEY_FAULT_MINUTES` sets the duration, and `COVEY_SEED` the order of the faults.
#[test]
fn random_faults_lose_no_entry_and_repeat_no_job() {
    let Some(mut cluster) = Cluster::with_router(3) else {
        return;
    };
    let env_number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse().ok());
    let end = Instant::now() + Duration::from_mins(env_number("COVEY_FAULT_MINUTES").unwrap_or(5));
    let mut rng = SimRng::new(env_number("COVEY_SEED").unwrap_or(1), 0);
    let scratch = tempfile::tempdir().unwrap();
    let start = |database| Journal::with_defaults(&cluster.nodes[0], database, scratch.path());
    let journals = DATABASES.map(start);
    let mut discarded_entries = BTreeSet::new();
    let jobs = scratch.path().join("jobs");
    await_stable(&cluster, &journals);

    for round in (0..1_000).take_while(|_| Instant::now() < end) {
        let victim = cluster.host_index(journals[rng.index(journals.len())].name);
        let script = format!("echo {round} >> {}; sleep 6", jobs.display());
        drop(cluster.nodes[(victim + 1) % 3].cli(&["run", "--detach", "--", "sh", "-c", &script]));
        let (fault, may_lose) = inject_random_fault(&mut cluster, victim, &mut rng);
        eprintln!("{fault} of {}", cluster.nodes[victim].name());
        await_stable(&cluster, &journals);

        for journal in &journals {
            let missing_count = settle_conflicts(&cluster, journal, &mut discarded_entries);
            assert!(
                may_lose || missing_count == 0,
                "{fault}: {missing_count} entries left {}",
                journal.name
            );
        }
    }

    let job_starts = fs::read_to_string(jobs).unwrap();
    assert_eq!(
        job_starts.lines().count(),
        job_starts.lines().collect::<BTreeSet<_>>().len(),
        "{job_starts}"
    );
}

/// The standby resumes from sleep before its network is back, and stays without network for longer
/// than any takeover wait.
#[test]
fn standby_that_resumes_without_network_starts_nothing() {
    let Some(cluster) = Cluster::with_router(2) else { return };
    let scratch = tempfile::tempdir().unwrap();
    let journals = [Journal::with_defaults(&cluster.nodes[0], "sqlite", scratch.path())];
    await_stable(&cluster, &journals);
    let standby = &cluster.nodes[1 - cluster.host_index("sqlite")];

    standby.freeze();
    standby.unplug();
    hold(SHORT_FAULT);
    standby.thaw();
    hold(LONG_FAULT + LONG_FAULT);
    standby.plug();

    await_stable(&cluster, &journals);
    assert_eq!(instances(&journals[0]).len(), 1);
}

/// Both computers lose power, and their file systems lose all unsynced writes. Only the standby
/// starts again.
#[test]
fn person_continues_from_the_standby_after_a_power_cut() {
    let Some(()) = covey_cluster::require_root() else {
        return;
    };
    let Some(mut cluster) = Cluster::with_router(2) else {
        return;
    };
    cluster.nodes.iter_mut().for_each(Node::kill);
    let volumes: Vec<Volume> = cluster
        .nodes
        .iter()
        .map(|node| Volume::journaled(&node.data(), 400))
        .collect();
    cluster.nodes.iter_mut().for_each(Node::start);
    let scratch = tempfile::tempdir().unwrap();
    let journals = [Journal::with_defaults(&cluster.nodes[0], "sqlite", scratch.path())];
    await_stable(&cluster, &journals);
    let host_index = cluster.host_index("sqlite");
    let journal = &journals[0];
    let report_count = journal.await_entries(300);
    let Wall(snapshot_ms) = cluster.nodes[1 - host_index].agent("sqlite").data.unwrap().taken;

    cluster.nodes.iter().for_each(Node::unplug);
    volumes.iter().for_each(Volume::cut_power);
    cluster.nodes.iter_mut().for_each(Node::kill);
    cluster.await_processes::<0>("sqlite");
    volumes[1 - host_index].remount();
    let standby = &mut cluster.nodes[1 - host_index];
    standby.plug();
    standby.start();
    eventually("the agent waits for a person", RECOVERY_TIMEOUT, || {
        let history: DataHistory = standby.cli_as(&["data", "ls", "sqlite"]);
        let has_offer = history.wait.as_ref().is_some_and(|wait| wait.offer.is_some());
        if has_offer { Ok(()) } else { Err(format!("{history:?}")) }
    });
    assert_eq!(instances(journal).len(), 1);
    standby.cli_ok(&["data", "accept-loss", "sqlite"]);

    let (first_report, earlier_reports) = journal.await_instance(report_count);
    crate::data::check(&first_report, crate::data::last_entry(&earlier_reports, snapshot_ms));
}

/// Causes a random fault and ends it. Returns the name of the fault, and `true` if the fault
/// permits a takeover.
fn inject_random_fault(
    cluster: &mut Cluster,
    victim: usize,
    rng: &mut SimRng,
) -> (&'static str, bool) {
    let Cluster { lan, nodes } = cluster;
    let is_long = rng.chance(500);
    let node = &mut nodes[victim];
    let duration = if is_long { LONG_FAULT } else { SHORT_FAULT };
    match rng.below(8) {
        0 => {
            lan.stop_router(&[]);
            hold(LONG_FAULT);
            lan.start_router();
            ("restart of the router", false)
        }
        1 => {
            node.unplug();
            hold(duration);
            node.plug();
            ("lost link", is_long)
        }
        2 => {
            node.unplug();
            node.kill();
            hold(duration);
            node.plug();
            node.start();
            ("power failure", is_long)
        }
        3 => {
            let hosts = (1..=3).filter(|host| *host != node.host()).map(Lan::address);
            let hosts = hosts
                .map(|address| address.to_string())
                .collect::<Vec<_>>()
                .join(", ");
            let rules = ["saddr", "daddr"].map(|end| format!("ip {end} {{ {hosts} }}"));
            lan.drop_matching_packets(node.host(), &[&rules[0]], &[&rules[1]]);
            hold(duration);
            lan.drop_matching_packets(node.host(), &[], &[]);
            ("split beside the router", is_long)
        }
        4 => {
            node.cli_ok(&["node", "stop"]);
            node.await_exit(RECOVERY_TIMEOUT);
            hold(SHORT_FAULT);
            node.start();
            ("shutdown", false)
        }
        5 => {
            lan.set_packet_loss(node.host(), 15);
            hold(SHORT_FAULT);
            lan.set_packet_loss(node.host(), 0);
            ("packet loss", false)
        }
        6 => {
            let other_indexes = [1, 2].map(|step| (victim + step) % 3);
            other_indexes.iter().for_each(|index| nodes[*index].unplug());
            await_data_problem(&nodes[victim]);
            other_indexes.iter().for_each(|index| nodes[*index].plug());
            // The others are cut off for longer than the takeover wait, too.
            ("absence of all but one", true)
        }
        _ => {
            nodes.iter().for_each(Node::unplug);
            nodes.iter_mut().for_each(Node::kill);
            for next in [1, 2, 0].map(|step| (victim + step) % 3) {
                nodes[next].plug();
                nodes[next].start();
                hold(SHORT_FAULT);
            }
            ("power cut in the house", false)
        }
    }
}

/// Waits until a node reports data that exists only on its own disk.
fn await_data_problem(node: &Node) {
    let ((), elapsed) = eventually("the risk is reported", RECOVERY_TIMEOUT, || {
        let problems = Vec::from_iter(node.status().all_problems().cloned());
        let is_reported = problems
            .iter()
            .any(|problem| problem.kind == ProblemKind::DataUnprotected);
        is_reported.then_some(()).ok_or_else(|| format!("{problems:?}"))
    });
    eprintln!("the risk was reported after {elapsed:?}");
}

/// Waits until every agent has exactly one instance that writes, and a snapshot on a second node.
/// Checks that every instance so far has found an intact database.
pub(crate) fn await_stable(cluster: &Cluster, journals: &[Journal]) {
    for journal in journals {
        eventually(&format!("{} runs once", journal.name), RECOVERY_TIMEOUT, || {
            let report_count = journal.reports().len();
            hold(Duration::from_secs(2));
            let agents: Vec<_> =
                cluster.nodes.iter().map(|node| node.agent(journal.name)).collect();
            let is_stable = |agent: &AgentView| {
                agent.is_running() && agent.node == agents[0].node && agent.copied_at().is_some()
            };
            let reports = journal.reports();
            let writers: BTreeSet<u64> =
                reports[report_count..].iter().map(|report| report.epoch).collect();
            let has_one_writer =
                !processes_of(journal.name, &cluster.nodes).is_empty() && writers.len() == 1;
            (has_one_writer && agents.iter().all(is_stable))
                .then_some(())
                .ok_or_else(|| format!("{agents:?}"))
        });
        for first_report in instances(journal) {
            assert_eq!(first_report.check.as_deref(), Some("ok"));
        }
    }
}

/// Waits until each acknowledged entry is in the folder or in a listed conflict, and discards the
/// conflicts. Returns the number of entries that were only in conflicts, and adds them to
/// `discarded_entries`.
pub(crate) fn settle_conflicts(
    cluster: &Cluster,
    journal: &Journal,
    discarded_entries: &mut BTreeSet<String>,
) -> usize {
    let node = &cluster.nodes[0];
    let name = journal.name;
    let acknowledged_entries: Vec<String> =
        journal.reports().iter().filter_map(Report::line).collect();
    let ((missing_entries, conflicts), _) =
        eventually("each entry is kept", RECOVERY_TIMEOUT, || {
            let folder = cluster.nodes[cluster.host_index(name)].data().join("data").join(name);
            let folder_entries = entries(&folder.join("files"));
            let is_missing = |entry: &&String| {
                !folder_entries.contains(*entry) && !discarded_entries.contains(*entry)
            };
            let missing_entries: BTreeSet<String> =
                acknowledged_entries.iter().filter(is_missing).cloned().collect();
            let conflicts = journal.conflicts(node);
            let mut conflict_entries = BTreeSet::new();
            for id in &conflicts {
                let scratch = tempfile::tempdir().unwrap();
                let files = scratch.path().join("files");
                node.cli_ok(&["data", "get", name, id, files.to_str().unwrap()]);
                conflict_entries.extend(entries(&files));
            }
            match missing_entries.difference(&conflict_entries).count() {
                0 => Ok((missing_entries, conflicts)),
                count => Err(format!("{count} entries of {name} are lost")),
            }
        });
    for id in conflicts {
        node.cli_ok(&["data", "discard", name, &id]);
    }
    let count = missing_entries.len();
    discarded_entries.extend(missing_entries);
    count
}

fn entries(folder: &Path) -> BTreeSet<String> {
    let text = fs::read_to_string(folder.join("entries")).unwrap_or_default();
    text.lines().map(str::to_owned).collect()
}

/// Returns the first report of each instance.
fn instances(journal: &Journal) -> Vec<Report> {
    journal
        .reports()
        .into_iter()
        .filter(|report| report.check.is_some())
        .collect()
}
