//! Commands of users: set, share and remove secrets.
//!
//! Only admins give these commands; the `actor` is the node whose user did. The *audience* of a
//! secret is the list of members that may read it.
//!
//! Covey also stores compose files as secrets, split into *parts*. Users don't manage these, so
//! they cause no events.

use std::sync::Arc;

use covey_types::{
    agent::ProjectDocument, audience::Audience, certificate::Role, event::EventKind, ids::NodeId,
    secret::SecretName, time::Wall,
};

use super::{
    SecretValues, cipher,
    machine::readers,
    read::{reader_lists, secrets, wrapped_keys},
};
use crate::{
    outbox::{CommandError, Outbox},
    records::{SealedSecret, SharedKey, SharedValue, WrappedKey},
    supervision::LocalView,
};

/// Maximum number of secrets: fifty stacks with an environment file of a hundred lines each. A
/// secret has a key per reader, so twenty readers store 100,000 keys. Parts of compose files count
/// separately, up to the same number.
pub const MAX_SECRETS: usize = 5_000;

/// Sets or changes a secret. Without `audience`, a new secret gets the default audience, and an
/// existing one keeps its readers.
///
/// `actor` becomes the owner if the secret is new, or if its owner is no longer an admin.
///
/// # Errors
///
/// Returns [`CommandError::TooManySecrets`] for another secret beyond [`MAX_SECRETS`], and the
/// errors of [`share`] about the audience.
pub fn set(
    actor: NodeId,
    name: SecretName,
    mut values: SecretValues,
    audience: Option<Audience>,
    is_automatic: bool,
    view: LocalView<'_>,
    out: &mut Outbox,
) -> Result<(), CommandError> {
    let rights = view.secret_rights();
    let exists = rights.secret(&name).is_some();

    let owner = if exists {
        let owner = owner_of(&name, view)?;
        if view.roster.role(owner) == Some(Role::Admin) {
            owner
        } else {
            actor
        }
    } else {
        check_room_for(&name, 1, view)?;
        actor
    };

    let stored_audience = rights.audience(&name);
    let audience = match (audience, stored_audience) {
        (Some(audience), _) => checked_audience(audience, view)?,
        (None, Some((_, audience))) => audience.clone(),
        // The owner's audience has not reached this node yet. It may be narrower than the default,
        // so to be safe only the actor gets to read the new value.
        (None, None) if exists => Audience::Only([actor].into()),
        (None, None) => Audience::default(),
    };

    // Writing an unchanged audience could undo a concurrent change of it.
    if stored_audience != Some((owner, &audience)) {
        write_audience(&name, owner, audience.clone(), out);
    }

    // The list of a former owner would apply again if that node got the secret back.
    for (author, _) in reader_lists(&name, view.gossip).filter(|(author, _)| *author != owner) {
        out.write_shared(SharedKey::SecretReaders(name.clone(), author), SharedValue::Deleted);
    }

    // The previous value is encrypted together with the new one. Drop it if that would reveal it to
    // a member that was not allowed to read it.
    if readers(owner, &audience, view).any(|reader| rights.denies_reading(&name, reader)) {
        values.previous = None;
    }

    let new_readers = readers(owner, &audience, view);
    let at = view.now.wall;
    for (key, value) in seal(owner, at, &name, &values, is_automatic, new_readers, out) {
        out.write_shared(key, value);
    }

    if !ProjectDocument::is_part(&name) {
        out.event_by(actor, EventKind::SecretSet { name });
    }
    Ok(())
}

/// Checks that [`set`] would accept each of `names` without an audience, so that a command can set
/// all of them or none.
///
/// # Errors
///
/// Returns [`CommandError::TooManySecrets`] if the new ones exceed [`MAX_SECRETS`].
pub fn check_settable<'a>(
    names: impl Iterator<Item = &'a SecretName>,
    view: LocalView<'_>,
) -> Result<(), CommandError> {
    let mut new_count = 0;
    for name in names {
        if view.secret_rights().secret(name).is_none() {
            new_count += 1;
            check_room_for(name, new_count, view)?;
        }
    }

    Ok(())
}

/// Chooses the readers of a secret.
///
/// # Errors
///
/// Returns [`CommandError::NoSecret`] if the secret is unknown, [`CommandError::NoNode`] for a
/// reader that is no member, and [`CommandError::Invalid`] for an observer.
pub fn share(
    actor: NodeId,
    name: SecretName,
    audience: Audience,
    view: LocalView<'_>,
    out: &mut Outbox,
) -> Result<(), CommandError> {
    let owner = owner_of(&name, view)?;
    let audience = checked_audience(audience, view)?;
    write_audience(&name, owner, audience, out);

    if !ProjectDocument::is_part(&name) {
        out.event_by(actor, EventKind::SecretShared { name });
    }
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
    let owner = owner_of(&name, view)?;

    for (reader, _) in wrapped_keys(&name, view.gossip) {
        out.write_shared(SharedKey::WrappedKey(name.clone(), reader), SharedValue::Deleted);
    }
    out.write_shared(SharedKey::Secret(name.clone()), SharedValue::Deleted);
    out.write_shared(SharedKey::SecretReaders(name.clone(), owner), SharedValue::Deleted);

    if !ProjectDocument::is_part(&name) {
        out.event_by(actor, EventKind::SecretRemoved { name });
    }
    Ok(())
}

/// Checks that `count` new secrets like `name` stay within [`MAX_SECRETS`].
fn check_room_for(
    name: &SecretName,
    count: usize,
    view: LocalView<'_>,
) -> Result<(), CommandError> {
    let is_part = ProjectDocument::is_part(name);
    let same_kind =
        secrets(view.gossip).filter(|(other, _)| ProjectDocument::is_part(other) == is_part);
    if same_kind.count() + count > MAX_SECRETS {
        return Err(CommandError::TooManySecrets { max: MAX_SECRETS });
    }

    Ok(())
}

fn owner_of(name: &SecretName, view: LocalView<'_>) -> Result<NodeId, CommandError> {
    let secret = view.secret_rights().secret(name);
    secret
        .map(|secret| secret.owner)
        .ok_or_else(|| CommandError::NoSecret { name: name.clone() })
}

/// Returns `audience` if each of its nodes can be a reader.
fn checked_audience(audience: Audience, view: LocalView<'_>) -> Result<Audience, CommandError> {
    if let Audience::Only(nodes) = &audience {
        for &node in nodes {
            let role = view.roster.role(node).ok_or(CommandError::NoNode { node })?;
            if role == Role::Observer {
                let value = "an observer, which reads no secrets".to_owned();
                return Err(CommandError::Invalid { field: "audience", value });
            }
        }
    }

    Ok(audience)
}

fn write_audience(name: &SecretName, owner: NodeId, audience: Audience, out: &mut Outbox) {
    let key = SharedKey::SecretReaders(name.clone(), owner);
    out.write_shared(key, SharedValue::SecretReaders(Arc::new(audience)));
}

/// Encrypts `values` under a new key, and wraps that key for each of `readers`. Returns the shared
/// values to write.
///
/// `at` is the time of the change.
pub fn seal(
    owner: NodeId,
    at: Wall,
    name: &SecretName,
    values: &SecretValues,
    is_automatic: bool,
    readers: impl Iterator<Item = NodeId>,
    out: &mut Outbox,
) -> Vec<(SharedKey, SharedValue)> {
    // `seed` returns 32 fresh random bytes on each call.
    let key = out.seed();
    let version = u64::from_be_bytes(out.seed().first_chunk().copied().unwrap_or_default());
    let label = cipher::label(name, owner, version);
    let sealed = cipher::encrypt(key, &label, &values.encode());
    let secret = Arc::new(SealedSecret { owner, at, version, sealed, is_automatic });

    let mut writes =
        vec![(SharedKey::Secret(name.clone()), SharedValue::Secret(Arc::clone(&secret)))];
    for reader in readers {
        if let Some(write) = wrap(name, &secret, key, reader, out) {
            writes.push(write);
        }
    }

    writes
}

/// Encrypts the key of a value for `reader`; `None` if the id of the reader is not a secure public
/// key.
pub(super) fn wrap(
    name: &SecretName,
    secret: &SealedSecret,
    key: [u8; 32],
    reader: NodeId,
    out: &mut Outbox,
) -> Option<(SharedKey, SharedValue)> {
    let label = cipher::label(name, secret.owner, secret.version);
    let sealed = cipher::wrap(out.seed(), reader, &label, key)?;
    let wrapped = WrappedKey { version: secret.version, sealed: Some(sealed) };
    Some((SharedKey::WrappedKey(name.clone(), reader), SharedValue::WrappedKey(Arc::new(wrapped))))
}
