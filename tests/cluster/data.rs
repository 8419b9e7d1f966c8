//! Data folders: after a failover, the new node has all entries that the program reported before
//! the last snapshot.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use covey_cluster::{Cluster, Node, eventually, rounds_or};
use serde_json::Value;

const TIMEOUT: Duration = Duration::from_secs(60);
const ROUNDS: u32 = 50;
/// Number of rounds from one planned move to the next.
const ROUNDS_PER_MOVE: u32 = 5;
/// Minimum number of entries before a fault.
const MIN_ENTRIES: u32 = 100;
/// Further entries for each round of a cycle, so that the faults hit different moments.
const ENTRIES_STEP: u32 = 13;
/// Number of rounds after which the number of entries returns to the minimum.
const CYCLE_ROUNDS: u32 = 8;
/// Tolerance for the reported age of a snapshot. People see the age in seconds, and a busy disk
/// delays entries.
const AGE_TOLERANCE_MS: u64 = 3_000;

#[test]
fn data_follows_a_program_that_moves_or_loses_its_node() {
    follow_data("sqlite", rounds_or(ROUNDS));
}

/// Repeatedly kills the node of a program with a database, and sometimes moves the program.
pub(crate) fn follow_data(database: &str, rounds: u32) {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let scratch = tempfile::tempdir().unwrap();
    // This class does not wait for the return of a killed node.
    let class_option = ["--class", "any-partition"];
    let journal =
        Journal::start(&cluster.nodes[0], "journal", database, &class_option, scratch.path());
    let (mut instance, _) = journal.await_instance(0);
    for round in 0..rounds {
        let entries = usize::try_from(MIN_ENTRIES + ENTRIES_STEP * (round % CYCLE_ROUNDS)).unwrap();
        if round.is_multiple_of(ROUNDS_PER_MOVE) {
            journal.await_entries(entries);
            instance = move_program(&cluster, &journal);
        }
        journal.await_entries(entries);
        instance = kill_host_node(&mut cluster, &journal, &instance);
    }
}

/// Moves the program, and checks that no entry is lost. Returns the first report of the new
/// instance.
fn move_program(cluster: &Cluster, journal: &Journal) -> Value {
    let host_index = host_index_of(cluster);
    let [target, caller] = [1, 2].map(|step| &cluster.nodes[(host_index + step) % 3]);
    let report_count = journal.reports().len();
    caller.cli_ok(&["agent", "move", "journal", target.name()]);
    let (first_report, earlier_reports) = journal.await_instance(report_count);
    check(&first_report, last_entry(&earlier_reports, u64::MAX));
    // Removes the preference for the target node, which would bring the program back after a
    // failover.
    caller.cli_ok(&["agent", "move", "journal", "--anywhere"]);
    first_report
}

/// Kills the node of the program, which continues from the last snapshot; the files on the killed
/// node become a conflict.
///
/// `instance` is the first report of the running instance. Returns the first report of the new
/// instance.
fn kill_host_node(cluster: &mut Cluster, journal: &Journal, instance: &Value) -> Value {
    let victim_index = host_index_of(cluster);
    let observer_index = (victim_index + 1) % 3;
    let (snapshot_ms, _) = eventually("a second node has a copy", TIMEOUT, || {
        let agent = cluster.nodes[observer_index].agent("journal");
        let taken_ms = agent["data"]["taken"].as_u64();
        let is_replicated =
            agent["data"]["nodes"].as_array().is_some_and(|nodes| !nodes.is_empty());
        let snapshot_ms = taken_ms.filter(|taken_ms| Some(*taken_ms) > instance["ms"].as_u64());
        snapshot_ms.filter(|_| is_replicated).ok_or_else(|| agent.to_string())
    });
    let report_count = journal.reports().len();
    cluster.nodes[victim_index].kill();
    let (first_report, earlier_reports) = journal.await_instance(report_count);
    check(&first_report, last_entry(&earlier_reports, snapshot_ms));
    // The new instance must write an entry. If its data were unchanged, it would give way to the
    // returning node, and no conflict would arise.
    journal.await_entries(1);

    cluster.nodes[victim_index].start();
    let victim = &cluster.nodes[victim_index];
    let observer = &cluster.nodes[observer_index];
    let last_written = last_entry(&earlier_reports, u64::MAX);
    // There is a conflict only if the last snapshot lacked some entries.
    if first_report["file"].as_u64() < Some(last_written) {
        journal.take_conflict(observer, last_written);
    }
    let events = observer.cli_ok(&["event", "query", "--kind", "data_restored"]);
    let event = &events["events"][0];
    assert_eq!(event["payload"]["node"], victim.id(), "{events}");
    check_age(event, &first_report, &earlier_reports);
    cluster.await_all();
    first_report
}

/// Returns the index of the program's node.
fn host_index_of(cluster: &Cluster) -> usize {
    let (node_id, _) = eventually("the program runs", TIMEOUT, || {
        let agent = cluster.nodes[0].agent("journal");
        let is_running = agent["phase"] == "running";
        agent["node"]
            .as_str()
            .filter(|_| is_running)
            .map(str::to_owned)
            .ok_or_else(|| agent.to_string())
    });
    cluster.index_of(&node_id)
}

/// Checks the first report of an instance: its file and its database hold all entries up to `last`,
/// and the database is intact.
pub(crate) fn check(first_report: &Value, last: u64) {
    assert!(last > 0);
    assert_eq!(first_report["check"], "ok", "{first_report}");
    for store in ["file", "database"] {
        assert!(first_report[store].as_u64().unwrap() >= last, "{last} is not in {first_report}");
    }
}

/// Checks the snapshot age that an event reports. It must match the last entry in the snapshot.
fn check_age(event: &Value, first_report: &Value, earlier_reports: &[Value]) {
    let is_in_copy = |report: &&Value| {
        report["entry"].is_u64() && report["entry"].as_u64() <= first_report["file"].as_u64()
    };
    let written_ms = earlier_reports.iter().rfind(is_in_copy).unwrap()["ms"].as_u64().unwrap();
    let age = event["stamp"]["wall"].as_u64().unwrap() - written_ms;
    let reported_age = event["payload"]["age_ms"].as_u64().unwrap();
    assert!(reported_age.abs_diff(age) < AGE_TOLERANCE_MS, "{reported_age} ms instead of {age} ms");
}

/// Returns the last entry that an instance reported before the time `until`.
pub(crate) fn last_entry(reports: &[Value], until: u64) -> u64 {
    let mut entries = reports.iter().rev().filter(|report| report["ms"].as_u64() < Some(until));
    entries.find_map(|report| report["entry"].as_u64()).unwrap()
}

/// Agent that writes numbered entries to its data folder. All instances report to one file.
pub(crate) struct Journal {
    pub(crate) name: &'static str,
    file: PathBuf,
}

impl Journal {
    /// Starts the agent with a database and further options of the command line; the file with the
    /// reports is in `folder`.
    pub(crate) fn start(
        node: &Node,
        name: &'static str,
        database: &str,
        options: &[&str],
        folder: &Path,
    ) -> Self {
        let file = folder.join(name);
        let start = ["start", name, "--keep-data", "--copy-every", "1s"];
        let program = ["--", "python3", "agents/journal.py", file.to_str().unwrap(), database];
        node.cli_ok(&[&start[..], options, &program[..]].concat());
        Self { name, file }
    }

    /// Starts an agent with the name of its database, and with all defaults.
    pub(crate) fn with_defaults(node: &Node, database: &'static str, folder: &Path) -> Self {
        let file = folder.join(database);
        let program = ["python3", "agents/journal.py", file.to_str().unwrap(), database, "0.05"];
        node.cli_ok(&[&["start", database, "--keep-data", "--"], &program[..]].concat());
        Self { name: database, file }
    }

    pub(crate) fn reports(&self) -> Vec<Value> {
        let text = fs::read_to_string(&self.file).unwrap_or_default();
        // The last line may be incomplete.
        text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
    }

    /// Waits for further entries; returns the number of reports.
    pub(crate) fn await_entries(&self, count: usize) -> usize {
        let target_count = self.reports().len() + count;
        let (count, _) = eventually("it writes", TIMEOUT, || match self.reports().len() {
            count if count < target_count => Err(count.to_string()),
            count => Ok(count),
        });
        count
    }

    /// Waits for a new instance among the reports after the first `skip`. Returns its first report,
    /// and all earlier reports.
    pub(crate) fn await_instance(&self, skip: usize) -> (Value, Vec<Value>) {
        let (result, _) = eventually("the next instance begins", TIMEOUT, || {
            let mut reports = self.reports();
            let is_first = |report: &Value| report.get("check").is_some();
            let index = reports.iter().skip(skip).position(is_first);
            let index = skip + index.ok_or_else(|| reports.len().to_string())?;
            let first = reports.swap_remove(index);
            reports.truncate(index);
            Ok((first, reports))
        });
        result
    }

    /// Returns the ids of the conflicts: snapshots with changes that the running agent lacks.
    pub(crate) fn conflicts(&self, node: &Node) -> Vec<String> {
        let history = node.cli_ok(&["data", "ls", self.name]);
        let is_conflict = |snapshot: &&Value| {
            snapshot["standing"] == "conflict" || snapshot["standing"] == "last_seconds"
        };
        let conflicts = history["snapshots"].as_array().unwrap().iter().filter(is_conflict);
        conflicts.map(|conflict| conflict["id"].as_str().unwrap().to_owned()).collect()
    }

    /// Waits for a conflict that contains the entry `last`, and discards the conflict. Returns the
    /// text of its file `entries`.
    pub(crate) fn take_conflict(&self, node: &Node, last: u64) -> String {
        let ((id, entries), _) = eventually("the former folder is listed", TIMEOUT, || {
            let id = self.conflicts(node).pop().ok_or("no conflict")?;
            let scratch = tempfile::tempdir().unwrap();
            let folder = scratch.path().join("files");
            // The command may fail, because a later snapshot of the same node may replace this
            // conflict meanwhile. The next poll then tries again.
            drop(node.cli(&["data", "get", self.name, &id, folder.to_str().unwrap()]));
            let entries = fs::read_to_string(folder.join("entries")).unwrap_or_default();
            let newest_entry = entries.split_whitespace().last().and_then(|word| word.parse().ok());
            if newest_entry >= Some(last) {
                Ok((id, entries))
            } else {
                Err(format!("{newest_entry:?}"))
            }
        });
        node.cli_ok(&["data", "discard", self.name, &id]);
        entries
    }
}
