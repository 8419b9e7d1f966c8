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

#[test]
fn sizeable_files_of_containers_are_held_until_their_release() {
    let home = tempfile::tempdir().unwrap();
    let root = home.path().join("leftovers");
    let agent = Name::new("wiki").unwrap();
    let earlier = Leftovers::new(root.clone(), || Wall(1));
    for path in ["db/tmp/cache", "db/home/rows"] {
        let file = earlier.draft_path().join(path);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::File::create(file).unwrap().set_len(MIN_HELD_SIZE).unwrap();
        earlier.add_from_containers(&earlier.draft_path(), &agent, 1).unwrap();
    }

    let later = Leftovers::new(root, || Wall(1) + RETENTION * 2);
    let held_count = || {
        later.list_held(&later.entries());
        later.held().len()
    };
    later.release(&agent, Wall(0)).unwrap();
    assert_eq!(held_count(), 1);

    later.release(&agent, Wall(1)).unwrap();
    assert_eq!(held_count(), 0);
    assert_eq!(later.list()[1].expires, Some(Wall(1) + RETENTION * 3));
}

#[test]
fn held_leftover_outlasts_its_week_and_a_full_disk() {
    let mut held = LeftoverEntry::read("0-1-0-held-wiki".into(), Duration::ZERO).unwrap();
    held.leftover.size = 500;

    let Surplus { outdated, evicted } = surplus(&[held], Wall(0) + RETENTION, Some((0, 1_000)));

    assert!(outdated.is_empty() && evicted.is_empty());
}

#[test]
fn held_leftovers_have_no_limit_of_number() {
    let held = |at| LeftoverEntry::read(format!("{at}-1-0-held-wiki").into(), Duration::ZERO);
    let entries: Vec<_> = (0..3 * MAX_RUNS).map(|at| held(at).unwrap()).collect();

    assert!(surplus(&entries, Wall(20), None).outdated.is_empty());
}

fn entry(at: u64, ran_s: u64, size: u64) -> LeftoverEntry {
    let path = PathBuf::from(format!("{at}-{ran_s}-0-agent-my-notes"));
    let mut entry = LeftoverEntry::read(path, Duration::ZERO).unwrap();
    entry.leftover.size = size;
    entry
}
