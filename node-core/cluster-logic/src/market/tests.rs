//! Tests of accounts and auctions: single commands, and random runs against a model.
#![expect(clippy::arithmetic_side_effects, reason = "a test that overflows fails")]

mod allowances;
mod auctions;
mod ledger;
mod parties;
mod reservations;
mod sealed;
mod seeds;

use std::time::Duration;

use covey_types::{
    account::Account,
    credits::Credits,
    event::EventKind,
    ids::{Epoch, Name, NodeId},
    time::Wall,
};

use super::{
    MarketCommand, MarketError, MarketState, Party, ProposalOrigin,
    auction::{
        self, AuctionOffer, AuctionOutcome, AuctionPhase, AuctionQualification, AuctionTerms,
        OfferTaken,
    },
    ledger::{CreditHold, CreditHoldEnd, LedgerCommand, LedgerError, LedgerResponse},
};

const ADA: NodeId = NodeId([1; 32]);
const BEN: NodeId = NodeId([2; 32]);
const CAL: NodeId = NodeId([3; 32]);
const SECOND: u64 = 1_000_000_000;

/// Regression: every node scanned all open auctions and holds after each change.
#[test]
fn search_for_ended_deadlines_stops_at_the_first_later_one() {
    let mut entries_read = 0;
    let schedule = (1..=10_000).map(|at| (at, at + 7)).inspect(|_| entries_read += 1);

    let result = super::due::expired_numbers(schedule, 3);

    assert_eq!((result, entries_read), ((vec![8, 9, 10], Some(4)), 4));
}

/// State under test. The ledger is audited after each command.
#[derive(Default)]
struct Log {
    state: MarketState,
    number: u64,
    clock: u64,
    /// Milliseconds that the wall clock is ahead of the number of entries.
    wall: u64,
    events: Vec<EventKind>,
}

impl Log {
    /// Creates a state in which each of the three owners has a thousand credits.
    fn funded() -> Self {
        let mut log = Self::default();
        for node in [ADA, BEN, CAL] {
            log.issue(Account::Owner(node), 1_000);
        }
        log
    }

    fn next_origin(&mut self, by: NodeId) -> ProposalOrigin {
        self.number += 1;
        ProposalOrigin {
            number: self.number,
            by,
            at: Wall(self.wall + self.number),
            clock: self.clock,
        }
    }

    fn apply(&mut self, by: NodeId, command: impl Into<MarketCommand>) -> super::MarketResult {
        let origin = self.next_origin(by);
        let before = self.state.clone();
        let result = self.state.apply(&origin, command.into(), &mut self.events);
        assert!(result.is_ok() || self.state == before, "a rejected command changes nothing");
        assert_eq!(self.state.ledger().audit().faults, [], "after {result:?}");
        self.check_schedule();
        result
    }

    /// Checks that the deadline indexes equal a full scan of auctions and holds.
    fn check_schedule(&self) {
        let auctions = self.state.auctions();
        let ledger = self.state.ledger();
        let deadline_of = |(_, hold): (u64, &CreditHold)| {
            if let CreditHoldEnd::At { clock, .. } = hold.end {
                Some(clock)
            } else {
                None
            }
        };
        let hold_deadlines = ledger.holds().filter_map(deadline_of);
        let payments = self.state.allowances().schedule().map(|(at, _)| at);
        let deadlines: Vec<u64> = auctions
            .open()
            .map(|(_, auction)| auction.due())
            .chain(hold_deadlines)
            .chain(payments)
            .collect();
        let due = self.state.due(self.clock);
        assert_eq!(due.proposals.len(), deadlines.iter().filter(|at| **at <= self.clock).count());
        assert_eq!(due.next, deadlines.iter().copied().filter(|at| *at > self.clock).min());
        let soliciting = auctions
            .open()
            .filter(|(_, auction)| auction.solicits || auction.phase == AuctionPhase::Revealing);
        let soliciting: Vec<_> =
            soliciting.map(|(number, auction)| (number, auction.phase)).collect();
        assert!(auctions.soliciting().iter().copied().eq(soliciting));
    }

    fn apply_ledger(
        &mut self,
        by: NodeId,
        command: LedgerCommand,
    ) -> Result<LedgerResponse, LedgerError> {
        match self.apply(by, command) {
            Ok(super::MarketResponse::Ledger(response)) => Ok(response),
            Err(MarketError::Ledger(error)) => Err(error),
            other => panic!("{other:?}"),
        }
    }

    fn apply_auction(
        &mut self,
        by: NodeId,
        command: auction::AuctionCommand,
    ) -> Result<auction::AuctionResponse, auction::AuctionError> {
        match self.apply(by, command) {
            Ok(super::MarketResponse::Auction(response)) => Ok(response),
            Err(MarketError::Auction(error)) => Err(error),
            other => panic!("{other:?}"),
        }
    }

    fn issue(&mut self, to: Account, amount: u64) {
        self.apply_ledger(ADA, LedgerCommand::Issue { to, amount: credits(amount) })
            .unwrap();
    }

    fn open(&mut self, kind: &str, options: &[(&str, u64)]) -> u64 {
        self.create(ADA, terms(kind, options)).unwrap()
    }

    fn create(&mut self, by: NodeId, terms: AuctionTerms) -> Result<u64, auction::AuctionError> {
        let command = auction::AuctionCommand::Create { seller: Party::Owner, terms };
        let auction::AuctionResponse::Opened { auction } = self.apply_auction(by, command)? else {
            panic!("it opens");
        };
        Ok(auction)
    }

    fn offer(
        &mut self,
        by: NodeId,
        auction: u64,
        offer: AuctionOffer,
    ) -> Result<OfferTaken, auction::AuctionError> {
        self.offer_as(by, Party::Owner, auction, offer)
    }

    fn offer_as(
        &mut self,
        by: NodeId,
        party: Party,
        auction: u64,
        offer: AuctionOffer,
    ) -> Result<OfferTaken, auction::AuctionError> {
        let command = auction::AuctionCommand::Offer { auction, offers: vec![(party, offer)] };
        let auction::AuctionResponse::Offered(mut results) = self.apply_auction(by, command)?
        else {
            panic!("expected an `Offered` response");
        };
        results.pop().unwrap()
    }

    fn bid(
        &mut self,
        by: NodeId,
        auction: u64,
        amount: u64,
    ) -> Result<OfferTaken, auction::AuctionError> {
        self.offer(by, auction, AuctionOffer::Bid(credits(amount)))
    }

    fn proceed(
        &mut self,
        auction: u64,
        phase: AuctionPhase,
    ) -> Result<AuctionPhase, auction::AuctionError> {
        let command = auction::AuctionCommand::Proceed { auction, phase };
        let auction::AuctionResponse::Proceeded { phase } = self.apply_auction(CAL, command)?
        else {
            panic!("expected a `Proceeded` response");
        };
        Ok(phase)
    }

    /// Advances the clock to the end of the auction's phase, ends the phase, and returns the next
    /// one.
    fn finish_phase(&mut self, auction: u64) -> AuctionPhase {
        let state = self.state.auctions().get(auction).unwrap();
        let due = state.due();
        let phase = state.phase;
        self.clock = self.clock.max(due);
        self.proceed(auction, phase).unwrap()
    }

    fn outcome(&self, auction: u64) -> AuctionOutcome {
        self.state.auctions().get(auction).unwrap().outcome.clone().unwrap()
    }

    /// Returns the winner, the bid, and the price.
    fn sale(&self, auction: u64) -> Option<(Account, u64, u64)> {
        let sale = self.outcome(auction).sale?;
        Some((sale.winner, sale.bid.get(), sale.price.get()))
    }

    fn balance(&self, account: &Account) -> i64 {
        self.state.ledger().balance(account)
    }

    fn owner_balance(&self, node: NodeId) -> i64 {
        self.balance(&Account::Owner(node))
    }
}

fn terms(kind: &str, options: &[(&str, u64)]) -> AuctionTerms {
    AuctionTerms {
        kind: kind.to_owned(),
        lot: "an hour of a GPU".to_owned(),
        duration: Duration::from_secs(10),
        options: options
            .iter()
            .map(|(name, value)| ((*name).to_owned(), *value))
            .collect(),
        qualification: AuctionQualification::default(),
        solicits: false,
    }
}

fn credits(amount: u64) -> Credits {
    Credits::new(amount).unwrap()
}

fn agent(name: &str, epoch: u64) -> Party {
    Party::Agent { name: Name::new(name).unwrap(), epoch: Epoch(epoch) }
}
