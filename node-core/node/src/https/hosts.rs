//! Host names in the certificates that admins issue.
//!
//! A member's certificate names its own panel, such as `covey-0123456789abcdef.local`, and the
//! agents that are open to the local network. The names of panels are reserved, so that no member
//! can obtain a certificate for another member's panel by giving its name to an agent (invariant T3
//! in `https`).

use std::collections::BTreeSet;

use covey_node_logic::Node;
use covey_types::{
    NodeId,
    agent::{Port, PortReach},
    certificate::Role,
    ids::hex,
};

/// Domains that the internet does not resolve: RFC 6762, RFC 8375, and the reservation by ICANN in
/// 2024. Every authority covers them, and the panel has a name in each.
pub(super) const PRIVATE_DOMAINS: [&str; 3] = ["local", "home.arpa", "internal"];
/// Start of the first label of a panel's name.
const PANEL_PREFIX: &str = "covey-";
/// Number of bytes of the node id in a panel's name. With fewer, an attacker could generate node
/// keys until one has the same panel name as another member.
const PANEL_ID_LEN: usize = 8;
/// Maximum number of names of agents in a certificate. At 253 bytes each, the certificate stays
/// below the 64 KiB that clients accept.
const MAX_AGENT_HOSTS: usize = 200;

/// Returns the first DNS label of a member's panel, such as `covey-0123456789abcdef`.
pub(super) fn panel_label(node: NodeId) -> String {
    let id_start = node.0.get(..PANEL_ID_LEN).unwrap_or_default();
    format!("{PANEL_PREFIX}{}", hex(id_start))
}

/// Returns the name of a member's panel in multicast DNS.
pub(crate) fn panel_host(node: NodeId) -> String {
    format!("{}.local", panel_label(node))
}

/// Returns `true` if `host` is a name of the panel of `node`.
pub(crate) fn is_panel_of(node: NodeId, host: &str) -> bool {
    let Some((label, domain)) = host.split_once('.') else {
        return false;
    };

    label.starts_with(PANEL_PREFIX)
        && label == panel_label(node)
        && PRIVATE_DOMAINS.contains(&domain)
}

/// Returns `true` if `host`, in lower case, is a name of some member's panel, or a wildcard that
/// covers such names.
pub(super) fn is_reserved(host: &str) -> bool {
    let Some((label, domain)) = host.split_once('.') else {
        return false;
    };

    (label == "*" || is_panel_label(label)) && PRIVATE_DOMAINS.contains(&domain)
}

/// Whether `label` could be the `panel_label` of some node.
fn is_panel_label(label: &str) -> bool {
    let Some(id) = label.strip_prefix(PANEL_PREFIX) else {
        return false;
    };

    id.len() == 2 * PANEL_ID_LEN && id.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Returns `true` for a name in lower case that a certificate may contain (RFC 1123, section 2.1).
pub(super) fn is_dns_name(name: &str) -> bool {
    name.len() <= 253 && name.split('.').all(is_dns_label)
}

fn is_dns_label(label: &str) -> bool {
    (1..=63).contains(&label.len())
        && label
            .chars()
            .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
        && !label.starts_with('-')
        && !label.ends_with('-')
}

/// Returns the host names of the agents that are open to the local network.
pub(super) fn agent_hosts(node: &Node) -> BTreeSet<String> {
    let mut hosts = BTreeSet::new();
    for spec in node.specs() {
        if let Some(port) = Port::first_http(&spec.ports)
            && port.reach == PortReach::Lan
        {
            hosts.insert(format!("{}.local", spec.name));
            hosts.extend(port.hosts.iter().cloned());
        }
    }

    // Every worker gets these names in its certificate, so none may stand for the shared panel.
    hosts.retain(|host| !node.covers_domain_panel(host));
    hosts
}

/// Returns the names that `member` gets in its certificate, according to the state of `node`.
pub(super) fn hosts_of(node: &Node, member: NodeId, domains: &[String]) -> BTreeSet<String> {
    let serves_agents = node
        .members()
        .any(|(id, role, _)| id == member && role >= Role::Worker);
    let served_hosts = if serves_agents {
        agent_hosts(node)
    } else {
        BTreeSet::new()
    };
    select(member, served_hosts, domains)
}

/// Returns the names for `member`'s certificate: its panel's names, plus the `agent_hosts` that an
/// authority for `domains` may sign. One name outside `domains` would void the whole certificate.
fn select(member: NodeId, agent_hosts: BTreeSet<String>, domains: &[String]) -> BTreeSet<String> {
    let label = panel_label(member);
    let panel_hosts = PRIVATE_DOMAINS.map(|domain| format!("{label}.{domain}"));

    agent_hosts
        .into_iter()
        .filter(|host| may_sign(host, domains))
        .take(MAX_AGENT_HOSTS)
        .chain(panel_hosts)
        .collect()
}

/// Whether an authority for `domains` may sign the host name of an agent, which may be a wildcard.
fn may_sign(host: &str, domains: &[String]) -> bool {
    let name = host.trim_prefix("*.");
    is_dns_name(name) && !is_reserved(host) && domains.iter().any(|domain| is_within(name, domain))
}

/// Whether `name` is `domain` itself, or one of its subdomains.
fn is_within(name: &str, domain: &str) -> bool {
    name.strip_suffix(domain)
        .is_some_and(|labels| labels.is_empty() || labels.ends_with('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agent_gets_no_name_of_a_panel_and_none_beyond_the_domains() {
        let [member, victim] = [1, 2].map(|byte| NodeId([byte; 32]));
        let domains = ["local", "home.arpa", "example.org"].map(str::to_owned);
        let signed = ["photos.local", "example.org", "*.example.org", "*.shop.home.arpa"];
        let victim_host = panel_host(victim);
        let refused =
            [victim_host.as_str(), "*.home.arpa", "bank.com", "myexample.org", "lab/db.local"];

        let asked = signed.iter().chain(&refused).map(|host| (*host).to_owned()).collect();
        let hosts = select(member, asked, &domains);

        assert!(signed.iter().all(|host| hosts.contains(*host)), "{hosts:?}");
        assert!(!refused.iter().any(|host| hosts.contains(*host)), "{hosts:?}");
        assert!(hosts.contains("covey-0101010101010101.local"), "{hosts:?}");
    }
}
