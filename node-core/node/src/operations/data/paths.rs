//! Conversion between text and paths: folders of this computer, and files in a snapshot, whose
//! names may be arbitrary bytes.

use std::{
    env,
    fmt::{Display, Write as _},
    path::{Component, Path, PathBuf},
};

use covey_types::{Name, agent::Project};

use super::{DataOperationError, SnapshotError};
use crate::NodeHandle;

/// Prefix of an escaped byte; two hexadecimal digits follow.
const ESCAPE: &str = "\\x";

/// Parses a local folder path that the user has typed. It must be absolute, or start with `~`.
///
/// # Errors
///
/// [`SnapshotError::Folder`] for any other path.
pub fn local_folder(text: &str) -> Result<PathBuf, SnapshotError> {
    let path = Path::new(text);
    let path = match (path.strip_prefix("~"), env::home_dir()) {
        (Ok(rest), Some(home)) => home.join(rest),
        _ => path.to_owned(),
    };

    if path.is_absolute() {
        Ok(path)
    } else {
        Err(unusable_folder(&path, "the path must be absolute"))
    }
}

/// Returns the error for a folder of this computer that cannot be used.
pub fn unusable_folder(folder: &Path, reason: impl Display) -> SnapshotError {
    SnapshotError::Folder { folder: folder.display().to_string(), reason: reason.to_string() }
}

/// Parses the user's path to a file in an agent's snapshots; `None` for the root. A file in a
/// stack's bind mount can also be given by its absolute path on the stack's computer.
pub(super) async fn snapshot_path(
    node: &NodeHandle,
    name: &Name,
    text: Option<&str>,
) -> Result<Option<PathBuf>, DataOperationError> {
    let name = name.clone();
    let spec = node.read(move |node| node.spec(&name).cloned()).await?;

    let project = spec.as_ref().and_then(|spec| spec.compose_project());
    let in_mount = match (project, text) {
        (Some(project), Some(text)) => path_in_mount(project, text),
        _ => None,
    };
    Ok(parse_snapshot_path(in_mount.as_deref().or(text))?)
}

/// Converts an absolute path to its path in the data folder; `None` unless the innermost mount that
/// contains it has the class `data`.
fn path_in_mount(project: &Project, text: &str) -> Option<String> {
    let (source, rest) = project
        .mounts
        .keys()
        .filter(|source| source.starts_with('/'))
        .filter_map(|source| Some((source, Path::new(text).strip_prefix(source).ok()?)))
        .max_by_key(|(source, _)| source.len())?;

    Some(format!("{}/{}", project.data_path(source)?, rest.display()))
}

/// Parses a path relative to the root of a snapshot; `None` for the root.
///
/// # Errors
///
/// If the path leads out of the snapshot.
pub fn parse_snapshot_path(text: Option<&str>) -> Result<Option<PathBuf>, SnapshotError> {
    let text = text.unwrap_or_default();

    let mut relative_path = PathBuf::new();
    for part in unescape(text).components() {
        match part {
            Component::Normal(name) => relative_path.push(name),
            Component::CurDir => {}
            Component::ParentDir | Component::RootDir | Component::Prefix(_) => {
                return Err(SnapshotError::NoFile { path: text.to_owned(), latest: None });
            }
        }
    }

    if relative_path.as_os_str().is_empty() {
        Ok(None)
    } else {
        Ok(Some(relative_path))
    }
}

/// Returns a path in a snapshot as a text, with `\xNN` for each byte that is not UTF-8.
pub fn escape(path: &Path) -> String {
    let mut text = String::new();
    for chunk in path.as_os_str().as_encoded_bytes().utf8_chunks() {
        // A literal `\x` gets its backslash escaped, so that it is not read back as an escape.
        text.push_str(&chunk.valid().replace(ESCAPE, "\\x5cx"));
        for byte in chunk.invalid() {
            // Cannot fail: the target is a string.
            let _ = write!(text, "{ESCAPE}{byte:02x}");
        }
    }

    text
}

/// Reverses `escape`. A `\x` without two hexadecimal digits stands for itself.
fn unescape(text: &str) -> PathBuf {
    let mut parts = text.split(ESCAPE);
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();

    for part in parts {
        if let Some((digits, rest)) = part.split_at_checked(2)
            && let Ok(byte) = u8::from_str_radix(digits, 16)
        {
            bytes.push(byte);
            bytes.extend_from_slice(rest.as_bytes());
        } else {
            bytes.extend_from_slice(ESCAPE.as_bytes());
            bytes.extend_from_slice(part.as_bytes());
        }
    }

    path_from_bytes(bytes)
}

#[cfg(unix)]
fn path_from_bytes(bytes: Vec<u8>) -> PathBuf {
    use std::{ffi::OsString, os::unix::ffi::OsStringExt as _};
    OsString::from_vec(bytes).into()
}

#[cfg(not(unix))]
#[expect(clippy::needless_pass_by_value, reason = "the function for Unix keeps the bytes")]
fn path_from_bytes(bytes: Vec<u8>) -> PathBuf {
    String::from_utf8_lossy(&bytes).into_owned().into()
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn escaped_file_names_round_trip() {
        for name in [&b"caf\xe9/men\xfc"[..], "café".as_bytes(), b"a\\x41", b"a\\xyz\\"] {
            let path = path_from_bytes(name.to_vec());

            assert_eq!(parse_snapshot_path(Some(&escape(&path))), Ok(Some(path)));
        }
    }

    #[test]
    fn paths_stay_inside_the_snapshot() {
        assert_eq!(parse_snapshot_path(Some("./a/b/")), Ok(Some("a/b".into())));
        assert_eq!(parse_snapshot_path(Some(".")), Ok(None));
        assert!(
            parse_snapshot_path(Some("../a")).is_err() && parse_snapshot_path(Some("/a")).is_err()
        );
    }
}
