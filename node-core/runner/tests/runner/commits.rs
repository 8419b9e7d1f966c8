//! Synchronous replication between two hosts.

use std::{fs, sync::Arc};

use covey_blobs::{ContentStore, Delta};
use covey_runner::{Host, HostConfig, HostEvent};
use covey_types::{
    Epoch, NodeId,
    agent::{
        AgentSpec, AgentState, CommitPolicy, DataFolder, DataOperation, DataOutcome, DataSetId,
        DataStart, Primary, PrimaryState, Runtime, Stdio,
    },
};
use tokio::time::timeout;

use crate::support::{Echo, Requests, WAIT_TIMEOUT, World, config, name, program};

pub(crate) const STANDBY: NodeId = NodeId([2; 32]);

/// Host whose commits go to a second one.
pub(crate) struct HostPair {
    pub(crate) primary: World,
    pub(crate) standby: World,
    /// Store of the standby.
    pub(crate) store: ContentStore,
    /// Requests of the primary's agents.
    pub(crate) requests: Requests,
}

#[tokio::test]
async fn acknowledged_commit_survives_a_restart_of_the_standby() {
    let (primary, standby, _) = pair_in_sync().await;
    for file in ["one", "two"] {
        write(&primary, file, file.as_bytes());
        commit(primary.host.clone()).await;
    }

    let (restarted, _events) = Host::start(config(standby.agents_folder()));

    let catalog = restarted.catalog(&name("db"));
    restarted.logs().close();
    assert_eq!(catalog, standby.host.catalog(&name("db")));
    assert_eq!(catalog.tips().map(|tip| tip.files.count).collect::<Vec<_>>(), [2]);
}

#[tokio::test]
async fn standby_refuses_a_lost_primary() {
    let (mut primary, standby, _) = pair_in_sync().await;
    let folder = primary.host.catalog(&name("db")).folder.clone().unwrap();
    let lost = Primary { state: PrimaryState::Lost(folder.version), ..folder.primary };
    standby
        .host
        .operate_on_data(name("db"), DataOperation::RecordPrimary(lost))
        .await;

    replicate(&primary, 2);

    let outcome = loop {
        if let HostEvent::Data { report, .. } = primary.event().await
            && let DataOutcome::InSync { attempt: 2, .. }
            | DataOutcome::CommitStalled { attempt: 2, .. } = report.outcome
        {
            break report.outcome;
        }
    };
    assert!(matches!(outcome, DataOutcome::CommitStalled { .. }), "{outcome:?}");
}

#[tokio::test]
async fn standby_fetches_a_change_that_exceeds_a_delta() {
    let (primary, standby, store) = pair_in_sync().await;
    let numbers: Vec<_> = (0..=Delta::MAX_SIZE / 8).map(u64::to_le_bytes).collect();
    write(&primary, "large", numbers.as_flattened());

    commit(primary.host.clone()).await;

    assert!(stored_size(&standby, &store) > Delta::MAX_SIZE);
}

#[tokio::test]
async fn full_standby_acknowledges_nothing_until_it_has_room() {
    let (mut primary, standby, store) = pair_in_sync().await;
    store.set_quota(1).unwrap();
    write(&primary, "row", b"row");

    let response = tokio::spawn(commit(primary.host.clone()));
    loop {
        let event = primary.event().await;
        assert!(!response.is_finished());
        if let HostEvent::Data { report, .. } = event
            && matches!(report.outcome, DataOutcome::CommitStalled { .. })
        {
            break;
        }
    }

    store.set_quota(1 << 30).unwrap();
    response.await.unwrap();
    assert_eq!(stored_size(&standby, &store), 3);
}

impl HostPair {
    pub(crate) fn new() -> Self {
        let primary_folder = tempfile::tempdir().unwrap();
        let primary_config = config(primary_folder.path().join("agents"));

        let folder = tempfile::tempdir().unwrap();
        let standby_config = config(folder.path().join("agents"));
        let store = standby_config.content.clone();
        let stores = Some((primary_config.content.clone(), store.clone()));
        let agent_api = Arc::new(Echo { stores, ..Echo::default() });
        let standby =
            World::start(HostConfig { node: STANDBY, agent_api, ..standby_config }, folder);

        let requests = Requests::default();
        let standby_host = Some(standby.host.clone());
        let agent_api =
            Arc::new(Echo { standby: standby_host, stores: None, requests: Arc::clone(&requests) });
        let primary = World::start(HostConfig { agent_api, ..primary_config }, primary_folder);

        Self { primary, standby, store, requests }
    }
}

/// Returns the primary of a running agent, its standby, and the store of the standby.
async fn pair_in_sync() -> (World, World, ContentStore) {
    let HostPair { mut primary, standby, store, .. } = HostPair::new();
    let mut spec = program("db", &["sleep", "1000"], &[]);
    let Runtime::Program(program) = &mut spec.runtime else {
        panic!()
    };
    program.stdio = Stdio::Log;
    let data = Some(DataFolder { synchronous: true, ..DataFolder::default() });
    let start = AgentState::from(&DataStart::empty(DataSetId(1)));
    replicate(&primary, 1);
    primary
        .host
        .start_agent(Arc::new(AgentSpec { data, ..spec }), Epoch(1));
    primary.host.restore_agent(&name("db"), Epoch(1), Some(start));

    loop {
        if let HostEvent::Data { report, .. } = primary.event().await
            && matches!(report.outcome, DataOutcome::InSync { .. })
        {
            return (primary, standby, store);
        }
    }
}

fn write(primary: &World, file: &str, bytes: &[u8]) {
    fs::write(primary.folder.path().join("data/db/files").join(file), bytes).unwrap();
}

async fn commit(host: Host) {
    timeout(WAIT_TIMEOUT, host.commit(&name("db"), Epoch(1)))
        .await
        .unwrap()
        .unwrap();
}

/// Returns the size in bytes of the standby's newest snapshot, which must be complete.
fn stored_size(standby: &World, store: &ContentStore) -> u64 {
    let files = standby.host.catalog(&name("db")).tips().next().unwrap().files;
    assert!(store.missing(files.content).unwrap().is_empty());
    files.size
}

fn replicate(primary: &World, attempt: u64) {
    let policy = CommitPolicy::Replicate { standby: STANDBY, attempt };
    primary.host.set_commit_policy(&name("db"), policy);
}
