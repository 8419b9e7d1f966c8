//! Password that Covey generates for a cluster's first repository.
//!
//! It is on disk, encrypted for this node, before a repository depends on it. A set-up that has
//! failed or was killed can therefore be repeated.

use std::{fs, io};

use covey_node::NodeHandle;
use covey_node_logic::secrets::Envelope;
use covey_os::{entropy, task::spawn_blocking, volume};
use covey_types::{secret::SecretValue, wire};

use super::{BackupError, blocking};

const FILE: &str = "backup-setup";
/// Characters of a password, without those that look alike on paper: `0`, `1`, `l`, `o`.
const ALPHABET: &str = "abcdefghijkmnpqrstuvwxyz23456789";

/// Returns the password of an unfinished set-up, or else stores a new one.
pub(crate) async fn load_or_generate(node: &NodeHandle) -> Result<SecretValue, BackupError> {
    if let Some(password) = load(node).await? {
        return Ok(password);
    }

    let password = generate()?;
    let randomness = [entropy::bytes()?, entropy::bytes()?];
    let envelope = Envelope::seal(randomness, node.id(), FILE.as_bytes(), &wire::encode(&password))
        .ok_or_else(|| not_stored("it has no valid key"))?;

    let path = node.data_dir().join(FILE);
    blocking(move || volume::replace_private(&path, &wire::encode(&envelope)).map_err(not_stored))
        .await?;
    Ok(password)
}

/// Deletes the file, once the cluster has stored a password.
pub(super) async fn discard(node: &NodeHandle) {
    let path = node.data_dir().join(FILE);
    let _ = spawn_blocking(move || fs::remove_file(path)).await;
}

async fn load(node: &NodeHandle) -> Result<Option<SecretValue>, BackupError> {
    let path = node.data_dir().join(FILE);
    let stored = blocking(move || match fs::read(path) {
        Ok(bytes) => Ok(wire::decode::<Envelope>(&bytes).ok()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(not_stored(error)),
    });
    let Some(envelope) = stored.await? else { return Ok(None) };

    let text = node
        .read(move |node| node.open_envelope(&envelope, FILE.as_bytes()))
        .await?;
    Ok(text.and_then(|text| wire::decode(&text).ok()))
}

/// Returns 120 random bits, as six groups of four characters.
fn generate() -> Result<SecretValue, BackupError> {
    let mut password = String::new();
    for (index, byte) in entropy::bytes::<24>()?.into_iter().enumerate() {
        if index > 0 && index % 4 == 0 {
            password.push('-');
        }
        password.extend(ALPHABET.chars().nth(usize::from(byte) % ALPHABET.len()));
    }
    SecretValue::new(password).map_err(not_stored)
}

fn not_stored(cause: impl std::fmt::Display) -> BackupError {
    BackupError::Refused(format!(
        "this computer can't store the backup's password: {cause}. Fix its disk first"
    ))
}
