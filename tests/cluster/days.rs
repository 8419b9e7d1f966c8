//! Ordinary days on real nodes with real databases: no acknowledged entry is lost without a trace.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    time::{Duration, Instant},
};

use covey_cluster::{Cluster, Lan, Node, Volume, eventually, hold, processes_of};
use covey_sim::rng::SimRng;
use serde_json::{Value, json};

use crate::data::Journal;

/// Time after the end of a fault within which every agent runs once.
const RECOVERY: Duration = Duration::from_mins(5);
/// Duration of a fault after which no agent with data is taken over yet, and of one after which it is.
const BRIEF: Duration = Duration::from_secs(12);
const LONG: Duration = Duration::from_secs(45);
const DATABASES: [&str; 3] = ["sqlite", "postgresql", "redis"];

/// `COVEY_FAULT_MINUTES` sets the duration, and `COVEY_SEED` the order of the faults.
#[test]
fn random_faults_lose_no_entry_and_repeat_no_job() {
    let Some(mut cluster) = Cluster::with_router(3) else { return };
    let number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse().ok());
    let end = Instant::now() + Duration::from_mins(number("COVEY_FAULT_MINUTES").unwrap_or(5));
    let mut rng = SimRng::new(number("COVEY_SEED").unwrap_or(1), 0);
    let scratch = tempfile::tempdir().unwrap();
    let start = |database| Journal::with_defaults(&cluster.nodes[0], database, scratch.path());
    let journals = DATABASES.map(start);
    let mut given_up = BTreeSet::new();
    let jobs = scratch.path().join("jobs");
    await_calm(&cluster, &journals);

    for round in (0..1_000).take_while(|_| Instant::now() < end) {
        let victim = holder(&cluster, journals[rng.index(journals.len())].name);
        let script = format!("echo {round} >> {}; sleep 6", jobs.display());
        drop(cluster.nodes[(victim + 1) % 3].cli(&["run", "--detach", "--", "sh", "-c", &script]));
        let (fault, may_lose) = strike(&mut cluster, victim, &mut rng);
        eprintln!("{fault} of {}", cluster.nodes[victim].name());
        await_calm(&cluster, &journals);

        for journal in &journals {
            let missing = settle_conflicts(&cluster, journal, &mut given_up);
            assert!(may_lose || missing == 0, "{fault}: {missing} entries left {}", journal.name);
        }
    }

    let begun = fs::read_to_string(jobs).unwrap();
    assert_eq!(begun.lines().count(), begun.lines().collect::<BTreeSet<_>>().len(), "{begun}");
}

/// The standby wakes before its network, and stays without it for longer than any wait.
#[test]
fn standby_that_wakes_alone_starts_nothing() {
    let Some(cluster) = Cluster::with_router(2) else { return };
    let scratch = tempfile::tempdir().unwrap();
    let journals = [Journal::with_defaults(&cluster.nodes[0], "sqlite", scratch.path())];
    await_calm(&cluster, &journals);
    let standby = &cluster.nodes[1 - holder(&cluster, "sqlite")];

    standby.freeze();
    standby.unplug();
    hold(BRIEF);
    standby.thaw();
    hold(LONG + LONG);
    standby.plug();

    await_calm(&cluster, &journals);
    assert_eq!(instances(&journals[0]).len(), 1);
}

/// The file systems lose what was not synced, and the computer of the agent stays dead.
#[test]
fn person_continues_from_the_standby_after_a_power_cut() {
    let Some(mut cluster) = Cluster::with_router(2) else { return };
    cluster.nodes.iter_mut().for_each(Node::kill);
    let volumes: Vec<Volume> = cluster.nodes.iter().map(|it| Volume::journaled(it, 400)).collect();
    cluster.nodes.iter_mut().for_each(Node::start);
    let scratch = tempfile::tempdir().unwrap();
    let journals = [Journal::with_defaults(&cluster.nodes[0], "sqlite", scratch.path())];
    await_calm(&cluster, &journals);
    let lost = holder(&cluster, "sqlite");
    let journal = &journals[0];
    let known = journal.await_entries(300);
    let copied = cluster.nodes[1 - lost].agent("sqlite")["data"]["taken"].as_u64();

    cluster.nodes.iter().for_each(Node::unplug);
    volumes.iter().for_each(Volume::cut_power);
    cluster.nodes.iter_mut().for_each(Node::kill);
    eventually("the programs have ended", RECOVERY, || {
        let left = processes_of("sqlite", &cluster.nodes);
        left.is_empty().then_some(()).ok_or_else(|| format!("{left:?}"))
    });
    volumes[1 - lost].remount();
    let standby = &mut cluster.nodes[1 - lost];
    standby.plug();
    standby.start();
    eventually("it waits for a person", RECOVERY, || {
        let history = standby.does(&["data", "ls", "sqlite"]);
        history["wait"]["offer"].is_object().then_some(()).ok_or_else(|| history.to_string())
    });
    assert_eq!(instances(journal).len(), 1);
    standby.does(&["data", "accept-loss", "sqlite"]);

    let (found, earlier) = journal.await_instance(known);
    crate::data::check(&found, crate::data::last_entry(&earlier, copied.unwrap()));
}

/// Causes a fault and ends it. Returns its name, and `true` if it permits a takeover.
fn strike(cluster: &mut Cluster, victim: usize, rng: &mut SimRng) -> (&'static str, bool) {
    let Cluster { lan, nodes } = cluster;
    let is_long = rng.chance(500);
    let node = &mut nodes[victim];
    let time = if is_long { LONG } else { BRIEF };
    match rng.below(8) {
        0 => {
            lan.stop_router(&[]);
            hold(LONG);
            lan.start_router();
            ("restart of the router", false)
        }
        1 => {
            node.unplug();
            hold(time);
            node.plug();
            ("lost link", is_long)
        }
        2 => {
            node.unplug();
            node.kill();
            hold(time);
            node.plug();
            node.start();
            ("power failure", is_long)
        }
        3 => {
            let hosts = (1..=3).filter(|host| *host != node.host()).map(Lan::address);
            let hosts = hosts.map(|address| address.to_string()).collect::<Vec<_>>().join(", ");
            let rules = ["saddr", "daddr"].map(|end| format!("ip {end} {{ {hosts} }}"));
            lan.shut(node.host(), &[&rules[0]], &[&rules[1]]);
            hold(time);
            lan.shut(node.host(), &[], &[]);
            ("split beside the router", is_long)
        }
        4 => {
            node.does(&["node", "stop"]);
            node.ended(RECOVERY);
            hold(BRIEF);
            node.start();
            ("shutdown", false)
        }
        5 => {
            lan.lose(node.host(), 15);
            hold(BRIEF);
            lan.lose(node.host(), 0);
            ("packet loss", false)
        }
        6 => {
            let others = [1, 2].map(|step| (victim + step) % 3);
            others.iter().for_each(|other| nodes[*other].unplug());
            await_data_problem(&nodes[victim]);
            others.iter().for_each(|other| nodes[*other].plug());
            // The others are cut off for longer than the takeover wait, too.
            ("absence of all but one", true)
        }
        _ => {
            nodes.iter().for_each(Node::unplug);
            nodes.iter_mut().for_each(Node::kill);
            for next in [1, 2, 0].map(|step| (victim + step) % 3) {
                nodes[next].plug();
                nodes[next].start();
                hold(BRIEF);
            }
            ("power cut in the house", false)
        }
    }
}

/// Waits until a node reports that data is on its disk alone.
fn await_data_problem(node: &Node) {
    let ((), took) = eventually("the risk is reported", RECOVERY, || {
        let problems = node.get("status.get", &json!({}))["problems"].take();
        let is_reported =
            problems.as_array().into_iter().flatten().any(|it| it["kind"] == "data_unprotected");
        is_reported.then_some(()).ok_or_else(|| problems.to_string())
    });
    eprintln!("the risk was reported after {took:?}");
}

/// Waits until every agent runs once, writes, and has a snapshot on a second node; every instance has
/// found a sound database.
fn await_calm(cluster: &Cluster, journals: &[Journal]) {
    for journal in journals {
        eventually(&format!("{} runs once", journal.name), RECOVERY, || {
            let before = journal.reports().len();
            hold(Duration::from_secs(2));
            let agents: Vec<Value> =
                cluster.nodes.iter().map(|it| it.agent(journal.name)).collect();
            let is_calm = |agent: &Value| {
                let is_copied = agent["data"]["nodes"].as_array().is_some_and(|it| !it.is_empty());
                agent["phase"] == "running" && agent["node"] == agents[0]["node"] && is_copied
            };
            let reports = journal.reports();
            let writers: BTreeSet<Option<u64>> =
                reports[before..].iter().map(|report| report["epoch"].as_u64()).collect();
            let runs = !processes_of(journal.name, &cluster.nodes).is_empty() && writers.len() == 1;
            (runs && agents.iter().all(is_calm)).then_some(()).ok_or_else(|| format!("{agents:?}"))
        });
        instances(journal).iter().for_each(|first| assert_eq!(first["check"], "ok", "{first}"));
    }
}

/// Waits until each acknowledged entry is in the folder or in a listed conflict, and discards the
/// conflicts. Returns the number of entries that were in conflicts alone.
fn settle_conflicts(
    cluster: &Cluster,
    journal: &Journal,
    given_up: &mut BTreeSet<String>,
) -> usize {
    let asked = &cluster.nodes[0];
    let name = journal.name;
    let line = |report: &Value| format!("{} {}", report["epoch"], report["entry"]);
    let acknowledged: Vec<String> =
        journal.reports().iter().filter(|report| report["entry"].is_u64()).map(line).collect();
    let ((missing, conflicts), _) = eventually("each entry is kept", RECOVERY, || {
        let folder = cluster.nodes[holder(cluster, name)].data().join("data").join(name);
        let present = entries(&folder.join("files"));
        let is_missing = |it: &&String| !present.contains(*it) && !given_up.contains(*it);
        let missing: BTreeSet<String> = acknowledged.iter().filter(is_missing).cloned().collect();
        let conflicts = journal.conflicts(asked);
        let mut listed = BTreeSet::new();
        for id in &conflicts {
            let scratch = tempfile::tempdir().unwrap();
            let files = scratch.path().join("files");
            asked.does(&["data", "get", name, id, files.to_str().unwrap()]);
            listed.extend(entries(&files));
        }
        match missing.difference(&listed).count() {
            0 => Ok((missing, conflicts)),
            count => Err(format!("{count} entries of {name} are nowhere")),
        }
    });
    for id in conflicts {
        asked.does(&["data", "discard", name, &id]);
    }
    let count = missing.len();
    given_up.extend(missing);
    count
}

fn entries(folder: &Path) -> BTreeSet<String> {
    let text = fs::read_to_string(folder.join("entries")).unwrap_or_default();
    text.lines().map(str::to_owned).collect()
}

/// Returns the first report of each instance.
fn instances(journal: &Journal) -> Vec<Value> {
    journal.reports().into_iter().filter(|report| report.get("check").is_some()).collect()
}

fn holder(cluster: &Cluster, name: &str) -> usize {
    let (node, _) = eventually("the agent has a node", RECOVERY, || {
        let agent = cluster.nodes[0].agent(name);
        agent["node"].as_str().map(str::to_owned).ok_or_else(|| agent.to_string())
    });
    cluster.place_of(&node)
}
