//! Nodes write, sync, lose power and gossip at random. The result must equal a simple causal model.

use std::collections::{BTreeMap, BTreeSet};

use covey_state::coordination::MergeStrategy;

use super::{
    clocks::dice,
    site::{Disk, Site},
};

const SEEDS: u64 = 1_000;
const STEPS: usize = 80;
const SITES: usize = 3;

/// Under lost, duplicated and late messages, and lost power or disks, an acknowledged change counts
/// exactly once. Any other change counts at most once.
#[test]
fn counter_contains_every_acknowledged_change_for_every_seed() {
    for seed in 0..SEEDS {
        let mut dice = dice(seed);
        let mut sites: Vec<_> = (1..=3).map(Site::new).collect();
        let mut told = Vec::new();
        let mut counted = vec![Vec::new(); SITES];
        let mut least = 0;
        let mut most = 0;
        for _ in 0..STEPS {
            let at = dice(3);
            match dice(8) {
                0..=2 => {
                    let by = i64::try_from(dice(9)).unwrap();
                    sites[at].add(by).unwrap();
                    counted[at].push(i128::from(by));
                }
                3..=4 => {
                    // Each append is one change, except for the first, which also records the
                    // writer's start.
                    sites[at].sync();
                    let done: i128 = counted[at].drain(..).sum();
                    (least, most) = (least + done, most + done);
                }
                5 => told.push(sites[dice(3)].told()),
                6 if !told.is_empty() => {
                    let piece = told[dice(told.len() as u64)].clone();
                    sites[at].hear(piece);
                }
                _ => {
                    most += lose_power(&mut sites[at], &mut counted[at], &mut dice);
                }
            }
        }
        for site in &mut sites {
            site.sync();
        }
        let rest: i128 = counted.iter().flatten().sum();
        settle(&mut sites);

        let ends: BTreeSet<_> = sites.iter().map(Site::counter).collect();
        let end = *ends.first().unwrap();
        assert_eq!(ends.len(), 1, "seed {seed}: {ends:?}");
        assert!((least + rest..=most + rest).contains(&end), "seed {seed}: {end}");
    }
}

/// Cuts the power. Some pending writes reach the disk, or the disk is lost after its content was
/// published. Pending changes may or may not count.
fn lose_power(
    site: &mut Site,
    counted: &mut Vec<i128>,
    dice: &mut impl FnMut(u64) -> usize,
) -> i128 {
    for _ in 0..dice(3) {
        site.sync_one();
    }
    if dice(4) == 0 {
        // The clock was set back to a minute before.
        site.wall = site.wall.saturating_sub(60_000).max(1);
    }
    site.lose_power();
    counted.drain(..).sum()
}

/// C4, C5: each acknowledged write is present, or superseded by a causally later one.
#[test]
fn write_is_superseded_only_by_a_causally_later_one_for_every_seed() {
    for seed in 0..SEEDS {
        let mut dice = dice(seed);
        let mut sites: Vec<_> = (1..=3).map(Site::new).collect();
        let mut told = Vec::new();
        // Causal predecessors of each write, which is named by its value.
        let mut knew: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for number in 0..STEPS {
            let at = dice(3);
            match dice(8) {
                0..=2 => {
                    let mut all: BTreeSet<String> = sites[at].values().into_iter().collect();
                    let before: Vec<_> =
                        all.iter().filter_map(|it| knew.get(it)).cloned().collect();
                    all.extend(before.into_iter().flatten());
                    let value = format!("w{number}");
                    if sites[at].reading().is_none() {
                        sites[at].register(&value, MergeStrategy::KeepAll);
                    } else {
                        sites[at].set(&value);
                    }
                    sites[at].sync();
                    knew.insert(value, all);
                }
                3..=4 => told.push(sites[at].told()),
                5..=6 if !told.is_empty() => {
                    let piece = told[dice(told.len() as u64)].clone();
                    sites[at].hear(piece);
                }
                _ if dice(3) == 0 => {
                    let [site, ..] = sites[at].me.0;
                    told.push(sites[at].told());
                    sites[at] = Site::on(site, Disk::default(), sites[at].wall + 1);
                }
                _ => sites[at].lose_power(),
            }
        }
        // Changes that a node published before it lost its disk eventually reach every node.
        for piece in told {
            sites[0].hear(piece);
        }
        settle(&mut sites);

        let superseded: BTreeSet<_> = knew.values().flatten().cloned().collect();
        let standing: Vec<_> =
            knew.keys().filter(|it| !superseded.contains(*it)).cloned().collect();
        for site in &sites {
            assert_eq!(site.values(), standing, "seed {seed}");
        }
    }
}

/// Syncs all disks and exchanges all changes until nothing is pending.
fn settle(sites: &mut [Site]) {
    for _ in 0..4 {
        sites.iter_mut().for_each(Site::sync);
        let told: Vec<_> = sites.iter().flat_map(Site::told).collect();
        sites.iter_mut().for_each(|site| site.hear(told.clone()));
    }
}
