//! Sent files across updates and rollbacks.

use super::*;

#[test]
fn unchanged_files_follow_updates_and_rollbacks() {
    let folder = tempfile::tempdir().unwrap();
    let texts = || ["app", "lib/old", "notes"].map(|name| read(folder.path(), name));
    let first_version = [("app", "1"), ("lib/old", "1")];
    install(folder.path(), &first_version);
    fs::write(folder.path().join("notes"), "milk").unwrap();

    install(folder.path(), &[("app", "2")]);
    assert_eq!(texts(), ["2", "", "milk"]);

    install(folder.path(), &first_version);
    assert_eq!(texts(), ["1", "1", "milk"]);
}

#[test]
fn changed_file_is_neither_replaced_nor_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let first_version = [("db", "seed"), ("db-wal", "stale")];
    install(folder.path(), &first_version);
    fs::write(folder.path().join("db"), "rows").unwrap();
    fs::remove_file(folder.path().join("db-wal")).unwrap();

    assert_eq!(install(folder.path(), &first_version), None);
    assert_eq!(read(folder.path(), "db-wal"), "");
    assert_eq!(install(folder.path(), &[("db", "other seed")]), Some("db".into()));
    install(folder.path(), &[]);

    assert_eq!(read(folder.path(), "db"), "rows");
}

#[test]
fn file_that_is_changed_to_an_earlier_version_is_data_unless_it_is_excluded() {
    let folder = tempfile::tempdir().unwrap();
    let names = ["settings", "vendor/lib"];
    let send = |text| install(folder.path(), &names.map(|name| (name, text)));
    send("off");
    send("on");
    for name in names {
        fs::write(folder.path().join(name), "off").unwrap();
    }

    assert_eq!(send("on"), None);
    assert_eq!(names.map(|name| read(folder.path(), name)), ["off", "on"]);

    install(folder.path(), &[]);
    fs::write(folder.path().join("settings"), "on").unwrap();
    install(folder.path(), &[]);
    assert_eq!(read(folder.path(), "settings"), "on");
}

#[test]
fn data_that_is_sent_back_outlasts_a_rollback_and_its_omission() {
    for (next, expected) in [(None, "rows"), (Some("seed"), "rows"), (Some("edit"), "edit")] {
        let folder = tempfile::tempdir().unwrap();
        install(folder.path(), &[("db", "seed")]);
        fs::write(folder.path().join("db"), "rows").unwrap();
        install(folder.path(), &[("db", "rows")]);

        let conflict = install(folder.path(), next.map(|text| ("db", text)).as_slice());

        assert_eq!(conflict.is_some(), next == Some("seed"));
        assert_eq!(read(folder.path(), "db"), expected);
    }
}

#[test]
fn sent_folder_replaces_an_installed_file_but_no_data() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("db"), "rows").unwrap();
    install(folder.path(), &[("app", "1"), ("db", "rows")]);
    let folders = [("app/main", "2"), ("db/seed", "2")];

    assert_eq!(install(folder.path(), &folders), Some("db".into()));
    install(folder.path(), &folders);

    assert_eq!(["app/main", "db"].map(|name| read(folder.path(), name)), ["2", "rows"]);
}

#[test]
fn interrupted_update_is_completed() {
    let [folder, sent] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    install(folder.path(), &[("app", "1")]);
    fs::write(sent.path().join("app"), "2").unwrap();
    let installation = Installation::plan(sent.path(), folder.path(), &[]).unwrap();
    fs::remove_file(sent.path().join("app")).unwrap();
    installation.apply().unwrap_err();

    install(folder.path(), &[("app", "2")]);

    assert_eq!(read(folder.path(), "app"), "2");
}

#[test]
fn database_with_a_journal_counts_as_changed() {
    let folder = tempfile::tempdir().unwrap();
    install(folder.path(), &[("db", "seed")]);
    fs::write(folder.path().join("db-wal"), "rows").unwrap();

    install(folder.path(), &[]);

    assert_eq!(read(folder.path(), "db"), "seed");
}

#[test]
fn update_alone_is_no_change_of_data() {
    let [folder, store_folder] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let store = ContentStore::open(store_folder.path().to_owned(), 1 << 30).unwrap();
    let snapshot = || store.put_tree(folder.path()).unwrap();
    install(folder.path(), &[("app", "1"), ("old", "1"), ("db", "seed")]);
    let before = snapshot();

    install(folder.path(), &[("app", "2"), ("db", "seed")]);
    assert!(store.differs_only_in_program(before, snapshot()).unwrap());

    fs::write(folder.path().join("db"), "rows").unwrap();
    assert!(!store.differs_only_in_program(before, snapshot()).unwrap());
}

/// Installs files, and returns the conflict.
fn install(folder: &Path, files: &[(&str, &str)]) -> Option<PathBuf> {
    let sent = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = sent.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    let installation = Installation::plan(sent.path(), folder, &["vendor/**".to_owned()]).unwrap();
    let conflict = installation.conflict();
    installation.apply().unwrap();
    conflict
}

fn read(folder: &Path, name: &str) -> String {
    fs::read_to_string(folder.join(name)).unwrap_or_default()
}
