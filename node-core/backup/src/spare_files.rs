//! Spare copies of the repository's `config` and key files, which admins keep with the password.
//!
//! One flipped bit or bad sector in these small files would otherwise make every backup unreadable.

use bytes::Bytes;
use covey_node_logic::records::SpareFiles;
use covey_restic::{FileKind, Storage, StorageError};

/// Maximum number of copied keys, because each admin's copy is a shared value.
const MAX_KEYS: usize = 8;

/// Copies the files of a repository that has just been opened. Blocks.
pub(super) fn copy(storage: &dyn Storage) -> Result<SpareFiles, StorageError> {
    let mut keys = Vec::new();
    for file in storage.list(FileKind::Key)?.into_iter().take(MAX_KEYS) {
        match storage.read(FileKind::Key, &file.name) {
            // Our key has just been read, so this is the key of another password.
            Err(StorageError::Other(_) | StorageError::Denied) => {}
            content => keys.push((file.name, content?.to_vec())),
        }
    }

    Ok(SpareFiles { config: storage.read(FileKind::Config, "config")?.to_vec(), keys })
}

/// Replaces the files that are unreadable or differ from their copies, and returns their names. Blocks.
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
        if is_damaged(storage.read(FileKind::Key, &name), &content)? {
            storage.write(FileKind::Key, &name, content.into())?;
            repaired.push(name);
        }
    }

    if storage.list(FileKind::Config)?.is_empty()
        || is_damaged(storage.read(FileKind::Config, "config"), &spares.config)?
    {
        storage.write(FileKind::Config, "config", spares.config.into())?;
        repaired.push("config".to_owned());
    }
    Ok(repaired)
}

/// Judges a file by the outcome of reading it. If a read error was transient, the atomic write of
/// the same bytes does no harm.
fn is_damaged(stored: Result<Bytes, StorageError>, spare: &[u8]) -> Result<bool, StorageError> {
    match stored {
        Err(StorageError::Other(_)) => Ok(true),
        stored => Ok(stored? != spare),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bad_sector_is_damage_but_a_refusal_is_not() {
        assert_eq!(is_damaged(Ok(Bytes::from_static(b"key")), b"key"), Ok(false));
        assert_eq!(is_damaged(Err(StorageError::Other("EIO".to_owned())), b"key"), Ok(true));
        assert_eq!(is_damaged(Err(StorageError::Denied), b"key"), Err(StorageError::Denied));
    }
}
