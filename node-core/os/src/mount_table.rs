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
    pub point: PathBuf,
    /// Type, such as `ext4` or `nfs4`.
    pub kind: String,
    /// Device, or address of a network share.
    pub source: String,
    /// Folder of the file system that appears at `point`; `/` unless this is a bind mount or a
    /// subvolume.
    pub root: String,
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

    /// Parses the format of `proc_pid_mountinfo(5)`. An automount counts once it has been triggered.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let entry = |line: &str| {
            let (mount, file_system) = line.split_once(" - ")?;
            let mut mount = mount.split(' ').skip(3).map(unescape);
            let mut file_system = file_system.split(' ').map(unescape);
            let (root, point) = (mount.next()?, mount.next()?.into());
            Some(MountEntry { point, kind: file_system.next()?, source: file_system.next()?, root })
        };
        Self(text.lines().filter_map(entry).filter(|entry| entry.kind != "autofs").collect())
    }

    /// Returns the file system that holds `path`, which has no symbolic links.
    #[must_use]
    pub fn containing(&self, path: &Path) -> Option<&MountEntry> {
        let above = self.0.iter().filter(|entry| path.starts_with(&entry.point));
        above.max_by_key(|entry| entry.point.as_os_str().len())
    }

    /// Returns `true` if a file system is mounted at exactly `point`.
    #[must_use]
    pub fn has(&self, point: &Path) -> bool {
        self.0.iter().any(|entry| entry.point == point)
    }

    /// Iterates over the mount points strictly below `folder`.
    pub fn below<'a>(&'a self, folder: &'a Path) -> impl Iterator<Item = &'a Path> {
        let points = self.0.iter().map(|entry| entry.point.as_path());
        points.filter(move |point| point.starts_with(folder) && *point != folder)
    }

    /// Returns the address of `path` on its NFS or SMB share, such as `nas:/export/films`. It is the
    /// same on computers that mount different folders of that share.
    #[must_use]
    pub fn share_of(&self, path: &Path) -> Option<String> {
        let entry = self.containing(path).filter(|entry| is_share(&entry.kind))?;
        let rest = path.strip_prefix(&entry.point).ok()?.to_str()?;

        let (share, root) = (entry.source.trim_end_matches('/'), entry.root.trim_end_matches('/'));
        // The source of a mounted subfolder may have the root as its end already.
        let share = share.strip_suffix(root).unwrap_or(share);
        Some(format!("{share}{root}/{rest}").trim_end_matches('/').to_owned())
    }

    /// Returns a mount point above `path` that `/etc/fstab` lists, and at which nothing is mounted.
    #[must_use]
    pub fn missing_above(&self, path: &Path) -> Option<PathBuf> {
        let fstab = fs::read_to_string("/etc/fstab").ok().filter(|_| !self.0.is_empty())?;
        self.missing_in(&fstab, path)
    }

    fn missing_in(&self, fstab: &str, path: &Path) -> Option<PathBuf> {
        let lines = fstab.lines().filter(|line| !line.trim_start().starts_with('#'));
        let points = lines.filter_map(|line| line.split_whitespace().nth(1));

        // The table of a chroot lacks the root folder.
        points
            .map(|point| PathBuf::from(unescape(point)))
            .filter(|point| point.parent().is_some() && path.starts_with(point))
            .map(|point| fs::canonicalize(&point).unwrap_or(point))
            .find(|point| !self.has(point))
    }
}

impl MountEntry {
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
        let is_pool =
            self.kind == "fuse.mergerfs" || self.kind == "zfs" && !self.source.contains('/');
        self.root == "/" && (self.source.starts_with("/dev/") || is_pool)
    }
}

fn is_share(kind: &str) -> bool {
    matches!(kind, "nfs" | "nfs4" | "cifs" | "smb3")
}

/// Decodes a field of a mount table.
pub(crate) fn unescape(field: &str) -> String {
    const ESCAPES: [(&str, &str); 4] =
        [(r"\040", " "), (r"\011", "\t"), (r"\012", "\n"), (r"\134", r"\")];

    ESCAPES.iter().fold(field.to_owned(), |text, (escape, plain)| text.replace(escape, plain))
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
