//! Command that lists a folder of this computer.
//!
//! The panel uses it to let a person pick a folder where it cannot open the system's file dialog.

use std::{fs, io, path::Path};

use covey_os::task::spawn_blocking;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    control::{ApiResult, Control, ErrorCode},
    operations::data::paths::{local_folder, unusable_folder},
};

/// Maximum number of entries in a reply. A page draws this many rows without a visible delay.
const MAX_ENTRIES: usize = 2_000;
/// Maximum number of entries that are read, which bounds the time and the memory of the command.
const MAX_SCANNED_ENTRIES: usize = 100_000;

/// Lists a folder of this computer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ListFolder {
    /// Whole path; `~` is the home folder.
    pub folder: String,
}

/// Entries of a folder of this computer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct FolderListing {
    /// Absolute path of the folder.
    pub folder: String,
    /// Folder above; `None` for the root.
    pub parent: Option<String>,
    /// First entries: folders, then files, each in the order of their names.
    pub entries: Vec<FolderEntry>,
    /// `true` if the folder has too many entries, or entries with names that are not UTF-8.
    pub incomplete: bool,
}

/// File or folder in a [`FolderListing`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct FolderEntry {
    pub name: String,
    /// Absolute path.
    pub path: String,
    /// `true` for a folder, and for a link to a folder.
    pub is_folder: bool,
}

pub(in crate::control) async fn list_folder(
    _: &Control,
    request: ListFolder,
) -> ApiResult<FolderListing> {
    let folder = local_folder(&request.folder)?;

    let listing = spawn_blocking(move || {
        read_folder(&folder, MAX_ENTRIES).map_err(|error| unusable_folder(&folder, error.kind()))
    })
    .await
    .map_err(|error| ErrorCode::Unavailable { reason: error.to_string() })?;
    Ok(listing?)
}

/// Lists up to `limit` entries of `folder`, with the subfolders first.
fn read_folder(folder: &Path, limit: usize) -> io::Result<FolderListing> {
    let mut entries = Vec::new();
    let mut scanned = 0;
    for entry in fs::read_dir(folder)?.take(MAX_SCANNED_ENTRIES) {
        let entry = entry?;
        scanned += 1;

        // JSON cannot carry a name that is not UTF-8, so such an entry is left out.
        let path = entry.path();
        if let Ok(name) = entry.file_name().into_string()
            && let Some(text) = path.to_str()
        {
            entries.push(FolderEntry { name, path: text.to_owned(), is_folder: path.is_dir() });
        }
    }

    entries.sort_by_cached_key(|entry| (!entry.is_folder, entry.name.to_lowercase()));
    entries.truncate(limit);

    Ok(FolderListing {
        // Going through the components removes a trailing separator.
        folder: folder.components().as_path().display().to_string(),
        parent: folder.parent().map(|parent| parent.display().to_string()),
        incomplete: entries.len() < scanned,
        entries,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folders_come_first_and_a_cut_is_reported() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("B.txt"), "").unwrap();
        fs::write(folder.path().join("a.txt"), "").unwrap();
        fs::create_dir(folder.path().join("photos")).unwrap();

        let [whole, cut] = [3, 2].map(|limit| read_folder(folder.path(), limit).unwrap());

        let names: Vec<&str> = whole.entries.iter().map(|entry| entry.name.as_str()).collect();
        assert_eq!(names, ["photos", "a.txt", "B.txt"]);
        assert_eq!((whole.incomplete, cut.incomplete, cut.entries.len()), (false, true, 2));
    }
}
