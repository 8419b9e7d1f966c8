//! Location of the folder through which the nodes of one machine discover each other.

use std::{env, path::PathBuf};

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
