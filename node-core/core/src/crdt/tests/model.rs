//! Nodes write, sync, lose power and gossip at random. The result must equal a simple causal model.

use std::collections::{BTreeMap, BTreeSet};

use covey_state::coordination::MergeStrategy;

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
        let mut published = Vec::new();
        let mut counted = vec![Vec::new(); SITES];
        let mut least = 0;
        let mut most = 0;
        for _ in 0..STEPS {
            let at = draw(3);
            match draw(8) {
                0..=2 => {
                    let by = i64::try_from(draw(9)).unwrap();
                    nodes[at].add(by).unwrap();
                    counted[at].push(i128::from(by));
                }
                3..=4 => {
                    // Each append is one change, except for the first, which also records the
                    // writer's start.
                    nodes[at].sync();
                    let done: i128 = counted[at].drain(..).sum();
                    (least, most) = (least + done, most + done);
                }
                5 => published.push(nodes[draw(3)].published()),
                6 if !published.is_empty() => {
                    let piece = published[draw(published.len() as u64)].clone();
                    nodes[at].merge_entries(piece);
                }
                _ => {
                    most += lose_power(&mut nodes[at], &mut counted[at], &mut draw);
                }
            }
        }
        for node in &mut nodes {
            node.sync();
        }
        let rest: i128 = counted.iter().flatten().sum();
        settle(&mut nodes);

        let ends: BTreeSet<_> = nodes.iter().map(TestNode::counter).collect();
        let end = *ends.first().unwrap();
        assert_eq!(ends.len(), 1, "seed {seed}: {ends:?}");
        assert!((least + rest..=most + rest).contains(&end), "seed {seed}: {end}");
    }
}

/// Cuts the power. Some pending writes reach the disk, or the disk is lost after its content was
/// published. Pending changes may or may not count.
fn lose_power(
    node: &mut TestNode,
    counted: &mut Vec<i128>,
    draw: &mut impl FnMut(u64) -> usize,
) -> i128 {
    for _ in 0..draw(3) {
        node.sync_one();
    }
    if draw(4) == 0 {
        // The clock was set back to a minute before.
        node.wall = node.wall.saturating_sub(60_000).max(1);
    }
    node.lose_power();
    counted.drain(..).sum()
}

/// C4, C5: each acknowledged write is present, or superseded by a causally later one.
#[test]
fn write_is_superseded_only_by_a_causally_later_one_for_every_seed() {
    for seed in 0..SEEDS {
        let mut draw = seeded_draw(seed);
        let mut nodes: Vec<_> = (1..=3).map(TestNode::new).collect();
        let mut published = Vec::new();
        // Causal predecessors of each write, which is named by its value.
        let mut predecessors: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for number in 0..STEPS {
            let at = draw(3);
            match draw(8) {
                0..=2 => {
                    let mut all: BTreeSet<String> = nodes[at].values().into_iter().collect();
                    let before: Vec<_> =
                        all.iter().filter_map(|it| predecessors.get(it)).cloned().collect();
                    all.extend(before.into_iter().flatten());
                    let value = format!("w{number}");
                    if nodes[at].reading().is_none() {
                        nodes[at].register(&value, MergeStrategy::KeepAll);
                    } else {
                        nodes[at].set(&value);
                    }
                    nodes[at].sync();
                    predecessors.insert(value, all);
                }
                3..=4 => published.push(nodes[at].published()),
                5..=6 if !published.is_empty() => {
                    let piece = published[draw(published.len() as u64)].clone();
                    nodes[at].merge_entries(piece);
                }
                _ if draw(3) == 0 => {
                    let [node, ..] = nodes[at].me.0;
                    published.push(nodes[at].published());
                    nodes[at] = TestNode::on(node, Disk::default(), nodes[at].wall + 1);
                }
                _ => nodes[at].lose_power(),
            }
        }
        // Changes that a node published before it lost its disk eventually reach every node.
        for piece in published {
            nodes[0].merge_entries(piece);
        }
        settle(&mut nodes);

        let superseded: BTreeSet<_> = predecessors.values().flatten().cloned().collect();
        let concurrent: Vec<_> =
            predecessors.keys().filter(|it| !superseded.contains(*it)).cloned().collect();
        for node in &nodes {
            assert_eq!(node.values(), concurrent, "seed {seed}");
        }
    }
}

/// Syncs all disks and exchanges all changes until nothing is pending.
fn settle(nodes: &mut [TestNode]) {
    for _ in 0..4 {
        nodes.iter_mut().for_each(TestNode::sync);
        let published: Vec<_> = nodes.iter().flat_map(TestNode::published).collect();
        nodes.iter_mut().for_each(|node| node.merge_entries(published.clone()));
    }
}
