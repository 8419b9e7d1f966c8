//! Admission of new members: join requests, invites and join keys.
//!
//! The *joiner* is the node that wants to become a member, and the *host* is the admin that it
//! asks. They talk in the *lobby*, the network that any node on the LAN may enter.
//!
//! Both screens show the same code, derived from both keys and both nonces. The joiner commits to
//! its nonce before it receives the nonce of the host, and reveals it afterwards. A man in the
//! middle must therefore choose a nonce for either side before knowing theirs, and cannot search
//! for nonces that make the two codes equal (short authentication strings, after Vaudenay, *Secure
//! Communications over Insecure Channels Based on Short Authenticated Strings*, CRYPTO 2005).
//!
//! An *invite* is a generated secret that replaces the comparison of codes. The secret is never
//! sent: the joiner proves that it knows it, and the proof is valid only for the keys of these two
//! nodes. A *join key* is a reusable invite.
//!
//! # Invariants
//!
//! - **P1 Asked first.** A certificate is issued only after the users of both nodes approved the
//!   code, or with the role of a valid invite that the node proved; a single-use invite admits
//!   once. A joiner without an invite ignores a certificate until its user has confirmed the code.
//! - **P2 Same code.** Both sides derive the code from the same transcript, or show different
//!   codes.
//! - **P3 Bounded.** A joining node has at most one request; requests, nearby nodes and invites are
//!   bounded and expire. One IP address can fill only a part of the request slots, and a joiner
//!   with an invite needs no slot.
//!
//! # Not here
//!
//! Liveness of members: `membership`. Transport of messages: the lobby in the shell.

mod code;
mod host;
mod host_selection;
mod invite;
mod join_attempt;
mod join_requests;
mod local_identity;
mod machine;
mod nearby;
mod output;
mod secret;
mod settings;
#[cfg(test)]
mod tests;
mod view;
mod words;

pub use code::{PairingCode, Transcript};
pub use local_identity::LocalIdentity;
pub use machine::Pairing;
pub use output::PairingOutput;
pub use settings::PairingSettings;
pub use view::{InviteView, NearbyView, OwnRequestPhase, OwnRequestView, PairingView};
