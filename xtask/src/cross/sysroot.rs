//! Standard library of a target: rustup's, or else one built from the sources of the toolchain.
//!
//! A sysroot is the folder in which rustc looks for the standard library. Where rustup cannot add a
//! target, this module builds a sysroot once, and keeps it in cargo's target folder.

use std::{
    fs,
    path::{Path, PathBuf},
};

use super::Target;
use crate::{
    files, places,
    shell::{Failure, cargo, cmd, io_failure, print_line, read},
};

/// Sources of the standard library within a sysroot.
const SOURCES: &str = "lib/rustlib/src/rust/library";

/// Installs the standard library of `target`. Returns its sysroot; `None` for the toolchain's.
pub(super) fn ensure(target: Target) -> Result<Option<PathBuf>, Failure> {
    let toolchain = PathBuf::from(cmd("rustc").words("--print sysroot").read()?.trim());
    let libraries = format!("lib/rustlib/{}/lib", target.triple());
    if toolchain.join(&libraries).exists() {
        return Ok(None);
    }

    // An earlier run may have built the library for this version of Rust.
    let version_line = cmd("rustc").arg("--version").read()?;
    let version = version_line.split(' ').nth(1).unwrap_or_default();
    let sysroot = places::target().join("sysroot").join(version);
    if sysroot.join(&libraries).exists() {
        return Ok(Some(sysroot));
    }

    if cmd("rustup").words("target add").arg(target.triple()).succeeds() {
        return Ok(None);
    }

    print_line(&format!("  rustup cannot add {}; building its standard library", target.triple()));
    let sources = copy_sources(target, &toolchain, &sysroot, version)?;
    build(target, &sources, &sysroot.join("build"), &sysroot.join(libraries))?;
    Ok(Some(sysroot))
}

/// Returns a copy of the sources that builds without a linker.
fn copy_sources(
    target: Target,
    toolchain: &Path,
    sysroot: &Path,
    version: &str,
) -> Result<PathBuf, Failure> {
    let copy = sysroot.join("library");
    if copy.exists() {
        return Ok(copy);
    }

    let mut original = toolchain.join(SOURCES);
    if !original.exists() {
        if !cmd("micromamba").arg("--version").succeeds() {
            return Err(Failure::Missing(format!(
                "this Rust has neither the standard library for {0} nor its sources; run\n\n  \
                 rustup target add {0}\n\nor install `rust-src`, and then the same task again",
                target.triple()
            )));
        }

        let prefix = sysroot.join("rust-src");
        cmd("micromamba")
            .words("create --yes --quiet --no-deps")
            .words("--channel conda-forge --prefix")
            .arg(&prefix)
            .arg(format!("rust-src={version}"))
            .run()?;
        original = prefix.join(SOURCES);
    }

    create_whole(&copy, |folder| {
        cmd("cp").arg("-RL").arg(original.join(".")).arg(folder).run()?;

        // Only the dynamic variant of the library needs a linker.
        let manifest = folder.join("std/Cargo.toml");
        let text = read(&manifest)?.replace(r#"["dylib", "rlib"]"#, r#"["rlib"]"#);
        fs::write(&manifest, text).map_err(|source| io_failure(&manifest, source))
    })?;

    Ok(copy)
}

/// Builds the standard library in `work`, and installs it in `libraries`.
fn build(target: Target, sources: &Path, work: &Path, libraries: &Path) -> Result<(), Failure> {
    cargo()
        .env("RUSTC_BOOTSTRAP", "1")
        .env("RUSTFLAGS", "-Zforce-unstable-if-unmarked -Awarnings")
        // Keeps the library's dependencies apart from the same crates in Covey's build.
        .env("__CARGO_DEFAULT_LIB_METADATA", "cross")
        .env("CARGO_PROFILE_RELEASE_OPT_LEVEL", "1")
        .env("CARGO_PROFILE_RELEASE_DEBUG", "0")
        .arg(if target.can_link() { "build" } else { "check" })
        .words("--release --locked --features panic-unwind,backtrace")
        .args(&["--target", target.triple(), "--manifest-path"])
        .arg(sources.join("sysroot/Cargo.toml"))
        .arg("--target-dir")
        .arg(work)
        .run()?;

    let built = work.join(target.triple()).join("release/build");
    create_whole(libraries, |folder| {
        let crates = [files::below(&built, ".rlib")?, files::below(&built, ".rmeta")?].concat();
        cmd("cp").args(&crates).arg(folder).read()?;

        // rustc links these two start-up objects into programs for Windows; cargo builds neither.
        if target == Target::Windows {
            for object in ["rsbegin", "rsend"] {
                cmd("rustc")
                    .env("RUSTC_BOOTSTRAP", "1")
                    .args(&["--target", target.triple(), "--emit=obj", "-O", "-Awarnings", "-o"])
                    .arg(folder.join(format!("{object}.o")))
                    .arg(sources.join(format!("rtstartup/{object}.rs")))
                    .run()?;
            }
        }

        Ok(())
    })
}

/// Creates `folder` with the files that `fill` writes; an interrupted run leaves no such folder.
fn create_whole(
    folder: &Path,
    fill: impl FnOnce(&Path) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let partial = folder.with_extension("partial");
    fs::create_dir_all(&partial).map_err(|source| io_failure(&partial, source))?;

    fill(&partial)?;
    fs::rename(&partial, folder).map_err(|source| io_failure(folder, source))
}
