//! Data folders: after a failover, the new node has all entries that the program reported before
//! the last snapshot.

use std::{
    fs,
    path::{Path, PathBuf},
};

use covey_cluster::{
    AgentViewExt as _, Cluster, Node,
    api::{DataHistory, DataLoss, EventKind, SnapshotStanding, Wall},
    await_ok, await_some, await_state, rounds_or,
};
use serde::Deserialize;

const ROUNDS: u32 = 50;
/// Number of rounds from one planned move to the next.
const ROUNDS_PER_MOVE: u32 = 5;
/// Minimum number of entries before a fault.
const MIN_ENTRIES: u32 = 100;
/// Further entries for each round of a cycle, so that the faults hit different moments.
const ENTRIES_STEP: u32 = 13;
/// Number of rounds after which the number of entries returns to the minimum.
const CYCLE_ROUNDS: u32 = 8;
/// Time for which a program may outlive the heartbeats of its node on a busy computer.
const STALL_TOLERANCE_MS: u64 = 3_000;

#[test]
fn data_follows_a_program_that_moves_or_loses_its_node() {
    follow_data("sqlite", rounds_or(ROUNDS));
}

#[test]
fn working_folder_outlasts_restart_update_move_and_failover() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let scratch = tempfile::tempdir().unwrap();
    let [script, report] = ["app.sh", "report"].map(|name| scratch.path().join(name));
    // Each start adds the version of the program to `notes.db`, and reports that file.
    let deploy = |node: &Node, version: u8, option: &str| {
        let text = format!("printf {version} >>notes.db; cp notes.db \"$1\"; exec sleep 900");
        fs::write(&script, text).unwrap();
        let start = ["start", "notes", "--keep-data", "--copy-every=1s", "--takeover-after=5s"];
        let [script, report] = [&script, &report].map(|path| path.to_str().unwrap());
        node.cli_ok(
            &[&start[..], &[option, "--file", script, "--", "sh", "app.sh", report]].concat(),
        );
    };
    let await_notes = |expected: &str| {
        let read = || fs::read_to_string(&report).unwrap_or_default();
        await_state("the program has its notes", read, |notes| notes == expected);
    };

    deploy(&cluster.nodes[0], 1, "--wait=60s");
    await_notes("1");
    cluster.nodes[0].cli_ok(&["restart", "notes"]);
    await_notes("11");
    deploy(&cluster.nodes[0], 2, "--replace");
    await_notes("112");

    let source = cluster.host_index("notes");
    let target = (source + 1) % 3;
    cluster.nodes[source].cli_ok(&["move", "notes", cluster.nodes[target].name()]);
    await_notes("1122");

    let read_history = || -> DataHistory { cluster.nodes[source].cli_as(&["data", "ls", "notes"]) };
    await_state("the last note is copied", read_history, |history| {
        let [newest, earlier @ ..] = &history.snapshots[..] else {
            return false;
        };
        let writer = cluster.nodes[target].id();
        let has_grown = earlier.iter().all(|old| old.node == writer || old.size < newest.size);
        newest.node == writer && has_grown && newest.nodes.len() > 1
    });
    cluster.nodes[target].kill();
    await_notes("11222");

    check_logs_of_takeover(&mut cluster, target);
}

/// Checks that the logs explain the takeover of `notes` from the killed node, which then returns.
fn check_logs_of_takeover(cluster: &mut Cluster, killed: usize) {
    let lost = cluster.nodes[killed].name().to_owned();
    let takeover = format!("taking the agent over from={lost:?} reason=");
    let survivor = await_some("a node logs the takeover", || {
        cluster.nodes.iter().position(|node| node.log().contains(&takeover))
    });

    let span = "agent{name=notes}";
    await_log_lines(
        &cluster.nodes[survivor],
        &[
            ["computer is offline", &format!("computer={lost:?} reason=")],
            [span, &format!("waits for {lost}, which may have its newest data")],
            [span, &format!("takeover has to wait from={lost:?} reason=")],
            [span, &takeover],
            [span, "starting the agent reason=\"its computer went offline\""],
            [span, &format!("taken_on={lost:?} age_s=")],
            [span, &format!("agent has moved here from={lost:?}")],
        ],
    );

    cluster.nodes[killed].start();
    let refusal = format!("another computer has it computer={:?}", cluster.nodes[survivor].name());
    await_log_lines(&cluster.nodes[killed], &[[span, &refusal]]);
}

/// Waits until the node's log has, at the default level, a line with each pair of texts. Prints
/// that log, for a reader who runs the test with `--nocapture`.
fn await_log_lines(node: &Node, expected: &[[&str; 2]]) {
    let read = || -> Vec<String> {
        node.log()
            .lines()
            .filter(|line| !line.contains(" DEBUG "))
            .map(str::to_owned)
            .collect()
    };
    for texts in expected {
        await_state(&format!("the log has {texts:?}"), read, |lines| {
            lines.iter().any(|line| texts.iter().all(|text| line.contains(text)))
        });
    }

    println!("--- log of {}:\n{}", node.name(), read().join("\n"));
}

#[test]
fn removal_returns_once_the_last_snapshot_is_stored() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    let script = "trap 'sleep 1; echo saved >notes; exit' TERM; echo ready; sleep 900 & wait";
    node.cli_ok(&["start", "notes", "--keep-data", "--", "sh", "-c", script]);
    let read_log = || node.cli(&["logs", "notes"]).stdout;
    await_state("the program is ready", read_log, |log| log.contains("ready"));

    node.cli_ok(&["rm", "notes"]);

    let history: DataHistory = node.cli_as(&["data", "ls", "notes"]);
    assert!(history.snapshots.iter().any(|snapshot| snapshot.size > 0), "{history:?}");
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
fn move_program(cluster: &Cluster, journal: &Journal) -> Report {
    let host_index = cluster.host_index("journal");
    let [target, caller] = [1, 2].map(|step| &cluster.nodes[(host_index + step) % 3]);
    // The move must bring more than this earlier snapshot.
    caller.await_agent("journal", "has a copy", |agent| agent.copied_at().is_some());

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
fn kill_host_node(cluster: &mut Cluster, journal: &Journal, instance: &Report) -> Report {
    let victim_index = cluster.host_index("journal");
    let observer_index = (victim_index + 1) % 3;
    let agent = cluster.nodes[observer_index].await_agent("journal", "has a new copy", |agent| {
        agent.copied_at() > Some(Wall(instance.ms))
    });
    let Wall(snapshot_ms) = agent.copied_at().unwrap();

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
    if first_report.file.unwrap() < last_written {
        journal.take_conflict(observer, last_written);
    }
    let event = await_state(
        "the restore is recorded",
        || {
            observer.await_event("data is restored", |event| {
                matches!(event, EventKind::DataRestored { .. })
            })
        },
        |event| event.stamp.wall > Wall(snapshot_ms),
    );
    let EventKind::DataRestored { node, current_at, loss, .. } = event.payload.base_kind() else {
        panic!("{event:?}")
    };
    assert_eq!(*node, victim.id());
    // Entries that an earlier round has lost can have higher numbers than this copy too.
    let round_start = earlier_reports.partition_point(|report| report.ms < instance.ms);
    check_loss(*current_at, *loss, &first_report, &earlier_reports[round_start..]);
    observer.await_event("the lost node gives its verdict", |event| {
        matches!(event, EventKind::DataCompared { .. })
    });

    cluster.await_all();
    first_report
}

/// Checks the first report of an instance: its file and its database hold all entries up to `last`,
/// and the database is intact.
pub(crate) fn check(first_report: &Report, last: u64) {
    assert!(last > 0);
    assert_eq!(first_report.check.as_deref(), Some("ok"));
    for stored in [first_report.file, first_report.database] {
        assert!(stored >= Some(last), "{last} is not in {first_report:?}");
    }
}

/// Checks that the reported loss covers all entries that the copy lacks.
fn check_loss(current_at: Wall, loss: DataLoss, first_report: &Report, earlier_reports: &[Report]) {
    for missing in earlier_reports
        .iter()
        .filter(|report| report.entry > first_report.file)
    {
        assert!(missing.ms >= current_at.0, "{missing:?} is before {current_at:?}");

        if let DataLoss::AtMost { seconds } = loss {
            let end = current_at.0 + seconds * 1_000 + STALL_TOLERANCE_MS;
            assert!(missing.ms <= end, "{missing:?} is beyond {loss:?} from {current_at:?}");
        }
    }
}

/// Returns the last entry that an instance reported before the time `until`.
pub(crate) fn last_entry(reports: &[Report], until: u64) -> u64 {
    reports
        .iter()
        .rev()
        .filter(|report| report.ms < until)
        .find_map(|report| report.entry)
        .unwrap()
}

/// Line that `agents/journal.py` writes at its start, and after each entry.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Report {
    pub(crate) epoch: u64,
    /// Wall clock, in milliseconds.
    pub(crate) ms: u64,
    /// Number of the entry; `None` at the start.
    pub(crate) entry: Option<u64>,
    /// Result of the integrity check at the start.
    pub(crate) check: Option<String>,
    /// Last entries that the instance has found at its start.
    file: Option<u64>,
    database: Option<u64>,
}

impl Report {
    /// Returns the line of the entry in the file `entries`.
    pub(crate) fn line(&self) -> Option<String> {
        Some(format!("{} {}", self.epoch, self.entry?))
    }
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

    pub(crate) fn reports(&self) -> Vec<Report> {
        let text = fs::read_to_string(&self.file).unwrap_or_default();
        // The last line may be incomplete.
        text.lines()
            .filter_map(|line| serde_json::from_str(line).ok())
            .collect()
    }

    /// Waits for further entries; returns the number of reports.
    pub(crate) fn await_entries(&self, count: usize) -> usize {
        let target_count = self.reports().len() + count;
        await_state("the program writes", || self.reports().len(), |count| *count >= target_count)
    }

    /// Waits for a new instance among the reports after the first `skip`. Returns its first report,
    /// and all earlier reports.
    pub(crate) fn await_instance(&self, skip: usize) -> (Report, Vec<Report>) {
        await_some("the next instance begins", || {
            let mut reports = self.reports();
            let index =
                skip + reports.iter().skip(skip).position(|report| report.check.is_some())?;
            let first = reports.swap_remove(index);
            reports.truncate(index);
            Some((first, reports))
        })
    }

    /// Returns the ids of the conflicts: snapshots with changes that the running agent lacks.
    pub(crate) fn conflicts(&self, node: &Node) -> Vec<String> {
        let history: DataHistory = node.cli_as(&["data", "ls", self.name]);
        let conflicts = history.snapshots.into_iter().filter(|snapshot| {
            matches!(snapshot.standing, SnapshotStanding::Conflict | SnapshotStanding::LastSeconds)
        });
        conflicts.map(|conflict| conflict.id).collect()
    }

    /// Waits for a conflict that contains the entry `last`, and discards the conflict. Returns the
    /// text of its file `entries`.
    pub(crate) fn take_conflict(&self, node: &Node, last: u64) -> String {
        let (id, entries) = await_ok("the former folder is listed", || {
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
