//! Checks of a folder that a person has chosen for the backup.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use covey_node::NodeHandle;
use covey_node_logic::Node;
use covey_os::mount_table::{MountEntry, MountTable};
use covey_types::{Name, agent::MountClass};

use super::{BackupError, access, blocking};

/// Refuses a folder whose files Covey snapshots, replaces or deletes. Returns warnings about others.
pub(super) async fn check(node: &NodeHandle, folder: &str) -> Result<Vec<String>, BackupError> {
    let folder = PathBuf::from(folder);
    let home = node.data_dir().to_owned();
    let mounts = node.read(data_mounts).await?;
    let computer = access::computer_name(node, node.id()).await?;

    blocking(move || {
        let folder = resolve(&folder);
        let home = resolve(&home);
        if folder.starts_with(&home) {
            return Err(refusal(&folder, "Covey's own folder"));
        }
        if let Some((agent, _)) =
            mounts.iter().find(|(_, mount)| folder.starts_with(resolve(mount)))
        {
            return Err(refusal(&folder, &format!("the data of {agent}")));
        }

        let mut originals = vec![home, PathBuf::from("/")];
        originals.extend(mounts.iter().filter_map(|(_, mount)| mount.canonicalize().ok()));
        let table = MountTable::read();
        if !originals
            .iter()
            .any(|original| is_same_disk(&table, &folder, original))
        {
            return Ok(Vec::new());
        }
        Ok(vec![format!(
            "The backup is on the same disk as the system or the data of {computer}. If that disk \
             fails, you lose both. Use another disk, or storage outside the house."
        )])
    })
    .await
}

fn refusal(folder: &Path, place: &str) -> BackupError {
    BackupError::Refused(format!(
        "{} is inside {place}, so the backup would be lost together with it. Choose a folder on \
         another disk",
        folder.display()
    ))
}

/// Returns the bind mounts that have snapshots, each with its stack.
fn data_mounts(node: &Node) -> Vec<(Name, PathBuf)> {
    let mut mounts = Vec::new();
    for spec in node.specs() {
        let Some(project) = spec.compose_project() else {
            continue;
        };
        for source in project.mount_sources() {
            if source.starts_with('/') && project.mount_class(source) == MountClass::Data {
                mounts.push((spec.name.clone(), PathBuf::from(source)));
            }
        }
    }
    mounts
}

/// Resolves the links in the part of `path` that exists.
fn resolve(path: &Path) -> PathBuf {
    for ancestor in path.ancestors() {
        if let (Ok(resolved), Ok(rest)) = (ancestor.canonicalize(), path.strip_prefix(ancestor)) {
            return resolved.join(rest);
        }
    }
    path.to_owned()
}

fn is_same_disk(table: &MountTable, first: &Path, second: &Path) -> bool {
    if let (Some(first), Some(second)) = (table.containing(first), table.containing(second)) {
        let sysfs = Path::new("/sys");
        return first.source == second.source
            || !disks_of(sysfs, first).is_disjoint(&disks_of(sysfs, second));
    }

    // Without a table, the path tells: by its drive on Windows, and by `/Volumes/NAME` on macOS.
    let is_on_volume = first.starts_with("/Volumes") || second.starts_with("/Volumes");
    let depth = if is_on_volume { 3 } else { 1 };
    first.components().take(depth).eq(second.components().take(depth))
}

/// Returns the disks below a file system, through partitions, encryption, LVM and RAID.
fn disks_of(sysfs: &Path, mount: &MountEntry) -> BTreeSet<PathBuf> {
    if mount.kind == "zfs" {
        let pool = mount.source.split('/').next();
        return BTreeSet::from_iter(pool.map(PathBuf::from));
    }

    // Only its number identifies `/dev/root`, and only its name the device of a Btrfs.
    let mut pending = vec![sysfs.join("dev/block").join(&mount.device)];
    if mount.source.starts_with("/dev/")
        && let Some(name) = resolve(Path::new(&mount.source)).file_name()
    {
        pending.push(sysfs.join("class/block").join(name));
    }

    let mut disks = BTreeSet::new();
    while let Some(link) = pending.pop() {
        let Ok(mut device) = link.canonicalize() else { continue };
        if device.join("partition").exists() {
            device.pop();
        }
        if let Ok(lower) = fs::read_dir(device.join("slaves")) {
            pending.extend(lower.flatten().map(|entry| entry.path()));
        }
        disks.insert(device);
    }
    disks
}

#[cfg(unix)]
#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    const TABLE: &str = "1 0 8:1 / / rw - ext4 /dev/root rw
2 1 0:40 / /sibling rw - btrfs /dev/a2 rw
3 1 253:0 / /encrypted rw - ext4 /dev/mapper/safe rw
4 1 8:17 / /usb rw - ext4 /dev/b1 rw";

    #[test]
    fn partitions_and_volumes_of_one_disk_are_the_same_disk() {
        let scratch = tempfile::tempdir().unwrap();
        let sysfs = scratch.path();
        for (link, partition) in [
            ("dev/block/8:1", "a/a1"),
            ("class/block/a2", "a/a2"),
            ("dev/block/253:0/slaves/a3", "a/a3"),
            ("dev/block/8:17", "b/b1"),
        ] {
            fs::create_dir_all(sysfs.join(partition).join("partition")).unwrap();
            fs::create_dir_all(sysfs.join(link).parent().unwrap()).unwrap();
            symlink(sysfs.join(partition), sysfs.join(link)).unwrap();
        }

        let table = MountTable::parse(TABLE);
        let system = disks_of(sysfs, table.containing(Path::new("/")).unwrap());
        for (point, is_apart) in [("/sibling", false), ("/encrypted", false), ("/usb", true)] {
            let disks = disks_of(sysfs, table.containing(Path::new(point)).unwrap());
            assert_eq!(disks.is_disjoint(&system), is_apart, "{point}");
        }
    }
}
