//! HTTP through the gateway of a node, to a service on the same node and to one on another node.
//!
//! Three baselines are measured too: nginx in front of the same service, a bare libp2p stream, and
//! two plain TCP relays in place of the two nodes. The relays, without HTTP and encryption, show
//! the lowest possible latency of the path to another node.
//!
//! Clients, nodes, nginx and services share the CPUs, so the targets are measured one after
//! another.

mod bulk;
mod caddy;
mod client;
mod cost;
mod loss;
mod nginx;
mod rates;
mod sockets;
mod stream;
mod update;
mod waiting;

use std::{
    env,
    net::{Ipv4Addr, SocketAddr},
    process::Command,
};

use covey_os::descriptors;
use serde_json::json;

use self::{
    client::{Client, Target},
    stream::BareStream,
};
use super::{NO_PEERS, supervision::await_convergence};
use crate::{
    error::BenchError,
    figure::Report,
    node::{Node, NodeNetwork},
    peer::PeerServer,
    site::{Discovery, Site},
    wait::{STEP_TIMEOUT, until},
};

/// Ports of the two services, of nginx, and of the two relays.
const LOCAL_PORT: u16 = 18_001;
const REMOTE_PORT: u16 = 18_002;
const NGINX_PORT: u16 = 18_003;
const RELAY_PORTS: [u16; 2] = [18_004, 18_005];

pub(super) async fn measure(report: &mut Report, peers: bool) -> Result<(), BenchError> {
    descriptors::raise();
    let site = Site::new()?;
    let mut nodes = [new_node(&site, "gate")?, new_node(&site, "other")?];
    for node in &mut nodes {
        node.start().await?;
    }
    await_convergence(&nodes).await?;
    let [gateway, remote_node] = &nodes;
    let local_service = start_service(gateway, gateway, "near", 1, Some(LOCAL_PORT)).await?;
    let remote_service = start_service(gateway, remote_node, "far", 1, Some(REMOTE_PORT)).await?;
    let nginx = if peers {
        nginx::start(&site, NGINX_PORT, LOCAL_PORT)?
    } else {
        None
    };
    let mut targets = vec![local_service.clone(), remote_service.clone()];
    if nginx.is_some() {
        let target = loopback_target(NGINX_PORT);
        await_response(&target).await?;
        targets.push(target);
    } else {
        report.absent("local_rps", NO_PEERS);
        report.absent("post_rps", NO_PEERS);
    }

    let mut bare_stream = BareStream::open().await?;
    let [first_relay_port, second_relay_port] = RELAY_PORTS;
    let relays = (
        start_relay(first_relay_port, second_relay_port)?,
        start_relay(second_relay_port, REMOTE_PORT)?,
    );
    await_response(&loopback_target(first_relay_port)).await?;
    rates::measure(report, &targets, &loopback_target(first_relay_port), &mut bare_stream).await?;
    let mut proxies = vec![(local_service.clone(), vec![gateway.pid()?])];
    if let Some(nginx) = &nginx {
        proxies.push((loopback_target(NGINX_PORT), nginx.workers()?));
    }
    cost::measure(report, &proxies).await?;
    bulk::measure(report, &targets, &mut bare_stream).await?;
    drop((nginx, relays, bare_stream));
    waiting::measure(report, [(&local_service, LOCAL_PORT), (&remote_service, REMOTE_PORT)])
        .await?;
    sockets::measure(report, gateway, &local_service).await?;
    sockets::upload(report, gateway, remote_node, &remote_service).await?;
    drop(nodes);
    update::measure(report).await?;
    caddy::measure(report, peers).await?;
    loss::measure(report).await
}

fn new_node(site: &Site, name: &str) -> Result<Node, BenchError> {
    Node::new(site, name, Discovery::Keyed, NodeNetwork::Here)
}

/// Starts `replicas` replicas of the service on `host_node`, and returns the address of the service
/// at the gateway of `gateway`. Without a `port`, each replica gets a free port.
async fn start_service(
    gateway: &Node,
    host_node: &Node,
    name: &str,
    replicas: u32,
    port: Option<u16>,
) -> Result<Target, BenchError> {
    let program = env::current_exe().map_err(BenchError::io("find this program"))?;
    let spec = json!({
        "name": name,
        "runtime": { "kind": "program", "command": [program, "--backend", "${PORT}"] },
        "ports": [{ "number": port }],
        "replicas": replicas,
        // Thousands of connections need more memory than the default limit.
        "limits": { "memory_mib": 4_096 },
    });
    gateway
        .ask("agent.start", &json!({ "spec": spec, "pin": host_node.id() }))
        .await?;
    let target = Target { address: gateway.address()?, host: format!("{name}.localhost") };
    await_response(&target).await?;
    Ok(target)
}

/// Starts a relay between two ports, as a separate process.
fn start_relay(from: u16, to: u16) -> Result<Option<PeerServer>, BenchError> {
    let program = env::current_exe().map_err(BenchError::io("find this program"))?;
    PeerServer::start(
        Command::new(program)
            .arg("--relay")
            .arg(from.to_string())
            .arg(to.to_string()),
    )
}

/// Returns the address of a server on loopback.
fn loopback_target(port: u16) -> Target {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    Target { address, host: "localhost".to_owned() }
}

async fn await_response(target: &Target) -> Result<(), BenchError> {
    until(format!("{} answers", target.host), STEP_TIMEOUT, async || {
        let client = Client::connect(target).await;
        let mut client = client.map_err(|error| error.to_string())?;
        client.get("/").await.map_err(|error| error.to_string())
    })
    .await
}
