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
    balancer::{
        AttemptEnd, Dispatcher, LoadLimits, NewTask, Pay, RandomSource, Settlement, StrategyKind,
        TaskCall, TaskCandidate, TaskCommand, TaskEnd, TaskState, TaskValue,
    },
    cluster_state::{ApplyResponse, ClusterState, Proposal, ProposalEntry},
    economics::ledger,
};

const STEP: u64 = 50_000_000;
const AGENTS: usize = 4;
/// Balance of the submitter, and maximum price of a task.
const FUNDS: u64 = 1_000;
const MOST: u64 = 5;

#[test]
fn every_task_ends_once_despite_crashes_for_every_seed() {
    let mut doubled = 0;
    for seed in 1..=500 {
        let mut world = World::new(seed);

        world.inject_fault();
        world.calm();

        let kept = world.check(seed);
        doubled += usize::from(world.begun.values().any(|times| *times > 1));
        assert!(kept > 0, "seed {seed}");
    }
    // Confirms that the faults matter: without the keys, effects would have been duplicated.
    assert!(doubled > 50, "{doubled}");
}

/// Node that may act as steward.
struct Steward {
    dispatcher: Dispatcher,
    /// Applied state, and the number of its entries.
    state: ClusterState,
    known: usize,
    believes: bool,
    /// Calls whose responses the steward awaits.
    waits: Vec<TaskCall>,
    /// Results that are not reported yet.
    ends: Vec<Settlement>,
}

/// A call that an agent remembers by its key.
enum Call {
    Runs { ends: u64 },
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
    begun: BTreeMap<String, u32>,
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
            begun: BTreeMap::new(),
            accepted: BTreeSet::new(),
        };
        let to = Account::Owner(NODE);
        let amount = Credits::new(FUNDS).unwrap();
        world.propose(Proposal::Economics(ledger::LedgerCommand::Issue { to, amount }.into()));
        let strategy = Some(StrategyKind::Auction);
        world.propose(TaskCommand::Choose { queue: None, strategy }.into());
        (0..3).for_each(|number| world.stewards.push(Steward::new(seed * 3 + number)));
        world
    }

    fn inject_fault(&mut self) {
        for _ in 0..120 {
            if self.random.below(4) == 0 && self.accepted.len() < 40 {
                self.submit();
            }
            let one = self.random.below(3);
            match self.random.below(12) {
                // The steward is lost with its pending calls. Its successor knows only the log.
                0 => {
                    let seed = self.random.draw();
                    self.stewards[one] = Steward::new(seed);
                }
                1 => self.stewards[one].believes ^= true,
                2 | 3 => self.kill_agent(),
                _ => {}
            }
            for number in 0..3 {
                let slow = self.random.below(3) == 0;
                self.go(number, !slow);
            }
            self.step();
        }
    }

    fn calm(&mut self) {
        for _ in 0..3_000 {
            for number in 0..3 {
                self.stewards[number].believes = number == 0;
                self.go(number, true);
            }
            self.step();
            if self.committed.tasks().open_count() == 0 {
                return;
            }
        }
    }

    fn submit(&mut self) {
        let pay =
            (self.random.below(3) > 0).then(|| Pay { max: Credits::new(MOST).unwrap(), by: None });
        let new = NewTask { attempts: 100, pay, ..new_task("a") };
        let count = 1 + self.random.below(4);
        let done = self.propose(TaskCommand::Submit(vec![new; count]).into());
        let ApplyResponse::Tasks(done) = done else { panic!("{done:?}") };
        self.accepted.extend(done.ids());
    }

    /// After each entry the ledger is consistent, regardless of repeated proposals.
    fn propose(&mut self, proposal: Proposal) -> ApplyResponse {
        let at = Wall(self.log.len() as u64);
        let entry = ProposalEntry { clock: self.clock, ..ProposalEntry::new(NODE, at, proposal) };
        let done = self.committed.apply(entry.clone()).unwrap();
        assert_eq!(self.committed.audit().faults, []);
        self.log.push(entry);
        done
    }

    /// Lets a steward apply new entries, and act on them.
    fn go(&mut self, number: usize, catches_up: bool) {
        if catches_up {
            let known = self.stewards[number].known;
            for entry in &self.log[known..] {
                self.stewards[number].state.apply(entry.clone()).unwrap();
            }
            self.stewards[number].known = self.log.len();
        }
        self.listen(number);
        let able = |number: usize| TaskCandidate {
            agent: agent(number),
            node: owner(number),
            extra: 0,
            node_load: None,
            ask: Ask::new(1_000 + 500 * u32::try_from(number).unwrap()),
            places: None,
        };
        let able: Vec<TaskCandidate> = (0..AGENTS).map(able).collect();
        let steward = &mut self.stewards[number];
        let mine = steward.believes.then(|| (queue("a"), able)).into_iter().collect();
        let limits = LoadLimits { in_flight: 3, ..LoadLimits::default() };
        let round = steward.dispatcher.round(steward.state.tasks(), self.clock, &mine, limits);
        steward.waits.retain(|task_call| !round.dropped.contains(&task_call.task));
        for task_call in round.calls {
            self.call(&task_call);
            self.stewards[number].waits.push(task_call);
        }
        // A proposal may be lost, and is then repeated.
        if self.random.below(5) > 0 && !round.choices.is_empty() {
            self.propose(TaskCommand::Assign { choices: round.choices, most: 3 }.into());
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

    /// The first call under a key is begun; others join it.
    fn call(&mut self, task_call: &TaskCall) {
        let id = (task_call.agent.clone(), task_call.key.clone());
        if !self.calls.contains_key(&id) {
            *self.begun.entry(task_call.key.clone()).or_default() += 1;
            let ends = self.clock + STEP * (1 + self.random.draw() % 6);
            self.calls.insert(id, Call::Runs { ends });
        }
    }

    /// Delivers the outcomes of a steward's calls.
    fn listen(&mut self, number: usize) {
        let waits = std::mem::take(&mut self.stewards[number].waits);
        for task_call in waits {
            let end = match self.calls.get(&(task_call.agent.clone(), task_call.key.clone())) {
                Some(Call::Runs { .. }) => {
                    self.stewards[number].waits.push(task_call);
                    continue;
                }
                Some(Call::Answered(value)) => {
                    AttemptEnd::Done { value: TaskValue::Response(value.clone()), took_us: 1_000 }
                }
                None => AttemptEnd::Lost { reason: "it ended".to_owned() },
            };
            let TaskCall { task, attempt, agent, .. } = task_call;
            self.stewards[number].ends.push(Settlement { task, attempt, agent, end });
        }
    }

    /// Kills and restarts an agent. Some of its tasks have had their effect.
    fn kill_agent(&mut self) {
        let name = agent(self.random.below(AGENTS));
        let running = |((at, _), call): (&(Name, String), &Call)| {
            *at == name && matches!(call, Call::Runs { .. })
        };
        let lost: Vec<_> =
            self.calls.iter().filter(|entry| running(*entry)).map(|(id, _)| id.clone()).collect();
        for id in lost {
            if self.random.below(2) == 0 {
                self.effect(&id);
            }
            self.calls.remove(&id);
        }
    }

    /// Stores the effect under the key unless one exists, as `docs/tasks.md` requires of an agent.
    fn effect(&mut self, (name, key): &(Name, String)) -> String {
        let effect = self.effects.entry(key.clone()).or_insert_with(|| format!("\"{name}\""));
        effect.clone()
    }

    fn step(&mut self) {
        self.clock += STEP;
        let over = |call: &Call| matches!(call, Call::Runs { ends } if *ends <= self.clock);
        let over: Vec<_> =
            self.calls.iter().filter(|(_, call)| over(call)).map(|(id, _)| id.clone()).collect();
        for id in over {
            let effect = self.effect(&id);
            self.calls.insert(id, Call::Answered(effect));
        }
    }

    /// Checks that every task is done with its stored effect, and returns their number.
    fn check(&self, seed: u64) -> usize {
        let tasks = self.committed.tasks();
        assert_eq!(tasks.open_count(), 0, "seed {seed}: {:?}", tasks.lines().next());
        for id in &self.accepted {
            let task = tasks.get(*id).unwrap_or_else(|| panic!("seed {seed}: {id} is lost"));
            let TaskState::Over { ending: TaskEnd::Done { value }, .. } = &task.state else {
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
        let ledger = self.committed.economics().ledger();
        let mut paid: BTreeMap<u64, (u32, Credits)> = BTreeMap::new();
        let mut spent = 0;
        for posting in
            ledger.postings().filter(|it| matches!(it.reason, ledger::PostingReason::Captured(_)))
        {
            let (times, sum) = paid.entry(posting.within.task.unwrap()).or_default();
            (*times, *sum) = (*times + 1, posting.amount);
            let pays = posting.credit != Account::Owner(NODE);
            spent += if pays { posting.amount.signed() } else { 0 };
        }
        for id in &self.accepted {
            let task = self.committed.tasks().get(*id).unwrap();
            let price = task.price().filter(|price| !price.is_zero());
            assert_eq!(paid.remove(id), price.map(|price| (1, price)), "seed {seed}: {id}");
            assert!(price.is_none() == task.wanted.pay.is_none(), "seed {seed}: {task:?}");
        }
        assert!(paid.is_empty(), "seed {seed}: {paid:?}");
        assert_eq!(ledger.balance(&Account::Escrow), 0, "seed {seed}");
        let left = i64::try_from(FUNDS).unwrap() - spent;
        assert_eq!(ledger.balance(&Account::Owner(NODE)), left, "seed {seed}");
    }
}

impl Steward {
    fn new(seed: u64) -> Self {
        Self {
            dispatcher: Dispatcher::new(seed),
            state: ClusterState::default(),
            known: 0,
            believes: seed.is_multiple_of(3),
            waits: Vec::new(),
            ends: Vec::new(),
        }
    }
}

/// Returns the node of an agent.
fn owner(number: usize) -> NodeId {
    NodeId([2 + u8::try_from(number).unwrap(); 32])
}
