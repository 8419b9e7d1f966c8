//! Guard process that starts and watches the programs of a node. This small executable omits the
//! node's code, so that each program starts sooner.

use std::process::ExitCode;

fn main() -> ExitCode {
    covey_runner::guard_main().unwrap_or(ExitCode::FAILURE)
}
