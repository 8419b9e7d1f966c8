//! Location and permissions of a user's folders.

use std::{env, path::PathBuf};

/// Returns the folder that contains the data folders of this user's profiles.
pub(super) fn user_data_dir() -> Option<PathBuf> {
    let var = |name| env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    if cfg!(windows) {
        return var("LOCALAPPDATA").map(|base| base.join("Covey"));
    }
    if cfg!(target_os = "macos") {
        return var("HOME").map(|home| home.join("Library/Application Support/Covey"));
    }
    var("XDG_DATA_HOME")
        .or_else(|| var("HOME").map(|home| home.join(".local/share")))
        .map(|base| base.join("covey"))
}

/// Returns the folder through which this user's instances on this machine discover each other.
#[must_use]
pub fn rendezvous_dir() -> PathBuf {
    let runtime = env::var_os("XDG_RUNTIME_DIR").map(PathBuf::from).filter(|dir| dir.is_dir());
    match runtime {
        Some(dir) => dir.join("covey"),
        None => env::temp_dir().join(format!("covey-{}", user())),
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
