//! Tests of reservations.

use std::{ops::Range, time::Duration};

use covey_types::{account::Account, credits::Credits, ids::NodeId, time::Wall};

use super::{ADA, BEN, CAL, Log, SECOND, agent, credits};
use crate::market::{
    MarketError, MarketResponse, Party,
    auction::{AuctionCommand, AuctionError, AuctionOffer, AuctionPhase},
    reservation::{
        ActiveReservation, ReservationCommand, ReservationError, ReservationPhase,
        ReservationRequest, ReservationTarget, ReservationView, blocking,
    },
};

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 3_600_000;
const START: u64 = 2 * HOUR_MS;
const HALF_WAY: u64 = START + HOUR_MS / 2;
const END: u64 = START + HOUR_MS;

#[test]
fn winner_holds_the_target_for_the_span_and_pays_at_its_end() {
    let (mut log, number) = sold_hour();
    let holders = |log: &Log, at| -> Vec<NodeId> {
        log.state
            .reservations()
            .active(Wall(at))
            .iter()
            .map(|active| active.holder)
            .collect()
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
fn only_the_holder_releases_and_gets_half_of_the_rest_back() {
    let (mut log, reservation) = sold_hour();
    report_until(&mut log, reservation, HALF_WAY, true);
    let error = log
        .apply(ADA, ReservationCommand::Release { reservation })
        .unwrap_err();
    assert_eq!(error, ReservationError::NotHolder { reservation }.into());

    log.apply(BEN, ReservationCommand::Release { reservation }).unwrap();

    assert_eq!(ending(&log), (ReservationPhase::Released, Some(50)));
    assert_eq!(calendar(&log), []);
}

#[test]
fn unwanted_time_is_free_at_once_and_can_be_extended_to_a_week() {
    let mut log = Log::default();
    let day = 24 * 60;

    for minutes in [0..180, 0..240, 60..120] {
        assert_eq!(reserve(&mut log, ADA, minutes, None), Ok(vec![]));
    }
    assert_eq!(calendar(&log), [(ADA, 0..240)]);

    let error = reserve(&mut log, ADA, 8 * day..15 * day, None).unwrap_err();
    assert_eq!(error, ReservationError::Length.into());
    reserve(&mut log, BEN, 0..300, None).expect_err("a contest needs credits");
}

#[test]
fn only_the_overlap_is_auctioned_and_costs_a_credit_an_hour_if_nobody_raises() {
    let mut log = Log::funded();
    reserve(&mut log, ADA, 0..180, None).unwrap();
    let too_soon = ReservationError::TooSoon { reservation: 1 };
    assert_eq!(reserve(&mut log, BEN, 0..5, None), Err(too_soon.into()));

    assert_eq!(reserve(&mut log, BEN, 0..240, None), Ok(vec![1]));
    assert_eq!(calendar(&log), [(ADA, 0..180), (BEN, 180..240)]);

    log.finish_phase(1);
    assert_eq!(calendar(&log), [(ADA, 0..10), (BEN, 10..180), (BEN, 180..240)]);
    assert_eq!(log.owner_balance(BEN), 997);
    let won = ReservationError::Won { reservation: 3 };
    assert_eq!(reserve(&mut log, ADA, 0..60, Some(500)), Err(won.into()));
}

#[test]
fn absent_holder_is_defended_up_to_the_limit_and_a_third_user_joins_the_auction() {
    let mut log = Log::funded();
    reserve(&mut log, ADA, 0..180, Some(20)).unwrap();
    let leader = |log: &Log| log.state.auctions().get(1).unwrap().leading_user();

    reserve(&mut log, BEN, 60..120, None).unwrap();
    assert_eq!((leader(&log), log.owner_balance(ADA)), (Some(ADA), 998));
    log.bid(BEN, 1, 19).unwrap();
    assert_eq!((leader(&log), log.owner_balance(ADA)), (Some(ADA), 980));

    reserve(&mut log, CAL, 90..150, Some(20)).expect_err("the bid is too low");
    reserve(&mut log, CAL, 90..150, Some(5_000)).expect_err("the user lacks the credits");
    assert_eq!(reserve(&mut log, CAL, 90..150, Some(21)), Ok(vec![1]));

    log.finish_phase(1);
    assert_eq!(calendar(&log), [(ADA, 0..60), (CAL, 60..120), (ADA, 120..180)]);
}

#[test]
fn challenger_cannot_cut_the_answer_of_the_holder_short() {
    let mut log = Log::funded();
    reserve(&mut log, ADA, 0..180, None).unwrap();
    reserve(&mut log, BEN, 0..11, None).unwrap();

    log.apply(BEN, AuctionCommand::Close { auction: 1, seller: Party::Owner })
        .unwrap_err();
    let refusal = log.offer_as(BEN, agent("planner", 1), 1, AuctionOffer::Bid(credits(9)));
    assert!(matches!(refusal, Err(AuctionError::NotQualified { .. })), "{refusal:?}");

    log.clock += 599 * SECOND;
    log.bid(CAL, 1, 5).unwrap();
    log.clock += 299 * SECOND;
    log.bid(ADA, 1, 6).unwrap();
}

#[test]
fn loser_cannot_contest_the_same_evening_again() {
    let mut log = Log::funded();
    reserve(&mut log, ADA, 0..2_000, Some(20)).unwrap();
    reserve(&mut log, BEN, 60..61, None).unwrap();
    let repeated = |reservation| Err(ReservationError::Repeated { reservation }.into());

    assert_eq!(reserve(&mut log, BEN, 61..62, None), repeated(1));
    log.finish_phase(1);
    assert_eq!(reserve(&mut log, BEN, 61..62, None), repeated(2));

    assert_eq!(reserve(&mut log, BEN, 1_500..1_600, None), Ok(vec![2]));
    assert_eq!(reserve(&mut log, CAL, 61..62, None), Ok(vec![3]));
}

#[test]
fn challenger_gets_the_time_for_free_if_the_holder_gives_way() {
    let mut log = Log::funded();
    reserve(&mut log, ADA, 0..180, Some(20)).unwrap();
    reserve(&mut log, BEN, 60..120, None).unwrap();

    log.apply(ADA, ReservationCommand::Release { reservation: 1 })
        .unwrap();

    assert_eq!(calendar(&log), [(BEN, 60..120)]);
    assert_eq!(log.balance(&Account::Escrow), 0);
}

#[test]
fn bidding_that_an_outage_has_prolonged_ends_half_an_hour_into_the_span() {
    let mut log = Log::funded();
    reserve(&mut log, ADA, 120..180, None).unwrap();
    reserve(&mut log, BEN, 120..180, Some(200)).unwrap();

    report_until(&mut log, 1, HALF_WAY, true);
    report_until(&mut log, 2, END, true);

    assert_eq!(ending(&log), (ReservationPhase::Ended, Some(100)));
}

#[test]
fn random_requests_never_overlap_and_leave_no_credit_on_hold() {
    for seed in 0..40_u64 {
        let mut log = Log::funded();
        for step in 0..60_u64 {
            let hash = blake3::hash(&(seed * 100 + step).to_le_bytes());
            let [user, action, start, length, number, ..] = hash.as_bytes().map(u64::from);
            let user = [ADA, BEN, CAL][usize::try_from(user % 3).unwrap()];
            let minutes = start * 4..start * 4 + length;
            let reservation = number % 20;
            match action % 6 {
                0 => drop(log.apply(user, ReservationCommand::Release { reservation })),
                1 => drop(log.bid(user, number % 8, length)),
                2 => report_all(&mut log, step * 10 * MINUTE_MS),
                _ => drop(reserve(&mut log, user, minutes, (number < 99).then_some(number))),
            }
            assert!(calendar(&log).is_sorted_by(|a, b| a.1.end <= b.1.start), "seed {seed}");
        }

        // The first round ends the contests, and the second the reservations that they yield.
        for _ in 0..2 {
            report_all(&mut log, 99 * HOUR_MS);
        }
        assert_eq!((calendar(&log), log.balance(&Account::Escrow)), (vec![], 0), "seed {seed}");
    }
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

/// Returns a state in which `BEN` has won an hour from `ADA` for 200 credits, and its number.
fn sold_hour() -> (Log, u64) {
    let mut log = Log::funded();
    for (node, amount) in [(ADA, 100), (CAL, 150), (BEN, 200)] {
        reserve(&mut log, node, 120..180, Some(amount)).unwrap();
    }
    assert_eq!(log.finish_phase(1), AuctionPhase::Sold);
    (log, 2)
}

/// Asks for a span of one computer, and returns the numbers of the auctions for it.
fn reserve(
    log: &mut Log,
    user: NodeId,
    minutes: Range<u64>,
    bid: Option<u64>,
) -> Result<Vec<u64>, MarketError> {
    let request = ReservationRequest {
        target: ReservationTarget::Computer(CAL),
        start: Some(Wall(minutes.start * MINUTE_MS)),
        length: Duration::from_mins(minutes.end - minutes.start),
        lot: "time".to_owned(),
        bid: bid.map(credits),
    };
    let response = log.apply(user, ReservationCommand::Reserve(request))?;
    let MarketResponse::Reserved { auctions, .. } = response else {
        panic!("{response:?}")
    };
    Ok(auctions)
}

/// Returns the holder and the minutes of each reservation that is not settled.
fn calendar(log: &Log) -> Vec<(NodeId, Range<u64>)> {
    let row = |ReservationView { holder, terms, .. }| {
        (holder, terms.start.0 / MINUTE_MS..terms.end.0 / MINUTE_MS)
    };
    let views = log.state.reservations().views(Wall(0));
    views
        .into_iter()
        .filter(|view| view.phase.is_current())
        .map(row)
        .collect()
}

fn report_all(log: &mut Log, at: u64) {
    for (_, view) in log.state.reservations().schedule() {
        report(log, view.reservation, at, true);
    }
}

fn report(log: &mut Log, reservation: u64, at: u64, is_available: bool) {
    log.wall = at - (log.number + 1);
    log.apply(CAL, ReservationCommand::Report { reservation, is_available })
        .unwrap();
}

/// Makes the reports that are due up to the time `until`.
fn report_until(log: &mut Log, reservation: u64, until: u64, is_available: bool) {
    let next = |log: &Log| log.state.reservations().schedule().pop();
    while let Some((at, _)) = next(log).filter(|(at, _)| at.0 <= until) {
        report(log, reservation, at.0, is_available);
    }
}

/// Returns the phase and the refund of the only reservation.
fn ending(log: &Log) -> (ReservationPhase, Option<u64>) {
    let view = log.state.reservations().views(Wall(END)).pop().unwrap();
    (view.phase, view.refund.map(Credits::get))
}
