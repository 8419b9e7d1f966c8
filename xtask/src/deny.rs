//! Checks licences, bans and sources of the dependencies against `deny.toml`.
//!
//! cargo-deny takes minutes to compile, so this check uses an installed program or the build of
//! conda-forge.

use crate::{
    packages,
    shell::{Failure, cargo},
};

/// Version of cargo-deny for which `deny.toml` is written.
const VERSION: &str = "0.19";
/// Arguments of the check. Advisories are left out, because their database needs the internet.
const CHECK: &str = "--locked check licenses bans sources";

/// Runs cargo-deny.
///
/// # Errors
///
/// [`Failure::Unsupported`] if cargo-deny is neither installed nor installable, and its findings.
pub(crate) fn check() -> Result<(), Failure> {
    if cargo().words("deny --version").succeeds() {
        return cargo().arg("deny").words(CHECK).run();
    }

    let Some(program) = packages::from_conda_forge("cargo-deny", VERSION) else {
        let reason = "cargo-deny not installed; `cargo install --locked cargo-deny` installs it";
        return Err(Failure::Unsupported(reason.to_owned()));
    };
    program.words(CHECK).run()
}
