//! What a reservation covers: its *target*, a computer or a model, and its *span* of time.
//!
//! A span is a half-open interval of wall-clock time, so one reservation may start at the very
//! moment at which another ends. The gateway asks [`blocking`] whether a reservation keeps a caller
//! from a model server.

use std::time::Duration;

use covey_types::{DurationExt as _, account::Account, ids::NodeId, time::Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Reserved resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ReservationTarget {
    /// Job slots and model servers of a computer.
    Computer(NodeId),
    /// Model with this name, on all computers.
    Model(String),
}

/// Target and span of a reservation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ReservationTerms {
    pub target: ReservationTarget,
    /// Start of the span, in milliseconds since 1970.
    pub start: Wall,
    /// First millisecond after the span.
    pub end: Wall,
}

/// Reservation that is in force right now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActiveReservation {
    pub target: ReservationTarget,
    /// Node whose user holds the reservation.
    pub holder: NodeId,
    pub end: Wall,
}

impl ReservationTarget {
    /// Returns `true` if the target is the model with this name. Ollama lets clients omit the tag
    /// `:latest`.
    #[must_use]
    pub fn is_model(&self, name: &str) -> bool {
        let Self::Model(model) = self else { return false };
        without_default_tag(model) == without_default_tag(name)
    }

    /// Returns `true` if both name the same computer or model.
    #[must_use]
    pub fn is_same(&self, other: &Self) -> bool {
        match other {
            Self::Computer(_) => self == other,
            Self::Model(model) => self.is_model(model),
        }
    }
}

impl ReservationTerms {
    /// Returns the length of the span.
    #[must_use]
    pub fn length(&self) -> Duration {
        self.end.since(self.start)
    }

    /// Returns `true` if both have the same target, and their spans overlap.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        self.start < other.end && other.start < self.end && self.target.is_same(&other.target)
    }

    /// Returns the part of the span from `start` to `end`; `None` if that is empty.
    pub(super) fn within(&self, start: Wall, end: Wall) -> Option<Self> {
        let start = start.max(self.start);
        let end = end.min(self.end);
        if start >= end {
            return None;
        }

        Some(Self { target: self.target.clone(), start, end })
    }

    /// Returns the parts of this span that lie before and after the span of `other`.
    pub(super) fn without(&self, other: &Self) -> Vec<Self> {
        let mut parts = Vec::new();
        parts.extend(self.within(self.start, other.start));
        parts.extend(self.within(other.end, self.end));
        parts
    }
}

/// Returns the time `span` after `time`.
pub(super) fn after(time: Wall, span: Duration) -> Wall {
    Wall(time.0.saturating_add(span.saturating_millis()))
}

/// Returns the reservation that forbids `account` to use `model` on the computer `node`, if any.
///
/// The reservation of a computer covers all models there, and takes precedence over the reservation
/// of a model.
#[must_use]
pub fn blocking<'a>(
    active: &'a [ActiveReservation],
    account: &Account,
    node: NodeId,
    model: &str,
) -> Option<&'a ActiveReservation> {
    let computer = ReservationTarget::Computer(node);
    let reservation = active
        .iter()
        .find(|reservation| reservation.target == computer)
        .or_else(|| active.iter().find(|reservation| reservation.target.is_model(model)))?;

    let is_holder = *account == Account::Owner(reservation.holder);
    if is_holder { None } else { Some(reservation) }
}

fn without_default_tag(model: &str) -> &str {
    model.trim_suffix(":latest")
}
