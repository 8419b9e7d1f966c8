//! Rights of members to secrets.
//!
//! The owner of a secret chooses its *audience*, the members that may read it. Placement uses these
//! rights to keep an agent off the nodes that cannot read its secrets.

use covey_types::{audience::Audience, ids::NodeId, secret::SecretName};

use crate::{
    gossip::shared::SharedValues,
    membership::Roster,
    records::{SealedSecret, SharedKey, SharedValue},
};

/// Derives who may read a secret from the owner's choice and the current roles of the members.
#[derive(Clone, Copy, Debug)]
pub struct SecretRights<'a> {
    pub shared: &'a SharedValues,
    pub roster: &'a Roster,
}

impl<'a> SecretRights<'a> {
    /// Returns the secret `name`; `None` if it is not set.
    #[must_use]
    pub fn secret(self, name: &SecretName) -> Option<&'a SealedSecret> {
        let value = self.shared.get(&SharedKey::Secret(name.clone()))?;
        if let SharedValue::Secret(secret) = value {
            Some(secret)
        } else {
            None
        }
    }

    /// Returns the owner and the audience of a secret; `None` until both have arrived.
    #[must_use]
    pub fn audience(self, name: &SecretName) -> Option<(NodeId, &'a Audience)> {
        let owner = self.secret(name)?.owner;
        let value = self.shared.get(&SharedKey::SecretReaders(name.clone(), owner))?;
        let SharedValue::SecretReaders(audience) = value else {
            return None;
        };
        Some((owner, &**audience))
    }

    /// Returns `true` if `node` is known not to be a reader of a secret.
    #[must_use]
    pub fn denies_reading(self, name: &SecretName, node: NodeId) -> bool {
        let role = self.roster.role(node);
        match self.audience(name) {
            Some((owner, audience)) => !audience.includes(owner, node, role),
            // Until the audience has arrived, only a node without a role can be ruled out.
            None => role.is_none(),
        }
    }
}
