//! Tracks and throttles the dials to members, and classifies their failures.
//!
//! The node's state machine decides when to dial. Its failure detector needs to know why a dial
//! failed: a refusal means that the member's process is gone, whereas silence may just be a broken
//! network.

use std::{
    collections::BTreeMap,
    error::Error,
    io,
    time::{Duration, Instant},
};

use covey_node_logic::outbox::DialFailure;
use covey_types::NodeId;
use libp2p::{
    Multiaddr,
    swarm::{ConnectionId, DialError},
};
use libp2p_kad::QueryId;

use crate::address;

/// Dials in progress, and address lookups for dials.
#[derive(Debug, Default)]
pub(super) struct Dials {
    pending_dials: BTreeMap<ConnectionId, PendingDial>,
    /// Kademlia queries for members without a known address.
    lookups: Vec<(QueryId, NodeId)>,
    /// Number of dials to each member since its last connection.
    attempts: BTreeMap<NodeId, usize>,
}

/// Dial in progress.
#[derive(Debug)]
pub(super) struct PendingDial {
    pub(super) node: NodeId,
    addresses: Vec<Multiaddr>,
    started_at: Instant,
}

impl PendingDial {
    pub(super) fn new(node: NodeId, addresses: Vec<Multiaddr>, started_at: Instant) -> Self {
        Self { node, addresses, started_at }
    }

    /// Returns the addresses that are left to dial after a failure.
    ///
    /// A dial tries all addresses in parallel, and the first answer cancels the rest. If one of the
    /// member's old addresses now belongs to another node, that node may win the race every time.
    /// We then dial again without that address. After any other error, nothing is left to dial.
    pub(super) fn remaining_addresses(mut self, error: &DialError) -> Vec<Multiaddr> {
        let DialError::WrongPeerId { address, .. } = error else {
            return Vec::new();
        };
        let wrong_address = address::without_peer(address);
        let count = self.addresses.len();
        self.addresses.retain(|address| *address != wrong_address);

        // A dial is repeated only with fewer addresses, so that the repetitions end.
        if self.addresses.len() < count {
            self.addresses
        } else {
            Vec::new()
        }
    }
}

impl Dials {
    /// Maximum number of concurrent dials to a member. One is not enough, because a dial hangs if
    /// the network path fails again during its handshake.
    const MAX_CONCURRENT: usize = 2;
    /// Minimum time between two dials to a member.
    const INTERVAL: Duration = Duration::from_millis(1_000);

    /// Returns `true` if a further dial to the member has to wait.
    pub(super) fn is_dial_throttled(&self, node: NodeId, now: Instant) -> bool {
        let mut in_progress = 0;
        for dial in self.pending_dials.values().filter(|dial| dial.node == node) {
            if now.saturating_duration_since(dial.started_at) < Self::INTERVAL {
                return true;
            }
            in_progress += 1;
        }

        let awaits_lookup = self.lookups.iter().any(|(_, member)| *member == node);
        in_progress >= Self::MAX_CONCURRENT || awaits_lookup
    }

    /// Counts a dial; returns the number of earlier dials since the member was last reached.
    pub(super) fn count_dial(&mut self, node: NodeId) -> usize {
        let count = self.attempts.entry(node).or_default();
        let earlier_dials = *count;
        *count = earlier_dials.wrapping_add(1);
        earlier_dials
    }

    /// Resets the dial count of a reached member.
    pub(super) fn reset(&mut self, node: NodeId) {
        self.attempts.remove(&node);
    }

    pub(super) fn record_dial(&mut self, id: ConnectionId, dial: PendingDial) {
        self.pending_dials.insert(id, dial);
    }

    pub(super) fn record_lookup(&mut self, query: QueryId, node: NodeId) {
        self.lookups.push((query, node));
    }

    /// Removes a finished dial; `None` if the connection did not come from a recorded dial.
    pub(super) fn end_dial(&mut self, id: ConnectionId) -> Option<PendingDial> {
        self.pending_dials.remove(&id)
    }

    /// Ends a lookup; returns the member if the lookup served a dial.
    pub(super) fn end_lookup(&mut self, query: QueryId) -> Option<NodeId> {
        let index = self.lookups.iter().position(|(id, _)| *id == query)?;
        let (_, node) = self.lookups.swap_remove(index);
        Some(node)
    }
}

/// Classifies a failed dial. The result is [`DialFailure::Refused`], which indicates a dead
/// process, only if every address refused the connection.
pub(crate) fn failure_of(error: &DialError) -> DialFailure {
    match error {
        DialError::Transport(errors) => {
            let all_refused = errors.iter().all(|(_, error)| is_connection_refused(error));
            if all_refused && !errors.is_empty() {
                DialFailure::Refused
            } else {
                DialFailure::Unreachable
            }
        }
        DialError::LocalPeerId { .. }
        | DialError::WrongPeerId { .. }
        | DialError::Denied { .. } => DialFailure::Denied,
        DialError::NoAddresses | DialError::Aborted | DialError::DialPeerConditionFalse(_) => {
            DialFailure::Unreachable
        }
    }
}

/// Returns `true` if the cause of an error, however wrapped, is a refused connection.
fn is_connection_refused(error: &(dyn Error + 'static)) -> bool {
    if let Some(io_error) = error.downcast_ref::<io::Error>() {
        if io_error.kind() == io::ErrorKind::ConnectionRefused {
            return true;
        }

        // `io::Error::source` would skip the wrapped error and return the source of that error.
        if let Some(wrapped) = io_error.get_ref() {
            return is_connection_refused(wrapped);
        }
    }

    error.source().is_some_and(is_connection_refused)
}

#[cfg(test)]
mod tests {
    use libp2p::{PeerId, TransportError};

    use super::*;

    fn transport(kinds: &[io::ErrorKind]) -> DialError {
        let error = |kind: &io::ErrorKind| {
            let wrapped = io::Error::other(io::Error::other(io::Error::from(*kind)));
            (Multiaddr::empty(), TransportError::Other(wrapped))
        };
        DialError::Transport(kinds.iter().map(error).collect())
    }

    #[test]
    fn dials_to_one_member_are_spaced_and_few() {
        let node = NodeId([1; 32]);
        let mut dials = Dials::default();
        let mut now = Instant::now();

        for number in 0..Dials::MAX_CONCURRENT {
            assert!(!dials.is_dial_throttled(node, now));
            let dial = PendingDial::new(node, Vec::new(), now);
            dials.record_dial(ConnectionId::new_unchecked(number), dial);
            assert!(dials.is_dial_throttled(node, now));
            now += Dials::INTERVAL;
        }

        assert!(dials.is_dial_throttled(node, now));
        let finished_dial = dials.end_dial(ConnectionId::new_unchecked(0));
        assert_eq!(finished_dial.map(|dial| dial.node), Some(node));
        assert!(!dials.is_dial_throttled(node, now));
    }

    #[test]
    fn address_of_another_node_is_left_out_of_the_next_dial() {
        let address = |text: &str| text.parse::<Multiaddr>().unwrap();
        let former_address = address("/ip4/10.0.0.1/tcp/1");
        let current_address = address("/ip4/10.0.0.2/tcp/1");
        let remaining = |addresses: &[&Multiaddr], error: &DialError| {
            let addresses = addresses.iter().copied().cloned().collect();
            PendingDial::new(NodeId([1; 32]), addresses, Instant::now()).remaining_addresses(error)
        };
        let obtained = PeerId::random();
        let dialled_address = former_address.clone().with_p2p(obtained).unwrap();
        let wrong_peer_error = DialError::WrongPeerId { obtained, address: dialled_address };

        assert_eq!(
            remaining(&[&former_address, &current_address], &wrong_peer_error),
            std::slice::from_ref(&current_address)
        );
        assert!(remaining(&[&former_address], &wrong_peer_error).is_empty());
        assert!(remaining(&[&current_address], &wrong_peer_error).is_empty(), "it was not dialled");
        assert!(remaining(&[&former_address, &current_address], &DialError::Aborted).is_empty());
    }

    #[test]
    fn refused_only_when_every_address_refused() {
        use io::ErrorKind::{ConnectionRefused, TimedOut};

        assert_eq!(failure_of(&transport(&[ConnectionRefused; 2])), DialFailure::Refused);
        assert_eq!(
            failure_of(&transport(&[ConnectionRefused, TimedOut])),
            DialFailure::Unreachable
        );
        assert_eq!(failure_of(&transport(&[])), DialFailure::Unreachable);
    }
}
