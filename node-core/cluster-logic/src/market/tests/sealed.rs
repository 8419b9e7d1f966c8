//! Sealed bids: commit, reveal, forfeit; first price and second price.

use super::{
    ADA, Account, AuctionOffer, AuctionPhase, BEN, CAL, Credits, Log, NodeId, Party, credits,
};
use crate::market::{
    auction::{AuctionBidsView, AuctionError, BidState, OfferTaken, commitment},
    ledger::LedgerCommand,
};

#[test]
fn winner_pays_its_bid_under_first_price_and_the_next_under_vickrey() {
    for (kind, price) in [("first_price", 300), ("vickrey", 200)] {
        let mut log = Log::funded();
        let id = log.open(kind, &[]);
        log.commit(BEN, id, 300).unwrap();
        log.commit(CAL, id, 200).unwrap();
        assert_eq!(log.finish_phase(id), AuctionPhase::Revealing);
        log.reveal(CAL, id, 200).unwrap();
        log.reveal(BEN, id, 300).unwrap();

        assert_eq!(
            log.proceed(id, AuctionPhase::Revealing),
            Ok(AuctionPhase::Sold),
            "the auction ends early: all bids are revealed"
        );
        assert_eq!(log.sale(id), Some((Account::Owner(BEN), 300, price)), "{kind}");
        let paid = i64::try_from(price).unwrap();
        assert_eq!((log.owner_balance(ADA), log.owner_balance(BEN)), (1_000 + paid, 1_000 - paid));
        assert_eq!(log.owner_balance(CAL), 1_000);
    }
}

#[test]
fn sole_bidder_pays_the_reserve_under_vickrey() {
    let mut log = Log::funded();
    let id = log.open("vickrey", &[("reserve", 70)]);
    log.commit(BEN, id, 300).unwrap();
    log.finish_phase(id);
    log.reveal(BEN, id, 300).unwrap();

    log.finish_phase(id);

    assert_eq!(log.sale(id), Some((Account::Owner(BEN), 300, 70)));
}

#[test]
fn first_commitment_wins_a_tie_in_any_reveal_order() {
    for order in [[BEN, CAL], [CAL, BEN]] {
        let mut log = Log::funded();
        let id = log.open("first_price", &[]);
        log.commit(CAL, id, 200).unwrap();
        log.commit(BEN, id, 200).unwrap();
        log.finish_phase(id);
        for node in order {
            log.reveal(node, id, 200).unwrap();
        }
        log.finish_phase(id);

        assert_eq!(log.sale(id), Some((Account::Owner(CAL), 200, 200)));
    }
}

#[test]
fn unrevealed_bid_forfeits_a_tenth_of_the_highest() {
    let mut log = Log::funded();
    let id = log.open("first_price", &[]);
    log.commit(BEN, id, 300).unwrap();
    log.commit(CAL, id, 200).unwrap();
    assert_eq!(log.owner_balance(BEN), 900, "the deposit depends on the balance, not on the bid");
    log.finish_phase(id);
    log.reveal(CAL, id, 200).unwrap();

    log.finish_phase(id);
    let late = log.reveal(BEN, id, 300);

    assert_eq!(log.sale(id), Some((Account::Owner(CAL), 200, 200)));
    assert_eq!((log.owner_balance(BEN), log.balance(&Account::Fees)), (980, 20));
    assert_eq!(late, Err(AuctionError::RevealEnded { auction: id }));
}

#[test]
fn each_kind_of_invalid_reveal_has_its_own_error() {
    let mut log = Log::funded();
    let id = log.open("vickrey", &[("reveal", 1_000)]);
    log.commit(BEN, id, 300).unwrap();
    let second_commit = log.commit(BEN, id, 301);
    let early_reveal = log.reveal(BEN, id, 300);
    log.finish_phase(id);
    let late_commit = log.commit(CAL, id, 300);
    let wrong_amount = log.reveal(BEN, id, 301);
    let without_commit = log.reveal(CAL, id, 300);
    log.clock += 1_000_000_000;
    let late_reveal = log.reveal(BEN, id, 300);

    let account = Account::Owner(BEN);
    assert_eq!(second_commit, Err(AuctionError::AlreadyCommitted { account: account.clone() }));
    assert_eq!(early_reveal, Err(AuctionError::RevealNotStarted { auction: id }));
    assert_eq!(late_commit, Err(AuctionError::PhaseEnded { auction: id }));
    assert_eq!(wrong_amount, Err(AuctionError::RevealMismatch { account }));
    assert_eq!(without_commit, Err(AuctionError::NotCommitted { account: Account::Owner(CAL) }));
    assert_eq!(late_reveal, Err(AuctionError::RevealEnded { auction: id }));
}

#[test]
fn repeated_or_uncovered_reveal_is_refused() {
    let mut log = Log::funded();
    let id = log.open("first_price", &[]);
    log.commit(BEN, id, 2_000).unwrap();
    log.commit(CAL, id, 200).unwrap();
    log.finish_phase(id);
    log.reveal(CAL, id, 200).unwrap();

    let uncovered_reveal = log.reveal(BEN, id, 2_000);
    let second_reveal = log.reveal(CAL, id, 200);

    assert!(matches!(uncovered_reveal, Err(AuctionError::Ledger(_))), "{uncovered_reveal:?}");
    assert_eq!(second_reveal, Err(AuctionError::AlreadyRevealed { account: Account::Owner(CAL) }));
}

#[test]
fn bid_below_the_reserve_is_ignored_at_no_cost() {
    let mut log = Log::funded();
    let id = log.open("first_price", &[("reserve", 100)]);
    log.commit(BEN, id, 99).unwrap();
    log.finish_phase(id);

    assert_eq!(log.reveal(BEN, id, 99), Ok(OfferTaken::Revealed));
    assert_eq!(log.finish_phase(id), AuctionPhase::Unsold);
    assert_eq!(log.owner_balance(BEN), 1_000);
}

#[test]
fn commitment_is_hiding_and_binding() {
    let hash = |auction, node, amount, nonce| {
        commitment(auction, &Account::Owner(node), credits(amount), &[nonce; 32])
    };
    let mut hashes =
        vec![hash(1, BEN, 5, 7), hash(2, BEN, 5, 7), hash(1, CAL, 5, 7), hash(1, BEN, 6, 7)];
    hashes.push(hash(1, BEN, 5, 8));

    hashes.sort_unstable();
    hashes.dedup();

    assert_eq!(hashes.len(), 5);
    let golden = commitment(7, &Account::Agent("crow".parse().unwrap()), credits(42), &[1; 32]);
    assert_eq!(covey_types::ids::hex(&golden), GOLDEN, "as in docs/reference/auctions.md");
}

/// `printf 'covey sealed bid 1\n7\nagent/crow\n42\n%s\n' $(printf '01%.0s' $(seq 32)) | sha256sum`
const GOLDEN: &str = "8ec2753d85c846b66ca81761fafe660cbad51f4ab661de244fb61b643b3ba5ab";

#[test]
fn no_amount_is_shown_or_held_before_all_bids_are_open() {
    let mut log = Log::funded();
    let id = log.open("vickrey", &[]);
    log.commit(BEN, id, 300).unwrap();
    log.commit(CAL, id, 200).unwrap();
    log.finish_phase(id);
    let before = log.state.ledger().clone();

    log.reveal(CAL, id, 200).unwrap();

    assert_eq!(log.displayed_bids(id), [(None, BidState::Sealed), (None, BidState::Revealed)]);
    assert_eq!(*log.state.ledger(), before, "holds and balances do not reveal the bid either");
    log.reveal(BEN, id, 300).unwrap();
    log.finish_phase(id);
    let ben = Some(credits(300));
    let cal = Some(credits(200));
    assert_eq!(log.displayed_bids(id), [(ben, BidState::Won), (cal, BidState::Outbid)]);
}

#[test]
fn bid_whose_credits_were_spent_after_the_reveal_does_not_set_the_price() {
    let mut log = Log::funded();
    let id = log.open("vickrey", &[]);
    log.commit(BEN, id, 950).unwrap();
    log.commit(CAL, id, 200).unwrap();
    log.finish_phase(id);
    log.reveal(BEN, id, 950).unwrap();
    log.reveal(CAL, id, 200).unwrap();
    let from = Party::Owner;
    let to = Account::Owner(ADA);
    log.apply_ledger(BEN, LedgerCommand::Transfer { from, to, amount: credits(900) })
        .unwrap();

    log.finish_phase(id);

    assert_eq!(log.sale(id), Some((Account::Owner(CAL), 200, 0)));
    assert_eq!((log.owner_balance(BEN), log.balance(&Account::Fees)), (80, 20));
}

#[test]
fn bid_beyond_what_the_deposit_covers_is_refused() {
    let mut log = Log::funded();
    let id = log.open("vickrey", &[]);
    log.commit(BEN, id, 1_001).unwrap();
    log.issue(Account::Owner(BEN), 5_000);
    log.finish_phase(id);

    let result = log.reveal(BEN, id, 1_001);

    let deposit = credits(100);
    let amount = credits(1_001);
    assert_eq!(result, Err(AuctionError::DepositTooLow { deposit, amount }));
}

#[test]
fn cancelling_before_the_reveal_refunds_deposits() {
    let mut log = Log::funded();
    let open_auction = log.open("vickrey", &[]);
    let revealing_auction = log.open("vickrey", &[]);
    log.commit(BEN, open_auction, 300).unwrap();
    log.commit(BEN, revealing_auction, 300).unwrap();
    log.cancel(ADA, open_auction).unwrap();
    log.finish_phase(revealing_auction);

    assert_eq!(log.owner_balance(BEN), 910);
    assert_eq!(
        log.cancel(ADA, revealing_auction),
        Err(AuctionError::Revealing { auction: revealing_auction })
    );
}

impl Log {
    fn displayed_bids(&self, auction: u64) -> Vec<(Option<Credits>, BidState)> {
        let view = self
            .state
            .auctions()
            .get(auction)
            .unwrap()
            .view(auction, self.clock, true);
        let Some(AuctionBidsView::Sealed { rows, .. }) = view.bidding else {
            panic!("{view:?}")
        };
        rows.iter().map(|row| (row.amount, row.state)).collect()
    }

    pub(super) fn commit(
        &mut self,
        by: NodeId,
        auction: u64,
        amount: u64,
    ) -> Result<OfferTaken, AuctionError> {
        let hash = commitment(auction, &Account::Owner(by), credits(amount), &NONCE);
        self.offer(by, auction, AuctionOffer::Commit(hash))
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
