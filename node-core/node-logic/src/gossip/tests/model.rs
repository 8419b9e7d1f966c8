//! Three nodes write at random. Regardless of lost or reordered pushes, they converge to a plain
//! map.

use std::{collections::BTreeMap, sync::Arc};

use covey_types::{hlc::Stamp, ids::NodeId, time::Wall};
use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng as _, SeedableRng as _},
};

use super::replicas::{A, B, C, Replica, claim, key, run_sync};
use crate::{
    message::GossipDelta,
    records::{NodeRecord, NodeRecordKey, SharedKey, SharedValue},
};

const SEEDS: u64 = 1_000;
const WRITES: u64 = 60;

#[test]
fn replicas_equal_the_model_after_any_interleaving() {
    for seed in 0..SEEDS {
        run(seed, |_, replicas, from, delta| {
            for replica in replicas.iter_mut().filter(|replica| replica.me != from) {
                replica.receive(from, delta.clone());
            }
        });
    }
}

/// A third of the pushes is lost, a third is duplicated, and any may be delayed.
#[test]
fn replicas_equal_the_model_despite_lost_duplicated_and_late_pushes() {
    for seed in 0..SEEDS {
        let mut in_flight: Vec<(NodeId, GossipDelta)> = Vec::new();
        run(seed, move |draw, replicas, from, delta| {
            in_flight.push((from, delta));
            for _ in 0..draw(3) {
                let pick = usize::try_from(draw(in_flight.len() as u64)).unwrap();
                let (from, delta) = in_flight[pick].clone();
                if draw(2) == 0 {
                    in_flight.swap_remove(pick);
                }
                let to = usize::try_from(draw(3)).unwrap();
                if replicas[to].me != from {
                    replicas[to].receive(from, delta);
                }
                if in_flight.is_empty() {
                    return;
                }
            }
        });
    }
}

type SimRng<'a> = &'a mut dyn FnMut(u64) -> u64;

fn run(seed: u64, mut deliver: impl FnMut(SimRng<'_>, &mut [Replica; 3], NodeId, GossipDelta)) {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut draw = move |sides: u64| rng.next_u64() % sides;
    let mut replicas = [A, B, C].map(Replica::new);
    let mut expected_records: BTreeMap<(NodeId, NodeRecordKey), NodeRecord> = BTreeMap::new();
    let mut expected_values: BTreeMap<SharedKey, (Stamp, SharedValue)> = BTreeMap::new();
    for write in 1..=WRITES {
        let writer = usize::try_from(draw(3)).unwrap();
        let replica = &mut replicas[writer];
        if draw(3) == 0 {
            let key = SharedKey::Revoked(NodeId([u8::try_from(draw(4)).unwrap(); 32]));
            let value = if draw(2) == 0 {
                SharedValue::Revoked(Arc::default())
            } else {
                SharedValue::Deleted
            };
            let stamp = Stamp { wall: Wall(draw(50)), counter: 0, node: replica.me };
            replica
                .gossip
                .adopt(replica.now, key.clone(), stamp, value.clone(), &mut replica.out);
            let current = expected_values.entry(key).or_insert((stamp, value.clone()));
            if current.0 < stamp {
                *current = (stamp, value);
            }
        } else {
            let name = key(&format!("n{}", draw(6)));
            let value = (draw(3) > 0).then(|| claim(write));
            replica.publish(name.clone(), value.clone());
            match value {
                Some(value) => expected_records.insert((replica.me, name), value),
                None => expected_records.remove(&(replica.me, name)),
            };
        }
        if draw(3) == 0 {
            let from = replicas[writer].me;
            let deltas = replicas[writer].take_pushes();
            for delta in deltas {
                deliver(&mut draw, &mut replicas, from, delta);
            }
        }
    }
    converge(&mut replicas);

    for replica in &replicas {
        let records: BTreeMap<_, _> = [A, B, C]
            .into_iter()
            .flat_map(|origin| replica.gossip.records_of(origin).map(move |entry| (origin, entry)))
            .map(|(origin, (key, value))| ((origin, key.clone()), value.clone()))
            .collect();
        assert_eq!(records, expected_records, "seed {seed}");
        let values: BTreeMap<_, _> = replica
            .gossip
            .shared()
            .entries()
            .map(|(key, stamp, value)| (key.clone(), (stamp, value.clone())))
            .collect();
        assert_eq!(values, expected_values, "seed {seed}");
    }
}

/// Stops the pushes, and runs anti-entropy between all pairs.
fn converge([a, b, c]: &mut [Replica; 3]) {
    for _ in 0..2 {
        sync_pair(a, b);
        sync_pair(b, c);
        sync_pair(a, c);
    }
}

fn sync_pair(first: &mut Replica, second: &mut Replica) {
    first.tick(2_000);
    second.tick(2_000);
    run_sync(first, second);
}
