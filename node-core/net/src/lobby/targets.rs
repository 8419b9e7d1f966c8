//! Discovery targets: places where a node may be, and the schedule of dial attempts.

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

/// Place to search for a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum SearchPlace {
    /// Address from the settings.
    Address { text: Arc<str>, typed: TypedAddress },
    /// Address of a DNS name from the settings.
    Dns { name: Arc<str>, address: Multiaddr },
    /// Member with an entry in the address book.
    Book(NodeId),
    /// Another instance on this machine.
    SameMachine { node: NodeId, addresses: Vec<Multiaddr>, file: PathBuf },
}

/// Time and result of a DNS lookup: the number of addresses or the error.
type LookupResult = (Instant, Result<usize, DnsError>);

/// Discovery targets, and the DNS names from which some of them come.
#[derive(Debug, Default)]
pub(super) struct Targets {
    pub(super) targets: BTreeMap<TargetId, Target>,
    /// Last lookup of each DNS name.
    pub(super) names: BTreeMap<Arc<str>, Option<LookupResult>>,
    next_id: u64,
}

#[derive(Debug)]
pub(super) struct Target {
    pub(super) place: SearchPlace,
    /// Node last found or expected at the target.
    pub(super) node: Option<NodeId>,
    /// Time of the last attempt, and its error; no error means that a node was found.
    pub(super) last_attempt: Option<(Instant, Option<DialAddressError>)>,
    /// Time of the next attempt.
    next: Instant,
    backoff: Duration,
    is_dialled: bool,
}

impl Target {
    /// Returns `true` if the last attempt found a node.
    pub(super) fn has_found_node(&self) -> bool {
        matches!(self.last_attempt, Some((_, None)))
    }
}

impl SearchPlace {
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
    pub(super) fn add(&mut self, place: SearchPlace, now: Instant) {
        let node = match &place {
            SearchPlace::Address { .. } | SearchPlace::Dns { .. } => None,
            SearchPlace::Book(node) | SearchPlace::SameMachine { node, .. } => Some(*node),
        };
        let backoff = DIAL_BACKOFF_MIN;
        let target =
            Target { place, node, last_attempt: None, next: now, backoff, is_dialled: false };
        self.targets.insert(TargetId(self.next_id), target);
        self.next_id += 1;
    }

    /// Replaces the targets of instances on this machine; unchanged targets keep their schedule.
    pub(super) fn set_neighbours(&mut self, neighbours: Vec<LocalInstance>, now: Instant) {
        self.targets.retain(|_, target| match &target.place {
            SearchPlace::SameMachine { file, addresses, .. } => neighbours
                .iter()
                .any(|instance| instance.file == *file && instance.addresses == *addresses),
            SearchPlace::Address { .. } | SearchPlace::Dns { .. } | SearchPlace::Book(_) => true,
        });
        for LocalInstance { node, addresses, file } in neighbours {
            let place = SearchPlace::SameMachine { node, addresses, file };
            if !self.targets.values().any(|target| target.place == place) {
                self.add(place, now);
            }
        }
    }

    /// Replaces the addresses of a DNS name; a failed lookup keeps the previous addresses.
    pub(super) fn set_dns(&mut self, DnsLookup { name, result }: DnsLookup, now: Instant) {
        let outcome = result.as_ref().map(Vec::len).map_err(Clone::clone);
        self.names.insert(Arc::clone(&name), Some((now, outcome)));
        let Ok(addresses) = result else { return };
        self.targets.retain(|_, target| match &target.place {
            SearchPlace::Dns { name: source, address } => {
                *source != name || addresses.contains(address)
            }
            SearchPlace::Address { .. }
            | SearchPlace::Book(_)
            | SearchPlace::SameMachine { .. } => true,
        });
        for address in addresses {
            let place = SearchPlace::Dns { name: Arc::clone(&name), address };
            if !self.targets.values().any(|target| target.place == place) {
                self.add(place, now);
            }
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

    /// Returns the targets that are due, each with its place and its expected node, and marks them
    /// as being dialled.
    ///
    /// `is_connected` returns `true` for nodes that need no search.
    pub(super) fn take_due(
        &mut self,
        now: Instant,
        is_connected: impl Fn(NodeId) -> bool,
    ) -> Vec<(TargetId, SearchPlace, Option<NodeId>)> {
        let dialling_count = self.targets.values().filter(|target| target.is_dialled).count();
        let mut due_targets = Vec::new();
        for (id, target) in &mut self.targets {
            if target.is_dialled || target.next > now {
                continue;
            }
            if target.node.is_some_and(&is_connected) {
                target.last_attempt = Some((now, None));
                target.next = now + FOUND_INTERVAL;
                continue;
            }
            if dialling_count + due_targets.len() >= MAX_DIALS {
                break;
            }
            target.is_dialled = true;
            due_targets.push((*id, target.place.clone(), target.node));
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
        target.last_attempt = Some((now, None));
        target.backoff = DIAL_BACKOFF_MIN;
        target.next = now + FOUND_INTERVAL;
        Some(target.place.discovery_method())
    }

    /// Records a failed attempt and doubles the back-off; returns the place.
    pub(super) fn record_failure(
        &mut self,
        id: TargetId,
        failure: &DialAddressError,
        now: Instant,
    ) -> Option<&SearchPlace> {
        let target = self.targets.get_mut(&id)?;
        target.is_dialled = false;
        target.last_attempt = Some((now, Some(failure.clone())));
        target.next = now + target.backoff;
        target.backoff = (target.backoff * 2).min(DIAL_BACKOFF_MAX);
        Some(&target.place)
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
        targets.add(SearchPlace::Book(NODE), start);
        let mut now = start;
        let mut pauses = Vec::new();

        for _ in 0..7 {
            let (id, ..) = targets.take_due(now, |_| false)[0];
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
        targets.add(SearchPlace::Book(NODE), now);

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
