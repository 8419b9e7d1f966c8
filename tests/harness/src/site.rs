//! Starts nodes, joins them, and waits for their state.

use std::{net::Ipv4Addr, sync::Arc, time::Duration};

use covey_node::{
    StartOptions, Views,
    control::{Control, ErrorCode, Extension},
};
use covey_node_logic::{Command, node::DomainCommand};
use covey_raft::Freshness;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::timeout;

/// Timeout of every wait. Most steps take milliseconds, but the machine may be busy.
pub const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Temporary folder of one test, with the data folders of its nodes and their shared discovery
/// folder.
#[derive(Debug)]
pub struct Site(pub TempDir, &'static [Extension]);

impl Site {
    /// Creates a site whose nodes have `extensions`.
    pub fn with(extensions: &'static [Extension]) -> Self {
        Self(tempfile::tempdir().unwrap(), extensions)
    }

    /// Starts a node, and waits until its single-node Raft group is ready.
    pub async fn start(&self, name: &str) -> Control {
        let options = StartOptions {
            data_dir: self.0.path().join(name),
            name: Some(name.to_owned()),
            listen: vec![Ipv4Addr::LOCALHOST.into()],
            mdns: false,
            same_machine: Some(self.0.path().join("meeting")),
            ..StartOptions::default()
        };
        let control = covey_node::start_with(options, self.1).await.unwrap();
        wait_for_quorum(&control).await;
        control
    }
}

/// Waits until the node can make a linearizable read, which needs a quorum.
pub async fn wait_for_quorum(control: &Control) {
    let read = async || {
        control
            .node()
            .market()
            .read(Freshness::Linearizable, |_, _| ())
            .await
            .ok()
    };
    eventually(control, read).await;
}

/// Calls `poll` after each new view of the node, until `poll` returns a result.
pub async fn eventually<T>(control: &Control, poll: impl AsyncFn() -> Option<T>) -> T {
    let mut views = control.node().views();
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
        Err(_) => panic!("not within {TEST_TIMEOUT:?}; {:#?}", control.node().view_now().await),
    }
}

/// Waits until the views of a node meet `condition`.
pub async fn until(control: &Control, condition: impl Fn(&Views) -> bool) -> Arc<Views> {
    eventually(control, async || {
        control.node().view_now().await.ok().filter(|views| condition(views))
    })
    .await
}

/// Joins a node to the cluster of `host` by an invite.
pub async fn join(joiner: &Control, host: &Control, role: &str) {
    let invite = host.call("invite.create", json!({ "role": role })).await.unwrap();
    joiner
        .call("cluster.join", json!({ "link": invite["link"] }))
        .await
        .unwrap();
    until(joiner, |views| views.status.nodes_alive >= 2).await;
}

/// Returns the error code of a command that must fail.
pub async fn expect_error(control: &Control, command: &str, arguments: Value) -> ErrorCode {
    match control.call(command, arguments).await {
        Ok(reply) => panic!("{command} succeeded unexpectedly: {reply}"),
        Err(refusal) => refusal.cause,
    }
}

/// Returns the arguments that start a builtin agent.
pub fn builtin(name: &str, agent: &str) -> Value {
    json!({ "spec": { "name": name, "runtime": { "kind": "builtin", "agent": agent } } })
}

/// Starts an agent and waits until it runs.
pub async fn start(control: &Control, name: &str, agent: &str) {
    control.call("agent.start", builtin(name, agent)).await.unwrap();
    control
        .call("name.wait", json!({ "name": name, "timeout_ms": 30_000 }))
        .await
        .unwrap();
}

/// Sets a domain that gets no certificate, because nothing listens on port 1.
pub async fn set_domain(control: &Control, name: &str) {
    let settings = json!({
        "name": name,
        "provider": "rfc2136",
        "options": { "server": "127.0.0.1:1", "key-name": "covey" },
        "acme_url": "https://127.0.0.1:1/dir",
    });
    let access = json!({ "secrets": { "secret": "dG9rZW4=" }, "account_key": "a2V5" });

    let command = DomainCommand::Configure {
        settings: serde_json::from_value(settings).unwrap(),
        access: serde_json::from_value(access).unwrap(),
    };
    control
        .node()
        .execute(Command::Domain(Box::new(command)))
        .await
        .unwrap();
}
