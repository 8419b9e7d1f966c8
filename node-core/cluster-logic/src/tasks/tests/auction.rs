//! Winner and price of a task auction.

use covey_types::{
    credits::{Ask, Credits},
    ids::NodeId,
};

use super::{NODE, SECOND, agent, apply, context_at, new_task, queue};
use crate::tasks::{
    AgentWorker, Bid, CompletionInterval, DispatchRound, Dispatcher, LoadLimits, NewTask,
    NoCandidate, Pay, Pool, Price, StrategyKind, TaskAssignment, TaskCandidate, TaskCommand, Tasks,
};

const MS: u64 = 1_000_000;

#[test]
fn lowest_ask_wins_and_is_paid_the_second_price() {
    let mut pool = pool(&[(1, 2_000, 3), (2, 1_000, 4), (3, 4_000, 9)]);

    assert_eq!(
        pool.award(credits(50)),
        Ok((agent(1), credits(6))),
        "the winner asks 4, and the next ask is 6"
    );
}

#[test]
fn second_price_comes_from_another_node() {
    let mut pool = pool(&[(1, 1_000, 3), (1, 1_000, 4), (2, 1_000, 9)]);

    assert_eq!(pool.award(credits(50)), Ok((agent(0), credits(9))));
}

#[test]
fn price_never_exceeds_the_maximum_of_the_task() {
    let mut single_bidder = pool(&[(1, 1_000, 3)]);
    assert_eq!(
        single_bidder.award(credits(50)),
        Ok((agent(0), credits(50))),
        "there is no second price"
    );

    let mut two_bidders = pool(&[(1, 1_000, 3), (2, 1_000, 9)]);
    assert_eq!(two_bidders.award(credits(5)), Ok((agent(0), credits(5))));
}

#[test]
fn ask_above_the_payment_does_not_win() {
    let mut pool = pool(&[(1, 1_000, 3), (2, 1_000, 9)]);

    let too_expensive = NoCandidate::TooExpensive { lowest_ask: credits(3), max_price: credits(2) };
    assert_eq!(pool.award(credits(2)), Err(too_expensive));
    pool.award(credits(3)).unwrap();
    let too_expensive = NoCandidate::TooExpensive { lowest_ask: credits(6), max_price: credits(3) };
    assert_eq!(pool.award(credits(3)), Err(too_expensive), "each task in flight raises the ask");
}

#[test]
fn equal_asks_go_to_the_least_recently_assigned_agent() {
    let mut pool = pool(&[(1, 1_000, 1), (2, 1_000, 1), (3, 1_000, 1)]);

    let winners: Vec<_> = (0..6)
        .map(|_| {
            let (winner, price) = pool.award(credits(50)).unwrap();
            pool.on_task_end(&winner);
            (winner, price)
        })
        .collect();

    assert_eq!(winners, [0, 1, 2, 0, 1, 2].map(|number| (agent(number), credits(1))));
}

#[test]
fn node_without_an_ask_wins_nothing() {
    let mut pool = Pool::new(StrategyKind::Auction, LoadLimits::default());
    pool.set(&agent(1), AgentWorker { pace_us: Some(1), ..AgentWorker::default() });

    assert_eq!(pool.award(credits(50)), Err(NoCandidate::NoBids { agents: 1 }));
    assert_eq!(pool.award(credits(50)).unwrap_err(), choose_error(&mut pool));
}

#[test]
fn newcomer_is_tried_with_one_task_at_the_price_of_the_others() {
    let mut pool = pool(&[(1, 1_000, 3)]);
    pool.set(&agent(7), AgentWorker { pace_us: None, ..worker(2, 5_000, 0) });

    assert_eq!(pool.award(credits(50)), Ok((agent(7), credits(3))));
    assert_eq!(
        pool.award(credits(50)),
        Ok((agent(0), credits(50))),
        "an unmeasured agent sets no second price"
    );
}

#[test]
fn underpaid_task_waits_and_blocks_no_other() {
    let mut tasks = Tasks::default();
    let by_auction =
        TaskCommand::SetStrategy { queue: None, strategy: Some(StrategyKind::Auction) };
    apply(&mut tasks, context_at(0), by_auction).unwrap();
    let paid_task = |max_price| NewTask {
        pay: Some(Pay { max: credits(max_price), by: None }),
        ..new_task("a")
    };
    // The first task measures the agent's pace: two seconds per task.
    let first_task = super::accept(&mut tasks, vec![paid_task(50)])[0];
    let round = run_round(&tasks, 0);
    assert_eq!(round.choices[0].price, Some(price(50)));
    let choices = round.choices;
    apply(&mut tasks, context_at(0), TaskCommand::Assign { choices, max_in_flight: 10 }).unwrap();
    super::done(&mut tasks, 2 * SECOND, first_task, 1);

    let ids = super::accept(&mut tasks, vec![paid_task(1), paid_task(2), new_task("a")]);
    let round = run_round(&tasks, 2 * SECOND);

    let choice = |task, price| TaskAssignment { task, attempt: 1, agent: agent(1), price };
    assert_eq!(round.choices, [choice(ids[1], Some(price(2))), choice(ids[2], None)]);
    let too_expensive = NoCandidate::TooExpensive { lowest_ask: credits(2), max_price: credits(1) };
    assert_eq!(round.stuck.get(&queue("a")), Some(&too_expensive));
}

#[test]
fn pace_is_measured_between_completions_without_queueing() {
    let mut pace = CompletionInterval::default();
    assert_eq!(pace.value(0), None);
    // Ten concurrent tasks of ten milliseconds each, reported by two entries.
    for clock in [50, 100] {
        (0..5).for_each(|_| pace.record_completion(0, clock * MS));
    }
    assert_eq!(pace.value(0), Some(10_000));
    // Idle time does not count.
    pace.record_completion(900 * MS, 910 * MS);
    assert_eq!(pace.value(0), Some(10_000));

    (0..64).for_each(|number| pace.record_completion(0, (1_000 + 20 * number) * MS));

    let interval_us = pace.value(0).unwrap();
    assert!((18_000..=21_000).contains(&interval_us), "{interval_us}");
    assert_eq!(
        pace.value(60 * SECOND),
        Some(interval_us / 2),
        "the interval is halved after an idle minute"
    );
}

#[test]
fn failed_attempts_lengthen_the_completion_interval() {
    let mut pace = CompletionInterval::default();
    pace.record_completion(0, 10 * MS);

    pace.record_failure(10 * MS, 12 * MS, 100 * MS);

    assert_eq!(pace.value(0), Some(112_000));
}

fn choose_error(pool: &mut Pool) -> NoCandidate {
    pool.choose(&mut crate::tasks::RandomSource::new(1)).unwrap_err()
}

fn run_round(tasks: &Tasks, clock: u64) -> DispatchRound {
    let candidate = TaskCandidate {
        agent: agent(1),
        node: NODE,
        extra_capabilities: 0,
        node_load: None,
        ask: Ask::new(1_000),
        concurrency: None,
    };
    let candidates = [(queue("a"), vec![candidate])].into_iter().collect();
    Dispatcher::new(1).round(tasks, clock, &candidates, LoadLimits::default())
}

/// Returns a pool of agents, each given by its node, its price per second, and its seconds per
/// task.
fn pool(agents: &[(u8, u32, u64)]) -> Pool {
    let mut pool = Pool::new(StrategyKind::Auction, LoadLimits::default());
    for (number, (node, ask, seconds)) in agents.iter().enumerate() {
        pool.set(&agent(number), worker(*node, *ask, *seconds));
    }
    pool
}

fn worker(node: u8, ask: u32, seconds: u64) -> AgentWorker {
    let bid = Ask::new(ask).map(|ask| Bid { node: NodeId([node; 32]), ask });
    AgentWorker { pace_us: Some(seconds * 1_000_000), bid, ..AgentWorker::default() }
}

/// Returns a price payable to the only node.
fn price(amount: u64) -> Price {
    Price { to: NODE, amount: credits(amount) }
}

fn credits(amount: u64) -> Credits {
    Credits::new(amount).unwrap()
}
