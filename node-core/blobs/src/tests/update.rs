//! Updates of a folder to match a tree.

use std::{
    fs::Permissions,
    os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _, symlink},
};

use super::{files::varied_folder, *};

/// Each step makes a random change to one of a few paths, either in the source or directly in the
/// standby folder.
#[test]
fn folder_equals_each_tree_of_a_random_history() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = varied_folder();
    let standby = tempdir().unwrap();
    let outside = tempdir().unwrap();
    let names = ["a", "a/b", "a/b/c", "a-", "again", "bin", "bin/run", "d", "d/e", "z"];
    let mut last = None;
    for step in 0..150 {
        let [folder, action, name, link_source, size] = bytes(step, 5)[..] else {
            panic!("five bytes")
        };
        let folder = if folder % 4 == 0 { standby.path() } else { source.path() };
        let [path, link_source] =
            [name, link_source].map(|name| folder.join(names[usize::from(name) % names.len()]));
        let has_no_symlink = |path: &Path| path.ancestors().take(3).all(|part| !part.is_symlink());
        if !has_no_symlink(path.parent().unwrap()) || !has_no_symlink(&link_source) {
            continue;
        }
        let is_link = path.is_symlink();
        // Errors are ignored, because many actions are impossible in the current state.
        drop(match action % 8 {
            0 | 1 if !is_link => fs::write(&path, bytes(step, usize::from(size).pow(2))),
            2 => fs::create_dir_all(&path),
            3 => symlink(outside.path(), &path),
            4 => fs::hard_link(&link_source, &path),
            5 if !is_link => fs::set_permissions(&path, Permissions::from_mode(0o700 + step % 64)),
            _ => fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path)),
        });
        let summary = store.put_data(&agent(), source.path(), &[], last).unwrap();
        last = Some(summary.content);

        store.update_folder(summary.content, standby.path()).unwrap();

        let [actual, expected] =
            [&standby, &source].map(|folder| store.put_tree(folder.path()).unwrap());
        assert_eq!(actual, expected, "step {step}: {:?}", store.diff(expected, actual));
    }
    assert_eq!(fs::read_dir(outside.path()).unwrap().count(), 0);
}

#[cfg(target_os = "linux")]
#[test]
fn update_reads_and_writes_only_the_change() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    let work_folder = tempdir().unwrap();
    let [standby, live] = ["standby", "live"].map(|name| work_folder.path().join(name));
    (0..300).for_each(|number| write(&source, &format!("mail/{number}"), bytes(number, 2_000)));
    write(&source, "db", bytes(1, 3 << 20));
    store
        .update_folder(snapshot(&store, source.path()).content, &standby)
        .unwrap();
    write(&source, "mail/150", "changed");
    let database = File::options().write(true).open(source.path().join("db")).unwrap();
    database.write_all_at(&[7; 4_096], 1 << 20).unwrap();
    let next = snapshot(&store, source.path());
    store.keep("data/db", &[next.content]).unwrap();

    let ((), bytes_read, bytes_written) =
        measure_io(|| store.update_folder(next.content, &standby).unwrap());

    assert!(
        bytes_read < 500_000 && bytes_written < 300_000,
        "{bytes_read} bytes read, {bytes_written} written"
    );
    fs::rename(&standby, &live).unwrap();
    let (first, bytes_read, _) =
        measure_io(|| store.put_data(&agent(), &live, &[], Some(next.content)));
    assert!(bytes_read < 10_000, "the first snapshot after a takeover has read {bytes_read} bytes");
    assert_eq!([first.unwrap(), snapshot(&store, &live)], [next, next]);
}

#[cfg(target_os = "linux")]
#[test]
fn interrupted_update_is_completed_after_a_restart() {
    let (folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    let standby = tempdir().unwrap();
    (1..)
        .zip(["a", "b", "c"])
        .for_each(|(seed, name)| write(&source, name, bytes(seed, 1 << 20)));
    let summary = snapshot(&store, source.path());
    store.update_folder(summary.content, standby.path()).unwrap();
    let torn_file = File::options().write(true).open(standby.path().join("b")).unwrap();
    torn_file.write_all_at(&[0; 4_096], 500_000).unwrap();
    torn_file
        .set_modified(fs::metadata(source.path().join("b")).unwrap().modified().unwrap())
        .unwrap();
    let store = reopen(&folder, AMPLE_QUOTA);

    let ((), _, bytes_written) =
        measure_io(|| store.update_folder(summary.content, standby.path()).unwrap());

    assert!(bytes_written < 600_000, "{bytes_written}");
    assert_eq!(snapshot(&store, standby.path()), summary);
}

#[test]
fn update_punches_holes_and_spares_outside_links() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    let work_folder = tempdir().unwrap();
    let standby = work_folder.path().join("standby");
    for name in ["image", "linked"] {
        write(&source, name, bytes(1, 2 << 20));
    }
    store
        .update_folder(snapshot(&store, source.path()).content, &standby)
        .unwrap();
    fs::hard_link(standby.join("linked"), work_folder.path().join("outside")).unwrap();
    for name in ["image", "linked"] {
        write(&source, name, vec![0; 2 << 20]);
    }
    let summary = snapshot(&store, source.path());

    store.update_folder(summary.content, &standby).unwrap();

    assert_eq!(snapshot(&store, &standby), summary);
    assert!(fs::metadata(standby.join("image")).unwrap().blocks() < 200);
    assert!(fs::read(work_folder.path().join("outside")).unwrap() == bytes(1, 2 << 20));
}
