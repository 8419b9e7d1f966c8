//! Check of the archives, the headless package and the installer for Windows.
//!
//! This module packs debug builds as the versions 1 and 2. The scripts in `tests/installers`
//! install, upgrade and remove them, each in a network namespace with nothing but loopback.
//! The package for ARM64 is also tested in the build that is shipped.

use std::{
    fs,
    path::{Path, PathBuf},
};

use crate::{
    bundle::{
        Packing,
        headless::{self, Architecture},
        windows,
    },
    cross::{self, Target},
    files, packages, panel, places,
    shell::{Cmd, Failure, cargo, cmd, io_failure, write},
    wine::Prefix,
};

const VERSIONS: [&str; 2] = ["1", "2"];
/// Timeout of a script, as an argument of `timeout`; the longest takes ten minutes.
const SCRIPT_TIMEOUT: &str = "40m";

/// Packs and tests all packages. Needs root on x86-64 Debian.
pub(crate) fn check() -> Result<(), Failure> {
    if !packages::is_root() {
        return Err(Failure::Unsupported("this user is not root".to_owned()));
    }

    panel::build()?;
    let folder = files::empty_folder(places::target().join("installers"))?;
    let amd64 = link_statically(&folder)?;
    let arm64 = cross_build(Target::LinuxArm64)?;
    let windows = stage_windows(&folder)?;

    let packing = |version| Packing { version, sources: None, output: &folder, is_for_check: true };
    headless::pack(&arm64, Architecture::Arm64, &packing("1"))?;
    for version in VERSIONS {
        headless::pack(&amd64, Architecture::Amd64, &packing(version))?;
        windows::pack(&windows, &packing(version))?;
    }

    script("empty_root.sh", &folder).run()?;
    check_debian(&folder)?;
    let prefix = Prefix::prepare("installer")?;
    prefix.apply(script("windows.sh", &folder)).run()
}

/// Builds the package for ARM64 as it is shipped, and runs it under qemu. Needs root.
pub(crate) fn check_arm64() -> Result<(), Failure> {
    if !packages::is_root() {
        return Err(Failure::Unsupported("this user is not root".to_owned()));
    }

    panel::build()?;
    let programs = headless::build(Architecture::Arm64, "")?;
    let folder = files::empty_folder(places::target().join("arm64-package"))?;
    let packing = Packing { version: "1", sources: None, output: &folder, is_for_check: true };
    headless::pack(&programs, Architecture::Arm64, &packing)?;

    script("arm64.sh", &folder).run()
}

/// Returns the command for a script. The script runs in its own process namespace, so that no
/// process outlives it.
pub(crate) fn script(name: &str, folder: &Path) -> Cmd {
    cmd("timeout")
        .args(&["--signal=KILL", SCRIPT_TIMEOUT])
        .words("unshare --net --pid --kill-child --mount-proc bash")
        .arg(places::root().join("tests/installers").join(name))
        .folder(folder)
}

/// Links static programs from the libraries of the stage `build`, and returns their folder.
///
/// Calls rustc directly, because cargo would compile every dependency again for the static flag.
fn link_statically(folder: &Path) -> Result<PathBuf, Failure> {
    let messages = cargo()
        .words("build --workspace --bins --message-format=json-render-diagnostics")
        .read_messages()?;
    let programs = files::empty_folder(folder.join("static"))?;

    // Each library and each crate of macros has a folder of its own.
    let mut flags: Vec<String> = messages
        .split('"')
        .filter(|text| text.ends_with(".rmeta") || text.ends_with(".so"))
        .filter_map(|library| Path::new(library).parent())
        .map(|folder| format!("-Ldependency={}", folder.display()))
        .collect();
    for name in ["covey_cli", "covey_runner", "covey_vip"] {
        // Cargo reports the hashed file name only for the `.rmeta`; the `.rlib` has the same stem.
        let start = format!("/lib{name}-");
        let stem = messages
            .split('"')
            .filter(|text| text.contains(&start))
            .find_map(|text| text.strip_suffix(".rmeta"))
            .ok_or_else(|| Failure::Missing(format!("cargo has not built {name}")))?;
        flags.push(format!("--extern={name}={stem}.rlib"));
    }

    // The flags go through a file, because they would fill pages of the printed commands.
    let flag_file = folder.join("rustc-flags");
    write(&flag_file, &flags.join("\n"))?;

    // `covey` includes the panel from the output of its build script.
    let out_dir = messages
        .lines()
        .filter(|line| line.contains("/node-core/covey#"))
        .find_map(|line| line.split_once(r#""out_dir":""#)?.1.split('"').next())
        .ok_or_else(|| Failure::Missing("cargo has not embedded the panel".to_owned()))?;

    for (name, inputs) in [
        ("covey", "node-core/covey/src/main.rs -Clink-arg=node-core/covey/static_resolver.c"),
        ("covey-guard", "node-core/runner/src/bin/covey-guard.rs"),
        ("covey-address-helper", "node-core/vip/src/bin/covey-address-helper.rs"),
    ] {
        cmd("rustc")
            .env("OUT_DIR", out_dir)
            .words("--edition=2024 -Cstrip=symbols")
            .arg(headless::STATIC_FLAG)
            .arg(format!("@{}", flag_file.display()))
            .words(inputs)
            .arg("-o")
            .arg(programs.join(name))
            .run()?;
    }

    Ok(programs)
}

/// Makes a debug build for `target`, and returns its folder.
fn cross_build(target: Target) -> Result<PathBuf, Failure> {
    target
        .cargo()?
        .words("build --bins -p covey-node")
        .words(cross::PACKAGES)
        .run()?;
    Ok(places::target().join(target.triple()).join("debug"))
}

/// Returns a folder with the programs for Windows. Wine has no web view and no firewall, so a
/// program that records its arguments replaces the app and `netsh`.
fn stage_windows(folder: &Path) -> Result<PathBuf, Failure> {
    let covey = cross_build(Target::Windows)?.join("covey.exe");
    let programs = files::empty_folder(folder.join("windows"))?;
    cmd("x86_64-w64-mingw32-strip")
        .arg(covey)
        .arg("-o")
        .arg(programs.join("covey.exe"))
        .run()?;

    for name in ["covey-desktop.exe", "WebView2Loader.dll", "netsh.exe"] {
        cmd("x86_64-w64-mingw32-gcc")
            .words("tests/installers/recorder.c -o")
            .arg(programs.join(name))
            .run()?;
    }

    Ok(programs)
}

/// Boots a fresh Debian twice, and runs a part of `debian.sh` in it each time.
fn check_debian(folder: &Path) -> Result<(), Failure> {
    let root = folder.join("debian");
    cmd("cp").arg("-a").arg(debian_template()?).arg(&root).run()?;

    let scripts = places::root().join("tests/installers");
    for part in ["first_boot", "second_boot"] {
        cmd("timeout")
            .arg(SCRIPT_TIMEOUT)
            .words("systemd-nspawn --quiet --boot --private-network --console=read-only")
            .words("--register=no --keep-unit --link-journal=no --directory")
            .arg(&root)
            .arg(format!("--bind-ro={}:/packages", folder.display()))
            .arg(format!("--bind-ro={}:/check", scripts.display()))
            .arg(format!(
                "--bind-ro={}/check@.service:/etc/systemd/system/check@.service",
                scripts.display()
            ))
            .words("systemd.show_status=no systemd.mask=console-getty.service")
            .arg(format!("systemd.unit=check@{part}.service"))
            .run()?;
    }

    Ok(())
}

/// Returns a minimal Debian with systemd, which the first call downloads.
fn debian_template() -> Result<PathBuf, Failure> {
    let template = places::target().join("debian-bookworm");
    if template.exists() {
        return Ok(template);
    }

    let partial = files::empty_folder(template.with_extension("partial"))?;
    // In a mount namespace of its own, an interrupted run leaves no mounts behind.
    cmd("unshare")
        .words("--mount debootstrap --variant=minbase")
        .arg("--include=ca-certificates,dbus,iproute2,libnss-myhostname,libpam-systemd,systemd")
        .arg("bookworm")
        .arg(&partial)
        .run()?;
    fs::rename(&partial, &template).map_err(|source| io_failure(&template, source))?;

    Ok(template)
}
