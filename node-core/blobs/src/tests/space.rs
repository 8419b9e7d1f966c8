//! Owners, the quota, and the deletion of unused objects.

use super::*;

#[test]
fn eviction_spares_kept_and_recently_used_content() {
    let (folder, store) = store(1 << 20);
    let put = |seed| store.put_bytes("a", &bytes(seed, 300 << 10));
    let [kept_id, old_id, recent_id] = [1, 2, 3].map(|seed| put(seed).unwrap());
    store.keep("job/1", &[kept_id]).unwrap();

    let new_id = put(4).unwrap();

    assert!(!is_complete(&store, old_id));
    assert!(
        [kept_id, recent_id, new_id]
            .into_iter()
            .all(|id| is_complete(&store, id))
    );
    store.keep("job/2", &[recent_id, new_id]).unwrap();
    let reopened_store = reopen(&folder, 1 << 20);
    let result = reopened_store.put_bytes("a", &bytes(5, 300 << 10));
    assert!(matches!(result, Err(ContentError::NoSpace { .. })), "{result:?}");
    assert!(
        [kept_id, recent_id, new_id]
            .into_iter()
            .all(|id| is_complete(&reopened_store, id))
    );
    reopened_store.release("job/1").unwrap();
    reopened_store.put_bytes("a", &bytes(5, 300 << 10)).unwrap();
    assert!(!is_complete(&reopened_store, kept_id));
}

#[test]
fn guarded_content_is_evicted_after_the_guard_is_dropped() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let guard = store.guard();
    let id = store.put_bytes("a", &bytes(1, 500_000)).unwrap();

    store.set_quota(100_000).unwrap();
    assert!(is_complete(&store, id));
    drop(guard);
    store.trim().unwrap();

    assert!(!is_complete(&store, id));
}

#[test]
fn chunks_of_old_snapshots_are_freed_and_the_cache_stays() {
    let (provider_folder, provider) = store(AMPLE_QUOTA);
    let (standby_folder, standby) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    let input = provider.put_bytes("input", &bytes(0, 300_000)).unwrap();
    transfer(input, &provider, &standby);

    for version in 0..6 {
        write(&source, "db", bytes(version, 300_000));
        let id = snapshot(&provider, source.path()).content;
        transfer(id, &provider, &standby);
        for store in [&provider, &standby] {
            store.keep("data/db", &[id]).unwrap();
            store.trim().unwrap();
        }
    }

    for (folder, store) in [(provider_folder, provider), (standby_folder, standby)] {
        store.trim().unwrap();
        let size: u64 = objects(&folder)
            .iter()
            .map(|path| fs::metadata(path).unwrap().len())
            .sum();
        assert!((600_000..620_000).contains(&size), "{size}");
        assert!(is_complete(&store, input));
    }
}

#[test]
fn guard_protects_what_a_new_tree_shares_with_a_released_one() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    write(&source, "db", bytes(1, 2 << 20));
    let old_id = snapshot(&store, source.path()).content;
    store.keep("data/db", &[old_id]).unwrap();
    let _guard = store.guard();
    let new_id = store
        .put_as_data(&Name::new("other").unwrap(), old_id)
        .unwrap()
        .content;
    assert!(is_complete(&store, new_id));

    store.release("data/db").unwrap();
    store.collect().unwrap();

    assert_eq!(store.verify(new_id).unwrap(), []);
}

#[test]
fn released_history_makes_room_under_a_guard() {
    let (_folder, store) = store(1 << 20);
    let source = tempdir().unwrap();
    let put = |seed| {
        write(&source, "db", bytes(seed, 400_000));
        store
            .put_data(&agent(), source.path(), &[], None)
            .map(|stored| stored.content)
    };
    let history = [put(1).unwrap(), put(2).unwrap()];
    store.keep("data/db", &history).unwrap();
    let _guard = store.guard();
    assert!(put(3).unwrap_err().is_full());

    store.keep("data/db", &history[1..]).unwrap();

    put(3).unwrap();
    assert!(is_complete(&store, history[1]));
}

#[test]
fn default_quota_is_half_of_the_disk() {
    let (folder, store) = store(0);

    let (_, capacity) = covey_os::volume::usable_room(folder.path()).unwrap();

    // Allows a margin, because other programs write to the volume meanwhile.
    assert!(store.quota().abs_diff(capacity / 2) < capacity / 100);
}

#[test]
fn reserve_of_the_disk_stays_free() {
    let (folder, store) = store(u64::MAX);
    let (free, capacity) = covey_os::volume::usable_room(folder.path()).unwrap();
    let size = free - covey_os::volume::reserve(capacity) / 2;

    let result = store.make_room(&mut store.index().unwrap(), size);

    assert!(matches!(result, Err(ContentError::Reserve { .. })), "{result:?}");
}

#[test]
fn incomplete_tree_gets_no_owner() {
    let (_provider_folder, provider) = store(AMPLE_QUOTA);
    let (_standby_folder, standby) = store(AMPLE_QUOTA);
    let [first, second] = [1, 2].map(|seed| provider.put_bytes("a", &bytes(seed, 10_000)).unwrap());
    transfer(first, &provider, &standby);
    standby.keep("data/db", &[first]).unwrap();
    standby
        .put_object(&second.into(), &provider.object(&second.into()).unwrap().unwrap())
        .unwrap();

    let result = standby.keep("data/db", &[second]);

    assert!(matches!(result, Err(ContentError::Missing(id)) if id == second), "{result:?}");
    assert_eq!(standby.owners().unwrap()["data/db"], [first]);
}
