//! Identity file: an Ed25519 key pair, created once and never replaced.
//!
//! The public key is the id of the node. A new key would make the node a stranger to its cluster,
//! so a damaged file is an error that a person has to resolve.

use std::{
    fs::File,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

use covey_os::{
    entropy::{self, EntropyError},
    volume,
};
use ed25519_dalek::SigningKey;

/// The identity cannot be read or created. An existing file is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// Restore the file from a backup; or move it away to start as a new node, unknown to the
    /// cluster.
    #[error("the identity file {} is damaged; restore it from a backup, or move it away to start \
        as a new computer", .0.display())]
    Damaged(PathBuf),
    /// Repair the file's permissions, or the disk.
    #[error("the identity file {} cannot be used", path.display())]
    Io { path: PathBuf, source: io::Error },
    /// No random bytes are available for a new key.
    #[error(transparent)]
    Entropy(#[from] EntropyError),
}

/// Reads the identity at `path`, or creates one if the file is missing.
///
/// The caller holds the lock of the folder. The file contains both the secret and the public key,
/// so that damage is detected.
pub(crate) fn load_or_create(path: &Path) -> Result<SigningKey, IdentityError> {
    let io_error = |source| IdentityError::Io { path: path.to_owned(), source };

    if let Some(key) = read(path)? {
        File::open(path)
            .and_then(|file| restrict_access(&file))
            .map_err(io_error)?;
        return Ok(key);
    }

    let key = SigningKey::from_bytes(&entropy::bytes()?);
    volume::replace_private(path, &key.to_keypair_bytes()).map_err(io_error)?;
    tracing::info!("identity made");
    Ok(key)
}

/// Reads the identity at `path`; `None` if the file is missing. Changes nothing.
pub(super) fn read(path: &Path) -> Result<Option<SigningKey>, IdentityError> {
    let io_error = |source| IdentityError::Io { path: path.to_owned(), source };

    let file = match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => file.map_err(io_error)?,
    };

    // Read one byte more than a key pair has, so that a longer file counts as damaged.
    let mut bytes = Vec::with_capacity(64);
    file.take(65).read_to_end(&mut bytes).map_err(io_error)?;

    let key = parse_key_pair(&bytes).ok_or_else(|| IdentityError::Damaged(path.to_owned()))?;
    Ok(Some(key))
}

/// Parses a secret and a public key; `None` if the length is wrong or the keys do not match.
fn parse_key_pair(bytes: &[u8]) -> Option<SigningKey> {
    let pair = <[u8; 64]>::try_from(bytes).ok()?;
    SigningKey::from_keypair_bytes(&pair).ok()
}

/// Removes the access rights of other users.
#[cfg(unix)]
fn restrict_access(file: &File) -> io::Result<()> {
    use std::os::unix::fs::PermissionsExt as _;

    let mut permissions = file.metadata()?.permissions();
    if permissions.mode() & 0o077 != 0 {
        tracing::warn!("identity file was open to other users");
        permissions.set_mode(0o600);
        file.set_permissions(permissions)?;
    }
    Ok(())
}

#[cfg(not(unix))]
fn restrict_access(_: &File) -> io::Result<()> {
    Ok(())
}
