//! Data folders: the next instance continues with the stated snapshot, and no file is lost on the way.

use std::{fs, path::PathBuf, sync::Arc};

use covey_content::ContentStore;
use covey_host::{Host, HostConfig, HostEvent};
use covey_types::{
    Epoch, NodeId,
    agent::{
        AgentSpec, AgentState, Catalog, DataFolder, DataOperation, DataSetId, DataStart,
        ExitReason, Runtime, Stdio,
    },
};

use crate::support::{PATIENCE, World, config, eventually, name, program};

/// Adds a line to a file, and counts the lines.
const SCRIPT: &str =
    r#"cd "$COVEY_DATA"; echo new >> notes; echo "$(($(wc -l < notes))) notes"; exec sleep 1000"#;

#[tokio::test]
async fn agent_continues_with_the_stated_snapshot() {
    let (_stored, content) = store(1 << 30);
    let [mut one, mut two] = [1, 2].map(|node| computer(node, &content));

    let first = run(&mut one, 1, &empty(), 1).await;
    let second = run(&mut two, 2, &first, 2).await;
    let third = run(&mut one, 3, &second, 3).await;
    // The folder on the disk descends from the snapshot.
    let fourth = run(&mut one, 4, &first, 4).await;

    assert!(fourth.version().descends_from(&third.version()));
    assert_eq!(catalog(&one).tips().count(), 1);
}

#[tokio::test]
async fn folder_is_snapshotted_before_it_is_replaced_or_retired() {
    let (_stored, content) = store(1 << 30);
    let [mut one, mut two] = [1, 2].map(|node| computer(node, &content));
    let first = run(&mut one, 1, &empty(), 1).await;
    let second = run(&mut two, 2, &first, 2).await;
    let [on_one, on_two] = [&one, &two].map(|world| files(world).join("by hand"));
    fs::write(&on_one, "kept").unwrap();
    fs::write(&on_two, "kept").unwrap();

    run(&mut one, 3, &second, 3).await;
    two.host.operate_on_data(name("notes"), DataOperation::Retire(second.version())).await;

    let counts: Vec<u64> = catalog(&one).tips().map(|tip| tip.files.count).collect();
    assert_eq!((counts, on_one.exists(), on_two.exists()), (vec![2, 1], false, true));
}

#[tokio::test]
async fn folder_without_a_snapshot_is_not_replaced() {
    let (_stored, content) = store(1 << 20);
    let [mut one, mut two] = [1, 2].map(|node| computer(node, &content));
    let first = run(&mut one, 1, &empty(), 1).await;
    let second = run(&mut two, 2, &first, 2).await;
    let video = files(&one).join("video");
    fs::write(&video, (0..300_000_u64).flat_map(u64::to_be_bytes).collect::<Vec<u8>>()).unwrap();

    one.host.start_agent(Arc::new(spec()), Epoch(3));
    one.host.restore_agent(&name("notes"), Epoch(3), Some(AgentState::from(&second)));

    let reason = ended(&mut one).await;
    assert!(matches!(reason, ExitReason::CannotRun { .. }) && video.exists(), "{reason:?}");
}

#[tokio::test]
async fn folder_gets_new_snapshots_after_the_loss_of_the_store() {
    let [(_lost, before), (_new, content)] = [1 << 30; 2].map(store);
    let mut world = computer(1, &before);
    let first = run(&mut world, 1, &empty(), 1).await;
    let node = NodeId([1; 32]);
    let data_dir = world.folder.path().join("data");
    let config = config(world.folder.path().join("restarted/agents"));
    (world.host, world.events) = Host::start(HostConfig { content, node, data_dir, ..config });
    assert!(catalog(&world).snapshots.is_empty());

    let second = run(&mut world, 2, &empty(), 2).await;

    assert!(second.version().descends_from(&first.version()));
}

fn store(quota: u64) -> (tempfile::TempDir, ContentStore) {
    let folder = tempfile::tempdir().unwrap();
    let content = ContentStore::open(folder.path().join("content"), quota).unwrap();
    (folder, content)
}

/// Host with a separate disk, which has received all snapshots.
fn computer(node: u8, content: &ContentStore) -> World {
    let folder = tempfile::tempdir().unwrap();
    let node = NodeId([node; 32]);
    let data_dir = folder.path().join("data");
    let config = config(folder.path().join("agents"));
    let (host, events) =
        Host::start(HostConfig { content: content.clone(), node, data_dir, ..config });
    World { host, events, folder }
}

/// Runs an instance until it has counted `lines`, and returns the start of its successor.
async fn run(world: &mut World, epoch: u64, start: &DataStart, lines: u32) -> DataStart {
    let agent = name("notes");
    let epoch = Epoch(epoch);
    world.host.start_agent(Arc::new(spec()), epoch);
    world.host.restore_agent(&agent, epoch, Some(AgentState::from(start)));
    let counted = format!("{lines} notes");
    eventually("the lines are counted", || world.log("notes").contains(&counted)).await;
    world.host.stop_agent(&agent, epoch, PATIENCE);
    ended(world).await;
    catalog(world).successor_start().unwrap()
}

async fn ended(world: &mut World) -> ExitReason {
    loop {
        if let HostEvent::Exited { exit, .. } = world.event().await {
            return exit.reason;
        }
    }
}

fn catalog(world: &World) -> Arc<Catalog> {
    world.host.catalog(&name("notes"))
}

fn files(world: &World) -> PathBuf {
    world.folder.path().join("data/notes/files")
}

fn empty() -> DataStart {
    DataStart { set: DataSetId(1), snapshot: None, sources: Vec::new(), predecessor: None }
}

fn spec() -> AgentSpec {
    let mut spec = program("notes", &["sh", "-c", SCRIPT], &[]);
    let Runtime::Program(program) = &mut spec.runtime else { panic!() };
    program.stdio = Stdio::Log;
    AgentSpec { data: Some(DataFolder::default()), ..spec }
}
