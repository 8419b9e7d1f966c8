//! Reservations that are in force, as this node knows them.
//!
//! A reservation gives its holder, the user of one member, the sole use of a computer or a model
//! for some time. This module looks reservations up, and describes them to those who are turned
//! away.

use chrono::{DateTime, NaiveDateTime, Timelike as _};
use chrono_tz::Tz;
use covey_cluster_logic::market::reservation::{ActiveReservation, ReservationTarget};
use covey_node_logic::{
    Node,
    node::{NodeView, People},
};
use covey_os::clock;
use covey_raft::ConsensusHandle;
use covey_types::{NodeId, Wall};

use crate::base::requests::RequestQueue;

/// Returns the reservations that are in force by the clock of this node.
///
/// This reads the node's own copy of the cluster state. Requests therefore never wait for the Raft
/// group, and reservations begin and end on time even while no majority is reachable.
pub(crate) fn active_reservations(consensus: &ConsensusHandle) -> Vec<ActiveReservation> {
    let Some(group) = consensus.group() else {
        return Vec::new();
    };

    let (reservations, _) =
        group.read_local(|state| state.market_state().reservations().active(clock::wall()));
    reservations
}

/// Returns the reservation of `computer`, unless the node `user` holds it.
pub(crate) fn held_by_other(
    consensus: &ConsensusHandle,
    computer: NodeId,
    user: NodeId,
) -> Option<ActiveReservation> {
    let target = ReservationTarget::Computer(computer);
    active_reservations(consensus)
        .into_iter()
        .find(|it| it.target == target && it.holder != user)
}

/// Describes a reservation: `studio is reserved for Ann at attic until 18:00`. The computer is
/// named because Ann is turned away too if she uses another one.
pub(crate) fn describe(reservation: &ActiveReservation, nodes: &[NodeView]) -> String {
    let target = target_name(&reservation.target, nodes);
    let holder = People::new(nodes).name_with_computer(reservation.holder);

    format!("{target} is reserved for {holder} until {}", format_local_time(reservation.end))
}

/// Describes a reservation like [`describe`], with the names that the node knows now.
pub(crate) async fn describe_now(
    reservation: &ActiveReservation,
    requests: &RequestQueue,
) -> String {
    describe(reservation, &requests.read(Node::nodes).await.unwrap_or_default())
}

/// Returns the name of a computer or a model.
pub(crate) fn target_name(target: &ReservationTarget, nodes: &[NodeView]) -> String {
    match target {
        ReservationTarget::Computer(node) => member_name(*node, nodes),
        ReservationTarget::Model(model) => model.clone(),
    }
}

/// Returns the name of a member, or else the short id.
pub(crate) fn member_name(id: NodeId, nodes: &[NodeView]) -> String {
    match nodes.iter().find(|node| node.id == id) {
        Some(node) => node.name.clone(),
        None => id.short(),
    }
}

/// Returns the time zone of this computer, or UTC if the zone is unknown.
#[must_use]
pub fn local_zone() -> Tz {
    let Ok(name) = iana_time_zone::get_timezone() else {
        return Tz::UTC;
    };
    name.parse().unwrap_or(Tz::UTC)
}

/// Formats a time in the zone of this computer: `18:00` today, and else `2027-01-31 18:00`.
#[must_use]
pub fn format_local_time(time: Wall) -> String {
    let zone = local_zone();
    let time = time_in_zone(time, zone);
    let now = time_in_zone(clock::wall(), zone);

    let time_of_day = format!("{:02}:{:02}", time.hour(), time.minute());
    if time.date() == now.date() {
        time_of_day
    } else {
        format!("{} {time_of_day}", time.date())
    }
}

fn time_in_zone(Wall(ms): Wall, zone: Tz) -> NaiveDateTime {
    let utc = DateTime::from_timestamp_millis(ms.cast_signed()).unwrap_or_default();
    utc.with_timezone(&zone).naive_local()
}
