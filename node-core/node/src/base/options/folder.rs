//! Locations of a user's folders, by the conventions of each operating system.

use std::{env, path::PathBuf};

/// Returns the folder that contains the data folders of this user's profiles.
pub(super) fn user_data_dir() -> Option<PathBuf> {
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

/// Returns the folder through which this user's instances on this machine discover each other.
#[must_use]
pub fn rendezvous_dir() -> PathBuf {
    match env::var_os("XDG_RUNTIME_DIR").map(PathBuf::from) {
        Some(dir) if dir.is_dir() => dir.join("covey"),
        _ => env::temp_dir().join(format!("covey-{}", user())),
    }
}

#[cfg(unix)]
fn user() -> String {
    rustix::process::getuid().as_raw().to_string()
}

#[cfg(not(unix))]
fn user() -> String {
    env::var("USERNAME").unwrap_or_default()
}
