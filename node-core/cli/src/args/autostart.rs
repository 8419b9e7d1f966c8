//! Arguments of `covey service`.

use clap::Subcommand;

pub(super) const SERVICE_HELP: &str = "\
The node runs as your user: by systemd on Linux, by launchd on macOS, and from your login on Windows.
`covey node stop` stops it. Web services and containers are agents: see `covey ls`.";

#[derive(Clone, Copy, Debug, Subcommand)]
pub(crate) enum ServiceVerb {
    /// Start the node in the background, now and with the computer
    Install,
    /// Start the installed service after `covey node stop`
    Start,
    /// Show whether the service is installed and the node runs; the exit code is 5 unless both hold
    Status,
    /// Stop the node and remove the service; the data folder stays
    Uninstall {
        /// Go on although data would be lost or stranded
        #[arg(long)]
        force: bool,
    },
}
