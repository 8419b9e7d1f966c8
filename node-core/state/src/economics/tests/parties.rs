//! Authorization to act for an account.

use super::{
    ADA, Account, AuctionOffer, AuctionPhase, BEN, CAL, EconomicsCommand, Log, Name, Party, agent,
    credits, terms,
};
use crate::economics::{
    auction::{self, AuctionError},
    ledger as books, ledger,
};

#[test]
fn earlier_instance_and_another_node_cannot_spend_credits_of_an_agent() {
    let mut log = Log::funded();
    log.issue(Account::Agent(Name::new("crow").unwrap()), 100);

    log.pay(ADA, agent("crow", 5)).unwrap();
    let earlier = log.pay(ADA, agent("crow", 4));
    let elsewhere = log.pay(BEN, agent("crow", 5));
    log.pay(BEN, agent("crow", 6)).unwrap();
    let moved = log.pay(ADA, agent("crow", 5));

    let crow = || Name::new("crow").unwrap();
    assert_eq!(earlier, Err(ledger::LedgerError::StaleInstance { agent: crow() }));
    assert_eq!(elsewhere, Err(ledger::LedgerError::WrongNode { agent: crow(), node: ADA }));
    assert_eq!(moved, Err(ledger::LedgerError::StaleInstance { agent: crow() }));
}

#[test]
fn bid_as_another_agent_is_refused() {
    let mut log = Log::funded();
    log.issue(Account::Agent(Name::new("crow").unwrap()), 100);
    let it = log.open("english", &[]);
    log.offer_as(BEN, agent("crow", 5), it, AuctionOffer::Bid(credits(1))).unwrap();

    let stolen = log.offer_as(ADA, agent("crow", 5), it, AuctionOffer::Bid(credits(2)));

    let refused = ledger::LedgerError::WrongNode { agent: Name::new("crow").unwrap(), node: BEN };
    assert_eq!(stolen, Err(AuctionError::Ledger(refused)));
}

#[test]
fn seller_cannot_bid_and_only_the_seller_closes_or_cancels() {
    let mut log = Log::funded();
    let it = log.open("english", &[]);

    let own = log.bid(ADA, it, 5);
    let close =
        log.auction(BEN, auction::AuctionCommand::Close { auction: it, seller: Party::Owner });

    assert_eq!(own, Err(AuctionError::OwnAuction { auction: it, account: Account::Owner(ADA) }));
    let stranger = AuctionError::NotSeller { auction: it, account: Account::Owner(BEN) };
    assert_eq!(close, Err(stranger.clone()));
    assert_eq!(log.cancel(BEN, it), Err(stranger));
}

#[test]
fn only_invited_bidders_may_bid() {
    let mut log = Log::funded();
    let mut of = terms("english", &[]);
    of.qualification.bidders = vec![Account::Agent(Name::new("crow").unwrap())];
    let it = log.create(ADA, of).unwrap();

    let refused = log.bid(BEN, it, 5);

    assert_eq!(
        refused,
        Err(AuctionError::NotQualified { auction: it, account: Account::Owner(BEN) })
    );
}

#[test]
fn cancelling_refunds_everything_once() {
    let mut log = Log::funded();
    let it = log.open("english", &[]);
    log.bid(BEN, it, 500).unwrap();

    log.cancel(ADA, it).unwrap();

    assert_eq!((log.owner(ADA), log.owner(BEN)), (1_000, 1_000));
    let over = AuctionError::WrongPhase { auction: it, phase: AuctionPhase::Cancelled };
    assert_eq!(log.cancel(ADA, it), Err(over.clone()));
    assert_eq!(log.proceed(it, AuctionPhase::Open), Err(over));
}

#[test]
fn agent_that_is_removed_leaves_everything_to_its_owner() {
    let mut log = Log::funded();
    let one = Account::Agent(Name::new("one").unwrap());
    let owner = Account::Owner(BEN);
    log.issue(one.clone(), 500);
    let bought = log.open("english", &[]);
    log.offer_as(CAL, agent("one", 5), bought, AuctionOffer::Bid(credits(50))).unwrap();
    let terms = terms("english", &[]);
    let command = auction::AuctionCommand::Create { seller: agent("one", 5), terms };
    let Ok(auction::AuctionResponse::Opened { auction: sold }) = log.auction(CAL, command) else {
        panic!("it sells");
    };
    log.bid(ADA, sold, 30).unwrap();

    let name = Name::new("one").unwrap();
    log.apply(ADA, EconomicsCommand::Close { agent: name, owner: BEN }).unwrap();

    assert_eq!((log.balance(&one), log.balance(&owner)), (0, 1_450));
    let next = log.pay(ADA, agent("one", 6));
    assert!(matches!(next, Err(ledger::LedgerError::Insufficient { .. })), "{next:?}");
    log.pass(bought);
    log.pass(sold);
    assert_eq!((log.balance(&one), log.balance(&owner)), (0, 1_480));
}

impl Log {
    fn pay(
        &mut self,
        by: covey_types::NodeId,
        from: Party,
    ) -> Result<books::LedgerResponse, ledger::LedgerError> {
        let to = Account::Fees;
        self.books(by, books::LedgerCommand::Transfer { from, to, amount: credits(1) })
    }

    pub(super) fn cancel(
        &mut self,
        by: covey_types::NodeId,
        auction: u64,
    ) -> Result<auction::AuctionResponse, AuctionError> {
        let seller = Party::Owner;
        let reason = "changed my mind".to_owned();
        self.auction(by, auction::AuctionCommand::Cancel { auction, seller, reason })
    }
}
