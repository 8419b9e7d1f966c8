//! Rights of members to secrets.

use covey_types::{audience::Audience, certificate::Role, ids::NodeId, secret::SecretName};

use crate::{
    gossip::shared::SharedValues,
    membership::Roster,
    records::{SealedSecret, SharedKey, SharedValue},
};

/// Rights of members to secrets, by the owners' choices and the present roles.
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
        if let SharedValue::Secret(secret) = value { Some(secret) } else { None }
    }

    /// Returns the owner and the audience of a secret; `None` until both have arrived.
    #[must_use]
    pub fn audience(self, name: &SecretName) -> Option<(NodeId, &'a Audience)> {
        let owner = self.secret(name)?.owner;
        let value = self.shared.get(&SharedKey::SecretReaders(name.clone(), owner))?;
        let SharedValue::SecretReaders(audience) = value else { return None };
        Some((owner, &**audience))
    }

    /// Returns `true` if `node` is known to be no reader of a secret.
    #[must_use]
    pub fn denies_reading(self, name: &SecretName, node: NodeId) -> bool {
        let role = self.roster.role(node);
        self.audience(name)
            .map_or(role.is_none(), |(owner, audience)| !audience.includes(owner, node, role))
    }

    /// Returns `true` if the programs of the user of `node` must not get a secret, as they could
    /// pass the value to an operator who is no reader. Admins can make themselves readers anyway.
    #[must_use]
    pub fn denies_use(self, name: &SecretName, node: NodeId) -> bool {
        self.roster.role(node) == Some(Role::Operator) && self.denies_reading(name, node)
    }
}
