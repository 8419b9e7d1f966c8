//! Arguments of `covey problem`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub(crate) enum ProblemVerb {
    /// List current problems, including dismissed ones
    Ls,
    /// Silence a problem for as long as it lasts
    Dismiss {
        /// A few words from the problem's text
        words: String,
        /// Also dismiss it whenever it comes back
        #[arg(long)]
        always: bool,
    },
    /// Show a dismissed problem again
    Restore {
        /// A few words from the problem's text
        words: String,
    },
    /// List the limits at which a measured value becomes a problem
    Rules,
    /// Send a test notification to every address of the setting `alerts.notify`
    Test,
}
