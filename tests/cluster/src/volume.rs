//! Small volumes for data folders, which a test can fill, free, break and make read-only.

use std::{
    fs::{self, File},
    io::Write as _,
    path::{Path, PathBuf},
    process::{self, Command},
};

use rustix::fs::{FallocateFlags, fallocate};

use crate::{cleanup::PREFIX, until};

/// Bytes per write when filling a volume; less than a page stays free.
const CHUNK_SIZE: usize = 4_096;

/// A volume mounted over the data folder of a node; unmounted on drop.
#[derive(Debug)]
pub struct Volume {
    path: PathBuf,
    /// Image file; `None` for a volume in memory.
    image: Option<PathBuf>,
}

impl Volume {
    /// Mounts a volume of `mib` mebibytes in memory over `folder`, whose node must not
    /// run.
    ///
    /// # Panics
    ///
    /// If the volume cannot be mounted.
    #[must_use]
    pub fn under(folder: &Path, mib: u32) -> Self {
        let volume = Self { path: folder.to_owned(), image: None };
        volume.mount_over_folder(|path| {
            mount(&["-t", "tmpfs", "-o", &format!("size={mib}m,mode=0700"), "covey"], path);
        });
        volume
    }

    /// Mounts an ext4 volume that turns read-only after an error, as usual on Linux.
    ///
    /// # Panics
    ///
    /// If the volume cannot be created or mounted.
    #[must_use]
    pub fn read_only_after_error(folder: &Path, mib: u32) -> Self {
        // A journal would take most of the space.
        Self::ext4(folder, mib, "^has_journal")
    }

    /// Mounts an ext4 volume that survives [`Self::cut_power`].
    ///
    /// # Panics
    ///
    /// If the volume cannot be created or mounted.
    #[must_use]
    pub fn journaled(folder: &Path, mib: u32) -> Self {
        Self::ext4(folder, mib, "has_journal")
    }

    /// Drops all writes that were not synced, and refuses further ones until [`Self::remount`].
    ///
    /// # Panics
    ///
    /// If the volume is in memory.
    pub fn cut_power(&self) {
        // EXT4_IOC_SHUTDOWN, without a flush of the journal.
        let script = "import fcntl, os, struct, sys; \
                      fcntl.ioctl(os.open(sys.argv[1], os.O_RDONLY), 0x8004587d, struct.pack('I', 2))";
        run("shutdown", Command::new("python3").args(["-c", script]).arg(&self.path));
    }

    pub(crate) fn ext4(folder: &Path, mib: u32, features: &str) -> Self {
        // By this name, a later test finds the disks of a killed one.
        let name = folder.file_name().unwrap_or_default().display();
        let image = folder.with_file_name(format!("{PREFIX}{}-{name}.image", process::id()));
        let result = File::create(&image).and_then(|file| file.set_len(u64::from(mib) << 20));
        result.unwrap_or_else(|error| panic!("no {}: {error}", image.display()));
        run("mkfs.ext4", Command::new("mkfs.ext4").args(["-q", "-O", features]).arg(&image));
        let volume = Self { path: folder.to_owned(), image: Some(image) };
        volume.mount_over_folder(|_| volume.mount_image());
        volume
    }

    /// Mounts the volume over the data folder by calling `mount`, and copies the previous content
    /// of the folder to the volume.
    fn mount_over_folder(&self, mount: impl FnOnce(&Path)) {
        let old_folder = self.path.with_extension("before");
        let move_result =
            fs::rename(&self.path, &old_folder).and_then(|()| fs::create_dir(&self.path));
        move_result
            .unwrap_or_else(|error| panic!("{} cannot be moved: {error}", self.path.display()));
        mount(&self.path);
        // The journals of the node are mostly sparse.
        let mut copy = Command::new("cp");
        run(
            "cp",
            copy.args(["-a", "--sparse=always"])
                .arg(old_folder.join("."))
                .arg(&self.path),
        );
        // Syncs the copy, because a later file system error would lose data that is not on the
        // disk.
        run("sync", Command::new("sync").arg("-f").arg(&self.path));
    }

    fn mount_image(&self) {
        let image = self.image.as_deref().and_then(Path::to_str).unwrap_or_default();
        // By default, ext4 makes up for a sync that is missing before a rename.
        mount(&["-o", "loop,errors=remount-ro,noauto_da_alloc", image], &self.path);
    }

    /// Triggers a file system error: the volume turns read-only, even for open files.
    ///
    /// # Panics
    ///
    /// If the volume is in memory.
    pub fn trigger_error(&self) {
        let output = Command::new("findmnt")
            .args(["-no", "SOURCE"])
            .arg(&self.path)
            .output();
        let output = output.unwrap_or_else(|error| panic!("findmnt: {error}"));
        let device = String::from_utf8_lossy(&output.stdout).trim().replace("/dev/", "");
        let write_result = fs::write(format!("/sys/fs/ext4/{device}/trigger_fs_error"), "1");
        write_result.unwrap_or_else(|error| panic!("{device} does not break: {error}"));
    }

    /// Mounts the volume again after a file system error or a power cut.
    ///
    /// # Panics
    ///
    /// If the volume is in use.
    pub fn remount(&self) {
        // The threads of a killed process close their files a moment later.
        until("the volume is unmounted", || {
            let output = Command::new("umount").arg(&self.path).output();
            output.is_ok_and(|output| output.status.success())
        });

        // A mount namespace of another test may have copied the mount, which keeps the broken file
        // system alive. Removing the mount point detaches all copies: see mount_namespaces(7).
        let result = fs::remove_dir(&self.path).and_then(|()| fs::create_dir(&self.path));
        result.unwrap_or_else(|error| panic!("cannot renew {}: {error}", self.path.display()));

        // While the loop device exists, a mount would get the broken file system again.
        until("the kernel has released the volume", || {
            let output = Command::new("losetup").arg("--associated").args(&self.image).output();
            output.is_ok_and(|output| output.stdout.is_empty())
        });
        self.mount_image();
    }

    /// Saves an image of the volume at one instant, like a snapshot of a virtual machine.
    ///
    /// # Panics
    ///
    /// If the volume is in memory.
    pub fn save_image(&self) {
        let script = r#"trap 'fsfreeze -u "$0"' EXIT; fsfreeze -f "$0" && cp "$1" "$1.saved""#;
        run(
            "cp",
            Command::new("sh")
                .args(["-c", script])
                .arg(&self.path)
                .args(&self.image),
        );
    }

    /// Returns the volume to the last image of [`Self::save_image`].
    ///
    /// # Panics
    ///
    /// If the volume is in use, or has no image.
    pub fn restore_image(&self) {
        let script = r#"cp --remove-destination "$0.saved" "$0""#;
        run("cp", Command::new("sh").args(["-c", script]).args(&self.image));
        self.remount();
    }

    /// Fills the volume durably until at most `free_mib` mebibytes are left, without writing the
    /// bytes. Replaces an earlier filling.
    ///
    /// # Panics
    ///
    /// If no file can be created.
    pub fn fill_up_to(&self, free_mib: u64) {
        let result = File::create(self.filler_path()).and_then(|file| {
            // On ext4, the file keeps the blocks that it got before the error.
            let _no_space = fallocate(&file, FallocateFlags::empty(), 0, 1 << 32);
            file.set_len(file.metadata()?.len().saturating_sub(free_mib << 20))?;
            file.sync_all()
        });
        result.unwrap_or_else(|error| panic!("cannot fill the volume: {error}"));
    }

    /// Fills the volume.
    ///
    /// # Panics
    ///
    /// If no file can be created.
    pub fn fill(&self) {
        let file = File::create(self.filler_path());
        let mut file =
            file.unwrap_or_else(|error| panic!("cannot create or remove the filler file: {error}"));
        while file.write_all(&[1; CHUNK_SIZE]).is_ok() {}
    }

    /// Frees the space again, durably.
    ///
    /// # Panics
    ///
    /// If the volume is read-only.
    pub fn free(&self) {
        let result = File::create(self.filler_path())
            .and_then(|file| file.sync_all())
            .and_then(|()| fs::remove_file(self.filler_path()));
        result.unwrap_or_else(|error| panic!("cannot create or remove the filler file: {error}"));
    }

    /// Makes the volume read-only; no file may be open for writing.
    pub fn make_read_only(&self) {
        mount(&["-o", "remount,ro"], &self.path);
    }

    /// Takes the volume away as if its cable were pulled: open files fail, and the folder is empty.
    pub fn unplug(&self) {
        self.cut_power();
        run("umount", Command::new("umount").arg("-l").arg(&self.path));
    }

    /// Blocks all writes to the volume while `work` runs.
    pub fn stall(&self, work: impl FnOnce()) {
        run("fsfreeze", Command::new("fsfreeze").arg("-f").arg(&self.path));
        work();
        run("fsfreeze", Command::new("fsfreeze").arg("-u").arg(&self.path));
    }

    /// Path of the file that fills the volume.
    fn filler_path(&self) -> PathBuf {
        self.path.join("ballast")
    }
}

impl Drop for Volume {
    fn drop(&mut self) {
        // Lazy unmount: a node may still run on the volume.
        let result = Command::new("umount").arg("-l").arg(&self.path).status();
        if !result.is_ok_and(|status| status.success()) {
            eprintln!("{} is still mounted", self.path.display());
        }
    }
}

fn mount(arguments: &[&str], path: &Path) {
    run("mount", Command::new("mount").args(arguments).arg(path));
}

fn run(name: &str, command: &mut Command) {
    let status = command.status();
    assert!(status.as_ref().is_ok_and(process::ExitStatus::success), "{name}: {status:?}");
}
