//! Discovery by DNS: periodic lookups of names that stand for nodes.
//!
//! A name without a port resolves to the targets of its SRV records `_covey._tcp.NAME` (RFC 2782)
//! if present, and to its own addresses otherwise. An address that a name no longer lists is no
//! longer dialled, but nodes that were found at that address stay known.

use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use hickory_resolver::{
    TokioResolver,
    config::{ConnectionConfig, NameServerConfig, ResolverConfig, ResolverOpts},
    net::{NetError, runtime::TokioRuntimeProvider},
    proto::rr::RData,
};
use libp2p::Multiaddr;
use tokio::{sync::mpsc, time::timeout};

use super::{address, config::DEFAULT_LOBBY_PORT, error::DialAddressError};

/// Lookup interval of each name.
pub(super) const INTERVAL: Duration = Duration::from_secs(30);
/// Timeout of a DNS query.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
/// Number of times that a failed query is repeated.
const QUERY_RETRIES: usize = 1;
/// Timeout of the system's resolver, which asks its servers in turn.
const SYSTEM_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of addresses per name.
const MAX_ADDRESSES: usize = 64;

/// DNS name from the settings.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct DnsName {
    /// Name and optional port as configured.
    pub(super) text: Arc<str>,
    host: String,
    port: Option<u16>,
}

/// Result of a lookup.
#[derive(Debug)]
pub(super) struct DnsLookup {
    pub(super) name: Arc<str>,
    pub(super) result: Result<Vec<Multiaddr>, DnsError>,
}

/// Reason why a name resolves to no address.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum DnsError {
    /// Name does not exist or has no address.
    #[error("{0:?} is not known to DNS, or has no address")]
    Unknown(String),
    /// No DNS server answers.
    #[error("no DNS server answers")]
    Silent,
    /// System has no usable DNS server.
    #[error("this machine has no DNS server set up: {0}")]
    NoServer(String),
    /// Any other failure of DNS.
    #[error("DNS failed: {0}")]
    Failed(String),
}

impl DnsName {
    /// Parses `name` or `name:port`.
    pub(super) fn parse(text: &str) -> Result<Self, DialAddressError> {
        let trimmed = text.trim().trim_end_matches('.');
        let bad_name = || DialAddressError::BadName(text.trim().to_owned());
        let (host, port) = match trimmed.rsplit_once(':') {
            None => (trimmed, None),
            Some((host, port)) => {
                let port = port.parse().ok().filter(|port| *port != 0).ok_or_else(bad_name)?;
                (host, Some(port))
            }
        };

        let is_name = host.len() <= 253 && host.split('.').all(is_valid_label);
        if !is_name || host.parse::<IpAddr>().is_ok() {
            return Err(bad_name());
        }

        Ok(Self { text: trimmed.into(), host: host.to_owned(), port })
    }
}

/// Returns `true` if `label` may stand between two dots of a DNS name.
fn is_valid_label(label: &str) -> bool {
    (1..=63).contains(&label.len())
        && label
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_')
}

/// Target of an SRV record. Targets sort by priority, the best first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SrvTarget {
    priority: u16,
    host: String,
    port: u16,
}

/// Looks up `names` every [`INTERVAL`], until the receiver is closed.
pub(super) async fn run(
    names: Vec<DnsName>,
    servers: Vec<SocketAddr>,
    lookup_sender: mpsc::Sender<DnsLookup>,
) {
    let mut tick = tokio::time::interval(INTERVAL);
    loop {
        tokio::select! {
            _ = tick.tick() => {}
            () = lookup_sender.closed() => return,
        }

        let lookups = names.iter().map(|name| resolve(name, &servers));
        let results = futures::future::join_all(lookups).await;
        for (name, result) in names.iter().zip(results) {
            let name = Arc::clone(&name.text);
            if lookup_sender.send(DnsLookup { name, result }).await.is_err() {
                return;
            }
        }
    }
}

/// Returns the addresses of the nodes that `name` stands for.
async fn resolve(name: &DnsName, servers: &[SocketAddr]) -> Result<Vec<Multiaddr>, DnsError> {
    if let Some(port) = name.port {
        return lookup_addresses(&name.host, port, servers).await;
    }

    let services = match build_resolver(servers) {
        Ok(resolver) => lookup_services(&resolver, &name.host).await,
        Err(error) => Err(error),
    };
    let srv_error = match services {
        Ok(targets) if !targets.is_empty() => return resolve_targets(&targets, servers).await,
        Ok(_) => None,
        Err(error) => Some(error),
    };

    // The name itself is tried even after an error, because the system may resolve names that DNS
    // does not know, for example from its hosts file.
    let addresses = lookup_addresses(&name.host, DEFAULT_LOBBY_PORT, servers).await;
    addresses.map_err(|error| srv_error.unwrap_or(error))
}

/// Returns the addresses of all `targets`. Fails only if none of them resolves.
async fn resolve_targets(
    targets: &[SrvTarget],
    servers: &[SocketAddr],
) -> Result<Vec<Multiaddr>, DnsError> {
    let mut addresses = Vec::new();
    let mut last_error = None;
    for target in targets {
        match lookup_addresses(&target.host, target.port, servers).await {
            Ok(found) => addresses.extend(found),
            Err(error) => last_error = Some(error),
        }
    }
    addresses.truncate(MAX_ADDRESSES);

    match last_error {
        Some(error) if addresses.is_empty() => Err(error),
        _ => Ok(addresses),
    }
}

/// Creates a resolver for `servers`, or for the servers of the system if `servers` is empty.
///
/// The configuration of the system is read at each call, because it changes when a laptop joins
/// another network.
fn build_resolver(servers: &[SocketAddr]) -> Result<TokioResolver, DnsError> {
    let mut builder = if servers.is_empty() {
        TokioResolver::builder_tokio().map_err(|error| DnsError::NoServer(error.to_string()))?
    } else {
        let config = ResolverConfig::from_name_servers(servers.iter().map(name_server).collect());
        TokioResolver::builder_with_config(config, TokioRuntimeProvider::default())
    };

    let options: &mut ResolverOpts = builder.options_mut();
    options.timeout = QUERY_TIMEOUT;
    options.attempts = QUERY_RETRIES;
    options.cache_size = 0;

    builder.build().map_err(|error| DnsError::NoServer(error.to_string()))
}

/// Describes a DNS server that is asked over UDP and TCP.
fn name_server(server: &SocketAddr) -> NameServerConfig {
    let mut connections = [ConnectionConfig::udp(), ConnectionConfig::tcp()];
    for connection in &mut connections {
        connection.port = server.port();
    }

    let trust_negative_responses = true;
    NameServerConfig::new(server.ip(), trust_negative_responses, connections.into())
}

/// Returns the targets of the SRV records, best priority first; empty without such records.
async fn lookup_services(resolver: &TokioResolver, host: &str) -> Result<Vec<SrvTarget>, DnsError> {
    let lookup = match resolver.srv_lookup(format!("_covey._tcp.{host}.")).await {
        Ok(lookup) => lookup,
        Err(error) if error.is_no_records_found() => return Ok(Vec::new()),
        Err(error) => return Err(to_dns_error(&error)),
    };

    let mut services = Vec::new();
    for record in lookup.answers() {
        if let RData::SRV(srv) = &record.data {
            services.push(SrvTarget {
                priority: srv.priority,
                host: srv.target.to_utf8(),
                port: srv.port,
            });
        }
    }
    services.sort();
    services.truncate(MAX_ADDRESSES);

    // A root target means that the service does not exist (RFC 2782, "Target").
    services.retain(|target| target.host != "." && target.port != 0);
    Ok(services)
}

/// Looks up the IP addresses of `host`, with the system's resolver if `servers` is empty.
async fn lookup_addresses(
    host: &str,
    port: u16,
    servers: &[SocketAddr],
) -> Result<Vec<Multiaddr>, DnsError> {
    let host = host.trim_end_matches('.');
    let unknown_name = || DnsError::Unknown(host.to_owned());
    let ips: Vec<IpAddr> = if servers.is_empty() {
        match timeout(SYSTEM_TIMEOUT, tokio::net::lookup_host((host, port))).await {
            Ok(Ok(sockets)) => sockets.map(|socket| socket.ip()).collect(),
            // The system's resolver reports no usable cause.
            Ok(Err(_)) => return Err(unknown_name()),
            Err(_) => return Err(DnsError::Silent),
        }
    } else {
        let lookup = build_resolver(servers)?.lookup_ip(format!("{host}.")).await;
        match lookup {
            Ok(records) => records.iter().collect(),
            Err(error) if error.is_no_records_found() => return Err(unknown_name()),
            Err(error) => return Err(to_dns_error(&error)),
        }
    };

    let mut multiaddrs: Vec<_> = ips.into_iter().map(|ip| address::tcp(ip, port)).collect();
    multiaddrs.sort();
    multiaddrs.dedup();
    multiaddrs.truncate(MAX_ADDRESSES);

    if multiaddrs.is_empty() {
        Err(unknown_name())
    } else {
        Ok(multiaddrs)
    }
}

fn to_dns_error(error: &NetError) -> DnsError {
    match error {
        NetError::Timeout | NetError::NoConnections | NetError::Io(_) => DnsError::Silent,
        other => DnsError::Failed(other.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_may_have_a_port_but_must_not_be_an_ip_address() {
        let parse = |text| DnsName::parse(text).map(|name| (name.host, name.port));

        assert_eq!(parse("nodes.lan"), Ok(("nodes.lan".to_owned(), None)));
        assert_eq!(parse(" nodes.lan.:4100 ").ok(), None);
        assert_eq!(parse("nodes.lan:4100"), Ok(("nodes.lan".to_owned(), Some(4_100))));
        for text in ["", "10.0.0.1", "a b", "nodes.lan:0", "nodes.lan:x", "a..b", "::1"] {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
