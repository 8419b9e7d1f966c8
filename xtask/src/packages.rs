//! System packages: installs missing packages, or prints the command if the user lacks the rights.

use crate::{
    places,
    shell::{Cmd, Failure, cmd, print_line},
};

/// Packages for compiling the window and the transport.
pub(crate) const BUILD: &[&str] = &[
    "build-essential",
    "pkg-config",
    "libwebkit2gtk-4.1-dev",
    "libgtk-3-dev",
    "libayatana-appindicator3-dev",
    "librsvg2-dev",
    "libxdo-dev",
];

/// Packages for compiling the headless node: the transport's cryptography is C.
pub(crate) const BUILD_HEADLESS: &[&str] = &["build-essential"];

/// Additional packages for the tests of networks, panel, window and completion.
pub(crate) const TEST: &[&str] = &[
    "iproute2",
    "nftables",
    "iputils-ping",
    "curl",
    "openssl",
    "python3",
    "python3-gi",
    "python3-dbusmock",
    "libglib2.0-bin",
    "chromium",
    "xvfb",
    "xauth",
    "dbus",
    "dbus-x11",
    "webkit2gtk-driver",
    "fonts-dejavu-core",
    "dpkg-dev",
    "podman",
    "runc",
    "netavark",
    "iptables",
    "zsh",
    "fish",
    "faketime",
    "busybox-static",
];

/// Servers in `docs/servers.md`, and programs of the long tests.
pub(crate) const SERVERS: &[&str] = &[
    "aardvark-dns",
    "busybox-static",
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

/// Packages for the tests with real model servers, which install the servers themselves.
pub(crate) const MODELS: &[&str] = &["python3-venv"];

/// Programs that the benchmark compares with Covey. `python3-venv` is needed to install `LiteLLM`.
pub(crate) const PEERS: &[&str] =
    &["caddy", "nginx", "openssl", "parallel", "python3-venv", "restic"];

/// Packages for rendering the icons.
pub(crate) const ICONS: &[&str] = &["librsvg2-bin"];

/// Installs the `packages` that are missing, on systems with apt.
///
/// Elsewhere nothing is installed, and the build reports any missing library: macOS and Windows
/// include the web view, and other distributions name these packages differently.
pub(crate) fn ensure(packages: &[&str]) -> Result<(), Failure> {
    if !cfg!(target_os = "linux") {
        return Ok(());
    }
    if !cmd("dpkg-query").arg("--version").succeeds() {
        print_line(&format!(
            "  no dpkg here; Covey needs what Debian calls {}",
            packages.join(" ")
        ));
        return Ok(());
    }
    let missing: Vec<&str> = packages.iter().copied().filter(|name| !is_installed(name)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    install(&missing)
}

/// Returns `true` if dpkg reports the package, or a package that provides it, as installed.
fn is_installed(package: &str) -> bool {
    cmd("dpkg-query")
        .args(&["-W", "-f=${db:Status-Status}", package])
        .try_read()
        .is_some_and(|status| status.contains("installed") && !status.contains("not-installed"))
}

fn install(missing: &[&str]) -> Result<(), Failure> {
    let is_root = cmd("id").arg("-u").try_read().is_some_and(|id| id == "0");
    let uses_sudo = !is_root && cmd("sudo").args(&["-n", "true"]).succeeds();
    if !is_root && !uses_sudo {
        return Err(Failure::Missing(format!(
            "these system packages are missing, and this user may not install them; run\n\n  \
             sudo apt-get install -y --no-install-recommends {}\n\nand then the same task again",
            missing.join(" ")
        )));
    }
    print_line(&format!(
        "  installing {} system packages, which takes a minute or two",
        missing.len()
    ));
    let apt = || {
        let call = if uses_sudo { cmd("sudo").words("-n env") } else { cmd("env") };
        // Waits for a concurrent installation instead of failing at once.
        call.words("DEBIAN_FRONTEND=noninteractive apt-get -qq -o DPkg::Lock::Timeout=900")
    };
    apt().arg("update").run()?;
    apt().words("install -y --no-install-recommends").args(missing).run()
}

/// Returns the program `name` of conda-forge, installed in the target folder; `None` without
/// micromamba, or if the installation fails.
pub(crate) fn from_conda_forge(name: &str, version: &str) -> Option<Cmd> {
    let folder = places::target().join(name);
    let program = folder.join("bin").join(name);
    if !program.exists() && cmd("micromamba").arg("--version").succeeds() {
        let install =
            cmd("micromamba").words("create --yes --quiet --channel conda-forge --prefix");
        if let Err(failure) = install.arg(&folder).arg(format!("{name}={version}")).run() {
            print_line(&format!("  {failure}"));
        }
    }
    program.exists().then(|| cmd(&program.to_string_lossy()))
}
