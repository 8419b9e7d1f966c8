//! Promises about durability, on disks that fail or never rest.

use std::{
    collections::BTreeMap,
    future::pending,
    io,
    sync::{Arc, Mutex},
    time::Duration,
};

use covey_cluster_logic::coordination::CoordinationCommand;
use tokio::sync::watch;

use super::{CLUSTER, Port, Site, id, name};
use crate::{
    MembershipSnapshot, ProposeError, RaftGroup,
    disk::{CommitTarget, LoadedLog, LogDisk, LogJob, LogWrite},
    group::{LoadedStore, overlay::OverlayStore},
    log::RaftLog,
    state_machine::StateMachine,
};

/// Text of the entry whose sync fails.
const DOOMED: &str = "doomed";

/// The entry may be on the leader's disk in spite of the error, and on those of other members. A
/// caller who is told that nothing changed would repeat it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn proposal_whose_sync_fails_has_an_unknown_outcome() {
    for proposer in [0, 1] {
        let mut site = Site::new();
        start_founder_on_failing_disk(&mut site).await;
        site.start(1, 2).await;
        site.wait_until_learner(1).await;
        site.add(proposer, 1).await.unwrap();
        let command = CoordinationCommand::Add { counter: name(DOOMED), by: 1 };

        let result = site
            .group(proposer)
            .propose(command, None, Duration::from_secs(2))
            .await;

        assert_eq!(result, Err(ProposeError::Unknown), "through node {proposer}");
    }
}

#[tokio::test]
async fn queued_writes_do_not_postpone_the_sync_of_the_header() {
    let steps = Arc::default();
    let (disk, writer) = LogDisk::serve(RecordingDisk(Arc::clone(&steps)), &empty_log());
    for _ in 0..2 {
        // Each of these appends fills a commit.
        let entries = vec![LogWrite::Entry(1, Vec::new()); 10_000];
        disk.append(entries, false).await.unwrap();
    }

    drop(disk);
    writer.await;

    assert_eq!(steps.lock().unwrap()[..3], ["commit", "header", "commit"]);
}

/// Disk that fails at the entry with the text [`DOOMED`].
struct FailingDisk;

impl CommitTarget for FailingDisk {
    async fn commit(&mut self, batch: &[LogJob]) -> io::Result<()> {
        for write in batch.iter().flat_map(|job| &job.writes) {
            if let LogWrite::Entry(_, bytes) = write
                && String::from_utf8_lossy(bytes).contains(DOOMED)
            {
                return Err(io::ErrorKind::StorageFull.into());
            }
        }

        Ok(())
    }
}

/// Disk that records its steps. Its header is due right after each commit.
struct RecordingDisk(Arc<Mutex<Vec<&'static str>>>);

impl CommitTarget for RecordingDisk {
    async fn commit(&mut self, _: &[LogJob]) -> io::Result<()> {
        self.0.lock().unwrap().push("commit");
        Ok(())
    }

    fn wait_for_header_due(&self) -> impl Future<Output = ()> + Send {
        let is_due = self.0.lock().unwrap().last() == Some(&"commit");
        async move {
            if !is_due {
                pending::<()>().await;
            }
        }
    }

    async fn sync_header(&mut self) {
        self.0.lock().unwrap().push("header");
    }
}

async fn start_founder_on_failing_disk(site: &mut Site) {
    let mut loaded = empty_log();
    let (disk, writer) = LogDisk::serve(FailingDisk, &loaded);
    drop(tokio::spawn(writer));
    let state = StateMachine::new(disk.clone(), &mut loaded).unwrap();
    let log = RaftLog::new(disk, &mut loaded);
    let store = LoadedStore { id: loaded.id, log, state, overlay: OverlayStore::default() };

    let port = Arc::new(Port { switch: Arc::clone(&site.switch), from: id(0) });
    let (sender, membership) = watch::channel(MembershipSnapshot::default());
    let (_, thresholds) = watch::channel(site.thresholds);
    let config = RaftGroup::config();
    let group = RaftGroup::start(store, CLUSTER, id(0), port, membership, thresholds, config);
    let group = group.await.unwrap();

    site.switch
        .ports
        .lock()
        .unwrap()
        .insert(id(0), Arc::downgrade(&group));
    site.groups.insert(0, group);
    site.memberships.insert(0, sender);
    site.members.insert(0);
    site.update_membership();
    site.add(0, 1).await.unwrap();
}

fn empty_log() -> LoadedLog {
    LoadedLog { id: 7, vote: None, purged: None, entries: BTreeMap::new(), snapshot: None }
}
