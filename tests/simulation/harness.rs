//! Runs a test for many seeds and reports the first failure.

use std::{
    ops::Range,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use covey_node_logic::{Command, CommandOutcome};
use covey_simulator::{
    Setup, World,
    invariant::{self, Invariant, Violation},
    workload,
};
use covey_types::{Name, agent::AgentSpec};

/// Number of threads: the cores of the smallest supported test machine.
const THREADS: usize = 2;

/// Time after which a property that has been reached is checked again.
const STABLE_SPAN: Duration = Duration::from_secs(3);

/// Runs `test` for each seed, or for those in `COVEY_SEED`; panics with the lowest failing seed.
pub(crate) fn each_seed(
    topic: &str,
    seeds: Range<u64>,
    test: impl Fn(u64) -> Result<(), Violation> + Sync,
) {
    if let Some((seed, reason)) = find_failure(seeds, sample_span(), test) {
        panic!(
            "seed {seed}: {reason}\nreplay: COVEY_SEED={seed} cargo test \
             -p covey-simulator --test simulation {topic}"
        );
    }
}

/// Returns the lowest seed for which `test` fails, and the reason.
pub(crate) fn first_failure(
    seeds: Range<u64>,
    test: impl Fn(u64) -> Result<(), Violation> + Sync,
) -> Option<(u64, String)> {
    find_failure(seeds, None, test)
}

/// Returns the lowest failing seed with its reason. No further seed is started once `span` has
/// passed.
fn find_failure(
    seeds: Range<u64>,
    span: Option<Duration>,
    test: impl Fn(u64) -> Result<(), Violation> + Sync,
) -> Option<(u64, String)> {
    let seeds = seeds_from_env().unwrap_or(seeds);
    let next = AtomicU64::new(seeds.start);
    let is_over = Arc::new(AtomicBool::new(span == Some(Duration::ZERO)));
    if let Some(span) = span {
        let is_over = Arc::clone(&is_over);
        std::thread::spawn(move || {
            std::thread::sleep(span);
            is_over.store(true, Ordering::Relaxed);
        });
    }
    let failures = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for _ in 0..THREADS {
            scope.spawn(|| {
                while failures.lock().unwrap().is_empty() {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    let is_late = seed > seeds.start && is_over.load(Ordering::Relaxed);
                    if seed >= seeds.end || is_late {
                        break;
                    }
                    if let Err(reason) = run_seed(seed, &test) {
                        failures.lock().unwrap().push((seed, reason));
                    }
                }
            });
        }
    });
    failures.into_inner().unwrap().into_iter().min()
}

/// Returns `true` in a run that takes a sample of the seeds.
pub(crate) fn is_sampled() -> bool {
    sample_span().is_some()
}

/// Time after which a test starts no further seed: `COVEY_SEED_SECONDS`; `None` runs all.
fn sample_span() -> Option<Duration> {
    let text = std::env::var("COVEY_SEED_SECONDS").ok()?;
    Some(Duration::from_secs(text.parse().expect("COVEY_SEED_SECONDS is a number")))
}

/// Seeds in `COVEY_SEED`: one, or a range such as `1000..9000`.
fn seeds_from_env() -> Option<Range<u64>> {
    let text = std::env::var("COVEY_SEED").ok()?;
    let number = |text: &str| text.parse::<u64>().expect("COVEY_SEED is a number or a range");
    Some(match text.split_once("..") {
        Some((first, end)) => number(first)..number(end),
        None => number(&text)..number(&text) + 1,
    })
}

/// Runs `test` for one seed, and returns a violation or a panic as text.
pub(crate) fn run_seed(
    seed: u64,
    test: impl Fn(u64) -> Result<(), Violation>,
) -> Result<(), String> {
    match catch_unwind(AssertUnwindSafe(|| test(seed))) {
        Ok(result) => result.map_err(|violation| violation.to_string()),
        Err(panic) => {
            let text = panic.downcast_ref::<String>().cloned();
            let text = text.or_else(|| panic.downcast_ref::<&str>().map(|s| (*s).to_owned()));
            Err(text.unwrap_or_else(|| "a panic without a message".to_owned()))
        }
    }
}

/// Returns the options of a world, with a printed trace if `COVEY_TRACE` is set.
pub(crate) fn setup(seed: u64, machines: usize) -> Setup {
    Setup { verbose: std::env::var_os("COVEY_TRACE").is_some(), ..Setup::new(seed, machines) }
}

/// Waits until all invariants hold, checked every half second, and still hold three seconds later.
pub(crate) fn settle(world: &mut World, limit: Duration) -> Result<(), Violation> {
    settle_to(world, limit, invariant::check)
}

/// Waits until `property` holds, checked every half second, and still holds three seconds later.
pub(crate) fn settle_to(
    world: &mut World,
    limit: Duration,
    property: Invariant,
) -> Result<(), Violation> {
    world.rest();
    let end = world.now() + limit;
    loop {
        world.run_for(Duration::from_millis(500));
        match property(world) {
            // A deferred event is a change yet to come, on which the nodes must agree too.
            Ok(()) if world.now() < end && world.has_deferred_event_within(STABLE_SPAN) => {}
            Ok(()) => break,
            Err(violation) if world.now() >= end => return Err(violation),
            Err(_) => {}
        }
    }
    world.run_for(STABLE_SPAN);
    // Repeated events are aggregated and written seconds later, so one may still be pending.
    property(world).or_else(|_| {
        world.run_for(Duration::from_millis(500));
        property(world)
    })
}

/// Runs for `span` while `property` holds, checked every quarter of a second.
pub(crate) fn run_while(
    world: &mut World,
    span: Duration,
    property: Invariant,
) -> Result<(), Violation> {
    let end = world.now() + span;
    while world.now() < end {
        world.run_for(Duration::from_millis(250));
        property(world)?;
    }
    Ok(())
}

pub(crate) fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

/// Starts an agent, waits until every node reports the agent as running, and returns the machine.
pub(crate) fn run_agent(world: &mut World, index: usize, name: &Name) -> usize {
    let result = world.ask(index, workload::start(name.clone(), false));
    assert_eq!(result, Some(Ok(CommandOutcome::Done)));
    assert!(
        world.run_until(Duration::from_secs(5), |world| runs_everywhere(world, name)),
        "{name} does not run: {:?} {:?}",
        world.instances(name),
        world.agent(index, name)
    );
    world.instances(name)[0].0
}

/// Requests the start of an agent, and waits for the acknowledgement.
pub(crate) fn start_agent(world: &mut World, index: usize, spec: AgentSpec) {
    let start = Command::StartAgent { spec: Box::new(spec), pin: None, replace: false };
    assert_eq!(world.ask(index, start), Some(Ok(CommandOutcome::Done)));
}

/// Waits until each agent has one instance and every node knows where.
pub(crate) fn all_run(world: &mut World, names: &[Name], limit: Duration) -> bool {
    world.run_until(limit, |world| names.iter().all(|name| runs_everywhere(world, name)))
}

/// Returns the machine that runs an agent.
pub(crate) fn machine_of(world: &World, name: &Name) -> usize {
    world.instances(name)[0].0
}

/// Returns the number of starts of an agent.
pub(crate) fn starts(world: &World, name: &Name) -> usize {
    world.starts.iter().filter(|start| start.name == *name).count()
}

/// Returns the reasons that keep an agent from running; `None` unless all live nodes report the
/// same.
pub(crate) fn waiting_reasons(world: &World, name: &Name) -> Option<Vec<String>> {
    let mut reports = world
        .live()
        .map(|(index, _)| world.agent(index, name).map(|view| view.waiting));
    let first = reports.next()?;
    if reports.all(|other| other == first) {
        first
    } else {
        None
    }
}

/// Returns `true` if an agent has one instance, and every live node knows both its status and its
/// route, which are replicated separately.
pub(crate) fn runs_everywhere(world: &World, name: &Name) -> bool {
    let [(host, _)] = world.instances(name)[..] else {
        return false;
    };
    let id = world.id(host);
    world.live().all(|(index, _)| {
        let view = world.agent(index, name);
        let runs = view.is_some_and(|view| {
            view.node == Some(id) && view.phase == Some(covey_types::agent::AgentPhase::Running)
        });
        runs && world.route(index, name).is_some_and(|route| route.node == id)
    })
}

/// Returns the command that registers a name for the node itself.
pub(crate) fn register(name: &Name) -> Command {
    Command::Register { names: vec![(name.clone(), std::collections::BTreeMap::new())] }
}
