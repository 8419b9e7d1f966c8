//! Task log under lost, duplicated and lagging stewards, and agents that die.
//!
//! A single log replaces the Raft group, and each steward has applied a prefix of it. Agents
//! deduplicate calls by key as nodes do, and store effects under these keys.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    account::Account,
    credits::{Ask, Credits},
    ids::{Name, NodeId},
    time::Wall,
};

use super::{NODE, agent, new_task, queue};
use crate::{
    cluster_state::{ApplyResponse, ClusterState, Proposal, ProposalEntry},
    market::ledger,
    tasks::{
        AttemptEnd, Dispatcher, LoadLimits, NewTask, Pay, RandomSource, Settlement, StrategyKind,
        TaskCall, TaskCandidate, TaskCommand, TaskEnd, TaskState, TaskValue,
    },
};

const STEP: u64 = 50_000_000;
const AGENTS: usize = 4;
/// Initial balance of the submitter.
const FUNDS: u64 = 1_000;
/// Maximum price of a task.
const MAX_PRICE: u64 = 5;

#[test]
fn every_task_ends_once_despite_crashes_for_every_seed() {
    let mut seeds_with_repeats = 0;
    let seeds = super::seed_count(500);
    for seed in 1..=seeds {
        let mut world = World::new(seed);

        world.run_with_faults();
        world.run_without_faults();

        let task_count = world.check(seed);
        seeds_with_repeats += u64::from(world.start_counts.values().any(|times| *times > 1));
        assert!(task_count > 0, "seed {seed}");
    }
    // Confirms that the faults matter: without the keys, effects would have been duplicated.
    assert!(seeds_with_repeats > seeds / 10, "{seeds_with_repeats}");
}

/// Node that may act as steward.
struct Steward {
    dispatcher: Dispatcher,
    /// Cluster state that this steward has applied.
    state: ClusterState,
    /// Number of log entries that this steward has applied.
    applied_count: usize,
    /// `true` if the node considers itself the steward of the queue.
    is_active: bool,
    /// Calls whose responses the steward awaits.
    pending_calls: Vec<TaskCall>,
    /// Results that are not reported yet.
    ends: Vec<Settlement>,
}

/// A call that an agent remembers by its key.
enum Call {
    Running { ends: u64 },
    Answered(String),
}

struct World {
    random: RandomSource,
    clock: u64,
    log: Vec<ProposalEntry>,
    /// State after the whole log.
    committed: ClusterState,
    stewards: Vec<Steward>,
    calls: BTreeMap<(Name, String), Call>,
    effects: BTreeMap<String, String>,
    /// Number of starts of each task.
    start_counts: BTreeMap<String, u32>,
    accepted: BTreeSet<u64>,
}

impl World {
    fn new(seed: u64) -> Self {
        let mut world = Self {
            random: RandomSource::new(seed),
            clock: 0,
            log: Vec::new(),
            committed: ClusterState::default(),
            stewards: Vec::new(),
            calls: BTreeMap::new(),
            effects: BTreeMap::new(),
            start_counts: BTreeMap::new(),
            accepted: BTreeSet::new(),
        };
        let to = Account::Owner(NODE);
        let amount = Credits::new(FUNDS).unwrap();
        world.propose(Proposal::Market(ledger::LedgerCommand::Issue { to, amount }.into()));
        let strategy = Some(StrategyKind::Auction);
        world.propose(TaskCommand::SetStrategy { queue: None, strategy }.into());
        (0..3).for_each(|number| world.stewards.push(Steward::new(seed * 3 + number)));
        world
    }

    fn run_with_faults(&mut self) {
        for _ in 0..120 {
            if self.random.below(4) == 0 && self.accepted.len() < 40 {
                self.submit();
            }
            let steward_index = self.random.below(3);
            match self.random.below(12) {
                // The steward is lost with its pending calls. Its successor knows only the log.
                0 => {
                    let seed = self.random.draw();
                    self.stewards[steward_index] = Steward::new(seed);
                }
                1 => self.stewards[steward_index].is_active ^= true,
                2 | 3 => self.kill_agent(),
                _ => {}
            }
            for number in 0..3 {
                let is_lagging = self.random.below(3) == 0;
                self.run_steward(number, !is_lagging);
            }
            self.step();
        }
    }

    fn run_without_faults(&mut self) {
        for _ in 0..3_000 {
            for number in 0..3 {
                self.stewards[number].is_active = number == 0;
                self.run_steward(number, true);
            }
            self.step();
            if self.committed.tasks().open_count() == 0 {
                return;
            }
        }
    }

    fn submit(&mut self) {
        let pay = (self.random.below(3) > 0)
            .then(|| Pay { max: Credits::new(MAX_PRICE).unwrap(), by: None });
        let template = NewTask { attempts: 100, pay, ..new_task("a") };
        let count = 1 + self.random.below(4);
        let response = self.propose(TaskCommand::Submit(vec![template; count]).into());
        let ApplyResponse::Tasks(response) = response else {
            panic!("{response:?}")
        };
        self.accepted.extend(response.ids());
    }

    /// Appends a proposal to the log, and checks that the ledger is consistent, even after a
    /// repeated proposal.
    fn propose(&mut self, proposal: Proposal) -> ApplyResponse {
        let at = Wall(self.log.len() as u64);
        let entry = ProposalEntry { clock: self.clock, ..ProposalEntry::new(NODE, at, proposal) };
        let response = self.committed.apply(entry.clone()).unwrap();
        assert_eq!(self.committed.audit().faults, []);
        self.log.push(entry);
        response
    }

    /// Lets a steward apply new entries, and act on them.
    fn run_steward(&mut self, number: usize, catches_up: bool) {
        if catches_up {
            let applied_count = self.stewards[number].applied_count;
            for entry in &self.log[applied_count..] {
                self.stewards[number].state.apply(entry.clone()).unwrap();
            }
            self.stewards[number].applied_count = self.log.len();
        }
        self.collect_outcomes(number);
        let candidate = |number: usize| TaskCandidate {
            agent: agent(number),
            node: owner(number),
            extra_capabilities: 0,
            node_load: None,
            ask: Ask::new(1_000 + 500 * u32::try_from(number).unwrap()),
            concurrency: None,
        };
        let agents: Vec<TaskCandidate> = (0..AGENTS).map(candidate).collect();
        let steward = &mut self.stewards[number];
        let own_queues = steward.is_active.then(|| (queue("a"), agents)).into_iter().collect();
        let limits = LoadLimits { in_flight: 3, ..LoadLimits::default() };
        let round =
            steward
                .dispatcher
                .round(steward.state.tasks(), self.clock, &own_queues, limits);
        steward
            .pending_calls
            .retain(|task_call| !round.dropped.contains(&task_call.task));
        for task_call in round.calls {
            self.call(&task_call);
            self.stewards[number].pending_calls.push(task_call);
        }
        // A proposal may be lost, and is then repeated.
        if self.random.below(5) > 0 && !round.choices.is_empty() {
            self.propose(TaskCommand::Assign { choices: round.choices, max_in_flight: 3 }.into());
        }
        if self.random.below(3) > 0 {
            let ends = self.stewards[number].ends.clone();
            if !ends.is_empty() {
                self.propose(TaskCommand::Settle(ends).into());
            }
            // Results are sometimes reported twice.
            if self.random.below(3) > 0 {
                self.stewards[number].ends.clear();
            }
        }
    }

    /// Starts the first call under a key; later calls under that key attach to it.
    fn call(&mut self, task_call: &TaskCall) {
        let id = (task_call.agent.clone(), task_call.key.clone());
        if !self.calls.contains_key(&id) {
            *self.start_counts.entry(task_call.key.clone()).or_default() += 1;
            let ends = self.clock + STEP * (1 + self.random.draw() % 6);
            self.calls.insert(id, Call::Running { ends });
        }
    }

    /// Delivers the outcomes of a steward's calls.
    fn collect_outcomes(&mut self, number: usize) {
        let pending_calls = std::mem::take(&mut self.stewards[number].pending_calls);
        for task_call in pending_calls {
            let end = match self.calls.get(&(task_call.agent.clone(), task_call.key.clone())) {
                Some(Call::Running { .. }) => {
                    self.stewards[number].pending_calls.push(task_call);
                    continue;
                }
                Some(Call::Answered(value)) => {
                    AttemptEnd::Done { value: TaskValue::Response(value.clone()), took_us: 1_000 }
                }
                None => AttemptEnd::Lost { reason: "it ended".to_owned() },
            };
            let TaskCall { task, attempt, agent, .. } = task_call;
            self.stewards[number]
                .ends
                .push(Settlement { task, attempt, agent, end });
        }
    }

    /// Kills and restarts an agent. Some of its tasks have had their effect.
    fn kill_agent(&mut self) {
        let name = agent(self.random.below(AGENTS));
        let is_running = |((callee, _), call): (&(Name, String), &Call)| {
            *callee == name && matches!(call, Call::Running { .. })
        };
        let lost_calls: Vec<_> = self
            .calls
            .iter()
            .filter(|entry| is_running(*entry))
            .map(|(id, _)| id.clone())
            .collect();
        for id in lost_calls {
            if self.random.below(2) == 0 {
                self.store_effect(&id);
            }
            self.calls.remove(&id);
        }
    }

    /// Stores the effect under the key unless one exists, as `docs/how-to/queue-tasks.md` advises.
    fn store_effect(&mut self, (name, key): &(Name, String)) -> String {
        let effect = self
            .effects
            .entry(key.clone())
            .or_insert_with(|| format!("\"{name}\""));
        effect.clone()
    }

    fn step(&mut self) {
        self.clock += STEP;
        let is_over = |call: &Call| matches!(call, Call::Running { ends } if *ends <= self.clock);
        let ended_calls: Vec<_> = self
            .calls
            .iter()
            .filter(|(_, call)| is_over(call))
            .map(|(id, _)| id.clone())
            .collect();
        for id in ended_calls {
            let effect = self.store_effect(&id);
            self.calls.insert(id, Call::Answered(effect));
        }
    }

    /// Checks that every task is done with its stored effect, and returns their number.
    fn check(&self, seed: u64) -> usize {
        let tasks = self.committed.tasks();
        assert_eq!(tasks.open_count(), 0, "seed {seed}: {:?}", tasks.open_queues().next());
        for id in &self.accepted {
            let task = tasks.get(*id).unwrap_or_else(|| panic!("seed {seed}: {id} is lost"));
            let TaskState::Ended { ending: TaskEnd::Done { value }, .. } = &task.state else {
                panic!("seed {seed}: {id} is {:?}", task.state)
            };
            let effect = self.effects.get(&task.call_key(*id));
            assert_eq!(effect.cloned().map(TaskValue::Response), *value, "seed {seed}: {id}");
        }
        assert_eq!(self.effects.len(), self.accepted.len(), "seed {seed}");
        self.check_pay(seed);
        self.accepted.len()
    }

    /// Checks that every paid task was paid exactly its price, once, and that no hold remains.
    fn check_pay(&self, seed: u64) {
        let ledger = self.committed.market_state().ledger();
        let mut payments: BTreeMap<u64, (u32, Credits)> = BTreeMap::new();
        let mut spent = 0;
        for posting in ledger
            .postings()
            .filter(|posting| matches!(posting.reason, ledger::PostingReason::Captured(_)))
        {
            let (times, sum) = payments.entry(posting.within.task.unwrap()).or_default();
            (*times, *sum) = (*times + 1, posting.amount);
            let is_paid_to_other_node = posting.credit != Account::Owner(NODE);
            spent += if is_paid_to_other_node {
                posting.amount.signed()
            } else {
                0
            };
        }
        for id in &self.accepted {
            let task = self.committed.tasks().get(*id).unwrap();
            let price = task.price().filter(|price| !price.is_zero());
            assert_eq!(payments.remove(id), price.map(|price| (1, price)), "seed {seed}: {id}");
            assert!(price.is_none() == task.spec.pay.is_none(), "seed {seed}: {task:?}");
        }
        assert!(payments.is_empty(), "seed {seed}: {payments:?}");
        assert_eq!(ledger.balance(&Account::Escrow), 0, "seed {seed}");
        let expected_balance = i64::try_from(FUNDS).unwrap() - spent;
        assert_eq!(ledger.balance(&Account::Owner(NODE)), expected_balance, "seed {seed}");
    }
}

impl Steward {
    fn new(seed: u64) -> Self {
        Self {
            dispatcher: Dispatcher::new(seed),
            state: ClusterState::default(),
            applied_count: 0,
            is_active: seed.is_multiple_of(3),
            pending_calls: Vec::new(),
            ends: Vec::new(),
        }
    }
}

/// Returns the node of an agent.
fn owner(number: usize) -> NodeId {
    NodeId([2 + u8::try_from(number).unwrap(); 32])
}
