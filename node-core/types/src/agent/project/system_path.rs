//! Paths that belong to the running system, and hold no data of an application.
//!
//! Compose files often mount paths such as `/etc/localtime` or the socket of Docker. Covey must not
//! take snapshots of these, or copy them to another computer.

use super::path_within;

/// Kind of a path of the system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SystemPath {
    /// Every computer has this path, and any of them will do. An example is the time zone.
    Common,
    /// The stack uses the path to monitor or control this particular computer, as with `/proc`.
    Computer,
    /// Socket of the container engine. It gives root access, even if it is mounted read-only.
    Engine,
}

/// Paths of the kind [`SystemPath::Common`], with all that they contain.
const COMMON: [&str; 18] = [
    "/dev/fuse",
    "/dev/net/tun",
    "/dev/null",
    "/dev/random",
    "/dev/urandom",
    "/etc/TZ",
    "/etc/group",
    "/etc/localtime",
    "/etc/passwd",
    "/etc/resolv.conf",
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/timezone",
    "/lib/modules",
    "/run/dbus",
    "/usr/lib/modules",
    "/usr/share/fonts",
    "/usr/share/zoneinfo",
    "/var/run/dbus",
];

/// Paths of the kind [`SystemPath::Computer`], with all that they contain.
const COMPUTER: [&str; 23] = [
    "/bin",
    "/boot",
    "/dev",
    "/etc/hostname",
    "/etc/hosts",
    "/etc/machine-id",
    "/etc/os-release",
    "/etc/shadow",
    "/lib",
    "/opt/vc",
    "/proc",
    "/run",
    "/sbin",
    "/sys",
    "/tmp/.X11-unix",
    "/usr/bin",
    "/usr/lib",
    "/usr/sbin",
    "/var/lib/docker/containers",
    "/var/log/auth.log",
    "/var/log/journal",
    "/var/log/syslog",
    "/var/run",
];

/// Folders that are of the kind [`SystemPath::Computer`] only if they are mounted as a whole. A
/// folder inside them, such as `/etc/nginx`, may belong to an application.
const COMPUTER_PARENTS: [&str; 9] = [
    "/etc",
    "/etc/ssl",
    "/etc/ssl/certs",
    "/usr",
    "/var/lib/containers",
    "/var/lib/dbus",
    "/var/lib/docker",
    "/var/lib/docker/volumes",
    "/var/log",
];

/// Folders that hold ordinary files although they lie inside a system folder. Desktops mount USB
/// disks in `/run/media`.
const EXCEPTIONS: [&str; 2] = ["/dev/shm", "/run/media"];

impl SystemPath {
    /// Returns the kind of an absolute path; `None` if it may hold the files of an application.
    #[must_use]
    pub fn of(path: &str) -> Option<Self> {
        let name = path.strip_prefix('/')?.rsplit('/').next()?;

        // `/run` and `/var/run` contain the socket of the engine.
        if Self::is_engine_socket(path) || matches!(path, "/run" | "/var/run") {
            return Some(Self::Engine);
        }

        // The common paths come first, because some of them lie within `/dev` or `/lib`.
        if is_within_any(path, &COMMON) || matches!(path, "/dev/shm" | "/tmp" | "/usr/src") {
            return Some(Self::Common);
        }

        let is_in_system = is_within_any(path, &COMPUTER) && !is_within_any(path, &EXCEPTIONS);
        if is_in_system || COMPUTER_PARENTS.contains(&path) || name.ends_with(".sock") {
            return Some(Self::Computer);
        }

        None
    }

    /// Returns `true` for the socket of the engine itself, but not for a folder that contains it.
    #[must_use]
    pub fn is_engine_socket(path: &str) -> bool {
        let name = path.rsplit_once('/').map(|(_, name)| name);
        matches!(name, Some("docker.sock" | "podman.sock" | "containerd.sock"))
    }
}

fn is_within_any(path: &str, parents: &[&str]) -> bool {
    parents.iter().any(|parent| path_within(path, parent).is_some())
}
