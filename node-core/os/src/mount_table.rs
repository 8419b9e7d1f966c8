//! File systems that are mounted on this computer. Only Linux lists them; elsewhere the table is
//! empty.
//!
//! Reading the table touches none of them, so a dead network share cannot block it.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// Mounted file system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MountEntry {
    /// Folder at which the file system is mounted.
    pub point: PathBuf,
    /// Type, such as `ext4` or `nfs4`.
    pub kind: String,
    /// Device, or address of a network share.
    pub source: String,
    /// Number of the device, such as `8:1`.
    pub device: String,
    /// Folder of the file system that appears at `point`; `/` unless this is a bind mount or a
    /// subvolume.
    pub root: String,
    /// `true` if this mount refuses writes, as all do that a sandbox protects.
    pub is_read_only: bool,
    /// `true` if the file system refuses writes through all its mounts, as after an error.
    pub is_device_read_only: bool,
}

/// Mounted file systems, in the order in which they were mounted.
#[derive(Clone, Debug, Default)]
pub struct MountTable(Vec<MountEntry>);

impl MountTable {
    /// Reads the table of this process.
    #[must_use]
    pub fn read() -> Self {
        let bytes = fs::read("/proc/self/mountinfo").unwrap_or_default();
        Self::parse(&String::from_utf8_lossy(&bytes))
    }

    /// Parses the format of `proc_pid_mountinfo(5)`. An automount is left out until it has been
    /// triggered.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let entries = text
            .lines()
            .filter_map(MountEntry::parse)
            .filter(|entry| entry.kind != "autofs");
        Self(entries.collect())
    }

    /// Returns the file system that holds `path`. The path must not contain symbolic links.
    #[must_use]
    pub fn containing(&self, path: &Path) -> Option<&MountEntry> {
        // The deepest mount point wins. Of several mounts at one point, the last hides the others.
        self.0
            .iter()
            .filter(|entry| path.starts_with(&entry.point))
            .max_by_key(|entry| entry.point.as_os_str().len())
    }

    /// Returns `true` if a file system is mounted at exactly `point`.
    #[must_use]
    pub fn has(&self, point: &Path) -> bool {
        self.0.iter().any(|entry| entry.point == point)
    }

    /// Iterates over the mount points strictly below `folder`.
    pub fn below<'a>(&'a self, folder: &'a Path) -> impl Iterator<Item = &'a Path> {
        self.0
            .iter()
            .map(|entry| entry.point.as_path())
            .filter(move |point| point.starts_with(folder) && *point != folder)
    }

    /// Returns the address of `path` on its NFS or SMB share, such as `nas:/export/films`. The
    /// address is the same on computers that mount different folders of that share.
    #[must_use]
    pub fn share_of(&self, path: &Path) -> Option<String> {
        let entry = self.containing(path)?;
        if !is_share(&entry.kind) {
            return None;
        }

        // If a subfolder of the share is mounted, the source may end with that subfolder already.
        let source = entry.source.trim_end_matches('/');
        let root = entry.root.trim_end_matches('/');
        let share = source.trim_suffix(root);

        let relative_path = path.strip_prefix(&entry.point).ok()?.to_str()?;
        let address = format!("{share}{root}/{relative_path}");
        Some(address.trim_end_matches('/').to_owned())
    }

    /// Detects that `path` belongs on a disk that is not mounted. Returns the mount point that
    /// `/etc/fstab` lists for that disk.
    #[must_use]
    pub fn missing_above(&self, path: &Path) -> Option<PathBuf> {
        // Without a table, every mount would seem to be missing.
        if self.0.is_empty() {
            return None;
        }

        let fstab = fs::read_to_string("/etc/fstab").ok()?;
        self.missing_in(&fstab, path)
    }

    /// Returns the mount points that `/etc/fstab` lists within `folder`, but that have no disk.
    #[must_use]
    pub fn missing_below(&self, folder: &Path) -> Vec<PathBuf> {
        if self.0.is_empty() {
            return Vec::new();
        }

        let fstab = fs::read_to_string("/etc/fstab").unwrap_or_default();
        fstab_points(&fstab)
            .filter(|point| point.starts_with(folder) && !self.has(point))
            .collect()
    }

    fn missing_in(&self, fstab: &str, path: &Path) -> Option<PathBuf> {
        for point in fstab_points(fstab) {
            // The root folder is skipped, because the table of a chroot does not list it.
            let is_root = point.parent().is_none();
            if is_root || !path.starts_with(&point) {
                continue;
            }

            let real_point = fs::canonicalize(&point).unwrap_or(point);
            if !self.has(&real_point) {
                return Some(real_point);
            }
        }

        None
    }
}

impl MountEntry {
    /// Parses a line of the form `ID PARENT DEVICE ROOT POINT … - KIND SOURCE …`.
    fn parse(line: &str) -> Option<Self> {
        let (mount, file_system) = line.split_once(" - ")?;

        let mut mount_fields = mount.split(' ').skip(2);
        let device = mount_fields.next()?.to_owned();
        let root = unescape(mount_fields.next()?);
        let point = PathBuf::from(unescape(mount_fields.next()?));

        let is_read_only = mount_fields.next().is_some_and(refuses_writes);

        let mut file_system_fields = file_system.split(' ');
        let kind = unescape(file_system_fields.next()?);
        let source = unescape(file_system_fields.next()?);

        let is_device_read_only = file_system_fields.next().is_some_and(refuses_writes);
        Some(Self { point, kind, source, device, root, is_read_only, is_device_read_only })
    }

    /// Returns `true` for a file system on other computers that is neither NFS nor SMB.
    #[must_use]
    pub fn is_remote(&self) -> bool {
        let kind = self.kind.trim_start_matches("fuse.");
        matches!(kind, "ceph" | "davfs" | "glusterfs" | "juicefs" | "rclone" | "s3fs" | "sshfs")
    }

    /// Returns `true` if all of a partition or pool appears at the mount point, and not a folder,
    /// subvolume or dataset of it.
    #[must_use]
    pub fn is_whole_disk(&self) -> bool {
        let is_partition = self.source.starts_with("/dev/");
        // The source of a ZFS dataset has the form `pool/dataset`.
        let is_zfs_pool = self.kind == "zfs" && !self.source.contains('/');
        let is_merged_pool = self.kind == "fuse.mergerfs";

        self.root == "/" && (is_partition || is_zfs_pool || is_merged_pool)
    }
}

fn fstab_points(fstab: &str) -> impl Iterator<Item = PathBuf> {
    fstab
        .lines()
        .filter(|line| !line.trim_start().starts_with('#'))
        .filter_map(|line| line.split_whitespace().nth(1))
        .map(|field| PathBuf::from(unescape(field)))
}

fn is_share(kind: &str) -> bool {
    matches!(kind, "nfs" | "nfs4" | "cifs" | "smb3")
}

/// Decodes a field of a mount table.
pub(crate) fn unescape(field: &str) -> String {
    // The backslash comes last, so that a decoded backslash cannot start another escape.
    field
        .replace(r"\040", " ")
        .replace(r"\011", "\t")
        .replace(r"\012", "\n")
        .replace(r"\134", r"\")
}

/// Returns `true` if mount options say so. Since Linux 6.15, ext4 sets `emergency_ro` after an error.
fn refuses_writes(options: &str) -> bool {
    options
        .split(',')
        .any(|option| matches!(option, "ro" | "emergency_ro"))
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    const TABLE: &str = r"1 0 8:1 / / rw shared:1 - ext4 /dev/sda1 rw
2 1 0:30 / /mnt/nas rw - autofs systemd-1 rw
3 2 0:31 / /mnt/nas rw - nfs4 nas:/export rw
4 1 0:32 /films /mnt/my\040films rw - cifs //nas/media rw
5 1 0:33 / /mnt/usb rw - autofs systemd-1 rw";

    #[test]
    fn path_on_a_share_has_an_address() {
        let share = |path: &str| MountTable::parse(TABLE).share_of(Path::new(path));

        assert_eq!(share("/mnt/nas/films").as_deref(), Some("nas:/export/films"));
        assert_eq!(share("/mnt/my films").as_deref(), Some("//nas/media/films"));
        assert_eq!(share("/mnt/nas2"), None);
    }

    #[test]
    fn disk_of_fstab_is_missing_until_it_is_mounted() {
        let fstab = "# a /mnt/old ext4\nUUID=1 /mnt/usb ext4\nnas:/export /mnt/nas nfs\n";
        let missing = |path: &str| MountTable::parse(TABLE).missing_in(fstab, Path::new(path));

        assert_eq!(missing("/mnt/usb/db"), Some("/mnt/usb".into()));
        assert_eq!(["/mnt/nas/db", "/mnt/old/db", "/mnt/usb2"].map(missing), [None, None, None]);
    }
}
