//! Everyday use of one to three whole nodes, in one process on loopback.

mod support;

use std::time::Duration;

use covey_database::StoreEventQuery;
use covey_node_logic::{
    Command, CommandOutcome,
    node::{AgentView, NodeState},
};
use covey_types::{
    agent::{AgentPhase, Builtin},
    certificate::Role,
    event::EventKind,
};
use support::{Site, call, counter, echo, join, name, wait_until};

use crate::{
    base::invite::InviteLink,
    driver::{StartError, StopCause},
    rpc::AgentCallError,
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lone_node_runs_an_agent_and_answers_for_it() {
    let site = Site::new();
    let node = site.start("a").await;

    let outcome = node.command(node.id(), echo("hello")).await;
    let reply = node.call(call("hello", "echo", r#"{"n":1}"#)).await.unwrap();

    assert_eq!(outcome, Ok(CommandOutcome::Done));
    assert_eq!((&reply.value[..], reply.node), (&br#"{"n":1}"#[..], node.id()));
    node.stop("test").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn burst_of_agents_starts_completely() {
    const AGENTS: usize = 1_000;
    let site = Site::new();
    let node = site.start("a").await;

    let commands = (0..AGENTS).map(|n| node.command(node.id(), echo(&format!("agent-{n}"))));
    let outcomes = futures::future::join_all(commands).await;

    assert!(outcomes.iter().all(|outcome| *outcome == Ok(CommandOutcome::Done)));
    wait_until(&node, |views| {
        let is_running = |agent: &AgentView| agent.phase == Some(AgentPhase::Running);
        views.agents.iter().filter(|agent| is_running(agent)).count() == AGENTS
    })
    .await;
    node.stop("test").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn call_to_an_unknown_name_reports_it() {
    let site = Site::new();
    let node = site.start("a").await;

    let error = node.call(call("nobody", "echo", "null")).await.unwrap_err();

    assert_eq!(error, AgentCallError::Unknown { name: name("nobody") });
    node.stop("test").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn call_to_a_stopped_agent_reports_it() {
    let site = Site::new();
    let node = site.start("a").await;
    node.command(node.id(), echo("hello")).await.unwrap();
    node.call(call("hello", "echo", "1")).await.unwrap();

    node.command(node.id(), Command::StopAgent { name: name("hello") })
        .await
        .unwrap();
    wait_until(&node, |views| views.agents.iter().all(|agent| agent.phase.is_none())).await;

    let error = node.call(call("hello", "echo", "1")).await.unwrap_err();
    assert_eq!(error, AgentCallError::Stopped { name: name("hello") });
    node.stop("test").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restarted_node_brings_its_agents_and_its_events_back() {
    let site = Site::new();
    let node = site.start("a").await;
    let id = node.id();
    let cluster = node.view_now().await.unwrap().status.cluster;
    node.command(id, counter("tally")).await.unwrap();
    node.call(call("tally", "get", "null")).await.unwrap();
    let cause = node.stop("test").await;
    assert!(matches!(&*cause, StopCause::Asked { .. }));

    let node = site.start("a").await;

    assert_eq!(node.id(), id);
    assert_eq!(node.view_now().await.unwrap().status.cluster, cluster);
    node.call(call("tally", "get", "null")).await.unwrap();
    let query = StoreEventQuery {
        kinds: ["agent_start_requested".to_owned()].into(),
        limit: 10,
        ..StoreEventQuery::default()
    };
    let page = node.query_events(&query).await.unwrap();
    let events: Vec<_> = page.events.iter().map(|event| event.payload.clone()).collect();
    assert_eq!(events, [EventKind::AgentStartRequested { name: name("tally") }]);
    node.stop("test").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn killed_node_brings_its_agents_back() {
    let site = Site::new();
    let node = site.start("a").await;
    node.command(node.id(), echo("hello")).await.unwrap();
    node.call(call("hello", "echo", "1")).await.unwrap();
    assert_eq!(*node.kill().await, StopCause::Killed);

    let node = site.start("a").await;

    node.call(call("hello", "echo", "1")).await.unwrap();
    node.stop("test").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn second_instance_reports_the_holder_of_the_folder() {
    let site = Site::new();
    let node = site.start("a").await;

    let result = crate::start(site.options("a")).await;

    let pid = std::process::id();
    let Err(StartError::Locked { holder, .. }) = result else {
        panic!("{result:?}")
    };
    assert_eq!((holder.pid, holder.remote_machine()), (Some(pid), None));
    node.stop("test").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn damaged_identity_keeps_a_node_from_starting() {
    let site = Site::new();
    site.start("a").await.stop("test").await;
    let identity = site.options("a").path("identity");
    std::fs::write(&identity, b"not a key").unwrap();

    let result = crate::start(site.options("a")).await;

    assert!(matches!(result, Err(StartError::Identity(_))));
    assert_eq!(std::fs::read(&identity).unwrap(), b"not a key");
}

/// Discards the identity, as the doctor advises for a copied data folder, and as the error for a
/// damaged identity does.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_without_its_identity_file_gets_a_new_identity() {
    let site = Site::new();
    let node = site.start("a").await;
    let id = node.id();
    let cluster = node.view_now().await.unwrap().status.cluster;
    node.command(id, echo("hello")).await.unwrap();
    node.call(call("hello", "echo", "1")).await.unwrap();
    node.stop("test").await;

    covey_os::profile::discard_identity(&site.options("a").data_dir).unwrap();
    let node = site.start("a").await;

    let views = node.view_now().await.unwrap();
    assert_ne!((node.id(), views.status.cluster), (id, cluster));
    assert_eq!((views.nodes.len(), views.agents.len()), (1, 0));
    node.stop("test").await;
    let folder = std::fs::read_dir(site.options("a").data_dir).unwrap();
    let names = folder.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    assert_eq!(names.filter(|name| name.starts_with("without-identity-")).count(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_leaves_when_its_last_handle_is_dropped() {
    let site = Site::new();
    let node = site.start("a").await;
    let stopped = node.stopped();

    drop(node);

    assert!(matches!(&*stopped.await, StopCause::Asked { .. }));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn call_that_waits_ends_when_the_node_stops() {
    let site = Site::new();
    let node = site.start("a").await;
    node.command(node.id(), echo("hello")).await.unwrap();
    node.call(call("hello", "echo", "1")).await.unwrap();
    let caller = node.clone();
    let pending_call =
        tokio::spawn(async move { caller.call(call("hello", "sleep", r#"{"ms":60000}"#)).await });
    tokio::task::yield_now().await;

    node.kill().await;

    let error = pending_call.await.unwrap().unwrap_err();
    assert!(
        matches!(error, AgentCallError::Crashed { .. } | AgentCallError::NodeStopped),
        "{error}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_nodes_meet_pair_and_call_each_other() {
    let site = Site::new();
    let a = site.start("a").await;
    let b = site.start("b").await;

    join(&b, &a, Role::Admin).await;
    a.command(a.id(), echo("hello")).await.unwrap();
    wait_until(&b, |views| !views.agents.is_empty()).await;

    let from_a = a.call(call("hello", "echo", "[1]")).await.unwrap();
    let from_b = b.call(call("hello", "echo", "[2]")).await.unwrap();

    assert_eq!((&from_a.value[..], &from_b.value[..]), (&b"[1]"[..], &b"[2]"[..]));
    assert_eq!(from_a.node, from_b.node);
    assert_eq!(a.lookup(&name("hello")), b.lookup(&name("hello")));
    a.stop("test").await;
    b.stop("test").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn agent_answers_elsewhere_after_its_node_was_killed() {
    let site = Site::new();
    let nodes = [site.start("a").await, site.start("b").await, site.start("c").await];
    let [a, b, c] = &nodes;
    join(b, a, Role::Admin).await;
    join(c, a, Role::Admin).await;
    // A node that lacks the record of `c` cannot place an agent there, and would take it itself.
    for node in [a, b] {
        wait_until(node, |views| {
            alive_count(views) == 3 && views.nodes.iter().all(|node| node.cpus > 0)
        })
        .await;
    }
    let start = Command::StartAgent {
        spec: Box::new(support::builtin("hello", Builtin::Echo)),
        pin: Some(c.id()),
        replace: false,
    };
    a.command(a.id(), start).await.unwrap();
    for node in [a, b] {
        wait_until(node, |views| views.agents.iter().any(|agent| agent.node == Some(c.id()))).await;
    }
    a.command(a.id(), Command::MoveAgent { name: name("hello"), to: None })
        .await
        .unwrap();
    wait_until(b, |views| views.agents.iter().any(|agent| agent.pin.is_none())).await;

    c.kill().await;

    for node in [a, b] {
        // A call would be lost on a connection whose closing is not detected yet.
        wait_until(node, |views| alive_count(views) == 2).await;
        let reply = node.call(call("hello", "echo", "7")).await.unwrap();
        assert_ne!(reply.node, c.id());
    }
    let is_running = |agent: &AgentView| agent.phase == Some(AgentPhase::Running);
    assert!(a.view_now().await.unwrap().agents.iter().all(is_running));
    a.stop("test").await;
    b.stop("test").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_leaves_hands_its_agents_over() {
    let site = Site::new();
    let a = site.start("a").await;
    let b = site.start("b").await;
    join(&b, &a, Role::Admin).await;
    for n in 0..10 {
        a.command(a.id(), echo(&format!("agent-{n}"))).await.unwrap();
    }
    wait_until(&a, |views| {
        views
            .agents
            .iter()
            .all(|agent| agent.phase == Some(AgentPhase::Running))
    })
    .await;

    b.stop("test").await;

    for n in 0..10 {
        let reply = a.call(call(&format!("agent-{n}"), "echo", "1")).await.unwrap();
        assert_eq!(reply.node, a.id());
    }
    wait_until(&a, |views| views.nodes.iter().any(|node| node.state == NodeState::Left)).await;
    a.stop("test").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_reconnect_after_a_full_shutdown() {
    let site = Site::new();
    let a = site.start("a").await;
    let b = site.start("b").await;
    join(&b, &a, Role::Admin).await;
    b.command(b.id(), echo("hello")).await.unwrap();
    wait_until(&a, |views| views.agents.len() == 1).await;
    a.stop("test").await;
    b.stop("test").await;

    let a = site.start("a").await;
    let b = site.start("b").await;

    for node in [&a, &b] {
        wait_until(node, |views| alive_count(views) == 2).await;
        node.call(call("hello", "echo", "1")).await.unwrap();
    }
    a.stop("test").await;
    b.stop("test").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn join_key_admits_without_a_person() {
    let site = Site::new();
    let a = site.start("a").await;
    let invite =
        Command::Invite { role: Role::Worker, ttl: Duration::from_hours(1), reusable: true };
    let outcome = a.command(a.id(), invite).await.unwrap();
    let CommandOutcome::Invite { key, .. } = outcome else {
        panic!("{outcome:?}")
    };
    // Without an address, discovery finds the cluster.
    let link = InviteLink { key, addresses: Vec::new() };
    let b = site
        .start_with("b", |options| options.join_key = Some(link.clone()))
        .await;

    for node in [&a, &b] {
        wait_until(node, |views| alive_count(views) == 2).await;
    }
    a.stop("test").await;
    b.stop("test").await;
}

fn alive_count(views: &crate::Views) -> usize {
    views
        .nodes
        .iter()
        .filter(|node| node.state == NodeState::Alive)
        .count()
}
