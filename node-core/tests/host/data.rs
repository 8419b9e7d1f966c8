//! Data folders: the next instance continues with the newest files, on any computer.

use std::sync::Arc;

use covey_content::ContentStore;
use covey_host::{Host, HostConfig, HostEvent};
use covey_types::{
    Epoch,
    agent::{AgentSpec, AgentState, DataCopy, DataFolder, Runtime, Stdio},
    event::EventKind,
};

use crate::support::{PATIENCE, World, config, eventually, name, program};

/// Adds a line to a file, and counts the lines.
const SCRIPT: &str =
    r#"cd "$COVEY_DATA"; echo new >> notes; echo "$(($(wc -l < notes))) notes"; exec sleep 1000"#;

#[tokio::test]
async fn agent_continues_with_the_newest_folder() {
    let stored = tempfile::tempdir().unwrap();
    let content = ContentStore::open(stored.path().join("content"), 1 << 30).unwrap();
    let [mut one, mut two] = [computer(&content), computer(&content)];

    let (first, _) = run(&mut one, (Epoch(1), None), 1).await;
    let (second, _) = run(&mut two, (Epoch(2), Some(first.clone())), 2).await;
    // The second instance began with all files of the first.
    let (_, after_move) = run(&mut one, (Epoch(3), Some(second)), 3).await;
    // The files of the third instance do not arrive.
    let (fourth, _) = run(&mut two, (Epoch(4), None), 3).await;
    let (_, after_loss) = run(&mut one, (Epoch(5), Some(fourth)), 4).await;
    // The folder on the disk is newer than the copy.
    let (_, after_restart) = run(&mut one, (Epoch(6), Some(first)), 5).await;

    let [EventKind::DataRecovered { content: recovered, size: 12, .. }] = after_loss[..] else {
        panic!("{after_loss:?}")
    };
    assert_eq!(content.list(recovered, "".as_ref()).unwrap()[0].path.as_os_str(), "notes");
    let others = [after_move, after_restart].concat();
    assert!(others.is_empty(), "{others:?}");
}

/// Host with a separate disk, which has received all copies.
fn computer(content: &ContentStore) -> World {
    let folder = tempfile::tempdir().unwrap();
    let config = config(folder.path().join("agents"));
    let (host, events) = Host::start(HostConfig { content: content.clone(), ..config });
    World { host, events, folder }
}

/// Runs an instance until it has counted `lines`. Returns the state after its end, and the events about
/// its folder.
async fn run(
    world: &mut World,
    (epoch, state): (Epoch, Option<AgentState>),
    lines: u32,
) -> (AgentState, Vec<EventKind>) {
    let agent = name("notes");
    world.host.start_agent(Arc::new(spec()), epoch);
    assert_eq!(world.event().await, HostEvent::Warm { name: agent.clone(), epoch });
    world.host.restore_agent(&agent, epoch, state);
    let (mut events, mut event) = (Vec::new(), world.event().await);
    while let HostEvent::Recorded(recorded) = event {
        events.push(recorded);
        event = world.event().await;
    }
    assert_eq!(event, HostEvent::Started { name: agent.clone(), epoch });
    assert!(copy(&world.event().await).pause_us.is_some());
    let counted = format!("{lines} notes");
    eventually("the lines are counted", || world.log("notes").contains(&counted)).await;

    world.host.stop_agent(&agent, epoch, PATIENCE);

    let last = copy(&world.event().await);
    assert_eq!((last.epoch, last.pause_us), (epoch, None));
    world.exit().await;
    (AgentState::from(&last), events)
}

fn copy(event: &HostEvent) -> DataCopy {
    let HostEvent::Snapshot { state, .. } = event else { panic!("{event:?}") };
    DataCopy::of(state).unwrap()
}

fn spec() -> AgentSpec {
    let mut spec = program("notes", &["sh", "-c", SCRIPT], &[]);
    let Runtime::Program(program) = &mut spec.runtime else { panic!() };
    program.stdio = Stdio::Log;
    AgentSpec { data: Some(DataFolder::default()), ..spec }
}
