//! Discovery by DNS: periodic lookups of names that stand for nodes.
//!
//! A name without a port resolves to the targets of its SRV records `_covey._tcp.NAME` (RFC 2782)
//! if present, and to its own addresses otherwise. An address that a name no longer lists is not
//! dialled any more; nodes found there stay known.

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
/// Timeout of a DNS query, and number of retries.
const QUESTION: (Duration, usize) = (Duration::from_secs(2), 1);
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
        let bad = || DialAddressError::BadName(text.trim().to_owned());
        let (host, port) = match trimmed.rsplit_once(':') {
            None => (trimmed, None),
            Some((host, port)) => {
                let port = port.parse().ok().filter(|port| *port != 0).ok_or_else(bad)?;
                (host, Some(port))
            }
        };
        let plain = |label: &str| {
            let fits = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
            (1..=63).contains(&label.len()) && label.chars().all(fits)
        };
        let is_name = host.len() <= 253 && host.split('.').all(plain);
        if !is_name || host.parse::<IpAddr>().is_ok() {
            return Err(bad());
        }
        Ok(Self { text: trimmed.into(), host: host.to_owned(), port })
    }
}

/// Looks up `names` every [`INTERVAL`], until the receiver is closed.
pub(super) async fn run(
    names: Vec<DnsName>,
    servers: Vec<SocketAddr>,
    looked: mpsc::Sender<DnsLookup>,
) {
    let mut tick = tokio::time::interval(INTERVAL);
    loop {
        tokio::select! {
            _ = tick.tick() => {}
            () = looked.closed() => return,
        }
        let lookups = names.iter().map(|name| resolve(name, &servers));
        let results = futures::future::join_all(lookups).await;
        for (name, result) in names.iter().zip(results) {
            let name = Arc::clone(&name.text);
            if looked.send(DnsLookup { name, result }).await.is_err() {
                return;
            }
        }
    }
}

async fn resolve(name: &DnsName, servers: &[SocketAddr]) -> Result<Vec<Multiaddr>, DnsError> {
    if let Some(port) = name.port {
        return addresses(&name.host, port, servers).await;
    }
    let resolver = resolver(servers);
    let services = match &resolver {
        Ok(resolver) => services(resolver, &name.host).await,
        Err(error) => Err(error.clone()),
    };
    match services {
        Ok(services) if !services.is_empty() => {
            let mut found = Vec::new();
            let mut failure = None;
            for (host, port) in services {
                match addresses(&host, port, servers).await {
                    Ok(more) => found.extend(more),
                    Err(error) => failure = Some(error),
                }
            }
            found.truncate(MAX_ADDRESSES);
            match failure {
                Some(failure) if found.is_empty() => Err(failure),
                Some(_) | None => Ok(found),
            }
        }
        // The system may resolve names that DNS does not know, for example from its hosts file.
        Ok(_) => addresses(&name.host, DEFAULT_LOBBY_PORT, servers).await,
        Err(error) => match addresses(&name.host, DEFAULT_LOBBY_PORT, servers).await {
            Ok(found) => Ok(found),
            Err(_) => Err(error),
        },
    }
}

/// Creates a resolver for `servers`, or for the system's, read at each call: a laptop changes them.
fn resolver(servers: &[SocketAddr]) -> Result<TokioResolver, DnsError> {
    let set_up = |error: NetError| DnsError::NoServer(error.to_string());
    let mut builder = if servers.is_empty() {
        TokioResolver::builder_tokio().map_err(set_up)?
    } else {
        let servers = servers.iter().map(|at| {
            let connections = [ConnectionConfig::udp(), ConnectionConfig::tcp()];
            let to_port = |mut connection: ConnectionConfig| {
                connection.port = at.port();
                connection
            };
            NameServerConfig::new(at.ip(), true, connections.map(to_port).into())
        });
        let config = ResolverConfig::from_name_servers(servers.collect());
        TokioResolver::builder_with_config(config, TokioRuntimeProvider::default())
    };
    let options: &mut ResolverOpts = builder.options_mut();
    (options.timeout, options.attempts) = QUESTION;
    options.cache_size = 0;
    builder.build().map_err(set_up)
}

/// Returns the targets of the SRV records, best priority first; empty without such records.
async fn services(resolver: &TokioResolver, host: &str) -> Result<Vec<(String, u16)>, DnsError> {
    let lookup = match resolver.srv_lookup(format!("_covey._tcp.{host}.")).await {
        Ok(lookup) => lookup,
        Err(error) if error.is_no_records_found() => return Ok(Vec::new()),
        Err(error) => return Err(cause(&error)),
    };
    let mut services = Vec::new();
    for record in lookup.answers() {
        if let RData::SRV(srv) = &record.data {
            services.push((srv.priority, srv.target.to_utf8(), srv.port));
        }
    }
    services.sort();
    services.truncate(MAX_ADDRESSES);
    // A root target means that the service does not exist (RFC 2782, "Target").
    let real =
        |(_, host, port): (u16, String, u16)| (host != "." && port != 0).then_some((host, port));
    Ok(services.into_iter().filter_map(real).collect())
}

async fn addresses(
    host: &str,
    port: u16,
    servers: &[SocketAddr],
) -> Result<Vec<Multiaddr>, DnsError> {
    let host = host.trim_end_matches('.');
    let unknown = || DnsError::Unknown(host.to_owned());
    let ips: Vec<IpAddr> = if servers.is_empty() {
        let lookup = timeout(SYSTEM_TIMEOUT, tokio::net::lookup_host((host, port))).await;
        let found = lookup.map_err(|_| DnsError::Silent)?.map_err(|_| unknown())?;
        found.map(|at| at.ip()).collect()
    } else {
        let lookup = resolver(servers)?.lookup_ip(format!("{host}.")).await;
        let found = lookup.map_err(|error| match error.is_no_records_found() {
            true => unknown(),
            false => cause(&error),
        })?;
        found.iter().collect()
    };
    let mut found: Vec<_> = ips.into_iter().map(|ip| address::tcp(ip, port)).collect();
    found.sort();
    found.dedup();
    found.truncate(MAX_ADDRESSES);
    if found.is_empty() { Err(unknown()) } else { Ok(found) }
}

#[expect(clippy::wildcard_enum_match_arm, reason = "the resolver knows dozens of errors")]
fn cause(error: &NetError) -> DnsError {
    match error {
        NetError::Timeout | NetError::NoConnections => DnsError::Silent,
        NetError::Io(_) => DnsError::Silent,
        other => DnsError::Failed(other.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_may_have_a_port_and_is_no_address() {
        let parse = |text| DnsName::parse(text).map(|name| (name.host, name.port));

        assert_eq!(parse("nodes.lan"), Ok(("nodes.lan".to_owned(), None)));
        assert_eq!(parse(" nodes.lan.:4100 ").ok(), None);
        assert_eq!(parse("nodes.lan:4100"), Ok(("nodes.lan".to_owned(), Some(4_100))));
        for text in ["", "10.0.0.1", "a b", "nodes.lan:0", "nodes.lan:x", "a..b", "::1"] {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
