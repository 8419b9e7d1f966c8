//! The privileged program that holds virtual IP addresses for a node.

use std::process::ExitCode;

#[cfg(target_os = "linux")]
fn main() -> ExitCode {
    covey_vip::helper_main()
}

#[cfg(not(target_os = "linux"))]
#[expect(clippy::print_stderr, reason = "this is a command line program")]
fn main() -> ExitCode {
    eprintln!("{}", covey_vip::ClientError::Unsupported);
    ExitCode::FAILURE
}
