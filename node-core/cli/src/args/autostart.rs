//! Arguments of `covey autostart`.

use clap::Subcommand;

pub(super) const AUTOSTART_HELP: &str = "\
Covey runs as your user. It is started by systemd on Linux, by launchd on macOS, and when you log \
in on Windows. To stop it, run `covey node stop`.";

#[derive(Clone, Copy, Debug, Subcommand)]
pub(crate) enum AutostartVerb {
    /// Start Covey in the background, now and whenever the computer starts
    Install,
    /// Start Covey in the background again, after `covey node stop`
    Start,
    /// Check that autostart is installed and Covey is running. Exits with 5 if not
    Status,
    /// Stop Covey, and turn autostart off. Your data is kept
    Uninstall {
        /// Continue even if data would be lost or become unreachable
        #[arg(long)]
        force: bool,
    },
}
