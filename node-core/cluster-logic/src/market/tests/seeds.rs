//! Random commands by seeds, checked against the invariants.

use std::collections::BTreeMap;

use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng as _, SeedableRng as _},
};

use super::{
    ADA, Account, AuctionOffer, AuctionPhase, BEN, CAL, Credits, Duration, Log, Name, NodeId,
    Party, agent, terms,
};
use crate::market::{
    auction::{self, commitment},
    ledger::LedgerCommand,
};

const SEEDS: u64 = 300;
const COMMANDS_PER_SEED: u64 = 400;
const NODES: [NodeId; 3] = [ADA, BEN, CAL];

/// The invariants $1 to $3 hold after every entry; [`Log::apply`] checks the first two. No credits
/// are created, every hold eventually ends, and a second price never exceeds the bid.
#[test]
fn credits_are_conserved_and_every_hold_ends_for_every_seed() {
    let mut sold = 0;
    let mut refused = 0;
    for seed in 0..SEEDS {
        let mut run = RandomRun::new(seed);

        for _ in 0..COMMANDS_PER_SEED {
            run.step();
        }
        run.finish();

        let ledger = run.log.state.ledger();
        assert_eq!(ledger.holds().count(), 0, "seed {seed}: every hold ends");
        assert_eq!(ledger.balance(&Account::Escrow), 0, "seed {seed}");
        assert_eq!(ledger.audit().faults, [], "seed {seed}");
        (sold, refused) = (sold + run.sold, refused + run.refused);
    }
    assert!(
        sold > SEEDS && refused > SEEDS,
        "the run is not trivial: {sold} sold, {refused} refused"
    );
}

/// The order in which sealed bids are revealed gives no bidder an advantage.
#[test]
fn outcome_of_sealed_bids_is_independent_of_the_reveal_order() {
    for seed in 0..SEEDS {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let kind = if seed % 2 == 0 { "vickrey" } else { "first_price" };
        let amounts: Vec<u64> = (0..6).map(|_| 1 + u64::from(rng.next_u32()) % 20).collect();
        let mut outcomes = Vec::new();
        for turn in 0..3 {
            let mut order: Vec<usize> = (0..amounts.len()).collect();
            order.rotate_left(turn * 2);
            if turn == 2 {
                order.reverse();
            }
            outcomes.push(sealed_outcome(kind, &amounts, &order));
        }

        outcomes.dedup();

        assert_eq!(outcomes.len(), 1, "seed {seed}");
        let highest = amounts.iter().max().unwrap();
        let winner_index = amounts.iter().position(|amount| amount == highest).unwrap();
        let (winner, bid, price) = outcomes[0].clone().unwrap();
        let mut sorted = amounts.clone();
        sorted.sort_unstable();
        let second_highest = sorted[sorted.len() - 2];
        assert_eq!(winner, Account::Agent(name(winner_index)), "seed {seed}");
        let expected_price = if kind == "vickrey" { second_highest } else { *highest };
        assert_eq!((bid, price), (*highest, expected_price), "seed {seed}: {amounts:?}");
    }
}

fn sealed_outcome(kind: &str, amounts: &[u64], order: &[usize]) -> Option<(Account, u64, u64)> {
    let mut log = Log::funded();
    let id = log.open(kind, &[]);
    let nonce = |index: usize| [u8::try_from(index).unwrap(); 32];
    for (index, amount) in amounts.iter().enumerate() {
        let account = Account::Agent(name(index));
        log.issue(account.clone(), 100);
        let hash = commitment(id, &account, super::credits(*amount), &nonce(index));
        log.offer_as(BEN, party(index), id, AuctionOffer::Commit(hash))
            .unwrap();
    }
    log.finish_phase(id);
    for index in order {
        let amount = super::credits(amounts[*index]);
        let offer = AuctionOffer::Reveal { amount, nonce: nonce(*index) };
        log.offer_as(BEN, party(*index), id, offer).unwrap();
    }
    log.finish_phase(id);
    log.sale(id)
}

fn name(index: usize) -> Name {
    Name::new(&format!("bidder-{index}")).unwrap()
}

fn party(index: usize) -> Party {
    agent(&format!("bidder-{index}"), 1)
}

/// Nodes that send random commands.
struct RandomRun {
    log: Log,
    rng: ChaCha8Rng,
    /// Committed bids that await their reveal, by auction and bidder.
    sealed: BTreeMap<(u64, NodeId), (Credits, [u8; 32])>,
    sold: u64,
    refused: u64,
    seed: u64,
}

impl RandomRun {
    fn new(seed: u64) -> Self {
        let rng = ChaCha8Rng::seed_from_u64(seed);
        Self { log: Log::funded(), rng, sealed: BTreeMap::new(), sold: 0, refused: 0, seed }
    }

    /// Returns a random number below `end`.
    fn random_below(&mut self, end: u64) -> u64 {
        self.rng.next_u64() % end
    }

    fn random_amount(&mut self) -> Credits {
        let max = if self.random_below(10) == 0 {
            Credits::MAX.get()
        } else {
            400
        };
        Credits::new(self.random_below(max + 1)).unwrap()
    }

    fn random_node(&mut self) -> NodeId {
        NODES[usize::try_from(self.random_below(3)).unwrap()]
    }

    fn random_account(&mut self) -> Account {
        match self.random_below(8) {
            0 => Account::Fees,
            1 => Account::Escrow,
            2 => Account::Issue,
            3 => Account::Agent(name(0)),
            _ => Account::Owner(self.random_node()),
        }
    }

    fn random_auction(&mut self) -> u64 {
        let newest = self
            .log
            .state
            .auctions()
            .open()
            .next_back()
            .map_or(1, |(number, _)| number);
        newest.saturating_sub(self.random_below(6))
    }

    fn step(&mut self) {
        self.log.clock += self.random_below(700_000_000);
        let by = self.random_node();
        let amount = self.random_amount();
        let succeeded = match self.random_below(12) {
            0 => self.create(by),
            1 => {
                let from = self.party();
                let to = self.random_account();
                self.log
                    .apply(by, LedgerCommand::Transfer { from, to, amount })
                    .is_ok()
            }
            2 => {
                let from = Party::Owner;
                let to = self.random_account();
                let span = Duration::from_millis(self.random_below(5_000));
                self.log
                    .apply(by, LedgerCommand::Hold { from, to, amount, span })
                    .is_ok()
            }
            3 => self.settle_hold(by, amount),
            4 if self.random_below(20) == 0 => {
                let to = self.random_account();
                self.log.apply(by, LedgerCommand::Issue { to, amount }).is_ok()
            }
            5 => {
                let auction = self.random_auction();
                self.log.cancel(by, auction).is_ok()
            }
            6 | 7 => self.proceed(),
            _ => self.offer(by, amount),
        };
        self.refused += u64::from(!succeeded);
    }

    fn party(&mut self) -> Party {
        if self.random_below(3) == 0 {
            agent("bidder-0", 1 + self.random_below(3))
        } else {
            Party::Owner
        }
    }

    fn create(&mut self, by: NodeId) -> bool {
        let terms = match self.random_below(4) {
            0 => terms("english", &[("extension", 2_000), ("buy_now", 300)]),
            1 => terms("dutch", &[("start", 200), ("step", 10), ("floor", 20)]),
            2 => terms("first_price", &[("reveal", 3_000), ("reserve", 40)]),
            _ => terms("vickrey", &[("reveal", 3_000)]),
        };
        self.log.create(by, terms).is_ok()
    }

    fn settle_hold(&mut self, by: NodeId, amount: Credits) -> bool {
        let holds: Vec<u64> = self.log.state.ledger().holds().map(|(hold, _)| hold).collect();
        let Some(index) = usize::try_from(self.random_below(holds.len() as u64 + 1)).ok() else {
            return false;
        };
        let hold = holds.get(index).copied().unwrap_or(999_999);
        let by_party = Party::Owner;
        let command = match self.random_below(3) {
            0 => LedgerCommand::Expire { hold },
            1 => LedgerCommand::Release { hold, by: by_party },
            _ => LedgerCommand::Capture { hold, by: by_party, amount: Some(amount) },
        };
        self.log.apply(by, command).is_ok()
    }

    fn proceed(&mut self) -> bool {
        let auction = self.random_auction();
        let phase = if self.random_below(2) == 0 {
            AuctionPhase::Open
        } else {
            AuctionPhase::Revealing
        };
        let result = self.log.proceed(auction, phase);
        if result == Ok(AuctionPhase::Sold) {
            self.sold += 1;
            let (_, bid, price) = self.log.sale(auction).unwrap();
            assert!(price <= bid, "seed {}: {price} for {bid}", self.seed);
        }
        result.is_ok()
    }

    fn offer(&mut self, by: NodeId, amount: Credits) -> bool {
        let auction = self.random_auction();
        let offer = match self.random_below(5) {
            0 => AuctionOffer::Bid(amount),
            1 => AuctionOffer::Accept(amount),
            2 => {
                let nonce = [u8::try_from(self.random_below(256)).unwrap(); 32];
                let sealed = commitment(auction, &Account::Owner(by), amount, &nonce);
                let result = self.log.offer(by, auction, AuctionOffer::Commit(sealed));
                if result.is_ok() {
                    self.sealed.insert((auction, by), (amount, nonce));
                }
                return result.is_ok();
            }
            _ => {
                let committed_bid = self.sealed.get(&(auction, by)).copied();
                let (amount, nonce) = committed_bid.unwrap_or((amount, [0; 32]));
                AuctionOffer::Reveal { amount, nonce }
            }
        };
        let party = if matches!(offer, AuctionOffer::Bid(_)) {
            self.party()
        } else {
            Party::Owner
        };
        let result = self.log.offer_as(by, party, auction, offer);
        self.sold += u64::from(matches!(result, Ok(auction::OfferTaken::Won { .. })));
        result.is_ok()
    }

    /// Advances the clock until no deadline is left.
    fn finish(&mut self) {
        self.log.clock += 1_000_000_000_000;
        for _ in 0..2 {
            let open: Vec<(u64, AuctionPhase)> = self
                .log
                .state
                .auctions()
                .open()
                .map(|(number, auction)| (number, auction.phase))
                .collect();
            for (number, phase) in open {
                self.log.proceed(number, phase).unwrap();
            }
            self.log.clock += 1_000_000_000_000;
        }
        let holds: Vec<u64> = self.log.state.ledger().holds().map(|(hold, _)| hold).collect();
        for hold in holds {
            self.log.apply_ledger(ADA, LedgerCommand::Expire { hold }).unwrap();
        }
    }
}
