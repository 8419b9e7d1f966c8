//! Commands of users: set, share and remove secrets.
//!
//! Each command checks the rights of the `actor`, the node whose user gave it, and then writes
//! shared values. The *audience* of a secret is the list of members that may read it.
//!
//! Any operator can overwrite a secret and thus become its owner, but it cannot delete the former
//! owner's audience. If such a leftover list restricts the readers, the secret is *disputed*. The
//! next value must not simply go to whoever the new owner has chosen.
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
/// `actor` becomes the owner if the secret is new or disputed, or if its owner is no longer an
/// operator. Without `audience`, a disputed secret gets only the readers that all its lists permit.
///
/// # Errors
///
/// Returns [`CommandError::TooManySecrets`] for another secret beyond [`MAX_SECRETS`], and the
/// errors of [`share`] about the actor and the audience.
pub fn set(
    actor: NodeId,
    name: SecretName,
    mut values: SecretValues,
    audience: Option<Audience>,
    view: LocalView<'_>,
    out: &mut Outbox,
) -> Result<(), CommandError> {
    let rights = view.secret_rights();
    let common_readers = readers_if_disputed(actor, &name, view);
    let exists = rights.secret(&name).is_some();

    let owner = if exists {
        let owner = checked_owner(actor, &name, view)?;
        let is_operator = view.roster.role(owner) >= Some(Role::Operator);
        let is_disputed = common_readers.is_some();
        if is_operator && !is_disputed { owner } else { actor }
    } else {
        check_room_for(&name, view)?;
        actor
    };

    let stored_audience = rights.audience(&name);
    let audience = match (audience.or(common_readers), stored_audience) {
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

    // An admin settles a dispute, by deleting all audiences but the owner's.
    if view.roster.role(actor) == Some(Role::Admin) {
        for (author, _) in reader_lists(&name, view.gossip) {
            if author != owner {
                let key = SharedKey::SecretReaders(name.clone(), author);
                out.write_shared(key, SharedValue::Deleted);
            }
        }
    }

    // The previous value is encrypted together with the new one. Drop it if that would reveal it to
    // a member that was not allowed to read it.
    if readers(owner, &audience, view).any(|reader| rights.denies_reading(&name, reader)) {
        values.previous = None;
    }

    let new_readers = readers(owner, &audience, view);
    for (key, value) in seal(owner, view.now.wall, &name, &values, new_readers, out) {
        out.write_shared(key, value);
    }

    if !ProjectDocument::is_part(&name) {
        out.event_by(actor, EventKind::SecretSet { name });
    }
    Ok(())
}

/// Chooses the readers of a secret.
///
/// # Errors
///
/// Returns [`CommandError::NoSecret`] if the secret is unknown, [`CommandError::Forbidden`] unless
/// `actor` is its owner or an admin, [`CommandError::NoNode`] for a reader that is no member, and
/// [`CommandError::Invalid`] for an observer.
pub fn share(
    actor: NodeId,
    name: SecretName,
    audience: Audience,
    view: LocalView<'_>,
    out: &mut Outbox,
) -> Result<(), CommandError> {
    let owner = checked_owner(actor, &name, view)?;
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
/// Returns [`CommandError::NoSecret`] if the secret is unknown, and [`CommandError::Forbidden`]
/// unless `actor` is its owner or an admin.
pub fn remove(
    actor: NodeId,
    name: SecretName,
    view: LocalView<'_>,
    out: &mut Outbox,
) -> Result<(), CommandError> {
    let owner = checked_owner(actor, &name, view)?;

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

/// Checks that a new secret `name` stays within [`MAX_SECRETS`].
fn check_room_for(name: &SecretName, view: LocalView<'_>) -> Result<(), CommandError> {
    let is_part = ProjectDocument::is_part(name);
    let same_kind =
        secrets(view.gossip).filter(|(other, _)| ProjectDocument::is_part(other) == is_part);
    if same_kind.count() >= MAX_SECRETS {
        return Err(CommandError::TooManySecrets { max: MAX_SECRETS });
    }

    Ok(())
}

/// Returns the members that every list of readers includes, if the secret is disputed. Returns
/// `None` if it is not, or if `actor` is the owner.
fn readers_if_disputed(actor: NodeId, name: &SecretName, view: LocalView<'_>) -> Option<Audience> {
    let owner = view.secret_rights().secret(name).map(|secret| secret.owner);
    if owner == Some(actor) {
        return None;
    }

    let is_disputed = reader_lists(name, view.gossip)
        .any(|(author, list)| Some(author) != owner && *list != Audience::Operators);
    if !is_disputed {
        return None;
    }

    let common_readers = view.roster.iter().filter(|(node, role)| {
        reader_lists(name, view.gossip)
            .all(|(author, list)| list.includes(author, *node, Some(*role)))
    });
    Some(Audience::Only(common_readers.map(|(node, _)| node).collect()))
}

/// Returns the owner of a secret that `actor` may change.
fn checked_owner(
    actor: NodeId,
    name: &SecretName,
    view: LocalView<'_>,
) -> Result<NodeId, CommandError> {
    let Some(secret) = view.secret_rights().secret(name) else {
        return Err(CommandError::NoSecret { name: name.clone() });
    };
    if actor != secret.owner && view.roster.role(actor) != Some(Role::Admin) {
        return Err(CommandError::Forbidden { required_role: Role::Admin });
    }

    Ok(secret.owner)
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
    readers: impl Iterator<Item = NodeId>,
    out: &mut Outbox,
) -> Vec<(SharedKey, SharedValue)> {
    // `seed` returns 32 fresh random bytes on each call.
    let key = out.seed();
    let version = u64::from_be_bytes(out.seed().first_chunk().copied().unwrap_or_default());
    let label = cipher::label(name, owner, version);
    let sealed = cipher::encrypt(key, &label, &values.encode());
    let secret = Arc::new(SealedSecret { owner, at, version, sealed });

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
