//! The control interface of real nodes, which run in this process on loopback.

mod bindings;
mod commands;
mod effects;
mod endpoints;
mod errors;
mod frames;
mod messages;
mod minority;
mod panics;
mod views;

use std::{net::Ipv4Addr, sync::Arc, time::Duration};

use covey_raft::Freshness;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::timeout;

use super::{Control, ErrorCode};
use crate::{StartOptions, Views};

/// Timeout of every wait. Most steps take milliseconds, but the machine may be busy.
const PATIENCE: Duration = Duration::from_secs(60);

/// Discovery folder that the nodes of one test share.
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
        agrees(&control).await;
        control
    }
}

/// Returns a lone node and its folder.
async fn alone() -> (Site, Control) {
    let site = Site::new();
    let control = site.start("otter").await;
    (site, control)
}

/// Waits until a majority answers a node.
async fn agrees(control: &Control) {
    let read = async || control.caller.market.read(Freshness::Linearizable, |_, _| ()).await.ok();
    eventually(control, read).await;
}

/// Polls after each new view of the node until there is a result.
async fn eventually<T>(control: &Control, ask: impl AsyncFn() -> Option<T>) -> T {
    let mut views = control.node.views();
    let found = timeout(PATIENCE, async {
        loop {
            if let Some(found) = ask().await {
                return found;
            }
            views.changed().await.unwrap();
        }
    });
    match found.await {
        Ok(found) => found,
        Err(_) => panic!("not within {PATIENCE:?}; {:#?}", control.view_now().await),
    }
}

/// Waits until the views of a node are as wanted.
async fn until(control: &Control, wanted: impl Fn(&Views) -> bool) -> Arc<Views> {
    eventually(control, async || control.view_now().await.ok().filter(|views| wanted(views))).await
}

/// Joins a node to the cluster of `host` by an invite.
async fn join(joiner: &Control, host: &Control, role: &str) {
    let invite = host.call("invite.create", json!({ "role": role })).await.unwrap();
    joiner.call("cluster.join", json!({ "link": invite["link"] })).await.unwrap();
    until(joiner, |views| views.status.nodes_alive == 2).await;
}

/// Returns the error code of a command that must fail.
async fn refused(control: &Control, command: &str, arguments: Value) -> ErrorCode {
    match control.call(command, arguments).await {
        Ok(reply) => panic!("{command} was done: {reply}"),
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
    control.call("name.wait", json!({ "name": name, "timeout_ms": 30_000 })).await.unwrap();
}
