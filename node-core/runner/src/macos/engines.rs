//! Finds the sockets of the container engines on a Mac.
//!
//! There, an engine runs in a virtual machine that belongs to one user, and each product puts its
//! socket in a different folder.

use std::{env, os::unix::fs::MetadataExt as _, path::PathBuf};

use rustix::process::geteuid;

/// Sockets below the home folder.
const HOME_SOCKETS: [&str; 6] = [
    ".docker/run/docker.sock",
    ".orbstack/run/docker.sock",
    ".colima/default/docker.sock",
    ".config/colima/default/docker.sock",
    ".rd/docker.sock",
    ".local/share/containers/podman/machine/podman.sock",
];
/// Socket of Podman 5, below the user's temporary folder.
const TEMPORARY_SOCKET: &str = "podman/podman-machine-default-api.sock";

/// Returns the sockets that exist and belong to the user.
pub(crate) fn sockets() -> impl Iterator<Item = PathBuf> {
    let mut candidates = Vec::new();
    if let Some(home) = env::home_dir() {
        for socket in HOME_SOCKETS {
            candidates.push(home.join(socket));
        }
    }
    candidates.push(env::temp_dir().join(TEMPORARY_SOCKET));

    // The owner matters, because the temporary folder may be shared with other users, and an
    // engine receives the secrets of agents.
    candidates
        .into_iter()
        .filter(|socket| socket.metadata().is_ok_and(|file| file.uid() == geteuid().as_raw()))
}
