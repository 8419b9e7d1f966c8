//! Bidders and sellers: random requests, or one auction.

use std::time::Duration;

use covey_state::economics::{
    Party,
    auction::{self, AuctionOffer, AuctionQualification, AuctionTerms, commitment},
    ledger,
};
use covey_types::{Credits, account::Account};

use super::world::{KINDS, MarketWorld, NODES, SECOND, STORM_ENDS, Turn, credits};

impl MarketWorld {
    pub(super) fn trade(&mut self) {
        if let Some(kind) = self.kind {
            return self.play_one(kind);
        }
        if self.now > STORM_ENDS || !self.trades {
            return;
        }
        let delay = self.rng.micros(10_000, 150_000) * 1_000;
        self.after(delay, Turn::Trade);
        let by = self.rng.index(NODES);
        let amount = credits(1 + self.rng.below(900));
        let to = Account::Owner(self.nodes[self.rng.index(NODES)].id);
        match self.rng.below(10) {
            0 => {
                let kind = KINDS[self.rng.index(KINDS.len())];
                let terms = self.terms(kind);
                self.want(
                    by,
                    auction::AuctionCommand::Create { seller: Party::Owner, terms }.into(),
                );
            }
            1 => self.want(
                by,
                ledger::LedgerCommand::Transfer { from: Party::Owner, to, amount }.into(),
            ),
            2 => {
                let span = Duration::from_millis(self.rng.below(5_000));
                self.want(
                    by,
                    ledger::LedgerCommand::Hold { from: Party::Owner, to, amount, span }.into(),
                );
            }
            3 => {
                let holds = self.committed.economics().ledger().holds().map(|(hold, _)| hold);
                let holds: Vec<u64> = holds.collect();
                let Some(hold) = self.rng.pick(&holds).copied() else { return };
                let command = if self.rng.chance(500) {
                    ledger::LedgerCommand::Release { hold, by: Party::Owner }
                } else {
                    ledger::LedgerCommand::Capture { hold, by: Party::Owner, amount: Some(amount) }
                };
                self.want(by, command.into());
            }
            4 if self.rng.chance(200) => {
                let open = self.committed.economics().auctions().open().map(|(number, _)| number);
                let open: Vec<u64> = open.collect();
                let Some(auction) = self.rng.pick(&open).copied() else { return };
                let seller = Party::Owner;
                let reason = String::new();
                self.want(by, auction::AuctionCommand::Cancel { auction, seller, reason }.into());
            }
            _ => {
                let open = self.committed.economics().auctions().open().map(|(number, _)| number);
                let open: Vec<u64> = open.collect();
                let Some(auction) = self.rng.pick(&open).copied() else { return };
                self.bid(by, auction, amount);
            }
        }
    }

    /// The first node opens an auction, the others bid.
    fn play_one(&mut self, kind: &'static str) {
        let open = self.committed.economics().auctions().open().next().map(|(number, _)| number);
        if let Some(auction) = open {
            self.kind = None;
            for by in 1..NODES {
                for _ in 0..2 {
                    let amount = credits(1 + self.rng.below(900));
                    self.bid(by, auction, amount);
                }
            }
            return;
        }
        if self.wanted.len() == NODES {
            let terms = self.terms(kind);
            self.want(0, auction::AuctionCommand::Create { seller: Party::Owner, terms }.into());
        }
        self.after(SECOND / 20, Turn::Trade);
    }

    fn bid(&mut self, by: usize, auction: u64, amount: Credits) {
        let Some(it) = self.committed.economics().auctions().get(auction) else { return };
        let offer = match it.rules.mechanism().kind().name {
            "english" => AuctionOffer::Bid(amount),
            "dutch" => AuctionOffer::Accept(amount),
            _ => {
                let nonce = self.rng.bytes();
                let account = Account::Owner(self.nodes[by].id);
                self.sealed.entry((auction, by)).or_insert((amount, nonce));
                let (amount, nonce) = self.sealed[&(auction, by)];
                AuctionOffer::Commit(commitment(auction, &account, amount, &nonce))
            }
        };
        let delay = self.rng.micros(0, 1_500_000) * 1_000;
        let offers = vec![(Party::Owner, offer)];
        self.want_after(delay, by, auction::AuctionCommand::Offer { auction, offers }.into());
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
            options: options.iter().map(|(name, some)| ((*name).to_owned(), *some)).collect(),
            qualification: AuctionQualification::default(),
            solicits: false,
        }
    }
}
