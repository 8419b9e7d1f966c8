//! Data folders in a network partition: the files of both sides are kept.

use std::{collections::BTreeSet, time::Duration};

use covey_cluster::{AgentViewExt as _, Cluster, hold, is_sampled};

use crate::data::Journal;

const SPLIT_DURATION: Duration = Duration::from_secs(30);
/// Entries before the split.
const ENTRIES_BEFORE_SPLIT: usize = 100;

#[test]
fn files_of_both_sides_of_a_split_are_kept() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    let folder = tempfile::tempdir().unwrap();
    let [isolated, observer, _] = &cluster.nodes[..] else {
        panic!("three nodes")
    };
    let start = |name, class| {
        let options = ["--on", isolated.name(), "--class", class];
        let journal = Journal::start(observer, name, "sqlite", &options, folder.path());
        let report_count = journal.await_entries(ENTRIES_BEFORE_SPLIT);
        observer.await_agent(name, "has a copy", |agent| agent.copied_at().is_some());
        // Removes the preference for the node, which would bring the program back after the split.
        observer.cli_ok(&["agent", "move", name, "--anywhere"]);
        (journal, report_count)
    };
    let journals = [start("both", "any-partition"), start("single", "exclusive")];

    cluster.lan.split(&[&[1], &[2, 3]]);
    for (journal, report_count) in &journals {
        let (first_report, _) = journal.await_instance(*report_count);
        observer.await_agent(journal.name, "has a copy of its new files", |agent| {
            agent.copied_at().is_some_and(|taken| taken.0 > first_report.ms)
        });
    }
    if !is_sampled() {
        hold(SPLIT_DURATION);
    }
    cluster.lan.heal();
    cluster.await_all();

    for (journal, _) in &journals {
        cluster.await_processes::<1>(journal.name);

        let reports = journal.reports();
        let first_epoch = reports[0].epoch;
        let last_entry = reports
            .iter()
            .rfind(|report| report.epoch == first_epoch)
            .unwrap()
            .entry;
        let conflict_entries = journal.take_conflict(observer, last_entry.unwrap());
        let conflict_entries: BTreeSet<&str> = conflict_entries.lines().collect();
        for report in &reports {
            let Some(line) = report.line() else { continue };
            let is_of_first_instance = report.epoch == first_epoch;
            assert_eq!(
                conflict_entries.contains(&*line),
                is_of_first_instance,
                "{line} of {}",
                journal.name
            );
        }
    }
    let have_ordered_epochs =
        journals.map(|(journal, _)| journal.reports().is_sorted_by_key(|report| report.epoch));
    assert_eq!(have_ordered_epochs, [false, true], "only the exclusive agent writes on one side");
}
