//! Tests of the control interface against real nodes, which run in this process on loopback.

mod assistants;
#[cfg(unix)]
mod backup_contents;
mod bindings;
mod commands;
mod content;
mod devices;
mod effects;
mod endpoints;
mod errors;
mod frames;
mod https;
mod messages;
mod metrics;
mod minority;
mod panics;
mod recovery;
mod views;

use std::{net::Ipv4Addr, sync::Arc, time::Duration};

use covey_raft::Freshness;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::timeout;

use super::{Control, ErrorCode};
use crate::{StartOptions, Views};

/// Timeout of every wait. Most steps take milliseconds, but the machine may be busy.
const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Temporary folder of one test, with the data folders of its nodes and their shared discovery
/// folder.
struct Site(TempDir);

impl Site {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    /// Starts a node, and waits until its single-node Raft group is ready.
    async fn start(&self, name: &str) -> Control {
        let options = StartOptions {
            data_dir: self.0.path().join(name),
            name: Some(name.to_owned()),
            listen: vec![Ipv4Addr::LOCALHOST.into()],
            mdns: false,
            same_machine: Some(self.0.path().join("meeting")),
            ..StartOptions::default()
        };
        let control = Control::new(crate::start(options).await.unwrap());
        wait_for_quorum(&control).await;
        control
    }
}

/// Starts a single node, and returns it with its folder.
async fn lone_node() -> (Site, Control) {
    let site = Site::new();
    let control = site.start("otter").await;
    (site, control)
}

/// Waits until the node can make a linearizable read, which needs a quorum.
async fn wait_for_quorum(control: &Control) {
    let read = async || {
        control
            .caller
            .market
            .read(Freshness::Linearizable, |_, _| ())
            .await
            .ok()
    };
    eventually(control, read).await;
}

/// Calls `poll` after each new view of the node, until `poll` returns a result.
async fn eventually<T>(control: &Control, poll: impl AsyncFn() -> Option<T>) -> T {
    let mut views = control.node.views();
    let polling = timeout(TEST_TIMEOUT, async {
        loop {
            if let Some(result) = poll().await {
                return result;
            }
            views.changed().await.unwrap();
        }
    });
    match polling.await {
        Ok(result) => result,
        Err(_) => panic!("not within {TEST_TIMEOUT:?}; {:#?}", control.view_now().await),
    }
}

/// Waits until the views of a node meet `condition`.
async fn until(control: &Control, condition: impl Fn(&Views) -> bool) -> Arc<Views> {
    eventually(control, async || control.view_now().await.ok().filter(|views| condition(views)))
        .await
}

/// Joins a node to the cluster of `host` by an invite.
async fn join(joiner: &Control, host: &Control, role: &str) {
    let invite = host.call("invite.create", json!({ "role": role })).await.unwrap();
    joiner
        .call("cluster.join", json!({ "link": invite["link"] }))
        .await
        .unwrap();
    until(joiner, |views| views.status.nodes_alive == 2).await;
}

/// Returns the error code of a command that must fail.
async fn expect_error(control: &Control, command: &str, arguments: Value) -> ErrorCode {
    match control.call(command, arguments).await {
        Ok(reply) => panic!("{command} succeeded unexpectedly: {reply}"),
        Err(refusal) => refusal.cause,
    }
}

/// Returns the arguments that start a builtin agent.
fn builtin(name: &str, agent: &str) -> Value {
    json!({ "spec": { "name": name, "runtime": { "kind": "builtin", "agent": agent } } })
}

/// Starts an agent and waits until it runs.
async fn start(control: &Control, name: &str, agent: &str) {
    control.call("agent.start", builtin(name, agent)).await.unwrap();
    control
        .call("name.wait", json!({ "name": name, "timeout_ms": 30_000 }))
        .await
        .unwrap();
}
