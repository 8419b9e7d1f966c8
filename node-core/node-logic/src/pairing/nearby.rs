//! Nearby nodes known from the lobby, with the results of join requests to them.
//!
//! Any node on the LAN may enter the lobby and describe itself in a hello. Hellos are therefore
//! untrusted: the table is bounded, its entries expire, and names are cleaned before a user sees
//! them.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    ids::{ClusterId, NodeId},
    time::{Instant, Now, Wall},
};

use super::{LocalIdentity, NearbyView};
use crate::message::{DiscoveryMethod, Hello};

/// Nodes that sent a hello within the last minute.
#[derive(Debug, Default)]
pub(super) struct Nearby {
    neighbours: BTreeMap<NodeId, NearbyNode>,
}

/// Nearby node.
#[derive(Debug)]
pub(super) struct NearbyNode {
    pub(super) hello: Hello,
    /// How the node was found; `Inbound` if it is known only from its own hello.
    source: DiscoveryMethod,
    /// Time of the latest hello received from the node.
    seen: Now,
    /// Time at which the local node last sent a hello to the node, or of the first contact.
    pub(super) last_hello: Instant,
    /// Time of the latest mutual proof of membership, successful or not.
    pub(super) proven_at: Option<Instant>,
    /// Number of consecutive join requests without admission.
    pub(super) failures: u32,
    /// End of the back-off for automatic join requests.
    pub(super) retry_at: Instant,
    /// `true` if the nearby node has invited the local node into its cluster.
    pub(super) offers: bool,
}

impl Nearby {
    /// Maximum number of nearby nodes, which is more than a large LAN has. 256 hellos of at most
    /// 300 bytes take 75 KiB.
    const CAPACITY: usize = 256;
    /// Lifetime without a hello: three missed hellos.
    const TIMEOUT: Duration = Duration::from_secs(60);
    /// Interval of the hellos that check the presence of a nearby node.
    const GREET_INTERVAL: Duration = Duration::from_secs(20);
    /// Maximum back-off for automatic join requests.
    const MAX_BACK_OFF: Duration = Duration::from_hours(1);

    /// Records a hello. If the table is full, a new node evicts another node or is ignored.
    pub(super) fn record_hello(
        &mut self,
        now: Now,
        node: NodeId,
        by: DiscoveryMethod,
        hello: Hello,
    ) {
        let hello = hello.sanitized();

        if let Some(neighbour) = self.neighbours.get_mut(&node) {
            // An offer of membership ends when the node changes its cluster.
            neighbour.offers &= neighbour.hello.cluster == hello.cluster;
            neighbour.hello = hello;
            neighbour.seen = now;
            if by != DiscoveryMethod::Inbound {
                neighbour.source = by;
            }
            return;
        }

        if self.neighbours.len() >= Self::CAPACITY && !self.evict_one(by) {
            return;
        }

        let neighbour = NearbyNode {
            hello,
            source: by,
            seen: now,
            last_hello: now.at,
            proven_at: None,
            failures: 0,
            retry_at: now.at,
            offers: false,
        };
        self.neighbours.insert(node, neighbour);
    }

    /// Evicts a node to make room for one discovered `by` this method; returns `false` if none may
    /// be evicted.
    fn evict_one(&mut self, by: DiscoveryMethod) -> bool {
        // Prefer a node that we know only from its own hello, then the one silent for longest.
        let candidate = self
            .iter()
            .min_by_key(|(_, neighbour)| (neighbour.was_discovered(), neighbour.seen.at));
        let Some((node, neighbour)) = candidate else {
            return false;
        };

        // Anyone can send hellos, so a hello alone must not displace a discovered node.
        if by == DiscoveryMethod::Inbound && neighbour.was_discovered() {
            return false;
        }

        self.neighbours.remove(&node);
        true
    }

    /// Records the discovery of a node that may have been known only from its own hello.
    pub(super) fn record_discovery(&mut self, node: NodeId, by: DiscoveryMethod) {
        if let Some(neighbour) = self.neighbours.get_mut(&node) {
            neighbour.source = by;
        }
    }

    pub(super) fn get(&self, node: NodeId) -> Option<&NearbyNode> {
        self.neighbours.get(&node)
    }

    pub(super) fn get_mut(&mut self, node: NodeId) -> Option<&mut NearbyNode> {
        self.neighbours.get_mut(&node)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (NodeId, &NearbyNode)> {
        self.neighbours.iter().map(|(node, neighbour)| (*node, neighbour))
    }

    /// Removes the nodes without a hello for a minute.
    pub(super) fn sweep(&mut self, at: Instant) {
        self.neighbours.retain(|_, neighbour| neighbour.expires_at() > at);
    }

    /// Returns the nodes outside `cluster` that are due for a hello. Nodes that found us, rather
    /// than we them, are left out, because they keep sending hellos for as long as they are online.
    pub(super) fn due(&self, at: Instant, cluster: ClusterId) -> Vec<(NodeId, DiscoveryMethod)> {
        self.iter()
            .filter(|(_, neighbour)| neighbour.needs_hellos(cluster))
            .filter(|(_, neighbour)| neighbour.last_hello + Self::GREET_INTERVAL <= at)
            .map(|(node, neighbour)| (node, neighbour.source))
            .collect()
    }

    /// Returns the earliest time at which a node expires or is due for a hello.
    pub(super) fn next_timeout(&self, cluster: Option<ClusterId>) -> Option<Instant> {
        let expiry_times = self.neighbours.values().map(NearbyNode::expires_at);
        let hello_times = self
            .neighbours
            .values()
            .filter(|neighbour| cluster.is_some_and(|cluster| neighbour.needs_hellos(cluster)))
            .map(|neighbour| neighbour.last_hello + Self::GREET_INTERVAL);
        expiry_times.chain(hello_times).min()
    }

    /// Returns the nodes that this node can be paired with, for display.
    ///
    /// Members of our own cluster are left out. We check the member list as well as the hello,
    /// because the last hello of a new member may still name its former cluster.
    pub(super) fn view(&self, identity: Option<&LocalIdentity>) -> Vec<NearbyView> {
        let mut views = Vec::new();
        for (node, neighbour) in self.iter() {
            let is_member = identity.is_some_and(|identity| {
                identity.members.contains(&node) || neighbour.hello.cluster == identity.cluster()
            });
            if !is_member {
                views.push(neighbour.view(node, identity));
            }
        }

        views
    }
}

impl NearbyNode {
    /// Whether the node is known from more than its own hello.
    fn was_discovered(&self) -> bool {
        self.source != DiscoveryMethod::Inbound
    }

    /// Returns `true` if the local node sends periodic hellos to this node.
    fn needs_hellos(&self, cluster: ClusterId) -> bool {
        self.hello.cluster != cluster && self.was_discovered()
    }

    fn expires_at(&self) -> Instant {
        self.seen.at + Nearby::TIMEOUT
    }

    /// Doubles the back-off after a failed join request, and adds `jitter`.
    pub(super) fn back_off(&mut self, at: Instant, jitter: Duration) {
        self.failures = self.failures.saturating_add(1);
        let back_off =
            Duration::from_secs(1_u64 << self.failures.min(12)).min(Nearby::MAX_BACK_OFF);
        self.retry_at = at + back_off + jitter;
    }

    fn view(&self, node: NodeId, identity: Option<&LocalIdentity>) -> NearbyView {
        NearbyView {
            node,
            name: self.hello.name.clone(),
            cluster: self.hello.cluster,
            cluster_name: self.hello.cluster_name.clone(),
            members: self.hello.members,
            admits: self.hello.admits,
            version: self.hello.version.clone(),
            os: self.hello.os.clone(),
            discovered_by: self.source,
            seen: self.seen.wall,
            offers: self.offers,
            incompatible: identity.is_some_and(|identity| !identity.log.matches(self.hello.log)),
        }
    }
}

impl Hello {
    /// Maximum length of a name received in the lobby, in characters.
    pub(super) const MAX_NAME_LEN: usize = 40;
    /// Maximum length of a version or operating system received in the lobby, in characters.
    const MAX_WORD_LEN: usize = 24;

    /// Removes content that could disturb a display: excess length, control characters, and marks
    /// that change the direction of the surrounding text.
    pub(super) fn sanitized(self) -> Self {
        Self {
            name: sanitize(&self.name, Self::MAX_NAME_LEN),
            cluster_name: sanitize(&self.cluster_name, Self::MAX_NAME_LEN),
            version: sanitize(&self.version, Self::MAX_WORD_LEN),
            os: sanitize(&self.os, Self::MAX_WORD_LEN),
            ..self
        }
    }

    /// Returns the sort key that decides who becomes the host when two nodes ask to join each
    /// other. A cluster with several members comes before a lone node, and then an older cluster
    /// before a younger one. Both nodes compute the same order.
    pub(super) fn host_precedence(&self) -> (bool, Wall, ClusterId) {
        let is_alone = self.members < 2;
        (is_alone, self.founded, self.cluster)
    }
}

/// Returns at most `len` printable characters of `text`.
pub(super) fn sanitize(text: &str, len: usize) -> String {
    text.chars()
        .filter(|c| !c.is_control() && !changes_direction(*c))
        .take(len)
        .collect()
}

/// Whether `c` is a Unicode control that changes the direction of the surrounding text.
fn changes_direction(c: char) -> bool {
    matches!(c, '\u{200e}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}
