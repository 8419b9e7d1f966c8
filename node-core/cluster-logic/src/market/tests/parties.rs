//! Authorization to act for an account.

use super::{
    ADA, Account, AuctionOffer, AuctionPhase, BEN, CAL, Log, MarketCommand, Name, Party, agent,
    credits, terms,
};
use crate::market::{
    auction::{self, AuctionError},
    ledger::{LedgerCommand, LedgerError, LedgerResponse},
};

#[test]
fn earlier_instance_and_another_node_cannot_spend_credits_of_an_agent() {
    let mut log = Log::funded();
    log.issue(Account::Agent(Name::new("crow").unwrap()), 100);

    log.pay(ADA, agent("crow", 5)).unwrap();
    let earlier_epoch = log.pay(ADA, agent("crow", 4));
    let other_node = log.pay(BEN, agent("crow", 5));
    log.pay(BEN, agent("crow", 6)).unwrap();
    let after_migration = log.pay(ADA, agent("crow", 5));

    let crow = || Name::new("crow").unwrap();
    assert_eq!(earlier_epoch, Err(LedgerError::StaleInstance { agent: crow() }));
    assert_eq!(other_node, Err(LedgerError::WrongNode { agent: crow(), node: ADA }));
    assert_eq!(after_migration, Err(LedgerError::StaleInstance { agent: crow() }));
}

#[test]
fn bid_as_another_agent_is_refused() {
    let mut log = Log::funded();
    log.issue(Account::Agent(Name::new("crow").unwrap()), 100);
    let id = log.open("english", &[]);
    log.offer_as(BEN, agent("crow", 5), id, AuctionOffer::Bid(credits(1)))
        .unwrap();

    let result = log.offer_as(ADA, agent("crow", 5), id, AuctionOffer::Bid(credits(2)));

    let error = LedgerError::WrongNode { agent: Name::new("crow").unwrap(), node: BEN };
    assert_eq!(result, Err(AuctionError::Ledger(error)));
}

#[test]
fn seller_cannot_bid_and_only_the_seller_closes_or_cancels() {
    let mut log = Log::funded();
    let id = log.open("english", &[]);

    let own_bid = log.bid(ADA, id, 5);
    let close = log
        .apply_auction(BEN, auction::AuctionCommand::Close { auction: id, seller: Party::Owner });

    assert_eq!(
        own_bid,
        Err(AuctionError::OwnAuction { auction: id, account: Account::Owner(ADA) })
    );
    let not_seller = AuctionError::NotSeller { auction: id, account: Account::Owner(BEN) };
    assert_eq!(close, Err(not_seller.clone()));
    assert_eq!(log.cancel(BEN, id), Err(not_seller));
}

#[test]
fn only_invited_bidders_may_bid() {
    let mut log = Log::funded();
    let mut restricted_terms = terms("english", &[]);
    restricted_terms.qualification.bidders = vec![Account::Agent(Name::new("crow").unwrap())];
    let id = log.create(ADA, restricted_terms).unwrap();

    let result = log.bid(BEN, id, 5);

    assert_eq!(
        result,
        Err(AuctionError::NotQualified { auction: id, account: Account::Owner(BEN) })
    );
}

#[test]
fn cancelling_refunds_everything_once() {
    let mut log = Log::funded();
    let id = log.open("english", &[]);
    log.bid(BEN, id, 500).unwrap();

    log.cancel(ADA, id).unwrap();

    assert_eq!((log.owner_balance(ADA), log.owner_balance(BEN)), (1_000, 1_000));
    let error = AuctionError::WrongPhase { auction: id, phase: AuctionPhase::Cancelled };
    assert_eq!(log.cancel(ADA, id), Err(error.clone()));
    assert_eq!(log.proceed(id, AuctionPhase::Open), Err(error));
}

#[test]
fn agent_that_is_removed_leaves_everything_to_its_owner() {
    let mut log = Log::funded();
    let account = Account::Agent(Name::new("one").unwrap());
    let owner = Account::Owner(BEN);
    log.issue(account.clone(), 500);
    let bid_auction = log.open("english", &[]);
    log.offer_as(CAL, agent("one", 5), bid_auction, AuctionOffer::Bid(credits(50)))
        .unwrap();
    let terms = terms("english", &[]);
    let command = auction::AuctionCommand::Create { seller: agent("one", 5), terms };
    let Ok(auction::AuctionResponse::Opened { auction: own_auction }) =
        log.apply_auction(CAL, command)
    else {
        panic!("it sells");
    };
    log.bid(ADA, own_auction, 30).unwrap();

    let name = Name::new("one").unwrap();
    log.apply(ADA, MarketCommand::Close { agent: name, owner: BEN })
        .unwrap();

    assert_eq!((log.balance(&account), log.balance(&owner)), (0, 1_450));
    let result = log.pay(ADA, agent("one", 6));
    assert!(matches!(result, Err(LedgerError::Insufficient { .. })), "{result:?}");
    log.finish_phase(bid_auction);
    log.finish_phase(own_auction);
    assert_eq!((log.balance(&account), log.balance(&owner)), (0, 1_480));
}

impl Log {
    fn pay(&mut self, by: covey_types::NodeId, from: Party) -> Result<LedgerResponse, LedgerError> {
        let to = Account::Fees;
        self.apply_ledger(by, LedgerCommand::Transfer { from, to, amount: credits(1) })
    }

    pub(super) fn cancel(
        &mut self,
        by: covey_types::NodeId,
        auction: u64,
    ) -> Result<auction::AuctionResponse, AuctionError> {
        let seller = Party::Owner;
        let reason = "changed my mind".to_owned();
        self.apply_auction(by, auction::AuctionCommand::Cancel { auction, seller, reason })
    }
}
