//! Secrets of agents: values for the agents of this node, and transfer to another cluster.

use covey_types::{
    hlc::Stamp,
    ids::Name,
    secret::{SecretName, SecretValue},
    time::{Now, Wall},
};

use crate::{
    node::Node,
    secrets::{self, MissingSecret, SecretView},
};

impl Node {
    /// Takes fresh randomness of the operating system for the keys of the next step.
    pub fn set_entropy(&mut self, entropy: [u8; 32]) {
        self.out.set_entropy(entropy);
    }

    /// Returns all secrets without their values, ordered by name.
    #[must_use]
    pub fn secrets(&self) -> Vec<SecretView> {
        secrets::views(&self.gossip)
    }

    /// Returns the values of secrets, for an agent that starts on this node.
    ///
    /// # Errors
    ///
    /// Returns the first secret that this node cannot read.
    pub fn open_secrets(
        &self,
        names: &[SecretName],
    ) -> Result<Vec<(SecretName, SecretValue)>, MissingSecret> {
        let open = |name: &SecretName| {
            let value = secrets::open(name, &self.key, &self.gossip);
            value.map(|value| (name.clone(), value)).ok_or_else(|| MissingSecret(name.clone()))
        };
        names.iter().map(open).collect()
    }

    /// Retries the agents that could not start on this node because the secret `name` was missing.
    pub(super) fn on_secret(&mut self, name: &SecretName) {
        if secrets::open(name, &self.key, &self.gossip).is_some() {
            self.supervision.retry_agents_with(name, &self.gossip, &mut self.out);
        }
    }

    /// Retries an agent that lacked a secret at its start, if the secret has arrived meanwhile.
    pub(super) fn on_failed_start(&mut self, name: &Name, error: &str) {
        let spec = self.spec(name).cloned();
        for secret in spec.iter().flat_map(|spec| &spec.secrets) {
            if MissingSecret(secret.clone()).to_string() == error {
                self.on_secret(secret);
            }
        }
    }

    /// Returns the secrets of this node's user, which are transferred to another cluster.
    pub(super) fn own_secrets(&self) -> Vec<(SecretName, SecretValue)> {
        let own_secrets = self.secrets().into_iter().filter(|secret| secret.owner == self.me);
        own_secrets
            .filter_map(|SecretView { name, .. }| {
                let value = secrets::open(&name, &self.key, &self.gossip)?;
                Some((name, value))
            })
            .collect()
    }

    /// Writes the transferred secrets to the new cluster with the oldest possible stamp, so that
    /// existing secrets of the same name win.
    pub(super) fn import_secrets(&mut self, now: Now, imported: &[(SecretName, SecretValue)]) {
        let oldest_stamp = Stamp { wall: Wall(0), counter: 0, node: self.me };
        for (name, value) in imported {
            let readers = std::iter::once(self.me);
            for (key, value) in
                secrets::seal(self.me, now.wall, name, value, readers, &mut self.out)
            {
                self.gossip.adopt(now, key, oldest_stamp, value, &mut self.out);
            }
        }
    }
}
