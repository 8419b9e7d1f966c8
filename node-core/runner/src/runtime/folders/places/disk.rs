//! Identity of the file system of a place. Device numbers would change with a reboot.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use covey_blobs::PathProbe;
use covey_os::mount_table::MountTable;
use serde::{Deserialize, Serialize};

/// File systems that derive `f_fsid` from their UUID. Others use the device number, or nothing.
const STABLE_FSID_KINDS: [&str; 5] = ["btrfs", "ext2", "ext3", "ext4", "zfs"];

/// Mounted file system. All fields are empty on systems without a table of mounts, where the mount
/// point vanishes with its disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct DiskIdentity {
    mount_point: PathBuf,
    /// UUID, if udev lists one.
    uuid: Option<String>,
    fsid: Option<u64>,
}

impl DiskIdentity {
    pub(super) fn of(probe: &PathProbe, table: &MountTable) -> Self {
        let Some(mount) = table.containing(&probe.path) else { return Self::default() };
        Self {
            mount_point: mount.point.clone(),
            uuid: uuid_of(Path::new(&mount.source)),
            fsid: STABLE_FSID_KINDS.contains(&mount.kind.as_str()).then_some(probe.file_system),
        }
    }

    /// Checks that `path`, which is on the file system `present`, is still on this one.
    pub(super) fn check(&self, present: &Self, path: &Path) -> io::Result<()> {
        self.check_mounted(present, path)?;

        let is_same = match (&self.uuid, &present.uuid) {
            (Some(own), Some(other)) => own == other,
            _ if self.fsid.is_some() => self.fsid == present.fsid,
            _ => self.mount_point == present.mount_point,
        };
        if is_same {
            return Ok(());
        }
        Err(io::Error::other(format!(
            "the disk at {} is not the one that had {}. Mount that disk, or apply the compose file \
             again if you have replaced it",
            present.mount_point.display(),
            path.display()
        )))
    }

    /// Checks that `path` does not lie in the bare mount point of this file system.
    pub(super) fn check_mounted(&self, present: &Self, path: &Path) -> io::Result<()> {
        if present.mount_point.starts_with(&self.mount_point) {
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

fn uuid_of(device: &Path) -> Option<String> {
    let device = device.starts_with("/dev").then(|| device.canonicalize())?.ok()?;
    let mut links = fs::read_dir("/dev/disk/by-uuid").ok()?.flatten();
    let link =
        links.find(|link| link.path().canonicalize().is_ok_and(|target| target == device))?;
    link.file_name().into_string().ok()
}
