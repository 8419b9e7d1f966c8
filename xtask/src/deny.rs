//! Checks licences, bans and sources of the dependencies against `deny.toml`.
//!
//! cargo-deny takes minutes to compile, so this check uses an installed program or the build of
//! conda-forge.

use crate::{
    places,
    shell::{Failure, cargo, cmd, print_line},
};

/// Package of conda-forge, in the version for which `deny.toml` is written.
const PACKAGE: &str = "cargo-deny=0.19";
/// Arguments of the check. Advisories are left out, because their database needs the internet.
const CHECK: &str = "--locked check licenses bans sources";

/// Runs cargo-deny.
///
/// # Errors
///
/// [`Failure::Missing`] if cargo-deny is neither installed nor installable, and its findings.
pub(crate) fn check() -> Result<(), Failure> {
    if cargo().words("deny --version").succeeds() {
        return cargo().arg("deny").words(CHECK).run();
    }
    let folder = places::target().join("cargo-deny");
    let program = folder.join("bin/cargo-deny");
    if !program.exists() && cmd("micromamba").arg("--version").succeeds() {
        let install =
            cmd("micromamba").words("create --yes --quiet --channel conda-forge --prefix");
        if let Err(failure) = install.arg(&folder).arg(PACKAGE).run() {
            print_line(&format!("  {failure}"));
        }
    }
    if !program.exists() {
        let text = "cargo-deny is missing; `cargo install --locked cargo-deny` installs it";
        return Err(Failure::Missing(text.to_owned()));
    }
    cmd(&program.to_string_lossy()).words(CHECK).run()
}
