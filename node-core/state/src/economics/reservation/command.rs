//! Commands about reservations.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{DurationExt as _, time::Wall};
use serde::{Deserialize, Serialize};

use super::{ReservationError, ReservationTarget, ReservationTerms, Reservations};
use crate::economics::{
    Auctions,
    auction::{AuctionQualification, AuctionTerms},
};

/// Command about reservations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReservationCommand {
    /// Opens an auction for each span, all or none; reserved for operators.
    Offer(ReservationOffer),
    /// Reports the availability of the target at the time of the entry; proposed by the steward. A
    /// report ends the bidding at the start of the span, and settles the price at its end.
    Report { reservation: u64, is_available: bool },
    /// Ends a sold reservation for its holder, who pays for the rest of the span.
    Release { reservation: u64 },
    /// Ends a sold reservation and refunds the rest of the span; reserved for operators. From the
    /// holder, the command counts as [`Self::Release`].
    Cancel { reservation: u64 },
}

/// Spans of one target that are put up for auction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReservationOffer {
    pub target: ReservationTarget,
    /// Start of each span.
    pub starts: Vec<Wall>,
    /// Length of each span.
    pub length: Duration,
    /// Description of the lots.
    pub lot: String,
    /// Kind of the auctions.
    pub kind: String,
    /// Options of the kind by name; missing options have their defaults.
    pub options: BTreeMap<String, u64>,
}

impl ReservationOffer {
    /// Maximum number of spans in an offer: a month of three spans a day.
    pub const MAX_SPANS: usize = 100;
    /// Minimum length of a span, and minimum time from the offer to the span.
    const MIN_LENGTH: Duration = Duration::from_secs(1);
    /// Maximum length of a span.
    const MAX_LENGTH: Duration = Duration::from_hours(7 * 24);
    /// Maximum length of the name of a model, in bytes.
    const MAX_MODEL_BYTES: usize = 200;
    /// Time between the end of the bidding and the span, in which the winner can prepare.
    const LEAD: Duration = Duration::from_mins(10);

    /// Returns the terms of each span of an offer that is made at `now`.
    pub(super) fn spans(&self, now: Wall) -> Result<Vec<ReservationTerms>, ReservationError> {
        if let ReservationTarget::Model(model) = &self.target
            && !(1..=Self::MAX_MODEL_BYTES).contains(&model.len())
        {
            return Err(ReservationError::ModelName { max: Self::MAX_MODEL_BYTES });
        }
        if !(1..=Self::MAX_SPANS).contains(&self.starts.len()) {
            return Err(ReservationError::SpanCount { max: Self::MAX_SPANS });
        }
        if !(Self::MIN_LENGTH..=Self::MAX_LENGTH).contains(&self.length) {
            return Err(ReservationError::Length);
        }
        let mut spans = Vec::<ReservationTerms>::new();
        for start in self.starts.iter().copied() {
            if !(Self::MIN_LENGTH..=Auctions::MAX_DURATION).contains(&start.since(now)) {
                return Err(ReservationError::Start);
            }
            let end = Wall(start.0.saturating_add(self.length.saturating_millis()));
            let terms = ReservationTerms { target: self.target.clone(), start, end };
            if spans.iter().any(|earlier| earlier.overlaps(&terms)) {
                return Err(ReservationError::SpansOverlap);
            }
            spans.push(terms);
        }
        Ok(spans)
    }

    /// Returns the terms of the auction for a span. The bidding ends [`Self::LEAD`] before the
    /// span, and lasts at least half of the time until then.
    pub(super) fn auction_terms(&self, span: &ReservationTerms, now: Wall) -> AuctionTerms {
        let until_start = span.start.since(now);
        let half = until_start.checked_div(2).unwrap_or_default();
        AuctionTerms {
            kind: self.kind.clone(),
            lot: self.lot.clone(),
            duration: until_start.saturating_sub(Self::LEAD).max(half),
            options: self.options.clone(),
            qualification: AuctionQualification::default(),
            solicits: false,
        }
    }
}

impl ReservationCommand {
    /// Returns the key of the steward that alone may propose the command.
    #[must_use]
    pub fn steward_key(&self) -> Option<String> {
        match self {
            Self::Report { reservation, .. } => Some(Reservations::steward_key(*reservation)),
            Self::Offer(_) | Self::Release { .. } | Self::Cancel { .. } => None,
        }
    }
}
