//! State hand-off: the state includes every call that got a response.

use std::{sync::Arc, time::Duration};

use covey_runner::{HostEvent, LocalCallError};
use covey_types::{
    Epoch,
    agent::{AgentSpec, AgentState, Builtin, ExitReason, Handoff},
};
use tokio::task::JoinSet;

use crate::support::{WAIT_TIMEOUT, World, builtin, call, name, program, request};

#[tokio::test]
async fn counter_accepts_no_call_before_its_state_is_restored() {
    let mut world = World::new();
    let spec = stateful(builtin("counter", Builtin::Counter));
    world.host.start_agent(Arc::new(spec), Epoch(1));
    assert_eq!(world.event().await, HostEvent::Warm { name: name("counter"), epoch: Epoch(1) });
    let host = world.host.clone();
    let early_call =
        tokio::spawn(async move { call(&host, "counter", "add", r#"{"by": 1}"#).await });

    world
        .host
        .restore_agent(&name("counter"), Epoch(1), Some(state("41")));

    assert_eq!(world.event().await, HostEvent::Started { name: name("counter"), epoch: Epoch(1) });
    assert_eq!(early_call.await.unwrap().unwrap(), "42");
}

/// Each of many concurrent calls is either reflected in the state or not handled.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn state_of_a_suspended_counter_matches_its_responses() {
    let mut world = World::new();
    start_with_state(&mut world, stateful(builtin("counter", Builtin::Counter)), None).await;
    let mut callers = JoinSet::new();
    for _ in 0..8 {
        let host = world.host.clone();
        callers.spawn(async move {
            let mut response_count = 0_u64;
            let add = || request("add", r#"{"by": 1}"#, WAIT_TIMEOUT);
            while host.call(&name("counter"), Epoch(1), add()).await.is_ok() {
                response_count += 1;
                tokio::task::yield_now().await;
            }
            response_count
        });
    }
    tokio::time::sleep(Duration::from_millis(20)).await;

    world.host.suspend_agent(&name("counter"), Epoch(1));

    let exported_state = wait_for_suspension(&mut world).await.unwrap();
    world.stop("counter", WAIT_TIMEOUT);
    let response_count: u64 = callers.join_all().await.iter().sum();
    assert!(response_count > 0);
    assert_eq!(String::from_utf8(exported_state.0.to_vec()).unwrap(), response_count.to_string());
}

#[tokio::test]
async fn held_call_is_answered_after_the_agent_resumes() {
    let mut world = World::new();
    start_with_state(&mut world, stateful(builtin("counter", Builtin::Counter)), Some(state("7")))
        .await;
    world.host.suspend_agent(&name("counter"), Epoch(1));
    assert_eq!(wait_for_suspension(&mut world).await, Ok(state("7")));
    let host = world.host.clone();
    let held_call = tokio::spawn(async move { call(&host, "counter", "get", "").await });

    world.host.resume_agent(&name("counter"), Epoch(1));

    assert_eq!(held_call.await.unwrap().unwrap(), "7");
}

#[tokio::test]
async fn held_call_is_redirected_when_the_agent_stops() {
    let mut world = World::new();
    start_with_state(&mut world, stateful(builtin("counter", Builtin::Counter)), None).await;
    world.host.suspend_agent(&name("counter"), Epoch(1));
    wait_for_suspension(&mut world).await.unwrap();
    let host = world.host.clone();
    let held_call = tokio::spawn(async move { call(&host, "counter", "get", "").await });

    world.stop("counter", WAIT_TIMEOUT);

    let error = held_call.await.unwrap().unwrap_err();
    assert!(matches!(error, LocalCallError::Stopping | LocalCallError::Unknown), "{error:?}");
}

/// The last snapshot includes every call that was answered before the stop.
#[tokio::test]
async fn stopped_agent_exports_its_final_state() {
    let mut world = World::new();
    start_with_state(&mut world, stateful(builtin("counter", Builtin::Counter)), None).await;
    world.call_json("counter", "add", r#"{"by": 3}"#).await;

    world.stop("counter", WAIT_TIMEOUT);

    let event = world.event().await;
    let name = name("counter");
    let epoch = Epoch(1);
    assert_eq!(event, HostEvent::Snapshot { name, epoch, state: state("3") });
    assert_eq!(world.exit().await.reason, ExitReason::Stopped);
}

#[tokio::test]
async fn changed_state_is_snapshotted_automatically() {
    let mut world = World::new();
    let mut spec = stateful(builtin("counter", Builtin::Counter));
    spec.handoff.checkpoint_ms = 100;
    start_with_state(&mut world, spec, None).await;

    world.call_json("counter", "add", r#"{"by": 3}"#).await;

    let HostEvent::Snapshot { state: snapshot, .. } = world.event().await else {
        panic!()
    };
    assert_eq!(snapshot, state("3"));
}

#[tokio::test]
async fn stateless_program_reports_no_state_and_keeps_running() {
    let mut world = World::new();
    let text = include_str!("agent.py");
    let spec = stateful(program("plain", &["python3", "agent.py"], &[("agent.py", text)]));
    start_with_state(&mut world, spec, None).await;

    world.host.suspend_agent(&name("plain"), Epoch(1));

    let error = wait_for_suspension(&mut world).await.unwrap_err();
    assert!(error.contains("-32601"), "{error}");
    world.host.resume_agent(&name("plain"), Epoch(1));
    assert!(world.call("plain", "echo", "1").await.is_ok());
}

#[tokio::test]
async fn state_that_cannot_be_restored_ends_the_instance() {
    let mut world = World::new();
    let spec = stateful(builtin("counter", Builtin::Counter));
    world.host.start_agent(Arc::new(spec), Epoch(1));
    assert!(matches!(world.event().await, HostEvent::Warm { .. }));

    world
        .host
        .restore_agent(&name("counter"), Epoch(1), Some(state("rose")));

    let exit = world.exit().await;
    assert!(matches!(exit.reason, ExitReason::NotStarted { .. }), "{exit:?}");
}

fn stateful(spec: AgentSpec) -> AgentSpec {
    AgentSpec { handoff: Handoff { state: true, checkpoint_ms: 3_600_000 }, ..spec }
}

fn state(text: &str) -> AgentState {
    text.as_bytes().to_vec().into()
}

/// Starts an agent with a state and waits until it takes calls.
pub(crate) async fn start_with_state(
    world: &mut World,
    spec: AgentSpec,
    state: Option<AgentState>,
) {
    let agent = spec.name.clone();
    world.host.start_agent(Arc::new(spec), Epoch(1));
    world.host.restore_agent(&agent, Epoch(1), state);
    assert!(matches!(world.event().await, HostEvent::Warm { .. }));
    assert!(matches!(world.event().await, HostEvent::Started { .. }));
}

pub(crate) async fn wait_for_suspension(world: &mut World) -> Result<AgentState, String> {
    loop {
        if let HostEvent::Suspended { result, .. } = world.event().await {
            return result;
        }
    }
}
