//! `cargo xtask bundle`: packages, archives and the installer for Windows.
//!
//! The bundler of Tauri packs the app for Linux and macOS. It comes from npm, in the version of the
//! lock file, and needs no packaging tools of the system.

pub(crate) mod headless;
mod help;
mod notices;
pub(crate) mod windows;

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use self::headless::Architecture;
use crate::{
    files, javascript, packages, panel, places,
    shell::{Failure, cargo, cmd, io_failure, print_line},
};

const USAGE: &str = "\
cargo xtask bundle [desktop]                 the app for this system: Linux or macOS
cargo xtask bundle linux-x64 | linux-arm64   static archive and headless .deb; on Debian or Ubuntu
cargo xtask bundle windows                   installer for Windows; on Debian or Ubuntu";

/// Executables of a node without a window.
pub(crate) const PROGRAMS: [&str; 3] = ["covey", "covey-guard", "covey-address-helper"];

/// Executable of the window, which runs the `covey` beside it.
pub(crate) const APP: &str = "covey-desktop";

/// Packages of the app and the command line, as arguments of cargo.
const DESKTOP_PACKAGES: &str = "-p covey -p covey-desktop";

/// Build profile of a bundle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Profile {
    /// Development profile, for the check of the package.
    Debug,
    /// Profile of the packages that are shipped.
    Dist,
}

impl Profile {
    /// Returns the folder below the target folder.
    fn folder(self) -> &'static str {
        match self {
            Self::Debug => "debug",
            Self::Dist => "dist",
        }
    }
}

/// Input and output of the packing of built programs.
#[derive(Debug)]
pub(crate) struct Packing<'a> {
    /// Folder of the executables.
    pub(crate) programs: &'a Path,
    pub(crate) version: &'a str,
    /// Folder for the packages.
    pub(crate) output: &'a Path,
    /// Whether the package is only for a test, in which case the fastest compression is used.
    pub(crate) is_for_check: bool,
}

/// Builds the packages of one kind into the folder `packages` of the target folder.
pub(crate) fn bundle(arguments: &[String]) -> Result<(), Failure> {
    // The kind is checked first, so that a typing error fails before anything is built.
    let kind = arguments.join(" ");
    let make_kind: fn(&Path) -> Result<(), Failure> = match (kind.as_str(), env::consts::OS) {
        ("" | "desktop", "linux" | "macos") => make_desktop,
        ("linux-x64", "linux") => |output| make_headless(Architecture::Amd64, output),
        ("linux-arm64", "linux") => |output| make_headless(Architecture::Arm64, output),
        ("windows", "linux") => make_windows,
        _ => return Err(Failure::Usage(USAGE.to_owned())),
    };

    let output = places::target().join("packages");
    fs::create_dir_all(&output).map_err(|source| io_failure(&output, source))?;
    panel::build()?;

    print_line("a release build takes half an hour or more on two cores");
    make_kind(&output)?;
    print_line(&format!("the packages are in {}", output.display()));
    Ok(())
}

fn for_release<'a>(programs: &'a Path, output: &'a Path) -> Packing<'a> {
    Packing { programs, version: env!("CARGO_PKG_VERSION"), output, is_for_check: false }
}

fn make_headless(architecture: Architecture, output: &Path) -> Result<(), Failure> {
    let programs = headless::build(architecture, "")?;
    headless::pack(&for_release(&programs, output), architecture)
}

fn make_windows(output: &Path) -> Result<(), Failure> {
    let programs = windows::build()?;
    windows::pack(&for_release(&programs, output))
}

fn make_desktop(output: &Path) -> Result<(), Failure> {
    packages::ensure(packages::WINDOW)?;
    let package_paths = make(Profile::Dist)?;
    cmd("cp").args(&package_paths).arg(output).run()
}

/// Builds programs for this system, and returns their folder.
///
/// They get the features of the whole workspace, so that all such builds share their dependencies.
pub(crate) fn build(profile: Profile, programs: &[&str]) -> Result<PathBuf, Failure> {
    let mut call = cargo().words("build --workspace");
    if profile == Profile::Dist {
        call = call.words("--profile dist");
    }
    for name in programs {
        call = call.arg("--bin").arg(name);
    }

    call.run()?;
    Ok(places::target().join(profile.folder()))
}

/// Builds and packs the command line and the app; returns the packages.
pub(crate) fn make(profile: Profile) -> Result<Vec<PathBuf>, Failure> {
    let programs = build(profile, &[&PROGRAMS[..], &[APP]].concat())?;
    stage(&programs)?;

    // The bundler knows no custom profile, so it gets a target folder with the app in `release`.
    let staging = places::target().join("staging/desktop");
    let release = files::empty_folder(staging.join("release"))?;
    cmd("cp").arg(programs.join(APP)).arg(&release).run()?;

    // The app for macOS gets the ad-hoc signature of `tauri.conf.json`.
    let kinds = match profile {
        _ if cfg!(target_os = "macos") => "dmg",
        Profile::Debug => "deb --no-sign",
        Profile::Dist => "deb,rpm --no-sign",
    };

    javascript::install("src-tauri")?;
    javascript::js("npm")?
        .words("exec -- tauri bundle --ci --bundles")
        .words(kinds)
        .env("CARGO_TARGET_DIR", &staging)
        .folder("src-tauri")
        .run()?;

    let folder = release.join("bundle");
    let mut package_paths = Vec::new();
    for extension in [".deb", ".rpm", ".dmg"] {
        package_paths.extend(files::below(&folder, extension)?);
    }

    Ok(package_paths)
}

/// Puts the command line, its helpers and the generated files where the bundler expects them.
fn stage(programs: &Path) -> Result<(), Failure> {
    let folder = places::root().join("src-tauri/bundle");
    fs::create_dir_all(&folder).map_err(|source| io_failure(&folder, source))?;

    for name in PROGRAMS {
        let from = programs.join(name);
        fs::copy(&from, folder.join(name)).map_err(|source| io_failure(&from, source))?;
    }

    notices::write(DESKTOP_PACKAGES, "host-tuple", &folder)?;
    if cfg!(target_os = "linux") {
        help::write(|| cmd("env").arg(folder.join("covey")), &folder)?;
    }

    Ok(())
}
