//! Sockets of the container engines of a Mac, each of which runs in a virtual machine of its user.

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
    let in_home =
        env::home_dir().into_iter().flat_map(|home| HOME_SOCKETS.map(|socket| home.join(socket)));
    // The temporary folder may be shared, and an engine receives the secrets of agents.
    in_home
        .chain([env::temp_dir().join(TEMPORARY_SOCKET)])
        .filter(|socket| socket.metadata().is_ok_and(|file| file.uid() == geteuid().as_raw()))
}
