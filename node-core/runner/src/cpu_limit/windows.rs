//! Stand-in for Windows, where Covey cannot limit the CPU time of programs.

/// Fails, and states the remedy.
pub(crate) fn check_support() -> Result<(), String> {
    Err("Covey cannot limit the CPU time of programs on Windows: remove the limit".to_owned())
}
