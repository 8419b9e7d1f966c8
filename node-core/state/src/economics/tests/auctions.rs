//! English and Dutch auctions, and rules common to all kinds.

use covey_types::wire;

use super::{
    ADA, Account, AuctionOffer, AuctionPhase, BEN, CAL, Duration, EventKind, Log, SECOND, credits,
    terms,
};
use crate::economics::{
    Auctions,
    auction::{self, AuctionBidsView, AuctionError, KINDS, OfferTaken},
    ledger,
};

#[test]
fn highest_bid_wins_and_outbid_credits_are_released_at_once() {
    let mut log = Log::funded();
    let it = log.open("english", &[("reserve", 50), ("increment", 10)]);

    assert_eq!(log.bid(BEN, it, 49), Err(AuctionError::TooLow { min: credits(50) }));
    log.bid(BEN, it, 50).unwrap();
    assert_eq!(log.owner(BEN), 950);
    assert_eq!(log.bid(CAL, it, 59), Err(AuctionError::TooLow { min: credits(60) }));
    assert!(matches!(log.bid(BEN, it, 70), Err(AuctionError::AlreadyLeading { .. })));
    log.bid(CAL, it, 60).unwrap();
    assert_eq!((log.owner(BEN), log.owner(CAL)), (1_000, 940));

    assert_eq!(log.pass(it), AuctionPhase::Sold);
    assert_eq!(log.sale(it), Some((Account::Owner(CAL), 60, 60)));
    assert_eq!((log.owner(ADA), log.owner(CAL)), (1_060, 940));
}

/// A node deletes the sealed bids of closed auctions, and may learn of a new auction later than of a
/// bid.
#[test]
fn auction_that_is_not_created_yet_has_not_closed() {
    let mut log = Log::funded();
    let it = log.open("english", &[]);

    let before = [it, it + 1].map(|auction| log.value.auctions().has_closed(auction));
    log.pass(it);

    assert_eq!(before, [false, false]);
    assert!(log.value.auctions().has_closed(it));
}

#[test]
fn auction_is_settled_once_after_its_time() {
    let mut log = Log::funded();
    let it = log.open("english", &[]);
    log.bid(BEN, it, 5).unwrap();

    let early = log.proceed(it, AuctionPhase::Open);
    log.pass(it);
    let again = log.proceed(it, AuctionPhase::Open);

    assert_eq!(early, Err(AuctionError::TooEarly { auction: it, retry_ms: 10_000 }));
    assert_eq!(again, Err(AuctionError::WrongPhase { auction: it, phase: AuctionPhase::Sold }));
    assert_eq!(log.owner(ADA), 1_005);
    let closed = |kind: &&EventKind| matches!(kind, EventKind::AuctionClosed { .. });
    assert_eq!(log.events.iter().filter(closed).count(), 1);
}

#[test]
fn bid_that_cannot_be_paid_is_refused() {
    let mut log = Log::funded();
    let it = log.open("english", &[]);

    let refused = log.bid(BEN, it, 1_001);

    let short = |refused: &_| matches!(refused, ledger::LedgerError::Insufficient { .. });
    assert!(matches!(refused, Err(AuctionError::Ledger(refused)) if short(&refused)));
}

#[test]
fn bid_near_the_end_moves_the_end() {
    let mut log = Log::funded();
    let it = log.open("english", &[("extension", 3_000)]);

    log.clock = 8 * SECOND;
    let taken = log.bid(BEN, it, 5).unwrap();
    log.clock = 10 * SECOND;
    let early = log.proceed(it, AuctionPhase::Open);
    log.clock = 11 * SECOND;
    let late = log.bid(CAL, it, 9);

    assert_eq!(taken, OfferTaken::Leads { closes: 11 * SECOND });
    assert!(matches!(early, Err(AuctionError::TooEarly { retry_ms: 1_000, .. })));
    assert_eq!(late, Err(AuctionError::PhaseEnded { auction: it }));
}

#[test]
fn buy_now_ends_the_auction_at_that_price() {
    let mut log = Log::funded();
    let it = log.open("english", &[("buy_now", 100)]);
    log.bid(CAL, it, 20).unwrap();

    let taken = log.bid(BEN, it, 400).unwrap();

    assert_eq!(taken, OfferTaken::Won { price: credits(100) });
    assert_eq!((log.owner(ADA), log.owner(BEN), log.owner(CAL)), (1_100, 900, 1_000));
}

#[test]
fn dutch_price_falls_with_time_and_the_first_bid_wins() {
    let mut log = Log::funded();
    let it = log.open("dutch", &[("start", 100), ("floor", 30), ("step", 20), ("interval", 1_000)]);
    let accept = |max| AuctionOffer::Accept(credits(max));

    log.clock = 2 * SECOND - 1;
    let above = log.offer(BEN, it, accept(60));
    log.clock = 2 * SECOND;
    let taken = log.offer(CAL, it, accept(75));
    let second = log.offer(BEN, it, accept(100));

    assert_eq!(above, Err(AuctionError::PriceAbove { price: credits(80) }));
    assert_eq!(taken, Ok(OfferTaken::Won { price: credits(60) }));
    assert_eq!(second, Err(AuctionError::WrongPhase { auction: it, phase: AuctionPhase::Sold }));
    assert_eq!((log.owner(ADA), log.owner(CAL)), (1_060, 940));
}

#[test]
fn dutch_price_stops_at_the_floor_and_may_stay_unsold() {
    let mut log = Log::funded();
    let it = log.open("dutch", &[("start", 100), ("floor", 30), ("step", 20)]);

    let view = log.value.auctions().get(it).unwrap().view(it, 9 * SECOND, true);
    let Some(AuctionBidsView::Descending { price, next_step_ms, .. }) = view.bidding else {
        panic!("{view:?}")
    };
    assert_eq!((price, next_step_ms), (credits(30), None));
    assert_eq!(log.pass(it), AuctionPhase::Unsold);
    assert_eq!(log.sale(it), None);
}

#[test]
fn invalid_terms_are_refused() {
    let mut log = Log::funded();
    let mut create = |kind, options: &[_], duration| {
        let duration = Duration::from_millis(duration);
        log.create(ADA, auction::AuctionTerms { duration, ..terms(kind, options) }).unwrap_err()
    };

    assert!(matches!(create("combinatorial", &[], 1_000), AuctionError::UnknownKind { .. }));
    assert!(matches!(
        create("english", &[("floor", 1)], 1_000),
        AuctionError::UnknownOption { .. }
    ));
    assert!(matches!(
        create("english", &[("increment", 0)], 1_000),
        AuctionError::OptionOutOfRange { .. }
    ));
    assert!(matches!(create("english", &[], 1), AuctionError::Duration { .. }));
    assert!(matches!(create("dutch", &[], 1_000), AuctionError::OptionOutOfRange { .. }));
    let short = [("reserve", 10), ("buy_now", 9)];
    assert!(matches!(create("english", &short, 1_000), AuctionError::OptionOutOfRange { .. }));
}

#[test]
fn every_kind_accepts_only_its_declared_offers() {
    let offers = [
        AuctionOffer::Bid(credits(9)),
        AuctionOffer::Accept(credits(9)),
        AuctionOffer::Commit([0; 32]),
        AuctionOffer::Reveal { amount: credits(9), nonce: [0; 32] },
    ];
    for kind in KINDS {
        let needed = kind.options.iter().filter(|option| option.default.is_none());
        let needed: Vec<(&str, u64)> = needed.map(|option| (option.name, 1)).collect();
        for offer in &offers {
            let mut log = Log::funded();
            let it = log.open(kind.name, &needed);
            let taken = log.offer(BEN, it, offer.clone());
            let refused = matches!(taken, Err(AuctionError::WrongOffer { .. }));
            assert_eq!(!refused, kind.offers.contains(&offer.as_str()), "{}: {offer:?}", kind.name);
        }
    }
}

#[test]
fn oldest_finished_auctions_are_evicted() {
    let mut log = Log::funded();
    for _ in 0..=Auctions::MAX_CLOSED {
        let it = log.open("english", &[]);
        log.auction(
            ADA,
            auction::AuctionCommand::Close { auction: it, seller: super::Party::Owner },
        )
        .unwrap();
    }

    assert_eq!(
        log.proceed(1, AuctionPhase::Open),
        Err(AuctionError::UnknownAuction { auction: 1 })
    );
    assert_eq!(log.value.auctions().closed().count(), Auctions::MAX_CLOSED);
}

#[test]
fn value_round_trips() {
    let mut log = Log::funded();
    for (kind, options) in [("english", vec![]), ("dutch", vec![("start", 9), ("step", 1)])] {
        log.open(kind, &options);
    }
    log.bid(BEN, 1, 5).unwrap();

    let bytes = wire::to_bytes(&log.value).unwrap();

    assert_eq!(wire::from_bytes::<super::Economics>(&bytes).unwrap(), log.value);
}
