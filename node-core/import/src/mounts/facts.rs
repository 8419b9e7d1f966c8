//! Facts about the sources of mounts, and the class that they suggest.
//!
//! The node gathers these facts from its disks and its container engine. Two kinds of reasons speak
//! against taking snapshots of a source: an *impediment* rules them out, while an *objection* only
//! changes the default, and the user may overrule it.
//!
//! A folder has one owner, the stack that writes to it, and one copy. Stacks that only read it mount
//! that copy. A container that mounts an enclosing folder, such as a file manager, changes nothing.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    Name, NodeId,
    agent::{MountReason, ProjectNetwork, SharedFolder, SystemPath, path_within},
};

/// Facts about the computer to which the mounts of a stack refer.
#[derive(Clone, Debug, Default)]
pub struct ComputerFacts {
    /// The computer's id; `None` if the plan is made elsewhere, where no facts can be gathered.
    pub node: Option<NodeId>,
    /// Bytes that snapshots may take on the disk of the node.
    pub room_bytes: u64,
    /// The folders in which Covey keeps its own files, with symbolic links resolved.
    pub node_folders: Vec<String>,
    /// Facts for each path or volume name. A volume that doesn't exist yet has no entry.
    pub mounts: BTreeMap<String, MountFacts>,
    /// Mounts of other stacks, and of all other containers of the engine.
    pub others: Vec<OtherMount>,
    /// Settings of the bridge networks that the stack joins as external ones, by name.
    pub networks: BTreeMap<String, ProjectNetwork>,
    /// `true` if a person has moved the stack away from its home with all its services. Its devices
    /// and libraries have then gone along, so no service may be tied to the home.
    pub has_moved_whole: bool,
}

/// Facts about a folder, a file or a volume of the engine.
#[derive(Clone, Debug, Default)]
pub struct MountFacts {
    pub kind: MountKind,
    /// Absolute path without symbolic links.
    pub path: String,
    /// Mount point of its file system, unless that is `/`.
    pub disk: Option<String>,
    /// Mount points below the path.
    pub inner_disks: Vec<String>,
    /// Size in bytes and number of files; `None` if they were not counted to the end.
    pub size: Option<(u64, u64)>,
    /// `true` if at least one file was seen.
    pub has_files: bool,
}

/// Kind of the source of a mount.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum MountKind {
    /// Folder or file on a local disk, which need not exist yet.
    #[default]
    Local,
    /// Root folder of a local disk.
    WholeDisk,
    /// Socket, pipe or device.
    Special,
    /// Files at this address of an NFS or SMB share.
    Share(String),
    /// Files of this volume driver, or remote file system.
    Driver(String),
    /// The source cannot be examined, for this reason.
    Unavailable(String),
}

/// Mount of another stack or container.
#[derive(Clone, Debug, Default)]
pub struct OtherMount {
    /// Name of the stack that has this mount, or of the container if it is not in a stack.
    pub user: String,
    /// Absolute path, or name of a volume in the engine.
    pub source: String,
    pub is_writable: bool,
    /// `true` if the mount belongs to a tool that manages containers or files, and so has no claim
    /// to the folders nested in it.
    pub is_tool: bool,
    /// Path in the data folder of the stack `user`; `None` unless the mount is data of that stack.
    pub data_path: Option<String>,
    /// Mount point of the file system with that data, unless that is `/`.
    pub disk: Option<String>,
}

/// Source that a planned stack mounts, as other mounts are compared with it.
#[derive(Clone, Copy, Debug)]
pub struct OwnMount<'a> {
    /// Path or volume name by which the container engine knows the source.
    pub engine_source: &'a str,
    pub facts: &'a MountFacts,
    pub is_writable: bool,
}

impl ComputerFacts {
    /// Returns the reason why snapshots cannot hold a source, whatever a person chooses.
    /// `mounted` are the paths that the stack mounts.
    pub(super) fn impediment(
        &self,
        own: OwnMount<'_>,
        mounted: &BTreeSet<&str>,
    ) -> Option<MountReason> {
        let facts = own.facts;
        match &facts.kind {
            MountKind::Special => return Some(MountReason::System),
            MountKind::Share(_) => return Some(MountReason::Share),
            MountKind::Driver(name) => return Some(MountReason::Driver(name.clone())),
            MountKind::Unavailable(_) => return Some(MountReason::Unexamined),
            MountKind::Local | MountKind::WholeDisk => {}
        }

        if self.node_folders.iter().any(|folder| overlaps(folder, &facts.path)) {
            return Some(MountReason::CoveyFolder);
        }

        if let Some(reason) = self.rival_copies(own) {
            return Some(reason);
        }

        // Another disk mounted below the source would be missing from its snapshots. That is fine
        // only if the stack mounts that disk separately, because it then gets its own class.
        let disk = facts
            .inner_disks
            .iter()
            .find(|point| !mounted.contains(point.as_str()))?;
        Some(MountReason::OtherDisk(disk.clone()))
    }

    /// Returns the reason why a source gets no snapshots by default. The caller checks the size.
    #[must_use]
    pub fn objection(&self, own: OwnMount<'_>) -> Option<MountReason> {
        let OwnMount { engine_source, facts, .. } = own;
        if facts.kind == MountKind::WholeDisk || facts.path == "/" {
            return Some(MountReason::WholeDisk);
        }
        if is_home_folder(engine_source) || is_home_folder(&facts.path) {
            return Some(MountReason::HomeFolder);
        }

        self.used_by(|other| other.is_writable && other.lies_within(own))
    }

    /// Names the stacks whose snapshots would drift apart from those of a source.
    pub(super) fn rival_copies(&self, own: OwnMount<'_>) -> Option<MountReason> {
        self.used_by(|other| other.has_rival_copy(own))
    }

    /// Returns the data of another stack that contains a source, if that stack writes to it.
    pub(super) fn owner(&self, own: OwnMount<'_>) -> Option<SharedFolder> {
        self.others
            .iter()
            .filter(|other| other.is_writable)
            .find_map(|other| {
                let data_path = format!("{}{}", other.data_path.as_ref()?, other.path_to(own)?);
                Some(SharedFolder { stack: Name::new(&other.user).ok()?, data_path })
            })
    }

    fn used_by(&self, select: impl Fn(&OtherMount) -> bool) -> Option<MountReason> {
        let selected = self.others.iter().filter(|other| select(other));
        let users: BTreeSet<String> = selected.map(|other| other.user.clone()).collect();
        if users.is_empty() {
            return None;
        }

        Some(MountReason::UsedBy(users.into_iter().collect()))
    }
}

impl OtherMount {
    /// Returns `true` if this mount is `own`, or a part of it.
    fn lies_within(&self, own: OwnMount<'_>) -> bool {
        [own.engine_source, &own.facts.path]
            .into_iter()
            .any(|source| path_within(&self.source, source).is_some())
    }

    /// Returns the path of `own` below this data mount, if the snapshots of this mount contain it.
    fn path_to<'a>(&self, own: OwnMount<'a>) -> Option<&'a str> {
        if self.source == own.engine_source {
            return Some("");
        }

        let is_apart = self.is_tool || self.disk != own.facts.disk;
        if is_apart || SystemPath::of(&self.source).is_some() {
            return None;
        }
        path_within(&own.facts.path, &self.source)
    }

    /// Returns `true` if snapshots of `own` would be a second copy of files that a stack changes.
    /// On another computer, the two copies would drift apart.
    fn has_rival_copy(&self, own: OwnMount<'_>) -> bool {
        if self.data_path.is_none() {
            return false;
        }

        if self.lies_within(own) {
            self.is_writable || own.is_writable
        } else {
            self.is_writable && self.path_to(own).is_some()
        }
    }
}

/// Whether either path contains the other.
fn overlaps(first: &str, second: &str) -> bool {
    path_within(first, second).is_some() || path_within(second, first).is_some()
}

/// Whether `path` is the home folder of a user, or the folder that holds all home folders.
fn is_home_folder(path: &str) -> bool {
    if path == "/root" {
        return true;
    }

    ["/home", "/var/home", "/Users"]
        .into_iter()
        .filter_map(|parent| path_within(path, parent))
        .any(|rest| rest.matches('/').count() <= 1)
}
