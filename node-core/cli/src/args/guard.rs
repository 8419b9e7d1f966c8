//! Arguments of `covey guard`.

use clap::Subcommand;
use covey_types::Name;

#[derive(Debug, Subcommand)]
pub(crate) enum GuardVerb {
    /// Let calls reach an agent again, after its circuit breaker blocked them
    Reset {
        /// Name of the agent
        #[arg(required_unless_present = "all", value_name = "AGENT")]
        name: Option<Name>,
        /// Close the circuit breakers of all agents
        #[arg(long, conflicts_with = "name")]
        all: bool,
    },
    /// Reset a rate limit on every computer, so that its full burst is available
    ResetRate {
        /// Operation of the rule, as in `covey guard`: `agent.call:*`
        operation: String,
        /// Only for this caller. Default: all
        #[arg(long, value_name = "NAME")]
        actor: Option<Name>,
    },
}
