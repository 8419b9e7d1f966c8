//! Invites: secrets that admit a node once, without a user at the host.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    certificate::Role,
    ids::hex,
    time::{Instant, Now, Wall},
};

use super::{InviteView, join_requests::later, secret::PairingSecret};
use crate::message::SecretId;

/// Valid invites, in memory only: a restart ends them.
#[derive(Debug, Default)]
pub(super) struct Invites {
    invites: BTreeMap<SecretId, Invite>,
}

#[derive(Debug)]
struct Invite {
    secret: PairingSecret,
    role: Role,
    expires: Instant,
    expires_wall: Wall,
}

impl Invites {
    pub(super) const CAPACITY: usize = 32;
    /// Maximum time to live. An invite is meant for a node that is expected soon.
    pub(super) const MAX_TTL: Duration = Duration::from_hours(24 * 30);

    pub(super) fn is_full(&self) -> bool {
        self.invites.len() >= Self::CAPACITY
    }

    /// Adds an invite and returns its identifier for lists.
    pub(super) fn add(&mut self, now: Now, secret: [u8; 16], role: Role, ttl: Duration) -> String {
        let secret = PairingSecret::from_invite(secret);
        let id = secret.id();
        let expires = now.at + ttl;
        let expires_wall = later(now.wall, ttl);
        self.invites.insert(id, Invite { secret, role, expires, expires_wall });
        display_id(id)
    }

    pub(super) fn remove_named(&mut self, id: &str) -> bool {
        let old_len = self.invites.len();
        self.invites.retain(|secret, _| display_id(*secret) != id);
        self.invites.len() < old_len
    }

    /// Returns the secret and the role of an invite.
    pub(super) fn get(&self, id: SecretId) -> Option<(&PairingSecret, Role)> {
        self.invites.get(&id).map(|invite| (&invite.secret, invite.role))
    }

    /// Removes a used invite.
    pub(super) fn remove(&mut self, id: SecretId) {
        self.invites.remove(&id);
    }

    pub(super) fn clear(&mut self) {
        self.invites.clear();
    }

    pub(super) fn sweep(&mut self, at: Instant) {
        self.invites.retain(|_, invite| invite.expires > at);
    }

    pub(super) fn next_timeout(&self) -> Option<Instant> {
        self.invites.values().map(|invite| invite.expires).min()
    }

    pub(super) fn view(&self) -> Vec<InviteView> {
        self.invites
            .iter()
            .map(|(id, invite)| InviteView {
                id: display_id(*id),
                role: invite.role,
                expires: invite.expires_wall,
            })
            .collect()
    }
}

fn display_id(id: SecretId) -> String {
    hex(&id.0)
}
