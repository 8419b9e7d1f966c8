//! Damaged, truncated or missing databases: detection on opening, quarantine, and replacement.

use std::{fs, path::Path, time::Duration};

use covey_node_logic::{event_store::EventStore, records::Profile};
use covey_types::{Wall, certificate::Certificate};
use ed25519_dalek::SigningKey;

use super::{
    A, B, Folder, SeqRange, SharedKey, SharedValue, SharedWrite, Store, StoreError, StoreEvent,
    StoreRecord, StoredState, TestStore, appended, edit, event, mpsc, open, query::report,
    revocation, stamp, started, wait_until_closed,
};
use crate::{Damage, QuarantineDatabaseError, StoreFault, quarantine_database};

/// Time at which databases are quarantined.
const NOW: Wall = Wall(1_700_000_000_000);

/// After a quarantine, the node has all data that it needs to rejoin, and reuses no incarnation or
/// sequence number.
#[tokio::test]
async fn empty_database_starts_from_the_recovery_file() {
    let folder = Folder::new();
    let last_incarnation = fill_database(&folder).await;
    corrupt(&folder);

    let outcome = quarantine_database(&folder.database(), A, NOW).await.unwrap();

    assert!(outcome.knows_cluster);
    assert!(outcome.path.is_some_and(|path| path.exists()));
    let (mut store, loaded) = open(&folder.database()).await;
    assert_eq!(loaded.profile, Some(profile()));
    let member = SharedWrite { stamp: stamp(A, 7), ..revocation(B, 7) };
    assert_eq!(
        loaded.shared,
        [member],
        "specifications and similar data are restored from other nodes"
    );
    assert_eq!(loaded.addresses, [(B, vec!["/ip4/10.0.0.2/tcp/1".to_owned()], vec![])]);
    assert!(loaded.event_extents.is_empty());
    assert!((4..100).contains(&loaded.events_from), "{}", loaded.events_from);
    assert!(store.next_incarnation().await.unwrap() > last_incarnation);
    store.append(1, vec![event(A, 1, 1, started())]).await;
    assert_eq!(store.notifications(1).await, [appended(1)]);
    store.close().await;

    let (_store, reloaded) = open(&folder.database()).await;
    assert_eq!(
        reloaded.events_from, loaded.events_from,
        "unchanged until the store reports further events"
    );
}

#[tokio::test]
async fn intact_database_is_not_quarantined() {
    let folder = Folder::new();
    fill_database(&folder).await;

    let result = quarantine_database(&folder.database(), A, NOW).await;

    assert!(matches!(result, Err(QuarantineDatabaseError::NotDamaged)), "{result:?}");
    let (_store, loaded) = open(&folder.database()).await;
    assert_eq!(loaded.event_extents[&A], SeqRange::up_to(3));
}

/// Lost counters are derived from the clock.
#[tokio::test]
async fn without_a_recovery_file_numbers_come_from_the_clock() {
    for recovery_content in [None, Some("garbage")] {
        let folder = Folder::new();
        fill_database(&folder).await;
        corrupt(&folder);
        let recovery = folder.database().with_file_name("recovery");
        match recovery_content {
            None => fs::remove_file(recovery).unwrap(),
            Some(garbage) => fs::write(recovery, garbage).unwrap(),
        }

        let outcome = quarantine_database(&folder.database(), A, NOW).await.unwrap();

        assert!(!outcome.knows_cluster);
        let (store, loaded) = open(&folder.database()).await;
        assert_eq!(loaded.events_from, NOW.0 * 1_000 + 1);
        assert_eq!(store.next_incarnation().await.unwrap().0, NOW.0 + 1);
        assert!(loaded.profile.is_none());
    }
}

#[tokio::test]
async fn two_quarantined_databases_are_kept() {
    let folder = Folder::new();
    for time in 0..4 {
        fill_database(&folder).await;
        corrupt(&folder);
        quarantine_database(&folder.database(), A, Wall(NOW.0 + time))
            .await
            .unwrap();
    }

    let entries = fs::read_dir(folder.0.path()).unwrap();
    let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let quarantined_names =
        names.filter(|name| name.contains("-damaged-") && !name.ends_with("-wal"));
    assert_eq!(quarantined_names.filter(|name| !name.ends_with("-shm")).count(), 2);
}

/// A missing database counts as a first start only after a quarantine.
#[tokio::test]
async fn database_that_is_gone_or_empty_is_refused() {
    for truncated_length in [None, Some(0)] {
        let folder = Folder::new();
        fill_database(&folder).await;
        match truncated_length {
            None => fs::remove_file(folder.database()).unwrap(),
            Some(length) => truncate(&folder.database(), length),
        }

        assert!(matches!(refused_damage(&folder).await, Damage::Gone), "{truncated_length:?}");
        quarantine_database(&folder.database(), A, NOW).await.unwrap();
        let (_store, loaded) = open(&folder.database()).await;
        assert_eq!(loaded.profile, Some(profile()));
    }
}

/// A node that started from a stale backup would reuse incarnations and sequence numbers.
#[tokio::test]
async fn stale_backup_of_a_database_is_refused() {
    let folder = Folder::new();
    fill_database(&folder).await;
    let backup = fs::read(folder.database()).unwrap();
    let (store, _) = open(&folder.database()).await;
    store.next_incarnation().await.unwrap();
    store.close().await;
    wait_until_closed(&folder.database()).await;

    fs::write(folder.database(), backup).unwrap();

    assert!(matches!(refused_damage(&folder).await, Damage::Older));
}

/// Writes since the start are in the write-ahead log. Without that log, the database is stale.
#[tokio::test]
async fn truncated_log_counts_as_a_stale_database() {
    let folder = Folder::new();
    fill_database(&folder).await;
    let (mut store, _) = open(&folder.database()).await;
    store.next_incarnation().await.unwrap();
    store.append(1, vec![event(A, 4, 4, started())]).await;
    store.notifications(1).await;
    let crash_folder = Folder::new();
    for file in ["covey.db", "covey.db-wal", "recovery"] {
        fs::copy(folder.0.path().join(file), crash_folder.0.path().join(file)).unwrap();
    }

    truncate(&crash_folder.0.path().join("covey.db-wal"), 100);

    assert!(matches!(refused_damage(&crash_folder).await, Damage::Older));
}

/// A lone node detects by itself that its log lost the events of the last seconds.
#[tokio::test]
async fn log_truncated_within_an_incarnation_counts_as_a_stale_database() {
    let folder = Folder::new();
    fill_database(&folder).await;
    let (mut store, _) = open(&folder.database()).await;
    store.next_incarnation().await.unwrap();
    let log = folder.0.path().join("covey.db-wal");
    let log_length = fs::metadata(&log).unwrap().len();
    store.append(1, vec![event(A, 4, 4, started())]).await;
    store.notifications(1).await;
    wait_for_recovery_file_update(&folder).await;
    let crash_folder = Folder::new();
    for file in ["covey.db", "covey.db-wal", "recovery"] {
        fs::copy(folder.0.path().join(file), crash_folder.0.path().join(file)).unwrap();
    }

    truncate(&crash_folder.0.path().join("covey.db-wal"), log_length);

    assert!(matches!(refused_damage(&crash_folder).await, Damage::Older));
}

/// Flips a bit that leaves the event readable.
#[tokio::test]
async fn altered_event_is_detected() {
    let folder = Folder::new();
    fill_database(&folder).await;
    let (mut store, _) = open(&folder.database()).await;
    let end_seq = 8 + EventStore::RECENT_CAPACITY as u64;
    store
        .append(1, (4..end_seq).map(|seq| event(A, seq, seq, report("a.b"))).collect())
        .await;
    store.notifications(1).await;
    assert_eq!(store.store.fault_in_events().await, None);
    store.close().await;
    wait_until_closed(&folder.database()).await;

    let change = "UPDATE event SET fact = replace(fact, 'a.b', 'a.c') WHERE seq = 5";
    edit(&folder.database(), change).await;
    let (store, _) = open(&folder.database()).await;
    let fault = store.store.fault_in_events().await.unwrap();
    assert!(fault.contains("not what was written"), "{fault}");
    assert!(store.store.load_events(A, 1, 20).await.is_err());
    wait_until_damaged(&store).await;
    store.close().await;
    wait_until_closed(&folder.database()).await;

    quarantine_database(&folder.database(), A, NOW).await.unwrap();
}

/// Flips one bit in every 1,021 bytes, which hits each page at varying offsets. Each flip is
/// detected, or has no effect on the loaded data.
#[tokio::test]
async fn bit_flipped_or_truncated_database_is_refused_or_intact() {
    let folder = Folder::new();
    fill_database(&folder).await;
    let (_store, original) = open(&folder.database()).await;
    let bytes = fs::read(folder.database()).unwrap();
    let mut detected_count = 0;

    for offset in (0..bytes.len()).step_by(1_021) {
        let mut corrupted_bytes = bytes.clone();
        corrupted_bytes[offset] ^= 0x10;
        let copy = copy_with_database(&folder, &corrupted_bytes);
        match Store::open(&copy.database(), A, mpsc::channel(1).0).await {
            Ok((_, loaded)) => {
                assert_eq!(loaded.profile, original.profile, "byte {offset}");
                assert_eq!(loaded.shared, original.shared, "byte {offset}");
                let extents = |loaded: &StoredState| {
                    loaded.event_extents.values().copied().collect::<Vec<_>>()
                };
                assert_eq!(extents(&loaded), extents(&original), "byte {offset}");
            }
            Err(error) => {
                assert!(matches!(error, StoreError::Damaged { .. }), "byte {offset}: {error:?}");
                detected_count += 1;
            }
        }
    }
    assert!(detected_count > 0, "no damage was detected");

    let truncated_copy = copy_with_database(&folder, &bytes[..bytes.len() / 2]);
    let result = Store::open(&truncated_copy.database(), A, mpsc::channel(1).0).await;
    assert!(matches!(result, Err(StoreError::Damaged { .. })), "{result:?}");
}

/// Damage that is found at run time is reported, and stops all writes.
#[tokio::test]
async fn damage_found_while_reading_ends_all_writing() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    store
        .append(1, (1..2_000).map(|seq| event(A, seq, seq, report("a.b"))).collect())
        .await;
    store.notifications(1).await;
    store.close().await;
    wait_until_closed(&folder.database()).await;
    let (mut store, _) = open(&folder.database()).await;
    let mut bytes = fs::read(folder.database()).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle..].fill(0x5a);
    fs::write(folder.database(), bytes).unwrap();

    let check_result = store.store.check_events().await;
    assert!(store.store.load_events(A, 1, 1_999).await.is_err(), "{check_result:?}");
    wait_until_damaged(&store).await;
    store.append(2, vec![event(A, 2_000, 1, started())]).await;

    let notifications = store.notifications(1).await;
    let StoreEvent::Failed { reason, .. } = &notifications[0] else {
        panic!("{notifications:?}")
    };
    assert!(reason.contains("damaged"), "{reason}");
}

/// Waits until the recovery file changes, which it does when it records the last event.
async fn wait_for_recovery_file_update(folder: &Folder) {
    let read_recovery_file = || fs::read(folder.0.path().join("recovery")).unwrap();
    let before = read_recovery_file();
    for _ in 0..1_000 {
        tokio::time::sleep(Duration::from_millis(10)).await;
        if read_recovery_file() != before {
            return;
        }
    }
    panic!("the recovery file was not updated");
}

async fn wait_until_damaged(store: &TestStore) {
    for _ in 0..1_000 {
        if matches!(store.store.fault(), Some(StoreFault::Damaged { .. })) {
            return;
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    panic!("{:?}", store.store.fault());
}

/// Creates the database of a node with three events, and returns its last incarnation.
async fn fill_database(folder: &Folder) -> covey_types::Incarnation {
    let (mut store, loaded) = open(&folder.database()).await;
    let incarnation = store.next_incarnation().await.unwrap();
    let next = loaded.event_extents.get(&A).map_or(1, SeqRange::next);
    let mut records = vec![StoreRecord::Profile(profile()), revoked_by_a(), non_member_value()];
    records.extend((next..next + 3).map(|seq| event(A, seq, seq, started())));
    store
        .save_addresses(vec![(B, vec!["/ip4/10.0.0.2/tcp/1".to_owned()], vec![])])
        .await;
    store.append(1, records).await;
    assert_eq!(store.notifications(1).await, [appended(1)]);
    store.close().await;
    wait_until_closed(&folder.database()).await;
    incarnation
}

fn profile() -> Profile {
    Profile {
        name: "amber-otter".to_owned(),
        labels: [("rack".to_owned(), "1".to_owned())].into(),
        programs: None,
        certificate: Certificate::for_founder(&SigningKey::from_bytes(&[3; 32]), A, Wall(5)),
        cluster_name: "otters".to_owned(),
        founded: Wall(5),
        whereabouts: covey_node_logic::records::Whereabouts::default(),
        managed: false,
        log_received: 0,
    }
}

fn revoked_by_a() -> StoreRecord {
    StoreRecord::Shared(SharedWrite { stamp: stamp(A, 7), ..revocation(B, 7) })
}

fn non_member_value() -> StoreRecord {
    let key = SharedKey::Cleanup("lab".to_owned());
    StoreRecord::Shared(SharedWrite::new(key, stamp(A, 8), SharedValue::Deleted))
}

fn corrupt(folder: &Folder) {
    let mut bytes = fs::read(folder.database()).unwrap();
    bytes[4_096..].fill(0x5a);
    fs::write(folder.database(), bytes).unwrap();
}

fn truncate(path: &Path, length: u64) {
    fs::OpenOptions::new()
        .write(true)
        .open(path)
        .unwrap()
        .set_len(length)
        .unwrap();
}

/// Returns a new folder with `bytes` as its database, and with the recovery file of `folder`.
fn copy_with_database(folder: &Folder, bytes: &[u8]) -> Folder {
    let copy = Folder::new();
    fs::write(copy.database(), bytes).unwrap();
    fs::copy(folder.0.path().join("recovery"), copy.0.path().join("recovery")).unwrap();
    copy
}

/// Asserts that opening the database fails without changing it, and returns the reported damage.
async fn refused_damage(folder: &Folder) -> Damage {
    let before = fs::read(folder.database()).ok();
    let result = Store::open(&folder.database(), A, mpsc::channel(1).0).await;
    let Err(StoreError::Damaged { source, .. }) = result else {
        panic!("{result:?}")
    };
    assert_eq!(fs::read(folder.database()).ok(), before, "it is left alone");
    source
}
