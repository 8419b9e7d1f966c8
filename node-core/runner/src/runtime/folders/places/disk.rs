//! Identity of the file system of a place: a folder of the user that holds data of a stack.
//!
//! If a disk is not mounted, or was swapped, the same path shows other files, which must not be
//! taken for the stack's data. The grant of a place therefore records its file system. Device
//! numbers cannot serve for that, because they change with a reboot.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use covey_blobs::PathProbe;
use covey_os::mount_table::MountTable;
use serde::{Deserialize, Serialize};

/// File systems that derive `f_fsid` from their UUID. Others use the device number, or nothing.
const STABLE_FSID_KINDS: [&str; 5] = ["btrfs", "ext2", "ext3", "ext4", "zfs"];

/// Identifies a mounted file system.
///
/// All fields are empty on systems without a mount table. There, a mount point vanishes with its
/// disk, so a missing disk already shows as a missing path.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct DiskIdentity {
    mount_point: PathBuf,
    /// UUID, if udev lists one.
    uuid: Option<String>,
    /// `f_fsid` of `statfs`, if it is stable for this kind of file system.
    fsid: Option<u64>,
}

impl DiskIdentity {
    /// Identifies the file system that contains the probed path.
    pub(super) fn of(probe: &PathProbe, table: &MountTable) -> Self {
        let Some(mount) = table.containing(&probe.path) else {
            return Self::default();
        };

        let has_stable_fsid = STABLE_FSID_KINDS.contains(&mount.kind.as_str());
        Self {
            mount_point: mount.point.clone(),
            uuid: uuid_of(Path::new(&mount.source)),
            fsid: if has_stable_fsid { Some(probe.file_system) } else { None },
        }
    }

    /// Checks that `current`, the file system that `path` is on now, is still this file system.
    pub(super) fn check(&self, current: &Self, path: &Path) -> io::Result<()> {
        self.check_mounted(current, path)?;

        // Compare by the most reliable property that we have: UUID, then `fsid`, then mount point.
        let is_same = match (&self.uuid, &current.uuid) {
            (Some(own), Some(other)) => own == other,
            _ if self.fsid.is_some() => self.fsid == current.fsid,
            _ => self.mount_point == current.mount_point,
        };
        if is_same {
            return Ok(());
        }

        Err(io::Error::other(format!(
            "the disk at {} is not the one that had {}. Mount that disk, or apply the compose file \
             again if you have replaced it",
            current.mount_point.display(),
            path.display()
        )))
    }

    /// Checks that a disk is still mounted at the recorded mount point. If `/mnt/data` is
    /// unmounted, for example, then `/mnt/data/db` turns out to be on the file system of `/`.
    pub(super) fn check_mounted(&self, current: &Self, path: &Path) -> io::Result<()> {
        if current.mount_point.starts_with(&self.mount_point) {
            return Ok(());
        }

        Err(io::Error::other(format!(
            "the disk at {} is not mounted, and {} is on it. Mount the disk, and the stack \
             continues by itself",
            self.mount_point.display(),
            path.display()
        )))
    }
}

/// Returns the UUID under which udev lists a block device.
fn uuid_of(device: &Path) -> Option<String> {
    if !device.starts_with("/dev") {
        return None;
    }

    let device = device.canonicalize().ok()?;
    for link in fs::read_dir("/dev/disk/by-uuid").ok()?.flatten() {
        if link.path().canonicalize().is_ok_and(|target| target == device) {
            return link.file_name().into_string().ok();
        }
    }
    None
}
