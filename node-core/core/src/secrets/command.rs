//! Commands of users: set and remove secrets.

use std::sync::Arc;

use covey_types::{
    event::EventKind,
    ids::NodeId,
    secret::{SecretName, SecretValue},
    time::Wall,
};

use super::{
    cipher,
    machine::readers,
    read::{find, secrets, wrapped_keys},
};
use crate::{
    outbox::{CommandError, Outbox},
    records::{SealedSecret, SharedKey, SharedValue, WrappedKey},
    supervision::LocalView,
};

/// Maximum number of secrets: each has a key per reader, so a hundred readers store 100,000 keys.
pub const MAX_SECRETS: usize = 1_000;

/// Sets or changes a secret of the user of `actor`.
///
/// # Errors
///
/// Returns [`CommandError::TooManySecrets`] for another secret beyond [`MAX_SECRETS`].
pub fn set(
    actor: NodeId,
    name: SecretName,
    value: &SecretValue,
    view: LocalView<'_>,
    out: &mut Outbox,
) -> Result<(), CommandError> {
    let gossip = view.gossip;
    if find(&name, gossip).is_none() && secrets(gossip).count() >= MAX_SECRETS {
        return Err(CommandError::TooManySecrets { max: MAX_SECRETS });
    }
    for (key, value) in seal(actor, view.now.wall, &name, value, readers(actor, view), out) {
        out.write_shared(key, value);
    }
    out.event_by(actor, EventKind::SecretSet { name });
    Ok(())
}

/// Removes a secret. Running agents keep the environment variable with its value.
///
/// # Errors
///
/// Returns [`CommandError::NoSecret`] if the secret is unknown.
pub fn remove(
    actor: NodeId,
    name: SecretName,
    view: LocalView<'_>,
    out: &mut Outbox,
) -> Result<(), CommandError> {
    if find(&name, view.gossip).is_none() {
        return Err(CommandError::NoSecret { name });
    }
    let keys = wrapped_keys(&name, view.gossip);
    let keys = keys.map(|(node, _)| SharedKey::WrappedKey(name.clone(), node));
    for key in keys.chain([SharedKey::Secret(name.clone())]) {
        out.write_shared(key, SharedValue::Deleted);
    }
    out.event_by(actor, EventKind::SecretRemoved { name });
    Ok(())
}

/// Encrypts `value` under a new key, and wraps that key for each of `readers`. Returns the shared
/// values to write.
///
/// `owner` is the node whose user set the value, and `at` is the time of the change.
pub fn seal(
    owner: NodeId,
    at: Wall,
    name: &SecretName,
    value: &SecretValue,
    readers: impl Iterator<Item = NodeId>,
    out: &mut Outbox,
) -> Vec<(SharedKey, SharedValue)> {
    let key = out.seed();
    let version = u64::from_be_bytes(out.seed().first_chunk().copied().unwrap_or_default());
    let sealed = cipher::encrypt(key, &cipher::label(name, version), value.reveal().as_bytes());
    let secret = SealedSecret { owner, at, version, sealed };
    let secret = (SharedKey::Secret(name.clone()), SharedValue::Secret(Arc::new(secret)));
    let reader_keys = readers.filter_map(|reader| wrap(name, version, key, reader, out));
    std::iter::once(secret).chain(reader_keys).collect()
}

/// Encrypts the key of a value for `reader`; `None` if the id of the reader is not a secure public
/// key.
pub(super) fn wrap(
    name: &SecretName,
    version: u64,
    key: [u8; 32],
    reader: NodeId,
    out: &mut Outbox,
) -> Option<(SharedKey, SharedValue)> {
    let sealed = cipher::wrap(out.seed(), reader, &cipher::label(name, version), key)?;
    let wrapped = WrappedKey { version, sealed: Some(sealed) };
    Some((SharedKey::WrappedKey(name.clone(), reader), SharedValue::WrappedKey(Arc::new(wrapped))))
}
