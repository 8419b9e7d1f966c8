//! Outputs of pairing.
//!
//! Pairing performs no I/O, and queues these outputs for the node to execute. They concern two
//! networks: the lobby, which any node on the LAN may enter, and the fabric of certified members.

use covey_types::{
    certificate::Certificate,
    event::EventKind,
    ids::{NodeId, Ticket},
    time::Wall,
};

use crate::{
    message::{Hello, LobbyAnswer, LobbyRequest},
    outbox::{CommandError, CommandOutcome},
    records::{InviteId, InviteRecord},
};

/// Output of pairing; executed in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PairingOutput {
    /// Sends a lobby request; ends in [`Pairing::on_answered`](super::Pairing::on_answered).
    Request { ticket: Ticket, to: NodeId, request: LobbyRequest },
    /// Reports the lobby addresses of a node, as named by a remote node; a request to it may
    /// follow.
    Located {
        node: NodeId,
        /// Multiaddresses.
        addresses: Vec<String>,
    },
    /// Answers a lobby request.
    Answer { ticket: Ticket, answer: LobbyAnswer },
    /// Sets the `Hello` with which the lobby responds to a hello.
    SetHello(Hello),
    /// Reports that this node was admitted to a different cluster and must join it.
    Joined {
        /// Proof of membership of this node.
        certificate: Certificate,
        /// Certificate of the host.
        host: Certificate,
        host_id: NodeId,
        cluster_name: String,
        founded: Wall,
        /// Fabric addresses of the host.
        addresses: Vec<String>,
    },
    /// Reports that this node admitted a node: the certificate is issued and must be published.
    Admitted { node: NodeId, name: String, certificate: Certificate },
    /// Reports a member that proved itself in the lobby: its certificate is to be stored, and the
    /// member to be dialled.
    MemberMet {
        node: NodeId,
        /// Verified proof of membership.
        certificate: Certificate,
        /// Fabric addresses of the member.
        addresses: Vec<String>,
    },
    /// Writes an invite to the shared values; `None` deletes the invite.
    ShareInvite { id: InviteId, invite: Option<InviteRecord> },
    /// Records an event.
    Event(EventKind),
    /// Answers a command.
    Reply { ticket: Ticket, result: Result<CommandOutcome, CommandError> },
}
