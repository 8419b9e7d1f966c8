//! Runs the tools of the operating system.

use std::process::{Command, Stdio};

use crate::{CliError, CliResult};

/// Runs a tool, and returns its output. An error contains the tool's message.
pub(crate) fn run_tool(program: &str, arguments: &[&str]) -> CliResult<String> {
    let failure = |cause: &str| {
        CliError::Failed(format!("`{program} {}` failed: {}", arguments.join(" "), cause.trim()))
    };

    // Some output is parsed, so it must not be translated.
    let output = Command::new(program)
        .args(arguments)
        .env("LC_ALL", "C")
        .stdin(Stdio::null())
        .output()
        .map_err(|error| failure(&error.to_string()))?;

    if output.status.success() {
        Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
    } else {
        Err(failure(&String::from_utf8_lossy(&output.stderr)))
    }
}
