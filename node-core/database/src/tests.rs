//! Store on a real file: durability, refusals, and errors.

mod check;
mod follow;
mod format;
mod quarantine;
mod query;
mod retention;
mod upgrade;
mod write_failures;

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_cluster_logic::coordination::VariableTerms;
use covey_node_logic::{
    message::SeqRange,
    node::StoredState,
    outbox::StoreRecord,
    records::{LocalVariable, SharedKey, SharedValue, SharedWrite, WriteSignature},
};
use covey_types::{
    Name, NodeId, Ticket, Wall,
    agent::{AgentPhase, ExitReason},
    certificate::NodeSignature,
    event::{EventKind, EventRecord},
    hlc::Stamp,
};
use tokio::sync::mpsc;

use super::{
    Store, StoreError, StoreEvent,
    open::writer_options,
    sql::{self, ConnectOptions as _},
};

const A: NodeId = NodeId([1; 32]);
const B: NodeId = NodeId([2; 32]);

#[tokio::test]
async fn appended_records_survive_reopening() {
    let folder = Folder::new();
    let (mut store, loaded) = open(&folder.database()).await;
    assert!(loaded.shared.is_empty() && loaded.events.is_empty() && loaded.profile.is_none());

    let addresses = vec![(B, vec!["/ip4/10.0.0.2/tcp/1".to_owned()], vec![])];
    store.save_addresses(addresses.clone()).await;
    store.append(1, vec![revoked(A, 5), event(A, 1, 10, started())]).await;
    store
        .append(2, vec![event(A, 2, 20, started()), event(B, 1, 15, started())])
        .await;
    assert_eq!(store.notifications(2).await, [appended(1), appended(2)]);
    store.close().await;

    let (_store, loaded) = open(&folder.database()).await;
    assert_eq!(loaded.shared, [revocation(A, 5)]);
    assert_eq!(loaded.event_extents, [(A, SeqRange::up_to(2)), (B, SeqRange::up_to(1))].into());
    let order: Vec<_> = loaded.events.iter().map(|event| (event.origin, event.seq)).collect();
    assert_eq!(order, [(A, 1), (B, 1), (A, 2)]);
    assert_eq!(loaded.addresses, addresses);
}

#[tokio::test]
async fn acknowledged_records_outlive_a_crash() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    store.append(1, vec![event(A, 1, 10, started())]).await;
    assert_eq!(store.notifications(1).await, [appended(1)]);

    // Copies the files of the open database, as a crash would leave them.
    let crash_folder = Folder::new();
    for suffix in ["", "-wal"] {
        let with_suffix = |path: PathBuf| PathBuf::from(format!("{}{suffix}", path.display()));
        std::fs::copy(with_suffix(folder.database()), with_suffix(crash_folder.database()))
            .unwrap();
    }

    let (_store, loaded) = open(&crash_folder.database()).await;
    assert_eq!(loaded.event_extents.get(&A), Some(&SeqRange::up_to(1)));
}

#[tokio::test]
async fn only_an_interrupted_creation_is_rolled_back() {
    let folder = Folder::new();
    let path = folder.database();
    let journal_path = path.with_extension("db-journal");

    // Leaves the journal of the first transaction, as a crash during its commit would.
    let options = super::open::base_options(&path).create_if_missing(true);
    let mut connection = options.connect().await.unwrap();
    let begin = "PRAGMA synchronous = OFF; BEGIN; CREATE TABLE unfinished (value)";
    sql::raw_sql(begin).execute(&mut connection).await.unwrap();
    let journal = std::fs::read(&journal_path).unwrap();
    sql::raw_sql("COMMIT").execute(&mut connection).await.unwrap();
    sql::Connection::close(connection).await.unwrap();
    std::fs::write(&journal_path, &journal).unwrap();

    let (store, _) = open(&path).await;
    let auto_vacuum = sql::query_scalar("PRAGMA auto_vacuum");
    let mut connection = options.connect().await.unwrap();
    let mode: i64 = auto_vacuum.fetch_one(&mut connection).await.unwrap();
    assert_eq!(mode, 2, "the mode is incremental");
    sql::Connection::close(connection).await.unwrap();
    store.store.next_incarnation(Wall(1)).await.unwrap();
    store.close().await;

    // The same journal would empty a database that has been used.
    std::fs::write(&journal_path, &journal).unwrap();
    assert!(Store::open(&path, A, mpsc::channel(1).0).await.is_err());
    assert!(path.metadata().unwrap().len() > 0);
}

#[tokio::test]
async fn closing_removes_the_write_ahead_log_although_handles_remain() {
    let folder = Folder::new();
    let (store, _) = open(&folder.database()).await;
    let handle = store.store.clone();
    store.append(1, vec![event(A, 1, 10, started())]).await;

    store.close().await;

    let log = PathBuf::from(format!("{}-wal", folder.database().display()));
    assert!(!log.exists());
    assert!(handle.next_incarnation(Wall(0)).await.is_err());
}

#[tokio::test]
async fn later_value_of_a_key_wins() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;

    store.append(1, vec![revoked(A, 1), revoked(B, 2)]).await;
    store.append(2, vec![deleted(A, 3)]).await;
    store.notifications(2).await;
    store.append(3, vec![deleted(B, 4), revoked(B, 5)]).await;
    store.notifications(1).await;
    store.close().await;

    let (_store, mut loaded) = open(&folder.database()).await;
    loaded.shared.sort_by_key(|write| write.key.clone());
    assert_eq!(
        loaded.shared,
        [SharedWrite { value: SharedValue::Deleted, ..revocation(A, 3) }, revocation(B, 5),]
    );
}

#[tokio::test]
async fn write_of_each_writer_is_kept_with_its_signature_until_forgotten() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    let signature = WriteSignature { of_root: NodeSignature([7; 64]), path: vec![[8; 32]] };
    let signature = Some(Arc::new(signature));
    let signed_write = SharedWrite { stamp: stamp(B, 2), signature, ..revocation(A, 1) };

    let records = vec![StoreRecord::Shared(signed_write.clone()), revoked(A, 3)];
    store.append(1, records).await;
    store.notifications(1).await;
    store
        .append(2, vec![StoreRecord::ForgetShared(SharedKey::Revoked(A), A)])
        .await;
    store.notifications(1).await;
    store.close().await;

    let (_store, loaded) = open(&folder.database()).await;
    assert_eq!(loaded.shared, [signed_write]);
}

#[tokio::test]
async fn clearing_removes_only_earlier_shared_values() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;

    store.append(1, vec![revoked(A, 1), event(A, 1, 1, started())]).await;
    store
        .append(2, vec![revoked(A, 2), StoreRecord::ClearShared, revoked(B, 3)])
        .await;
    store.notifications(2).await;
    store.close().await;

    let (_store, loaded) = open(&folder.database()).await;
    assert_eq!(loaded.shared, [revocation(B, 3)]);
    assert_eq!(loaded.event_extents.get(&A), Some(&SeqRange::up_to(1)));
}

/// A node that joins another cluster becomes a new writer there, and keeps its local variables.
#[tokio::test]
async fn clearing_resets_writes_since_and_keeps_local_variables() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    let name = |text| Name::new(text).unwrap();
    let variable =
        LocalVariable { value: "a".to_owned(), version: 3, terms: VariableTerms::default() };
    let since = |wall| StoreRecord::WritesSince((Wall(wall), 7));
    let local =
        |text, variable: Option<&LocalVariable>| StoreRecord::Local(name(text), variable.cloned());

    store
        .append(1, vec![since(1), local("kept", Some(&variable)), local("gone", Some(&variable))])
        .await;
    store.notifications(1).await;
    store.append(2, vec![local("gone", None)]).await;
    store.notifications(1).await;
    store.close().await;
    let (mut store, loaded) = open(&folder.database()).await;
    assert_eq!(loaded.writes_since, Some((Wall(1), 7)));
    store.append(3, vec![StoreRecord::ClearShared]).await;
    store.notifications(1).await;
    store.close().await;

    let (_store, loaded) = open(&folder.database()).await;
    assert_eq!((loaded.writes_since, loaded.locals), (None, vec![(name("kept"), variable)]));
}

/// Versions count within an incarnation, and an incarnation never repeats.
#[tokio::test]
async fn incarnation_counts_up_over_restarts() {
    let folder = Folder::new();
    let mut incarnations = Vec::new();
    for _ in 0..3 {
        let (store, _) = open(&folder.database()).await;
        incarnations.push(store.next_incarnation().await.unwrap().0);
        incarnations.push(store.next_incarnation().await.unwrap().0);
        store.close().await;
    }

    assert_eq!(incarnations, [1, 2, 3, 4, 5, 6]);
}

/// A disk from an earlier image must not repeat the numbers that it has forgotten.
#[tokio::test]
async fn incarnation_follows_the_clock_but_never_goes_back() {
    let folder = Folder::new();
    let (store, _) = open(&folder.database()).await;

    let first = store.store.next_incarnation(Wall(5_000)).await.unwrap();
    let second = store.store.next_incarnation(Wall(1_000)).await.unwrap();

    assert_eq!([first.0, second.0], [5_000, 5_001]);
}

#[tokio::test]
async fn full_disk_fails_the_whole_append_and_all_later_ones() {
    let folder = Folder::new();
    let (events, receiver) = mpsc::channel(16);
    let options = writer_options(&folder.database()).pragma("max_page_count", "60");
    let (store, _) =
        Store::open_with(&folder.database(), A, events, |_| options, crate::schema::STEPS)
            .await
            .unwrap();
    let mut store = TestStore { store, receiver };

    store.append(1, vec![event(A, 1, 1, started())]).await;
    assert_eq!(store.notifications(1).await, [appended(1)]);
    let many_events = (2..5_000).map(|seq| event(A, seq, seq, started())).collect();
    store.append(2, many_events).await;
    store.append(3, vec![event(A, 5_000, 5_000, started())]).await;

    for (ticket, notification) in [2, 3].into_iter().zip(store.notifications(2).await) {
        let StoreEvent::Failed { ticket: failed_ticket, reason } = notification else {
            panic!("{notification:?}")
        };
        assert_eq!(failed_ticket, Ticket(ticket));
        assert!(reason.contains("full"), "{reason}");
    }
    store.close().await;
    let (_store, loaded) = open(&folder.database()).await;
    assert_eq!(loaded.event_extents.get(&A), Some(&SeqRange::up_to(1)));
}

#[tokio::test]
async fn non_database_file_is_refused_and_left_unchanged() {
    let folder = Folder::new();
    let garbage = b"this is not a database; ".repeat(1_000);
    std::fs::write(folder.database(), &garbage).unwrap();

    let error = Store::open(&folder.database(), A, mpsc::channel(1).0)
        .await
        .unwrap_err();

    assert!(matches!(error, StoreError::Damaged { .. }), "{error:?}");
    assert_eq!(std::fs::read(folder.database()).unwrap(), garbage);
}

#[tokio::test]
async fn damaged_page_is_refused_and_left_unchanged() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    store
        .append(1, (1..500).map(|seq| event(A, seq, seq, started())).collect())
        .await;
    store.notifications(1).await;
    store.close().await;
    wait_until_closed(&folder.database()).await;
    let mut bytes = std::fs::read(folder.database()).unwrap();
    bytes[4_096..].fill(0x5a);
    std::fs::write(folder.database(), &bytes).unwrap();

    let error = Store::open(&folder.database(), A, mpsc::channel(1).0)
        .await
        .unwrap_err();

    assert!(matches!(error, StoreError::Damaged { .. }), "{error:?}");
    assert_eq!(std::fs::read(folder.database()).unwrap(), bytes);
}

#[tokio::test]
async fn row_that_does_not_decode_counts_as_damage() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    store.append(1, vec![revoked(A, 1)]).await;
    store.notifications(1).await;
    store.close().await;
    edit(&folder.database(), "UPDATE shared SET value = x'ff'").await;

    let error = Store::open(&folder.database(), A, mpsc::channel(1).0)
        .await
        .unwrap_err();

    assert_eq!(
        error.to_string(),
        format!(
            "the database {} is damaged; run `covey node store quarantine`, and other members refill \
             it, if there are any",
            folder.database().display()
        )
    );
}

#[tokio::test]
async fn unread_acknowledgements_do_not_stop_appends() {
    let folder = Folder::new();
    let (events, receiver) = mpsc::channel(1);
    let (store, _) = Store::open(&folder.database(), A, events).await.unwrap();
    let mut store = TestStore { store, receiver };

    for ticket in 0..10_000 {
        store
            .append(ticket, vec![event(A, ticket + 1, ticket, started())])
            .await;
    }

    let expected: Vec<_> = (0..10_000).map(appended).collect();
    assert_eq!(store.notifications(10_000).await, expected);
}

/// Temporary folder of a test.
struct Folder(tempfile::TempDir);

impl Folder {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn database(&self) -> PathBuf {
        self.0.path().join("covey.db")
    }
}

impl Drop for Folder {
    /// Removes the folder with retries, because a store that was not closed may still write its
    /// recovery file.
    fn drop(&mut self) {
        let is_not_empty =
            |error: std::io::Error| error.kind() == std::io::ErrorKind::DirectoryNotEmpty;
        let remove = || std::fs::remove_dir_all(self.0.path());
        let _removed = (0..100).any(|_| !remove().is_err_and(is_not_empty));
    }
}

/// Store with the receiver of its notifications.
struct TestStore {
    store: Store,
    receiver: mpsc::Receiver<StoreEvent>,
}

impl TestStore {
    async fn append(&self, ticket: u64, records: Vec<StoreRecord>) {
        self.store.append(Ticket(ticket), records).await;
    }

    async fn save_addresses(&self, addresses: Vec<super::StoredAddresses>) {
        self.store.save_addresses(addresses).await;
    }

    async fn next_incarnation(&self) -> Result<covey_types::Incarnation, StoreError> {
        self.store.next_incarnation(Wall(0)).await
    }

    async fn notifications(&mut self, count: usize) -> Vec<StoreEvent> {
        let mut notifications = Vec::new();
        while notifications.len() < count {
            notifications.push(self.receiver.recv().await.unwrap());
        }
        notifications
    }

    async fn close(self) {
        self.store.close().await;
    }
}

async fn open(path: &Path) -> (TestStore, StoredState) {
    let (events, receiver) = mpsc::channel(16);
    let (store, loaded) = Store::open(path, A, events).await.unwrap();
    (TestStore { store, receiver }, loaded)
}

/// Opens a store with five events of both nodes and of three kinds, stamped at the times 10 to 50.
async fn with_history(folder: &Folder) -> TestStore {
    let (mut store, _) = open(&folder.database()).await;
    let error = "No such file: 100 percent".to_owned();
    let exited = EventKind::AgentExited {
        name: name("greeter"),
        reason: ExitReason::NotStarted { error },
        next: AgentPhase::Failed,
    };
    let records = vec![
        event(A, 1, 10, started()),
        event(A, 2, 20, EventKind::AgentStarted { name: name("greeter") }),
        event(B, 1, 30, EventKind::AgentStarted { name: name("other") }),
        event(A, 3, 40, exited),
        event(B, 2, 50, started()),
    ];
    store.append(1, records).await;
    store.notifications(1).await;
    store
}

/// Waits until the database is closed, which SQLite shows by removing its log.
async fn wait_until_closed(path: &Path) {
    let log = PathBuf::from(format!("{}-wal", path.display()));
    while log.exists() {
        tokio::time::sleep(std::time::Duration::from_millis(1)).await;
    }
}

/// Runs `sql` on the database once the store has closed it.
async fn edit(path: &Path, sql: &'static str) {
    wait_until_closed(path).await;
    let mut connection = writer_options(path).connect().await.unwrap();
    sql::raw_sql(sql).execute(&mut connection).await.unwrap();
    sql::Connection::close(connection).await.unwrap();
}

/// Returns the query plan that SQLite chooses for `sql`.
async fn plan(path: &Path, sql: &str) -> String {
    let mut connection = writer_options(path).connect().await.unwrap();
    let sql = sql::AssertSqlSafe(format!("EXPLAIN QUERY PLAN {sql}"));
    let rows: Vec<(i64, i64, i64, String)> =
        sql::query_as(sql).fetch_all(&mut connection).await.unwrap();
    rows.into_iter()
        .map(|(.., detail)| detail)
        .collect::<Vec<_>>()
        .join("; ")
}

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

fn started() -> EventKind {
    EventKind::NodeStarted { version: "0.1.0".to_owned() }
}

fn stamp(node: NodeId, wall: u64) -> Stamp {
    Stamp { wall: Wall(wall), counter: 0, node }
}

fn event(origin: NodeId, seq: u64, wall: u64, kind: EventKind) -> StoreRecord {
    let stamp = stamp(origin, wall);
    StoreRecord::Event(Arc::new(EventRecord { origin, seq, stamp, actor: None, payload: kind }))
}

fn revocation(node: NodeId, wall: u64) -> SharedWrite {
    let value = SharedValue::Revoked(Arc::default());
    SharedWrite::new(SharedKey::Revoked(node), stamp(node, wall), value)
}

fn revoked(node: NodeId, wall: u64) -> StoreRecord {
    StoreRecord::Shared(revocation(node, wall))
}

fn deleted(node: NodeId, wall: u64) -> StoreRecord {
    StoreRecord::Shared(SharedWrite { value: SharedValue::Deleted, ..revocation(node, wall) })
}

fn appended(ticket: u64) -> StoreEvent {
    StoreEvent::Appended { ticket: Ticket(ticket) }
}
