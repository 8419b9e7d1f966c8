//! Size of the stores over 365 days of work. The computers run for some minutes of each day.

use std::time::Duration;

use covey_cluster_logic::{
    cluster_state::{ClusterState, ProposalEntry},
    request_key::{IdempotencyKey, RequestKey},
    tasks::{AttemptEnd, NewTask, Settlement, TaskAssignment, TaskCommand, TaskPayload, TaskValue},
};
use covey_node_logic::Command;
use covey_simulator::{World, trace::Trace, workload};
use covey_types::{
    NodeId, Wall,
    agent::{PartitionClass, TaskPriority},
    wire,
};

use crate::{
    data::spec,
    harness::{all_run, name, setup, start_agent},
};

const DAYS: u64 = 365;
/// Day by which every history has reached its limit; the longest keeps six weeks.
const FULL_DAY: usize = 90;
const DAY_MS: u64 = 86_400_000;
/// Number of tasks in a day, which fills the list of ended tasks in fifty days.
const DAILY_TASKS: u64 = 200;

/// Each day has writes to a data folder, an update, a crash, a temporary agent, and a power cut.
#[test]
fn events_values_and_snapshots_are_bounded_over_a_year() {
    let mut world = World::cluster(setup(1, 3));
    world.trace = Trace::none();
    world.found_group();
    world.rest();
    let agents = ["notes", "web"].map(name);
    let [notes, web] = &agents;
    start_agent(&mut world, 0, spec(notes, PartitionClass::default()));
    start_agent(&mut world, 0, workload::spec(web.clone()));
    let mut sizes = Vec::new();

    for (day, machine) in (0..DAYS).zip((0..3).cycle()) {
        assert!(all_run(&mut world, &agents, Duration::from_mins(3)), "day {day}");
        world.crash_agent(world.instances(notes)[0].0, notes);
        let mut spec = Box::new(workload::spec(web.clone()));
        spec.limits.handle_ms += day + 1;
        let update = Command::StartAgent { spec, pin: None, replace: true };
        world.ask(machine, update).unwrap().unwrap();
        start_agent(&mut world, machine, workload::spec(name("trial")));
        for _ in 0..7 {
            let _count = world.call(machine, notes);
            world.run_for(Duration::from_secs(10));
        }
        world
            .ask(machine, Command::RemoveAgent { name: name("trial") })
            .unwrap()
            .unwrap();
        world.run_for(Duration::from_secs(2));
        let disks = || world.machines().iter().map(|machine| &machine.disk);
        let day_sizes: [usize; 3] = [
            disks().map(|disk| disk.events.len()).sum(),
            disks().map(|disk| disk.shared_writes().count()).sum(),
            (0..3)
                .map(|machine| world.catalog(machine, notes).snapshots.len())
                .max()
                .unwrap(),
        ];
        sizes.push(day_sizes);
        (0..3).for_each(|machine| world.power_off(machine));
        for machine in 0..3 {
            // A day, less the time in which the computers ran.
            world.jump_clock(machine, 86_328_000);
            world.boot(machine);
        }
    }

    for (index, store) in ["events", "shared values", "snapshots"].into_iter().enumerate() {
        assert_bounded(store, &sizes.iter().map(|day| day[index]).collect::<Vec<_>>());
    }
}

#[test]
fn snapshot_of_the_raft_log_is_bounded_over_a_year() {
    let node = NodeId([1; 32]);
    let mut state = ClusterState::default();
    let mut sizes = Vec::new();

    for number in 1..=DAYS * DAILY_TASKS {
        let now_ms = number * DAY_MS / DAILY_TASKS;
        for (step, command) in life_of_task(state.tasks().next_id()).into_iter().enumerate() {
            let mut entry = ProposalEntry::new(node, Wall(now_ms), command);
            entry.clock = now_ms * 1_000_000;
            let key = IdempotencyKey::new(&format!("{number}-{step}")).unwrap();
            entry.key = Some(RequestKey::new(key, node, None, &entry.proposal));
            state.apply(entry).unwrap();
        }
        if number.is_multiple_of(DAILY_TASKS) {
            sizes.push(wire::encode(&state).len());
        }
    }

    assert_eq!(state.tasks().open_count(), 0);
    assert_bounded("bytes of the cluster state", &sizes);
}

/// Returns the commands that submit, assign and complete a task.
fn life_of_task(task: u64) -> [TaskCommand; 3] {
    let new_task = NewTask {
        queue: "work".parse().unwrap(),
        payload: TaskPayload::Call { method: "do".to_owned(), params: "1".to_owned() },
        priority: TaskPriority::Normal,
        ttl_ms: None,
        timeout_ms: NewTask::TIMEOUT_MS,
        attempts: NewTask::ATTEMPTS,
        key: None,
        session: None,
        pay: None,
        trace: None,
        map: None,
        signature: None,
    };
    let choice = TaskAssignment { task, attempt: 1, agent: name("worker"), price: None };
    let end = AttemptEnd::Done { value: TaskValue::Response("2".to_owned()), took_us: 1_000 };
    [
        TaskCommand::Submit(vec![new_task]),
        TaskCommand::Assign { choices: vec![choice], max_in_flight: 1 },
        TaskCommand::Settle(vec![Settlement { task, attempt: 1, agent: name("worker"), end }]),
    ]
}

/// Checks that no later day exceeds the peak up to [`FULL_DAY`] by more than a tenth.
fn assert_bounded(store: &str, sizes: &[usize]) {
    let (early, late) = sizes.split_at(FULL_DAY);
    let [early, late] = [early, late].map(|days| *days.iter().max().unwrap());
    println!("{store}: at most {early} in the first days, and {late} afterwards");
    assert!(early > 0 && late <= early + early / 10, "{store}: {sizes:?}");
}
