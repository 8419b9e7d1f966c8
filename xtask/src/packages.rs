//! System packages: lists what a task needs, and installs it with the user's consent.
//!
//! On a terminal, the user is asked. Without one, packages are installed only for root, or if
//! `sudo` is set up to need no password. An installation starts no service and removes no package.

use std::{
    collections::BTreeSet,
    io::{self, IsTerminal as _},
};

use crate::{
    places,
    shell::{Cmd, Failure, cmd, print_error, print_line},
};

/// Packages for compiling a node: SQLite and the transport's cryptography are C.
pub(crate) const COMPILER: &[&str] = &["build-essential"];

/// Packages for compiling the window.
pub(crate) const WINDOW: &[&str] = &[
    "build-essential",
    "pkg-config",
    "libwebkit2gtk-4.1-dev",
    "libgtk-3-dev",
    "libayatana-appindicator3-dev",
    "librsvg2-dev",
    "libxdo-dev",
];

/// Packages for building the panel.
pub(crate) const NODE_JS: &[&str] = &["nodejs", "npm"];

/// Packages for the agents of the tests, and for watching their processes.
pub(crate) const PYTHON: &[&str] = &["python3", "procps"];

/// Shells whose completion is tested.
pub(crate) const SHELLS: &[&str] = &["fish", "zsh"];

/// Packages for the test networks, and for the programs on their hosts.
pub(crate) const NETWORKS: &[&str] = &[
    "curl",
    "dbus",
    "faketime",
    "iproute2",
    "iputils-ping",
    "libglib2.0-bin",
    "nftables",
    "openssl",
    "python3-dbusmock",
];

/// A DNS provider, a certificate authority, and the tools that use them.
pub(crate) const DOMAIN: &[&str] =
    &["bind9", "bind9-dnsutils", "dnsmasq-base", "libnss3-tools", "pebble"];

/// Packages for the tests of the panel.
pub(crate) const BROWSER: &[&str] = &["chromium-headless-shell", "faketime", "fonts-dejavu-core"];

/// Packages for the tests of the window.
pub(crate) const DISPLAY: &[&str] = &[
    "dbus",
    "dbus-x11",
    "fonts-dejavu-core",
    "libglib2.0-bin",
    "python3-dbusmock",
    "python3-gi",
    "webkit2gtk-driver",
    "xauth",
    "xvfb",
];

/// Docker, a registry, and the content of the test image.
pub(crate) const DOCKER: &[&str] = &[
    "busybox-static",
    "dnsmasq-base",
    "docker-compose",
    "docker-registry",
    "docker.io",
    "postgresql",
    "restic",
    "tini",
];

/// Podman, and the content of the test images.
pub(crate) const PODMAN: &[&str] =
    &["aardvark-dns", "busybox-static", "iptables", "netavark", "podman", "postgresql", "runc"];

/// C compilers for other systems.
pub(crate) const CROSS: &[&str] =
    &["gcc-aarch64-linux-gnu", "gcc-mingw-w64-x86-64-posix", "libc6-dev-arm64-cross"];

/// Emulators of other systems.
pub(crate) const EMULATORS: &[&str] = &["qemu-user-static", "wine", "wine64"];

/// Packages for making and testing the installers.
pub(crate) const INSTALLERS: &[&str] = &["debootstrap", "iproute2", "nsis", "systemd-container"];

/// Servers in `docs/how-to/run-servers.md`, and programs of the long tests.
pub(crate) const SERVERS: &[&str] = &[
    "caddy",
    "imagemagick",
    "jetty9",
    "mosquitto",
    "mosquitto-clients",
    "nginx",
    "openssl",
    "postgresql",
    "prometheus-node-exporter",
    "python3-aiosmtpd",
    "python3-venv",
    "redis-server",
    "tinyproxy-bin",
    "vde-switch",
    "vde-wirefilter",
    "wireguard-go",
    "wireguard-tools",
];

/// The program that must accept every repository that Covey writes.
pub(crate) const RESTIC: &[&str] = &["restic"];

/// Targets of backups, and the program that reads backups without Covey.
pub(crate) const STORAGE: &[&str] = &["openssh-client", "openssh-server", "rclone", "restic"];

/// Packages for the tests with real model servers, which install the servers themselves.
pub(crate) const MODELS: &[&str] = &["python3-venv"];

/// Programs that the benchmark compares with Covey. `python3-venv` is needed to install `LiteLLM`.
pub(crate) const PEERS: &[&str] =
    &["caddy", "keepalived", "nginx", "openssl", "parallel", "python3-venv", "restic"];

/// Packages for rendering the icons.
pub(crate) const ICONS: &[&str] = &["librsvg2-bin"];

/// Packages that people often have from another source, each with the program that proves it.
const PROGRAMS: [(&str, &str); 6] = [
    ("chromium-headless-shell", "chromium"),
    ("docker.io", "dockerd"),
    ("git", "git"),
    ("nodejs", "node"),
    ("npm", "npm"),
    ("runc", "runc"),
];

/// Installs the `packages` that are missing.
///
/// # Errors
///
/// If the user declines, or may not install packages.
pub(crate) fn ensure(packages: &[&str]) -> Result<(), Failure> {
    if offer(packages)?.is_empty() {
        return Ok(());
    }

    Err(Failure::Missing("this task needs these packages; install them, and run it again".into()))
}

/// Offers to install the `packages` that are missing. Returns the packages that are still missing.
///
/// Without apt nothing is installed, and the build reports any missing library: macOS and Windows
/// include the web view, and other distributions name these packages differently.
pub(crate) fn offer<'a>(packages: &[&'a str]) -> Result<BTreeSet<&'a str>, Failure> {
    if cfg!(target_os = "linux") && !packages.is_empty() && !has_dpkg() {
        let mut names = packages.to_vec();
        names.sort_unstable();
        names.dedup();
        print_line(&format!("This task needs what Debian calls {}.", names.join(" ")));
    }

    let missing = missing(packages);
    if missing.is_empty() {
        return Ok(missing);
    }

    let names = Vec::from_iter(missing.iter().copied());
    print_error(&format!("These system packages are missing:\n\n  {}\n", names.join(" ")));
    let script = places::root().join("xtask/src/packages/install.sh");
    let shell = if is_root() { cmd("sh") } else { cmd("sudo").arg("sh") };
    let install = shell.arg(script).args(&names);

    if !has_consent() {
        print_error(&format!("Nothing was installed. To install them:\n\n  {}\n", install.line()));
        return Ok(missing);
    }

    print_error("Installing them takes a minute or two.");
    install.read()?;
    Ok(BTreeSet::new())
}

/// Returns the `packages` that are not installed; none on a system without dpkg.
pub(crate) fn missing<'a>(packages: &[&'a str]) -> BTreeSet<&'a str> {
    if !has_dpkg() {
        return BTreeSet::new();
    }

    let query = cmd("dpkg-query").args(&["-W", "-f=${db:Status-Status} ${Package}\n"]);
    let Some(list) = query.try_read() else {
        return BTreeSet::new();
    };

    let mut missing = BTreeSet::from_iter(packages.iter().copied());
    for package in list.lines().filter_map(|line| line.strip_prefix("installed ")) {
        missing.remove(package);
    }

    // A program that was installed from another source is as good as its package.
    for (package, program) in PROGRAMS {
        if missing.contains(package) && cmd(program).arg("--version").succeeds() {
            missing.remove(package);
        }
    }

    missing
}

/// Returns `true` on Debian and its derivatives.
pub(crate) fn has_dpkg() -> bool {
    cfg!(target_os = "linux") && cmd("dpkg-query").words("-W apt").succeeds()
}

/// Returns `true` if this process runs as root.
pub(crate) fn is_root() -> bool {
    cmd("id").arg("-u").try_read().is_some_and(|id| id == "0")
}

/// Returns `true` if packages may be installed. On a terminal, asks the user.
fn has_consent() -> bool {
    if !is_root() && !cmd("sudo").arg("--version").succeeds() {
        return false;
    }

    if !io::stdin().is_terminal() {
        // `-k` ignores a password that the user has entered earlier, for something else.
        return is_root() || cmd("sudo").words("-n -k true").succeeds();
    }

    print_error("Install them with apt? None of their services will be started. [y/N]");
    let mut answer = String::new();
    if io::stdin().read_line(&mut answer).is_err() {
        return false;
    }

    matches!(answer.trim().to_lowercase().as_str(), "y" | "yes")
}

/// Returns the program `name` of conda-forge, installed in the target folder; `None` without
/// micromamba, or if the installation fails.
pub(crate) fn from_conda_forge(name: &str, version: &str) -> Option<Cmd> {
    program_from_conda_forge(name, version, name)
}

/// Returns a program as [`from_conda_forge`] does, from a package with another name.
pub(crate) fn program_from_conda_forge(name: &str, version: &str, program: &str) -> Option<Cmd> {
    let folder = places::target().join(name);
    let program = folder.join("bin").join(program);

    if !program.exists() && cmd("micromamba").arg("--version").succeeds() {
        let result = cmd("micromamba")
            .words("create --yes --quiet --channel conda-forge --prefix")
            .arg(&folder)
            .arg(format!("{name}={version}"))
            .run();
        if let Err(failure) = result {
            print_line(&format!("  {failure}"));
        }
    }

    if program.exists() {
        Some(cmd(&program.to_string_lossy()))
    } else {
        None
    }
}
