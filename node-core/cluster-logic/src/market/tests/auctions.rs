//! English and Dutch auctions, and rules common to all kinds.

use covey_types::wire;

use super::{
    ADA, Account, AuctionOffer, AuctionPhase, BEN, CAL, Duration, EventKind, Log, SECOND, credits,
    terms,
};
use crate::market::{
    Auctions,
    auction::{self, AuctionBidsView, AuctionError, KINDS, OfferTaken},
    ledger,
};

#[test]
fn highest_bid_wins_and_outbid_credits_are_released_at_once() {
    let mut log = Log::funded();
    let id = log.open("english", &[("reserve", 50), ("increment", 10)]);

    assert_eq!(log.bid(BEN, id, 49), Err(AuctionError::TooLow { min: credits(50) }));
    log.bid(BEN, id, 50).unwrap();
    assert_eq!(log.owner_balance(BEN), 950);
    assert_eq!(log.bid(CAL, id, 59), Err(AuctionError::TooLow { min: credits(60) }));
    assert!(matches!(log.bid(BEN, id, 70), Err(AuctionError::AlreadyLeading { .. })));
    log.bid(CAL, id, 60).unwrap();
    assert_eq!((log.owner_balance(BEN), log.owner_balance(CAL)), (1_000, 940));

    assert_eq!(log.finish_phase(id), AuctionPhase::Sold);
    assert_eq!(log.sale(id), Some((Account::Owner(CAL), 60, 60)));
    assert_eq!((log.owner_balance(ADA), log.owner_balance(CAL)), (1_060, 940));
}

/// A node deletes its sealed bids once their auction has closed. The node may store a bid before it
/// has applied the creation of the auction, so an unknown auction must not count as closed.
#[test]
fn auction_that_is_not_created_yet_has_not_closed() {
    let mut log = Log::funded();
    let id = log.open("english", &[]);

    let before = [id, id + 1].map(|auction| log.state.auctions().has_closed(auction));
    log.finish_phase(id);

    assert_eq!(before, [false, false]);
    assert!(log.state.auctions().has_closed(id));
}

#[test]
fn auction_is_settled_once_after_its_deadline() {
    let mut log = Log::funded();
    let id = log.open("english", &[]);
    log.bid(BEN, id, 5).unwrap();

    let early = log.proceed(id, AuctionPhase::Open);
    log.finish_phase(id);
    let repeated = log.proceed(id, AuctionPhase::Open);

    assert_eq!(early, Err(AuctionError::TooEarly { auction: id, retry_ms: 10_000 }));
    assert_eq!(repeated, Err(AuctionError::WrongPhase { auction: id, phase: AuctionPhase::Sold }));
    assert_eq!(log.owner_balance(ADA), 1_005);
    let is_closed_event = |kind: &&EventKind| matches!(kind, EventKind::AuctionClosed { .. });
    assert_eq!(log.events.iter().filter(is_closed_event).count(), 1);
}

#[test]
fn bid_that_cannot_be_paid_is_refused() {
    let mut log = Log::funded();
    let id = log.open("english", &[]);

    let result = log.bid(BEN, id, 1_001);

    let is_insufficient = |error: &_| matches!(error, ledger::LedgerError::Insufficient { .. });
    assert!(matches!(result, Err(AuctionError::Ledger(error)) if is_insufficient(&error)));
}

#[test]
fn late_bid_extends_the_deadline() {
    let mut log = Log::funded();
    let id = log.open("english", &[("extension", 3_000)]);

    log.clock = 8 * SECOND;
    let response = log.bid(BEN, id, 5).unwrap();
    log.clock = 10 * SECOND;
    let early = log.proceed(id, AuctionPhase::Open);
    log.clock = 11 * SECOND;
    let late = log.bid(CAL, id, 9);

    assert_eq!(response, OfferTaken::Leads { closes: 11 * SECOND });
    assert!(matches!(early, Err(AuctionError::TooEarly { retry_ms: 1_000, .. })));
    assert_eq!(late, Err(AuctionError::PhaseEnded { auction: id }));
}

#[test]
fn buy_now_ends_the_auction_at_that_price() {
    let mut log = Log::funded();
    let id = log.open("english", &[("buy_now", 100)]);
    log.bid(CAL, id, 20).unwrap();

    let response = log.bid(BEN, id, 400).unwrap();

    assert_eq!(response, OfferTaken::Won { price: credits(100) });
    assert_eq!(
        (log.owner_balance(ADA), log.owner_balance(BEN), log.owner_balance(CAL)),
        (1_100, 900, 1_000)
    );
}

#[test]
fn dutch_price_falls_with_time_and_the_first_bid_wins() {
    let mut log = Log::funded();
    let id = log.open("dutch", &[("start", 100), ("floor", 30), ("step", 20), ("interval", 1_000)]);
    let accept = |max| AuctionOffer::Accept(credits(max));

    log.clock = 2 * SECOND - 1;
    let low_offer = log.offer(BEN, id, accept(60));
    log.clock = 2 * SECOND;
    let winning_offer = log.offer(CAL, id, accept(75));
    let late_offer = log.offer(BEN, id, accept(100));

    assert_eq!(low_offer, Err(AuctionError::PriceAbove { price: credits(80) }));
    assert_eq!(winning_offer, Ok(OfferTaken::Won { price: credits(60) }));
    assert_eq!(
        late_offer,
        Err(AuctionError::WrongPhase { auction: id, phase: AuctionPhase::Sold })
    );
    assert_eq!((log.owner_balance(ADA), log.owner_balance(CAL)), (1_060, 940));
}

#[test]
fn dutch_price_stops_at_the_floor_and_may_stay_unsold() {
    let mut log = Log::funded();
    let id = log.open("dutch", &[("start", 100), ("floor", 30), ("step", 20)]);

    let view = log.state.auctions().get(id).unwrap().view(id, 9 * SECOND, true);
    let Some(AuctionBidsView::Descending { price, next_step_ms, .. }) = view.bidding else {
        panic!("{view:?}")
    };
    assert_eq!((price, next_step_ms), (credits(30), None));
    assert_eq!(log.finish_phase(id), AuctionPhase::Unsold);
    assert_eq!(log.sale(id), None);
}

#[test]
fn invalid_terms_are_refused() {
    let mut log = Log::funded();
    let mut create = |kind, options: &[_], duration| {
        let duration = Duration::from_millis(duration);
        log.create(ADA, auction::AuctionTerms { duration, ..terms(kind, options) })
            .unwrap_err()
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
    let buy_now_below_reserve = [("reserve", 10), ("buy_now", 9)];
    assert!(matches!(
        create("english", &buy_now_below_reserve, 1_000),
        AuctionError::OptionOutOfRange { .. }
    ));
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
        let required_options = kind.options.iter().filter(|option| option.default.is_none());
        let required_options: Vec<(&str, u64)> =
            required_options.map(|option| (option.name, 1)).collect();
        for offer in &offers {
            let mut log = Log::funded();
            let id = log.open(kind.name, &required_options);
            let result = log.offer(BEN, id, offer.clone());
            let refused = matches!(result, Err(AuctionError::WrongOffer { .. }));
            assert_eq!(!refused, kind.offers.contains(&offer.as_str()), "{}: {offer:?}", kind.name);
        }
    }
}

#[test]
fn oldest_finished_auctions_are_evicted() {
    let mut log = Log::funded();
    for _ in 0..=Auctions::MAX_CLOSED {
        let id = log.open("english", &[]);
        log.apply_auction(
            ADA,
            auction::AuctionCommand::Close { auction: id, seller: super::Party::Owner },
        )
        .unwrap();
    }

    assert_eq!(
        log.proceed(1, AuctionPhase::Open),
        Err(AuctionError::UnknownAuction { auction: 1 })
    );
    assert_eq!(log.state.auctions().closed().count(), Auctions::MAX_CLOSED);
}

#[test]
fn state_round_trips() {
    let mut log = Log::funded();
    for (kind, options) in [("english", vec![]), ("dutch", vec![("start", 9), ("step", 1)])] {
        log.open(kind, &options);
    }
    log.bid(BEN, 1, 5).unwrap();

    let bytes = wire::to_bytes(&log.state).unwrap();

    assert_eq!(wire::from_bytes::<super::MarketState>(&bytes).unwrap(), log.state);
}
