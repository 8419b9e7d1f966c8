//! `cargo xtask bundle`: packages, archives and the installer for Windows.
//!
//! The packages for Debian are made with dpkg's own tools. The bundler of Tauri packs the previews
//! for Fedora and macOS; it comes from npm, in the version of the lock file.

pub(crate) mod debian;
pub(crate) mod desktop;
pub(crate) mod headless;
mod help;
pub(crate) mod notices;
mod prefix;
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
cargo xtask bundle [desktop]                 the app for this system: .deb, .rpm or .dmg
cargo xtask bundle linux-x64 | linux-arm64   static archive and headless .deb; on Debian or Ubuntu
cargo xtask bundle windows                   installer for Windows; on Debian or Ubuntu";

/// Executables of a node without a window.
pub(crate) const PROGRAMS: [&str; 3] = ["covey", "covey-guard", "covey-address-helper"];

/// Executable of the window, which runs the `covey` beside it.
pub(crate) const APP: &str = "covey-desktop";

/// Packages of the app and the command line, as arguments of cargo.
pub(crate) const DESKTOP_PACKAGES: &str = "-p covey -p covey-desktop";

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

/// Settings for the packing of built programs.
#[derive(Debug)]
pub(crate) struct Packing<'a> {
    pub(crate) version: &'a str,
    /// Text of `covey.sources`, by which a Debian package subscribes to updates; `None` for a
    /// package that belongs to no repository.
    pub(crate) sources: Option<&'a str>,
    /// Folder for the packages.
    pub(crate) output: &'a Path,
    /// Whether the package is only for a test, in which case the fastest compression is used.
    pub(crate) is_for_check: bool,
}

/// Builds the packages of one kind into the folder `packages` of the target folder.
pub(crate) fn bundle(arguments: &[String]) -> Result<(), Failure> {
    // The kind is checked first, so that a typing error fails before anything is built.
    let kind = arguments.join(" ");
    let make_kind: fn(&Packing<'_>) -> Result<(), Failure> = match (kind.as_str(), env::consts::OS)
    {
        ("" | "desktop", "linux" | "macos") => make_desktop,
        // The packing would fail only after the build, which takes half an hour.
        ("linux-x64" | "linux-arm64", "linux") if !packages::has_dpkg() => {
            let reason = "build this archive on Debian or Ubuntu; it then runs on any Linux";
            return Err(Failure::Unsupported(reason.to_owned()));
        }
        ("linux-x64", "linux") => |packing| make_headless(Architecture::Amd64, packing),
        ("linux-arm64", "linux") => |packing| make_headless(Architecture::Arm64, packing),
        ("windows", "linux") => make_windows,
        _ => return Err(Failure::Usage(USAGE.to_owned())),
    };

    let output = places::target().join("packages");
    fs::create_dir_all(&output).map_err(|source| io_failure(&output, source))?;
    panel::build()?;

    print_line("a release build takes half an hour or more on two cores");
    let version = env!("CARGO_PKG_VERSION");
    make_kind(&Packing { version, sources: None, output: &output, is_for_check: false })?;
    print_line(&format!("the packages are in {}", output.display()));
    Ok(())
}

fn make_headless(architecture: Architecture, packing: &Packing<'_>) -> Result<(), Failure> {
    headless::pack(&headless::build(architecture, "")?, architecture, packing)
}

fn make_windows(packing: &Packing<'_>) -> Result<(), Failure> {
    windows::pack(&windows::build()?, packing)
}

/// Makes the kind of package that this system installs.
fn make_desktop(packing: &Packing<'_>) -> Result<(), Failure> {
    packages::ensure(packages::WINDOW)?;
    if !packages::has_dpkg() {
        return make_preview(packing.output);
    }

    make_deb(Profile::Dist, packing)?;
    Ok(())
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

/// Builds the command line and the app, and returns their Debian package.
pub(crate) fn make_deb(profile: Profile, packing: &Packing<'_>) -> Result<PathBuf, Failure> {
    let programs = build(profile, &[&PROGRAMS[..], &[APP]].concat())?;
    debian::pack(&desktop::stage(&programs)?, packing)
}

/// Builds the command line and the app, and packs them for macOS or as an `.rpm`.
fn make_preview(output: &Path) -> Result<(), Failure> {
    let programs = build(Profile::Dist, &[&PROGRAMS[..], &[APP]].concat())?;
    stage(&programs)?;

    // The bundler knows no custom profile, so it gets a target folder with the app in `release`.
    let staging = places::target().join("staging/desktop");
    let release = files::empty_folder(staging.join("release"))?;
    cmd("cp").arg(programs.join(APP)).arg(&release).run()?;

    // The app for macOS gets the ad-hoc signature of `tauri.conf.json`.
    let (kind, options) = if cfg!(target_os = "macos") {
        ("dmg", "")
    } else {
        ("rpm", "--no-sign")
    };

    javascript::install("src-tauri")?;
    javascript::js("npm")?
        .words("exec -- tauri bundle --ci --bundles")
        .arg(kind)
        .words(options)
        .env("CARGO_TARGET_DIR", &staging)
        .folder("src-tauri")
        .run()?;

    let package_paths = files::below(&release.join("bundle"), &format!(".{kind}"))?;
    cmd("cp").args(&package_paths).arg(output).run()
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
