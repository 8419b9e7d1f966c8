//! Location of a node's data folder, and of the files in it that several programs use.
//!
//! A *profile* is a named data folder, with which one user can run several nodes. Profiles lie
//! where the operating system keeps the data of a user's applications.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
};

/// Name of the default profile.
pub const DEFAULT_PROFILE: &str = "default";
/// Name of the identity file in the data folder.
pub const IDENTITY: &str = "identity";

/// Maximum length of a profile name in bytes; the name is one component of a path.
const MAX_NAME_LEN: usize = 40;

/// Reason why a profile has no data folder.
#[derive(Debug, thiserror::Error)]
pub enum ProfileError {
    /// Choose a name of 1 to 40 letters, digits, `_` and `-`.
    #[error("{0:?} cannot name a profile: use 1 to 40 letters, digits, '_' and '-'")]
    Name(String),
    /// Set `HOME`, or specify a data folder.
    #[error("this user has no home folder; choose a data folder with `--data`")]
    NoHome,
}

/// Returns the data folder of the profile `name`, which need not exist.
///
/// # Errors
///
/// See [`ProfileError`].
pub fn data_dir(name: &str) -> Result<PathBuf, ProfileError> {
    let is_valid = !name.is_empty()
        && name.len() <= MAX_NAME_LEN
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
    if !is_valid {
        return Err(ProfileError::Name(name.to_owned()));
    }

    Ok(user_data_dir().ok_or(ProfileError::NoHome)?.join(name))
}

/// Returns the folder of the files that a node writes for its programs. They contain no secrets.
#[must_use]
pub fn public_folder(data_dir: &Path) -> PathBuf {
    data_dir.join("public")
}

/// Returns the file with the URL of the control interface, for programs. The file is missing from
/// the start of the node until the interface is open.
#[must_use]
pub fn address_file(data_dir: &Path) -> PathBuf {
    public_folder(data_dir).join("address")
}

/// Deletes the identity in the data folder of a stopped node: the next start creates a new node.
///
/// # Errors
///
/// Errors of the file system; the identity is unchanged.
pub fn discard_identity(folder: &Path) -> io::Result<()> {
    fs::remove_file(folder.join(IDENTITY))
}

/// Returns the folder that contains the data folders of this user's profiles.
fn user_data_dir() -> Option<PathBuf> {
    if cfg!(windows) {
        return Some(path_from_env("LOCALAPPDATA")?.join("Covey"));
    }
    if cfg!(target_os = "macos") {
        return Some(path_from_env("HOME")?.join("Library/Application Support/Covey"));
    }

    let data_home = match path_from_env("XDG_DATA_HOME") {
        Some(path) => path,
        None => path_from_env("HOME")?.join(".local/share"),
    };
    Some(data_home.join("covey"))
}

/// Returns the value of an environment variable, if it is an absolute path.
fn path_from_env(name: &str) -> Option<PathBuf> {
    env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute())
}
