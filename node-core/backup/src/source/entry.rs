//! Conversions between the entries of `covey_blobs` and those of restic.

use std::{
    collections::BTreeMap,
    io, iter,
    path::{Path, PathBuf},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use covey_blobs::{Attributes, Bytes, FileOwner, StreamEntry, StreamFile, StreamKind};
use covey_restic::{Content, Metadata, SourceEntry, SourceKind};

use super::Entries;

/// Places a stream at `prefix` in a restic snapshot. `live` is `true` if its files may change.
pub(super) fn below(
    prefix: &Path,
    stream: impl Iterator<Item = io::Result<StreamEntry>> + Send + 'static,
    live: bool,
) -> Entries {
    let prefix = prefix.to_owned();
    let mut previous_time = None;

    Box::new(stream.map(move |entry| {
        let StreamEntry { path, mut attributes, kind } = entry?;

        // A tree has no times for links. That of a neighbour stays the same from night to night.
        attributes.modified = attributes.modified.or(previous_time);
        previous_time = attributes.modified;

        let kind = match kind {
            StreamKind::Folder => SourceKind::Directory,
            StreamKind::Link { target } => SourceKind::Symlink { target },
            StreamKind::File(StreamFile { size, fingerprint, mut link_id, open }) => {
                // The ids of a tree hold only within it, and those of a mount on its whole computer.
                if !live && let Some(id) = &mut link_id {
                    id.push(b'/');
                    id.extend_from_slice(prefix.as_os_str().as_encoded_bytes());
                }
                SourceKind::File(Content { size, fingerprint, link_id, live, open })
            }
        };

        let path = prefix.iter().chain(&path).collect();
        Ok(SourceEntry { path, kind, metadata: metadata(attributes) })
    }))
}

/// Joins the parts of a snapshot, and adds the folders above them. Folders and links without a time
/// get `time_ms`, because restic would date them to 1970.
pub(crate) fn join_parts(mut parts: BTreeMap<PathBuf, Entries>, time_ms: u64) -> Entries {
    let folders: Vec<PathBuf> = parts
        .keys()
        .flat_map(|path| path.ancestors().skip(1))
        .map(Path::to_owned)
        .collect();
    for path in folders.into_iter().filter(|path| path.file_name().is_some()) {
        let metadata = Metadata { mode: 0o755, ..Metadata::default() };
        let folder = SourceEntry { path: path.clone(), kind: SourceKind::Directory, metadata };
        parts.entry(path).or_insert_with(|| Box::new(iter::once(Ok(folder))));
    }

    let time = UNIX_EPOCH.checked_add(Duration::from_millis(time_ms));
    Box::new(parts.into_values().flatten().map(move |entry| {
        let mut entry = entry?;
        // A file with a new time would be read again.
        if !matches!(entry.kind, SourceKind::File(_)) {
            entry.metadata.modified = entry.metadata.modified.or(time);
        }
        Ok(entry)
    }))
}

/// Returns the attributes of an entry of a restic snapshot.
pub(super) fn attributes(metadata: Metadata) -> Attributes {
    let Metadata { mode, uid, gid, modified, xattrs } = metadata;

    Attributes {
        mode,
        modified: modified.and_then(nanoseconds),
        owner: Some(FileOwner { user: uid, group: gid }),
        extended: xattrs
            .into_iter()
            .map(|(name, value)| (Bytes(name.into_bytes()), Bytes(value)))
            .collect(),
    }
}

fn metadata(attributes: Attributes) -> Metadata {
    let Attributes { mode, modified, owner, extended } = attributes;

    // A file without an owner is stored as a file of `root`, and must not run with its rights.
    let mode = if owner.is_some() {
        mode
    } else {
        mode & !Attributes::SET_ID_BITS
    };
    let FileOwner { user, group } = owner.unwrap_or(FileOwner { user: 0, group: 0 });

    Metadata {
        mode,
        uid: user,
        gid: group,
        modified: modified.and_then(system_time),
        xattrs: extended
            .into_iter()
            .map(|(name, value)| (String::from_utf8_lossy(&name.0).into_owned(), value.0))
            .collect(),
    }
}

fn system_time(nanoseconds: i64) -> Option<SystemTime> {
    let distance = Duration::from_nanos(nanoseconds.unsigned_abs());
    if nanoseconds < 0 {
        UNIX_EPOCH.checked_sub(distance)
    } else {
        UNIX_EPOCH.checked_add(distance)
    }
}

fn nanoseconds(time: SystemTime) -> Option<i64> {
    match time.duration_since(UNIX_EPOCH) {
        Ok(since) => i64::try_from(since.as_nanos()).ok(),
        Err(earlier) => i64::try_from(earlier.duration().as_nanos()).ok().map(|until| -until),
    }
}
