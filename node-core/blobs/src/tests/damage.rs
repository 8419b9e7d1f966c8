//! Objects that the disk has damaged.

use super::{pages::many_files, *};

#[test]
fn flipped_byte_is_refused_and_damaged_chunk_is_missing() {
    let (folder, store) = store(AMPLE_QUOTA);
    let id = store.put_bytes("a", &bytes(1, 10_000)).unwrap();
    let chunk = chunks(&store, id, "a")[0];
    let intact_bytes = store.object(&chunk).unwrap().unwrap();
    let mut flipped_bytes = intact_bytes.clone();
    flipped_bytes[5_000] ^= 1;
    assert!(matches!(store.put_object(&chunk, &flipped_bytes), Err(ContentError::Corrupt(_))));
    fs::write(store.path(&chunk), &flipped_bytes).unwrap();

    let reopened_store = reopen(&folder, AMPLE_QUOTA);

    assert_eq!(reopened_store.missing(id).unwrap(), [chunk]);
    assert!(!reopened_store.path(&chunk).exists());
    reopened_store.put_object(&chunk, &intact_bytes).unwrap();
    assert!(is_complete(&reopened_store, id));
}

#[test]
fn damaged_tree_is_not_restored_but_salvaged() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    let target = tempdir().unwrap();
    (1..)
        .zip(["a", "b", "c"])
        .for_each(|(seed, name)| write(&source, name, bytes(seed, 10_000)));
    let id = store.put_tree(source.path()).unwrap();
    fs::write(store.path(&chunks(&store, id, "b")[0]), "damaged").unwrap();

    let result = store.restore(id, target.path());
    assert!(matches!(result, Err(ContentError::Missing(_))), "{result:?}");
    assert_eq!(fs::read_dir(target.path()).unwrap().count(), 0);
    let left_out = store.salvage(id, target.path()).unwrap();

    assert_eq!(left_out, [LeftOut::File("b".into())]);
    let read = |name| fs::read(target.path().join(name)).ok();
    assert_eq!(["a", "b", "c"].map(read), [Some(bytes(1, 10_000)), None, Some(bytes(3, 10_000))]);
}

#[test]
fn lost_leaf_costs_only_its_files() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let target = tempdir().unwrap();
    let id = many_files(&store, 100, |number| Some(bytes(number, 2_000)));
    let leaves = store.leaves(&store.root(id).unwrap()).unwrap();
    let lost_count = store.entries(&leaves[0]).unwrap().unwrap().len() - 1;
    fs::write(store.path(&leaves[0].id), "").unwrap();

    let left_out = store.salvage(id, target.path()).unwrap();

    let next = Some(format!("mail/{lost_count:05}").into());
    assert_eq!(left_out, [LeftOut::Range { first: "mail".into(), next }]);
    assert_eq!(fs::read_dir(target.path().join("mail")).unwrap().count(), 100 - lost_count);
}

#[test]
fn verification_finds_the_damaged_snapshots_of_an_owner() {
    let (folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    let history = [1, 2].map(|seed| {
        write(&source, "db", bytes(seed, 10_000));
        snapshot(&store, source.path()).content
    });
    store.keep("data/db", &history).unwrap();
    let chunk = chunks(&store, history[0], "db")[0];
    fs::write(store.path(&chunk), bytes(3, 10_000)).unwrap();
    let store = reopen(&folder, AMPLE_QUOTA);

    store.verify_objects(&store.kept_objects().unwrap()).unwrap();

    let damaged_tree = DamagedTree { owner: "data/db".to_owned(), content: history[0] };
    assert_eq!(store.damaged().unwrap(), [damaged_tree]);
    assert_eq!(
        (store.lost_objects().unwrap(), store.verify(history[0]).unwrap()),
        (vec![chunk], vec![chunk])
    );
    store.keep("data/db", &[history[1], history[0]]).unwrap();
    store.put_object(&chunk, &bytes(1, 10_000)).unwrap();
    assert_eq!(store.damaged().unwrap(), []);
}

#[test]
fn chunks_below_a_lost_page_await_its_repair() {
    let (folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    write(&source, "db", bytes(1, 300_000));
    let id = snapshot(&store, source.path()).content;
    store.keep("data/db", &[id]).unwrap();
    let root = store.object(&id.into()).unwrap().unwrap();
    fs::write(store.path(&id.into()), "").unwrap();
    let store = reopen(&folder, AMPLE_QUOTA);
    store.collect().unwrap();
    assert_eq!(store.lost_objects().unwrap(), [id.into()]);

    store.put_object(&id.into(), &root).unwrap();

    store.set_quota(1).unwrap();
    assert_eq!(store.verify(id).unwrap(), []);
}

#[test]
fn next_snapshot_repairs_a_chunk_from_the_folder() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    write(&source, "db", bytes(1, 10_000));
    let id = snapshot(&store, source.path()).content;
    store.keep("data/db", &[id]).unwrap();
    store.update_folder(id, source.path()).unwrap();
    fs::remove_file(store.path(&chunks(&store, id, "db")[0])).unwrap();
    assert_eq!(store.verify(id).unwrap().len(), 1);

    store.put_data(&agent(), source.path(), &[], Some(id)).unwrap();

    assert_eq!(store.verify(id).unwrap(), []);
}
