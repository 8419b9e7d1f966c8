//! Arguments of `covey reservation`.

use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand};

use super::auction::option;
use crate::text::parse_span;

#[derive(Debug, Subcommand)]
pub(crate) enum ReservationVerb {
    /// Auction time slots of a computer or a model; prints the number of each auction
    Offer(OfferArgs),
    /// List offered, sold and recently ended reservations
    Ls,
    /// Give up your reservation; the rest of its time is not refunded
    Release {
        /// Number of the reservation
        reservation: u64,
    },
    /// End the reservation of another user, and refund the rest of its time
    Cancel {
        /// Number of the reservation
        reservation: u64,
    },
}

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("target").required(true), after_help = "Examples:
  covey reservation offer --computer studio --at 18:00 --for 1h
  covey reservation offer --computer studio --at 20:00 --for 10h --count 7 --every 1d
  covey reservation offer --model qwen3 --at 30m --for 2h --kind vickrey")]
pub(crate) struct OfferArgs {
    /// Computer to reserve, with its job slots and model servers
    #[arg(long, value_name = "NODE", group = "target")]
    pub(crate) computer: Option<String>,
    /// Model to reserve, on all computers
    #[arg(long, value_name = "MODEL", group = "target")]
    pub(crate) model: Option<String>,
    /// Start of the first slot: `18:00`, `2027-01-31 18:00`, or a span from now such as `2h`
    #[arg(long = "at", value_name = "TIME")]
    pub(crate) start: String,
    /// Length of each slot
    #[arg(long = "for", value_name = "SPAN", value_parser = parse_span)]
    pub(crate) length: Duration,
    /// Number of slots; default: 1
    #[arg(long)]
    pub(crate) count: Option<u32>,
    /// Time from the start of a slot to that of the next; default: the length
    #[arg(long, value_name = "SPAN", value_parser = parse_span, requires = "count")]
    pub(crate) every: Option<Duration>,
    /// Kind of auction, from `covey auction kinds`; default: english
    #[arg(long)]
    pub(crate) kind: Option<String>,
    /// Option of the kind, as `name=number`
    #[arg(long, value_name = "OPTION", value_parser = option)]
    pub(crate) set: Vec<(String, u64)>,
}
