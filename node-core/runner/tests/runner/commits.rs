//! Synchronous replication between two hosts, which share a store in place of fetches.

use std::{fs, sync::Arc};

use covey_runner::{Host, HostConfig, HostEvent};
use covey_types::{
    Epoch, NodeId,
    agent::{
        AgentSpec, AgentState, CommitPolicy, DataFolder, DataOperation, DataOutcome, DataSetId,
        DataStart, Holder, HolderState, Runtime, Stdio,
    },
};
use tokio::time::timeout;

use crate::support::{Echo, WAIT_TIMEOUT, World, config, name, program};

const STANDBY: NodeId = NodeId([2; 32]);

#[tokio::test]
async fn acknowledged_commit_survives_a_restart_of_the_standby() {
    let (holder, standby) = pair_in_sync().await;
    for file in ["one", "two"] {
        fs::write(holder.folder.path().join("data/db/files").join(file), file).unwrap();
        timeout(WAIT_TIMEOUT, holder.host.commit(&name("db"), Epoch(1)))
            .await
            .unwrap()
            .unwrap();
    }

    let (restarted, _events) = Host::start(config(standby.agents_folder()));

    let catalog = restarted.catalog(&name("db"));
    restarted.logs().close();
    assert_eq!(catalog, standby.host.catalog(&name("db")));
    assert_eq!(catalog.tips().map(|tip| tip.files.count).collect::<Vec<_>>(), [2]);
}

#[tokio::test]
async fn standby_refuses_a_lost_holder() {
    let (mut holder, standby) = pair_in_sync().await;
    let folder = holder.host.catalog(&name("db")).folder.clone().unwrap();
    let lost = Holder { state: HolderState::Lost(folder.version), ..folder.holder };
    standby
        .host
        .operate_on_data(name("db"), DataOperation::RecordHolder(lost))
        .await;

    replicate(&holder, 2);

    let outcome = loop {
        if let HostEvent::Data { report, .. } = holder.event().await
            && let DataOutcome::InSync { attempt: 2, .. }
            | DataOutcome::CommitStalled { attempt: 2, .. } = report.outcome
        {
            break report.outcome;
        }
    };
    assert!(matches!(outcome, DataOutcome::CommitStalled { .. }), "{outcome:?}");
}

/// Returns the holder of a running agent, and its standby.
async fn pair_in_sync() -> (World, World) {
    let folder = tempfile::tempdir().unwrap();
    let standby_config = HostConfig { node: STANDBY, ..config(folder.path().join("agents")) };
    let content = standby_config.content.clone();
    let (host, events) = Host::start(standby_config);
    let standby = World { host, events, folder };

    let folder = tempfile::tempdir().unwrap();
    let agent_api = Arc::new(Echo { standby: Some(standby.host.clone()) });
    let config = HostConfig { content, agent_api, ..config(folder.path().join("agents")) };
    let (host, events) = Host::start(config);
    let mut holder = World { host, events, folder };

    let mut spec = program("db", &["sleep", "1000"], &[]);
    let Runtime::Program(program) = &mut spec.runtime else {
        panic!()
    };
    program.stdio = Stdio::Log;
    let data = Some(DataFolder { synchronous: true, ..DataFolder::default() });
    let start = AgentState::from(&DataStart::empty(DataSetId(1)));
    replicate(&holder, 1);
    holder
        .host
        .start_agent(Arc::new(AgentSpec { data, ..spec }), Epoch(1));
    holder.host.restore_agent(&name("db"), Epoch(1), Some(start));

    loop {
        if let HostEvent::Data { report, .. } = holder.event().await
            && matches!(report.outcome, DataOutcome::InSync { .. })
        {
            return (holder, standby);
        }
    }
}

fn replicate(holder: &World, attempt: u64) {
    let policy = CommitPolicy::Replicate { standby: STANDBY, attempt };
    holder.host.set_commit_policy(&name("db"), policy);
}
