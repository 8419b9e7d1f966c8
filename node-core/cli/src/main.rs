//! The headless node and the command line.

use std::process::ExitCode;

fn main() -> ExitCode {
    // The same executable also serves as the guard process of agents. This check must precede all
    // other setup.
    if let Some(code) = covey_runner::guard_main() {
        return code;
    }

    covey_cli::main()
}
