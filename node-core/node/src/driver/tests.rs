//! One process and one key per data folder, and cleanup after a failure of the event loop.

use std::{net::Ipv4Addr, path::PathBuf};

use super::{
    StopCause, check_folder,
    identity::{self, IdentityError},
    lock::{Holder, Lock, LockFailure},
};
use crate::{
    StartOptions,
    base::requests::{AskError, DriverRequest},
    prepare, start,
};

#[test]
fn identity_is_the_same_at_every_start() {
    let dir = Scratch::new("identity");
    let path = dir.0.join("identity");

    let first = identity::load_or_create(&path).unwrap();
    let second = identity::load_or_create(&path).unwrap();

    assert_eq!(first.to_bytes(), second.to_bytes());
}

#[test]
fn damaged_identity_is_refused_and_left_alone() {
    let dir = Scratch::new("damaged");
    let path = dir.0.join("identity");
    identity::load_or_create(&path).unwrap();
    let intact = std::fs::read(&path).unwrap();
    let mut flipped = intact.clone();
    flipped[3] ^= 1;

    for damaged in [Vec::new(), intact[..63].to_vec(), [&intact[..], b"x"].concat(), flipped] {
        std::fs::write(&path, &damaged).unwrap();

        let result = identity::load_or_create(&path);

        assert!(matches!(result, Err(IdentityError::Damaged(_))), "{}", damaged.len());
        assert_eq!(std::fs::read(&path).unwrap(), damaged);
    }
}

#[cfg(unix)]
#[test]
fn identity_file_is_private_to_its_user() {
    use std::os::unix::fs::PermissionsExt as _;

    let dir = Scratch::new("mode");
    let path = dir.0.join("identity");
    let mode = || std::fs::metadata(&path).unwrap().permissions().mode() & 0o777;
    // A crash left a temporary file that other users can read.
    std::fs::write(path.with_extension("fresh"), "").unwrap();
    identity::load_or_create(&path).unwrap();
    assert_eq!(mode(), 0o600);

    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o644)).unwrap();
    identity::load_or_create(&path).unwrap();

    assert_eq!(mode(), 0o600);
}

#[test]
fn lock_names_its_holder_and_is_free_afterwards() {
    let dir = Scratch::new("lock");
    assert_eq!(Holder::find(&dir.0), None);
    let lock = Lock::take(&dir.0).unwrap();

    let Err(LockFailure::Held(holder)) = Lock::take(&dir.0) else {
        panic!("taken twice")
    };
    assert_eq!((holder.pid, holder.remote_machine()), (Some(std::process::id()), None));
    assert_eq!(Holder::find(&dir.0), Some(holder));

    drop(lock);
    assert_eq!(Holder::find(&dir.0), None);
    assert!(Lock::take(&dir.0).is_ok());
}

#[test]
fn folder_that_another_machine_uses_is_refused_with_its_name() {
    let dir = Scratch::new("shared");
    std::fs::write(dir.0.join("lock"), "12 shelf.lan\n").unwrap();
    let lock = std::fs::File::open(dir.0.join("lock")).unwrap();
    lock.lock().unwrap();

    let Err(LockFailure::Held(holder)) = Lock::take(&dir.0) else {
        panic!("taken")
    };

    assert_eq!(holder.to_string(), "process 12 on the computer shelf.lan");
}

#[tokio::test]
async fn failed_node_reports_it_and_unlocks_its_folder() {
    let dir = Scratch::new("broken");
    let node = start(isolated_options(&dir)).await.unwrap();

    node.requests.send(DriverRequest::Break).await.unwrap();

    let cause = StopCause::Broken { message: "an invariant is violated".to_owned() };
    assert_eq!(*node.stopped().await, cause);
    assert_eq!(node.view_now().await.unwrap_err(), AskError::Stopped);
    start(isolated_options(&dir)).await.unwrap().kill().await;
}

/// The end of a runtime stands in for the end of a process.
#[test]
fn only_a_started_node_acts_and_keeps_its_migration() {
    let dir = Scratch::new("upgrade");
    let migrated = dir.0.join("migrated");
    let migrate = || {
        std::fs::create_dir_all(dir.0.join("before-upgrade")).unwrap();
        let list = r#"{"restore":[],"delete":["migrated"]}"#;
        std::fs::write(dir.0.join("before-upgrade/undo.json"), list).unwrap();
        std::fs::write(&migrated, "").unwrap();
    };
    let runtime = || tokio::runtime::Runtime::new().unwrap();

    runtime().block_on(async {
        let prepared = prepare(isolated_options(&dir), &[]).await.unwrap();
        migrate();
        let store = prepared.control().node().parts.store.clone();
        store.flush().await;
        let events = store
            .query_events(&covey_database::StoreEventQuery::default())
            .await
            .unwrap()
            .events;
        assert!(events.is_empty(), "{events:?}");
        assert_eq!(dir.0.join("group").read_dir().unwrap().count(), 0);
        store.close().await;
    });

    runtime().block_on(async {
        let prepared = prepare(isolated_options(&dir), &[]).await.unwrap();
        assert!(!migrated.exists());

        migrate();
        prepared.start().unwrap().node().kill().await;
        start(isolated_options(&dir)).await.unwrap().kill().await;
        assert!(migrated.exists());
    });
}

#[tokio::test]
async fn check_passes_beside_a_node_and_names_an_unreadable_file() {
    let dir = Scratch::new("check");
    let missing = StartOptions { data_dir: dir.0.join("missing"), ..isolated_options(&dir) };
    check_folder(&missing).await.unwrap();
    assert!(!missing.data_dir.exists());

    let options = isolated_options(&dir);
    let node = start(options.clone()).await.unwrap();
    check_folder(&options).await.unwrap();
    node.stop("test").await;

    for name in [
        "identity",
        "covey.db",
        "settings",
        "disks.json",
        "data/notes/catalog.json",
        "data/wiki/places.json",
        "running/wiki/record.json",
    ] {
        let path = dir.0.join(name);
        let intact = std::fs::read(&path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, [0xa5; 8_192]).unwrap();

        let error = check_folder(&options).await.unwrap_err();

        let text = format!("{error:?}").replace(r"\\", "/");
        assert!(text.contains(name), "{name}: {text}");
        match intact {
            Ok(bytes) => std::fs::write(&path, bytes).unwrap(),
            Err(_) => std::fs::remove_file(&path).unwrap(),
        }
    }
    check_folder(&options).await.unwrap();
}

#[tokio::test]
async fn check_tells_damaged_logs_from_another_version() {
    let dir = Scratch::new("check-damage");
    let options = isolated_options(&dir);
    let node = start(options.clone()).await.unwrap();
    let group = node.parts.consensus.wait_for_group().await.unwrap().group_id();
    node.stop("test").await;
    std::fs::create_dir_all(dir.0.join("data/notes")).unwrap();
    let bad_record = [&[1; 32][..], &[0, 0, 0, 1], &[1]].concat();

    // The check reaches each of these files before the previous one.
    for (name, bytes, is_damage) in [
        (format!("group/{group}/log"), b"damaged".to_vec(), true),
        ("data/notes/journal".to_owned(), bad_record, true),
        ("data/notes/catalog.json".to_owned(), b"7".to_vec(), false),
    ] {
        std::fs::write(dir.0.join(&name), bytes).unwrap();

        let error = check_folder(&options).await.unwrap_err();

        assert_eq!(error.is_damage(), is_damage, "{name}: {error:?}");
    }
}

/// Returns the options of a node without discovery.
fn isolated_options(dir: &Scratch) -> StartOptions {
    StartOptions {
        data_dir: dir.0.clone(),
        listen: vec![Ipv4Addr::LOCALHOST.into()],
        mdns: false,
        same_machine: None,
        ..StartOptions::default()
    }
}

struct Scratch(PathBuf);

impl Scratch {
    fn new(name: &str) -> Self {
        let dir = std::env::temp_dir().join(format!("covey-driver-{}-{name}", std::process::id()));
        std::fs::create_dir_all(&dir).unwrap();
        Self(dir)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        drop(std::fs::remove_dir_all(&self.0));
    }
}
