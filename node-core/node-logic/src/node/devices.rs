//! Devices that open the panel under the cluster's domain, on any admin that holds its address.
//!
//! A pairing is one shared value, in which the hash of the key replaces the hash of the code. If
//! two admins accept the same code during a partition, only one of the keys therefore survives.
//!
//! A revocation has a key of its own and no tombstone, so no write undoes it. Every admin repeats
//! it under its own id. That shows which admins know of it, and keeps it in force if the first
//! write becomes void with the role of its writer.

use std::{collections::BTreeSet, sync::Arc};

use covey_types::{
    agent::ProgramPolicy,
    ids::{Name, NodeId},
    time::{Now, Wall},
};

use crate::{
    node::Node,
    outbox::CommandError,
    records::{DeviceId, DeviceRecord, DeviceRole, SharedKey, SharedValue},
};

/// Change of the devices that are paired for the domain. Codes and keys are given as BLAKE3 hashes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeviceCommand {
    /// Opens a pairing.
    Begin { name: Name, role: DeviceRole, code: [u8; 32] },
    /// Exchanges a code for a key; [`CommandError::Invalid`] if the code is not open.
    Finish { code: [u8; 32], key: [u8; 32] },
    /// Revokes all keys and codes with this name.
    Revoke { name: Name },
}

/// Pairing for a domain that has not been revoked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DomainDevice {
    pub record: Arc<DeviceRecord>,
    /// Role of the device on this node, which may be lower than the role in the record.
    pub local_role: DeviceRole,
    pub fault: Option<DeviceFault>,
}

/// Reason why a code or a key is not accepted. The remedy is to pair the device again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeviceFault {
    /// The next owner of that domain could read the key from the browser.
    #[error("the cluster no longer uses that domain")]
    OtherDomain,
    /// The user of that computer may know the key.
    #[error("it was paired through a computer that is no longer an admin")]
    FormerAdmin,
}

impl Node {
    /// Returns the devices that are paired for a domain, including those with a fault.
    pub fn domain_devices(&self) -> impl Iterator<Item = DomainDevice> {
        self.unrevoked_devices().filter(|device| device.record.is_paired)
    }

    /// Returns the device whose key has this hash, if the key is valid.
    #[must_use]
    pub fn domain_device(&self, key: [u8; 32]) -> Option<DomainDevice> {
        // The comparison need not take constant time, because every member knows the hashes.
        self.domain_devices()
            .find(|device| device.record.digest == key && device.fault.is_none())
    }

    /// Returns `true` if a device is paired for the current domain, or may pair now.
    #[must_use]
    pub fn is_domain_panel_open(&self, now: Wall) -> bool {
        self.unrevoked_devices().any(|DomainDevice { record, fault, .. }| {
            fault.is_none() && (record.is_paired || record.has_open_code(now))
        })
    }

    /// Returns the admins that have not confirmed the revocation of every pairing with this name;
    /// `None` if no pairing ever had the name.
    #[must_use]
    pub fn admins_yet_to_revoke(&self, name: &Name) -> Option<Vec<NodeId>> {
        let ids = self.device_ids(name);
        if ids.is_empty() {
            return None;
        }

        let mut admins = self.admins();
        admins.retain(|admin| !ids.iter().all(|id| self.has_revoked_device(*admin, *id)));
        Some(admins)
    }

    pub(super) fn change_devices(
        &mut self,
        now: Now,
        command: DeviceCommand,
    ) -> Result<(), CommandError> {
        match command {
            DeviceCommand::Begin { name, role, code } => {
                let Some(domain) = self.domain() else {
                    return Err(CommandError::Invalid { field: "domain", value: String::new() });
                };

                let record = DeviceRecord {
                    name,
                    role,
                    domain: domain.to_string(),
                    creator: self.me,
                    is_paired: false,
                    digest: code,
                    created: now.wall,
                };
                self.share_device(now, DeviceId::of(&code), record);
            }
            DeviceCommand::Finish { code, key } => {
                let open =
                    self.unrevoked_devices().find(|DomainDevice { record, fault, .. }| {
                        fault.is_none() && record.digest == code && record.has_open_code(now.wall)
                    });
                let Some(open) = open else {
                    return Err(CommandError::Invalid { field: "code", value: String::new() });
                };

                let record = DeviceRecord {
                    is_paired: true,
                    digest: key,
                    created: now.wall,
                    ..Arc::unwrap_or_clone(open.record)
                };
                self.share_device(now, DeviceId::of(&code), record);
            }
            // Expired codes count too: an unreachable admin may have accepted one in time.
            DeviceCommand::Revoke { name } => {
                for id in self.device_ids(&name) {
                    self.revoke_device(now, id);
                }
            }
        }

        Ok(())
    }

    /// Repeats the revocations of the other admins, if this node is an admin that can store them.
    pub(super) fn confirm_device_revocations(&mut self, now: Now) {
        if self.is_admin(self.me) && self.read_only.is_none() {
            for id in self.revoked_devices() {
                self.revoke_device(now, id);
            }
        }
    }

    fn revoke_device(&mut self, now: Now, id: DeviceId) {
        if !self.has_revoked_device(self.me, id) {
            let key = SharedKey::DeviceRevoked(id, self.me);
            self.gossip.share(now, key, SharedValue::DeviceRevoked, &mut self.out);
        }
    }

    fn share_device(&mut self, now: Now, id: DeviceId, record: DeviceRecord) {
        let value = SharedValue::Device(Arc::new(record));
        self.gossip.share(now, SharedKey::Device(id), value, &mut self.out);
    }

    pub(super) fn unrevoked_devices(&self) -> impl Iterator<Item = DomainDevice> {
        let revoked = self.revoked_devices();
        self.device_records()
            .filter(move |(id, _)| !revoked.contains(id))
            .filter_map(|(id, record)| self.assess_device(id, record))
    }

    fn assess_device(&self, id: DeviceId, record: &Arc<DeviceRecord>) -> Option<DomainDevice> {
        let writer = self.gossip.shared().stamp(&SharedKey::Device(id))?.node;
        let fault = if self.domain().is_none_or(|domain| domain.as_str() != record.domain) {
            Some(DeviceFault::OtherDomain)
        } else if !self.is_admin(record.creator) || !self.is_admin(writer) {
            Some(DeviceFault::FormerAdmin)
        } else {
            None
        };

        // A device acts as the user of this computer. Another admin must not use that to run
        // programs that this computer refuses.
        let is_own = record.creator == self.me && writer == self.me;
        let runs_all_programs =
            matches!(self.profile.programs, None | Some(ProgramPolicy::Cluster));
        let local_role = if is_own || runs_all_programs {
            record.role
        } else {
            record.role.min(DeviceRole::Responder)
        };

        Some(DomainDevice { record: Arc::clone(record), local_role, fault })
    }

    fn device_ids(&self, name: &Name) -> Vec<DeviceId> {
        self.device_records()
            .filter(|(_, record)| record.name == *name)
            .map(|(id, _)| id)
            .collect()
    }

    fn device_records(&self) -> impl Iterator<Item = (DeviceId, &Arc<DeviceRecord>)> {
        let first = SharedKey::Device(DeviceId([0; 8]));
        let last = SharedKey::Device(DeviceId([u8::MAX; 8]));

        self.gossip
            .shared()
            .range(first..=last)
            .filter_map(|entry| match entry {
                (SharedKey::Device(id), SharedValue::Device(record)) => Some((*id, record)),
                _ => None,
            })
    }

    fn revoked_devices(&self) -> BTreeSet<DeviceId> {
        let first = SharedKey::DeviceRevoked(DeviceId([0; 8]), NodeId([0; 32]));
        let last = SharedKey::DeviceRevoked(DeviceId([u8::MAX; 8]), NodeId([u8::MAX; 32]));

        let mut ids = BTreeSet::new();
        for (key, _) in self.gossip.shared().range(first..=last) {
            if let SharedKey::DeviceRevoked(id, _) = key {
                ids.insert(*id);
            }
        }
        ids
    }

    fn has_revoked_device(&self, admin: NodeId, id: DeviceId) -> bool {
        self.gossip
            .shared()
            .get(&SharedKey::DeviceRevoked(id, admin))
            .is_some()
    }
}
