//! Former admins that can still decrypt the backup.
//!
//! A password unlocks the master key of a repository, which restic cannot replace. So a replaced
//! envelope leaves a mark with the id of its repository.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{NodeId, secret::SecretValue};

use crate::{
    node::{Node, admins::AdminSecret},
    records::{BackupConfig, SharedKey, SharedValue},
};

/// Nodes that have had each earlier password, by its hash. Only admins may read this, because a
/// hash allows guessing.
pub(super) type PasswordCustodians = BTreeMap<String, BTreeSet<NodeId>>;

impl Node {
    /// Returns the former admins that have had a password of the current repository.
    pub(super) fn former_backup_readers(&self) -> BTreeSet<NodeId> {
        let Some(config) = self.last_backup_config() else {
            return BTreeSet::new();
        };

        let mut readers = BTreeSet::from_iter(self.backup_readers());
        for entry in self.gossip.shared().range(AdminSecret::BackupAccess.keys()) {
            if let (SharedKey::BackupAccess(_, node), SharedValue::FormerBackup(repository)) = entry
                && *repository == config.repository
            {
                readers.insert(*node);
            }
        }
        readers.retain(|node| !self.is_admin(*node));
        readers
    }

    /// Replaces the envelopes with marks, before `new` takes effect with `password`.
    pub(super) fn retire_backup_access(
        &mut self,
        new: &BackupConfig,
        password: &SecretValue,
    ) -> PasswordCustodians {
        let Some(old) = self.last_backup_config() else {
            return PasswordCustodians::new();
        };

        // Without the access, assume that the password stays.
        let (old_hash, mut custodians) = match self.open_backup_access() {
            Some(access) => (hash(&access.password), access.password_custodians),
            None => (hash(password), PasswordCustodians::new()),
        };
        for (key, _) in self.gossip.shared().range(AdminSecret::BackupAccess.keys()) {
            if let SharedKey::BackupAccess(version, node) = key
                && *version == old.version
            {
                custodians.entry(old_hash.clone()).or_default().insert(*node);
            }
        }

        // A password that stays or comes back also opens a new repository.
        for node in custodians.get(&hash(password)).into_iter().flatten() {
            if !self.is_admin(*node) {
                let mark = SharedValue::FormerBackup(new.repository.clone());
                self.share_backup(SharedKey::BackupAccess(new.version, *node), mark);
            }
        }

        for (version, node) in self.admin_envelopes(AdminSecret::BackupAccess) {
            let mark = SharedValue::FormerBackup(old.repository.clone());
            self.share_backup(SharedKey::BackupAccess(version, node), mark);
        }
        custodians
    }
}

fn hash(password: &SecretValue) -> String {
    blake3::hash(password.reveal().as_bytes()).to_string()
}
