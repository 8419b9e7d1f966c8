//! The crates that this machine can compile.
//!
//! All tasks select the same crates. With another selection, the features of the dependencies would
//! differ, and cargo would compile them a second time.

use crate::{
    packages,
    shell::{Cmd, Failure, cargo},
};

/// Returns `cargo SUBCOMMAND` for all crates that this machine can compile.
pub(crate) fn command(subcommand: &str) -> Cmd {
    let mut call = cargo().arg(subcommand).arg("--workspace");
    if require_linux().is_err() {
        call = call.words("--exclude covey-cluster --exclude covey-bench");
    }
    if !packages::missing(packages::WINDOW).is_empty() {
        call = call.words("--exclude covey-desktop");
    }

    call
}

/// Fails with `Failure::Unsupported` unless this is Linux, which makes a check skip the stage.
pub(crate) fn require_linux() -> Result<(), Failure> {
    if cfg!(target_os = "linux") {
        return Ok(());
    }

    Err(Failure::Unsupported("this is not Linux".to_owned()))
}
