//! System packages: lists what a task needs, and installs it with apt if the user consents.
//!
//! On a terminal, the user is asked. Without one, packages are installed only for root, or if
//! `sudo` is set up to need no password. An installation starts no service and removes no package.

mod probe;

use std::{
    collections::BTreeSet,
    io::{self, IsTerminal as _},
};

use self::probe::{CHROMIUM, library, program, python_module, script};
pub(crate) use self::probe::{Need, find_browser};
use crate::{
    places,
    shell::{Cmd, Failure, cmd, print_error, print_line},
};

const C_COMPILER: Need =
    script("C compiler", "build-essential", "echo '#include <stdio.h>' | ${CC:-cc} -E -");
const BUSYBOX: Need =
    script("static busybox", "busybox-static", "test -x /bin/busybox && ! ldd /bin/busybox");
const POSTGRES: Need =
    script("/usr/lib/postgresql", "postgresql", "ls /usr/lib/postgresql/*/bin/initdb");
const TIME_ZONES: Need = script("time zones", "tzdata", "test -e /usr/share/zoneinfo/UTC");
const FONT: Need =
    script("DejaVu Sans", "fonts-dejavu-core", "find /usr/share/fonts | grep DejaVuSans");
const DBUS_MOCK: Need = python_module("dbusmock", "python3-dbusmock");
const VENV: Need = python_module("ensurepip", "python3-venv");

/// Needs for compiling a node: SQLite and the transport's cryptography are C.
pub(crate) const COMPILER: &[Need] = &[C_COMPILER];

/// Needs for compiling libFuzzer.
pub(crate) const CPP_COMPILER: &[Need] = &[program("c++", "build-essential")];

/// Needs for compiling the window.
pub(crate) const WINDOW: &[Need] = &[
    C_COMPILER,
    script("pkg-config", "pkg-config", "pkg-config --version"),
    library("ayatana-appindicator3-0.1", "libayatana-appindicator3-dev"),
    library("dbus-1", "libdbus-1-dev"),
    library("gtk+-3.0", "libgtk-3-dev"),
    library("webkit2gtk-4.1", "libwebkit2gtk-4.1-dev"),
];

/// Needs for building the panel.
pub(crate) const NODE_JS: &[Need] = &[program("node", "nodejs"), program("npm", "npm")];

/// Needs for listing the files of the tree.
pub(crate) const GIT: &[Need] = &[program("git", "git")];

/// Needs of the agents of the tests, and for watching their processes.
pub(crate) const PYTHON: &[Need] = &[program("python3", "python3"), program("pgrep", "procps")];

/// Needs for checking the types of the Python library, and for installing it.
pub(crate) const PYTHON_TOOLS: &[Need] = &[program("mypy", "mypy"), VENV];

/// Shells whose completion is tested.
pub(crate) const SHELLS: &[Need] = &[program("fish", "fish"), program("zsh", "zsh")];

/// File systems of the test disks.
pub(crate) const DISKS: &[Need] =
    &[program("mkfs.ext4", "e2fsprogs"), program("mkfs.xfs", "xfsprogs")];

/// Needs of the test networks, and of the programs on their hosts.
pub(crate) const NETWORKS: &[Need] = &[
    program("curl", "curl"),
    program("dbus-daemon", "dbus"),
    program("faketime", "faketime"),
    program("gdbus", "libglib2.0-bin"),
    program("ip", "iproute2"),
    program("mkfs.ext4", "e2fsprogs"),
    program("nft", "nftables"),
    program("openssl", "openssl"),
    program("ping", "iputils-ping"),
    program("tc", "iproute2"),
    DBUS_MOCK,
];

/// A DNS provider, a certificate authority, the tools that use them, and a proxy to compare with.
pub(crate) const DOMAIN: &[Need] = &[
    program("certutil", "libnss3-tools"),
    program("dig", "bind9-dnsutils"),
    program("dnsmasq", "dnsmasq-base"),
    program("named", "bind9"),
    program("nginx", "nginx"),
    program("pebble", "pebble"),
];

/// Needs of the tests of the panel.
pub(crate) const BROWSER: &[Need] = &[CHROMIUM, FONT, program("faketime", "faketime")];

/// Needs of the tests of the window.
pub(crate) const DISPLAY: &[Need] = &[
    program("WebKitWebDriver", "webkit2gtk-driver|webkitgtk-webdriver"),
    program("dbus-launch", "dbus-x11"),
    program("dbus-run-session", "dbus"),
    program("gdbus", "libglib2.0-bin"),
    program("xauth", "xauth"),
    program("xvfb-run", "xvfb"),
    python_module("gi", "python3-gi"),
    DBUS_MOCK,
    FONT,
];

/// Docker, a registry, and the content of the test images.
pub(crate) const DOCKER: &[Need] = &[
    program("dnsmasq", "dnsmasq-base"),
    program("docker", "docker-cli|docker.io"),
    program("docker-registry", "docker-registry"),
    program("dockerd", "docker.io"),
    program("iptables", "iptables"),
    program("restic", "restic"),
    program("tini", "tini"),
    script(
        "Docker Compose",
        "docker-compose-v2|docker-compose",
        "docker compose version || command -v docker-compose",
    ),
    BUSYBOX,
    POSTGRES,
    TIME_ZONES,
];

/// Podman, and the content of the test images.
pub(crate) const PODMAN: &[Need] = &[
    program("iptables", "iptables"),
    program("podman", "podman"),
    program("runc", "runc"),
    script("aardvark-dns", "aardvark-dns", "ls /usr/lib*/podman/aardvark-dns"),
    script("netavark", "netavark", "ls /usr/lib*/podman/netavark"),
    BUSYBOX,
    POSTGRES,
    TIME_ZONES,
];

/// C compiler for Windows.
pub(crate) const MINGW: &[Need] =
    &[script("MinGW-w64", "gcc-mingw-w64-x86-64-posix", "command -v x86_64-w64-mingw32-gcc")];

/// C compiler for ARM64 Linux.
pub(crate) const ARM64_COMPILER: &[Need] = &[
    program("aarch64-linux-gnu-gcc", "gcc-aarch64-linux-gnu"),
    script(
        "C library for ARM64",
        "libc6-dev-arm64-cross",
        "echo '#include <stdio.h>' | aarch64-linux-gnu-gcc -E -",
    ),
];

/// Emulator of ARM64.
pub(crate) const QEMU: &[Need] = &[program("qemu-aarch64-static", "qemu-user-static")];

/// Emulator of Windows.
pub(crate) const WINE: &[Need] = &[
    program("wine", "wine"),
    script(
        "Wine for 64 bits",
        "wine64",
        "find /usr/lib* /opt -maxdepth 4 -name x86_64-unix | grep wine",
    ),
];

/// Compiler of the installer for Windows.
pub(crate) const NSIS: &[Need] = &[program("makensis", "nsis")];

/// Needs for packing the app for Debian.
pub(crate) const DEBIAN_PACKAGE: &[Need] = &[program("dpkg-shlibdeps", "dpkg-dev")];

/// Needs for making and signing an apt repository, and for checking a signature.
pub(crate) const REPOSITORY: &[Need] = &[
    program("apt-ftparchive", "apt-utils"),
    program("gpg", "gpg"),
    program("gpg-agent", "gpg-agent"),
    program("gpgv", "gpgv"),
];

/// Needs for testing the installers.
pub(crate) const INSTALLERS: &[Need] = &[
    program("debootstrap", "debootstrap"),
    program("ip", "iproute2"),
    program("systemd-nspawn", "systemd-container"),
];

/// Servers in `docs/how-to/run-servers.md`, and programs of the long tests.
pub(crate) const SERVERS: &[Need] = &[
    program("caddy", "caddy"),
    program("mosquitto", "mosquitto"),
    program("mosquitto_pub", "mosquitto-clients"),
    program("nginx", "nginx"),
    program("openssl", "openssl"),
    program("prometheus-node-exporter", "prometheus-node-exporter"),
    program("redis-server", "redis-server"),
    program("tinyproxy", "tinyproxy-bin"),
    program("vde_switch", "vde-switch"),
    program("wg", "wireguard-tools"),
    program("wirefilter", "vde-wirefilter"),
    script("wireguard-go", "wireguard-go", "command -v wireguard-go || command -v wireguard"),
    script("ImageMagick", "imagemagick", "test -x /usr/bin/convert"),
    script("Jetty 9", "jetty9", "test -e /usr/share/jetty9/start.jar"),
    python_module("aiosmtpd", "python3-aiosmtpd"),
    POSTGRES,
    VENV,
];

/// The program that must accept every repository that Covey writes.
pub(crate) const RESTIC: &[Need] = &[program("restic", "restic")];

/// Targets of backups, and the program that reads backups without Covey.
pub(crate) const STORAGE: &[Need] = &[
    program("rclone", "rclone"),
    program("restic", "restic"),
    program("ssh", "openssh-client"),
    program("sshd", "openssh-server"),
];

/// Needs for building the image with Home Assistant, Gitea and WordPress.
pub(crate) const APPS: &[Need] = &[
    program("mmdebstrap", "mmdebstrap"),
    script("Debian's keys", "debian-archive-keyring", "ls /usr/share/keyrings/debian-archive-*"),
];

/// Needs of the tests with real model servers, which install the servers themselves.
pub(crate) const MODELS: &[Need] = &[VENV];

/// Needs for comparing Covey with other programs, each with its area of the benchmark.
pub(crate) const PEERS: &[(&str, Need)] = &[
    ("address", program("keepalived", "keepalived")),
    ("agents", VENV),
    ("backup", program("restic", "restic")),
    ("data", program("restic", "restic")),
    ("gateway", program("caddy", "caddy")),
    ("gateway", program("nginx", "nginx")),
    ("gateway", program("openssl", "openssl")),
    ("jobs", program("parallel", "parallel")),
    ("models", VENV),
];

/// Needs for rendering the icons.
pub(crate) const ICONS: &[Need] = &[program("rsvg-convert", "librsvg2-bin")];

/// Installs the `needs` that are missing.
///
/// # Errors
///
/// [`Failure::Unsupported`] if any is still missing.
pub(crate) fn ensure(needs: &[Need]) -> Result<(), Failure> {
    require(needs, &offer(needs))
}

/// Fails with [`Failure::Unsupported`] if one of `needs` is among the `missing`.
pub(crate) fn require(needs: &[Need], missing: &BTreeSet<Need>) -> Result<(), Failure> {
    let unmet = missing.iter().filter(|need| needs.contains(need));
    let names: Vec<&str> = unmet.map(|need| need.name).collect();
    if names.is_empty() {
        return Ok(());
    }

    Err(Failure::Unsupported(format!("{} not installed", names.join(", "))))
}

/// Offers to install the `needs` that are missing. Returns the needs that are still missing.
pub(crate) fn offer(needs: &[Need]) -> BTreeSet<Need> {
    let unmet = missing(needs);
    if unmet.is_empty() {
        return unmet;
    }

    print_error(&format!("  {:28}Package in Debian or Ubuntu", "Missing"));
    for need in &unmet {
        print_error(&format!("  {:28}{}", need.name, need.package.replace('|', " or ")));
    }

    if !cmd("apt-get").arg("--version").succeeds() {
        print_error("\nThis system has no apt, so install these with your package manager.\n");
        return unmet;
    }

    let names = BTreeSet::from_iter(unmet.iter().map(|need| need.package));
    let script = places::root().join("xtask/src/packages/install.sh");
    let shell = if is_root() { cmd("sh") } else { cmd("sudo").arg("sh") };
    let install = shell.arg(script).args(&Vec::from_iter(names));

    if !has_consent() {
        print_error(&format!("Nothing was installed. To install them:\n\n  {}\n", install.line()));
        return unmet;
    }

    // Whatever apt reports, only the probes say what the task can use.
    print_error("Installing them takes a minute or two.");
    if let Err(failure) = install.read_messages() {
        print_error(&failure.to_string());
    }
    missing(needs)
}

/// Returns the `needs` that this machine does not meet.
pub(crate) fn missing(needs: &[Need]) -> BTreeSet<Need> {
    let mut missing = BTreeSet::from_iter(needs.iter().copied());
    missing.retain(|need| !need.is_met());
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

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn unknown_or_broken_package_does_not_keep_the_others_from_being_installed() {
        let test = r#"
            apt() { case "$*" in *broken* | update) false ;; *) echo "$*" >&3 ;; esac; }
            known_packages() { printf '%s\n' broken curl docker.io old new; }
            eval "$(sed -n '/^install_available()/,/^}/p' xtask/src/packages/install.sh)"
            install_available broken curl unknown 'docker-cli|docker.io' 'new|old' 3>&1"#;

        let calls = cmd("sh").args(&["-euc", test]).read().unwrap();

        let installed = Vec::from_iter(calls.lines().filter_map(|line| line.rsplit(' ').next()));
        assert_eq!(installed, ["curl", "docker.io", "new"]);
    }
}
