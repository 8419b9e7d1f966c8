//! Messages of the *lobby*, the network that any node on the LAN may enter to join a cluster.
//!
//! The *joiner* asks a member, the *host*, for a certificate. Either both exchange nonces, from
//! which they derive a code for their users to compare, or the joiner proves that it knows an
//! invite. The certificate then opens the *fabric*, the network of the members. Every response
//! belongs to one request; the `pairing` module handles both.

use covey_types::{
    certificate::Certificate,
    ids::{ClusterId, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};

use super::LogVersion;
use crate::records::InviteId;

/// Maximum number of addresses that are accepted for one node.
const MAX_ADDRESSES: usize = 16;
/// Maximum length of an accepted address, in bytes.
const MAX_ADDRESS_LEN: usize = 256;

/// Description of a node, available to any node in the lobby.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// Name of the node, chosen by a user.
    pub name: String,
    pub cluster: ClusterId,
    pub cluster_name: String,
    /// Time at which the cluster was founded. Of two nodes that are each alone, the one with the
    /// younger cluster asks to join the other.
    pub founded: Wall,
    /// Number of members in the cluster, including the node.
    pub members: u16,
    /// `true` if the node may admit members.
    pub admits: bool,
    pub version: String,
    /// `linux`, `macos`, `windows`.
    pub os: String,
    #[serde(default)]
    pub log: LogVersion,
}

/// Random bytes contributed by one side.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Nonce(pub [u8; 32]);

/// Hash that commits the joiner to its nonce before it receives the nonce of the host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Commitment(pub [u8; 32]);

/// Proof that a joiner knows the secret of an invite, for one pairing only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinerProof {
    pub invite: InviteId,
    /// Both halves of an Ed25519 signature.
    pub signature: [[u8; 32]; 2],
}

/// Keyed BLAKE3 hash by which the host proves that it knows the invite too, for one pairing only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostProof(pub [u8; 32]);

/// Request to a node in the lobby.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LobbyRequest {
    /// Requests the description of a node.
    Hello(Hello),
    /// Requests to join, with a commitment to a nonce.
    Ask { hello: Hello, commitment: Commitment },
    /// Reveals the nonce.
    Reveal { nonce: Nonce },
    /// Polls for the decision of a user.
    Wait,
    /// Withdraws the join request.
    Withdraw,
    /// Proves membership to a member, and requests its fabric addresses.
    Admit {
        certificate: Certificate,
        /// Fabric addresses of the sender.
        addresses: Vec<String>,
    },
    /// Invites a node that is alone in its cluster to join. A user on that node decides whether to
    /// send a join request.
    Offer,
    /// Requests to join with the proof of an invite. The host decides at once, so this does not
    /// count against its limit of open requests. A repeated request has the same nonce.
    Redeem { hello: Hello, nonce: Nonce, proof: JoinerProof },
    /// Replaces `Wait` once the user of the joiner has confirmed the code.
    Confirm,
}

/// Response to a [`LobbyRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LobbyAnswer {
    /// Response to `Hello`.
    Hello(Hello),
    /// Response to `Ask`, with the nonce of the host.
    Asked { hello: Hello, nonce: Nonce },
    /// Response to `Reveal`, `Wait` and `Confirm`: no decision yet.
    Pending,
    /// Response to `Reveal`, `Wait`, `Confirm` and `Redeem`: the joiner is admitted.
    Accepted {
        /// Proof of membership of the joiner.
        certificate: Certificate,
        /// Certificate of the host, so that the joiner can verify the cluster.
        host: Certificate,
        cluster_name: String,
        founded: Wall,
        /// Proof of the host, if the joiner proved an invite.
        proof: Option<HostProof>,
        /// Fabric addresses of the host.
        addresses: Vec<String>,
    },
    /// Response to `Admit`, with the responder's own proof of membership.
    Admitted {
        certificate: Certificate,
        /// Fabric addresses of the responder.
        addresses: Vec<String>,
    },
    /// Refusal, with the reason.
    Refused(Refusal),
    /// Response to `Withdraw` and `Offer`.
    Done,
    /// Response to `Ask` and `Redeem`: this node may not admit members, but the listed members may.
    Referred(Vec<Referral>),
}

/// Member that may admit nodes, with its addresses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Referral {
    pub node: NodeId,
    /// Multiaddresses of its lobby.
    pub addresses: Vec<String>,
}

impl Referral {
    /// Maximum number of referrals per response, and of referrals that are followed.
    pub const MAX: usize = 4;

    /// Creates a referral with as many of `addresses` as fit a response; returns `None` without
    /// addresses.
    #[must_use]
    pub fn new(node: NodeId, addresses: &[String]) -> Option<Self> {
        let addresses = sanitize_addresses(addresses.to_vec());
        if addresses.is_empty() {
            None
        } else {
            Some(Self { node, addresses })
        }
    }
}

/// Reason for the refusal of a lobby request.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, ts_rs::TS,
)]
#[serde(rename_all = "snake_case")]
pub enum Refusal {
    /// Refused by a user.
    #[error("the request was declined")]
    Refused,
    /// Not decided in time.
    #[error("the request expired without an answer")]
    Expired,
    /// Nonce that differs from the commitment.
    #[error("the other computer changed its pairing data halfway")]
    BadReveal,
    /// Unknown, used, revoked or expired invite.
    #[error("the invite or join key is unknown, used, revoked or expired")]
    BadProof,
    /// Certificate that is invalid in this cluster.
    #[error("the certificate is invalid in this cluster")]
    BadCertificate,
    /// Node that was removed from this cluster.
    #[error("the computer was removed from this cluster")]
    Revoked,
    /// Too many open requests, or a request too soon after a refusal.
    #[error("too many requests; try again later")]
    Busy,
    /// Host that may not admit members: no admin, or its certificate chain is full or invalid.
    #[error("this computer isn't allowed to add computers")]
    CannotAdmit,
    /// Unknown request.
    #[error("there is no such request")]
    NoRequest,
    /// No common version of the protocol or of the Raft log.
    #[error("the versions of Covey are too far apart; update Covey on the older computer")]
    Version,
    /// Joiner in a cluster with further members, which it must leave first.
    #[error("this computer is in a cluster with other computers")]
    Member,
    /// The host belongs to a different cluster than the joiner's user chose. The joiner ends the
    /// request itself.
    #[error("the other computer is not in the chosen cluster")]
    ClusterChanged,
    /// Request at a different admin, whose code the joiner's user has not confirmed yet.
    #[error("the code is not confirmed on the joining computer yet")]
    Unconfirmed,
    /// Single-use invite of a different admin.
    #[error("only the computer that created the invite accepts it")]
    NotCreator,
}

/// Cause of a missing response from the lobby.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LobbyFailure {
    /// No address of the node answers.
    #[error("no address answers")]
    Unreachable,
    /// No response came in time.
    #[error("no answer in time")]
    Timeout,
    /// The response is malformed.
    #[error("the answer could not be read")]
    Malformed,
}

/// Node found by discovery, or named by a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiscoveredNode {
    pub node: NodeId,
    pub by: DiscoveryMethod,
}

/// Methods of discovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ts_rs::TS)]
#[serde(rename_all = "snake_case")]
pub enum DiscoveryMethod {
    /// Multicast on the LAN.
    Mdns,
    /// Address from the settings or entered by a user.
    Address,
    /// The address book of known members.
    AddressBook,
    /// Further instance on this machine.
    SameMachine,
    /// Hello sent by the node itself.
    Inbound,
    /// DNS name from the settings.
    Dns,
    /// Referral by a member of its cluster that may not admit nodes.
    Referred,
}

/// Drops overlong and surplus addresses from those that a node has sent.
pub(crate) fn sanitize_addresses(addresses: Vec<String>) -> Vec<String> {
    addresses
        .into_iter()
        .filter(|address| address.len() <= MAX_ADDRESS_LEN)
        .take(MAX_ADDRESSES)
        .collect()
}
