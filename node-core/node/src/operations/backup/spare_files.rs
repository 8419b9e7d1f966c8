//! Spare copies of the repository's `config` and key files, which admins keep with the password.
//!
//! One flipped bit in these small files would otherwise make every backup unreadable.

use covey_node_logic::records::SpareFiles;
use covey_restic::{FileKind, Storage, StorageError};

/// Maximum number of copied keys, because each admin's copy is a shared value.
const MAX_KEYS: usize = 8;

/// Copies the files of a repository that has just been opened. Blocks.
pub(super) fn copy(storage: &dyn Storage) -> Result<SpareFiles, StorageError> {
    let mut keys = Vec::new();
    for file in storage.list(FileKind::Key)?.into_iter().take(MAX_KEYS) {
        let content = storage.read(FileKind::Key, &file.name)?;
        keys.push((file.name, content.to_vec()));
    }

    Ok(SpareFiles { config: storage.read(FileKind::Config, "config")?.to_vec(), keys })
}

/// Replaces the files that differ from their copies, and returns their names. Blocks.
pub(super) fn repair(
    storage: &dyn Storage,
    mut spares: SpareFiles,
) -> Result<Vec<String>, StorageError> {
    // A key that is gone may have been revoked, and a repository without our keys is another one.
    let stored_keys = storage.list(FileKind::Key)?;
    spares
        .keys
        .retain(|(name, _)| stored_keys.iter().any(|file| file.name == *name));
    if spares.keys.is_empty() {
        return Ok(Vec::new());
    }

    let mut repaired = Vec::new();
    for (name, content) in spares.keys {
        if storage.read(FileKind::Key, &name)? != content {
            storage.write(FileKind::Key, &name, content.into())?;
            repaired.push(name);
        }
    }

    if storage.list(FileKind::Config)?.is_empty()
        || storage.read(FileKind::Config, "config")? != spares.config
    {
        storage.write(FileKind::Config, "config", spares.config.into())?;
        repaired.push("config".to_owned());
    }
    Ok(repaired)
}
