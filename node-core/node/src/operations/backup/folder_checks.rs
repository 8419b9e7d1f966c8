//! Checks of a folder that a person has chosen for the backup.

use std::path::{Path, PathBuf};

use covey_node_logic::Node;
use covey_os::mount_table::MountTable;
use covey_types::{Name, agent::MountClass};

use super::{BackupError, access, blocking};
use crate::NodeHandle;

/// Refuses a folder whose files Covey snapshots, replaces or deletes. Returns warnings about others.
pub(super) async fn check(node: &NodeHandle, folder: &str) -> Result<Vec<String>, BackupError> {
    let folder = PathBuf::from(folder);
    let home = node.parts.data_dir.clone();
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
        return first.source == second.source;
    }

    // Without a table, the path tells: by its drive on Windows, and by `/Volumes/NAME` on macOS.
    let is_on_volume = first.starts_with("/Volumes") || second.starts_with("/Volumes");
    let depth = if is_on_volume { 3 } else { 1 };
    first.components().take(depth).eq(second.components().take(depth))
}
