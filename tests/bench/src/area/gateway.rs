//! HTTP through the gateway of a node, to a service on the same node and to one on another node.
//!
//! nginx before the same service and a bare stream of libp2p show what others need for the same.
//! Two relays in the place of the two nodes, without HTTP and encryption, show the lowest latency
//! that the path to another node can have. Clients, nodes, nginx and services share the CPUs, so
//! all are measured in turns.

mod bulk;
mod client;
mod loss;
mod nginx;
mod rates;
mod sockets;
mod stream;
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
use super::{NO_PEERS, supervision::together};
use crate::{
    error::BenchError,
    figure::Report,
    node::{Node, Place},
    peer::PeerServer,
    site::{Discovery, Site},
    wait::{PATIENCE, until},
};

/// Ports of the two services, of nginx, and of the two relays.
const NEAR_PORT: u16 = 18_001;
const FAR_PORT: u16 = 18_002;
const NGINX_PORT: u16 = 18_003;
const RELAY_PORTS: [u16; 2] = [18_004, 18_005];

pub(super) async fn measure(report: &mut Report, peers: bool) -> Result<(), BenchError> {
    descriptors::raise();
    let site = Site::new()?;
    let mut nodes = [node(&site, "gate")?, node(&site, "other")?];
    for node in &mut nodes {
        node.start().await?;
    }
    together(&nodes).await?;
    let [gate, other] = &nodes;
    let near = run(gate, gate, "near", 1, Some(NEAR_PORT)).await?;
    let far = run(gate, other, "far", 1, Some(FAR_PORT)).await?;
    let nginx = if peers { nginx::start(&site, NGINX_PORT, NEAR_PORT)? } else { None };
    let mut targets = vec![near.clone(), far.clone()];
    if nginx.is_some() {
        let target = at(NGINX_PORT);
        answers(&target).await?;
        targets.push(target);
    } else {
        report.absent("local_rps", NO_PEERS);
    }

    let mut bare = BareStream::open().await?;
    let [first, second] = RELAY_PORTS;
    let relays = (relay(first, second)?, relay(second, FAR_PORT)?);
    answers(&at(first)).await?;
    rates::measure(report, &targets, &at(first), &mut bare).await?;
    bulk::measure(report, &targets, &mut bare).await?;
    drop((nginx, relays, bare));
    waiting::measure(report, [(&near, NEAR_PORT), (&far, FAR_PORT)]).await?;
    sockets::measure(report, gate, &near).await?;
    sockets::upload(report, gate, other, &far).await?;
    drop(nodes);
    loss::measure(report).await
}

fn node(site: &Site, name: &str) -> Result<Node, BenchError> {
    Node::new(site, name, Discovery::Keyed, Place::Here)
}

/// Runs `copies` replicas of the service on `home`, and returns its address at the gateway of
/// `gate`. Without a port, each replica gets a free one.
async fn run(
    gate: &Node,
    home: &Node,
    name: &str,
    copies: u32,
    port: Option<u16>,
) -> Result<Target, BenchError> {
    let program = env::current_exe().map_err(BenchError::io("find this program"))?;
    let spec = json!({
        "name": name,
        "runtime": { "kind": "program", "command": [program, "--backend", "${PORT}"] },
        "ports": [{ "number": port }],
        "replicas": copies,
        // Thousands of connections take more than the default.
        "limits": { "memory_mib": 4_096 },
    });
    gate.ask("agent.start", &json!({ "spec": spec, "pin": home.id() })).await?;
    let target = Target { address: gate.address()?, host: format!("{name}.localhost") };
    answers(&target).await?;
    Ok(target)
}

/// Starts a relay between two ports, as a separate process.
fn relay(from: u16, to: u16) -> Result<Option<PeerServer>, BenchError> {
    let program = env::current_exe().map_err(BenchError::io("find this program"))?;
    PeerServer::start(
        Command::new(program).arg("--relay").arg(from.to_string()).arg(to.to_string()),
    )
}

/// Returns the address of a server on loopback.
fn at(port: u16) -> Target {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    Target { address, host: "localhost".to_owned() }
}

async fn answers(target: &Target) -> Result<(), BenchError> {
    until(format!("{} answers", target.host), PATIENCE, async || {
        let client = Client::connect(target).await;
        let mut client = client.map_err(|error| error.to_string())?;
        client.get("/").await.map_err(|error| error.to_string())
    })
    .await
}
