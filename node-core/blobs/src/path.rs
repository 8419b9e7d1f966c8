//! Paths in a tree: byte strings that sort in the order of a depth-first walk.
//!
//! A path has the same encoding on every system, and its names need not be UTF-8. A tree from
//! another member may contain a path such as `../x`, so paths are checked before they are used on
//! the disk (invariant O4 in the crate docs).

use std::{
    ffi::OsStr,
    fmt,
    path::{Component, Path, PathBuf},
};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Visitor};

use crate::ContentError;

/// Separator between the names in a path. It sorts before every byte of a name, so that the
/// contents of a folder directly follow the folder.
const SEPARATOR: u8 = 0;
/// Suffixes of the *journals* that SQLite and `DuckDB` keep beside a database. A database and its
/// journals must stay together (SQLite, *How To Corrupt An SQLite Database File*, 1.4).
const JOURNAL_SUFFIXES: [&str; 4] = ["-journal", "-shm", "-wal", ".wal"];

/// Byte vector that is serialized as one byte string, and not element by element.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Bytes(pub Vec<u8>);

/// Path relative to the root of a tree; empty for the root itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct TreePath(Bytes);

/// Validator for the paths of a tree, in order. Each path must be unique, and its parent must be a
/// folder of the tree. If the parent could be a link, a restore would write wherever it points.
#[derive(Debug, Default)]
pub(crate) struct PathCheck {
    /// Folders that lead to the previous path, the outermost first.
    folders: Vec<TreePath>,
    previous: TreePath,
    /// `true` if the paths are not meant for the disk of this computer.
    is_in_transit: bool,
}

/// Returns `true` if two relative paths are named like one database and its journals.
#[must_use]
pub fn is_same_database(a: &Path, b: &Path) -> bool {
    let (Ok(a), Ok(b)) = (TreePath::from_path(a), TreePath::from_path(b)) else {
        return false;
    };
    a.database().unwrap_or(a) == b.database().unwrap_or(b)
}

impl TreePath {
    /// Converts a relative path without `..`.
    pub(crate) fn from_path(path: &Path) -> Result<Self, ContentError> {
        let mut tree_path = Self::default();
        for part in path.components() {
            match part {
                Component::Normal(name) => tree_path = tree_path.join(name),
                Component::CurDir => {}
                Component::ParentDir | Component::RootDir | Component::Prefix(_) => {
                    return Err(ContentError::Path { path: path.display().to_string() });
                }
            }
        }

        Ok(tree_path)
    }

    /// Wraps the result of [`Self::as_bytes`].
    pub(crate) fn from_bytes(bytes: &[u8]) -> Self {
        Self(Bytes(bytes.to_vec()))
    }

    /// Returns the path of a file in this folder.
    pub(crate) fn join(&self, name: &OsStr) -> Self {
        let separator: &[u8] = if self.is_root() { &[] } else { &[SEPARATOR] };
        Self(Bytes([self.as_bytes(), separator, name.as_encoded_bytes()].concat()))
    }

    /// Appends the path `rest`, which must not be empty, to this path.
    pub(crate) fn concat(&self, rest: &Self) -> Self {
        let separator: &[u8] = if self.is_root() { &[] } else { &[SEPARATOR] };
        Self(Bytes([self.as_bytes(), separator, rest.as_bytes()].concat()))
    }

    /// Returns the path relative to `folder`; `None` if it is not within that folder.
    pub(crate) fn strip_prefix(&self, folder: &Self) -> Option<Self> {
        if !folder.contains(self) {
            return None;
        }

        let rest = self.as_bytes().strip_prefix(folder.as_bytes())?;
        Some(Self::from_bytes(rest.trim_prefix(&[SEPARATOR])))
    }

    /// Returns the path of the folder with this file; the root for the root itself.
    pub(crate) fn parent(&self) -> Self {
        let (parent, _name) = self.split();
        Self::from_bytes(parent)
    }

    /// Returns the database that this journal belongs to, such as `app.db` for `app.db-wal`; `None`
    /// if this path is not named like a journal.
    pub(crate) fn database(&self) -> Option<Self> {
        let stem = JOURNAL_SUFFIXES
            .into_iter()
            .find_map(|suffix| self.as_bytes().strip_suffix(suffix.as_bytes()))?;

        // A file that is named just `-wal` would leave an empty name.
        let database = Self::from_bytes(stem);
        if database.is_valid() { Some(database) } else { None }
    }

    /// Returns the paths of the journals that a database at this path would have.
    pub(crate) fn journals(&self) -> [Self; 4] {
        JOURNAL_SUFFIXES.map(|suffix| Self(Bytes([self.as_bytes(), suffix.as_bytes()].concat())))
    }

    /// Returns `true` for the empty path.
    pub(crate) fn is_root(&self) -> bool {
        self.as_bytes().is_empty()
    }

    /// Returns `true` if `other` is this path, or lies below it.
    pub(crate) fn contains(&self, other: &Self) -> bool {
        // The prefix must end with a whole name: `a` contains `a/b`, but not `ab`.
        let rest = other.as_bytes().strip_prefix(self.as_bytes());
        self.is_root() || matches!(rest, Some([] | [SEPARATOR, ..]))
    }

    /// Converts this to a relative path of the operating system.
    pub(crate) fn to_path(&self) -> PathBuf {
        self.names().map(system_name).collect()
    }

    /// Returns the encoding.
    pub(crate) fn as_bytes(&self) -> &[u8] {
        let Self(Bytes(bytes)) = self;
        bytes
    }

    /// Returns `true` if every name is a plain path component: not empty, not `.` or `..`, and
    /// without a separator of the system.
    pub(crate) fn is_valid(&self) -> bool {
        self.names().all(is_valid_name)
    }

    /// Fails with advice if [`Self::to_path`] would alter a name.
    pub(crate) fn check_expressible(&self) -> Result<(), String> {
        if cfg!(unix) || self.names().all(is_expressible_on_windows) {
            return Ok(());
        }

        let path = String::from_utf8_lossy(self.as_bytes()).replace(char::from(SEPARATOR), "/");
        Err(format!("{path}: Windows can't handle this name; rename it"))
    }

    /// Returns the error that rejects this path.
    pub(crate) fn to_error(&self) -> ContentError {
        ContentError::Path { path: self.to_path().display().to_string() }
    }

    fn names(&self) -> impl Iterator<Item = &[u8]> {
        self.as_bytes().split(|byte| *byte == SEPARATOR)
    }

    /// Returns the encodings of the parent and of the name.
    fn split(&self) -> (&[u8], &[u8]) {
        let mut parts = self.as_bytes().rsplitn(2, |byte| *byte == SEPARATOR);
        let name = parts.next().unwrap_or_default();
        let parent = parts.next().unwrap_or_default();
        (parent, name)
    }
}

impl PathCheck {
    /// Returns a validator that also admits names which only the disks of other systems can store.
    pub(crate) fn in_transit() -> Self {
        Self { is_in_transit: true, ..Self::default() }
    }

    /// Checks the next path of a tree.
    pub(crate) fn admit(&mut self, path: &TreePath, is_folder: bool) -> Result<(), ContentError> {
        self.leave_folders(path);

        let (parent, name) = path.split();
        let is_inside = match self.folders.last() {
            Some(folder) => folder.as_bytes() == parent,
            None => parent.is_empty(),
        };
        let is_relative = path.as_bytes().first() != Some(&SEPARATOR);
        let is_in_order = *path > self.previous;
        let is_valid = if self.is_in_transit {
            is_plain_name(name)
        } else {
            is_valid_name(name)
        };
        if !is_valid || !is_inside || !is_relative || !is_in_order {
            return Err(path.to_error());
        }

        if is_folder {
            self.folders.push(path.clone());
        }
        self.previous.clone_from(path);

        Ok(())
    }

    /// Returns the folders above `path` that were not passed to `admit`, the outermost first. There
    /// are such folders if the caller has skipped a part of the tree.
    pub(crate) fn missing_folders(&mut self, path: &TreePath) -> Vec<TreePath> {
        self.leave_folders(path);

        let mut missing = Vec::new();
        let mut folder = path.parent();
        while !folder.is_root() && self.folders.last() != Some(&folder) {
            let parent = folder.parent();
            missing.push(folder);
            folder = parent;
        }

        missing.reverse();
        missing
    }

    /// Forgets the folders that do not lead to `path`.
    fn leave_folders(&mut self, path: &TreePath) {
        while self.folders.last().is_some_and(|folder| !folder.contains(path)) {
            self.folders.pop();
        }
    }
}

fn is_valid_name(name: &[u8]) -> bool {
    is_plain_name(name) && (cfg!(unix) || is_valid_on_windows(name))
}

fn is_plain_name(name: &[u8]) -> bool {
    !matches!(name, b"" | b"." | b"..")
        && !name.contains(&b'/')
        && (cfg!(unix) || is_expressible_on_windows(name))
}

/// Returns `true` if a `Path` on Windows keeps this name as one component, and not as a drive.
fn is_expressible_on_windows(name: &[u8]) -> bool {
    let is_drive = matches!(name, [letter, b':', ..] if letter.is_ascii_alphabetic());
    !is_drive && !name.contains(&b'\\') && str::from_utf8(name).is_ok()
}

/// Returns `false` for a name that Windows refuses, alters, or takes for a device (Microsoft,
/// *Naming Files, Paths, and Namespaces*).
fn is_valid_on_windows(name: &[u8]) -> bool {
    let Ok(name) = str::from_utf8(name) else { return false };

    let has_reserved_character =
        name.contains(|character: char| character < ' ' || r#"\:*?"<>|"#.contains(character));
    let would_be_trimmed = name.ends_with(['.', ' ']);

    // The name of a device is reserved with any extension, as in `nul.txt` or `COM1.log`.
    let stem = name
        .split('.')
        .next()
        .unwrap_or_default()
        .trim_end()
        .to_ascii_lowercase();
    let port = stem.strip_suffix(|last: char| last.is_ascii_digit());
    let is_device = matches!(stem.as_str(), "con" | "prn" | "aux" | "nul")
        || matches!(port, Some("com" | "lpt"));

    !(has_reserved_character || would_be_trimmed || is_device)
}

impl Serialize for Bytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for Bytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_bytes(BytesVisitor)
    }
}

struct BytesVisitor;

impl Visitor<'_> for BytesVisitor {
    type Value = Bytes;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("bytes")
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Bytes, E> {
        Ok(Bytes(bytes.to_vec()))
    }
}

/// Returns a name or a path with these bytes.
#[cfg(unix)]
pub(crate) fn system_name(bytes: &[u8]) -> PathBuf {
    <OsStr as std::os::unix::ffi::OsStrExt>::from_bytes(bytes).into()
}

/// Returns a name or a path with these bytes. Invalid UTF-8 is replaced.
#[cfg(not(unix))]
pub(crate) fn system_name(bytes: &[u8]) -> PathBuf {
    String::from_utf8_lossy(bytes).into_owned().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn windows_passes_on_names_that_it_cannot_store() {
        for name in ["nul", "Who?.mkv", "12:00", "Jr.", "\"a\""] {
            assert!(is_expressible_on_windows(name.as_bytes()), "{name}");
        }
        for name in [b"a\\b", b"c:d", b"ab\xe4"] {
            assert!(!is_expressible_on_windows(name), "{name:?}");
        }
    }

    #[test]
    fn windows_refuses_devices_and_names_that_it_would_alter() {
        for name in ["nul", "AUX.c", "com1", "a?b", "12:00", "dot.", "space ", "a\\b"] {
            assert!(!is_valid_on_windows(name.as_bytes()), "{name}");
        }
        for name in [".git", "null", "com", "com10", "Küche 1.jpg"] {
            assert!(is_valid_on_windows(name.as_bytes()), "{name}");
        }
    }
}
