//! `cargo xtask bundle`: packages for this operating system.
//!
//! The bundler of Tauri comes from npm, in the version of the lock file, and needs no packaging
//! tools of the system.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use crate::{
    files, javascript, packages, places, run,
    shell::{Failure, cargo, cmd, io_failure, print_line},
};

/// Build profile of a bundle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Profile {
    /// Development profile, for the check of the package.
    Debug,
    /// Release profile.
    Release,
}

impl Profile {
    /// Returns the folder below the target folder.
    fn folder(self) -> &'static str {
        match self {
            Self::Debug => "debug",
            Self::Release => "release",
        }
    }
}

/// Builds release packages and prints their paths.
pub(crate) fn bundle(arguments: &[String]) -> Result<(), Failure> {
    if !arguments.is_empty() {
        return Err(Failure::Usage("cargo xtask bundle takes no arguments".to_owned()));
    }
    packages::ensure(packages::BUILD)?;
    run::build_panel()?;
    print_line("a release build takes some 20 minutes on two cores");
    for package in make(Profile::Release)? {
        print_line(&format!("  {}", package.display()));
    }
    Ok(())
}

/// Builds and packs the command line and the app; returns the packages.
pub(crate) fn make(profile: Profile) -> Result<Vec<PathBuf>, Failure> {
    let release: &[&str] = if profile == Profile::Release { &["--release"] } else { &[] };
    // Build all programs in one call, with the features of the whole workspace. A build by the
    // bundler would compile the dependencies again.
    let build =
        cargo().words("build --workspace --bin covey --bin covey-guard --bin covey-desktop");
    build.args(release).run()?;
    stage(profile)?;

    let kinds = match () {
        () if cfg!(target_os = "macos") => "dmg",
        () if cfg!(windows) => "msi",
        () => "deb,rpm",
    };
    let debug: &[&str] = if profile == Profile::Debug { &["--debug"] } else { &[] };
    javascript::install("src-tauri")?;
    javascript::js("npm")?
        .words("exec -- tauri bundle --ci --no-sign --bundles")
        .arg(kinds)
        .args(debug)
        .folder("src-tauri")
        .run()?;
    let folder = places::target().join(profile.folder()).join("bundle");
    let mut package_paths = Vec::new();
    for extension in [".deb", ".rpm", ".dmg", ".msi"] {
        package_paths.extend(files::below(&folder, extension)?);
    }
    Ok(package_paths)
}

/// Copies the command line and the guard of programs to the place configured for the bundler.
fn stage(profile: Profile) -> Result<(), Failure> {
    let folder = places::root().join("src-tauri/bundle");
    fs::create_dir_all(&folder).map_err(|source| io_failure(&folder, source))?;
    for program in ["covey", "covey-guard"] {
        let name = format!("{program}{}", env::consts::EXE_SUFFIX);
        let from = places::target().join(profile.folder()).join(&name);
        fs::copy(&from, folder.join(name)).map_err(|source| io_failure(&from, source))?;
    }
    if cfg!(target_os = "linux") { stage_help(&folder) } else { Ok(()) }
}

/// Runs the `covey` binary in `folder` to generate the manual pages and completion scripts there.
fn stage_help(folder: &Path) -> Result<(), Failure> {
    let covey = || cmd("env").arg(folder.join("covey"));
    let pages = folder.join("man1");
    if pages.exists() {
        fs::remove_dir_all(&pages).map_err(|source| io_failure(&pages, source))?;
    }
    fs::create_dir(&pages).map_err(|source| io_failure(&pages, source))?;
    covey().arg("manual").arg(&pages).run()?;
    for shell in ["bash", "zsh", "fish"] {
        let script = covey().arg("completion").arg(shell).read()?;
        let path = folder.join(format!("completion.{shell}"));
        fs::write(&path, script).map_err(|source| io_failure(&path, source))?;
    }
    Ok(())
}
