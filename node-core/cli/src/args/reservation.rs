//! Arguments of `covey reserve` and `covey reservation`.

use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand};
use covey_types::Credits;

use super::auction::credits;
use crate::text::parse_span;

#[derive(Debug, Subcommand)]
pub(crate) enum ReservationVerb {
    /// List current, future and recent reservations
    Ls,
    /// Give up your reservation. If you paid, you get half the price of the remaining time back
    Release {
        /// Reservation number. Or give a computer or model, to release all your time on it
        reservation: String,
    },
}

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("target").required(true), after_help = "Examples:
  covey reserve studio --for 3h
  covey reserve studio --at 22:00 --for 8h --bid 40
  covey reserve --model qwen3 --for 2h")]
pub(crate) struct ReserveArgs {
    /// Computer to reserve, with its job slots and models
    #[arg(value_name = "NODE", group = "target")]
    pub(crate) computer: Option<String>,
    /// Model to reserve instead, on all computers
    #[arg(long, value_name = "MODEL", group = "target")]
    pub(crate) model: Option<String>,
    /// How long you need it
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_span)]
    pub(crate) length: Duration,
    /// When to start: `18:00`, `2027-01-31 18:00`, or `2h` from now. Default: now
    #[arg(long = "at", value_name = "TIME")]
    pub(crate) start: Option<String>,
    /// Your bid if the time is taken. If someone wants your time later, Covey bids up to this
    /// amount for you
    #[arg(long, value_name = "CREDITS", value_parser = credits)]
    pub(crate) bid: Option<Credits>,
}
