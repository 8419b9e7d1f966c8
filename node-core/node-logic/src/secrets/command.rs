//! Commands of users: set, share and remove secrets.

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

/// Maximum number of secrets: each has a key per reader, so a hundred readers store 100,000 keys.
/// Parts of compose texts count separately, up to the same number.
pub const MAX_SECRETS: usize = 1_000;

/// Sets or changes a secret. Without `audience`, a new secret gets the default audience, and an
/// existing one keeps its readers.
///
/// The user of `actor` owns a new secret, one whose owner is no operator any more, and a disputed
/// one. Without `audience`, a disputed secret gets only the readers that all its lists permit.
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
    let is_same_kind =
        |other: &SecretName| ProjectDocument::is_part(other) == ProjectDocument::is_part(&name);
    let owner = if rights.secret(&name).is_some() {
        let owner = checked_owner(actor, &name, view)?;
        let stays = view.roster.role(owner) >= Some(Role::Operator) && common_readers.is_none();
        if stays { owner } else { actor }
    } else if secrets(view.gossip).filter(|(other, _)| is_same_kind(other)).count() < MAX_SECRETS {
        actor
    } else {
        return Err(CommandError::TooManySecrets { max: MAX_SECRETS });
    };
    let stored = rights.audience(&name);
    let audience = match (audience.or(common_readers), stored) {
        (Some(audience), _) => checked_audience(audience, view)?,
        (None, Some((_, audience))) => audience.clone(),
        // The owner's choice has not arrived, and may be narrower than the default.
        (None, None) if rights.secret(&name).is_some() => Audience::Only([actor].into()),
        (None, None) => Audience::default(),
    };
    // Writing an unchanged audience could undo a concurrent change of it.
    if stored != Some((owner, &audience)) {
        write_audience(&name, owner, audience.clone(), out);
    }
    // The choice of an admin ends a dispute.
    if view.roster.role(actor) == Some(Role::Admin) {
        for (other, _) in reader_lists(&name, view.gossip).filter(|(other, _)| *other != owner) {
            out.write_shared(SharedKey::SecretReaders(name.clone(), other), SharedValue::Deleted);
        }
    }
    // A member that is chosen for the new value alone must not learn the previous one.
    if readers(owner, &audience, view).any(|reader| rights.denies_reading(&name, reader)) {
        values.previous = None;
    }
    let readers = readers(owner, &audience, view);
    for (key, value) in seal(owner, view.now.wall, &name, &values, readers, out) {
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
    write_audience(&name, owner, checked_audience(audience, view)?, out);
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
    let keys = wrapped_keys(&name, view.gossip);
    let keys = keys.map(|(node, _)| SharedKey::WrappedKey(name.clone(), node));
    let secret = [SharedKey::Secret(name.clone()), SharedKey::SecretReaders(name.clone(), owner)];
    for key in keys.chain(secret) {
        out.write_shared(key, SharedValue::Deleted);
    }
    if !ProjectDocument::is_part(&name) {
        out.event_by(actor, EventKind::SecretRemoved { name });
    }
    Ok(())
}

/// Returns the members that all lists of readers include, if a secret is disputed: another node than
/// its owner has restricted the readers under this name. `None` for the owner itself.
///
/// Any operator can delete a secret, or replace it by its own, but not the list of the former owner.
fn readers_if_disputed(actor: NodeId, name: &SecretName, view: LocalView<'_>) -> Option<Audience> {
    let owner = view.secret_rights().secret(name).map(|secret| secret.owner);
    let lists = || reader_lists(name, view.gossip);
    let is_disputed = owner != Some(actor)
        && lists().any(|(author, list)| Some(author) != owner && *list != Audience::Operators);
    is_disputed.then(|| {
        let common_readers = view.roster.iter().filter(|(node, role)| {
            lists().all(|(author, list)| list.includes(author, *node, Some(*role)))
        });
        Audience::Only(common_readers.map(|(node, _)| node).collect())
    })
}

/// Returns the owner of a secret that `actor` may change.
fn checked_owner(
    actor: NodeId,
    name: &SecretName,
    view: LocalView<'_>,
) -> Result<NodeId, CommandError> {
    let secret = view.secret_rights().secret(name);
    let owner = secret.ok_or_else(|| CommandError::NoSecret { name: name.clone() })?.owner;
    if actor == owner || view.roster.role(actor) == Some(Role::Admin) {
        Ok(owner)
    } else {
        Err(CommandError::Forbidden { required_role: Role::Admin })
    }
}

/// Returns `audience` if each of its nodes can be a reader.
fn checked_audience(audience: Audience, view: LocalView<'_>) -> Result<Audience, CommandError> {
    if let Audience::Only(nodes) = &audience {
        for &node in nodes {
            if view.roster.role(node).ok_or(CommandError::NoNode { node })? == Role::Observer {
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
    let key = out.seed();
    let version = u64::from_be_bytes(out.seed().first_chunk().copied().unwrap_or_default());
    let label = cipher::label(name, owner, version);
    let sealed = cipher::encrypt(key, &label, &values.encode());
    let secret = Arc::new(SealedSecret { owner, at, version, sealed });
    let entry = (SharedKey::Secret(name.clone()), SharedValue::Secret(Arc::clone(&secret)));
    let reader_keys = readers.filter_map(|reader| wrap(name, &secret, key, reader, out));
    std::iter::once(entry).chain(reader_keys).collect()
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
