//! Arguments of `covey problem`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub(crate) enum ProblemVerb {
    /// List the open problems, also the dismissed ones
    Ls,
    /// Stop counting and notifying a problem until it has ended
    Dismiss {
        /// Any part of the problem's sentence
        words: String,
        /// Also dismiss it whenever it comes back
        #[arg(long)]
        always: bool,
    },
    /// Take back the dismissal of a problem
    Restore {
        /// Any part of the problem's sentence
        words: String,
    },
    /// List the limits at which a measured value becomes a problem
    Rules,
    /// Send a test notification to every address of the setting `alerts.notify`
    Test,
}
