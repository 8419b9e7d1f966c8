//! Schedule of the dials with which discovery looks for other nodes.
//!
//! A *location* says where to look: a configured address, an address from DNS, a member in the
//! address book, or another node on this machine. A *target* is a location together with its
//! schedule. If a node was found there, the target is dialled again at a fixed interval; otherwise
//! with exponential back-off. This module only keeps the schedule; `dials` makes the connections.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant},
};

use covey_node_logic::message::DiscoveryMethod;
use covey_types::NodeId;
use libp2p::Multiaddr;

use crate::{
    address::TypedAddress,
    dns::{DnsError, DnsLookup},
    error::DialAddressError,
    limits::{DIAL_BACKOFF_MAX, DIAL_BACKOFF_MIN, FOUND_INTERVAL, MAX_DIALS},
    same_machine::LocalInstance,
};

/// Identifies a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TargetId(u64);

/// Location to search for a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum SearchLocation {
    /// Address from the settings.
    Address { text: Arc<str>, typed: TypedAddress },
    /// One of the addresses to which a configured DNS name resolves.
    Dns { name: Arc<str>, address: Multiaddr },
    /// Member with an entry in the address book.
    Book(NodeId),
    /// Another node on this machine, which has published its addresses in `file`.
    SameMachine { node: NodeId, addresses: Vec<Multiaddr>, file: PathBuf },
}

/// Time and outcome of a dial attempt or a DNS lookup.
#[derive(Debug)]
pub(super) struct LastAttempt<E> {
    pub(super) at: Instant,
    /// `None` if the attempt succeeded.
    pub(super) error: Option<E>,
}

/// Target that has to be dialled now.
#[derive(Debug)]
pub(super) struct DueTarget {
    pub(super) id: TargetId,
    pub(super) location: SearchLocation,
    /// Node that is expected at the target, if known.
    pub(super) node: Option<NodeId>,
}

/// Discovery targets, and the DNS names from which some of them come.
#[derive(Debug, Default)]
pub(super) struct Targets {
    pub(super) targets: BTreeMap<TargetId, Target>,
    /// Last lookup of each DNS name; `None` before the first lookup.
    pub(super) names: BTreeMap<Arc<str>, Option<LastAttempt<DnsError>>>,
    next_id: u64,
}

/// Location to search, with its schedule.
#[derive(Debug)]
pub(super) struct Target {
    pub(super) location: SearchLocation,
    /// Node last found or expected at the target.
    pub(super) node: Option<NodeId>,
    pub(super) last_attempt: Option<LastAttempt<DialAddressError>>,
    /// Time of the next attempt.
    next: Instant,
    /// Pause after the next failure.
    backoff: Duration,
    /// Whether an attempt is in progress.
    is_dialled: bool,
}

impl Target {
    /// Returns `true` if the last attempt found a node.
    pub(super) fn has_found_node(&self) -> bool {
        self.last_attempt
            .as_ref()
            .is_some_and(|attempt| attempt.error.is_none())
    }
}

impl SearchLocation {
    /// Returns the discovery source of a node found here.
    pub(super) fn discovery_method(&self) -> DiscoveryMethod {
        match self {
            Self::Address { .. } => DiscoveryMethod::Address,
            Self::Dns { .. } => DiscoveryMethod::Dns,
            Self::Book(_) => DiscoveryMethod::AddressBook,
            Self::SameMachine { .. } => DiscoveryMethod::SameMachine,
        }
    }
}

impl Targets {
    /// Adds a target that is due at once.
    pub(super) fn add(&mut self, location: SearchLocation, now: Instant) {
        let node = match &location {
            SearchLocation::Address { .. } | SearchLocation::Dns { .. } => None,
            SearchLocation::Book(node) | SearchLocation::SameMachine { node, .. } => Some(*node),
        };
        let backoff = DIAL_BACKOFF_MIN;
        let target =
            Target { location, node, last_attempt: None, next: now, backoff, is_dialled: false };

        self.targets.insert(TargetId(self.next_id), target);
        self.next_id += 1;
    }

    /// Adds a target unless its location is already known.
    fn add_if_new(&mut self, location: SearchLocation, now: Instant) {
        if !self.targets.values().any(|target| target.location == location) {
            self.add(location, now);
        }
    }

    /// Replaces the targets for other nodes on this machine; unchanged targets keep their schedule.
    pub(super) fn set_neighbours(&mut self, neighbours: Vec<LocalInstance>, now: Instant) {
        self.targets.retain(|_, target| match &target.location {
            SearchLocation::SameMachine { file, addresses, .. } => neighbours
                .iter()
                .any(|instance| instance.file == *file && instance.addresses == *addresses),
            SearchLocation::Address { .. }
            | SearchLocation::Dns { .. }
            | SearchLocation::Book(_) => true,
        });

        for LocalInstance { node, addresses, file } in neighbours {
            self.add_if_new(SearchLocation::SameMachine { node, addresses, file }, now);
        }
    }

    /// Replaces the addresses of a DNS name; a failed lookup keeps the previous addresses.
    pub(super) fn set_dns(&mut self, DnsLookup { name, result }: DnsLookup, now: Instant) {
        let error = result.as_ref().err().cloned();
        self.names
            .insert(Arc::clone(&name), Some(LastAttempt { at: now, error }));
        let Ok(addresses) = result else { return };

        self.targets.retain(|_, target| match &target.location {
            SearchLocation::Dns { name: source, address } => {
                *source != name || addresses.contains(address)
            }
            SearchLocation::Address { .. }
            | SearchLocation::Book(_)
            | SearchLocation::SameMachine { .. } => true,
        });

        for address in addresses {
            self.add_if_new(SearchLocation::Dns { name: Arc::clone(&name), address }, now);
        }
    }

    /// Returns the nodes found by the last attempts.
    pub(super) fn found_nodes(&self) -> BTreeSet<NodeId> {
        self.targets
            .values()
            .filter(|target| target.has_found_node())
            .filter_map(|target| target.node)
            .collect()
    }

    /// Returns the targets that are due, and marks them as being dialled.
    ///
    /// `is_connected` returns `true` for nodes that need no search.
    pub(super) fn take_due(
        &mut self,
        now: Instant,
        is_connected: impl Fn(NodeId) -> bool,
    ) -> Vec<DueTarget> {
        let dialling_count = self.targets.values().filter(|target| target.is_dialled).count();

        let mut due_targets = Vec::new();
        for (id, target) in &mut self.targets {
            if target.is_dialled || target.next > now {
                continue;
            }
            if target.node.is_some_and(&is_connected) {
                // A connected node counts as found without a dial.
                target.last_attempt = Some(LastAttempt { at: now, error: None });
                target.next = now + FOUND_INTERVAL;
                continue;
            }
            if dialling_count + due_targets.len() >= MAX_DIALS {
                break;
            }

            target.is_dialled = true;
            due_targets.push(DueTarget {
                id: *id,
                location: target.location.clone(),
                node: target.node,
            });
        }

        due_targets
    }

    /// Records a node found at a target; returns the discovery source.
    pub(super) fn record_success(
        &mut self,
        id: TargetId,
        node: NodeId,
        now: Instant,
    ) -> Option<DiscoveryMethod> {
        let target = self.targets.get_mut(&id)?;
        target.is_dialled = false;
        target.node = Some(node);
        target.last_attempt = Some(LastAttempt { at: now, error: None });
        target.backoff = DIAL_BACKOFF_MIN;
        target.next = now + FOUND_INTERVAL;
        Some(target.location.discovery_method())
    }

    /// Records a failed attempt and doubles the back-off; returns the location.
    pub(super) fn record_failure(
        &mut self,
        id: TargetId,
        failure: &DialAddressError,
        now: Instant,
    ) -> Option<&SearchLocation> {
        let target = self.targets.get_mut(&id)?;
        target.is_dialled = false;
        target.last_attempt = Some(LastAttempt { at: now, error: Some(failure.clone()) });
        target.next = now + target.backoff;
        target.backoff = (target.backoff * 2).min(DIAL_BACKOFF_MAX);
        Some(&target.location)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId([1; 32]);

    #[test]
    fn failed_dials_back_off() {
        let start = Instant::now();
        let mut targets = Targets::default();
        targets.add(SearchLocation::Book(NODE), start);
        let mut now = start;
        let mut pauses = Vec::new();

        for _ in 0..7 {
            let id = targets.take_due(now, |_| false)[0].id;
            targets.record_failure(id, &DialAddressError::Unreachable, now);
            let next = targets.targets[&id].next;
            pauses.push((next - now).as_secs());
            now = next;
        }

        assert_eq!(pauses, [1, 2, 4, 8, 16, 30, 30]);
    }

    #[test]
    fn reached_target_is_not_dialled() {
        let now = Instant::now();
        let mut targets = Targets::default();
        targets.add(SearchLocation::Book(NODE), now);

        assert!(targets.take_due(now, |_| true).is_empty());
        assert_eq!(targets.take_due(now + FOUND_INTERVAL, |_| false).len(), 1);
    }

    /// Each successful lookup replaces the targets of its name, and a failed lookup keeps them.
    #[test]
    fn empty_dns_answer_clears_targets_and_failed_lookup_keeps_them() {
        let now = Instant::now();
        let addresses_at = |port: u16| vec![format!("/ip4/10.0.0.1/tcp/{port}").parse().unwrap()];
        let lookup = |result| DnsLookup { name: "nodes.lan".into(), result };
        let mut targets = Targets::default();

        targets.set_dns(lookup(Ok(addresses_at(1))), now);
        targets.set_dns(lookup(Err(DnsError::Silent)), now);
        assert_eq!(targets.targets.len(), 1);
        targets.set_dns(lookup(Ok(addresses_at(2))), now);
        assert_eq!(targets.targets.len(), 1);
        targets.set_dns(lookup(Ok(Vec::new())), now);

        assert!(targets.targets.is_empty());
    }

    #[test]
    fn instance_whose_file_is_gone_is_forgotten() {
        let now = Instant::now();
        let neighbour = LocalInstance { node: NODE, addresses: Vec::new(), file: "a".into() };
        let mut targets = Targets::default();
        targets.set_neighbours(vec![neighbour.clone()], now);
        targets.set_neighbours(vec![neighbour], now);
        assert_eq!(targets.targets.len(), 1);

        targets.set_neighbours(Vec::new(), now);

        assert!(targets.targets.is_empty());
    }
}
