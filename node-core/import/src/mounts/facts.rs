//! Facts about the sources of mounts, and the class that they suggest.
//!
//! The node gathers these facts from its disks and its container engine. Two kinds of reasons speak
//! against taking snapshots of a source: an *impediment* rules them out, while an *objection* only
//! changes the default, and the user may overrule it.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    NodeId,
    agent::{MountReason, SystemPath, path_within},
};

/// Facts about the computer to which the mounts of a stack refer.
#[derive(Clone, Debug, Default)]
pub struct ComputerFacts {
    /// The computer's id; `None` if the plan is made elsewhere, where no facts can be gathered.
    pub node: Option<NodeId>,
    /// Bytes that snapshots may take on the disk of the node.
    pub room_bytes: u64,
    /// The folder in which Covey keeps its own files, with symbolic links resolved.
    pub node_folder: Option<String>,
    /// Facts for each path or volume name. A volume that doesn't exist yet has no entry.
    pub mounts: BTreeMap<String, MountFacts>,
    /// Mounts of other stacks, and of all other containers of the engine.
    pub others: Vec<OtherMount>,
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
#[derive(Clone, Debug)]
pub struct OtherMount {
    /// Name of the stack that has this mount, or of the container if it is not in a stack.
    pub user: String,
    /// Absolute path, or name of a volume in the engine.
    pub source: String,
    /// `true` if the mount is read-only, as for a backup, or belongs to a tool that manages
    /// containers or files. Such a mount doesn't count as using the folders nested in it.
    pub is_caretaker: bool,
}

impl ComputerFacts {
    /// Returns the reason why snapshots cannot hold a source, whatever a person chooses.
    /// `mounted` are the paths that the stack mounts.
    pub(super) fn impediment(
        &self,
        facts: &MountFacts,
        mounted: &BTreeSet<&str>,
    ) -> Option<MountReason> {
        match &facts.kind {
            MountKind::Special => return Some(MountReason::System),
            MountKind::Share(_) => return Some(MountReason::Share),
            MountKind::Driver(name) => return Some(MountReason::Driver(name.clone())),
            MountKind::Unavailable(_) => return Some(MountReason::Unexamined),
            MountKind::Local | MountKind::WholeDisk => {}
        }

        if self
            .node_folder
            .as_ref()
            .is_some_and(|folder| overlaps(folder, &facts.path))
        {
            return Some(MountReason::CoveyFolder);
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
    /// `engine_source` is the path or volume name by which the container engine knows the source.
    #[must_use]
    pub fn objection(&self, engine_source: &str, facts: &MountFacts) -> Option<MountReason> {
        if facts.kind == MountKind::WholeDisk || facts.path == "/" {
            return Some(MountReason::WholeDisk);
        }
        if is_home_folder(engine_source) || is_home_folder(&facts.path) {
            return Some(MountReason::HomeFolder);
        }

        let users: BTreeSet<String> = self
            .others
            .iter()
            .filter(|other| other.uses(engine_source) || other.uses(&facts.path))
            .map(|other| other.user.clone())
            .collect();
        if users.is_empty() {
            return None;
        }

        Some(MountReason::UsedBy(users.into_iter().collect()))
    }
}

impl OtherMount {
    /// Returns `true` if this mount shares the files of a path or volume.
    fn uses(&self, source: &str) -> bool {
        if path_within(&self.source, source).is_some() {
            return true;
        }

        // Backup and monitoring tools mount enclosing folders without depending on their contents.
        let is_monitor = self.source == "/" || SystemPath::of(&self.source).is_some();
        let encloses = path_within(source, &self.source).is_some();
        encloses && !self.is_caretaker && !is_monitor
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
