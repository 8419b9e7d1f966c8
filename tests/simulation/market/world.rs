//! Nodes with one log, and bidders that retry.

use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use covey_cluster_logic::{
    cluster_state::{ApplyResponse, ApplyResult, ClusterState, ProposalEntry, ProposalId},
    market::{
        self, MarketCommand, Party,
        auction::{self, AuctionOffer, AuctionPhase, OfferTaken},
        ledger,
    },
};
use covey_node_logic::supervision::placement::steward;
use covey_simulator::{invariant::Violation, rng::SimRng};
use covey_types::{Credits, NodeId, Wall, account::Account, event::EventKind};

/// Kinds of auction, by name.
pub(super) const KINDS: [&str; 4] = ["english", "dutch", "first_price", "vickrey"];
pub(super) const NODES: usize = 4;
/// One millisecond in nanoseconds, the unit of all times in this file.
const MILLISECOND: u64 = 1_000_000;
pub(super) const SECOND: u64 = 1_000 * MILLISECOND;
/// End of all faults; open auctions then end by themselves.
pub(super) const FAULTS_END: u64 = 20 * SECOND;
/// End of a run.
const RUN_END: u64 = 120 * SECOND;
/// Credits issued to each node at the start.
const INITIAL_CREDITS: u64 = 5_000;

/// Fault rates.
#[derive(Clone, Copy, Debug)]
pub(super) struct FaultRates {
    /// Lost requests and responses, per thousand.
    pub(super) loss_permille: u32,
    /// Mean interval between node failures in milliseconds; zero for none.
    pub(super) failure_interval_ms: u64,
    /// Number of log entries after which the steward of the auction dies.
    pub(super) kill_steward_after: Option<usize>,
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

impl FaultRates {
    pub(super) fn everything() -> Self {
        Self {
            loss_permille: 150,
            failure_interval_ms: 700,
            kill_steward_after: None,
            planted: None,
        }
    }

    pub(super) fn light() -> Self {
        Self { loss_permille: 50, failure_interval_ms: 0, kill_steward_after: None, planted: None }
    }
}

#[derive(Debug)]
pub(super) struct Node {
    pub(super) id: NodeId,
    up: bool,
    /// `true` if the node reaches the Raft group.
    is_connected: bool,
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
    /// Node that makes the request.
    by: usize,
    command: MarketCommand,
    attempts: u64,
    response: Option<ApplyResult>,
}

/// Scheduled event of the simulation. The numbers are indices of nodes, requests or steward
/// proposals; a request also arrives with its attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Turn {
    /// A node checks for due steps.
    StewardTick(usize),
    /// A request is sent or retried.
    SendRequest(usize),
    /// A request arrives.
    RequestArrives(usize, u64),
    /// A response arrives.
    ResponseArrives(usize),
    /// The proposal of a steward arrives.
    StewardProposal(usize, usize),
    /// A node applies log entries.
    ApplyLog(usize),
    /// Bidders act.
    Trade,
    /// A node fails.
    Fail,
    /// A node recovers.
    RestoreLink(usize),
}

pub(super) struct MarketWorld {
    pub(super) rng: SimRng,
    storm: FaultRates,
    pub(super) now: u64,
    /// Pending turns as (due time, sequence number, turn), earliest first.
    turns: BinaryHeap<std::cmp::Reverse<(u64, u64, Turn)>>,
    /// Number of turns scheduled so far, which orders turns with equal times.
    turn_count: u64,
    pub(super) nodes: Vec<Node>,
    pub(super) committed: ClusterState,
    log: Vec<ProposalEntry>,
    /// For each log entry: the index of the request behind it, and `true` if the entry had an
    /// effect.
    effects: Vec<(Option<usize>, bool)>,
    pub(super) requests: Vec<Request>,
    steward_proposals: Vec<MarketCommand>,
    /// Amount and nonce of each sealed bid, by auction and bidder.
    pub(super) sealed: BTreeMap<(u64, usize), (Credits, [u8; 32])>,
    pub(super) has_mixed_traffic: bool,
    /// Kind of the single auction to run, until its bids are scheduled.
    pub(super) single_auction_kind: Option<&'static str>,
    was_steward_killed: bool,
}

impl MarketWorld {
    pub(super) fn new(seed: u64, storm: FaultRates) -> Self {
        let node = |index: usize| Node {
            id: NodeId([u8::try_from(index + 1).unwrap_or(u8::MAX); 32]),
            up: true,
            is_connected: true,
            cluster_state: ClusterState::default(),
            applied: 0,
            skew: 0,
            reachable: (0..NODES).collect(),
        };
        let mut world = Self {
            rng: SimRng::new(seed, 21),
            storm,
            now: 0,
            turns: BinaryHeap::new(),
            turn_count: 0,
            nodes: (0..NODES).map(node).collect(),
            committed: ClusterState::default(),
            log: Vec::new(),
            effects: Vec::new(),
            requests: Vec::new(),
            steward_proposals: Vec::new(),
            sealed: BTreeMap::new(),
            has_mixed_traffic: false,
            single_auction_kind: None,
            was_steward_killed: false,
        };
        if storm.planted == Some(Planted::OwnClock) {
            for (index, node) in (0..).zip(&mut world.nodes) {
                node.skew = index * 300 * MILLISECOND;
            }
        }
        for node in 0..NODES {
            let to = Account::Owner(world.nodes[node].id);
            let amount = credits(INITIAL_CREDITS);
            world.submit(node, ledger::LedgerCommand::Issue { to, amount }.into());
            world.schedule(0, Turn::StewardTick(node));
            world.schedule(0, Turn::ApplyLog(node));
        }
        if storm.failure_interval_ms > 0 {
            world.schedule(0, Turn::Fail);
        }
        if storm.planted != Some(Planted::NoSuccessor) {
            // After the faults, members see each other again.
            for node in 0..NODES {
                world.schedule(FAULTS_END + 5 * SECOND, Turn::RestoreLink(node));
            }
        }
        world
    }

    /// Starts random requests of all nodes.
    pub(super) fn start_mixed_traffic(&mut self) {
        self.has_mixed_traffic = true;
        self.schedule(SECOND / 2, Turn::Trade);
    }

    /// Starts a single auction, in which all nodes but the seller bid.
    pub(super) fn start_auction(&mut self, kind: &str) {
        self.single_auction_kind = KINDS.into_iter().find(|name| *name == kind);
        self.schedule(SECOND / 2, Turn::Trade);
    }

    /// Length of the log.
    pub(super) fn log_len(&self) -> usize {
        self.log.len()
    }

    /// Runs to the end, and checks the ledger after every entry.
    pub(super) fn run(&mut self) -> Result<(), Violation> {
        while let Some(std::cmp::Reverse((at, _, turn))) = self.turns.pop() {
            if at > RUN_END {
                break;
            }
            self.now = at;
            let old_len = self.log.len();
            self.execute_turn(turn);
            if self.log.len() > old_len {
                self.check_books()?;
                self.kill_the_steward();
            }
        }
        Ok(())
    }

    /// Checks the end: no open auction or hold, equal state on all nodes, and each acknowledged
    /// request applied once.
    pub(super) fn check_final_state(&mut self) -> Result<(), Violation> {
        for node in 0..NODES {
            self.apply_log(node, usize::MAX);
        }
        let market_state = self.committed.market_state();
        let open = market_state.auctions().open().count();
        let holds = market_state.ledger().holds().count();
        if open + holds > 0 {
            return Err(violation("everything ends", format!("{open} auctions, {holds} holds")));
        }
        for node in &self.nodes {
            if node.cluster_state.market_state() != market_state {
                return Err(violation("all nodes have the same state", format!("{:?}", node.id)));
            }
        }
        self.check_acknowledged()?;
        let events = self.committed.change_log().after(0, NodeId([0; 32]));
        let mut end_counts = BTreeMap::<u64, u32>::new();
        for event in events {
            if let EventKind::AuctionClosed { auction, .. }
            | EventKind::AuctionCancelled { auction, .. } = event.payload
            {
                *end_counts.entry(auction).or_default() += 1;
            }
        }
        match end_counts.iter().find(|(_, times)| **times != 1) {
            Some((auction, times)) => {
                Err(violation("one outcome", format!("auction {auction} ended {times} times")))
            }
            None => Ok(()),
        }
    }

    /// Checks $1 and $2, and that no price exceeds the winning bid.
    fn check_books(&self) -> Result<(), Violation> {
        let market_state = self.committed.market_state();
        if !market_state.ledger().audit().faults.is_empty() {
            return Err(violation("$1, $2", format!("after entry {}", self.log.len())));
        }
        for (number, auction) in market_state.auctions().closed() {
            let Some(sale) = auction.outcome.as_ref().and_then(|outcome| outcome.sale.as_ref())
            else {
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
        let mut effect_counts = vec![0_usize; self.requests.len()];
        for (number, has_effect) in &self.effects {
            if let Some(number) = number {
                effect_counts[*number] += usize::from(*has_effect);
            }
        }
        for (request, effect_count) in self.requests.iter().zip(effect_counts) {
            let Some(answer) = &request.response else { continue };
            let min_count = usize::from(had_effect(answer));
            if effect_count < min_count || effect_count > 1 {
                let details =
                    format!("{:?} was applied {effect_count} times: {answer:?}", request.command);
                return Err(violation("an acknowledged request is applied once", details));
            }
        }
        Ok(())
    }

    fn execute_turn(&mut self, turn: Turn) {
        match turn {
            Turn::StewardTick(node) => self.run_steward(node),
            Turn::SendRequest(number) => self.send_request(number),
            Turn::RequestArrives(number, attempts) => self.on_request(number, attempts),
            Turn::ResponseArrives(number) => self.on_response(number),
            Turn::StewardProposal(node, number) => {
                if self.reaches_group(node) {
                    let command = self.steward_proposals[number].clone();
                    drop(self.commit(node, None, None, command));
                }
            }
            Turn::ApplyLog(node) => {
                let max_entries = self.rng.index(100);
                self.apply_log(node, max_entries);
                let delay = self.rng.log_micros(1_000, 300_000) * 1_000;
                self.schedule(delay, Turn::ApplyLog(node));
            }
            Turn::Trade => self.trade(),
            Turn::Fail => self.fail(),
            Turn::RestoreLink(node) => {
                self.nodes[node].up = true;
                self.nodes[node].is_connected = true;
                self.update_views();
            }
        }
    }

    /// Proposes the due steps for which the node considers itself the steward.
    fn run_steward(&mut self, node: usize) {
        let delay = self.rng.micros(5_000, 100_000) * 1_000;
        self.schedule(delay, Turn::StewardTick(node));
        if !self.nodes[node].up {
            return;
        }
        let clock = self.now;
        let due = self.nodes[node].cluster_state.market_state().due(clock);
        for (key, command) in due.proposals {
            let visible_nodes =
                self.nodes[node].reachable.iter().map(|index| self.nodes[*index].id);
            if steward(&key, visible_nodes) == Some(self.nodes[node].id)
                && !self.draw_message_loss()
            {
                let number = self.steward_proposals.len();
                self.steward_proposals.push(command);
                let delay = self.rng.log_micros(200, 200_000) * 1_000;
                self.schedule(delay, Turn::StewardProposal(node, number));
            }
        }
    }

    fn send_request(&mut self, number: usize) {
        /// Maximum number of attempts.
        const MAX_ATTEMPTS: u64 = 400;

        let request = &mut self.requests[number];
        if request.response.is_some() || request.attempts >= MAX_ATTEMPTS {
            return;
        }
        request.attempts += 1;
        let attempts = request.attempts;
        let retry_delay = self.rng.micros(50_000, 400_000) * 1_000;
        self.schedule(retry_delay, Turn::SendRequest(number));
        if self.nodes[self.requests[number].by].up && !self.draw_message_loss() {
            let delay = self.rng.log_micros(200, 200_000) * 1_000;
            self.schedule(delay, Turn::RequestArrives(number, attempts));
        }
    }

    fn on_request(&mut self, number: usize, attempts: u64) {
        let Request { by, command, .. } = self.requests[number].clone();
        if !self.reaches_group(by) {
            return;
        }
        let uses_new_ids = self.storm.planted == Some(Planted::FreshNumbers);
        let process = if uses_new_ids { attempts } else { 0 };
        let id = ProposalId { process, number: number.try_into().unwrap(), oldest: 0 };
        let outcome = self.commit(by, Some(number), Some(id), command);
        if !self.draw_message_loss() && self.requests[number].response.is_none() {
            self.requests[number].response = Some(outcome);
            let delay = self.rng.log_micros(200, 200_000) * 1_000;
            self.schedule(delay, Turn::ResponseArrives(number));
        }
    }

    /// Reveals a sealed bid after its commitment was accepted.
    fn on_response(&mut self, number: usize) {
        let Request { by, command, response, .. } = self.requests[number].clone();
        let MarketCommand::Auction(auction::AuctionCommand::Offer { auction, offers }) = command
        else {
            return;
        };
        let Some((_, AuctionOffer::Commit(_))) = offers.first() else {
            return;
        };
        let committed = response.as_ref().is_some_and(had_effect);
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
        let market_state = self.committed.market_state();
        let Some(state) = market_state.auctions().get(auction) else {
            return;
        };
        let due = if state.phase == phase {
            self.now
        } else {
            state.due().max(self.now)
        };
        let delay = due - self.now + self.rng.micros(1_000, 900_000) * 1_000;
        let offers = vec![(Party::Owner, offer)];
        self.submit_after(delay, by, auction::AuctionCommand::Offer { auction, offers }.into());
    }

    fn apply_log(&mut self, node: usize, max_entries: usize) {
        let follower = &mut self.nodes[node];
        if !follower.up && max_entries < usize::MAX {
            return;
        }
        for entry in self.log.iter().skip(follower.applied).take(max_entries) {
            let mut entry = entry.clone();
            entry.clock += follower.skew;
            drop(follower.cluster_state.apply(entry));
            follower.applied += 1;
        }
    }

    fn commit(
        &mut self,
        node: usize,
        request: Option<usize>,
        id: Option<ProposalId>,
        command: MarketCommand,
    ) -> ApplyResult {
        let actor = self.nodes[node].id;
        let at = Wall(self.now / MILLISECOND);
        let entry = ProposalEntry { id, clock: self.now, ..ProposalEntry::new(actor, at, command) };
        let outcome = self.committed.apply(entry.clone());
        // A repeated proposal gets the stored response, and has no effect.
        let is_repeated = id.is_some() && self.log.iter().any(|entry| entry.id == id);
        self.log.push(entry);
        self.effects.push((request, !is_repeated && had_effect(&outcome)));
        outcome
    }

    fn fail(&mut self) {
        if self.now > FAULTS_END {
            return;
        }
        let next_delay = self.rng.micros(1, self.storm.failure_interval_ms * 2_000) * 1_000;
        self.schedule(next_delay, Turn::Fail);
        let node = self.rng.index(NODES);
        if self.rng.chance(500) {
            self.nodes[node].up = false;
        } else {
            self.nodes[node].is_connected = false;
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
        self.schedule(delay, Turn::RestoreLink(node));
    }

    /// Kills the steward of the first auction for a while.
    fn kill_the_steward(&mut self) {
        if self.was_steward_killed || self.storm.kill_steward_after != Some(self.log.len()) {
            return;
        }
        self.was_steward_killed = true;
        let live_nodes = (0..NODES).filter(|node| self.nodes[*node].up);
        let steward_id = steward("auction/1", live_nodes.map(|node| self.nodes[node].id));
        if let Some(node) = (0..NODES).find(|node| Some(self.nodes[*node].id) == steward_id) {
            self.nodes[node].up = false;
            self.update_views();
            let delay = self.rng.micros(1_000_000, 9_000_000) * 1_000;
            self.schedule(delay, Turn::RestoreLink(node));
        }
    }

    /// Updates each node's view of the cluster. Some nodes miss the update, so there may be two
    /// stewards, or none.
    fn update_views(&mut self) {
        let up: BTreeSet<usize> = (0..NODES)
            .filter(|node| self.nodes[*node].up && self.nodes[*node].is_connected)
            .collect();
        for node in 0..NODES {
            if self.now > FAULTS_END || !self.rng.chance(200) {
                self.nodes[node].reachable = up.clone();
                self.nodes[node].reachable.insert(node);
            }
        }
    }

    fn reaches_group(&self, node: usize) -> bool {
        self.nodes[node].up && self.nodes[node].is_connected
    }

    fn draw_message_loss(&mut self) -> bool {
        self.now < FAULTS_END && self.rng.chance(self.storm.loss_permille)
    }

    pub(super) fn submit(&mut self, by: usize, command: MarketCommand) {
        self.submit_after(0, by, command);
    }

    pub(super) fn submit_after(&mut self, delay: u64, by: usize, command: MarketCommand) {
        let number = self.requests.len();
        self.requests
            .push(Request { by, command, attempts: 0, response: None });
        self.schedule(delay, Turn::SendRequest(number));
    }

    pub(super) fn schedule(&mut self, delay: u64, turn: Turn) {
        self.turn_count += 1;
        self.turns
            .push(std::cmp::Reverse((self.now + delay, self.turn_count, turn)));
    }
}

/// Returns `true` if the request had an effect.
fn had_effect(outcome: &ApplyResult) -> bool {
    match outcome {
        Ok(ApplyResponse::Market(market::MarketResponse::Auction(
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
