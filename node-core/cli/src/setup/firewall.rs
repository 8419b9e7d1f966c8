//! Rules of the firewall ufw.
//!
//! Covey's rules carry a comment, by which a later run finds them. A rule without that comment
//! belongs to the admin, and is never changed.

use std::{collections::BTreeSet, net::Ipv4Addr};

use covey_node::control::{GetAddressStatus, ListAgents};
use covey_types::agent::PortReach;

use crate::{CliResult, client::Client, tool::run_tool};

const COMMENT: &str = "Covey";
/// Ports of Covey itself, which decides whom it answers at each of them.
pub(super) const OWN_PORTS: [&str; 3] = ["4700:4701/tcp", "4703:4704/tcp", "5353/udp"];

/// Rules to add and to delete, each in the words that follow `ufw allow`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Changes {
    added: Vec<String>,
    deleted: Vec<String>,
}

pub(super) fn is_active() -> bool {
    run_tool("ufw", &["status"]).is_ok_and(|status| status.starts_with("Status: active"))
}

impl Changes {
    /// Returns the changes that open Covey's ports, and those of the services that `client` knows.
    pub(super) async fn to_open(client: Option<&Client>) -> CliResult<Self> {
        let mut wanted = Vec::from(OWN_PORTS.map(str::to_owned));
        let service_rules = match client {
            Some(client) => service_rules(client).await?,
            None => None,
        };
        let knows_services = service_rules.is_some();
        wanted.extend(service_rules.unwrap_or_default());

        let mut changes = Self::between(&run_tool("ufw", &["show", "added"])?, &wanted);
        if !knows_services {
            changes.deleted.clear();
        }
        Ok(changes)
    }

    /// Returns the changes that delete all of Covey's rules, also while ufw is off.
    pub(super) fn to_close() -> Self {
        Self::between(&run_tool("ufw", &["show", "added"]).unwrap_or_default(), &[])
    }

    /// Compares the output of `ufw show added` with the `wanted` rules.
    fn between(listing: &str, wanted: &[String]) -> Self {
        let mut added = wanted.to_vec();
        let mut deleted = Vec::new();

        for line in listing.lines().filter_map(|line| line.strip_prefix("ufw ")) {
            let (line, comment) = line.split_once(" comment ").unwrap_or((line, ""));
            let Some((action, rule)) = line.split_once(' ') else {
                continue;
            };

            // ufw would replace an admin's rule for the same ports, even one that denies them.
            added.retain(|other| other != rule);
            let is_own = action == "allow" && comment.trim_matches('\'') == COMMENT;
            if is_own && !wanted.iter().any(|other| other == rule) {
                deleted.push(rule.to_owned());
            }
        }

        Self { added, deleted }
    }

    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the commands, one on each line.
    pub(super) fn describe(&self) -> String {
        let added = self.added.iter().map(|rule| format!("  ufw allow {rule}"));
        let deleted = self.deleted.iter().map(|rule| format!("  ufw delete allow {rule}"));
        added.chain(deleted).collect::<Vec<_>>().join("\n")
    }

    pub(super) fn apply(&self) -> CliResult<()> {
        for rule in &self.added {
            let words: Vec<&str> = rule.split(' ').collect();
            run_tool("ufw", &[&["allow"], &*words, &["comment", COMMENT]].concat())?;
        }
        for rule in &self.deleted {
            let words: Vec<&str> = rule.split(' ').collect();
            run_tool("ufw", &[&["delete", "allow"], &*words].concat())?;
        }
        Ok(())
    }
}

/// Returns the rules for the ports at which Covey forwards to another computer; `None` if the node
/// is not in a home network. The ports that Docker opens bypass ufw.
async fn service_rules(client: &Client) -> CliResult<Option<Vec<String>>> {
    let status = client.request(&GetAddressStatus {}).await?;
    let subnets: Vec<String> = status
        .networks
        .iter()
        .filter_map(|network| private_subnet(&network.subnet))
        .collect();
    if subnets.is_empty() {
        return Ok(None);
    }

    let agents = client.request(&ListAgents {}).await?;
    let numbers: BTreeSet<u16> = agents
        .iter()
        .flat_map(|agent| &agent.ports)
        .filter(|port| port.reach == PortReach::Lan)
        .filter_map(|port| port.published_number().or_else(|| port.tcp_number()))
        .filter(|number| *number >= FIRST_UNPRIVILEGED_PORT)
        .collect();

    let mut rules = Vec::new();
    for subnet in &subnets {
        let rule = |number| format!("from {subnet} to any port {number} proto tcp");
        rules.extend(numbers.iter().map(rule));
    }

    // Covey opens these only at the floating IP, where visitors from the internet arrive too.
    let cluster_address = status.addresses.iter().find(|address| address.stack.is_none());
    if let (Some(address), Some(_)) = (cluster_address, &status.domain)
        && address.ip.is_private()
    {
        rules.push(format!("to {} port 80,443 proto tcp", address.ip));
    }
    Ok(Some(rules))
}

/// A node cannot listen at lower ports, so a rule for one could only expose another program.
const FIRST_UNPRIVILEGED_PORT: u16 = 1024;

/// Returns `text` in ufw's spelling if it is a subnet with only private addresses (RFC 1918).
fn private_subnet(text: &str) -> Option<String> {
    let (ip, prefix) = text.split_once('/')?;
    let (ip, prefix): (Ipv4Addr, u32) = (ip.parse().ok()?, prefix.parse().ok()?);

    let host_mask = u32::MAX.checked_shr(prefix).filter(|mask| *mask > 0)?;
    let first = Ipv4Addr::from_bits(ip.to_bits() & !host_mask);
    let last = Ipv4Addr::from_bits(ip.to_bits() | host_mask);
    (first.is_private() && last.is_private()).then(|| format!("{first}/{prefix}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LISTING: &str = "\
Added user rules (see 'ufw status' for running firewall):
ufw allow 22/tcp
ufw allow 4700:4701/tcp
ufw deny 4703:4704/tcp comment 'Covey'
ufw allow from 10.0.0.0/24 to any port 8080 proto tcp comment 'Covey'
ufw allow 9000/tcp comment 'Covey, by hand'";

    #[test]
    fn rules_of_the_admin_are_neither_replaced_nor_deleted() {
        let changes = Changes::between(LISTING, &OWN_PORTS.map(str::to_owned));

        assert_eq!(changes.added, ["5353/udp"]);
        assert_eq!(changes.deleted, ["from 10.0.0.0/24 to any port 8080 proto tcp"]);
    }

    #[test]
    fn node_cannot_open_ports_to_more_than_a_private_network() {
        assert_eq!(private_subnet("192.168.1.7/24").as_deref(), Some("192.168.1.0/24"));
        for text in ["192.168.1.0/0", "10.0.0.0/7", "8.8.8.0/24", "any", "10.0.0.0/8 to any"] {
            assert_eq!(private_subnet(text), None, "{text}");
        }
    }
}
