//! Sealed bids: commit, reveal, forfeit; first price and second price.

use super::{
    ADA, Account, AuctionOffer, AuctionPhase, BEN, CAL, Credits, Log, NodeId, Party, credits,
};
use crate::economics::{
    auction::{AuctionBidsView, AuctionError, BidState, OfferTaken, commitment},
    ledger as books,
};

#[test]
fn winner_pays_its_bid_under_first_price_and_the_next_under_vickrey() {
    for (kind, price) in [("first_price", 300), ("vickrey", 200)] {
        let mut log = Log::funded();
        let it = log.open(kind, &[]);
        log.commit(BEN, it, 300).unwrap();
        log.commit(CAL, it, 200).unwrap();
        assert_eq!(log.pass(it), AuctionPhase::Revealing);
        log.reveal(CAL, it, 200).unwrap();
        log.reveal(BEN, it, 300).unwrap();

        assert_eq!(
            log.proceed(it, AuctionPhase::Revealing),
            Ok(AuctionPhase::Sold),
            "at once: all are open"
        );
        assert_eq!(log.sale(it), Some((Account::Owner(BEN), 300, price)), "{kind}");
        let paid = i64::try_from(price).unwrap();
        assert_eq!((log.owner(ADA), log.owner(BEN)), (1_000 + paid, 1_000 - paid));
        assert_eq!(log.owner(CAL), 1_000);
    }
}

#[test]
fn only_bidder_pays_the_reserve_under_vickrey() {
    let mut log = Log::funded();
    let it = log.open("vickrey", &[("reserve", 70)]);
    log.commit(BEN, it, 300).unwrap();
    log.pass(it);
    log.reveal(BEN, it, 300).unwrap();

    log.pass(it);

    assert_eq!(log.sale(it), Some((Account::Owner(BEN), 300, 70)));
}

#[test]
fn first_commitment_wins_a_tie_in_any_reveal_order() {
    for order in [[BEN, CAL], [CAL, BEN]] {
        let mut log = Log::funded();
        let it = log.open("first_price", &[]);
        log.commit(CAL, it, 200).unwrap();
        log.commit(BEN, it, 200).unwrap();
        log.pass(it);
        for node in order {
            log.reveal(node, it, 200).unwrap();
        }
        log.pass(it);

        assert_eq!(log.sale(it), Some((Account::Owner(CAL), 200, 200)));
    }
}

#[test]
fn unrevealed_bid_forfeits_a_tenth_of_the_highest() {
    let mut log = Log::funded();
    let it = log.open("first_price", &[]);
    log.commit(BEN, it, 300).unwrap();
    log.commit(CAL, it, 200).unwrap();
    assert_eq!(log.owner(BEN), 900, "the deposit follows from what it has, not from what it bids");
    log.pass(it);
    log.reveal(CAL, it, 200).unwrap();

    log.pass(it);
    let late = log.reveal(BEN, it, 300);

    assert_eq!(log.sale(it), Some((Account::Owner(CAL), 200, 200)));
    assert_eq!((log.owner(BEN), log.balance(&Account::Fees)), (980, 20));
    assert_eq!(late, Err(AuctionError::RevealEnded { auction: it }));
}

#[test]
fn each_kind_of_invalid_reveal_has_its_own_error() {
    let mut log = Log::funded();
    let it = log.open("vickrey", &[("reveal", 1_000)]);
    log.commit(BEN, it, 300).unwrap();
    let again = log.commit(BEN, it, 301);
    let early = log.reveal(BEN, it, 300);
    log.pass(it);
    let late_commit = log.commit(CAL, it, 300);
    let fake = log.reveal(BEN, it, 301);
    let stranger = log.reveal(CAL, it, 300);
    log.clock += 1_000_000_000;
    let late = log.reveal(BEN, it, 300);

    let account = Account::Owner(BEN);
    assert_eq!(again, Err(AuctionError::AlreadyCommitted { account: account.clone() }));
    assert_eq!(early, Err(AuctionError::RevealNotStarted { auction: it }));
    assert_eq!(late_commit, Err(AuctionError::PhaseEnded { auction: it }));
    assert_eq!(fake, Err(AuctionError::RevealMismatch { account }));
    assert_eq!(stranger, Err(AuctionError::NotCommitted { account: Account::Owner(CAL) }));
    assert_eq!(late, Err(AuctionError::RevealEnded { auction: it }));
}

#[test]
fn repeated_or_uncovered_reveal_is_refused() {
    let mut log = Log::funded();
    let it = log.open("first_price", &[]);
    log.commit(BEN, it, 2_000).unwrap();
    log.commit(CAL, it, 200).unwrap();
    log.pass(it);
    log.reveal(CAL, it, 200).unwrap();

    let unpaid = log.reveal(BEN, it, 2_000);
    let twice = log.reveal(CAL, it, 200);

    assert!(matches!(unpaid, Err(AuctionError::Ledger(_))), "{unpaid:?}");
    assert_eq!(twice, Err(AuctionError::AlreadyRevealed { account: Account::Owner(CAL) }));
}

#[test]
fn bid_below_the_reserve_is_ignored_at_no_cost() {
    let mut log = Log::funded();
    let it = log.open("first_price", &[("reserve", 100)]);
    log.commit(BEN, it, 99).unwrap();
    log.pass(it);

    assert_eq!(log.reveal(BEN, it, 99), Ok(OfferTaken::Revealed));
    assert_eq!(log.pass(it), AuctionPhase::Unsold);
    assert_eq!(log.owner(BEN), 1_000);
}

#[test]
fn commitment_is_hiding_and_binding() {
    let of = |auction, node, amount, nonce| {
        commitment(auction, &Account::Owner(node), credits(amount), &[nonce; 32])
    };
    let mut all = vec![of(1, BEN, 5, 7), of(2, BEN, 5, 7), of(1, CAL, 5, 7), of(1, BEN, 6, 7)];
    all.push(of(1, BEN, 5, 8));

    all.sort_unstable();
    all.dedup();

    assert_eq!(all.len(), 5);
    let golden = commitment(7, &Account::Agent("crow".parse().unwrap()), credits(42), &[1; 32]);
    assert_eq!(covey_types::ids::hex(&golden), GOLDEN, "as docs/market.md computes it");
}

/// `printf 'covey sealed bid 1\n7\nagent/crow\n42\n%s\n' $(printf '01%.0s' $(seq 32)) | sha256sum`
const GOLDEN: &str = "8ec2753d85c846b66ca81761fafe660cbad51f4ab661de244fb61b643b3ba5ab";

#[test]
fn no_amount_is_shown_or_held_before_all_bids_are_open() {
    let mut log = Log::funded();
    let it = log.open("vickrey", &[]);
    log.commit(BEN, it, 300).unwrap();
    log.commit(CAL, it, 200).unwrap();
    log.pass(it);
    let before = log.value.ledger().clone();

    log.reveal(CAL, it, 200).unwrap();

    assert_eq!(log.shown(it), [(None, BidState::Sealed), (None, BidState::Revealed)]);
    assert_eq!(*log.value.ledger(), before, "holds and balances do not tell it either");
    log.reveal(BEN, it, 300).unwrap();
    log.pass(it);
    let ben = Some(credits(300));
    let cal = Some(credits(200));
    assert_eq!(log.shown(it), [(ben, BidState::Won), (cal, BidState::Outbid)]);
}

#[test]
fn bid_whose_credits_were_spent_after_it_was_opened_does_not_set_the_price() {
    let mut log = Log::funded();
    let it = log.open("vickrey", &[]);
    log.commit(BEN, it, 950).unwrap();
    log.commit(CAL, it, 200).unwrap();
    log.pass(it);
    log.reveal(BEN, it, 950).unwrap();
    log.reveal(CAL, it, 200).unwrap();
    let from = Party::Owner;
    let to = Account::Owner(ADA);
    log.books(BEN, books::LedgerCommand::Transfer { from, to, amount: credits(900) }).unwrap();

    log.pass(it);

    assert_eq!(log.sale(it), Some((Account::Owner(CAL), 200, 0)));
    assert_eq!((log.owner(BEN), log.balance(&Account::Fees)), (80, 20));
}

#[test]
fn bid_beyond_what_the_deposit_covers_is_refused() {
    let mut log = Log::funded();
    let it = log.open("vickrey", &[]);
    log.commit(BEN, it, 1_001).unwrap();
    log.issue(Account::Owner(BEN), 5_000);
    log.pass(it);

    let refused = log.reveal(BEN, it, 1_001);

    let deposit = credits(100);
    let amount = credits(1_001);
    assert_eq!(refused, Err(AuctionError::DepositTooLow { deposit, amount }));
}

#[test]
fn cancelling_before_the_reveal_refunds_deposits() {
    let mut log = Log::funded();
    let one = log.open("vickrey", &[]);
    let two = log.open("vickrey", &[]);
    log.commit(BEN, one, 300).unwrap();
    log.commit(BEN, two, 300).unwrap();
    log.cancel(ADA, one).unwrap();
    log.pass(two);

    assert_eq!(log.owner(BEN), 910);
    assert_eq!(log.cancel(ADA, two), Err(AuctionError::Revealing { auction: two }));
}

impl Log {
    fn shown(&self, auction: u64) -> Vec<(Option<Credits>, BidState)> {
        let view = self.value.auctions().get(auction).unwrap().view(auction, self.clock, true);
        let Some(AuctionBidsView::Sealed { rows, .. }) = view.bidding else { panic!("{view:?}") };
        rows.iter().map(|row| (row.amount, row.state)).collect()
    }

    pub(super) fn commit(
        &mut self,
        by: NodeId,
        auction: u64,
        amount: u64,
    ) -> Result<OfferTaken, AuctionError> {
        let sealed = commitment(auction, &Account::Owner(by), credits(amount), &NONCE);
        self.offer(by, auction, AuctionOffer::Commit(sealed))
    }

    pub(super) fn reveal(
        &mut self,
        by: NodeId,
        auction: u64,
        amount: u64,
    ) -> Result<OfferTaken, AuctionError> {
        self.offer(by, auction, AuctionOffer::Reveal { amount: credits(amount), nonce: NONCE })
    }
}

const NONCE: [u8; 32] = [9; 32];
