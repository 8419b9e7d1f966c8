//! Accounts and auctions, by single commands and by seeds against a model.
#![expect(clippy::arithmetic_side_effects, reason = "a test that overflows fails")]

mod auctions;
mod ledger;
mod parties;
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
    Economics, EconomicsCommand, EconomicsError, Party, ProposalOrigin,
    auction::{
        self, AuctionOffer, AuctionOutcome, AuctionPhase, AuctionQualification, AuctionTerms,
        OfferTaken,
    },
    ledger as books,
};

const ADA: NodeId = NodeId([1; 32]);
const BEN: NodeId = NodeId([2; 32]);
const CAL: NodeId = NodeId([3; 32]);
const SECOND: u64 = 1_000_000_000;

/// Regression: every node scanned all open auctions and holds after each change.
#[test]
fn search_for_ended_deadlines_stops_at_the_first_later_one() {
    let mut read = 0;
    let schedule = (1..=10_000).map(|at| (at, at + 7)).inspect(|_| read += 1);

    let found = super::due::ended(schedule, 3);

    assert_eq!((found, read), ((vec![8, 9, 10], Some(4)), 4));
}

/// State after some commands. The ledger is audited after each.
#[derive(Default)]
struct Log {
    value: Economics,
    number: u64,
    clock: u64,
    events: Vec<EventKind>,
}

impl Log {
    /// Each owner has a thousand credits.
    fn funded() -> Self {
        let mut log = Self::default();
        for node in [ADA, BEN, CAL] {
            log.issue(Account::Owner(node), 1_000);
        }
        log
    }

    fn apply_command(&mut self, by: NodeId) -> ProposalOrigin {
        self.number += 1;
        ProposalOrigin { number: self.number, by, at: Wall(self.number), clock: self.clock }
    }

    fn apply(
        &mut self,
        by: NodeId,
        command: impl Into<EconomicsCommand>,
    ) -> super::EconomicsResult {
        let origin = self.apply_command(by);
        let before = self.value.clone();
        let done = self.value.apply(&origin, command.into(), &mut self.events);
        assert!(done.is_ok() || self.value == before, "a refused act changes nothing");
        assert_eq!(self.value.ledger().audit().faults, [], "after {done:?}");
        self.check_schedule();
        done
    }

    /// Checks that the deadline indexes equal a full scan of auctions and holds.
    fn check_schedule(&self) {
        let auctions = self.value.auctions();
        let ledger = self.value.ledger();
        let end = |(_, hold): (u64, &books::CreditHold)| {
            if let books::CreditHoldEnd::At { clock, .. } = hold.end { Some(clock) } else { None }
        };
        let ends = ledger.holds().filter_map(end);
        let times: Vec<u64> = auctions.open().map(|(_, it)| it.due()).chain(ends).collect();
        let due = self.value.due(self.clock);
        assert_eq!(due.acts.len(), times.iter().filter(|at| **at <= self.clock).count());
        assert_eq!(due.next, times.iter().copied().filter(|at| *at > self.clock).min());
        let asks =
            auctions.open().filter(|(_, it)| it.solicits || it.phase == AuctionPhase::Revealing);
        let asks: Vec<_> = asks.map(|(number, it)| (number, it.phase)).collect();
        assert!(auctions.soliciting().iter().copied().eq(asks));
    }

    fn books(
        &mut self,
        by: NodeId,
        command: books::LedgerCommand,
    ) -> Result<books::LedgerResponse, books::LedgerError> {
        match self.apply(by, command) {
            Ok(super::EconomicsResponse::Ledger(done)) => Ok(done),
            Err(EconomicsError::Ledger(refused)) => Err(refused),
            other => panic!("{other:?}"),
        }
    }

    fn auction(
        &mut self,
        by: NodeId,
        command: auction::AuctionCommand,
    ) -> Result<auction::AuctionResponse, auction::AuctionError> {
        match self.apply(by, command) {
            Ok(super::EconomicsResponse::Auction(done)) => Ok(done),
            Err(EconomicsError::Auction(refused)) => Err(refused),
            other => panic!("{other:?}"),
        }
    }

    fn issue(&mut self, to: Account, amount: u64) {
        self.books(ADA, books::LedgerCommand::Issue { to, amount: credits(amount) }).unwrap();
    }

    fn open(&mut self, kind: &str, options: &[(&str, u64)]) -> u64 {
        self.create(ADA, terms(kind, options)).unwrap()
    }

    fn create(&mut self, by: NodeId, terms: AuctionTerms) -> Result<u64, auction::AuctionError> {
        let command = auction::AuctionCommand::Create { seller: Party::Owner, terms };
        let auction::AuctionResponse::Opened { auction } = self.auction(by, command)? else {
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
        let auction::AuctionResponse::Offered(mut results) = self.auction(by, command)? else {
            panic!("an offer is answered as one");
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
        let auction::AuctionResponse::Proceeded { phase } = self.auction(CAL, command)? else {
            panic!("it goes on");
        };
        Ok(phase)
    }

    /// Advances the clock to the end of the auction's phase.
    fn pass(&mut self, auction: u64) -> AuctionPhase {
        let it = self.value.auctions().get(auction).unwrap();
        let due = it.due();
        let phase = it.phase;
        self.clock = self.clock.max(due);
        self.proceed(auction, phase).unwrap()
    }

    fn outcome(&self, auction: u64) -> AuctionOutcome {
        self.value.auctions().get(auction).unwrap().outcome.clone().unwrap()
    }

    /// Returns the winner, the bid, and the price.
    fn sale(&self, auction: u64) -> Option<(Account, u64, u64)> {
        let sale = self.outcome(auction).sale?;
        Some((sale.winner, sale.bid.get(), sale.price.get()))
    }

    fn balance(&self, account: &Account) -> i64 {
        self.value.ledger().balance(account)
    }

    fn owner(&self, node: NodeId) -> i64 {
        self.balance(&Account::Owner(node))
    }
}

fn terms(kind: &str, options: &[(&str, u64)]) -> AuctionTerms {
    AuctionTerms {
        kind: kind.to_owned(),
        lot: "an hour of a GPU".to_owned(),
        duration: Duration::from_secs(10),
        options: options.iter().map(|(name, some)| ((*name).to_owned(), *some)).collect(),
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
