//! Refusal of confined programs on Windows.

use std::future::{Ready, ready};

use covey_types::agent::Program;
use tokio::process::Command;

use super::files::{PreparedProgram, RunPaths};
use crate::runtime::lifecycle::ProgramStartError;

/// Fails if the specification demands confinement.
pub(super) fn confine(
    _: &mut Command,
    program: &Program,
    _: &PreparedProgram,
    _: RunPaths,
) -> Ready<Result<(), ProgramStartError>> {
    if program.confinement.is_some() {
        let error = "Covey confines no programs on Windows".to_owned();
        return ready(Err(ProgramStartError::CannotRun(error)));
    }

    ready(Ok(()))
}
