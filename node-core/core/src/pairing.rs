//! Admission of new members: join requests, invites and join keys.
//!
//! Both screens show the same code, derived from both keys and both nonces. The joiner commits to
//! its nonce before it receives the nonce of the host, and reveals it afterwards. A man in the
//! middle must therefore choose a nonce for either side before knowing theirs, and cannot search
//! for nonces that make the two codes equal (short authentication strings, after Vaudenay, *Secure
//! Communications over Insecure Channels Based on Short Authenticated Strings*, CRYPTO 2005).
//! Invites and join keys are secrets that are proven for the keys of both sides, never sent.
//!
//! # Invariants
//!
//! - **P1 Asked first.** A certificate is issued only after the users of both nodes approved the
//!   code, or to a node that proved a secret held by this node; an invite admits once. A joiner
//!   without a secret ignores a certificate until its user has confirmed the code.
//! - **P2 Same code.** Both sides derive the code from the same transcript, or show different
//!   codes.
//! - **P3 Bounded.** A joining node has at most one request; requests, nearby nodes and invites are
//!   bounded and expire. An address has a share of the requests, and the proof of a secret needs no
//!   request.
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
pub use settings::{PairingSettings, PairingSettingsError};
pub use view::{InviteView, KeyMatch, NearbyView, OwnRequestPhase, OwnRequestView, PairingView};
