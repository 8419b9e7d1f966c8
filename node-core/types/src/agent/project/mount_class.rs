//! Classes of mounts: which files of a stack have snapshots, and which keep it on its computer.
//!
//! The *source* of a mount is the volume or path that is mounted. Sources refer to one computer,
//! the stack's *home*. Before a stack starts, Covey makes a *plan*, which examines each source
//! there and stores the result as a [`MountRecord`]. Sources of the class [`MountClass::Data`]
//! (*data mounts*) get a path in the agent's data folder, and so become part of its snapshots.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    str::FromStr,
};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{Mount, Project, system_path::SystemPath};
use crate::ids::Name;

/// Treatment of the source of a mount.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum MountClass {
    /// Part of each snapshot; follows the stack to other computers.
    #[default]
    Data,
    /// No snapshots; the stack runs on any computer with the same share.
    NetworkShare,
    /// No snapshots; the stack stays on its computer.
    StaysHere,
    /// Part of the operating system, so each computer uses its own; see [`SystemPath`].
    System,
    /// Data of another stack, which this one only reads. It runs wherever that stack has its data.
    Shared,
}

/// Why a mount got its class. The reason held at that time, and may no longer be true.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum MountReason {
    /// No plan has found the files: they are on another computer, or in a new volume.
    #[default]
    Unexamined,
    /// A person chose the class.
    Chosen,
    /// Only this stack uses the files, and there is room for their snapshots.
    Own,
    /// The files are on a network share.
    Share,
    /// The snapshots would not fit on the disk.
    TooLarge,
    /// The folder has millions of files.
    TooManyFiles,
    /// These stacks or containers mount the same files.
    UsedBy(Vec<String>),
    /// The path is a user's home directory, or contains one.
    HomeFolder,
    /// The path is the root of a disk.
    WholeDisk,
    /// Another file system is mounted at this path within the folder.
    OtherDisk(String),
    /// The path overlaps the folder in which Covey keeps its own data.
    CoveyFolder,
    /// The files are not on a local disk, but in the volume driver or file system with this name.
    Driver(String),
    /// The path belongs to the running system.
    System,
    /// The path is the socket of the engine, and the stack must keep using that of its computer.
    OwnEngine,
}

/// Stored class of a mount, with the location of its files on the home computer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(default)]
#[ts(optional_fields)]
pub struct MountRecord {
    pub class: MountClass,
    pub reason: MountReason,
    /// Name that Compose gives a volume in the engine, if that differs from the source.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub volume: Option<String>,
    /// `driver_opts` with which a computer creates the volume of a network share.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub driver_options: Option<BTreeMap<String, String>>,
    /// Path without symbolic links, if that differs from the source.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub real_path: Option<String>,
    /// Mount point of the file system with the files, unless that is `/`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk: Option<String>,
    /// Address of the files on a network share, such as `nas:/export/films`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub share: Option<String>,
    /// Location of the files in the data of their owner, for the class `Shared`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owner: Option<SharedFolder>,
}

/// Folder or file within the data of a stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SharedFolder {
    /// The stack that writes the files, and has them in its snapshots.
    pub stack: Name,
    /// Relative path in the data folder of that stack.
    pub data_path: String,
}

/// Data mount that does not lie inside another one. Snapshots contain it as a whole.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DataRoot<'a> {
    /// Name of a volume, or absolute path on the home computer.
    pub source: &'a str,
    /// Relative path in the data folder: `volumes/NAME` or `mounts/KEY`.
    pub path: String,
    /// `true` if no service may write to it, or to a mount within it.
    pub is_read_only: bool,
}

impl Project {
    /// Folder within the data folder for the data mounts that are paths rather than volumes.
    pub const MOUNTS_FOLDER: &str = "mounts";

    /// Iterates over the mounts of all services.
    pub fn service_mounts(&self) -> impl Iterator<Item = Mount<'_>> {
        self.services
            .values()
            .flat_map(|service| &service.volumes)
            .map(|text| Mount::parse(text))
    }

    /// Returns the sources of all mounts: names of volumes, and absolute paths.
    #[must_use]
    pub fn mount_sources(&self) -> BTreeSet<&str> {
        self.service_mounts().map(|mount| mount.source).collect()
    }

    /// Returns `true` if a service mounts `source` with write access.
    #[must_use]
    pub fn writes_to(&self, source: &str) -> bool {
        self.service_mounts()
            .any(|mount| mount.source == source && !mount.is_read_only)
    }

    /// Returns the class of a source. Without a record, only the project's own volumes are data.
    #[must_use]
    pub fn mount_class(&self, source: &str) -> MountClass {
        if let Some(record) = self.mounts.get(source) {
            record.class
        } else if SystemPath::of(source).is_some() {
            MountClass::System
        } else if source.starts_with('/') || self.external_volumes.contains(source) {
            MountClass::StaysHere
        } else {
            MountClass::Data
        }
    }

    /// Returns the name or path under which the engine of the home computer knows a source.
    #[must_use]
    pub fn engine_source<'a>(&'a self, source: &'a str) -> &'a str {
        self.mounts
            .get(source)
            .and_then(|record| record.volume.as_deref())
            .unwrap_or(source)
    }

    /// Returns the relative path of a source in the data folder; `None` unless it is a data mount.
    ///
    /// A nested mount lies below its [outer mount](Self::data_roots): if `/srv/app` is at
    /// `mounts/KEY`, then `/srv/app/db` is at `mounts/KEY/db`. Everything below `KEY` is restored
    /// from snapshots, so the caller must expect symbolic links there.
    #[must_use]
    pub fn data_path(&self, source: &str) -> Option<String> {
        if self.mount_class(source) != MountClass::Data {
            return None;
        }
        if !source.starts_with('/') {
            return Some(format!("{}/{source}", Self::VOLUMES_FOLDER));
        }

        let (root, rest) = self.data_root_of(source);
        Some(format!("{}/{}{rest}", Self::MOUNTS_FOLDER, Self::mount_key(root)))
    }

    /// Returns the name of a bind mount in the data folder, such as `db-1f0c9a2e`. People find their
    /// files in a backup by the first part, and the hash tells equal names apart.
    #[must_use]
    pub fn mount_key(source: &str) -> String {
        const MAX_NAME_LEN: usize = 48;

        let file_name = source.rsplit('/').next().unwrap_or_default().trim_start_matches('.');
        let name: String = file_name
            .chars()
            .map(|c| {
                if c.is_ascii_alphanumeric() || "._-".contains(c) {
                    c
                } else {
                    '_'
                }
            })
            .take(MAX_NAME_LEN)
            .collect();
        let hash: String = blake3::hash(source.as_bytes()).to_hex().chars().take(8).collect();

        format!("{name}-{hash}")
    }

    /// Returns the data mounts, except those that lie inside another one.
    #[must_use]
    pub fn data_roots(&self) -> Vec<DataRoot<'_>> {
        let mut roots = BTreeMap::new();
        for mount in self.service_mounts() {
            let (source, _) = self.data_root_of(mount.source);
            let Some(path) = self.data_path(source) else { continue };

            // A root counts as read-only until we meet a writable mount in it.
            let root = roots
                .entry(source)
                .or_insert(DataRoot { source, path, is_read_only: true });
            root.is_read_only &= mount.is_read_only;
        }

        roots.into_values().collect()
    }

    /// Splits `source` into the outermost data mount that contains it on the same disk, and the
    /// rest of its path.
    ///
    /// If `/srv/app` and `/srv/app/db` are both data mounts, the latter gives `("/srv/app",
    /// "/db")`. A source that is not a nested data mount gives `(source, "")`.
    #[must_use]
    pub fn data_root_of<'a>(&'a self, source: &'a str) -> (&'a str, &'a str) {
        let inner = match self.mounts.get(source) {
            Some(record) if record.class == MountClass::Data && source.starts_with('/') => record,
            _ => return (source, ""),
        };
        let inner_path = inner.real_path.as_deref().unwrap_or(source);

        let mut root = source;
        let mut longest_rest = "";
        for (name, outer) in &self.mounts {
            let outer_path = outer.real_path.as_deref().unwrap_or(name);
            let Some(rest) = path_within(inner_path, outer_path) else {
                continue;
            };

            // The outer mount may be that of a service which has stayed at home.
            let is_mounted =
                self.is_part() || self.service_mounts().any(|mount| mount.source == name);
            let can_be_root =
                outer.class == MountClass::Data && outer.disk == inner.disk && is_mounted;
            // The outermost mount leaves the longest rest.
            if can_be_root && rest.len() >= longest_rest.len() {
                root = name.as_str();
                longest_rest = rest;
            }
        }

        (root, longest_rest)
    }
}

impl MountClass {
    /// All classes, in the order in which people see them.
    pub const ALL: [Self; 5] =
        [Self::Data, Self::Shared, Self::NetworkShare, Self::StaysHere, Self::System];

    /// Returns the name of the class in `x-covey` and on the command line.
    #[must_use]
    pub fn keyword(self) -> &'static str {
        match self {
            Self::Data => "data",
            Self::NetworkShare => "network_share",
            Self::StaysHere => "stays_here",
            Self::System => "system",
            Self::Shared => "shared",
        }
    }
}

impl FromStr for MountClass {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let keyword = text.replace(['-', ' '], "_");
        let class = Self::ALL.into_iter().find(|class| class.keyword() == keyword);
        class.ok_or_else(|| {
            format!(
                "the class must be data, shared, network_share, stays_here or system, not {text:?}"
            )
        })
    }
}

impl fmt::Display for MountClass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.keyword().replace('_', " "))
    }
}

/// Returns the rest of `path` if it is `parent` or lies below it. The rest is empty or begins with
/// a slash.
#[must_use]
pub fn path_within<'a>(path: &'a str, parent: &str) -> Option<&'a str> {
    let rest = path.strip_prefix(parent.trim_end_matches('/'))?;
    if rest.is_empty() || rest.starts_with('/') {
        Some(rest)
    } else {
        None
    }
}
