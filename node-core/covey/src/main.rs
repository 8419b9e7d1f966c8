//! The program `covey`: the command line and the node, with the panel embedded.
//!
//! No crate depends on this one, so a change of the panel compiles only this file again.

use std::process::ExitCode;

use covey_cli::PanelFile;

/// Files of the panel, from the build script.
static PANEL: &[PanelFile] = include!(concat!(env!("OUT_DIR"), "/panel.rs"));

fn main() -> ExitCode {
    // A node starts this same executable as its process guard, a helper that kills the node's
    // programs if the node dies. That case must be detected before any other setup.
    if let Some(code) = covey_runner::guard_main() {
        return code;
    }

    covey_cli::main(PANEL)
}
