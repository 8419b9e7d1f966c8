//! Nodes of one test, which discover each other through a private folder, on loopback.

use std::{net::Ipv4Addr, sync::Arc, time::Duration};

use bytes::Bytes;
use covey_node_logic::{Command, node::NodeState, pairing::OwnRequestPhase};
use covey_types::{
    Name,
    agent::{AgentSpec, Builtin, Runtime},
    certificate::Role,
};
use tempfile::TempDir;
use tokio::time::timeout;
use tracing_subscriber::EnvFilter;

use crate::{NodeHandle, StartOptions, Views, rpc::RpcCall};

/// Timeout of every wait. Most steps take milliseconds, but the machine may be busy.
const WAIT_TIMEOUT: Duration = Duration::from_secs(30);

/// Temporary folder that holds the data folders of the nodes of one test.
pub(crate) struct Site(TempDir);

impl Site {
    pub(crate) fn new() -> Self {
        // `try_init` fails if another test of this process has installed the subscriber already.
        let logs = tracing_subscriber::fmt().with_test_writer();
        drop(logs.with_env_filter(EnvFilter::from_default_env()).try_init());
        Self(tempfile::tempdir().unwrap())
    }

    pub(crate) fn options(&self, node: &str) -> StartOptions {
        StartOptions {
            data_dir: self.0.path().join(node),
            name: Some(node.to_owned()),
            listen: vec![Ipv4Addr::LOCALHOST.into()],
            mdns: false,
            same_machine: Some(self.0.path().join("meeting")),
            ..StartOptions::default()
        }
    }

    pub(crate) async fn start(&self, node: &str) -> NodeHandle {
        self.start_with(node, |_| {}).await
    }

    pub(crate) async fn start_with(
        &self,
        node: &str,
        configure: impl Fn(&mut StartOptions),
    ) -> NodeHandle {
        let mut options = self.options(node);
        configure(&mut options);
        crate::start(options).await.unwrap()
    }
}

/// Pairs two nodes: `joiner` sends a request, and `host` compares the codes and accepts.
pub(crate) async fn join(joiner: &NodeHandle, host: &NodeHandle, role: Role) {
    wait_until(joiner, |views| {
        views
            .pairing
            .nearby
            .iter()
            .any(|candidate| candidate.node == host.id())
    })
    .await;
    joiner
        .command(joiner.id(), Command::Ask { peer: host.id() })
        .await
        .unwrap();
    let host_views =
        wait_until(host, |views| views.pairing.requests.iter().any(|r| r.node == joiner.id()));
    let host_views = host_views.await;
    let joiner_views = wait_until(joiner, |views| {
        views
            .pairing
            .own_request
            .as_ref()
            .is_some_and(|request| request.phase == OwnRequestPhase::Waiting)
    });
    let own_request = joiner_views.await.pairing.own_request.clone().unwrap();
    let request = host_views
        .pairing
        .requests
        .iter()
        .find(|r| r.node == joiner.id())
        .unwrap();
    assert_eq!(Some(&request.digits), own_request.digits.as_ref());
    assert_eq!(request.words, own_request.words);
    joiner.command(joiner.id(), Command::Confirm).await.unwrap();
    host.command(host.id(), Command::Accept { node: joiner.id(), role })
        .await
        .unwrap();
    for (node, peer) in [(joiner, host), (host, joiner)] {
        wait_until(node, |views| {
            views
                .nodes
                .iter()
                .any(|member| member.id == peer.id() && member.state == NodeState::Alive)
        })
        .await;
    }
}

/// Waits until the views of a node satisfy `condition`, and returns them.
pub(crate) async fn wait_until(
    node: &NodeHandle,
    condition: impl Fn(&Views) -> bool,
) -> Arc<Views> {
    let mut views = node.views();
    let result = timeout(WAIT_TIMEOUT, views.wait_for(|views| condition(views))).await;
    if let Ok(result) = result {
        return Arc::clone(&result.unwrap());
    }
    panic!("not within {WAIT_TIMEOUT:?}; {:#?}", node.view_now().await);
}

pub(crate) fn builtin(agent: &str, kind: Builtin) -> AgentSpec {
    AgentSpec::new(name(agent), Runtime::Builtin { agent: kind })
}

pub(crate) fn echo(agent: &str) -> Command {
    start(builtin(agent, Builtin::Echo))
}

pub(crate) fn counter(agent: &str) -> Command {
    start(builtin(agent, Builtin::Counter))
}

pub(crate) fn start(spec: AgentSpec) -> Command {
    Command::StartAgent { spec: Box::new(spec), pin: None, replace: false }
}

pub(crate) fn name(name: &str) -> Name {
    Name::new(name).unwrap()
}

pub(crate) fn call(agent: &str, method: &str, params: &'static str) -> RpcCall {
    let params = Bytes::from_static(params.as_bytes());
    RpcCall::new(name(agent), method, params, Duration::from_secs(20))
}
