//! Bidders and sellers: random requests, or one auction.

use std::time::Duration;

use covey_cluster_logic::market::{
    Party,
    auction::{self, AuctionOffer, AuctionQualification, AuctionTerms, commitment},
    ledger,
};
use covey_types::{Credits, account::Account};

use super::world::{FAULTS_END, KINDS, MarketWorld, NODES, SECOND, Turn, credits};

impl MarketWorld {
    pub(super) fn trade(&mut self) {
        if let Some(kind) = self.single_auction_kind {
            return self.step_single_auction(kind);
        }
        if self.now > FAULTS_END || !self.has_mixed_traffic {
            return;
        }
        let delay = self.rng.micros(10_000, 150_000) * 1_000;
        self.schedule(delay, Turn::Trade);
        let node = self.rng.index(NODES);
        let amount = credits(1 + self.rng.below(900));
        let to = Account::Owner(self.nodes[self.rng.index(NODES)].id);
        match self.rng.below(10) {
            0 => {
                let kind = KINDS[self.rng.index(KINDS.len())];
                let terms = self.terms(kind);
                self.submit(
                    node,
                    auction::AuctionCommand::Create { seller: Party::Owner, terms }.into(),
                );
            }
            1 => self.submit(
                node,
                ledger::LedgerCommand::Transfer { from: Party::Owner, to, amount }.into(),
            ),
            2 => {
                let span = Duration::from_millis(self.rng.below(5_000));
                self.submit(
                    node,
                    ledger::LedgerCommand::Hold { from: Party::Owner, to, amount, span }.into(),
                );
            }
            3 => {
                let holds = self.committed.market_state().ledger().holds().map(|(hold, _)| hold);
                let holds: Vec<u64> = holds.collect();
                let Some(hold) = self.rng.pick(&holds).copied() else {
                    return;
                };
                let command = if self.rng.chance(500) {
                    ledger::LedgerCommand::Release { hold, by: Party::Owner }
                } else {
                    ledger::LedgerCommand::Capture { hold, by: Party::Owner, amount: Some(amount) }
                };
                self.submit(node, command.into());
            }
            4 if self.rng.chance(200) => {
                let open_auctions = self
                    .committed
                    .market_state()
                    .auctions()
                    .open()
                    .map(|(number, _)| number);
                let open_auctions: Vec<u64> = open_auctions.collect();
                let Some(auction) = self.rng.pick(&open_auctions).copied() else {
                    return;
                };
                let seller = Party::Owner;
                let reason = String::new();
                self.submit(
                    node,
                    auction::AuctionCommand::Cancel { auction, seller, reason }.into(),
                );
            }
            _ => {
                let open_auctions = self
                    .committed
                    .market_state()
                    .auctions()
                    .open()
                    .map(|(number, _)| number);
                let open_auctions: Vec<u64> = open_auctions.collect();
                let Some(auction) = self.rng.pick(&open_auctions).copied() else {
                    return;
                };
                self.bid(node, auction, amount);
            }
        }
    }

    /// Takes a step of the single auction: the first node opens the auction, and the others bid
    /// once it is open.
    fn step_single_auction(&mut self, kind: &'static str) {
        let open_auction = self
            .committed
            .market_state()
            .auctions()
            .open()
            .next()
            .map(|(number, _)| number);
        if let Some(auction) = open_auction {
            self.single_auction_kind = None;
            for bidder in 1..NODES {
                for _ in 0..2 {
                    let amount = credits(1 + self.rng.below(900));
                    self.bid(bidder, auction, amount);
                }
            }
            return;
        }
        // Only the initial issues of credits were requested so far.
        if self.requests.len() == NODES {
            let terms = self.terms(kind);
            self.submit(0, auction::AuctionCommand::Create { seller: Party::Owner, terms }.into());
        }
        self.schedule(SECOND / 20, Turn::Trade);
    }

    fn bid(&mut self, bidder: usize, auction: u64, amount: Credits) {
        let Some(state) = self.committed.market_state().auctions().get(auction) else {
            return;
        };
        let offer = match state.rules.mechanism().kind().name {
            "english" => AuctionOffer::Bid(amount),
            "dutch" => AuctionOffer::Accept(amount),
            _ => {
                let nonce = self.rng.bytes();
                let account = Account::Owner(self.nodes[bidder].id);
                self.sealed.entry((auction, bidder)).or_insert((amount, nonce));
                let (amount, nonce) = self.sealed[&(auction, bidder)];
                AuctionOffer::Commit(commitment(auction, &account, amount, &nonce))
            }
        };
        let delay = self.rng.micros(0, 1_500_000) * 1_000;
        let offers = vec![(Party::Owner, offer)];
        self.submit_after(delay, bidder, auction::AuctionCommand::Offer { auction, offers }.into());
    }

    fn terms(&mut self, kind: &str) -> AuctionTerms {
        let options: &[(&str, u64)] = match kind {
            "english" => &[("increment", 5), ("extension", 300), ("buy_now", 850)],
            "dutch" => &[("start", 900), ("step", 50), ("interval", 100), ("floor", 50)],
            _ => &[("reveal", 2_000), ("reserve", 20)],
        };
        AuctionTerms {
            kind: kind.to_owned(),
            lot: "an hour".to_owned(),
            duration: Duration::from_millis(1_000 + self.rng.below(2_000)),
            options: options
                .iter()
                .map(|(name, value)| ((*name).to_owned(), *value))
                .collect(),
            qualification: AuctionQualification::default(),
            solicits: false,
        }
    }
}
