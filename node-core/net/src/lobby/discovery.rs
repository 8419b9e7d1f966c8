//! Discovery settings, and the schedule on which discovered nodes are reported.
//!
//! Apart from listening to multicast, a node looks for others at configured addresses and DNS
//! names, in its address book, and on its own machine. Every node that it finds is reported
//! periodically to the *driver*, the node's event loop, for as long as it can still be found.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use covey_node_logic::{
    Input,
    message::{DiscoveredNode, DiscoveryMethod},
};
use covey_types::NodeId;
use libp2p::PeerId;

use super::{
    Lobby,
    targets::{SearchLocation, Targets},
};
use crate::{
    address::TypedAddress,
    config::NetConfig,
    diagnostics::SourceKind,
    dns::DnsName,
    error::DialAddressError,
    limits::{FOUND_INTERVAL, MAX_KNOWN_NODES},
    peer_id::node_of,
};

/// Time for which a node with an unsupported version is remembered.
const UNSUPPORTED_PEER_TTL: Duration = Duration::from_secs(600);
/// Maximum number of remembered nodes with an unsupported version.
const MAX_UNSUPPORTED_PEERS: usize = 256;
/// If a request to a node fails although the node announces itself, we report the node again this
/// soon, so that the driver retries. With the request timeout, the retry ends within ten seconds.
const UNREACHED_INTERVAL: Duration = Duration::from_secs(3);

/// Schedule of discovery reports to the driver, and nodes with an unsupported version.
#[derive(Debug, Default)]
pub(super) struct Discovery {
    /// Time of the next report of each node.
    next_reports: BTreeMap<NodeId, Instant>,
    /// Nodes with an unsupported version, and the time of contact.
    unsupported_peers: BTreeMap<NodeId, Instant>,
}

/// Parsed discovery settings: where to look for other nodes.
#[derive(Debug, Default)]
pub(crate) struct Search {
    /// Configured addresses, and members from the address book. Emptied by `take_targets`.
    locations: Vec<SearchLocation>,
    /// DNS names to look up.
    pub(crate) names: Vec<DnsName>,
    pub(super) invalid_settings: Vec<InvalidSetting>,
    /// Set if multicast discovery is on.
    pub(super) mdns: bool,
    /// Folder through which the nodes on this machine find each other, if enabled.
    pub(super) same_machine: Option<String>,
    /// Error of the latest attempt to read that folder.
    pub(super) same_machine_error: Option<String>,
}

/// Configured address or DNS name that cannot be parsed; kept for the diagnosis.
#[derive(Debug)]
pub(super) struct InvalidSetting {
    pub(super) kind: SourceKind,
    pub(super) text: String,
    pub(super) error: DialAddressError,
}

impl Search {
    /// Creates the search from a configuration.
    pub(crate) fn new(config: &NetConfig, own_id: NodeId) -> Self {
        let folder = config
            .same_machine
            .as_ref()
            .map(|folder| folder.display().to_string());
        let mut search = Self { same_machine: folder, mdns: config.mdns, ..Self::default() };

        for text in &config.static_addresses {
            match TypedAddress::parse(text) {
                Ok(typed) => {
                    search
                        .locations
                        .push(SearchLocation::Address { text: text.as_str().into(), typed });
                }
                Err(error) => search.record_invalid_setting(SourceKind::Address, text, error),
            }
        }

        for text in &config.dns_names {
            match DnsName::parse(text) {
                Ok(name) => search.names.push(name),
                Err(error) => search.record_invalid_setting(SourceKind::Dns, text, error),
            }
        }

        let known_nodes = config
            .address_book
            .iter()
            .map(|peer| peer.node)
            .filter(|node| *node != own_id);
        search.locations.extend(known_nodes.map(SearchLocation::Book));
        search
    }

    /// Records an invalid setting; the node starts nevertheless.
    fn record_invalid_setting(&mut self, kind: SourceKind, text: &str, error: DialAddressError) {
        tracing::warn!(%error, "ignoring an invalid discovery setting");
        self.invalid_settings
            .push(InvalidSetting { kind, text: text.to_owned(), error });
    }

    /// Moves `locations` into a new dial schedule, in which all of them are due at once.
    pub(super) fn take_targets(&mut self, now: Instant) -> Targets {
        let mut targets = Targets::default();
        // No name has been looked up yet. Its addresses become targets after the first lookup.
        targets.names = self.names.iter().map(|name| (Arc::clone(&name.text), None)).collect();
        for location in std::mem::take(&mut self.locations) {
            targets.add(location, now);
        }

        targets
    }
}

impl Discovery {
    /// Records a peer with an unsupported version.
    pub(super) fn record_unsupported_peer(&mut self, peer: PeerId) {
        let now = Instant::now();
        self.unsupported_peers
            .retain(|_, at| now.saturating_duration_since(*at) < UNSUPPORTED_PEER_TTL);

        if self.unsupported_peers.len() < MAX_UNSUPPORTED_PEERS
            && let Some(node) = node_of(&peer)
        {
            self.unsupported_peers.insert(node, now);
        }
    }

    /// Returns the nodes that recently used an unsupported version.
    pub(super) fn other_versions(&self) -> Vec<NodeId> {
        self.unsupported_peers
            .iter()
            .filter(|(_, at)| at.elapsed() < UNSUPPORTED_PEER_TTL)
            .map(|(node, _)| *node)
            .collect()
    }

    /// Returns `true` if a node seen by multicast is due to be reported, and records the report.
    fn try_record_report(&mut self, node: NodeId, now: Instant) -> bool {
        // A node without an entry is due, so entries whose time has come are simply dropped.
        self.next_reports.retain(|_, at| now < *at);
        if self.next_reports.contains_key(&node) || self.next_reports.len() >= MAX_KNOWN_NODES {
            return false;
        }

        self.next_reports.insert(node, now + FOUND_INTERVAL);
        true
    }

    /// Schedules an early next report of a node after a failed request, because the address of that
    /// node or of this one may have changed a moment ago.
    pub(super) fn report_soon(&mut self, node: NodeId, now: Instant) {
        if let Some(at) = self.next_reports.get_mut(&node) {
            *at = (*at).min(now + UNREACHED_INTERVAL);
        }
    }
}

impl Lobby {
    /// Reports the nodes seen by multicast, at most once per [`FOUND_INTERVAL`].
    pub(super) fn report_nearby(&mut self) {
        let now = Instant::now();
        for node in self.beacons.recently_heard() {
            if self.discovery.try_record_report(node, now) {
                self.report_found(node, DiscoveryMethod::Mdns);
            }
        }
    }

    /// Reports a node to the driver. The report is dropped if the driver is busy, because another
    /// one follows.
    pub(super) fn report_found(&mut self, node: NodeId, by: DiscoveryMethod) {
        tracing::debug!(peer = ?node, ?by, "discovered a node in the lobby");
        self.outbox.offer(Input::Found(DiscoveredNode { node, by }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_that_was_not_reached_is_reported_again_sooner() {
        let node = NodeId([1; 32]);
        let now = Instant::now();
        let mut discovery = Discovery::default();
        assert!(
            discovery.try_record_report(node, now)
                && !discovery.try_record_report(node, now + UNREACHED_INTERVAL)
        );

        discovery.report_soon(node, now);

        assert!(discovery.try_record_report(node, now + UNREACHED_INTERVAL));
        assert!(!discovery.try_record_report(node, now + FOUND_INTERVAL));
        assert!(discovery.try_record_report(node, now + UNREACHED_INTERVAL + FOUND_INTERVAL));
    }
}
