//! Vector clocks, compared with the sets of writes that they represent.

use std::collections::BTreeSet;

use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng as _, SeedableRng as _},
};

use crate::records::{Causality, VectorClock};

#[test]
fn clocks_compare_like_their_sets_of_writes() {
    for seed in 0..500 {
        let mut draw = seeded_draw(seed);
        let mut writers = vec![(VectorClock::default(), BTreeSet::new()); 4];
        for number in 0..40_u64 {
            let writer = draw(4);
            let peer = draw(4);
            let (peer_clock, peer_writes) = writers[peer].clone();
            writers[writer].0.merge(&peer_clock);
            writers[writer].1.extend(peer_writes);
            writers[writer].0.increment(writer);
            writers[writer].1.insert((writer, number));

            for (clock, writes) in &writers {
                let (own_clock, own_writes) = &writers[writer];
                let expected =
                    match (own_writes.is_superset(writes), writes.is_superset(own_writes)) {
                        (true, true) => Causality::Equal,
                        (true, false) => Causality::After,
                        (false, true) => Causality::Before,
                        (false, false) => Causality::Concurrent,
                    };
                assert_eq!(own_clock.compare(clock), expected, "seed {seed}");
            }
        }
    }
}

#[test]
fn merge_is_order_independent() {
    for seed in 0..500 {
        let mut draw = seeded_draw(seed);
        let [a, b, c] = [(); 3].map(|()| {
            let mut clock = VectorClock::default();
            (0..10).for_each(|_| clock.observe(draw(4), draw(5) as u64));
            clock
        });
        let merge = |clocks: &[&VectorClock<usize>]| {
            let mut result = VectorClock::default();
            clocks.iter().for_each(|clock| result.merge(clock));
            result
        };

        assert_eq!(merge(&[&a, &b, &c]), merge(&[&c, &a, &b, &a]), "seed {seed}");
        assert_eq!(merge(&[&merge(&[&a, &b]), &c]), merge(&[&a, &merge(&[&b, &c])]));
    }
}

/// A pruned clock covers fewer writes, and never a write that it did not cover before.
#[test]
fn pruning_adds_no_write_to_a_clock() {
    for seed in 0..500 {
        let mut draw = seeded_draw(seed);
        let mut clock = VectorClock::default();
        (0..10).for_each(|_| clock.observe(draw(6), 1 + draw(5) as u64));
        let original = clock.clone();

        let pruned_writers: BTreeSet<usize> = (0..draw(6)).collect();
        clock.prune(|writer| pruned_writers.contains(writer));

        assert!(matches!(clock.compare(&original), Causality::Before | Causality::Equal));
        let is_unchanged = |(writer, count): (&usize, u64)| original.count(writer) == count;
        assert!(
            clock.iter().all(is_unchanged)
                && pruned_writers.iter().all(|writer| clock.count(writer) == 0)
        );
    }
}

pub(super) fn seeded_draw(seed: u64) -> impl FnMut(u64) -> usize {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    move |bound| usize::try_from(rng.next_u64() % bound).unwrap()
}
