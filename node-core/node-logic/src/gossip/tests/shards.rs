//! One shard and its replicas, without a network.

use covey_types::{limits::PUSH_SIZE, wire};
use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng as _, SeedableRng as _},
};

use super::replicas::{ID, claim, key};
use crate::{gossip::shard::Shard, message::ShardDelta};

#[test]
fn removal_older_than_the_tombstones_sends_the_whole_shard() {
    let mut shard = Shard::new(ID);
    for n in 0..Shard::MAX_REMOVALS + 2 {
        shard.write(key(&format!("n{n}")), Some(claim(1)));
        shard.write(key(&format!("n{n}")), None);
    }
    shard.write(key("last"), Some(claim(1)));

    let deltas = shard.changes_after(1, PUSH_SIZE);

    assert!(matches!(&deltas[..], [ShardDelta { whole: true, changes, .. }] if changes.len() == 1));
}

#[test]
fn large_shard_is_split_into_contiguous_ranges() {
    let mut shard = Shard::new(ID);
    for n in 0..5_000 {
        shard.write(key(&format!("n{n}")), Some(claim(1)));
    }

    let deltas = shard.changes_after(0, PUSH_SIZE);

    assert!(deltas.len() > 1);
    let mut last_version = 0;
    for delta in &deltas {
        assert!(wire::encode(delta).len() < PUSH_SIZE + 1_024);
        let ShardDelta { from, to, .. } = delta;
        assert_eq!(*from, last_version);
        last_version = *to;
    }
    assert_eq!(last_version, 5_000);
}

/// 12,000 writes for one replica and 6,000 for two. Deltas have any size, and may be lost,
/// duplicated or delayed while the writer continues.
#[test]
fn no_entry_is_lost_at_any_delta_size() {
    for (seed, (size, writes, replicas)) in
        (1..).zip([(1, 6_000, 2), (40, 12_000, 1), (700, 12_000, 1), (PUSH_SIZE, 6_000, 2)])
    {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut draw = move |sides: u64| rng.next_u64() % sides;
        let mut writer = Shard::new(ID);
        let mut replicas = vec![Shard::new(ID); replicas];
        let mut delayed_deltas = Vec::new();
        for write in 0..writes {
            let value = (draw(5) > 0).then(|| claim(write));
            writer.write(key(&format!("n{}", draw(2_000))), value);
            if write % 50 > 0 {
                continue;
            }
            for replica in &mut replicas {
                let mut deltas = writer.changes_after(replica.digest().version, size);
                if let Some(second) = deltas.get(1) {
                    delayed_deltas.push(second.clone());
                }
                if draw(4) == 0 {
                    let delivered_count = usize::try_from(draw(deltas.len() as u64 + 1)).unwrap();
                    deltas.truncate(delivered_count);
                }
                deltas.extend(delayed_deltas.pop());
                deltas.into_iter().for_each(|delta| apply_delta(replica, delta));
            }
        }

        for replica in &mut replicas {
            for delta in writer.changes_after(replica.digest().version, size) {
                apply_delta(replica, delta);
            }
            assert_eq!(replica.digest(), writer.digest(), "at a cut of {size}");
            assert!(replica.iter().eq(writer.iter()));
        }
    }
}

/// Applies a range as a receiver does: a range that leaves a gap is ignored.
fn apply_delta(replica: &mut Shard, delta: ShardDelta) {
    let version = replica.digest().version;
    if delta.whole && delta.to > version {
        replica.replace(delta.to, delta.changes);
    } else if delta.from <= version && delta.to > version {
        replica.extend(delta.to, delta.changes);
    }
}
