//! Data folders: the next node has all entries that the program reported before the last snapshot.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use covey_cluster::{Cluster, Node, eventually, rounds_or};
use serde_json::Value;

const PATIENCE: Duration = Duration::from_secs(60);
const ROUNDS: u32 = 50;
/// Rounds for each planned move.
const PER_MOVE: u32 = 5;
/// Entries before a fault; most rounds add some, so that the faults hit different moments.
const ENTRIES: u32 = 100;
const MORE_ENTRIES: u32 = 13;
/// Rounds after which the number of entries is the same again.
const CYCLE: u32 = 8;
/// Precision of the age of a snapshot, in milliseconds: people see seconds, and a busy disk delays
/// entries.
const PRECISION: u64 = 3_000;

#[test]
fn data_follows_a_program_that_moves_or_loses_its_node() {
    follow_data("sqlite", rounds_or(ROUNDS));
}

/// Repeatedly kills the node of a program with a database, and sometimes moves the program.
pub(crate) fn follow_data(database: &str, rounds: u32) {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let scratch = tempfile::tempdir().unwrap();
    // This class does not wait for the return of a killed node.
    let eager = ["--class", "any-partition"];
    let journal = Journal::start(&cluster.nodes[0], "journal", database, &eager, scratch.path());
    let (mut instance, _) = journal.await_instance(0);
    for round in 0..rounds {
        let entries = usize::try_from(ENTRIES + MORE_ENTRIES * (round % CYCLE)).unwrap();
        if round.is_multiple_of(PER_MOVE) {
            journal.await_entries(entries);
            instance = relocate(&cluster, &journal);
        }
        journal.await_entries(entries);
        instance = lose_node(&mut cluster, &journal, &instance);
    }
}

/// Moves the program, which loses no entry. Returns the first report of the new instance.
fn relocate(cluster: &Cluster, journal: &Journal) -> Value {
    let home = home(cluster);
    let [next, asked] = [1, 2].map(|step| &cluster.nodes[(home + step) % 3]);
    let before = journal.reports().len();
    asked.does(&["agent", "move", "journal", next.name()]);
    let (found, earlier) = journal.await_instance(before);
    check(&found, last_entry(&earlier, u64::MAX));
    // The preference for the node would bring the program back.
    asked.does(&["agent", "move", "journal", "--anywhere"]);
    found
}

/// Kills the node of the program, which continues from the last snapshot; the former files become a
/// conflict. Returns the first report of the new instance.
fn lose_node(cluster: &mut Cluster, journal: &Journal, instance: &Value) -> Value {
    let lost = home(cluster);
    let asked = (lost + 1) % 3;
    let (copied, _) = eventually("a second node has a copy", PATIENCE, || {
        let agent = cluster.nodes[asked].agent("journal");
        let taken = agent["data"]["taken"].as_u64();
        let is_safe = agent["data"]["nodes"].as_array().is_some_and(|nodes| !nodes.is_empty());
        let copied = taken.filter(|taken| Some(*taken) > instance["ms"].as_u64());
        copied.filter(|_| is_safe).ok_or_else(|| agent.to_string())
    });
    let before = journal.reports().len();
    cluster.nodes[lost].kill();
    let (found, earlier) = journal.await_instance(before);
    check(&found, last_entry(&earlier, copied));
    // A successor without changes would give way to the node that returns.
    journal.await_entries(1);

    cluster.nodes[lost].start();
    let lost = &cluster.nodes[lost];
    let asked = &cluster.nodes[asked];
    let last = last_entry(&earlier, u64::MAX);
    // The last snapshot may have had every entry.
    if found["file"].as_u64() < Some(last) {
        journal.recovered(asked, last);
    }
    let events = asked.does(&["event", "query", "--kind", "data_restored"]);
    let event = &events["events"][0];
    assert_eq!(event["fact"]["node"], lost.id(), "{events}");
    check_age(event, &found, &earlier);
    cluster.await_all();
    found
}

/// Returns the place of the program's node.
fn home(cluster: &Cluster) -> usize {
    let (home, _) = eventually("the program runs", PATIENCE, || {
        let agent = cluster.nodes[0].agent("journal");
        let runs = agent["phase"] == "running";
        agent["node"].as_str().filter(|_| runs).map(str::to_owned).ok_or_else(|| agent.to_string())
    });
    cluster.place_of(&home)
}

/// Checks that an instance has found all entries up to `last`, in a file and in a sound database.
pub(crate) fn check(found: &Value, last: u64) {
    assert!(last > 0);
    assert_eq!(found["check"], "ok", "{found}");
    for place in ["file", "database"] {
        assert!(found[place].as_u64().unwrap() >= last, "{last} is not in {found}");
    }
}

/// Checks the snapshot age that an event reports. It must match the last entry in the snapshot.
fn check_age(event: &Value, found: &Value, earlier: &[Value]) {
    let is_in_copy = |report: &&Value| {
        report["entry"].is_u64() && report["entry"].as_u64() <= found["file"].as_u64()
    };
    let written = earlier.iter().rfind(is_in_copy).unwrap()["ms"].as_u64().unwrap();
    let age = event["stamp"]["wall"].as_u64().unwrap() - written;
    let reported = event["fact"]["age_ms"].as_u64().unwrap();
    assert!(reported.abs_diff(age) < PRECISION, "{reported} ms instead of {age} ms");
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
        node.does(&[&start[..], options, &program[..]].concat());
        Self { name, file }
    }

    /// Starts an agent with the name of its database, and with all defaults.
    pub(crate) fn with_defaults(node: &Node, database: &'static str, folder: &Path) -> Self {
        let file = folder.join(database);
        let program = ["python3", "agents/journal.py", file.to_str().unwrap(), database, "0.05"];
        node.does(&[&["start", database, "--keep-data", "--"], &program[..]].concat());
        Self { name: database, file }
    }

    pub(crate) fn reports(&self) -> Vec<Value> {
        let text = fs::read_to_string(&self.file).unwrap_or_default();
        // The last line may be incomplete.
        text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
    }

    /// Waits for further entries; returns the number of reports.
    pub(crate) fn await_entries(&self, count: usize) -> usize {
        let wanted = self.reports().len() + count;
        let (count, _) = eventually("it writes", PATIENCE, || match self.reports().len() {
            count if count < wanted => Err(count.to_string()),
            count => Ok(count),
        });
        count
    }

    /// Waits for an instance after the first `known` reports. Returns its first report, and all earlier
    /// reports.
    pub(crate) fn await_instance(&self, known: usize) -> (Value, Vec<Value>) {
        let (found, _) = eventually("the next instance begins", PATIENCE, || {
            let mut reports = self.reports();
            let is_first = |report: &Value| report.get("check").is_some();
            let at = reports.iter().skip(known).position(is_first);
            let at = known + at.ok_or_else(|| reports.len().to_string())?;
            let first = reports.swap_remove(at);
            reports.truncate(at);
            Ok((first, reports))
        });
        found
    }

    /// Returns the ids of the snapshots without which the agent continues.
    pub(crate) fn conflicts(&self, asked: &Node) -> Vec<String> {
        let history = asked.does(&["data", "ls", self.name]);
        let is_conflict =
            |it: &&Value| it["standing"] == "conflict" || it["standing"] == "last_seconds";
        let conflicts = history["snapshots"].as_array().unwrap().iter().filter(is_conflict);
        conflicts.map(|conflict| conflict["id"].as_str().unwrap().to_owned()).collect()
    }

    /// Waits for a conflict with the entry `last`, and discards it. Returns the file with its entries.
    pub(crate) fn recovered(&self, asked: &Node, last: u64) -> String {
        let ((id, entries), _) = eventually("the former folder is listed", PATIENCE, || {
            let id = self.conflicts(asked).pop().ok_or("no conflict")?;
            let scratch = tempfile::tempdir().unwrap();
            let folder = scratch.path().join("files");
            // A later snapshot of that side may replace this one meanwhile.
            drop(asked.cli(&["data", "get", self.name, &id, folder.to_str().unwrap()]));
            let entries = fs::read_to_string(folder.join("entries")).unwrap_or_default();
            let found = entries.split_whitespace().last().and_then(|it| it.parse().ok());
            if found >= Some(last) { Ok((id, entries)) } else { Err(format!("{found:?}")) }
        });
        asked.does(&["data", "discard", self.name, &id]);
        entries
    }
}
