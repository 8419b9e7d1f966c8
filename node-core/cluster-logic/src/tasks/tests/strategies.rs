//! Choice of the agent by each strategy.

use std::collections::{BTreeMap, VecDeque};

use covey_types::{credits::Ask, ids::Name};

use super::NODE;
use crate::tasks::{
    AgentWorker, Bid, LoadLimits, NoCandidate, NodeLoad, PeakEwma, Pool, RandomSource, StrategyKind,
};

const NO_LIMITS: LoadLimits =
    LoadLimits { in_flight: u32::MAX, cpu_percent: 100, memory_percent: 100 };
const SECOND: u64 = 1_000_000_000;

/// Equal tasks in three patterns: all in flight at once, one at a time, or sixty at a time.
#[test]
fn equal_tasks_are_spread_within_a_tenth_for_every_seed() {
    for kind in StrategyKind::ALL {
        for seed in 1..=super::seed_count(40) {
            for at_once in [1, 60, 1_000] {
                for latency_us in [None, Some(10_000)] {
                    let spread = spread(*kind, seed, at_once, latency_us);
                    assert!(spread <= 1.1, "{kind}, seed {seed}, {at_once} at once: {spread}");
                }
            }
        }
    }
}

#[test]
fn round_robin_is_even_under_churn() {
    for seed in 1..=40 {
        let mut random = RandomSource::new(seed);
        let mut pool = Pool::new(StrategyKind::RoundRobin, NO_LIMITS);
        let permanent_agents: Vec<Name> =
            (0..20).map(|number| agent_name("stays", number)).collect();
        let mut transient_agents: Vec<Name> = Vec::new();
        let mut counts = BTreeMap::new();
        for step in 0..2_000 {
            match random.below(3) {
                0 => transient_agents.push(agent_name("passes", step)),
                1 if !transient_agents.is_empty() => {
                    drop(transient_agents.swap_remove(random.below(transient_agents.len())));
                }
                _ => {}
            }
            let is_present =
                |name: &Name| permanent_agents.contains(name) || transient_agents.contains(name);
            pool.retain(is_present);
            for name in permanent_agents.iter().chain(&transient_agents) {
                pool.set(name, bidder());
            }
            *counts.entry(pool.choose(&mut random).unwrap()).or_insert(0) += 1;
        }

        let count_of = |name: &Name| counts.get(name).copied().unwrap_or(0);
        let min_count = permanent_agents.iter().map(count_of).min();
        let max_count = permanent_agents.iter().map(count_of).max();
        assert!(
            max_count.unwrap() - min_count.unwrap() <= 1,
            "seed {seed}: {min_count:?} to {max_count:?}"
        );
    }
}

#[test]
fn assigned_tasks_count_as_in_flight_before_they_start() {
    let mut pool = pool(StrategyKind::LeastLoaded, 4, bidder());
    let mut random = RandomSource::new(1);

    for _ in 0..8 {
        pool.choose(&mut random).unwrap();
    }

    assert!(pool.workers().all(|(_, worker)| worker.in_flight == 2));
}

#[test]
fn busy_node_gets_less_than_an_idle_one() {
    let mut pool = Pool::new(StrategyKind::LeastLoaded, NO_LIMITS);
    let node_load = |cpu_percent| Some(NodeLoad { cpu_percent, memory_percent: 0 });
    pool.set(&agent_name("busy", 0), AgentWorker { node_load: node_load(75), ..bidder() });
    pool.set(&agent_name("idle", 0), AgentWorker { node_load: node_load(0), ..bidder() });
    let mut random = RandomSource::new(1);

    let first_choices: Vec<Name> = (0..4).map(|_| pool.choose(&mut random).unwrap()).collect();

    assert_eq!(
        first_choices[..3],
        [agent_name("idle", 0), agent_name("idle", 0), agent_name("idle", 0)]
    );
    assert_eq!(first_choices[3], agent_name("busy", 0));
}

#[test]
fn most_specialised_is_preferred_until_it_is_full() {
    let limits = LoadLimits { in_flight: 2, ..NO_LIMITS };
    let mut pool = Pool::new(StrategyKind::Capability, limits);
    pool.set(&agent_name("able", 0), AgentWorker { extra_capabilities: 5, ..bidder() });
    pool.set(&agent_name("expert", 0), AgentWorker { extra_capabilities: 0, ..bidder() });
    let mut random = RandomSource::new(1);

    let first_choices: Vec<Name> = (0..3).map(|_| pool.choose(&mut random).unwrap()).collect();

    assert_eq!(
        first_choices,
        [agent_name("expert", 0), agent_name("expert", 0), agent_name("able", 0)]
    );
}

#[test]
fn shares_are_in_proportion_to_speed() {
    let mut pool = Pool::new(StrategyKind::Performance, NO_LIMITS);
    for (number, latency) in [10_000, 20_000, 40_000].into_iter().enumerate() {
        let worker = AgentWorker { latency_us: Some(latency), ..bidder() };
        pool.set(&agent_name("agent", number), worker);
    }
    let counts = choose(&mut pool, 700);

    assert_eq!(counts, [400, 200, 100]);
}

#[test]
fn new_agent_gets_one_task_until_its_speed_is_measured() {
    for kind in [StrategyKind::Performance, StrategyKind::PowerOfTwo, StrategyKind::Auction] {
        let speed = Some(10_000);
        let measured_worker = AgentWorker { latency_us: speed, pace_us: speed, ..bidder() };
        let mut pool = pool(kind, 9, measured_worker);
        pool.set(&agent_name("newcomer", 0), bidder());
        let mut random = RandomSource::new(7);

        for _ in 0..500 {
            pool.choose(&mut random).unwrap();
        }

        let newcomer = pool.workers().find(|(name, _)| **name == agent_name("newcomer", 0));
        assert_eq!(newcomer.unwrap().1.in_flight, 1, "{kind}");
    }
}

#[test]
fn power_of_two_choices_avoids_a_slow_agent() {
    for seed in 1..=20 {
        let mut pool =
            pool(StrategyKind::PowerOfTwo, 9, AgentWorker { latency_us: Some(10_000), ..bidder() });
        let slow = agent_name("slow", 0);
        pool.set(&slow, AgentWorker { latency_us: Some(100_000), ..bidder() });
        let mut random = RandomSource::new(seed);
        let mut slow_count = 0;

        for _ in 0..1_000 {
            let name = pool.choose(&mut random).unwrap();
            slow_count += usize::from(name == slow);
            pool.on_task_end(&name);
        }

        assert!(slow_count < 10, "seed {seed}: {slow_count} of 1,000");
    }
}

#[test]
fn overloaded_is_distinguished_from_incapable() {
    for kind in StrategyKind::ALL {
        let limits = LoadLimits { in_flight: 1, cpu_percent: 90, memory_percent: 95 };
        let mut pool = Pool::new(*kind, limits);
        let mut random = RandomSource::new(1);
        assert_eq!(pool.choose(&mut random), Err(NoCandidate::NoSuitableAgent));
        let high_cpu = NodeLoad { cpu_percent: 91, memory_percent: 0 };
        pool.set(&agent_name("hot", 0), AgentWorker { node_load: Some(high_cpu), ..bidder() });
        let high_memory = NodeLoad { cpu_percent: 0, memory_percent: 96 };
        pool.set(&agent_name("full", 0), AgentWorker { node_load: Some(high_memory), ..bidder() });
        pool.set(&agent_name("one", 0), bidder());

        assert_eq!(pool.choose(&mut random), Ok(agent_name("one", 0)), "{kind}");

        let overloaded = NoCandidate::AllOverloaded { agents: 3 };
        assert_eq!(pool.choose(&mut random), Err(overloaded), "{kind}");
        pool.on_task_end(&agent_name("one", 0));
        assert_eq!(pool.choose(&mut random), Ok(agent_name("one", 0)), "{kind}");
    }
}

#[test]
fn no_strategy_chooses_a_departed_agent() {
    for kind in StrategyKind::ALL {
        for seed in 1..=20 {
            let mut pool = pool(*kind, 20, bidder());
            let mut random = RandomSource::new(seed);
            let departed_agent = agent_name("agent", random.below(20));
            choose(&mut pool, random.below(100));

            pool.retain(|name| *name != departed_agent);

            for _ in 0..200 {
                assert_ne!(
                    pool.choose(&mut random).unwrap(),
                    departed_agent,
                    "{kind}, seed {seed}"
                );
            }
        }
    }
}

#[test]
fn latency_estimate_follows_a_peak_at_once_and_decays() {
    let mut latency = PeakEwma::new(0, 10_000);

    latency.observe(SECOND, 100_000);
    assert_eq!(latency.value(SECOND), 100_000);
    latency.observe(2 * SECOND, 10_000);
    let estimate_us = latency.value(2 * SECOND);
    assert!((90_000..100_000).contains(&estimate_us), "{estimate_us}");

    assert_eq!(latency.value(12 * SECOND), estimate_us / 2);
    assert!(latency.value(u64::MAX) >= 1);
}

/// Returns the number of tasks of the busiest agent relative to the mean.
fn spread(kind: StrategyKind, seed: u64, at_once: usize, latency_us: Option<u64>) -> f64 {
    let agents = 50;
    let tasks = 1_000;
    let worker = AgentWorker { latency_us, pace_us: latency_us, ..bidder() };
    let mut pool = pool(kind, agents, worker);
    let mut random = RandomSource::new(seed);
    let mut counts = BTreeMap::<Name, u32>::new();
    let mut in_flight = VecDeque::new();
    for _ in 0..tasks {
        if in_flight.len() == at_once {
            pool.on_task_end(&in_flight.pop_front().unwrap());
        }
        let name = pool.choose(&mut random).unwrap();
        *counts.entry(name.clone()).or_default() += 1;
        in_flight.push_back(name);
    }
    f64::from(*counts.values().max().unwrap()) / (f64::from(tasks) / 50.0)
}

/// Selects an agent `times` times, and returns the number of choices of each chosen agent, by name.
fn choose(pool: &mut Pool, times: usize) -> Vec<u32> {
    let mut random = RandomSource::new(5);
    let mut counts = BTreeMap::<Name, u32>::new();
    for _ in 0..times {
        *counts.entry(pool.choose(&mut random).unwrap()).or_default() += 1;
    }
    counts.into_values().collect()
}

fn pool(kind: StrategyKind, agents: usize, worker: AgentWorker) -> Pool {
    let mut pool = Pool::new(kind, NO_LIMITS);
    (0..agents).for_each(|number| pool.set(&agent_name("agent", number), worker));
    pool
}

/// Returns an agent on a node with the common price.
fn bidder() -> AgentWorker {
    let bid = Ask::new(1_000).map(|ask| Bid { node: NODE, ask });
    AgentWorker { bid, ..AgentWorker::default() }
}

fn agent_name(stem: &str, number: usize) -> Name {
    Name::new(&format!("{stem}-{number}")).unwrap()
}
