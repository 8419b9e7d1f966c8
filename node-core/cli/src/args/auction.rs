//! Arguments of `covey auction` and `covey ledger`.

use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};
use covey_types::{
    Credits, Name,
    account::{Account, AccountError},
};

use crate::text::parse_span;

#[derive(Debug, Subcommand)]
pub(crate) enum AuctionVerb {
    /// Open an auction, with you as the seller
    Create(CreateArgs),
    /// Place a bid in an English auction
    Bid {
        /// Number of the auction
        auction: u64,
        /// Bid in credits
        #[arg(value_parser = credits)]
        amount: Credits,
        /// Agent on this computer that bids with its own credits
        #[arg(long, value_name = "AGENT")]
        agent: Option<Name>,
    },
    /// Buy at the current price in a Dutch auction
    Accept {
        /// Number of the auction
        auction: u64,
        /// Maximum price in credits
        #[arg(long, value_name = "CREDITS", value_parser = credits)]
        max: Credits,
        /// Agent on this computer that buys with its own credits
        #[arg(long, value_name = "AGENT")]
        agent: Option<Name>,
    },
    /// Place a sealed bid, which Covey reveals in time (`first_price`, `vickrey`)
    ///
    /// Only this computer knows the amount until the bids are revealed.
    Seal {
        /// Number of the auction
        auction: u64,
        /// Bid in credits
        #[arg(value_parser = credits)]
        amount: Credits,
        /// Reveal the bid yourself later. Prints the nonce that you need for `reveal`
        #[arg(long)]
        by_hand: bool,
    },
    /// Reveal a sealed bid that was made with `--by-hand`
    Reveal {
        /// Number of the auction
        auction: u64,
        /// Bid in credits
        #[arg(value_parser = credits)]
        amount: Credits,
        /// Nonce that `seal --by-hand` printed
        nonce: String,
    },
    /// Close your auction early
    Close {
        /// Number of the auction
        auction: u64,
    },
    /// Cancel an auction, and give the bidders their credits back
    Cancel {
        /// Number of the auction
        auction: u64,
        /// Reason, shown to bidders
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// List open and recent auctions
    Ls,
    /// Show an auction with its bids and outcome
    Show {
        /// Number of the auction
        auction: u64,
    },
    /// List the kinds of auctions and their options
    Kinds,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey auction create english 'an hour of a GPU' --for 60s --set reserve=50 --set increment=5
  covey auction create dutch 'a slot at noon' --for 30s --set start=100 --set step=5
  covey auction create vickrey 'a batch job' --for 20s --cap render --solicit")]
pub(crate) struct CreateArgs {
    /// Kind of auction, from `covey auction kinds`
    pub(crate) kind: String,
    /// What you are selling
    pub(crate) lot: String,
    /// How long the auction runs
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_span)]
    pub(crate) duration: Duration,
    /// Set an option from `covey auction kinds`, as `name=number`
    #[arg(long, value_name = "OPTION", value_parser = option)]
    pub(crate) set: Vec<(String, u64)>,
    /// Only agents with this capability may bid
    #[arg(long = "cap", value_name = "CAPABILITY")]
    pub(crate) capability: Option<Name>,
    /// Only these accounts may bid
    #[arg(long, value_name = "ACCOUNT")]
    pub(crate) bidder: Vec<AccountArg>,
    /// Ask all agents that may bid for their bids
    #[arg(long)]
    pub(crate) solicit: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum LedgerVerb {
    /// List all accounts and balances
    #[command(aliases = ["ls", "list"])]
    Accounts,
    /// Show an account's transactions
    Statement {
        /// `owner/NODE`, `agent/NAME`, `fees`, `escrow` or `issue`. Default: your account
        account: Option<AccountArg>,
        /// Number of transactions, newest first
        #[arg(long, default_value_t = 100)]
        limit: u32,
    },
    /// Issue new credits to an account
    Issue {
        /// Account to credit
        to: AccountArg,
        /// Amount in credits
        #[arg(value_parser = credits)]
        amount: Credits,
    },
    /// Issue credits to an account now and at regular intervals
    ///
    /// An account can save up three payments.
    Allow {
        /// Account to credit
        to: AccountArg,
        /// Credits per payment. 0 stops the allowance
        #[arg(value_parser = credits)]
        amount: Credits,
        /// Interval between two payments
        #[arg(long, value_name = "DURATION", value_parser = parse_span, default_value = "7d")]
        every: Duration,
    },
    /// List the allowances and their next payments
    Allowances,
    /// Send some of your credits to another account
    Transfer {
        /// Account to credit
        to: AccountArg,
        /// Amount in credits
        #[arg(value_parser = credits)]
        amount: Credits,
    },
    /// Set some of your credits aside for another account
    Hold {
        /// Account that may collect the credits
        to: AccountArg,
        /// Amount in credits
        #[arg(value_parser = credits)]
        amount: Credits,
        /// How long to hold the credits. After that, you get the rest back
        #[arg(long = "for", value_name = "DURATION", value_parser = parse_span)]
        span: Duration,
    },
    /// Collect credits that are held for you. The rest goes back
    Capture {
        /// Number of the hold
        hold: u64,
        /// Amount in credits. Default: all
        #[arg(value_parser = credits)]
        amount: Option<Credits>,
    },
    /// Give back credits that are held for you
    Release {
        /// Number of the hold
        hold: u64,
    },
    /// List held credits and their expiry
    Holds,
    /// Recalculate every balance, and report errors
    Audit,
    /// Export all stored transactions
    Export {
        /// Output format. Default: `csv`, or `ndjson` with `--json`
        #[arg(long, value_enum)]
        format: Option<LedgerFormat>,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LedgerFormat {
    /// One row per transaction
    Csv,
    /// One JSON object per line
    Ndjson,
}

impl LedgerFormat {
    /// Returns the chosen format, or else the default, which depends on the global option `--json`.
    pub(crate) fn of(chosen: Option<Self>, json: bool) -> Self {
        chosen.unwrap_or(if json { Self::Ndjson } else { Self::Csv })
    }
}

/// Parses a whole number of credits.
pub(crate) fn credits(text: &str) -> Result<Credits, String> {
    let Ok(amount) = text.parse() else {
        return Err("expected whole credits".to_owned());
    };
    Credits::new(amount).map_err(|error| error.to_string())
}

/// Account as typed on the command line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum AccountArg {
    /// Full account name.
    Full(Account),
    /// `owner/NODE` with the name or id prefix of a node.
    OwnerOf(String),
}

impl std::str::FromStr for AccountArg {
    type Err = AccountError;

    fn from_str(text: &str) -> Result<Self, AccountError> {
        let error = match text.parse::<Account>() {
            Ok(account) => return Ok(Self::Full(account)),
            Err(error) => error,
        };

        // The name or id prefix of a node is resolved later, against the list of members.
        match text.strip_prefix("owner/") {
            Some(node) if !node.is_empty() => Ok(Self::OwnerOf(node.to_owned())),
            _ => Err(error),
        }
    }
}

/// Parses an option of an auction, `name=number`.
fn option(text: &str) -> Result<(String, u64), String> {
    if let Some((name, number)) = text.split_once('=')
        && let Ok(number) = number.parse()
    {
        return Ok((name.to_owned(), number));
    }

    Err("expected name=number".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_get_json_unless_a_format_is_chosen() {
        assert_eq!(LedgerFormat::of(None, true), LedgerFormat::Ndjson);
        assert_eq!(LedgerFormat::of(None, false), LedgerFormat::Csv);
        assert_eq!(LedgerFormat::of(Some(LedgerFormat::Csv), true), LedgerFormat::Csv);
    }
}
