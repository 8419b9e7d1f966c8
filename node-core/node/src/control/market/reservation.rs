//! Commands about reservations and allowances.

use std::time::Duration;

use chrono::{DateTime, NaiveDateTime, NaiveTime, TimeZone as _};
use chrono_tz::Tz;
use covey_cluster_logic::{
    cluster_state::ApplyError,
    market::{
        Economics, EconomicsError, EconomicsResponse,
        allowance::{AllowanceCommand, AllowanceView},
        auction::AuctionView,
        reservation::{
            ActiveReservation, ReservationCommand, ReservationRequest, ReservationTarget,
            ReservationView,
        },
    },
    settings,
};
use covey_node_logic::{Node, node::NodeView};
use covey_os::clock;
use covey_raft::{Freshness, ProposeError};
use covey_types::{
    Credits, Name, NodeId, Wall, account::Account, agent::Placement, certificate::Role,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

pub use crate::serve::reservations::format_local_time;
use crate::{
    control::{
        ApiResult, Control, ErrorCode,
        dispatch::{freshness, unexpected},
        requests::requests_with,
    },
    serve::reservations::{active_reservations, describe, held_by_other, local_zone, target_name},
};

/// Reserves a computer or a model for this node's user. Time that nobody holds is free; time that
/// another user got for free goes to an auction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct Reserve {
    pub target: ReservationTarget,
    /// Start: a time by RFC 3339; `2027-01-31 18:00` or `18:00` in the zone of this computer; or a
    /// span from now, such as `2h`. Default: now.
    pub start: Option<String>,
    /// Length, in milliseconds.
    pub length_ms: u64,
    /// Bid for time that another user holds, by default the lowest; also the limit up to which
    /// later rivals are outbid automatically.
    pub bid: Option<Credits>,
}

/// State of the requested span.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Reserved {
    /// Reservations of this node's user in the span.
    pub reservations: Vec<ReservationView>,
    /// Open auctions for parts of the span.
    pub auctions: Vec<AuctionView>,
}

/// Gives up a reservation of this node's user, who gets half of the price of its rest back; or ends
/// that of a computer that has left the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ReleaseReservation {
    /// Number of the reservation.
    pub reservation: u64,
}

requests_with! {
    {
        /// Allows a stale read from the local replica, without a quorum; default `false`.
        #[serde(default)]
        #[ts(optional, as = "Option<bool>")]
        pub stale: bool,
    }
    /// Lists the present, future and recently ended reservations by their start.
    ListReservations
    /// Lists the allowances.
    ListAllowances
}

/// Sets the credits that an account is issued at regular intervals. A new allowance is paid at
/// once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetAllowance {
    pub to: Account,
    /// Credits of each payment; 0 ends the allowance.
    pub amount: Credits,
    /// Interval between two payments, in milliseconds.
    pub interval_ms: u64,
}

pub(crate) async fn reserve(control: &Control, request: Reserve) -> ApiResult<Reserved> {
    let Reserve { target, start, length_ms, bid } = request;
    let parse = |text: String| {
        parse_start(&text, clock::wall(), local_zone())
            .ok_or_else(|| ErrorCode::bad_value("start", &text))
    };
    let start = start.map(parse).transpose()?;

    // A model is not checked: it may be on a computer that is off now.
    let members = control.caller.read(Node::nodes).await?;
    if let ReservationTarget::Computer(node) = target
        && !members.iter().any(|member| member.id == node)
    {
        return Err(ErrorCode::UnknownNode { node }.into());
    }

    let lot = format!("Time on {}", target_name(&target, &members));
    let length = Duration::from_millis(length_ms);
    let request = ReservationRequest { target, start, length, lot, bid };
    control.caller.market.begin_allowance().await?;
    let response = propose(control, ReservationCommand::Reserve(request)).await?;
    let EconomicsResponse::Reserved { reservations, auctions } = response else {
        return Err(unexpected(&response));
    };

    let read_views = |economics: &Economics, raft_clock| {
        let reservation = |number| economics.reservations().view(number, clock::wall());
        let auction =
            |number| Some(economics.auctions().get(number)?.view(number, raft_clock, false));
        Reserved {
            reservations: reservations.into_iter().filter_map(reservation).collect(),
            auctions: auctions.into_iter().filter_map(auction).collect(),
        }
    };
    Ok(control.caller.market.read(Freshness::Linearizable, read_views).await?)
}

pub(crate) async fn release_reservation(
    control: &Control,
    request: ReleaseReservation,
) -> ApiResult<()> {
    let ReleaseReservation { reservation } = request;
    let holder = find(control, reservation).await?.map(|view| view.holder);
    let has_left = move |node: &Node| holder.is_some_and(|holder| node.role_of(holder).is_none());

    let command = if control.caller.read(has_left).await? {
        ReservationCommand::Cancel { reservation }
    } else {
        ReservationCommand::Release { reservation }
    };
    propose(control, command).await.map(drop)
}

/// Fails if this node's user directs an agent to computers that others have reserved: by `pin`, or
/// by the labels of `placement`. An agent that is there already may be changed.
pub(crate) async fn check_unreserved(
    control: &Control,
    agent: &Name,
    pin: Option<NodeId>,
    placement: &Placement,
) -> ApiResult<()> {
    let consensus = &control.node.parts.consensus;
    let Placement { labels, capabilities, .. } = placement;
    let is_directed = pin.is_some() || !labels.is_empty() || !capabilities.is_empty();
    if !is_directed || active_reservations(consensus).is_empty() {
        return Ok(());
    }

    let views = control.view_now().await?;
    let is_target = |node: &&NodeView| {
        pin.is_none_or(|pin| pin == node.id)
            && labels.iter().all(|(name, value)| node.labels.get(name) == Some(value))
            && capabilities.iter().all(|name| node.labels.contains_key(name))
    };
    let obstacle = |node: &NodeView| {
        let mut hosted = views.agents.iter().filter(|it| it.node == Some(node.id));
        let is_there = hosted.any(|it| it.replica_of.as_ref().unwrap_or(&it.id) == agent);
        held_by_other(consensus, node.id, control.node.id()).filter(|_| !is_there)
    };
    let obstacles: Option<Vec<_>> = views.nodes.iter().filter(is_target).map(obstacle).collect();

    let Some(obstacle) = obstacles.unwrap_or_default().pop() else { return Ok(()) };
    Err(ErrorCode::Reserved { reason: describe(&obstacle, &views.nodes) }.into())
}

pub(crate) async fn reservations(
    control: &Control,
    request: ListReservations,
) -> ApiResult<Vec<ReservationView>> {
    let read_views = |economics: &Economics, _| economics.reservations().views(clock::wall());
    Ok(control.caller.market.read(freshness(request.stale), read_views).await?)
}

pub(crate) async fn set_allowance(control: &Control, request: SetAllowance) -> ApiResult<()> {
    let SetAllowance { to, amount, interval_ms } = request;
    let interval = Duration::from_millis(interval_ms);
    control.caller.market.propose(AllowanceCommand::Set { to, amount, interval }, None).await?;
    Ok(())
}

pub(crate) async fn allowances(
    control: &Control,
    request: ListAllowances,
) -> ApiResult<Vec<AllowanceView>> {
    let members = control.caller.read(Node::nodes).await?;
    let bidders = members.iter().filter(|member| member.role >= Role::Worker);
    let users: Vec<Account> = bidders.map(|member| Account::Owner(member.id)).collect();

    let read_views = |economics: &Economics, clock| economics.allowances().views(clock, &users);
    Ok(control.caller.market.read(freshness(request.stale), read_views).await?)
}

/// Proposes a command. If a reservation stands in its way, the error names the holder.
async fn propose(control: &Control, command: ReservationCommand) -> ApiResult<EconomicsResponse> {
    let result = control.caller.market.propose(command, None).await;
    if let Err(ProposeError::Refused(ApplyError::Economics(error))) = &result
        && let EconomicsError::Reservation(error) = error
        && let Some(number) = error.obstacle()
        && let Some(ReservationView { terms, holder, .. }) = find(control, number).await?
    {
        let obstacle = ActiveReservation { target: terms.target, holder, end: terms.end };
        let members = control.caller.read(Node::nodes).await?;
        let reason = format!("{}, and {error}", describe(&obstacle, &members));
        return Err(ErrorCode::Reserved { reason }.into());
    }
    Ok(result?)
}

async fn find(control: &Control, number: u64) -> ApiResult<Option<ReservationView>> {
    let read_view = |economics: &Economics, _| economics.reservations().view(number, clock::wall());
    Ok(control.caller.market.read(Freshness::Linearizable, read_view).await?)
}

/// Parses [`Reserve::start`]. A time of day stands for its next occurrence.
fn parse_start(text: &str, now: Wall, zone: Tz) -> Option<Wall> {
    if let Some(span) = settings::parse_span(text) {
        return Some(now + span);
    }
    let to_wall = |ms: i64| u64::try_from(ms).ok().map(Wall);
    if let Ok(time) = DateTime::parse_from_rfc3339(text) {
        return to_wall(time.timestamp_millis());
    }
    let in_zone = |local: NaiveDateTime| {
        to_wall(zone.from_local_datetime(&local).earliest()?.timestamp_millis())
    };
    if let Ok(time) = NaiveTime::parse_from_str(text, "%H:%M") {
        let utc = DateTime::from_timestamp_millis(i64::try_from(now.0).ok()?)?;
        let days = utc.with_timezone(&zone).date_naive().iter_days().take(2);
        return days.filter_map(|day| in_zone(day.and_time(time))).find(|start| *start > now);
    }
    in_zone(NaiveDateTime::parse_from_str(&text.replacen('T', " ", 1), "%Y-%m-%d %H:%M").ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2026-01-31T12:00:00Z.
    const NOON: Wall = Wall(1_769_860_800_000);

    #[test]
    fn start_is_a_span_a_time_of_day_or_a_date_with_a_time() {
        let parse = |text| parse_start(text, NOON, Tz::Europe__Berlin);
        let after_hours = |hours| Some(NOON + Duration::from_hours(hours));

        assert_eq!(parse("2h"), after_hours(2));
        assert_eq!(parse("18:00"), after_hours(5));
        assert_eq!(parse("09:00"), after_hours(20));
        assert_eq!(parse("2026-02-01 13:00"), after_hours(24));
        assert_eq!(parse("2026-01-31T15:00:00.000Z"), after_hours(3));
        assert_eq!(parse("2026-02-01"), None);
    }
}
