//! Commands about reservations and allowances.

use std::{collections::BTreeMap, time::Duration};

use chrono::{DateTime, NaiveDateTime, NaiveTime, TimeZone as _};
use chrono_tz::Tz;
use covey_os::clock;
use covey_state::{
    economics::{
        Economics, EconomicsCommand, EconomicsError, EconomicsResponse,
        allowance::{AllowanceCommand, AllowanceView},
        reservation::{
            ReservationCommand, ReservationError, ReservationOffer, ReservationTarget,
            ReservationView,
        },
    },
    settings,
};
use covey_types::{Credits, Wall, account::Account};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::control::{
    ApiResult, Control, ErrorCode,
    core::{freshness, unexpected},
    requests::requests_with,
};

/// Opens an auction for each of one or more time slots of a computer or a model.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct OfferReservations {
    pub target: ReservationTarget,
    /// Start of the first slot: a time by RFC 3339; `2027-01-31 18:00` or `18:00` in the zone of
    /// this computer; or a span from now, such as `2h`.
    pub start: String,
    /// Length of each slot, in milliseconds.
    pub length_ms: u64,
    /// Number of slots, at most 100; default 1.
    #[ts(optional)]
    pub count: Option<u32>,
    /// Time from the start of a slot to that of the next, in milliseconds; default `length_ms`.
    #[ts(optional, as = "Option<u32>")]
    pub every_ms: Option<u64>,
    /// Name of the kind of the auctions, as listed by `auction.kinds`; default `english`.
    #[ts(optional)]
    pub kind: Option<String>,
    /// Options of the kind by name; missing options have their defaults.
    #[serde(default)]
    #[ts(optional, as = "Option<BTreeMap<String, u32>>")]
    pub options: BTreeMap<String, u64>,
}

/// Offered reservations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ReservationsOffered {
    /// Numbers of the reservations, which are also those of their auctions.
    pub reservations: Vec<u64>,
}

requests_with! {
    {
        /// Number of the reservation.
        pub reservation: u64,
    }
    /// Gives up a reservation of this node's user, who pays for the rest of its time.
    ReleaseReservation
    /// Ends a sold reservation, and refunds the rest of its time unless it is that of this node's
    /// user.
    CancelReservation
}

requests_with! {
    {
        /// Allows a stale read from the local replica, without a quorum; default `false`.
        #[serde(default)]
        #[ts(optional, as = "Option<bool>")]
        pub stale: bool,
    }
    /// Lists the offered, sold and recently ended reservations by their start.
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

pub(crate) async fn offer_reservations(
    control: &Control,
    request: OfferReservations,
) -> ApiResult<ReservationsOffered> {
    let zone = iana_time_zone::get_timezone().ok().and_then(|zone| zone.parse().ok());
    let first = parse_start(&request.start, clock::wall(), zone.unwrap_or(Tz::UTC))
        .ok_or_else(|| ErrorCode::bad_value("start", &request.start))?;
    let count = request.count.unwrap_or(1);
    let max = ReservationOffer::MAX_SPANS;
    if !usize::try_from(count).is_ok_and(|count| count <= max) {
        return Err(EconomicsError::from(ReservationError::SpanCount { max }).into());
    }
    let every = Duration::from_millis(request.every_ms.unwrap_or(request.length_ms));
    let offer = ReservationOffer {
        lot: format!("Reservation of {}", target_name(control, &request.target).await?),
        target: request.target,
        starts: (0..count).map(|index| first + every.saturating_mul(index)).collect(),
        length: Duration::from_millis(request.length_ms),
        kind: request.kind.unwrap_or_else(|| "english".to_owned()),
        options: request.options,
    };
    let command = ReservationCommand::Offer(offer);
    let response = control.caller.market.propose(command, None).await?;
    let EconomicsResponse::Reservations(reservations) = response else {
        return Err(unexpected(&response));
    };
    Ok(ReservationsOffered { reservations })
}

pub(crate) async fn release_reservation(
    control: &Control,
    request: ReleaseReservation,
) -> ApiResult<()> {
    record(control, ReservationCommand::Release { reservation: request.reservation }.into()).await
}

pub(crate) async fn cancel_reservation(
    control: &Control,
    request: CancelReservation,
) -> ApiResult<()> {
    record(control, ReservationCommand::Cancel { reservation: request.reservation }.into()).await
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
    record(control, AllowanceCommand::Set { to, amount, interval }.into()).await
}

pub(crate) async fn allowances(
    control: &Control,
    request: ListAllowances,
) -> ApiResult<Vec<AllowanceView>> {
    let read_views = |economics: &Economics, clock| economics.allowances().views(clock);
    Ok(control.caller.market.read(freshness(request.stale), read_views).await?)
}

async fn record(control: &Control, command: EconomicsCommand) -> ApiResult<()> {
    control.caller.market.propose(command, None).await?;
    Ok(())
}

/// Returns the name of a target. A computer must be a member; a model may be on a computer that is
/// off now.
async fn target_name(control: &Control, target: &ReservationTarget) -> ApiResult<String> {
    match target {
        ReservationTarget::Computer(node) => {
            let members = control.caller.read(covey_core::Node::nodes).await?;
            let member = members.into_iter().find(|member| member.id == *node);
            Ok(member.ok_or(ErrorCode::UnknownNode { node: *node })?.name)
        }
        ReservationTarget::Model(model) => Ok(model.clone()),
    }
}

/// Parses [`OfferReservations::start`]. A time of day stands for its next occurrence.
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
