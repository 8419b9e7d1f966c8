//! Lookups at the authoritative name servers of a domain, which no cache or router distorts.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    time::Duration,
};

use covey_types::domain::DomainSettings;
use hickory_resolver::{
    TokioResolver,
    config::{NameServerConfig, ResolverConfig},
    net::{DnsError, NetError, runtime::TokioRuntimeProvider},
    proto::{
        op::ResponseCode,
        rr::{Record, RecordType},
    },
};
use tokio::time::{sleep, timeout};

use crate::provider::{DUCK_DNS, DUCK_DNS_ZONE, TxtRecord, own_server};

const DNS_PORT: u16 = 53;
/// Quad9 and Cloudflare. They are asked before the system's resolver, because a DNS server in a
/// home often overrides the very domain whose public zone is needed.
const PUBLIC_RESOLVERS: [Ipv4Addr; 2] = [Ipv4Addr::new(9, 9, 9, 9), Ipv4Addr::new(1, 1, 1, 1)];
const MAX_NAME_SERVERS: usize = 6;
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout of [`look_up_wildcard`], for which a person waits.
const CHECK_TIMEOUT: Duration = Duration::from_secs(8);
const POLL_INTERVAL: Duration = Duration::from_secs(3);
/// Failed queries in a row after which a provider's server is no longer waited for.
const MAX_POLL_FAILURES: u32 = 3;
/// Longest wait for a new record. Some providers publish their zones every quarter of an hour.
const PROPAGATION_TIMEOUT: Duration = Duration::from_mins(20);
/// Wait for the other sites of a provider's anycast addresses, which the authority may reach.
const ANYCAST_DELAY: Duration = Duration::from_secs(20);
/// Wait for a new record in a network that blocks queries to name servers.
const BLIND_DELAY: Duration = Duration::from_mins(2);

/// IPv4 addresses of a name under the domain; `None` where no server answered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WildcardAnswers {
    /// Answer of the domain's own name servers.
    pub authoritative: Option<BTreeSet<IpAddr>>,
    /// Answer of this computer's resolver, which is usually the router.
    pub local: Option<BTreeSet<IpAddr>>,
}

/// Looks up `LABEL.DOMAIN`. With a `label` that was never used, only the wildcard record answers.
pub async fn look_up_wildcard(settings: &DomainSettings, label: &str) -> WildcardAnswers {
    let name = format!("{label}.{}", settings.name);

    let authoritative = Box::pin(async {
        let zone = Box::pin(Zone::find(settings, settings.name.as_str())).await?;
        let records = query(&zone.servers, &name, RecordType::A).await.ok()?;
        Some(addresses(&records))
    });
    let local = Box::pin(async { local_answer(query(&[], &name, RecordType::A).await) });

    let (authoritative, local) =
        tokio::join!(timeout(CHECK_TIMEOUT, authoritative), timeout(CHECK_TIMEOUT, local));
    WildcardAnswers { authoritative: authoritative.ok().flatten(), local: local.ok().flatten() }
}

/// Returns the addresses that a resolver gives its clients; `None` if it could not look them up.
fn local_answer(result: Result<Vec<Record>, NetError>) -> Option<BTreeSet<IpAddr>> {
    match result {
        Ok(records) => Some(addresses(&records)),
        // Some filters refuse the query. In contrast, SERVFAIL means that the resolver got no usable
        // answer itself, as after a restart of the router (RFC 1035, section 4.1.1).
        Err(NetError::Dns(DnsError::ResponseCode(ResponseCode::Refused))) => Some(BTreeSet::new()),
        Err(_) => None,
    }
}

/// DNS zone that contains a name.
pub(crate) struct Zone {
    pub(crate) name: String,
    /// Authoritative servers; at least one.
    servers: Vec<SocketAddr>,
    is_self_hosted: bool,
}

impl Zone {
    /// Finds the zone of `name`, which may be that of a parent domain.
    pub(crate) async fn find(settings: &DomainSettings, name: &str) -> Option<Self> {
        if let Some(server) = own_server(settings) {
            let name = find_apex(&[server], name).await?;
            let mut servers = name_servers(&[server], &name).await;
            if !servers.contains(&server) {
                servers.push(server);
            }
            return Some(Self { name, servers, is_self_hosted: true });
        }

        let name = if settings.provider == DUCK_DNS {
            DUCK_DNS_ZONE
        } else {
            name
        };
        let public = PUBLIC_RESOLVERS.map(|ip| SocketAddr::from((ip, DNS_PORT)));
        match Self::find_hosted(&public, name).await {
            Some(zone) => Some(zone),
            None => Self::find_hosted(&[], name).await,
        }
    }

    async fn find_hosted(resolvers: &[SocketAddr], name: &str) -> Option<Self> {
        let name = find_apex(resolvers, name).await?;
        let servers = name_servers(resolvers, &name).await;
        (!servers.is_empty()).then_some(Self { name, servers, is_self_hosted: false })
    }

    /// Waits until every server that answers has `record`, or the time is up. The authority decides
    /// either way, because this computer may see other servers than it does.
    pub(crate) async fn await_record(&self, record: &TxtRecord<'_>) {
        let Ok(is_seen) = timeout(PROPAGATION_TIMEOUT, self.poll_servers(record)).await else {
            return;
        };

        if !is_seen {
            sleep(BLIND_DELAY).await;
        } else if !self.is_self_hosted {
            sleep(ANYCAST_DELAY).await;
        }
    }

    /// Polls each server until it has `record` or fails; returns `false` if all have failed.
    async fn poll_servers(&self, record: &TxtRecord<'_>) -> bool {
        let max_failures = if self.is_self_hosted { 1 } else { MAX_POLL_FAILURES };

        let mut is_seen = false;
        for server in &self.servers {
            let mut failures = 0;
            while failures < max_failures {
                match Box::pin(has_record(*server, record)).await {
                    Some(true) => {
                        is_seen = true;
                        break;
                    }
                    Some(false) => {
                        failures = 0;
                        sleep(POLL_INTERVAL).await;
                    }
                    None => failures += 1,
                }
            }
        }
        is_seen
    }

    /// Returns the target of a CNAME record at `name`. One that stems from a wildcard does not
    /// count, because it ends as soon as the name has a record of its own (RFC 4592, section 2.2).
    pub(crate) async fn explicit_alias(&self, name: &str) -> Option<String> {
        let target = alias_of(&self.servers, name).await.ok()??;
        let sibling = format!("_unused{name}");
        let wildcard_target = alias_of(&self.servers, &sibling).await.ok()?;
        (wildcard_target.as_ref() != Some(&target)).then_some(target)
    }
}

/// Returns whether `server` has `record`; `None` if it does not answer.
async fn has_record(server: SocketAddr, record: &TxtRecord<'_>) -> Option<bool> {
    if let Ok(answers) = query(&[server], record.name, RecordType::TXT).await {
        return Some(answers.iter().any(|it| it.data.to_string().contains(record.value)));
    }

    // Until the record exists, a wildcard CNAME may lead to a zone that the server refuses.
    alias_of(&[server], record.name).await.ok()?.map(|_| false)
}

async fn alias_of(servers: &[SocketAddr], name: &str) -> Result<Option<String>, NetError> {
    let records = query(servers, name, RecordType::CNAME).await?;
    let target = records.first().map(|record| record.data.to_string());
    Ok(target.map(|target| target.trim_end_matches('.').to_ascii_lowercase()))
}

/// Returns the longest ending of `name` that has an SOA record, other than a top-level domain.
async fn find_apex(resolvers: &[SocketAddr], mut name: &str) -> Option<String> {
    loop {
        let (_, parent) = name.split_once('.')?;
        match query(resolvers, name, RecordType::SOA).await {
            // After a CNAME, the answer may hold the SOA record of another name.
            Ok(records) if has_owner(&records, name) => return Some(name.to_owned()),
            Ok(_) | Err(NetError::Dns(_)) => name = parent,
            Err(_) => return None,
        }
    }
}

fn has_owner(records: &[Record], name: &str) -> bool {
    records.iter().any(|record| {
        record
            .name
            .to_ascii()
            .trim_end_matches('.')
            .eq_ignore_ascii_case(name)
    })
}

/// Returns one address for each name server of `zone`.
async fn name_servers(resolvers: &[SocketAddr], zone: &str) -> Vec<SocketAddr> {
    let mut hosts = query(resolvers, zone, RecordType::NS).await.unwrap_or_default();
    hosts.truncate(MAX_NAME_SERVERS);

    let mut servers = Vec::new();
    for host in hosts {
        // A server without recursion does not know secondaries in other zones.
        let host = host.data.to_string();
        let records = match query(resolvers, &host, RecordType::A).await {
            Ok(records) if !records.is_empty() => records,
            _ => query(&[], &host, RecordType::A).await.unwrap_or_default(),
        };
        servers.extend(addresses(&records).first().map(|ip| SocketAddr::new(*ip, DNS_PORT)));
    }
    servers
}

fn addresses(records: &[Record]) -> BTreeSet<IpAddr> {
    records.iter().filter_map(|record| record.data.ip_addr()).collect()
}

/// Asks `servers`, or the system's servers if there are none. An unknown name has no records.
async fn query(
    servers: &[SocketAddr],
    name: &str,
    kind: RecordType,
) -> Result<Vec<Record>, NetError> {
    let resolver = build_resolver(servers)?;
    let absolute_name = format!("{}.", name.trim_end_matches('.'));

    let mut records = match Box::pin(resolver.lookup(absolute_name, kind)).await {
        Ok(lookup) => lookup.answers().to_vec(),
        Err(error) if error.is_no_records_found() => Vec::new(),
        Err(error) => return Err(error),
    };
    records.retain(|record| record.record_type() == kind);
    Ok(records)
}

fn build_resolver(servers: &[SocketAddr]) -> Result<TokioResolver, NetError> {
    let mut builder = if servers.is_empty() {
        TokioResolver::builder_tokio()?
    } else {
        let config = ResolverConfig::from_name_servers(servers.iter().map(name_server).collect());
        TokioResolver::builder_with_config(config, TokioRuntimeProvider::default())
    };

    let options = builder.options_mut();
    options.timeout = QUERY_TIMEOUT;
    options.attempts = 1;
    options.cache_size = 0;
    builder.build()
}

fn name_server(server: &SocketAddr) -> NameServerConfig {
    let mut config = NameServerConfig::udp_and_tcp(server.ip());
    for connection in &mut config.connections {
        connection.port = server.port();
    }
    config
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failing_resolver_is_not_taken_for_a_filter() {
        let answer = |code| local_answer(Err(DnsError::ResponseCode(code).into()));

        assert_eq!(answer(ResponseCode::ServFail), None);
        assert_eq!(answer(ResponseCode::Refused), Some(BTreeSet::new()));
    }
}
