//! Headless mode: the node alone, for machines without a display.

use std::process::ExitCode;

use crate::{core::Core, failure, print_error};

/// Runs the node until a signal or a command stops it.
pub(crate) fn run(profile: &str) -> ExitCode {
    covey_node::base::logging::to_stderr();
    let core = match Core::start(profile, |_end| {}) {
        Ok(core) => core,
        Err(error) => {
            print_error(&failure::chain(&error));
            return ExitCode::FAILURE;
        }
    };
    print_line(&format!("panel: {}", core.panel()));
    core.wait();
    ExitCode::SUCCESS
}

#[expect(clippy::print_stdout, reason = "the address is the output of a headless start")]
fn print_line(text: &str) {
    println!("{text}");
}
