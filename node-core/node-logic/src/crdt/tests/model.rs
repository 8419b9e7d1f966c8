//! Nodes write, sync, lose power and gossip at random. The result must equal a simple causal model.

use std::collections::{BTreeMap, BTreeSet};

use covey_cluster_logic::coordination::MergeStrategy;

use super::{
    clocks::seeded_draw,
    site::{Disk, TestNode},
};

const SEEDS: u64 = 1_000;
const STEPS: usize = 80;
const SITES: usize = 3;

/// Under lost, duplicated and late messages, and lost power or disks, an acknowledged change counts
/// exactly once. Any other change counts at most once.
#[test]
fn counter_contains_every_acknowledged_change_for_every_seed() {
    for seed in 0..SEEDS {
        let mut draw = seeded_draw(seed);
        let mut nodes: Vec<_> = (1..=3).map(TestNode::new).collect();
        let mut publications = Vec::new();
        // Unsynced changes by node, and the bounds of the final value.
        let mut unsynced = vec![Vec::new(); SITES];
        let mut lower_bound = 0;
        let mut upper_bound = 0;
        for _ in 0..STEPS {
            let index = draw(3);
            match draw(8) {
                0..=2 => {
                    let by = i64::try_from(draw(9)).unwrap();
                    nodes[index].add(by).unwrap();
                    unsynced[index].push(i128::from(by));
                }
                3..=4 => {
                    // Each append is one change, except for the first, which also records the
                    // writer's start.
                    nodes[index].sync();
                    let synced_sum: i128 = unsynced[index].drain(..).sum();
                    (lower_bound, upper_bound) =
                        (lower_bound + synced_sum, upper_bound + synced_sum);
                }
                5 => publications.push(nodes[draw(3)].published()),
                6 if !publications.is_empty() => {
                    let entries = publications[draw(publications.len() as u64)].clone();
                    nodes[index].merge_entries(entries);
                }
                _ => {
                    upper_bound += lose_power(&mut nodes[index], &mut unsynced[index], &mut draw);
                }
            }
        }
        for node in &mut nodes {
            node.sync();
        }
        let unsynced_sum: i128 = unsynced.iter().flatten().sum();
        converge(&mut nodes);

        let final_values: BTreeSet<_> = nodes.iter().map(TestNode::counter).collect();
        let final_value = *final_values.first().unwrap();
        assert_eq!(final_values.len(), 1, "seed {seed}: {final_values:?}");
        assert!(
            (lower_bound + unsynced_sum..=upper_bound + unsynced_sum).contains(&final_value),
            "seed {seed}: {final_value}"
        );
    }
}

/// Cuts the power after some of the pending writes have reached the disk. Returns the sum of the
/// changes that were pending, each of which may or may not count.
fn lose_power(
    node: &mut TestNode,
    unsynced: &mut Vec<i128>,
    draw: &mut impl FnMut(u64) -> usize,
) -> i128 {
    for _ in 0..draw(3) {
        node.sync_one();
    }
    if draw(4) == 0 {
        // The clock is set back by a minute.
        node.wall = node.wall.saturating_sub(60_000).max(1);
    }
    node.lose_power();
    unsynced.drain(..).sum()
}

/// C4, C5: each acknowledged write is present, or superseded by a causally later one.
#[test]
fn write_is_superseded_only_by_a_causally_later_one_for_every_seed() {
    for seed in 0..SEEDS {
        let mut draw = seeded_draw(seed);
        let mut nodes: Vec<_> = (1..=3).map(TestNode::new).collect();
        let mut publications = Vec::new();
        // Causal predecessors of each write, which is named by its value.
        let mut predecessors: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for number in 0..STEPS {
            let index = draw(3);
            match draw(8) {
                0..=2 => {
                    let mut ancestors: BTreeSet<String> =
                        nodes[index].values().into_iter().collect();
                    let indirect_ancestors: Vec<_> = ancestors
                        .iter()
                        .filter_map(|write| predecessors.get(write))
                        .cloned()
                        .collect();
                    ancestors.extend(indirect_ancestors.into_iter().flatten());
                    let value = format!("w{number}");
                    if nodes[index].merged_value().is_none() {
                        nodes[index].register(&value, MergeStrategy::KeepAll);
                    } else {
                        nodes[index].set(&value);
                    }
                    nodes[index].sync();
                    predecessors.insert(value, ancestors);
                }
                3..=4 => publications.push(nodes[index].published()),
                5..=6 if !publications.is_empty() => {
                    let entries = publications[draw(publications.len() as u64)].clone();
                    nodes[index].merge_entries(entries);
                }
                _ if draw(3) == 0 => {
                    let [node, ..] = nodes[index].me.0;
                    publications.push(nodes[index].published());
                    nodes[index] = TestNode::restore(node, Disk::default(), nodes[index].wall + 1);
                }
                _ => nodes[index].lose_power(),
            }
        }
        // Changes that a node published before it lost its disk eventually reach every node.
        for entries in publications {
            nodes[0].merge_entries(entries);
        }
        converge(&mut nodes);

        let superseded: BTreeSet<_> = predecessors.values().flatten().cloned().collect();
        let concurrent: Vec<_> = predecessors
            .keys()
            .filter(|write| !superseded.contains(*write))
            .cloned()
            .collect();
        for node in &nodes {
            assert_eq!(node.values(), concurrent, "seed {seed}");
        }
    }
}

/// Syncs all disks and exchanges all changes until nothing is pending.
fn converge(nodes: &mut [TestNode]) {
    for _ in 0..4 {
        nodes.iter_mut().for_each(TestNode::sync);
        let published: Vec<_> = nodes.iter().flat_map(TestNode::published).collect();
        nodes
            .iter_mut()
            .for_each(|node| node.merge_entries(published.clone()));
    }
}
