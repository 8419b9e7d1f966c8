//! Random commands, with a check of the task invariants after each.

use std::collections::BTreeMap;

use covey_types::{account::Account, credits::Credits, ids::Epoch};

use super::{NODE, agent, context_at, new_task, queue};
use crate::{
    cluster_state::{ClusterState, Proposal, ProposalEntry},
    market::ledger,
    tasks::{
        AttemptEnd, NewTask, Pay, Price, RandomSource, Settlement, StrategyKind, Task,
        TaskAssignment, TaskCommand, TaskPhase, TaskState, TaskValue, Tasks,
    },
};

#[test]
fn task_invariants_hold_after_random_commands_for_every_seed() {
    for seed in 1..=super::seed_count(300) {
        let mut random = RandomSource::new(seed);
        let mut state = ClusterState::default();
        for account in [Account::Owner(NODE), Account::Agent(agent(9))] {
            let issue = ledger::LedgerCommand::Issue { to: account, amount: credits(60) };
            state.apply(entry(0, Proposal::Market(issue.into()))).unwrap();
        }
        let mut clock = 0;
        let mut rejected_count = 0;
        let mut ended_states = BTreeMap::<u64, TaskState>::new();
        for _ in 0..400 {
            clock += random.draw() % 200_000_000;
            let command = random_command(&mut random, state.tasks());
            let previous_tasks: BTreeMap<u64, Task> =
                state.tasks().iter().map(|(id, task)| (id, task.clone())).collect();
            rejected_count += u32::from(state.apply(entry(clock, command.into())).is_err());
            check_steps(&previous_tasks, state.tasks(), seed);
            check(state.tasks(), &mut ended_states, seed);
            check_ledger(&state, seed);
        }
        assert_eq!(state.audit().faults, [], "seed {seed}");
        assert!(rejected_count > 0, "seed {seed}");
    }
}

/// Returns a random command for current, past or nonexistent tasks and attempts.
fn random_command(random: &mut RandomSource, tasks: &Tasks) -> TaskCommand {
    let id = |random: &mut RandomSource| 1 + random.draw() % (tasks.last + 2);
    let attempt = |random: &mut RandomSource, id: u64| {
        let last = tasks.get(id).map_or(0, |task| task.attempt);
        last.saturating_sub(1) + u32::try_from(random.below(3)).unwrap()
    };
    match random.below(11) {
        0 | 1 => TaskCommand::Submit(
            (0..1 + random.below(4))
                .map(|_| NewTask {
                    attempts: 1 + u32::try_from(random.below(3)).unwrap(),
                    ttl_ms: (random.below(3) == 0).then(|| 1 + random.draw() % 3_000),
                    pay: pay(random),
                    ..new_task(["a", "b"][random.below(2)])
                })
                .collect(),
        ),
        2..=4 => TaskCommand::Assign {
            choices: (0..4)
                .map(|_| {
                    let task = id(random);
                    let attempt = attempt(random, task);
                    // Sometimes uses an invalid price.
                    let is_paid = tasks.get(task).is_some_and(|task| task.spec.pay.is_some());
                    let amount = credits(random.draw() % 9);
                    let price =
                        (is_paid == (random.below(9) > 0)).then_some(Price { to: NODE, amount });
                    TaskAssignment { task, attempt, agent: agent(random.below(4)), price }
                })
                .collect(),
            max_in_flight: 3,
        },
        5..=7 => TaskCommand::Settle(
            (0..3)
                .map(|_| {
                    let task = id(random);
                    let attempt = attempt(random, task);
                    let reason = "r".to_owned();
                    let end = match random.below(6) {
                        0 => AttemptEnd::Done {
                            value: TaskValue::Response("1".to_owned()),
                            took_us: 10,
                        },
                        1 => AttemptEnd::Failed { reason },
                        2 | 4 => AttemptEnd::Lost { reason },
                        3 => AttemptEnd::Late { reason },
                        _ => AttemptEnd::NotStarted { reason },
                    };
                    Settlement { task, attempt, agent: agent(random.below(4)), end }
                })
                .collect(),
        ),
        8 => TaskCommand::SetStrategy {
            queue: [None, Some(queue("a"))][random.below(2)].clone(),
            strategy: [None, Some(StrategyKind::Auction), Some(StrategyKind::Auction)]
                [random.below(3)],
        },
        9 => TaskCommand::Cancel(vec![id(random)]),
        _ => TaskCommand::Expire(vec![id(random), id(random)]),
    }
}

fn pay(random: &mut RandomSource) -> Option<Pay> {
    let by = (random.below(2) == 0).then(|| (agent(9), Epoch(1)));
    (random.below(2) == 0).then(|| Pay { max: credits(random.draw() % 8), by })
}

fn credits(amount: u64) -> Credits {
    Credits::new(amount).unwrap()
}

fn entry(clock: u64, proposal: Proposal) -> ProposalEntry {
    let context = context_at(clock);
    ProposalEntry { clock, ..ProposalEntry::new(context.by, context.at, proposal) }
}

/// Checks W6, and that credits are conserved.
fn check_ledger(state: &ClusterState, seed: u64) {
    let ledger = state.market_state().ledger();
    assert_eq!(ledger.audit().faults, [], "seed {seed}");
    assert_eq!(ledger.audit_tasks(state.tasks().held_credits()), [], "seed {seed}");
    for (_, task) in state.tasks().iter() {
        let is_paid = matches!(task.phase(), TaskPhase::Done) && task.spec.pay.is_some();
        let max_price = task.spec.pay.as_ref().map_or(Credits::ZERO, |pay| pay.max);
        assert!(task.price().is_none_or(|price| price <= max_price), "seed {seed}");
        assert!(!task.is_over() || is_paid || task.price().is_none(), "seed {seed}");
    }
    for queue in ["a", "b"].map(queue) {
        let by_auction = state.tasks().strategy(&queue) == StrategyKind::Auction;
        let is_open_and_paid = |(_, task): (u64, &Task)| {
            !task.is_over() && task.spec.queue == queue && task.spec.pay.is_some()
        };
        assert!(by_auction || !state.tasks().iter().any(is_open_and_paid), "seed {seed}");
    }
}

/// W2 and W3: a finished task stays finished, and attempts only grow.
fn check_steps(previous_tasks: &BTreeMap<u64, Task>, tasks: &Tasks, seed: u64) {
    for (id, previous) in previous_tasks {
        let Some(current) = tasks.get(*id) else { continue };
        assert!(
            current.attempt >= previous.attempt && current.failures >= previous.failures,
            "seed {seed}: {id}"
        );
        assert!(current.failures <= current.spec.attempts, "seed {seed}: {id}");
        if let (TaskState::Running { agent: old, .. }, TaskState::Running { agent: new, .. }) =
            (&previous.state, &current.state)
        {
            assert!(
                old == new && previous.attempt == current.attempt,
                "seed {seed}: {id} continued on another agent"
            );
        }
    }
}

/// W1, W4 and W5: the counters match the actual tasks.
fn check(tasks: &Tasks, ended_states: &mut BTreeMap<u64, TaskState>, seed: u64) {
    let mut in_flight = BTreeMap::new();
    let mut waiting = 0;
    let mut running = 0;
    let mut bytes = (0, 0);
    for (id, task) in tasks.iter() {
        let open_tasks = tasks.open_tasks_of(&task.spec.queue);
        match &task.state {
            TaskState::Queued { .. } => {
                waiting += 1;
                assert!(
                    open_tasks.unwrap().waiting().any(|queued_id| queued_id == id),
                    "seed {seed}"
                );
                bytes.0 += task.size();
            }
            TaskState::Running { agent, .. } => {
                running += 1;
                assert!(
                    open_tasks.unwrap().running().any(|queued_id| queued_id == id),
                    "seed {seed}"
                );
                *in_flight.entry(agent.clone()).or_insert(0) += 1;
                bytes.0 += task.size();
            }
            TaskState::Ended { .. } => {
                let first_state = ended_states.entry(id).or_insert_with(|| task.state.clone());
                assert_eq!(*first_state, task.state, "seed {seed}: {id} ended twice");
                bytes.1 += task.size();
            }
        }
    }
    let queue_totals: (usize, usize) =
        tasks
            .open_queues()
            .fold((0, 0), |(waiting_sum, running_sum), (_, open_tasks)| {
                (waiting_sum + open_tasks.waiting().len(), running_sum + open_tasks.running().len())
            });
    assert_eq!(queue_totals, (waiting, running), "seed {seed}");
    assert_eq!(tasks.open_count(), waiting + running, "seed {seed}");
    assert_eq!(tasks.bytes, bytes, "seed {seed}");
    for (name, record) in tasks.records() {
        let actual_in_flight = in_flight.get(name).copied().unwrap_or(0);
        assert_eq!(record.in_flight, actual_in_flight, "seed {seed}: {name}");
        assert!(actual_in_flight <= 3, "seed {seed}: {name} has {actual_in_flight}");
    }
}
