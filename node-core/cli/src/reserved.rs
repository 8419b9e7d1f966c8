//! Describes reservations, in the same words for every command that mentions them.
//!
//! A reservation sets a computer or a model aside for one user, its *holder*, for a span of time.

use covey_cluster_logic::market::reservation::{
    ReservationPhase, ReservationTarget, ReservationTerms, ReservationView,
};
use covey_node::control::{ListReservations, format_local_time};

use crate::{client::Client, text::NodeNameTable};

/// Returns the active and upcoming reservations. They are only extra information for the callers,
/// so a possibly outdated local copy will do, and a failed request yields an empty list.
pub(crate) async fn current(client: &Client) -> Vec<ReservationView> {
    let views = client
        .request(&ListReservations { stale: true })
        .await
        .unwrap_or_default();
    views.into_iter().filter(|view| view.phase.is_current()).collect()
}

/// Returns the line of `covey status` about a reservation.
pub(crate) fn status_line(view: &ReservationView, names: &NodeNameTable) -> String {
    let target = target_name(&view.terms.target, names);
    let mut parts = vec![format!("reserved  {target} {}", holder_text(view, names))];

    // Another user who wants the same time can contest the reservation in an auction.
    for auction in &view.contests {
        parts.push(format!("contested in auction {auction}"));
    }
    parts.join(", ")
}

/// Returns the holder and the time of a reservation: `for Ann until 18:00`.
pub(crate) fn holder_text(view: &ReservationView, names: &NodeNameTable) -> String {
    format!("for {} {}", names.person(view.holder), time_text(view))
}

pub(crate) fn span_text(terms: &ReservationTerms) -> String {
    format!("from {} to {}", format_local_time(terms.start), format_local_time(terms.end))
}

/// Returns the time of a reservation, without its start if it has begun already.
pub(crate) fn time_text(view: &ReservationView) -> String {
    if view.phase == ReservationPhase::Active {
        return format!("until {}", format_local_time(view.terms.end));
    }
    span_text(&view.terms)
}

pub(crate) fn target_name(target: &ReservationTarget, names: &NodeNameTable) -> String {
    match target {
        ReservationTarget::Computer(node) => names.of(*node),
        ReservationTarget::Model(model) => format!("model {model}"),
    }
}
