//! Arguments of `covey reserve` and `covey reservation`.

use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand};
use covey_types::Credits;

use super::auction::credits;
use crate::text::parse_span;

#[derive(Debug, Subcommand)]
pub(crate) enum ReservationVerb {
    /// List present, future and recently ended reservations
    Ls,
    /// Give up your reservation; of time that you paid for, half of the rest is refunded
    Release {
        /// Number of a reservation, or a computer or model for all your time there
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
    /// Length of the reservation
    #[arg(long = "for", value_name = "SPAN", value_parser = parse_span)]
    pub(crate) length: Duration,
    /// Start: `18:00`, `2027-01-31 18:00`, or a span from now such as `2h`; default: now
    #[arg(long = "at", value_name = "TIME")]
    pub(crate) start: Option<String>,
    /// Your bid if someone holds the time; if someone wants it later, Covey bids up to this for you
    #[arg(long, value_name = "CREDITS", value_parser = credits)]
    pub(crate) bid: Option<Credits>,
}
