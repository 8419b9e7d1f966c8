//! Tests of reservations.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{account::Account, credits::Credits, ids::NodeId, time::Wall};

use super::{ADA, BEN, CAL, Log, agent, credits};
use crate::economics::{
    EconomicsError, EconomicsResponse,
    auction::{AuctionError, AuctionOffer, AuctionPhase, commitment},
    reservation::{
        ActiveReservation, ReservationCommand, ReservationError, ReservationOffer,
        ReservationPhase, ReservationTarget, blocking,
    },
};

const HOUR_MS: u64 = 3_600_000;
const START: u64 = 2 * HOUR_MS;
const HALF_WAY: u64 = START + HOUR_MS / 2;
const END: u64 = START + HOUR_MS;

#[test]
fn winner_holds_the_target_for_the_span_and_pays_at_its_end() {
    let (mut log, number) = sold_hour();
    let holders = |log: &Log, at| -> Vec<NodeId> {
        log.state.reservations().active(Wall(at)).iter().map(|active| active.holder).collect()
    };
    assert_eq!([START - 1, START, END].map(|at| holders(&log, at)), [vec![], vec![BEN], vec![]]);
    assert_eq!(log.balance(&Account::Escrow), 200);

    report_until(&mut log, number, END, true);

    assert_eq!(ending(&log), (ReservationPhase::Ended, Some(0)));
    assert_eq!([ADA, BEN, CAL].map(|node| log.owner_balance(node)), [1_000, 800, 1_000]);
    assert_eq!(log.balance(&Account::Fees), 200);
}

#[test]
fn half_is_refunded_if_the_computer_is_lost_half_way() {
    let (mut log, number) = sold_hour();

    report_until(&mut log, number, HALF_WAY, true);
    report_until(&mut log, number, END, false);

    assert_eq!(ending(&log), (ReservationPhase::Ended, Some(100)));
    assert_eq!((log.owner_balance(BEN), log.balance(&Account::Fees)), (900, 100));
}

#[test]
fn time_without_reports_is_refunded() {
    let (mut log, number) = sold_hour();

    report(&mut log, number, HALF_WAY, true);
    report(&mut log, number, START, true);
    report_until(&mut log, number, END, true);

    assert_eq!(ending(&log), (ReservationPhase::Ended, Some(100)));
}

#[test]
fn rest_is_refunded_only_if_another_user_ends_the_reservation() {
    for (by, expected) in [
        (ADA, (ReservationPhase::Cancelled, Some(100))),
        (BEN, (ReservationPhase::Released, Some(0))),
    ] {
        let (mut log, reservation) = sold_hour();
        report_until(&mut log, reservation, HALF_WAY, true);
        let error = log.apply(CAL, ReservationCommand::Release { reservation }).unwrap_err();
        assert_eq!(error, ReservationError::NotHolder { reservation }.into());

        log.apply(by, ReservationCommand::Cancel { reservation }).unwrap();

        assert_eq!(ending(&log), expected);
        assert!(log.state.reservations().active(Wall(HALF_WAY)).is_empty());
    }
}

#[test]
fn time_is_offered_once_and_is_free_again_without_a_sale() {
    let mut log = Log::funded();
    let model = |name: &str| ReservationTarget::Model(name.to_owned());
    let reservation = offer(&mut log, model("llama"), "english", &[START]).unwrap();
    let mut offer_again =
        |starts: &[u64]| offer(&mut log, model("llama:latest"), "english", starts);

    assert_eq!(
        offer_again(&[END, HALF_WAY - HOUR_MS]),
        Err(ReservationError::Taken { reservation }.into())
    );
    assert_eq!(offer_again(&[END, END + 1]), Err(ReservationError::SpansOverlap.into()));
    assert_eq!(offer_again(&[0]), Err(ReservationError::Start.into()));
    offer_again(&[END]).unwrap();

    assert_eq!(log.finish_phase(reservation), AuctionPhase::Unsold);
    offer(&mut log, model("llama"), "english", &[START]).unwrap();
}

#[test]
fn bidding_that_an_outage_has_prolonged_ends_with_the_start_of_the_span() {
    let mut log = Log::funded();
    let number = offer(&mut log, ReservationTarget::Computer(CAL), "english", &[START]).unwrap();
    log.bid(BEN, number, 200).unwrap();

    report(&mut log, number, HALF_WAY, true);
    report_until(&mut log, number, END, true);

    assert_eq!(ending(&log), (ReservationPhase::Ended, Some(100)));
}

#[test]
fn sealed_auction_holds_the_second_price_and_admits_no_agent() {
    let mut log = Log::funded();
    let number = offer(&mut log, ReservationTarget::Computer(CAL), "vickrey", &[START]).unwrap();
    let bids = [(ADA, credits(90)), (BEN, credits(60))];
    for (node, amount) in bids {
        let hash = commitment(number, &Account::Owner(node), amount, &[7; 32]);
        log.offer(node, number, AuctionOffer::Commit(hash)).unwrap();
    }
    let refusal = log.offer_as(CAL, agent("planner", 1), number, AuctionOffer::Commit([0; 32]));
    assert!(matches!(refusal, Err(AuctionError::NotQualified { .. })), "{refusal:?}");

    log.finish_phase(number);
    for (node, amount) in bids {
        log.offer(node, number, AuctionOffer::Reveal { amount, nonce: [7; 32] }).unwrap();
    }
    if !log.state.auctions().has_closed(number) {
        log.finish_phase(number);
    }

    assert_eq!(log.sale(number), Some((Account::Owner(ADA), 90, 60)));
    assert_eq!((log.owner_balance(ADA), log.balance(&Account::Escrow)), (940, 60));
}

#[test]
fn reservation_of_a_computer_precedes_that_of_a_model() {
    let reservation = |target, holder| ActiveReservation { target, holder, end: Wall(END) };
    let active = [
        reservation(ReservationTarget::Model("llama".to_owned()), ADA),
        reservation(ReservationTarget::Computer(CAL), BEN),
    ];
    let admitted = |node, model| {
        [ADA, BEN, CAL].map(|user| blocking(&active, &Account::Owner(user), node, model).is_none())
    };

    assert_eq!(admitted(CAL, "llama"), [false, true, false]);
    assert_eq!(admitted(BEN, "llama:latest"), [true, false, false]);
    assert_eq!(admitted(BEN, "qwen"), [true; 3]);
}

/// Returns a state in which the seller and two rivals have bid for an hour, and `BEN` has won it for
/// 200 credits.
fn sold_hour() -> (Log, u64) {
    let mut log = Log::funded();
    let number = offer(&mut log, ReservationTarget::Computer(CAL), "english", &[START]).unwrap();
    for (node, amount) in [(ADA, 100), (CAL, 150), (BEN, 200)] {
        log.bid(node, number, amount).unwrap();
    }
    assert_eq!(log.finish_phase(number), AuctionPhase::Sold);
    (log, number)
}

/// Offers an hour at each start, and returns the number of the first.
fn offer(
    log: &mut Log,
    target: ReservationTarget,
    kind: &str,
    starts: &[u64],
) -> Result<u64, EconomicsError> {
    let offer = ReservationOffer {
        target,
        starts: starts.iter().copied().map(Wall).collect(),
        length: Duration::from_millis(HOUR_MS),
        lot: "an hour".to_owned(),
        kind: kind.to_owned(),
        options: BTreeMap::new(),
    };
    let response = log.apply(ADA, ReservationCommand::Offer(offer))?;
    let EconomicsResponse::Reservations(numbers) = response else { panic!("{response:?}") };
    Ok(numbers[0])
}

fn report(log: &mut Log, reservation: u64, at: u64, is_available: bool) {
    log.wall = at - (log.number + 1);
    log.apply(CAL, ReservationCommand::Report { reservation, is_available }).unwrap();
}

/// Makes the reports that are due up to the time `until`.
fn report_until(log: &mut Log, reservation: u64, until: u64, is_available: bool) {
    let next = |log: &Log| log.state.reservations().schedule(log.state.auctions()).pop();
    while let Some((at, _)) = next(log).filter(|(at, _)| at.0 <= until) {
        report(log, reservation, at.0, is_available);
    }
}

/// Returns the phase and the refund of the only reservation.
fn ending(log: &Log) -> (ReservationPhase, Option<u64>) {
    let view = log.state.reservations().views(Wall(END)).pop().unwrap();
    (view.phase, view.refund.map(Credits::get))
}
