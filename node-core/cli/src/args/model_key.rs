//! Arguments of `covey model key`.

use clap::{Args, Subcommand};
use covey_types::{
    Name,
    model_key::{BudgetPeriod, TokenBudget},
};

use super::AccountArg;

#[derive(Debug, Subcommand)]
pub(crate) enum ModelKeyVerb {
    /// Create a key, and print it once
    Add {
        /// Name of the person or program
        name: Name,
        /// Account whose reservations the key uses: owner/NODE or agent/NAME [default: yours]
        #[arg(long)]
        account: Option<AccountArg>,
        #[command(flatten)]
        budget: KeyBudgetArgs,
    },
    /// Change the budget of a key. Without an option, remove it
    Budget {
        /// Name of the key
        name: Name,
        #[command(flatten)]
        budget: KeyBudgetArgs,
    },
    /// List the keys with their usage
    Ls,
    /// Revoke a key
    Rm {
        /// Name of the key
        name: Name,
    },
}

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct KeyBudgetArgs {
    /// Token limit per day
    #[arg(long, value_name = "TOKENS", conflicts_with = "per_month")]
    per_day: Option<u64>,
    /// Token limit per month
    #[arg(long, value_name = "TOKENS")]
    per_month: Option<u64>,
}

impl KeyBudgetArgs {
    /// Returns the stated budget; `None` if the key is unlimited.
    pub(crate) fn budget(self) -> Option<TokenBudget> {
        match (self.per_day, self.per_month) {
            (Some(tokens), _) => Some(TokenBudget { tokens, period: BudgetPeriod::Day }),
            (None, Some(tokens)) => Some(TokenBudget { tokens, period: BudgetPeriod::Month }),
            (None, None) => None,
        }
    }
}
