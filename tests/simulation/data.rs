//! Agents with data folders: every instance starts from the newest reachable snapshot.

use std::time::Duration;

use covey_node_logic::{
    Command,
    problems::{Operation, ProblemKind},
};
use covey_simulator::{World, invariant::Violation, workload};
use covey_types::{
    Name,
    agent::{AgentSpec, DataFolder, PartitionClass, Program, ProgramPolicy, Runtime},
    audience::Audience,
    certificate::Role,
};

use crate::harness::{all_run, each_seed, machine_of, name, settle, setup, start_agent};

const SOON: Duration = Duration::from_secs(8);
/// Number of calls that `write` makes; each adds one byte to the folder.
const WRITE_COUNT: u64 = 100;

/// After a power failure, the node without a replica is back first.
#[test]
fn agent_waits_for_the_nodes_with_its_folder_for_every_seed() {
    each_seed("data::agent_waits", 0..200, |seed| {
        let (mut world, agent) = cluster_with_written_agent(seed, PartitionClass::default());
        // A snapshot is taken each second, and published once another node has it.
        world.run_for(Duration::from_secs(5));
        let has_copy = |index: usize| versions(&world, &agent)[index].is_some();
        let machine_without_copy = (0..3).find(|index| !has_copy(*index)).unwrap();

        (0..3).for_each(|index| world.power_off(index));
        world.boot(machine_without_copy);
        world.run_for(Duration::from_secs(60));
        let early_copies = world.instances(&agent);
        world.boot_all();
        settle(&mut world, Duration::from_secs(40))?;

        let actual = (early_copies.len(), world.count(&agent));
        if actual == (0, Some(WRITE_COUNT)) {
            return Ok(());
        }
        Err(Violation::new("waits for its folder", format!("{actual:?}")))
    });
}

#[test]
fn data_stays_on_its_system_unless_the_agent_lists_others_for_every_seed() {
    each_seed("data::data_stays_on_its_system", 0..5, |seed| {
        for listed_systems in [&[][..], &["linux", "macos"]] {
            let mut two_systems = setup(seed, 2);
            two_systems.systems.insert(1, "macos");
            let mut world = World::cluster(two_systems);
            world.found_group();
            let agent = name("notes");
            let mut spec = spec(&agent, PartitionClass::default());
            spec.placement.os = listed_systems.iter().map(|os| (*os).to_owned()).collect();
            start_agent(&mut world, 0, spec);
            assert!(all_run(&mut world, std::slice::from_ref(&agent), SOON), "seed {seed}");
            assert!(world.call(0, &agent).is_some(), "seed {seed}");
            world.run_for(Duration::from_secs(5));
            let primary = machine_of(&world, &agent);
            let other = 1 - primary;

            let to = Some(world.id(other));
            drop(world.ask(0, Command::MoveAgent { name: agent.clone(), to }));
            world.run_for(SOON);
            world.command(primary, Command::Leave);
            world.run_for(Duration::from_secs(90));

            let has_moved = world.instances(&agent).iter().any(|(at, _)| *at == other);
            let has_copy = world.catalog(other, &agent).tips().next().is_some();
            if has_moved == listed_systems.is_empty() || !has_copy {
                let actual = format!("{listed_systems:?}: moved {has_moved}, copy {has_copy}");
                return Err(Violation::new("stays on its system", actual));
            }
        }
        Ok(())
    });
}

/// After a power failure, the primary stays off.
#[test]
fn waiting_agent_is_a_problem_and_protects_its_primary_for_every_seed() {
    each_seed("data::waiting_agent_is", 0..10, |seed| {
        let (mut world, agent) = cluster_with_written_agent(seed, PartitionClass::default());
        world.run_for(Duration::from_secs(5));
        let primary = machine_of(&world, &agent);
        let observer = (primary + 1) % 3;
        let retire = Operation::Retire(world.id(primary));
        // Returns whether the open problem offers a snapshot (`None` without a problem), and the
        // number of agents whose data the primary's retirement would endanger.
        let state = |world: &World| {
            let node = world.node(observer).unwrap();
            let wait = node
                .problems()
                .into_iter()
                .find(|problem| problem.kind == ProblemKind::DataWaiting);
            let offers_snapshot = wait.map(|wait| wait.remedies[0].snapshot_taken.is_some());
            (offers_snapshot, node.data_at_stake(&retire).len())
        };
        let before = state(&world);

        (0..3).for_each(|index| world.power_off(index));
        (0..3)
            .filter(|index| *index != primary)
            .for_each(|index| world.boot(index));
        world.run_for(Duration::from_secs(60));
        let while_waiting = state(&world);
        world.boot_all();
        settle(&mut world, Duration::from_secs(60))?;
        world.run_for(SOON);

        let actual = [before, while_waiting, state(&world)];
        if actual == [(None, 0), (Some(true), 1), (None, 0)] {
            return Ok(());
        }
        Err(Violation::new("waiting is a problem", format!("{actual:?}")))
    });
}

#[test]
fn member_that_stays_off_after_a_restart_of_all_keeps_its_name() {
    let (mut world, agent) = cluster_with_written_agent(0, PartitionClass::default());
    world.run_for(Duration::from_secs(5));
    let primary = machine_of(&world, &agent);
    let observer = (primary + 1) % 3;
    let primary_name = world.node_view(observer, primary).unwrap().name;
    assert_ne!(primary_name, world.id(primary).short());

    (0..3).for_each(|index| world.power_off(index));
    (0..3)
        .filter(|index| *index != primary)
        .for_each(|index| world.boot(index));
    world.run_for(Duration::from_secs(60));

    let placement = world.node(observer).unwrap().explain(&agent).unwrap();
    let reason = format!("waits for {primary_name}, which may have its newest data");
    assert!(placement.waiting.contains(&reason), "{placement:?}");
    assert!(
        placement
            .candidates
            .iter()
            .any(|candidate| candidate.name == primary_name)
    );
}

#[test]
fn reported_risk_outlasts_the_stop_of_its_agent() {
    let (mut world, agent) = cluster_with_written_agent(0, PartitionClass::default());
    let primary = machine_of(&world, &agent);
    let has_risk = |world: &World| {
        world
            .node(primary)
            .unwrap()
            .data_status(&agent)
            .unwrap()
            .risk
            .is_some()
    };
    world.run_for(SOON);
    world.unplug(primary);
    assert!(world.call(primary, &agent).is_some());
    assert!(world.run_until(Duration::from_mins(2), has_risk));

    drop(world.ask(primary, Command::StopAgent { name: agent.clone() }));

    assert!(!world.run_until(SOON, |world| !has_risk(world)));
}

/// The computers of a stopped agent are removed one after the other.
#[test]
fn last_computer_with_a_stopped_agent_is_protected_for_every_seed() {
    each_seed("data::last_computer", 0..10, |seed| {
        let (mut world, agent) = cluster_with_written_agent(seed, PartitionClass::default());
        drop(world.ask(0, Command::StopAgent { name: agent }));
        world.run_for(SOON);
        let retire = Operation::Retire(world.id(0));

        for index in [1, 2] {
            let node = world.id(index);
            drop(world.ask(0, Command::Revoke { node }));
            world.power_off(index);
            world.run_for(Duration::from_secs(60));
        }

        let node = world.node(0).unwrap();
        let mut problems = node.problems();
        problems.retain(|problem| problem.kind == ProblemKind::DataUnprotected);
        let is_notice = matches!(&problems[..], [problem] if problem.is_notice());
        let at_stake =
            [retire, Operation::Stop].map(|operation| node.data_at_stake(&operation).len());
        if is_notice && at_stake == [1, 0] {
            return Ok(());
        }
        Err(Violation::new("last computer", format!("{problems:?} {at_stake:?}")))
    });
}

/// The second instance starts after the end of the first, from the snapshot that was taken then.
#[test]
fn exclusive_agent_takes_its_folder_along_for_every_seed() {
    each_seed("data::exclusive_agent_takes", 0..200, |seed| {
        let (mut world, agent) = cluster_with_written_agent(seed, PartitionClass::Exclusive);
        let to = (machine_of(&world, &agent) + 1) % 3;
        let pin = Some(world.id(to));

        drop(world.ask(0, Command::MoveAgent { name: agent.clone(), to: pin }));
        let has_moved = |world: &World| {
            matches!(world.instances(&agent)[..], [(at, _)] if at == to)
                && world.count(&agent).is_some()
        };
        let is_moved = world.run_until(Duration::from_secs(20), has_moved);

        let actual = (is_moved, world.count(&agent));
        if actual == (true, Some(WRITE_COUNT)) {
            return Ok(());
        }
        Err(Violation::new("takes its folder along", format!("{actual:?}")))
    });
}

#[test]
fn agent_and_its_folder_leave_a_new_observer_for_every_seed() {
    each_seed("data::leaves_an_observer", 0..50, |seed| {
        let (mut world, agent) = cluster_with_written_agent(seed, PartitionClass::default());
        let host = machine_of(&world, &agent);

        let demotion = Command::SetRole { node: world.id(host), role: Role::Observer };
        drop(world.ask((host + 1) % 3, demotion));
        let is_moved = world.run_until(Duration::from_secs(20), |world| {
            matches!(world.instances(&agent)[..], [(at, _)] if at != host)
                && world.count(&agent).is_some()
        });

        let actual = (is_moved, world.count(&agent));
        if actual == (true, Some(WRITE_COUNT)) {
            return Ok(());
        }
        Err(Violation::new("leaves an observer", format!("{actual:?}")))
    });
}

/// The second machine is a worker that runs only the programs of its own user.
#[test]
fn replicas_stay_on_nodes_that_may_run_the_agent_for_every_seed() {
    each_seed("data::replicas_stay_on_nodes", 0..50, |seed| {
        let mut world = cluster(seed);
        let node = world.id(1);
        let role = Role::Worker;
        drop(world.ask(0, Command::SetRole { node, role }));
        drop(world.ask(1, Command::SetPrograms { programs: ProgramPolicy::Own }));
        world.run_for(Duration::from_secs(1));
        let agent = write(&mut world, PartitionClass::default());
        world.run_for(Duration::from_secs(5));

        let may_read = |index| world.node(0).unwrap().may_read_data(&agent, world.id(index));
        let has_copy = versions(&world, &agent).map(|version| version.is_some());
        let actual = [has_copy, [0, 1, 2].map(may_read)];
        if actual == [[true, false, true]; 2] {
            return Ok(());
        }
        Err(Violation::new("copies stay", format!("{actual:?}")))
    });
}

/// The second machine is a worker that states that it runs the programs of all.
#[test]
fn snapshots_and_logs_reach_a_worker_only_if_the_owner_lists_it() {
    let mut world = cluster(1);
    let node = world.id(1);
    drop(world.ask(0, Command::SetRole { node, role: Role::Worker }));
    drop(world.ask(1, Command::SetPrograms { programs: ProgramPolicy::Cluster }));
    world.run_for(Duration::from_secs(1));
    let agent = write(&mut world, PartitionClass::default());
    world.run_for(Duration::from_secs(5));

    assert_eq!(versions(&world, &agent).map(|version| version.is_some()), [true, false, true]);
    assert!(!world.node(0).unwrap().may_read_data(&agent, node));
    assert_eq!(world.node(0).unwrap().log_keeper(&agent), Some(world.id(2)));

    let mut spec = Box::new(spec(&agent, PartitionClass::default()));
    spec.placement.keepers = Audience::Only([node].into());
    let result = world.ask(0, Command::StartAgent { spec, pin: None, replace: true });

    assert!(matches!(result, Some(Ok(_))), "{result:?}");
    let is_copied = |world: &World| versions(world, &agent)[1].is_some();
    assert!(world.run_until(Duration::from_secs(60), is_copied));
    assert_eq!(world.node(0).unwrap().log_keeper(&agent), Some(node));
    assert!(!world.node(0).unwrap().may_keep_data(&agent, world.id(2)));
}

#[test]
fn next_node_gets_the_replicas_that_do_not_fit_for_every_seed() {
    each_seed("data::next_node_gets", 0..50, |seed| {
        let (mut world, agent) = cluster_with_written_agent(seed, PartitionClass::default());
        world.run_for(Duration::from_secs(5));
        let home = machine_of(&world, &agent);
        let before = versions(&world, &agent);
        let is_backup = |index: &usize| *index != home && before[*index].is_some();
        let full_machine = (0..3).find(is_backup).unwrap();

        world.full_disks.insert(full_machine);
        assert!(world.call(0, &agent).is_some(), "seed {seed}");
        world.run_for(Duration::from_secs(5));

        let after = versions(&world, &agent);
        let third_machine = 3 - home - full_machine;
        if after[home] > before[home]
            && after[third_machine] == after[home]
            && after[full_machine] == before[full_machine]
        {
            return Ok(());
        }
        Err(Violation::new(
            "next node gets the copies",
            format!("{full_machine}: {before:?} {after:?}"),
        ))
    });
}

/// A snapshot takes longer than the interval between two snapshots.
#[test]
fn newest_snapshot_on_two_nodes_is_known_for_every_seed() {
    each_seed("data::newest_snapshot_on_two", 0..50, |seed| {
        let (mut world, agent) = cluster_with_written_agent(seed, PartitionClass::default());
        world.slow_copies = Some(Duration::from_millis(1_500));

        for _ in 0..10 {
            assert!(world.call(0, &agent).is_some(), "seed {seed}");
            world.run_for(Duration::from_secs(1));
        }

        let known_size = world
            .agent(0, &agent)
            .and_then(|agent| agent.data)
            .map(|data| data.size);
        if known_size >= Some(WRITE_COUNT + 5) {
            return Ok(());
        }
        Err(Violation::new("newest copy is known", format!("{known_size:?}")))
    });
}

/// With all defaults, and without a person.
#[test]
fn standby_continues_after_a_loss_that_it_saw_for_every_seed() {
    each_seed("data::standby_continues", 0..100, |seed| {
        let (mut world, agent) = cluster_with_written_agent(seed, PartitionClass::default());
        world.run_for(Duration::from_secs(5));

        world.power_off(machine_of(&world, &agent));
        world.run_for(Duration::from_secs(28));
        let early_count = world.count(&agent);
        world.run_for(Duration::from_secs(7));

        expect(
            "continues after the wait",
            (early_count, world.count(&agent)),
            (None, Some(WRITE_COUNT)),
        )
    });
}

#[test]
fn person_starts_an_agent_whose_loss_nobody_saw_for_every_seed() {
    each_seed("data::person_starts", 0..50, |seed| {
        let (mut world, agent) = cluster_with_written_agent(seed, PartitionClass::default());
        world.run_for(Duration::from_secs(5));
        let primary = machine_of(&world, &agent);
        let survivor = (primary + 1) % 3;
        (0..3).for_each(|index| world.power_off(index));
        (0..3)
            .filter(|index| *index != primary)
            .for_each(|index| world.boot(index));
        world.run_for(Duration::from_secs(90));
        let wait = world
            .node(survivor)
            .unwrap()
            .data_status(&agent)
            .and_then(|status| status.wait);
        let offer = wait.map(|wait| (wait.primary, wait.offer.map(|offer| offer.files.size)));

        drop(world.ask(survivor, Command::AcceptDataLoss { name: agent.clone() }));
        world.run_for(Duration::from_secs(5));

        let expected = (Some((world.id(primary), Some(WRITE_COUNT))), Some(WRITE_COUNT));
        expect("starts from the offer", (offer, world.count(&agent)), expected)
    });
}

/// The node then stops gracefully, and the others still do not start from their snapshot.
#[test]
fn agent_whose_snapshots_fail_stays_with_its_data_for_every_seed() {
    each_seed("data::agent_whose_snapshots", 0..50, |seed| {
        let (mut world, agent) = cluster_with_written_agent(seed, PartitionClass::default());
        world.run_for(Duration::from_secs(5));
        let primary = machine_of(&world, &agent);
        let node = world.id(primary);
        let to = Some(world.id((primary + 1) % 3));
        world.full_disks.insert(primary);
        assert!(world.call(0, &agent).is_some(), "seed {seed}");

        drop(world.ask(0, Command::MoveAgent { name: agent.clone(), to }));
        drop(world.ask(0, Command::Drain { node, deadline: Duration::from_secs(5) }));
        world.run_for(Duration::from_secs(15));
        let after_drain = (machine_of(&world, &agent), world.count(&agent));
        world.command(primary, Command::Leave);
        world.run_for(Duration::from_secs(20));
        world.kill(primary);
        world.run_for(Duration::from_secs(90));

        expect(
            "stays",
            (after_drain, world.count(&agent)),
            ((primary, Some(WRITE_COUNT + 1)), None),
        )
    });
}

/// The drained node keeps its last snapshot, which is dated two hours after all later ones.
#[test]
fn snapshot_of_a_clock_that_was_ahead_rolls_nothing_back_for_every_seed() {
    const LEAD_MS: i64 = 2 * 3_600_000;
    each_seed("data::snapshot_of_a_clock", 0..20, |seed| {
        let (mut world, agent) = cluster_with_written_agent(seed, PartitionClass::default());
        let first_primary = machine_of(&world, &agent);
        let node = world.id(first_primary);
        world.jump_clock(first_primary, LEAD_MS);
        world.run_for(Duration::from_secs(25));
        assert!(world.crash_agent(first_primary, &agent), "seed {seed}");
        world.run_for(Duration::from_secs(10));
        assert!(world.call(0, &agent).is_some(), "seed {seed}");
        world.run_for(Duration::from_secs(5));
        world.jump_clock(first_primary, -LEAD_MS);
        world.run_for(Duration::from_secs(70));
        drop(world.ask(0, Command::Drain { node, deadline: Duration::from_secs(5) }));
        world.run_for(Duration::from_secs(15));
        assert!(world.call(0, &agent).is_some(), "seed {seed}");

        drop(world.ask(0, Command::RestartAgent { name: agent.clone() }));
        world.run_for(Duration::from_secs(15));
        let after_restart = world.count(&agent);
        world.power_off(machine_of(&world, &agent));
        world.run_for(Duration::from_secs(45));

        let actual = [after_restart, world.count(&agent)];
        expect("keeps the later writes", actual, [Some(WRITE_COUNT + 2); 2])
    });
}

#[test]
fn data_of_a_stopped_agent_leaves_drained_nodes_for_every_seed() {
    each_seed("data::data_of_a_stopped", 0..50, |seed| {
        let (mut world, agent) = cluster_with_written_agent(seed, PartitionClass::default());
        drop(world.ask(0, Command::StopAgent { name: agent.clone() }));
        world.run_for(Duration::from_secs(5));
        let before = versions(&world, &agent);
        let primaries: Vec<usize> = (0..3).filter(|index| before[*index].is_some()).collect();
        let third = 3 - primaries[0] - primaries[1];

        for primary in primaries {
            let node = world.id(primary);
            let deadline = Duration::from_secs(5);
            drop(world.ask(third, Command::Drain { node, deadline }));
            world.run_for(Duration::from_secs(5));
            world.power_off(primary);
        }
        world.run_for(Duration::from_secs(15));
        drop(world.ask(third, Command::ResumeAgent { name: agent.clone() }));
        world.run_for(Duration::from_secs(5));

        expect("continues on the third node", world.count(&agent), Some(WRITE_COUNT))
    });
}

#[test]
fn agent_of_a_removed_name_begins_empty_for_every_seed() {
    each_seed("data::agent_of_a_removed", 0..50, |seed| {
        let (mut world, agent) = cluster_with_written_agent(seed, PartitionClass::default());

        world.command(0, Command::RemoveAgent { name: agent.clone() });
        world.run_for(Duration::from_secs(12 * (seed % 2)));
        start_agent(&mut world, 0, spec(&agent, PartitionClass::default()));
        world.run_for(Duration::from_secs(10));

        let status = world.node(0).unwrap().data_status(&agent).unwrap_or_default();
        let earlier_sizes: Vec<u64> = status
            .earlier
            .iter()
            .map(|old_set| old_set.snapshot.files.size)
            .collect();
        expect("begins empty", (world.count(&agent), earlier_sizes), (Some(0), vec![WRITE_COUNT]))
    });
}

#[test]
fn joining_agent_of_the_same_name_replaces_no_data_for_every_seed() {
    each_seed("data::joining_agent", 0..50, |seed| {
        let (mut world, agent) = cluster_with_written_agent(seed, PartitionClass::default());
        let node = world.id(2);
        let deadline = Duration::from_secs(5);
        drop(world.ask(0, Command::Drain { node, deadline }));
        world.run_for(Duration::from_secs(10));
        drop(world.ask(0, Command::Cordon { node, on: false }));
        world.command(2, Command::LeaveCluster);
        world.run_for(Duration::from_secs(20));
        start_agent(&mut world, 2, spec(&agent, PartitionClass::default()));
        world.run_for(Duration::from_secs(10));
        assert_eq!(world.call(2, &agent), Some(1), "seed {seed}");

        world.pair_all();
        world.run_for(Duration::from_secs(20));
        drop(world.ask(0, Command::MoveAgent { name: agent.clone(), to: Some(node) }));
        world.run_for(Duration::from_secs(10));

        let status = world.node(0).unwrap().data_status(&agent).unwrap_or_default();
        let actual = (machine_of(&world, &agent), world.count(&agent), status.earlier.len());
        expect("keeps the data of the cluster", actual, (2, Some(WRITE_COUNT), 1))
    });
}

#[expect(clippy::needless_pass_by_value, reason = "callers build both values in place")]
fn expect<T: PartialEq + std::fmt::Debug>(
    rule: &'static str,
    actual: T,
    expected: T,
) -> Result<(), Violation> {
    if actual == expected {
        Ok(())
    } else {
        Err(Violation::new(rule, format!("{actual:?}")))
    }
}

/// Returns a cluster of three with an agent that has written to its folder.
pub(crate) fn cluster_with_written_agent(seed: u64, class: PartitionClass) -> (World, Name) {
    let mut world = cluster(seed);
    let agent = write(&mut world, class);
    (world, agent)
}

fn cluster(seed: u64) -> World {
    let mut world = World::cluster(setup(seed, 3));
    world.found_group();
    world.run_for(Duration::from_secs(1));
    world
}

/// Returns the number of writes in the agent's newest snapshot on each machine.
fn versions(world: &World, agent: &Name) -> [Option<u64>; 3] {
    [0, 1, 2].map(|index| world.catalog(index, agent).tips().map(|tip| tip.files.size).max())
}

/// Starts an agent, which writes to its folder.
fn write(world: &mut World, class: PartitionClass) -> Name {
    let agent = name("notes");
    start_agent(world, 0, spec(&agent, class));
    assert!(
        all_run(world, std::slice::from_ref(&agent), SOON),
        "seed {}: the agent runs",
        world.seed()
    );
    for _ in 0..WRITE_COUNT {
        assert!(world.call(0, &agent).is_some(), "seed {}", world.seed());
    }
    agent
}

/// Returns the specification of an agent with a data folder.
pub(crate) fn spec(agent: &Name, class: PartitionClass) -> AgentSpec {
    let program = Program { command: vec!["notes".to_owned()], ..Program::default() };
    AgentSpec {
        runtime: Runtime::Program(program),
        data: Some(DataFolder::default()),
        class,
        ..workload::spec(agent.clone())
    }
}
