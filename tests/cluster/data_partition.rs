//! Data folders in a network partition: the files of both sides are kept.

use std::{collections::BTreeSet, time::Duration};

use covey_cluster::{Cluster, eventually, hold, processes_of};
use serde_json::Value;

use crate::{consensus::await_full_voter_set, data::Journal};

const PATIENCE: Duration = Duration::from_secs(60);
const SPLIT: Duration = Duration::from_secs(30);
/// Entries before the split.
const ENTRIES: usize = 100;

#[test]
fn files_of_both_sides_of_a_split_are_kept() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    let folder = tempfile::tempdir().unwrap();
    let [divided, asked, _] = &cluster.nodes[..] else { panic!("three nodes") };
    let start = |name, class| {
        let options = ["--on", divided.name(), "--class", class];
        let journal = Journal::start(asked, name, "sqlite", &options, folder.path());
        let before = journal.await_entries(ENTRIES);
        // The preference for the node would bring the program back.
        asked.does(&["agent", "move", name, "--anywhere"]);
        (journal, before)
    };
    let journals = [start("both", "any-partition"), start("single", "exclusive")];

    cluster.lan.split(&[&[1], &[2, 3]]);
    for (journal, before) in &journals {
        journal.await_instance(*before);
    }
    hold(SPLIT);
    cluster.lan.heal();
    cluster.await_all();

    for (journal, _) in &journals {
        eventually("one instance stays", PATIENCE, || {
            match processes_of(journal.name, &cluster.nodes).as_slice() {
                [_] => Ok(()),
                several => Err(format!("{several:?}")),
            }
        });
        let reports = journal.reports();
        let is_of_first = |it: &&Value| it["epoch"] == reports[0]["epoch"] && it["entry"].is_u64();
        let last = reports.iter().rfind(is_of_first).and_then(|it| it["entry"].as_u64());
        let recovered = journal.recovered(asked, last.unwrap());
        let recovered: BTreeSet<&str> = recovered.lines().collect();
        for report in reports.iter().filter(|report| report["entry"].is_u64()) {
            let line = format!("{} {}", report["epoch"], report["entry"]);
            let is_of_first = report["epoch"] == reports[0]["epoch"];
            assert_eq!(recovered.contains(&*line), is_of_first, "{line} of {}", journal.name);
        }
    }
    let are_in_turn = journals.map(|(journal, _)| {
        journal.reports().is_sorted_by_key(|report: &Value| report["epoch"].as_u64())
    });
    assert_eq!(are_in_turn, [false, true], "only the exclusive agent writes on one side");
}
