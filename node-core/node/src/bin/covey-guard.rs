//! The guard between a node and its programs, without the node, so that each program starts sooner.

use std::process::ExitCode;

fn main() -> ExitCode {
    covey_host::guard_main().unwrap_or(ExitCode::FAILURE)
}
