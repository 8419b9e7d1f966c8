//! Paths that belong to the running system, and hold no data of an application.

/// Kind of a path of the system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SystemPath {
    /// Any computer's own copy serves the stack, as with the time zone.
    Common,
    /// The stack watches or drives this very computer through it.
    Computer,
    /// Socket of the container engine. It gives root access, even if it is mounted read-only.
    Engine,
}

/// Paths of the kind [`SystemPath::Common`], with all that they contain.
const COMMON: [&str; 14] = [
    "/dev/fuse",
    "/dev/net/tun",
    "/dev/null",
    "/dev/random",
    "/dev/urandom",
    "/etc/TZ",
    "/etc/localtime",
    "/etc/resolv.conf",
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/timezone",
    "/lib/modules",
    "/usr/lib/modules",
    "/usr/share/fonts",
    "/usr/share/zoneinfo",
];

/// Paths of the kind [`SystemPath::Computer`], with all that they contain.
const COMPUTER: [&str; 25] = [
    "/bin",
    "/boot",
    "/dev",
    "/etc/group",
    "/etc/hostname",
    "/etc/hosts",
    "/etc/machine-id",
    "/etc/os-release",
    "/etc/passwd",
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

/// Folders of the kind [`SystemPath::Computer`] in which applications may have folders of their own.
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

/// Folders within those of the system that hold ordinary files. Desktops mount USB disks in
/// `/run/media`.
const EXCEPTIONS: [&str; 2] = ["/dev/shm", "/run/media"];

impl SystemPath {
    /// Returns the kind of an absolute path; `None` if it may hold the files of an application.
    #[must_use]
    pub fn of(path: &str) -> Option<Self> {
        let is_within = |parent: &&str| {
            path.strip_prefix(*parent).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let name = path.strip_prefix('/')?.rsplit('/').next()?;

        if matches!(name, "docker.sock" | "podman.sock" | "containerd.sock")
            || matches!(path, "/run" | "/var/run")
        {
            Some(Self::Engine)
        } else if COMMON.iter().any(is_within) || matches!(path, "/dev/shm" | "/tmp" | "/usr/src") {
            Some(Self::Common)
        } else if COMPUTER.iter().any(is_within) && !EXCEPTIONS.iter().any(is_within)
            || COMPUTER_PARENTS.contains(&path)
            || name.ends_with(".sock")
        {
            Some(Self::Computer)
        } else {
            None
        }
    }
}
