//! Limits of leftovers.

use super::*;

#[test]
fn crashes_do_not_displace_a_long_run() {
    let entries: Vec<_> = (0..12)
        .map(|at| entry(at, if at == 0 { 900 } else { 1 }, 1))
        .collect();

    let paths = surplus(&entries, Wall(20), None).outdated;

    assert_eq!(paths, [2, 1].map(|index| entries[index].leftover.path.clone()));
}

#[test]
fn leftovers_give_way_only_if_that_helps() {
    let entries = [entry(0, 1, 1), entry(1, 1, 30)];
    let deleted = |free, capacity| surplus(&entries, Wall(2), Some((free, capacity))).evicted.len();

    assert_eq!([500, 80, 50, 0].map(|free| deleted(free, 1_000)), [0, 1, 0, 1]);
    assert_eq!(deleted(100, 200), 0);
}

#[test]
fn leftover_expires_only_by_both_clocks() {
    let spared = LeftoverEntry { spared_until: Instant::now() + RETENTION, ..entry(0, 2, 1) };
    let entries = [entry(0, 1, 1), spared, entry(1, 1, 1)];

    let paths = surplus(&entries, Wall(0) + RETENTION, None).outdated;

    assert_eq!(paths, [entries[0].leftover.path.as_path()]);
}

fn entry(at: u64, ran_s: u64, size: u64) -> LeftoverEntry {
    let path = PathBuf::from(format!("{at}-{ran_s}-0-agent-my-notes"));
    let mut entry = LeftoverEntry::read(path, Duration::ZERO).unwrap();
    entry.leftover.size = size;
    entry
}
