//! Saved state: nothing leaves an agent before its changes are safe, and none is applied twice.

use std::sync::Arc;

use covey_blobs::ContentStore;
use covey_runner::{Host, HostEvent, LocalCall, LocalCallError, read_state};
use covey_types::{
    Epoch,
    agent::{
        AgentSpec, AgentState, Builtin, CommitPolicy, DataOperation, DataOutcome, DataSetId,
        DataStart, ExitReason, Handoff,
    },
};
use serde_json::json;
use tokio::task::JoinSet;

use crate::{
    commits::{HostPair, STANDBY},
    support::{CallResult, WAIT_TIMEOUT, World, builtin, call, eventually, name, program, request},
};

const SET: DataSetId = DataSetId(1);

#[tokio::test]
async fn outputs_wait_for_the_standby_and_renewals_do_not() {
    let HostPair { mut primary, standby, store, requests } = in_sync(list()).await;
    let is_sent = |method: &str| requests.lock().unwrap().iter().any(|(sent, _)| sent == method);
    store.set_quota(1).unwrap();

    let mut answers = JoinSet::new();
    answers.spawn(keyed(primary.host.clone(), "add", "1", "a"));
    let publication = tokio::spawn(keyed(primary.host.clone(), "publish", "2", "b"));
    eventually("the lease is renewed", || is_sent("lease.renew")).await;
    answers.spawn(keyed(primary.host.clone(), "list", "", "c"));
    wait_for(&mut primary, |it| matches!(it, DataOutcome::CommitStalled { .. })).await;

    assert!(answers.try_join_next().is_none() && !is_sent("topic.publish"));
    store.set_quota(1 << 30).unwrap();
    assert!(answers.join_all().await.iter().all(Result::is_ok));
    assert_eq!(stored(&standby, &store), "[1,2]");
    eventually("the publication is sent", || is_sent("topic.publish")).await;
    publication.abort();
}

#[tokio::test]
async fn successor_answers_retries_without_running_them() {
    let HostPair { primary, mut standby, store, .. } = in_sync(list()).await;
    assert_eq!(keyed(primary.host.clone(), "add", "1", "a").await.unwrap(), "1");
    let unfinished = tokio::spawn(keyed(primary.host.clone(), "begin", "2", "b"));
    eventually("the change is copied", || stored(&standby, &store) == "[1,2]").await;
    unfinished.abort();

    restart(&mut standby, list()).await;

    let retry = |method, params, key| keyed(standby.host.clone(), method, params, key);
    assert_eq!(retry("add", "1", "a").await.unwrap(), "1");
    assert_eq!(retry("begin", "2", "b").await, Err(LocalCallError::Unfinished));
    assert_eq!(retry("add", "9", "a").await, Err(LocalCallError::KeyReused));
    assert_eq!(retry("add", "3", "c").await.unwrap(), "3");
}

#[tokio::test]
async fn exported_and_built_in_states_are_saved_with_their_keys() {
    let counter = stateful(builtin("db", Builtin::Counter));
    for (spec, method, params) in [(exporting(), "set", "5"), (counter, "add", r#"{"by":5}"#)] {
        let HostPair { primary, mut standby, store, .. } = in_sync(spec.clone()).await;
        let answer = keyed(primary.host.clone(), method, params, "a").await;
        assert_eq!(stored(&standby, &store), "5");

        restart(&mut standby, spec).await;

        assert_eq!(keyed(standby.host.clone(), method, params, "a").await, answer);
        let other_call = keyed(standby.host.clone(), method, "0", "a").await;
        assert_eq!(other_call, Err(LocalCallError::KeyReused));
        assert_eq!(stored(&standby, &store), "5");
    }
}

#[tokio::test]
async fn successor_sends_the_publication_of_a_saved_change() {
    let HostPair { mut primary, store, requests, .. } = in_sync(list()).await;
    store.set_quota(1).unwrap();
    let unfinished = tokio::spawn(keyed(primary.host.clone(), "publish", "1", "a"));
    wait_for(&mut primary, |it| matches!(it, DataOutcome::CommitStalled { .. })).await;
    unfinished.abort();
    primary.stop("db", std::time::Duration::ZERO);
    primary.exit().await;
    requests.lock().unwrap().clear();

    restart(&mut primary, list()).await;

    let is_sent = || {
        let requests = requests.lock().unwrap();
        requests
            .iter()
            .any(|(method, params)| method == "topic.publish" && params.contains("key"))
    };
    eventually("the publication is sent", is_sent).await;
}

#[tokio::test]
async fn rerun_of_a_call_gives_its_inner_calls_the_same_keys() {
    let HostPair { primary, requests, .. } = &in_sync(list()).await;
    let mut runs = Vec::new();

    for key in ["a", "a", "b"] {
        keyed(primary.host.clone(), "relay", "", key).await.unwrap();
        eventually("both calls are made", || requests.lock().unwrap().len() == 2).await;
        runs.push(std::mem::take(&mut *requests.lock().unwrap()));
    }

    assert_eq!(runs[0], runs[1]);
    assert!(runs[0][0] != runs[0][1] && runs[0][0] != runs[2][0], "{runs:?}");
}

#[tokio::test]
async fn restart_passes_unhandled_notices_on_in_order() {
    let mut world = World::new();
    start_with_state(&mut world, list(), None).await;
    for number in ["1", "2", "3"] {
        let notice = LocalCall { expects_response: false, ..request("note", number, WAIT_TIMEOUT) };
        world.host.call(&name("db"), Epoch(1), notice).await.unwrap();
    }
    assert_eq!(world.call_json("db", "list", "").await, json!([1]));
    assert_eq!(world.host.measure(false)[0].mailbox.0, 2);

    for _ in 0..2 {
        world.stop("db", WAIT_TIMEOUT);
        assert_eq!(world.exit().await.reason, ExitReason::Stopped);
        restart(&mut world, list()).await;

        assert_eq!(world.call_json("db", "list", "").await, json!([1, 2, 3]));
    }
}

#[tokio::test]
async fn answer_of_a_serial_program_does_not_wait_for_its_next_call() {
    let mut world = World::new();
    start_with_state(&mut world, exporting(), None).await;
    let mut first = Box::pin(call(&world.host, "db", "set", "5"));
    let mut endless = Box::pin(call(&world.host, "db", "until_shutdown", ""));
    assert!(futures::poll!(&mut first).is_pending() && futures::poll!(&mut endless).is_pending());

    first.await.unwrap();
}

#[tokio::test]
async fn repeated_notice_is_handled_once_even_if_the_first_still_waits() {
    for (spec, method) in [(list(), "note"), (exporting(), "add")] {
        let mut world = World::new();
        start_with_state(&mut world, spec.clone(), None).await;
        for number in ["1", "2", "2", "1"] {
            let notice = request(method, number, WAIT_TIMEOUT);
            let notice = LocalCall { key: Some(number.into()), expects_response: false, ..notice };
            world.host.call(&name("db"), Epoch(1), notice).await.unwrap();
        }
        world.stop("db", WAIT_TIMEOUT);
        world.exit().await;

        restart(&mut world, spec).await;

        let store = &world.content;
        eventually("both are handled", || stored(&world, store).replace(' ', "").contains("[1,2]"))
            .await;
        assert!(world.host.has_saved_key(&name("db"), "2"));
    }
}

#[tokio::test]
async fn change_that_does_not_fit_is_neither_confirmed_nor_saved() {
    let mut world = World::new();
    start_with_state(&mut world, list(), None).await;
    world.call_json("db", "add", "1").await;

    assert_eq!(world.call("db", "misfit", "").await, Err(LocalCallError::Crashed));

    world.exit().await;
    restart(&mut world, list()).await;
    assert_eq!(world.call_json("db", "list", "").await, json!([1]));
}

#[tokio::test]
async fn commit_stores_the_change_and_not_the_state() {
    let HostPair { primary, standby, store, .. } = in_sync(list()).await;
    let tree = || standby.host.catalog(&name("db")).tips().next().unwrap().files.content;
    for _ in 0..2 {
        primary
            .call_json("db", "add", &format!("{:?}", "x".repeat(900_000)))
            .await;
    }
    let before = store.pin(tree()).unwrap();

    primary.call_json("db", "add", "7").await;

    let delta = store.delta(&before, &store.pin(tree()).unwrap()).unwrap().unwrap();
    assert!(delta.size() < 2_000, "{}", delta.size());
    assert!(stored(&standby, &store).ends_with("x\",7]"));
}

#[tokio::test]
async fn answered_changes_survive_a_killed_node() {
    let mut world = World::new();
    start_with_state(&mut world, list(), None).await;
    for number in 0..300 {
        // These add up to several compactions.
        world.call_json("db", "add", &format!("\"{number:03000}\"")).await;
        while world.events.try_recv().is_ok() {}
    }

    let config = crate::support::config(world.agents_folder());
    let store = config.content.clone();
    let (restarted, _events) = Host::start(config);

    let tree = restarted
        .catalog(&name("db"))
        .folder_snapshot()
        .unwrap()
        .files
        .content;
    restarted.logs().close();
    let state = read_state(&store, tree).unwrap().unwrap();
    assert_eq!(serde_json::from_slice::<Vec<String>>(&state.0).unwrap().len(), 300);
}

#[tokio::test]
async fn state_behind_a_damaged_journal_waits_for_a_person() {
    let mut world = World::new();
    start_with_state(&mut world, list(), None).await;
    for number in 0..10 {
        world.call_json("db", "add", &number.to_string()).await;
    }
    let journal = world.folder.path().join("data/db/journal");
    let mut bytes = std::fs::read(&journal).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle..middle + 8].fill(0xaa);
    std::fs::write(&journal, bytes).unwrap();
    let config = crate::support::config(world.agents_folder());
    let mut restarted = World::start(config, tempfile::tempdir().unwrap());

    begin(&restarted, list());

    let reason = restarted.exit().await.reason.to_string();
    assert!(reason.contains("damaged the latest changes"), "{reason}");
    std::fs::remove_file(journal.with_extension("damaged")).unwrap();
    restart(&mut restarted, list()).await;
}

/// Each of many concurrent calls is either part of the moved state, or not handled.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn state_of_a_moving_counter_matches_its_answers() {
    let mut world = World::new();
    let spec = stateful(builtin("db", Builtin::Counter));
    start_with_state(&mut world, spec.clone(), Some("40")).await;
    let mut callers = JoinSet::new();
    for _ in 0..8 {
        let host = world.host.clone();
        callers.spawn(async move {
            let mut answer_count = 0_u64;
            while call(&host, "db", "add", r#"{"by": 1}"#).await.is_ok() {
                answer_count += 1;
            }
            answer_count
        });
    }
    world.call_json("db", "get", "").await;

    world.host.suspend_agent(&name("db"), Epoch(1));

    world.exit().await;
    let answer_count: u64 = callers.join_all().await.iter().sum();
    restart(&mut world, spec).await;
    assert_eq!(world.call_json("db", "get", "").await, 40 + answer_count);
}

#[tokio::test]
async fn state_that_cannot_be_restored_ends_the_instance() {
    let mut world = World::new();
    import(&world, "db", r#""rose""#).await;

    begin(&world, stateful(builtin("db", Builtin::Counter)));

    let exit = world.exit().await;
    assert!(matches!(exit.reason, ExitReason::NotStarted { .. }), "{exit:?}");
}

fn list() -> AgentSpec {
    let files = [("agent.py", include_str!("incremental_agent.py"))];
    stateful(program("db", &["python3", "agent.py"], &files))
}

fn exporting() -> AgentSpec {
    let files = [("agent.py", include_str!("concurrent_agent.py"))];
    stateful(program("db", &["python3", "agent.py", "plain"], &files))
}

pub(crate) fn stateful(spec: AgentSpec) -> AgentSpec {
    AgentSpec { handoff: Handoff::STATE, ..spec }
}

/// Starts an agent without a standby, and waits until it takes calls.
pub(crate) async fn start_with_state(world: &mut World, spec: AgentSpec, state: Option<&str>) {
    if let Some(state) = state {
        import(world, spec.name.as_str(), state).await;
    }
    restart(world, spec).await;
}

/// Starts an agent from the newest snapshot of its host, without a standby.
pub(crate) async fn restart(world: &mut World, spec: AgentSpec) {
    world.host.set_commit_policy(&spec.name, CommitPolicy::Alone);
    begin(world, spec);
    while !matches!(world.event().await, HostEvent::Started { .. }) {}
}

fn begin(world: &World, spec: AgentSpec) {
    let agent = spec.name.clone();
    let snapshot = world.host.catalog(&agent).tips().next().cloned();
    let start = AgentState::from(&DataStart { snapshot, ..DataStart::empty(SET) });

    world.host.start_agent(Arc::new(spec), Epoch(1));
    world.host.restore_agent(&agent, Epoch(1), Some(start));
}

async fn import(world: &World, agent: &str, state: &str) {
    let state = state.as_bytes().to_vec().into();
    let operation = DataOperation::ImportState { set: SET, state };
    world.host.operate_on_data(name(agent), operation).await;
}

async fn in_sync(spec: AgentSpec) -> HostPair {
    let mut pair = HostPair::new();
    let policy = CommitPolicy::Replicate { standby: STANDBY, attempt: 1 };
    pair.primary.host.set_commit_policy(&spec.name, policy);

    begin(&pair.primary, spec);
    wait_for(&mut pair.primary, |it| matches!(it, DataOutcome::InSync { .. })).await;
    pair
}

async fn wait_for(world: &mut World, is_awaited: impl Fn(&DataOutcome) -> bool) {
    while !matches!(world.event().await, HostEvent::Data { report, .. } if is_awaited(&report.outcome))
    {
    }
}

async fn keyed(host: Host, method: &str, params: &str, key: &str) -> CallResult {
    let call = LocalCall { key: Some(key.into()), ..request(method, params, WAIT_TIMEOUT) };
    let answer = host.call(&name("db"), Epoch(1), call).await?;
    Ok(String::from_utf8(answer.to_vec()).unwrap())
}

/// Returns the state in the newest snapshot of a host; empty if it has none.
fn stored(world: &World, store: &ContentStore) -> String {
    let tree = world.host.catalog(&name("db")).tips().next().unwrap().files.content;
    let state = read_state(store, tree).unwrap();
    String::from_utf8(state.map_or_default(|state| state.0.to_vec())).unwrap()
}
