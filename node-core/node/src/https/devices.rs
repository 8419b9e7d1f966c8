//! Browsers on other devices that may open the panel of this node, and their pairing.
//!
//! A person begins a pairing on this computer, and gets a code that is valid once and for a short
//! time. The browser on the device exchanges this code for a lasting key, which carries its role.
//! Pairings for the cluster's domain are shared values instead: see [`DeviceRecord`].

use std::{collections::BTreeMap, path::PathBuf, sync::Arc};

use covey_node_logic::records::{DeviceRecord, DeviceRole};
use covey_os::entropy;
use covey_types::{Name, ids::hex};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::client_keys::{KeyFile, KeyFileError, KeyScope};

impl KeyScope for DeviceRole {
    const OWNER: &'static str = "device";
}

/// Paired devices, and open pairings; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Devices {
    pub(crate) keys: KeyFile<DeviceRole>,
    /// Open pairings by the name of the device; a restart ends them.
    pairings: Arc<Mutex<BTreeMap<Name, DevicePairing>>>,
}

/// Pairing whose code has not been used yet.
#[derive(Debug)]
struct DevicePairing {
    /// Hash of the code; hashes are compared in constant time.
    digest: blake3::Hash,
    role: DeviceRole,
    ends: Instant,
}

impl Devices {
    pub(super) fn open(path: PathBuf) -> Self {
        Self { keys: KeyFile::open(path), pairings: Arc::default() }
    }

    /// Returns `true` if a device is paired, or may pair now.
    pub(crate) fn is_panel_open(&self) -> bool {
        let now = Instant::now();
        self.keys.has_keys() || self.pairings.lock().values().any(|pairing| pairing.ends > now)
    }

    /// Opens a pairing, and returns its code. An earlier code for this name becomes void. Blocks on
    /// the disk.
    pub(crate) fn begin_pairing(
        &self,
        name: Name,
        role: DeviceRole,
    ) -> Result<String, KeyFileError> {
        if self.keys.list()?.iter().any(|key| key.name == name) {
            return Err(KeyFileError::Exists(DeviceRole::OWNER, name));
        }

        let code = hex(&entropy::bytes::<16>()?);
        let now = Instant::now();
        let digest = blake3::hash(code.as_bytes());

        let mut pairings = self.pairings.lock();
        pairings.retain(|_, pairing| pairing.ends > now);
        pairings
            .insert(name, DevicePairing { digest, role, ends: now + DeviceRecord::PAIRING_TIME });

        Ok(code)
    }

    /// Consumes a code, and returns the secret key of the device; `None` for an invalid code.
    /// Blocks on the disk if the code is valid.
    pub(crate) fn finish_pairing(&self, code: &str) -> Result<Option<String>, KeyFileError> {
        let digest = blake3::hash(code.as_bytes());

        // Hold the lock until the key is stored. Otherwise a concurrent `revoke` could remove the
        // code, find no key yet, and leave the device paired.
        let mut pairings = self.pairings.lock();
        let now = Instant::now();
        let found = pairings
            .iter()
            .find(|(_, pairing)| pairing.digest == digest && pairing.ends > now);
        let Some((name, pairing)) = found else { return Ok(None) };
        let name = name.clone();
        let role = pairing.role;

        // The code is consumed last, so that it stays valid if the key cannot be stored.
        let key = self.keys.add(name.clone(), role)?;
        pairings.remove(&name);
        tracing::info!(device = %name, ?role, "device paired");

        Ok(Some(key))
    }

    /// Deletes the key of a device, or its open pairing. Blocks on the disk.
    pub(crate) fn revoke(&self, name: &Name) -> Result<(), KeyFileError> {
        let was_pairing = self.pairings.lock().remove(name).is_some();
        match self.keys.revoke(name) {
            Err(KeyFileError::Unknown(..)) if was_pairing => Ok(()),
            result => result,
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn code_pairs_once_and_only_in_time() {
        let folder = tempfile::tempdir().unwrap();
        let devices = Devices::open(folder.path().join("devices.json"));
        let name = |text| Name::new(text).unwrap();
        let begin = |text| devices.begin_pairing(name(text), DeviceRole::Responder);
        let finish = |code: &str| devices.finish_pairing(code).unwrap();
        assert!(!devices.is_panel_open());

        let late = begin("tablet").unwrap();
        advance(DeviceRecord::PAIRING_TIME).await;
        assert!(!devices.is_panel_open());
        assert_eq!(finish(&late), None);
        let [withdrawn, replaced, code] = ["tv", "phone", "phone"].map(|text| begin(text).unwrap());
        devices.revoke(&name("tv")).unwrap();
        let key = finish(&code).unwrap();

        assert_eq!(devices.keys.find(&key).unwrap().scope, DeviceRole::Responder);
        assert_eq!([finish(&code), finish(&replaced), finish(&withdrawn)], [None, None, None]);
        assert!(matches!(begin("phone"), Err(KeyFileError::Exists(..))));
    }
}
