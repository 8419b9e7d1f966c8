//! Commands about reservations and allowances.
//!
//! A *reservation* sets a computer or a model aside for one user, its *holder*, for a span of time.
//! It costs nothing unless two users want the same time, in which case an auction decides. An
//! *allowance* issues credits to a user at regular intervals, to bid with in these auctions.

use std::time::Duration;

use chrono::{DateTime, NaiveDateTime, NaiveTime, TimeZone as _};
use chrono_tz::Tz;
use covey_cluster_logic::{
    cluster_state::ApplyError,
    market::{
        MarketError, MarketResponse, MarketState,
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

pub use crate::reservations::{format_local_time, local_zone};
use crate::{
    control::{
        ApiResult, Control, ErrorCode,
        dispatch::{freshness, unexpected},
        requests::requests_with,
    },
    reservations::{active_reservations, describe, held_by_other, target_name},
};

/// Reserves a computer or a model for this node's user. Unreserved time costs nothing. If another
/// user has reserved the time without paying for it, it is auctioned.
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
    /// Credits to bid if another user holds the time; default: the lowest possible bid. If someone
    /// else wants the time later, Covey outbids them automatically up to this amount.
    pub bid: Option<Credits>,
}

/// Result of [`Reserve`]: which parts of the requested time are reserved, and which are auctioned.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Reserved {
    /// Reservations of this node's user in the span.
    pub reservations: Vec<ReservationView>,
    /// Open auctions for parts of the span.
    pub auctions: Vec<AuctionView>,
}

/// Gives up a reservation of this node's user, who gets back half the price of the unused time.
/// Also ends a reservation whose holder has left the cluster.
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
    /// Lists the current, future and recently ended reservations, ordered by their start.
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
    let start = match start {
        Some(text) => {
            let time = parse_start(&text, clock::wall(), local_zone())
                .ok_or_else(|| ErrorCode::bad_value("start", &text))?;
            Some(time)
        }
        None => None,
    };

    // A computer must be a member. We don't check that a model exists, because it may be on a
    // computer that is switched off now.
    let members = control.caller.read(Node::nodes).await?;
    if let ReservationTarget::Computer(node) = target
        && !members.iter().any(|member| member.id == node)
    {
        return Err(ErrorCode::UnknownNode { node }.into());
    }

    // `lot` is the description under which the time is sold if it comes to an auction.
    let lot = format!("Time on {}", target_name(&target, &members));
    let length = Duration::from_millis(length_ms);
    let request = ReservationRequest { target, start, length, lot, bid };

    // The request may lead to an auction, for which a first-time user needs credits.
    control.caller.market.begin_allowance().await?;
    let response = propose(control, ReservationCommand::Reserve(request)).await?;
    let MarketResponse::Reserved { reservations, auctions } = response else {
        return Err(unexpected(&response));
    };

    let market = &control.caller.market;
    let reserved = market
        .read(Freshness::Linearizable, |market_state, raft_clock| {
            reserved_view(market_state, raft_clock, &reservations, &auctions)
        })
        .await?;
    Ok(reserved)
}

/// Describes the reservations and auctions with the given numbers, as far as they still exist.
fn reserved_view(
    market_state: &MarketState,
    raft_clock: u64,
    reservations: &[u64],
    auctions: &[u64],
) -> Reserved {
    let mut reserved = Reserved { reservations: Vec::new(), auctions: Vec::new() };

    for &number in reservations {
        if let Some(view) = market_state.reservations().view(number, clock::wall()) {
            reserved.reservations.push(view);
        }
    }
    for &number in auctions {
        if let Some(auction) = market_state.auctions().get(number) {
            let with_details = false;
            reserved.auctions.push(auction.view(number, raft_clock, with_details));
        }
    }

    reserved
}

pub(crate) async fn release_reservation(
    control: &Control,
    request: ReleaseReservation,
) -> ApiResult<()> {
    let ReleaseReservation { reservation } = request;
    let holder = find_reservation(control, reservation).await?.map(|view| view.holder);
    let holder_has_left = control
        .caller
        .read(move |node| holder.is_some_and(|holder| node.role_of(holder).is_none()))
        .await?;

    // Normally only the holder may release a reservation. A holder who has left the cluster can't,
    // and the time would stay blocked, so others may cancel such a reservation.
    let command = if holder_has_left {
        ReservationCommand::Cancel { reservation }
    } else {
        ReservationCommand::Release { reservation }
    };
    propose(control, command).await?;
    Ok(())
}

/// Fails if an agent could only run on computers that other users have reserved.
///
/// This concerns agents that are restricted to certain computers, either to the node `pin` or by
/// the labels and capabilities in `placement`. An agent that is already on one of these computers
/// passes the check, so that it can still be edited during the reservation.
pub(crate) async fn check_unreserved(
    control: &Control,
    agent: &Name,
    pin: Option<NodeId>,
    placement: &Placement,
) -> ApiResult<()> {
    let consensus = &control.node.parts.consensus;
    let Placement { labels, capabilities, .. } = placement;
    let is_restricted = pin.is_some() || !labels.is_empty() || !capabilities.is_empty();
    if !is_restricted || active_reservations(consensus).is_empty() {
        return Ok(());
    }

    let views = control.view_now().await?;
    let mut obstacle = None;
    for node in views.nodes.iter().filter(|node| is_target(node, pin, placement)) {
        let hosts_agent = views.agents.iter().any(|row| {
            row.node == Some(node.id) && row.replica_of.as_ref().unwrap_or(&row.id) == agent
        });
        obstacle = held_by_other(consensus, node.id, control.node.id());

        // One usable computer is enough.
        if hosts_agent || obstacle.is_none() {
            return Ok(());
        }
    }

    // If no computer matches at all, then no reservation is to blame.
    let Some(obstacle) = obstacle else { return Ok(()) };
    Err(ErrorCode::Reserved { reason: describe(&obstacle, &views.nodes) }.into())
}

/// Whether `node` matches `pin`, and has the labels and capabilities that `placement` asks for.
fn is_target(node: &NodeView, pin: Option<NodeId>, placement: &Placement) -> bool {
    pin.is_none_or(|pin| pin == node.id)
        && placement
            .labels
            .iter()
            .all(|(name, value)| node.labels.get(name) == Some(value))
        && placement
            .capabilities
            .iter()
            .all(|name| node.labels.contains_key(name))
}

pub(crate) async fn reservations(
    control: &Control,
    request: ListReservations,
) -> ApiResult<Vec<ReservationView>> {
    let market = &control.caller.market;
    let views = market
        .read(freshness(request.stale), |market_state, _| {
            market_state.reservations().views(clock::wall())
        })
        .await?;
    Ok(views)
}

pub(crate) async fn set_allowance(control: &Control, request: SetAllowance) -> ApiResult<()> {
    let SetAllowance { to, amount, interval_ms } = request;
    let interval = Duration::from_millis(interval_ms);
    let command = AllowanceCommand::Set { to, amount, interval };
    let idempotency_key = None;
    control.caller.market.propose(command, idempotency_key).await?;
    Ok(())
}

pub(crate) async fn allowances(
    control: &Control,
    request: ListAllowances,
) -> ApiResult<Vec<AllowanceView>> {
    let members = control.caller.read(Node::nodes).await?;
    let bidders: Vec<Account> = members
        .iter()
        .filter(|member| member.role >= Role::Worker)
        .map(|member| Account::Owner(member.id))
        .collect();

    let market = &control.caller.market;
    let views = market
        .read(freshness(request.stale), |market_state, clock| {
            market_state.allowances().views(clock, &bidders)
        })
        .await?;
    Ok(views)
}

/// Proposes a command. If a reservation stands in its way, the error names the holder.
async fn propose(control: &Control, command: ReservationCommand) -> ApiResult<MarketResponse> {
    let idempotency_key = None;
    let result = control.caller.market.propose(command, idempotency_key).await;

    if let Err(ProposeError::Refused(ApplyError::Market(error))) = &result
        && let MarketError::Reservation(error) = error
        && let Some(number) = error.obstacle()
        && let Some(ReservationView { terms, holder, .. }) =
            find_reservation(control, number).await?
    {
        let obstacle = ActiveReservation { target: terms.target, holder, end: terms.end };
        let members = control.caller.read(Node::nodes).await?;
        let reason = format!("{}, and {error}", describe(&obstacle, &members));
        return Err(ErrorCode::Reserved { reason }.into());
    }

    Ok(result?)
}

async fn find_reservation(control: &Control, number: u64) -> ApiResult<Option<ReservationView>> {
    let market = &control.caller.market;
    let view = market
        .read(Freshness::Linearizable, |market_state, _| {
            market_state.reservations().view(number, clock::wall())
        })
        .await?;
    Ok(view)
}

/// Parses [`Reserve::start`]. A time of day stands for its next occurrence.
fn parse_start(text: &str, now: Wall, zone: Tz) -> Option<Wall> {
    if let Some(span) = settings::parse_span(text) {
        return Some(now + span);
    }
    if let Ok(time) = DateTime::parse_from_rfc3339(text) {
        return to_wall(time.timestamp_millis());
    }
    if let Ok(time) = NaiveTime::parse_from_str(text, "%H:%M") {
        return next_occurrence(time, now, zone);
    }

    // Either a space or a `T` may separate the date from the time.
    let local =
        NaiveDateTime::parse_from_str(&text.replacen('T', " ", 1), "%Y-%m-%d %H:%M").ok()?;
    local_to_wall(local, zone)
}

/// Returns the first moment after `now`, today or tomorrow, at which it is `time` in `zone`.
fn next_occurrence(time: NaiveTime, now: Wall, zone: Tz) -> Option<Wall> {
    let now_ms = i64::try_from(now.0).ok()?;
    let today = DateTime::from_timestamp_millis(now_ms)?
        .with_timezone(&zone)
        .date_naive();

    today
        .iter_days()
        .take(2)
        .filter_map(|day| local_to_wall(day.and_time(time), zone))
        .find(|start| *start > now)
}

/// Converts a local time in `zone`. When the clocks change, a time that occurs twice means its
/// first occurrence, and a time that is skipped gives `None`.
fn local_to_wall(local: NaiveDateTime, zone: Tz) -> Option<Wall> {
    let time = zone.from_local_datetime(&local).earliest()?;
    to_wall(time.timestamp_millis())
}

fn to_wall(unix_ms: i64) -> Option<Wall> {
    u64::try_from(unix_ms).ok().map(Wall)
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
