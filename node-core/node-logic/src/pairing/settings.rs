//! Settings of pairing.

use crate::records::InviteKey;

/// Settings of pairing.
#[derive(Clone, Debug, Default)]
pub struct PairingSettings {
    /// Invite with which a lone node joins without a user, as soon as a member is nearby.
    pub join_key: Option<InviteKey>,
}
