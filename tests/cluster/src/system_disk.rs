//! A disk of its own for one computer, so that its writes can be counted.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
};

use tempfile::TempDir;

use crate::{Volume, docker::create_folder};

/// Size of a disk: that of a common SD card. Its image takes only the space that is written.
const DISK_MIB: u32 = 32 * 1_024;

/// An ext4 file system on a loop device, for all files of one computer. A failed test keeps its
/// image for a day.
#[derive(Debug)]
pub(crate) struct SystemDisk {
    pub(crate) path: PathBuf,
    // The volume must be unmounted before its folder is removed.
    _volume: Volume,
    folder: TempDir,
}

impl SystemDisk {
    pub(crate) fn mount() -> Self {
        let folder = create_folder();
        let path = folder.path().join("disk");

        // A node without root must reach its folder.
        let open = |path: &Path| fs::set_permissions(path, Permissions::from_mode(0o755));
        fs::create_dir(&path)
            .and_then(|()| open(folder.path()))
            .and_then(|()| open(&path))
            .unwrap_or_else(|error| panic!("cannot create {}: {error}", path.display()));
        let volume = Volume::journaled(&path, DISK_MIB);

        // The disk writes as with the defaults of ext4, but initialises nothing in the background.
        let mut mount = Command::new("mount");
        mount.args(["-o", "remount,auto_da_alloc,noinit_itable"]).arg(&path);
        assert!(mount.status().is_ok_and(|status| status.success()), "{mount:?} has failed");

        Self { path, _volume: volume, folder }
    }
}

impl Drop for SystemDisk {
    fn drop(&mut self) {
        self.folder.disable_cleanup(std::thread::panicking());
    }
}
