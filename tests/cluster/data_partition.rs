//! Data folders in a network partition: the files of both sides are kept.

use std::{collections::BTreeSet, time::Duration};

use covey_cluster::{Cluster, eventually, hold, processes_of};
use serde_json::Value;

use crate::{consensus::await_full_voter_set, data::Journal};

const TIMEOUT: Duration = Duration::from_secs(60);
const SPLIT_DURATION: Duration = Duration::from_secs(30);
/// Entries before the split.
const ENTRIES_BEFORE_SPLIT: usize = 100;

#[test]
fn files_of_both_sides_of_a_split_are_kept() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    let folder = tempfile::tempdir().unwrap();
    let [isolated, observer, _] = &cluster.nodes[..] else { panic!("three nodes") };
    let start = |name, class| {
        let options = ["--on", isolated.name(), "--class", class];
        let journal = Journal::start(observer, name, "sqlite", &options, folder.path());
        let report_count = journal.await_entries(ENTRIES_BEFORE_SPLIT);
        // Removes the preference for the node, which would bring the program back after the split.
        observer.cli_ok(&["agent", "move", name, "--anywhere"]);
        (journal, report_count)
    };
    let journals = [start("both", "any-partition"), start("single", "exclusive")];

    cluster.lan.split(&[&[1], &[2, 3]]);
    for (journal, report_count) in &journals {
        journal.await_instance(*report_count);
    }
    hold(SPLIT_DURATION);
    cluster.lan.heal();
    cluster.await_all();

    for (journal, _) in &journals {
        eventually("one instance stays", TIMEOUT, || {
            match processes_of(journal.name, &cluster.nodes).as_slice() {
                [_] => Ok(()),
                processes => Err(format!("{processes:?}")),
            }
        });
        let reports = journal.reports();
        let is_of_first_instance = |entry_report: &&Value| {
            entry_report["epoch"] == reports[0]["epoch"] && entry_report["entry"].is_u64()
        };
        let last_entry = reports
            .iter()
            .rfind(is_of_first_instance)
            .and_then(|entry_report| entry_report["entry"].as_u64());
        let conflict_entries = journal.take_conflict(observer, last_entry.unwrap());
        let conflict_entries: BTreeSet<&str> = conflict_entries.lines().collect();
        for report in reports.iter().filter(|report| report["entry"].is_u64()) {
            let line = format!("{} {}", report["epoch"], report["entry"]);
            let is_of_first_instance = report["epoch"] == reports[0]["epoch"];
            assert_eq!(
                conflict_entries.contains(&*line),
                is_of_first_instance,
                "{line} of {}",
                journal.name
            );
        }
    }
    let have_ordered_epochs = journals.map(|(journal, _)| {
        journal.reports().is_sorted_by_key(|report: &Value| report["epoch"].as_u64())
    });
    assert_eq!(have_ordered_epochs, [false, true], "only the exclusive agent writes on one side");
}
