//! Damaged, truncated or missing databases: detection on opening, quarantine, and replacement.

use std::{fs, path::Path, sync::Arc, time::Duration};

use covey_core::{event_store::EventStore, records::Profile};
use covey_types::{Wall, certificate::Certificate};
use ed25519_dalek::SigningKey;

use super::{
    A, B, Folder, SeqRange, SharedKey, SharedValue, Store, StoreError, StoreEvent, StoreRecord,
    StoredState, TestStore, appended, closed, edit, event, mpsc, open, query::report, revoked,
    stamp, started,
};
use crate::{Damage, QuarantineDatabaseError, StoreFault, quarantine_database};

/// Time at which databases are quarantined.
const NOW: Wall = Wall(1_700_000_000_000);

/// The node has all data needed to rejoin, and reuses no number.
#[tokio::test]
async fn empty_database_starts_from_the_recovery_file() {
    let folder = Folder::new();
    let before = filled(&folder).await;
    corrupt(&folder);

    let done = quarantine_database(&folder.database(), A, NOW).await.unwrap();

    assert!(done.knows_cluster);
    assert!(done.path.is_some_and(|path| path.exists()));
    let (mut store, loaded) = open(&folder.database()).await;
    assert_eq!(loaded.profile, Some(profile()));
    let member = (SharedKey::Revoked(B), stamp(A, 7), SharedValue::Revoked(Arc::default()));
    assert_eq!(loaded.shared, [member], "specifications and the like come from the others");
    assert_eq!(loaded.addresses, [(B, vec!["/ip4/10.0.0.2/tcp/1".to_owned()], vec![])]);
    assert!(loaded.event_extents.is_empty());
    assert!((4..100).contains(&loaded.events_from), "{}", loaded.events_from);
    assert!(store.next_incarnation().await.unwrap() > before);
    store.append(1, vec![event(A, 1, 1, started())]).await;
    assert_eq!(store.notifications(1).await, [appended(1)]);
    store.close().await;

    let (_store, again) = open(&folder.database()).await;
    assert_eq!(again.events_from, loaded.events_from, "until it told of more");
}

#[tokio::test]
async fn intact_database_is_not_quarantined() {
    let folder = Folder::new();
    filled(&folder).await;

    let refused = quarantine_database(&folder.database(), A, NOW).await;

    assert!(matches!(refused, Err(QuarantineDatabaseError::Whole)), "{refused:?}");
    let (_store, loaded) = open(&folder.database()).await;
    assert_eq!(loaded.event_extents[&A], SeqRange::up_to(3));
}

/// Lost counters are derived from the clock.
#[tokio::test]
async fn without_a_recovery_file_numbers_come_from_the_clock() {
    for corrupted in [None, Some("garbage")] {
        let folder = Folder::new();
        filled(&folder).await;
        corrupt(&folder);
        let recovery = folder.database().with_file_name("recovery");
        match corrupted {
            None => fs::remove_file(recovery).unwrap(),
            Some(garbage) => fs::write(recovery, garbage).unwrap(),
        }

        let done = quarantine_database(&folder.database(), A, NOW).await.unwrap();

        assert!(!done.knows_cluster);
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
        filled(&folder).await;
        corrupt(&folder);
        quarantine_database(&folder.database(), A, Wall(NOW.0 + time)).await.unwrap();
    }

    let aside = fs::read_dir(folder.0.path()).unwrap();
    let names = aside.map(|it| it.unwrap().file_name().into_string().unwrap());
    let aside = names.filter(|name| name.contains("-damaged-") && !name.ends_with("-wal"));
    assert_eq!(aside.filter(|name| !name.ends_with("-shm")).count(), 2);
}

/// A missing database counts as a first start only after a quarantine.
#[tokio::test]
async fn database_that_is_gone_or_empty_is_refused() {
    for cut in [None, Some(0)] {
        let folder = Folder::new();
        filled(&folder).await;
        match cut {
            None => fs::remove_file(folder.database()).unwrap(),
            Some(length) => cut_off(&folder.database(), length),
        }

        assert!(matches!(refused(&folder).await, Damage::Gone), "{cut:?}");
        quarantine_database(&folder.database(), A, NOW).await.unwrap();
        let (_store, loaded) = open(&folder.database()).await;
        assert_eq!(loaded.profile, Some(profile()));
    }
}

/// A stale backup would reuse numbers.
#[tokio::test]
async fn stale_backup_of_a_database_is_refused() {
    let folder = Folder::new();
    filled(&folder).await;
    let older = fs::read(folder.database()).unwrap();
    let (store, _) = open(&folder.database()).await;
    store.next_incarnation().await.unwrap();
    store.close().await;
    closed(&folder.database()).await;

    fs::write(folder.database(), older).unwrap();

    assert!(matches!(refused(&folder).await, Damage::Older));
}

/// Writes since the start are in the write-ahead log. Without that log, the database is stale.
#[tokio::test]
async fn truncated_log_counts_as_a_stale_database() {
    let folder = Folder::new();
    filled(&folder).await;
    let (mut store, _) = open(&folder.database()).await;
    store.next_incarnation().await.unwrap();
    store.append(1, vec![event(A, 4, 4, started())]).await;
    store.notifications(1).await;
    let crashed = Folder::new();
    for file in ["covey.db", "covey.db-wal", "recovery"] {
        fs::copy(folder.0.path().join(file), crashed.0.path().join(file)).unwrap();
    }

    cut_off(&crashed.0.path().join("covey.db-wal"), 100);

    assert!(matches!(refused(&crashed).await, Damage::Older));
}

/// A lone node detects by itself that its log lost the events of the last seconds.
#[tokio::test]
async fn log_truncated_within_an_incarnation_counts_as_a_stale_database() {
    let folder = Folder::new();
    filled(&folder).await;
    let (mut store, _) = open(&folder.database()).await;
    store.next_incarnation().await.unwrap();
    let log = folder.0.path().join("covey.db-wal");
    let before = fs::metadata(&log).unwrap().len();
    store.append(1, vec![event(A, 4, 4, started())]).await;
    store.notifications(1).await;
    until_noted(&folder).await;
    let crashed = Folder::new();
    for file in ["covey.db", "covey.db-wal", "recovery"] {
        fs::copy(folder.0.path().join(file), crashed.0.path().join(file)).unwrap();
    }

    cut_off(&crashed.0.path().join("covey.db-wal"), before);

    assert!(matches!(refused(&crashed).await, Damage::Older));
}

/// Events are published only after they are on disk. A database without them has therefore lost its
/// tail.
#[tokio::test]
async fn database_missing_own_events_that_peers_hold_stays_refused() {
    let folder = Folder::new();
    filled(&folder).await;
    let (mut store, _) = open(&folder.database()).await;

    store.store.report_missing_events(5).await;

    until_damaged(&store).await;
    let Some(StoreFault::Damaged { reason }) = store.store.fault() else { panic!("sound") };
    assert!(reason.contains("number 5") && reason.contains("up to 3"), "{reason}");
    store.append(1, vec![event(A, 4, 4, started())]).await;
    assert!(matches!(&store.notifications(1).await[0], StoreEvent::Failed { .. }));
    store.close().await;
    closed(&folder.database()).await;
    assert!(matches!(refused(&folder).await, Damage::Older));
    quarantine_database(&folder.database(), A, NOW).await.unwrap();
    let (_store, loaded) = open(&folder.database()).await;
    assert!(loaded.events_from > 5, "{}", loaded.events_from);
}

/// Flips a bit that leaves the event readable.
#[tokio::test]
async fn altered_event_is_detected() {
    let folder = Folder::new();
    filled(&folder).await;
    let (mut store, _) = open(&folder.database()).await;
    let many = 8 + EventStore::RECENT_CAPACITY as u64;
    store.append(1, (4..many).map(|seq| event(A, seq, seq, report("a.b"))).collect()).await;
    store.notifications(1).await;
    assert_eq!(store.store.fault_in_events().await, None);
    store.close().await;
    closed(&folder.database()).await;

    let change = "UPDATE event SET fact = replace(fact, 'a.b', 'a.c') WHERE seq = 5";
    edit(&folder.database(), change).await;
    let (store, _) = open(&folder.database()).await;
    let fault = store.store.fault_in_events().await.unwrap();
    assert!(fault.contains("not what was written"), "{fault}");
    assert!(store.store.load_events(A, 1, 20).await.is_err());
    until_damaged(&store).await;
    store.close().await;
    closed(&folder.database()).await;

    quarantine_database(&folder.database(), A, NOW).await.unwrap();
}

/// Flips a bit in the middle and in the header of each page. The flip is detected, or affects no
/// read.
#[tokio::test]
async fn bit_flipped_or_truncated_database_is_refused_or_intact() {
    let folder = Folder::new();
    filled(&folder).await;
    let (_store, whole) = open(&folder.database()).await;
    let bytes = fs::read(folder.database()).unwrap();
    let mut found = 0;

    for place in (0..bytes.len()).step_by(1_021) {
        let mut corrupted = bytes.clone();
        corrupted[place] ^= 0x10;
        let copy = copy_of(&folder, &corrupted);
        match Store::open(&copy.database(), A, mpsc::channel(1).0).await {
            Ok((_, loaded)) => {
                assert_eq!(loaded.profile, whole.profile, "byte {place}");
                assert_eq!(loaded.shared, whole.shared, "byte {place}");
                let extents = |loaded: &StoredState| {
                    loaded.event_extents.values().copied().collect::<Vec<_>>()
                };
                assert_eq!(extents(&loaded), extents(&whole), "byte {place}");
            }
            Err(error) => {
                assert!(matches!(error, StoreError::Damaged { .. }), "byte {place}: {error:?}");
                found += 1;
            }
        }
    }
    assert!(found > 0, "no bit is of matter");

    let cut = copy_of(&folder, &bytes[..bytes.len() / 2]);
    let refused = Store::open(&cut.database(), A, mpsc::channel(1).0).await;
    assert!(matches!(refused, Err(StoreError::Damaged { .. })), "{refused:?}");
}

/// Damage that is found at run time is reported, and stops all writes.
#[tokio::test]
async fn damage_found_while_reading_ends_all_writing() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    store.append(1, (1..2_000).map(|seq| event(A, seq, seq, report("a.b"))).collect()).await;
    store.notifications(1).await;
    store.close().await;
    closed(&folder.database()).await;
    let (mut store, _) = open(&folder.database()).await;
    let mut bytes = fs::read(folder.database()).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle..].fill(0x5a);
    fs::write(folder.database(), bytes).unwrap();

    let read = store.store.check_events().await;
    assert!(store.store.load_events(A, 1, 1_999).await.is_err(), "{read:?}");
    until_damaged(&store).await;
    store.append(2, vec![event(A, 2_000, 1, started())]).await;

    let notified = store.notifications(1).await;
    let StoreEvent::Failed { reason, .. } = &notified[0] else { panic!("{notified:?}") };
    assert!(reason.contains("damaged"), "{reason}");
}

/// Waits until it is noted beside a database how many events it holds now.
async fn until_noted(folder: &Folder) {
    let note = || fs::read(folder.0.path().join("recovery")).unwrap();
    let before = note();
    for _ in 0..1_000 {
        tokio::time::sleep(Duration::from_millis(10)).await;
        if note() != before {
            return;
        }
    }
    panic!("it is not noted");
}

async fn until_damaged(store: &TestStore) {
    for _ in 0..1_000 {
        if matches!(store.store.fault(), Some(StoreFault::Damaged { .. })) {
            return;
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    panic!("{:?}", store.store.fault());
}

/// Creates the database of a node with three events, and returns its last incarnation.
async fn filled(folder: &Folder) -> covey_types::Incarnation {
    let (mut store, loaded) = open(&folder.database()).await;
    let incarnation = store.next_incarnation().await.unwrap();
    let next = loaded.event_extents.get(&A).map_or(1, SeqRange::next);
    let mut records = vec![StoreRecord::Profile(profile()), revoked_by_a(), spec()];
    records.extend((next..next + 3).map(|seq| event(A, seq, seq, started())));
    store.save_addresses(vec![(B, vec!["/ip4/10.0.0.2/tcp/1".to_owned()], vec![])]).await;
    store.append(1, records).await;
    assert_eq!(store.notifications(1).await, [appended(1)]);
    store.close().await;
    closed(&folder.database()).await;
    incarnation
}

fn profile() -> Profile {
    Profile {
        name: "amber-otter".to_owned(),
        labels: [("rack".to_owned(), "1".to_owned())].into(),
        programs: None,
        certificate: Certificate::found(&SigningKey::from_bytes(&[3; 32]), A, Wall(5)),
        cluster_name: "otters".to_owned(),
        founded: Wall(5),
        whereabouts: covey_core::records::Whereabouts::default(),
    }
}

fn revoked_by_a() -> StoreRecord {
    let StoreRecord::Shared { value, .. } = revoked(B, 7) else { panic!("no shared value") };
    StoreRecord::Shared { key: SharedKey::Revoked(B), stamp: stamp(A, 7), value }
}

fn spec() -> StoreRecord {
    let key = SharedKey::Cleanup("lab".to_owned());
    StoreRecord::Shared { key, stamp: stamp(A, 8), value: SharedValue::Deleted }
}

fn corrupt(folder: &Folder) {
    let mut bytes = fs::read(folder.database()).unwrap();
    bytes[4_096..].fill(0x5a);
    fs::write(folder.database(), bytes).unwrap();
}

fn cut_off(path: &Path, length: u64) {
    fs::OpenOptions::new().write(true).open(path).unwrap().set_len(length).unwrap();
}

fn copy_of(folder: &Folder, bytes: &[u8]) -> Folder {
    let copy = Folder::new();
    fs::write(copy.database(), bytes).unwrap();
    fs::copy(folder.0.path().join("recovery"), copy.0.path().join("recovery")).unwrap();
    copy
}

async fn refused(folder: &Folder) -> Damage {
    let before = fs::read(folder.database()).ok();
    let refused = Store::open(&folder.database(), A, mpsc::channel(1).0).await;
    let Err(StoreError::Damaged { source, .. }) = refused else { panic!("{refused:?}") };
    assert_eq!(fs::read(folder.database()).ok(), before, "it is left alone");
    source
}
