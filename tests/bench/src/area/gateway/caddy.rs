//! Requests of devices through the entrance of a node, and through Caddy on the same host, without
//! and with TLS. Both show the same certificate, and forward to the same service.

use std::{env, fs, net::SocketAddr, path::Path, process::Command, sync::Arc};

use covey_cluster::Lan;
use covey_types::agent::Port;
use rustls::{
    ClientConfig, RootCertStore,
    crypto::ring,
    pki_types::{CertificateDer, ServerName, pem::PemObject as _},
};
use serde_json::json;
use tokio::{
    io,
    net::{TcpSocket, TcpStream},
};
use tokio_rustls::{TlsConnector, client::TlsStream};

use super::{
    super::{NO_PEERS, RUNS},
    LOCAL_PORT,
    client::Client,
    rates::{LoadRequest, run_clients},
};
use crate::{
    error::BenchError,
    figure::{Report, ratios},
    node::{Node, NodeNetwork},
    peer::PeerServer,
    site::{Discovery, Site},
    wait::{STEP_TIMEOUT, until},
};

/// Host name of the service.
const HOST: &str = "near.example.org";
const SERVER_HOST: u8 = 1;
/// Hosts of the 64 connections. A node admits 64 from one device, and those of the previous run may
/// still be closing.
const CLIENT_HOSTS: [u8; 2] = [2, 3];
const CONNECTIONS_PER_HOST: usize = 32;
/// Ports of the node and of Caddy.
const PLAIN_PORTS: [u16; 2] = [Port::LAN, 18_080];
const TLS_PORTS: [u16; 2] = [Port::HTTPS, 18_443];
/// Names of the figures, without and with TLS: rate of the node, rate of Caddy, ratio.
const NAMES: [[&str; 3]; 2] =
    [["lan_64", "caddy_64", "caddy_rps"], ["lan_tls_64", "caddy_tls_64", "caddy_tls_rps"]];

pub(super) async fn measure(report: &mut Report, peers: bool) -> Result<(), BenchError> {
    let Some(lan) = (if peers { Lan::new(3) } else { None }) else {
        let reason = if peers {
            "devices require network namespaces"
        } else {
            NO_PEERS
        };
        mark_absent(report, reason);
        return Ok(());
    };
    let site = Site::new()?;
    let (pem, connector) =
        create_certificate(site.path()).map_err(BenchError::io("make a certificate"))?;
    let Some(_caddy) = start_caddy(&lan, site.path())? else {
        mark_absent(report, NO_PEERS);
        return Ok(());
    };
    let _node = start_node(&lan, &site, &pem).await?;
    let plain =
        async |host, port| Ok::<_, io::Error>(Client::new(connect(&lan, host, port).await?, HOST));
    compare(report, NAMES[0], PLAIN_PORTS, plain).await?;
    let with_tls = async |host, port| connect_with_tls(&lan, host, port, &connector).await;
    compare(report, NAMES[1], TLS_PORTS, with_tls).await
}

fn mark_absent(report: &Report, reason: &str) {
    for [_, _, ratio] in NAMES {
        report.absent(ratio, reason);
    }
}

/// Loads the node and Caddy in turns. `open` connects from a host to a port.
async fn compare<S: io::AsyncRead + io::AsyncWrite + Unpin + Send + 'static>(
    report: &mut Report,
    [own_name, caddy_name, ratio_name]: [&'static str; 3],
    ports: [u16; 2],
    open: impl AsyncFn(u8, u16) -> io::Result<Client<S>>,
) -> Result<(), BenchError> {
    for port in ports {
        until(format!("port {port} answers"), STEP_TIMEOUT, async || {
            let mut client =
                open(CLIENT_HOSTS[0], port).await.map_err(|error| error.to_string())?;
            client.get("/").await.map_err(|error| error.to_string())
        })
        .await?;
    }
    let mut rates = [Vec::new(), Vec::new()];
    for run in 0..=RUNS {
        for (port, rates) in ports.into_iter().zip(&mut rates) {
            let mut clients = Vec::new();
            for host in CLIENT_HOSTS.repeat(CONNECTIONS_PER_HOST) {
                clients.push(open(host, port).await.map_err(BenchError::io("connect"))?);
            }
            let load = run_clients(clients, LoadRequest::Get).await?;
            rates.extend((run > 0).then_some(load.rate));
        }
    }
    let [own, caddy] = rates;
    report.median(own_name, "1/s", &own);
    report.median(caddy_name, "1/s", &caddy);
    report.median(ratio_name, "ratio", &ratios(&own, &caddy));
    Ok(())
}

/// Connects from `host`: a socket stays in the network in which it was created.
async fn connect(lan: &Lan, host: u8, port: u16) -> io::Result<TcpStream> {
    let address = SocketAddr::from((Lan::address(SERVER_HOST), port));
    let stream = lan.inside(host, TcpSocket::new_v4)?.connect(address).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

async fn connect_with_tls(
    lan: &Lan,
    host: u8,
    port: u16,
    connector: &TlsConnector,
) -> io::Result<Client<TlsStream<TcpStream>>> {
    let name = ServerName::try_from(HOST).map_err(io::Error::other)?;
    Ok(Client::new(connector.connect(name, connect(lan, host, port).await?).await?, HOST))
}

/// Writes `chain.pem` and `key.pem`. Returns the text of both, and a client that trusts them.
fn create_certificate(folder: &Path) -> io::Result<(String, TlsConnector)> {
    let arguments = format!(
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=bench \
         -addext subjectAltName=DNS:{HOST} -addext basicConstraints=critical,CA:FALSE \
         -keyout key.pem -out chain.pem"
    );
    Command::new("openssl")
        .args(arguments.split(' '))
        .current_dir(folder)
        .output()?;
    let chain = fs::read_to_string(folder.join("chain.pem"))?;
    let key = fs::read_to_string(folder.join("key.pem"))?;
    let mut roots = RootCertStore::empty();
    let certificate = CertificateDer::from_pem_slice(chain.as_bytes()).map_err(io::Error::other)?;
    roots.add(certificate).map_err(io::Error::other)?;
    #[expect(deprecated, reason = "the node uses the same algorithms")]
    let builder = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()));
    let builder = builder
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?;
    let config = builder.with_root_certificates(roots).with_no_client_auth();
    Ok((format!("{chain}{key}"), Arc::new(config).into()))
}

/// Returns `None` if Caddy is not installed. Like the node, Caddy keeps a connection to the service
/// for each client.
fn start_caddy(lan: &Lan, folder: &Path) -> Result<Option<PeerServer>, BenchError> {
    let ([_, plain_port], [_, tls_port]) = (PLAIN_PORTS, TLS_PORTS);
    let proxy = format!(
        "reverse_proxy 127.0.0.1:{LOCAL_PORT} {{\ntransport http {{\n\
         keepalive_idle_conns_per_host 128\n}}\n}}"
    );
    let settings = format!(
        "{{\nadmin off\nauto_https disable_redirects\nlog {{\nlevel ERROR\n}}\n}}\n\
         http://{HOST}:{plain_port} {{\n{proxy}\n}}\n\
         https://{HOST}:{tls_port} {{\ntls chain.pem key.pem\n{proxy}\n}}\n"
    );
    fs::write(folder.join("Caddyfile"), settings).map_err(BenchError::io("write a Caddyfile"))?;
    let mut caddy = Command::new("caddy");
    caddy.arg("run").current_dir(folder);
    caddy.env("XDG_DATA_HOME", folder).env("XDG_CONFIG_HOME", folder);
    lan.inside(SERVER_HOST, || PeerServer::start(&mut caddy))
}

async fn start_node(lan: &Arc<Lan>, site: &Site, pem: &str) -> Result<Node, BenchError> {
    let network = NodeNetwork::Host(Arc::clone(lan), SERVER_HOST);
    let mut node = Node::new(site, "gate", Discovery::Multicast, network)?;
    node.start().await?;
    let program = env::current_exe().map_err(BenchError::io("find this program"))?;
    let spec = json!({
        "name": "near",
        "runtime": { "kind": "program", "command": [program, "--backend", "${PORT}"] },
        "ports": [{ "number": LOCAL_PORT, "reach": "lan", "hosts": [HOST] }],
    });
    node.ask("agent.start", &json!({ "spec": spec })).await?;
    node.ask("https.add", &json!({ "pem": pem })).await?;
    Ok(node)
}
