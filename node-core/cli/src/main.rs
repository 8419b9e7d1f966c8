//! The headless node and the command line.

use std::process::ExitCode;

fn main() -> ExitCode {
    // A node starts this same executable as its process guard, a helper that kills the node's
    // programs if the node dies. That case must be detected before any other setup.
    if let Some(code) = covey_runner::guard_main() {
        return code;
    }

    covey_cli::main()
}
