//! Conversion between entries and the nodes of restic's trees.

use std::{borrow::Cow, ffi::OsStr, path::Path, time::SystemTime};

use rustic_core::{
    jiff::Timestamp,
    repofile::{self, Node, NodeType},
};
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::{
    Entry, EntryKind, Metadata, SourceEntry, SourceKind,
    error::{RepositoryError, Result},
};

/// Restic stores the mode bits of the language Go.
const GO_DIRECTORY: u32 = 1 << 31;
const GO_SYMLINK: u32 = 1 << 27;
/// The set-user-id, set-group-id and sticky bits on Unix and in Go.
const SPECIAL_BITS: [(u32, u32); 3] = [(0o4000, 1 << 23), (0o2000, 1 << 22), (0o1000, 1 << 20)];
/// A time in the year 68. Restic cannot read a tree that has a negative year.
const EARLIEST: Timestamp = Timestamp::constant(-60_000_000_000, 0);

pub(crate) fn from_source(entry: &SourceEntry) -> Result<Node> {
    let Metadata { mode, uid, gid, modified, xattrs } = &entry.metadata;
    let time = modified.and_then(|time| Timestamp::try_from(time).ok());
    let time = Some(time.unwrap_or_default().max(EARLIEST));
    let mut meta = repofile::Metadata {
        mtime: time,
        atime: time,
        uid: Some(*uid),
        gid: Some(*gid),
        links: 1,
        ..repofile::Metadata::default()
    };

    // `rustic_core` exports no constructor for an extended attribute.
    let names = xattrs.keys().map(|name| json!({ "name": name, "value": null }));
    meta.extended_attributes =
        serde_json::from_value(names.collect()).map_err(RepositoryError::internal)?;
    for (attribute, value) in meta.extended_attributes.iter_mut().zip(xattrs.values()) {
        attribute.value = Some(value.clone());
    }

    let (node_type, type_bit) = match &entry.kind {
        SourceKind::Directory => (NodeType::Dir, GO_DIRECTORY),
        SourceKind::Symlink { target } => (NodeType::from_link(target), GO_SYMLINK),
        SourceKind::File(content) => {
            meta.size = content.size;
            meta.inode = number(&content.fingerprint);
            // Restic links the files whose inode and device are equal. Equal content may give equal
            // inodes, so each group of links gets a device of its own.
            if let Some(id) = &content.link_id {
                meta.device_id = number(id);
                meta.links = 2;
            }
            (NodeType::File, 0)
        }
    };
    let special = SPECIAL_BITS.iter().filter(|(unix, _)| mode & unix != 0);
    meta.mode = Some(special.fold(type_bit | (mode & 0o777), |bits, (_, go)| bits | go));

    let mut node = Node::new_node(entry.path.file_name().unwrap_or_default(), node_type, meta);
    if cfg!(windows) {
        // `rustic_core` escapes no names on Windows, but they may come from another computer.
        node.name = node.name.replace('"', "\\\"").replace('\n', "\\n");
    }
    Ok(node)
}

/// Returns a number that stands for `bytes`. It is never 0, which as an inode matches any other.
fn number(bytes: &[u8]) -> u64 {
    let digest: [u8; 32] = Sha256::digest(bytes).into();
    u64::from_le_bytes(digest.first_chunk().copied().unwrap_or_default()).max(1)
}

/// Returns the name of a node, which `rustic_core` does not unescape on Windows.
pub(crate) fn name(node: &Node) -> Cow<'_, OsStr> {
    // JSON has the same escapes for quotes, tabs and line ends.
    if cfg!(windows)
        && let Ok(name) = serde_json::from_str::<String>(&format!("\"{}\"", node.name))
    {
        return Cow::Owned(name.into());
    }
    node.name()
}

/// Identifies a group of hard links. The content counts, because a live file may have changed
/// between the readings of two of its paths.
fn link_id(node: &Node) -> Vec<u8> {
    let identity = json!([node.meta.device_id, node.meta.inode, node.content]);
    Sha256::digest(identity.to_string()).to_vec()
}

/// Returns the entry for a node in the directory `parent`.
pub(crate) fn to_entry(parent: &Path, node: Node) -> Result<Entry> {
    let link_id = (node.is_file() && node.meta.links > 1).then(|| link_id(&node));
    let name = name(&node).into_owned();
    let path = parent.join(&name);

    // A name such as `..` or `/etc` would lead a restore out of its folder.
    let is_plain = Path::new(&name).file_name() == Some(name.as_os_str());
    let kind = match &node.node_type {
        NodeType::Dir if is_plain => EntryKind::Directory,
        NodeType::File if is_plain => EntryKind::File { size: node.meta.size },
        link @ NodeType::Symlink { .. } if is_plain => {
            EntryKind::Symlink { target: link.to_link().to_owned() }
        }
        _ => {
            return Err(RepositoryError::Damaged { what: path.display().to_string() });
        }
    };

    let mode = node.meta.mode.unwrap_or_default();
    let special = SPECIAL_BITS.iter().filter(|(_, go)| mode & go != 0);
    let xattrs = node.meta.extended_attributes.into_iter();
    let metadata = Metadata {
        mode: special.fold(mode & 0o777, |bits, (unix, _)| bits | unix),
        uid: node.meta.uid.unwrap_or_default(),
        gid: node.meta.gid.unwrap_or_default(),
        modified: node.meta.mtime.and_then(system_time),
        xattrs: xattrs
            .map(|xattr| (xattr.name, xattr.value.unwrap_or_default()))
            .collect(),
    };
    Ok(Entry {
        path,
        kind,
        metadata,
        link_id,
        blobs: node.content.unwrap_or_default(),
        subtree: node.subtree,
    })
}

/// Converts a time; `None` if it is outside the range of the operating system.
fn system_time(time: Timestamp) -> Option<SystemTime> {
    let offset = time.as_duration();
    if offset.is_negative() {
        return SystemTime::UNIX_EPOCH.checked_sub(offset.unsigned_abs());
    }
    SystemTime::UNIX_EPOCH.checked_add(offset.unsigned_abs())
}
