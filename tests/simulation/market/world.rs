//! Nodes with one log, and bidders that retry.

use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use covey_core::supervision::placement::steward;
use covey_sim::{invariant::Violation, rng::SimRng};
use covey_state::{
    cluster_state::{ApplyResponse, ApplyResult, ClusterState, ProposalEntry, ProposalId},
    economics::{
        self, EconomicsCommand, Party,
        auction::{self, AuctionOffer, AuctionPhase, OfferTaken},
        ledger,
    },
};
use covey_types::{Credits, NodeId, Wall, account::Account, event::EventKind};

/// Kinds of auction, by name.
pub(super) const KINDS: [&str; 4] = ["english", "dutch", "first_price", "vickrey"];
pub(super) const NODES: usize = 4;
const MILLISECOND: u64 = 1_000_000;
pub(super) const SECOND: u64 = 1_000 * MILLISECOND;
/// End of all faults; open auctions then end by themselves.
pub(super) const STORM_ENDS: u64 = 20 * SECOND;
const END: u64 = 120 * SECOND;
const ISSUED: u64 = 5_000;

/// Fault rates.
#[derive(Clone, Copy, Debug)]
pub(super) struct Storm {
    /// Lost requests and responses, per thousand.
    pub(super) lost: u32,
    /// Mean interval between node failures in milliseconds; zero for none.
    pub(super) every_ms: u64,
    /// Number of log entries after which the steward of the auction dies.
    pub(super) dies: Option<usize>,
    pub(super) planted: Option<Planted>,
}

/// Planted bug that the invariants must detect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Planted {
    /// A retry uses a new proposal id.
    FreshNumbers,
    /// A dead steward has no successor.
    NoSuccessor,
    /// Nodes apply entries with their own clocks.
    OwnClock,
}

impl Storm {
    pub(super) fn everything() -> Self {
        Self { lost: 150, every_ms: 700, dies: None, planted: None }
    }

    pub(super) fn some() -> Self {
        Self { lost: 50, every_ms: 0, dies: None, planted: None }
    }
}

#[derive(Debug)]
pub(super) struct Node {
    pub(super) id: NodeId,
    up: bool,
    reaches: bool,
    /// State machine of this node.
    cluster_state: ClusterState,
    applied: usize,
    /// Clock offset, for the planted bug.
    skew: u64,
    /// Nodes that this node reports as alive.
    reachable: BTreeSet<usize>,
}

/// Request of a bidder or seller, until it is answered.
#[derive(Clone, Debug)]
pub(super) struct Request {
    by: usize,
    command: EconomicsCommand,
    tries: u64,
    answered: Option<ApplyResult>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Turn {
    /// A node checks for due steps.
    Look(usize),
    /// A request is sent or retried.
    Ask(usize),
    /// A request arrives.
    Arrive(usize, u64),
    /// A response arrives.
    Answer(usize),
    /// The proposal of a steward arrives.
    StewardProposal(usize, usize),
    /// A node applies log entries.
    Follow(usize),
    /// Bidders act.
    Trade,
    /// A node fails.
    Fail,
    /// A node recovers.
    RestoreLink(usize),
}

pub(super) struct MarketWorld {
    pub(super) rng: SimRng,
    storm: Storm,
    pub(super) now: u64,
    turns: BinaryHeap<std::cmp::Reverse<(u64, u64, Turn)>>,
    count: u64,
    pub(super) nodes: Vec<Node>,
    pub(super) committed: ClusterState,
    log: Vec<ProposalEntry>,
    /// Request behind each log entry, and `true` if the entry had an effect.
    done: Vec<(Option<usize>, bool)>,
    pub(super) wanted: Vec<Request>,
    steward_proposals: Vec<EconomicsCommand>,
    /// Amount and nonce of each sealed bid.
    pub(super) sealed: BTreeMap<(u64, usize), (Credits, [u8; 32])>,
    pub(super) trades: bool,
    pub(super) kind: Option<&'static str>,
    killed: bool,
}

impl MarketWorld {
    pub(super) fn new(seed: u64, storm: Storm) -> Self {
        let node = |place: usize| Node {
            id: NodeId([u8::try_from(place + 1).unwrap_or(u8::MAX); 32]),
            up: true,
            reaches: true,
            cluster_state: ClusterState::default(),
            applied: 0,
            skew: 0,
            reachable: (0..NODES).collect(),
        };
        let mut new = Self {
            rng: SimRng::new(seed, 21),
            storm,
            now: 0,
            turns: BinaryHeap::new(),
            count: 0,
            nodes: (0..NODES).map(node).collect(),
            committed: ClusterState::default(),
            log: Vec::new(),
            done: Vec::new(),
            wanted: Vec::new(),
            steward_proposals: Vec::new(),
            sealed: BTreeMap::new(),
            trades: false,
            kind: None,
            killed: false,
        };
        if storm.planted == Some(Planted::OwnClock) {
            for (place, node) in (0..).zip(&mut new.nodes) {
                node.skew = place * 300 * MILLISECOND;
            }
        }
        for node in 0..NODES {
            let to = Account::Owner(new.nodes[node].id);
            let amount = credits(ISSUED);
            new.want(node, ledger::LedgerCommand::Issue { to, amount }.into());
            new.after(0, Turn::Look(node));
            new.after(0, Turn::Follow(node));
        }
        if storm.every_ms > 0 {
            new.after(0, Turn::Fail);
        }
        if storm.planted != Some(Planted::NoSuccessor) {
            // After the faults, members see each other again.
            for node in 0..NODES {
                new.after(STORM_ENDS + 5 * SECOND, Turn::RestoreLink(node));
            }
        }
        new
    }

    /// Starts random requests of all nodes.
    pub(super) fn mixed_traffic(&mut self) {
        self.trades = true;
        self.after(SECOND / 2, Turn::Trade);
    }

    /// Starts a single auction, in which all nodes but the seller bid.
    pub(super) fn one_auction(&mut self, kind: &str) {
        self.kind = KINDS.into_iter().find(|known| *known == kind);
        self.after(SECOND / 2, Turn::Trade);
    }

    /// Length of the log.
    pub(super) fn entries(&self) -> usize {
        self.log.len()
    }

    /// Runs to the end, and checks the ledger after every entry.
    pub(super) fn run(&mut self) -> Result<(), Violation> {
        while let Some(std::cmp::Reverse((at, _, turn))) = self.turns.pop() {
            if at > END {
                break;
            }
            self.now = at;
            let before = self.log.len();
            self.take(turn);
            if self.log.len() > before {
                self.check_books()?;
                self.kill_the_steward();
            }
        }
        Ok(())
    }

    /// Checks the end: no open auction or hold, equal state on all nodes, and each acknowledged
    /// request applied once.
    pub(super) fn all_is_over(&mut self) -> Result<(), Violation> {
        for node in 0..NODES {
            self.follow(node, usize::MAX);
        }
        let economics = self.committed.economics();
        let open = economics.auctions().open().count();
        let holds = economics.ledger().holds().count();
        if open + holds > 0 {
            return Err(violation("everything ends", format!("{open} auctions, {holds} holds")));
        }
        for node in &self.nodes {
            if node.cluster_state.economics() != economics {
                return Err(violation("all nodes are alike", format!("{:?}", node.id)));
            }
        }
        self.check_acknowledged()?;
        let events = self.committed.change_log().after(0, NodeId([0; 32]));
        let mut ended = BTreeMap::<u64, u32>::new();
        for event in events {
            if let EventKind::AuctionClosed { auction, .. }
            | EventKind::AuctionCancelled { auction, .. } = event.fact
            {
                *ended.entry(auction).or_default() += 1;
            }
        }
        match ended.iter().find(|(_, times)| **times != 1) {
            Some((auction, times)) => {
                Err(violation("one outcome", format!("auction {auction} ended {times} times")))
            }
            None => Ok(()),
        }
    }

    /// Checks $1 and $2, and that no price exceeds the winning bid.
    fn check_books(&self) -> Result<(), Violation> {
        let economics = self.committed.economics();
        if !economics.ledger().audit().faults.is_empty() {
            return Err(violation("$1, $2", format!("after entry {}", self.log.len())));
        }
        for (number, it) in economics.auctions().closed() {
            let Some(sale) = it.outcome.as_ref().and_then(|outcome| outcome.sale.as_ref()) else {
                continue;
            };
            if sale.price > sale.bid {
                return Err(violation("nobody pays more than was bid", format!("{number}")));
            }
        }
        Ok(())
    }

    /// Checks that each acknowledged request had its effect once.
    fn check_acknowledged(&self) -> Result<(), Violation> {
        let mut times = vec![0_usize; self.wanted.len()];
        for (number, did) in &self.done {
            if let Some(number) = number {
                times[*number] += usize::from(*did);
            }
        }
        for (wanted, done) in self.wanted.iter().zip(times) {
            let Some(answer) = &wanted.answered else { continue };
            let once = usize::from(changed(answer));
            if done < once || done > 1 {
                let what = format!("{:?} was done {done} times: {answer:?}", wanted.command);
                return Err(violation("acknowledged is done once", what));
            }
        }
        Ok(())
    }

    fn take(&mut self, turn: Turn) {
        match turn {
            Turn::Look(node) => self.run_steward(node),
            Turn::Ask(number) => self.ask(number),
            Turn::Arrive(number, tries) => self.arrive(number, tries),
            Turn::Answer(number) => self.answer(number),
            Turn::StewardProposal(node, number) => {
                if self.reaches(node) {
                    let command = self.steward_proposals[number].clone();
                    drop(self.commit(node, None, None, command));
                }
            }
            Turn::Follow(node) => {
                let most = self.rng.index(100);
                self.follow(node, most);
                let delay = self.rng.log_micros(1_000, 300_000) * 1_000;
                self.after(delay, Turn::Follow(node));
            }
            Turn::Trade => self.trade(),
            Turn::Fail => self.fail(),
            Turn::RestoreLink(node) => {
                self.nodes[node].up = true;
                self.nodes[node].reaches = true;
                self.update_views();
            }
        }
    }

    /// Proposes the due steps for which the node considers itself the steward.
    fn run_steward(&mut self, node: usize) {
        let delay = self.rng.micros(5_000, 100_000) * 1_000;
        self.after(delay, Turn::Look(node));
        if !self.nodes[node].up {
            return;
        }
        let clock = self.now;
        let due = self.nodes[node].cluster_state.economics().due(clock);
        for (key, command) in due.acts {
            let seen = self.nodes[node].reachable.iter().map(|place| self.nodes[*place].id);
            if steward(&key, seen) == Some(self.nodes[node].id) && !self.lost() {
                let number = self.steward_proposals.len();
                self.steward_proposals.push(command);
                let delay = self.rng.log_micros(200, 200_000) * 1_000;
                self.after(delay, Turn::StewardProposal(node, number));
            }
        }
    }

    fn ask(&mut self, number: usize) {
        /// Maximum number of attempts.
        const TRIES: u64 = 400;

        let wanted = &mut self.wanted[number];
        if wanted.answered.is_some() || wanted.tries >= TRIES {
            return;
        }
        wanted.tries += 1;
        let tries = wanted.tries;
        let again = self.rng.micros(50_000, 400_000) * 1_000;
        self.after(again, Turn::Ask(number));
        if self.nodes[self.wanted[number].by].up && !self.lost() {
            let delay = self.rng.log_micros(200, 200_000) * 1_000;
            self.after(delay, Turn::Arrive(number, tries));
        }
    }

    fn arrive(&mut self, number: usize, tries: u64) {
        let Request { by, command, .. } = self.wanted[number].clone();
        if !self.reaches(by) {
            return;
        }
        let fresh = self.storm.planted == Some(Planted::FreshNumbers);
        let process = if fresh { tries } else { 0 };
        let id = ProposalId { process, number: number.try_into().unwrap(), oldest: 0 };
        let outcome = self.commit(by, Some(number), Some(id), command);
        if !self.lost() && self.wanted[number].answered.is_none() {
            self.wanted[number].answered = Some(outcome);
            let delay = self.rng.log_micros(200, 200_000) * 1_000;
            self.after(delay, Turn::Answer(number));
        }
    }

    /// Reveals a sealed bid after its commitment was accepted.
    fn answer(&mut self, number: usize) {
        let Request { by, command, answered, .. } = self.wanted[number].clone();
        let EconomicsCommand::Auction(auction::AuctionCommand::Offer { auction, offers }) = command
        else {
            return;
        };
        let Some((_, AuctionOffer::Commit(_))) = offers.first() else { return };
        let committed = answered.as_ref().is_some_and(changed);
        // Some bidders never reveal.
        if committed && !self.rng.chance(150) {
            let (amount, nonce) = self.sealed[&(auction, by)];
            self.offer_when(
                by,
                auction,
                AuctionPhase::Revealing,
                AuctionOffer::Reveal { amount, nonce },
            );
        }
    }

    /// Makes an offer some time after the auction has reached `phase`.
    fn offer_when(&mut self, by: usize, auction: u64, phase: AuctionPhase, offer: AuctionOffer) {
        let economics = self.committed.economics();
        let Some(it) = economics.auctions().get(auction) else { return };
        let due = if it.phase == phase { self.now } else { it.due().max(self.now) };
        let delay = due - self.now + self.rng.micros(1_000, 900_000) * 1_000;
        let offers = vec![(Party::Owner, offer)];
        self.want_after(delay, by, auction::AuctionCommand::Offer { auction, offers }.into());
    }

    fn follow(&mut self, node: usize, most: usize) {
        let follower = &mut self.nodes[node];
        if !follower.up && most < usize::MAX {
            return;
        }
        for entry in self.log.iter().skip(follower.applied).take(most) {
            let mut entry = entry.clone();
            entry.clock += follower.skew;
            drop(follower.cluster_state.apply(entry));
            follower.applied += 1;
        }
    }

    fn commit(
        &mut self,
        node: usize,
        wanted: Option<usize>,
        id: Option<ProposalId>,
        command: EconomicsCommand,
    ) -> ApplyResult {
        let actor = self.nodes[node].id;
        let at = Wall(self.now / MILLISECOND);
        let entry = ProposalEntry { id, clock: self.now, ..ProposalEntry::new(actor, at, command) };
        let outcome = self.committed.apply(entry.clone());
        // A repeated response has no effect.
        let repeated = id.is_some() && self.log.iter().any(|entry| entry.id == id);
        self.log.push(entry);
        self.done.push((wanted, !repeated && changed(&outcome)));
        outcome
    }

    fn fail(&mut self) {
        if self.now > STORM_ENDS {
            return;
        }
        let next = self.rng.micros(1, self.storm.every_ms * 2_000) * 1_000;
        self.after(next, Turn::Fail);
        let node = self.rng.index(NODES);
        if self.rng.chance(500) {
            self.nodes[node].up = false;
        } else {
            self.nodes[node].reaches = false;
        }
        self.update_views();
        if self.storm.planted == Some(Planted::NoSuccessor) {
            // Planted bug: the dead node stays the steward for all others.
            for other in &mut self.nodes {
                other.reachable.insert(node);
            }
            return;
        }
        let delay = self.rng.micros(200_000, 4_000_000) * 1_000;
        self.after(delay, Turn::RestoreLink(node));
    }

    /// Kills the steward of the first auction for a while.
    fn kill_the_steward(&mut self) {
        if self.killed || self.storm.dies != Some(self.log.len()) {
            return;
        }
        self.killed = true;
        let up = (0..NODES).filter(|node| self.nodes[*node].up);
        let chosen = steward("auction/1", up.map(|node| self.nodes[node].id));
        if let Some(node) = (0..NODES).find(|node| Some(self.nodes[*node].id) == chosen) {
            self.nodes[node].up = false;
            self.update_views();
            let delay = self.rng.micros(1_000_000, 9_000_000) * 1_000;
            self.after(delay, Turn::RestoreLink(node));
        }
    }

    /// Updates the nodes' views of the cluster, some late: there may be two stewards, or none.
    fn update_views(&mut self) {
        let up: BTreeSet<usize> =
            (0..NODES).filter(|node| self.nodes[*node].up && self.nodes[*node].reaches).collect();
        for node in 0..NODES {
            if self.now > STORM_ENDS || !self.rng.chance(200) {
                self.nodes[node].reachable = up.clone();
                self.nodes[node].reachable.insert(node);
            }
        }
    }

    fn reaches(&self, node: usize) -> bool {
        self.nodes[node].up && self.nodes[node].reaches
    }

    fn lost(&mut self) -> bool {
        self.now < STORM_ENDS && self.rng.chance(self.storm.lost)
    }

    pub(super) fn want(&mut self, by: usize, command: EconomicsCommand) {
        self.want_after(0, by, command);
    }

    pub(super) fn want_after(&mut self, delay: u64, by: usize, command: EconomicsCommand) {
        let number = self.wanted.len();
        self.wanted.push(Request { by, command, tries: 0, answered: None });
        self.after(delay, Turn::Ask(number));
    }

    pub(super) fn after(&mut self, delay: u64, turn: Turn) {
        self.count += 1;
        self.turns.push(std::cmp::Reverse((self.now + delay, self.count, turn)));
    }
}

/// Returns `true` if the request had an effect.
fn changed(outcome: &ApplyResult) -> bool {
    match outcome {
        Ok(ApplyResponse::Economics(economics::EconomicsResponse::Auction(
            auction::AuctionResponse::Offered(results),
        ))) => results.iter().any(|result: &Result<OfferTaken, _>| result.is_ok()),
        Ok(_) => true,
        Err(_) => false,
    }
}

pub(super) fn credits(amount: u64) -> Credits {
    Credits::new(amount).unwrap_or_default()
}

fn violation(rule: &'static str, what: String) -> Violation {
    Violation::new(rule, what)
}
