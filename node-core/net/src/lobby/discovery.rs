//! Configured places to search for nodes, and the rate of discovery reports to the driver.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use covey_core::{
    Input,
    message::{DiscoveredNode, DiscoveryMethod},
};
use covey_types::NodeId;
use libp2p::PeerId;

use super::{
    Lobby,
    targets::{SearchPlace, Targets},
};
use crate::{
    address::Typed,
    config::NetConfig,
    dns::DnsName,
    error::DialAddressError,
    limits::{FOUND_INTERVAL, KNOWN_NODES},
    report::SourceKind,
    translate::node_of,
};

/// Time for which a node with an unsupported version is remembered.
const VERSION_TTL: Duration = Duration::from_secs(600);
/// Maximum number of remembered nodes with an unsupported version.
const MAX_VERSIONS: usize = 256;
/// Time after which a node that announces itself, and was not reached, is reported again. With the
/// timeout of a request, a second attempt ends within ten seconds.
const UNREACHED_INTERVAL: Duration = Duration::from_secs(3);

/// Schedule of discovery reports to the driver, and nodes with an unsupported version.
#[derive(Debug, Default)]
pub(super) struct Discovery {
    /// Time of the next report of each node.
    next: BTreeMap<NodeId, Instant>,
    /// Nodes with an unsupported version, and the time of contact.
    versions: BTreeMap<NodeId, Instant>,
}

/// Configured places to search for nodes, beside multicast.
#[derive(Debug, Default)]
pub(crate) struct Search {
    places: Vec<SearchPlace>,
    /// DNS names to look up.
    pub(crate) names: Vec<DnsName>,
    /// Invalid settings with their errors.
    pub(super) refused: Vec<(SourceKind, String, DialAddressError)>,
    /// Set if multicast discovery is on.
    pub(super) mdns: bool,
    /// Folder of this machine's instances, if enabled.
    pub(super) same_machine: Option<String>,
    pub(super) same_machine_error: Option<String>,
}

impl Search {
    /// Creates the search from a configuration.
    pub(crate) fn new(config: &NetConfig, me: NodeId) -> Self {
        let folder = config.same_machine.as_ref().map(|folder| folder.display().to_string());
        let mut search = Self { same_machine: folder, mdns: config.mdns, ..Self::default() };
        for text in &config.static_addresses {
            match Typed::parse(text) {
                Ok(typed) => {
                    search.places.push(SearchPlace::Address { text: text.as_str().into(), typed });
                }
                Err(error) => search.refuse(SourceKind::Address, text, error),
            }
        }
        for text in &config.dns_names {
            match DnsName::parse(text) {
                Ok(name) => search.names.push(name),
                Err(error) => search.refuse(SourceKind::Dns, text, error),
            }
        }
        let book = config.address_book.iter().map(|known| known.node).filter(|node| *node != me);
        search.places.extend(book.map(SearchPlace::Book));
        search
    }

    /// Records an invalid setting; the node starts nevertheless.
    fn refuse(&mut self, kind: SourceKind, text: &str, error: DialAddressError) {
        tracing::warn!(%error, "left out of what is looked for");
        self.refused.push((kind, text.to_owned(), error));
    }

    pub(super) fn targets(&mut self, now: Instant) -> Targets {
        let mut targets = Targets::default();
        targets.names = self.names.iter().map(|name| (Arc::clone(&name.text), None)).collect();
        for place in std::mem::take(&mut self.places) {
            targets.add(place, now);
        }
        targets
    }
}

impl Discovery {
    /// Records a peer with an unsupported version.
    pub(super) fn record_unsupported_peer(&mut self, peer: PeerId) {
        let now = Instant::now();
        self.versions.retain(|_, at| now.saturating_duration_since(*at) < VERSION_TTL);
        if let Some(node) = node_of(&peer).filter(|_| self.versions.len() < MAX_VERSIONS) {
            self.versions.insert(node, now);
        }
    }

    /// Returns the nodes that recently used an unsupported version.
    pub(super) fn other_versions(&self) -> Vec<NodeId> {
        let is_recent = |at: &Instant| at.elapsed() < VERSION_TTL;
        self.versions.iter().filter(|(_, at)| is_recent(at)).map(|(node, _)| *node).collect()
    }

    /// Returns `true` if a node seen by multicast is due to be reported, and records the report.
    fn due(&mut self, node: NodeId, now: Instant) -> bool {
        self.next.retain(|_, next| now < *next);
        if self.next.contains_key(&node) || self.next.len() >= KNOWN_NODES {
            return false;
        }
        self.next.insert(node, now + FOUND_INTERVAL);
        true
    }

    /// Reports a node again soon after a failed request. Its address, or this node's, may have
    /// changed a moment ago.
    pub(super) fn report_soon(&mut self, node: NodeId, now: Instant) {
        if let Some(next) = self.next.get_mut(&node) {
            *next = (*next).min(now + UNREACHED_INTERVAL);
        }
    }
}

impl Lobby {
    /// Reports the nodes seen by multicast, at most once per [`FOUND_INTERVAL`].
    pub(super) fn report_nearby(&mut self) {
        let now = Instant::now();
        for node in self.beacons.present() {
            if self.discovery.due(node, now) {
                self.found(node, DiscoveryMethod::Mdns);
            }
        }
    }

    /// Reports a node to the driver; a busy driver receives the next report instead.
    pub(super) fn found(&mut self, node: NodeId, by: DiscoveryMethod) {
        tracing::debug!(peer = ?node, ?by, "found in the lobby");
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
        assert!(discovery.due(node, now) && !discovery.due(node, now + UNREACHED_INTERVAL));

        discovery.report_soon(node, now);

        assert!(discovery.due(node, now + UNREACHED_INTERVAL));
        assert!(!discovery.due(node, now + FOUND_INTERVAL));
        assert!(discovery.due(node, now + UNREACHED_INTERVAL + FOUND_INTERVAL));
    }
}
