//! Dependencies between agents on different nodes.

use std::time::Duration;

use covey_node_logic::{Command, CommandError, name_registry::NameCommand};
use covey_simulator::{
    World,
    fault::{Fault, Faults},
    invariant::Violation,
    workload,
};
use covey_types::{
    Name,
    agent::{
        AgentPhase, AgentSpec, Dependency, GroupStrategy, OnLoss, PartitionClass,
        PlacementStrategy, RestartPolicy, SpecError, SupervisionGroup,
    },
    metadata::Metadata,
};

use crate::harness::{
    all_run, each_seed, machine_of, name, run_agent, settle, setup, start_agent, starts,
    waiting_reasons,
};

const SOON: Duration = Duration::from_secs(5);

#[test]
fn agent_starts_once_its_dependencies_run() {
    each_seed("dependencies::agent_starts_once_its", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let db = name("db");
        let web = name("web");
        start_agent(&mut world, 1, spec_depending_on(&web, &db, OnLoss::Ignore));
        world.run_for(Duration::from_secs(2));
        assert_eq!(waiting_reasons(&world, &web).unwrap()[0], "waits for db, which does not exist");
        assert_eq!(world.instances(&web), []);

        start_agent(&mut world, 2, workload::spec(db.clone()));

        assert!(all_run(&mut world, &[db.clone(), web.clone()], SOON), "seed {seed}");
        let start_time =
            |name: &Name| world.starts.iter().find(|start| start.name == *name).unwrap().at;
        assert!(start_time(&db) < start_time(&web));
        Ok(())
    });
}

#[test]
fn lost_dependency_triggers_the_configured_reaction() {
    for (loss, copies_during_loss, expected_starts) in
        [(OnLoss::Ignore, 1, 1), (OnLoss::Stop, 0, 2), (OnLoss::Restart, 1, 2)]
    {
        for seed in 0..5 {
            let mut world = World::cluster(setup(seed, 3));
            let db = name("db");
            let web = name("web");
            run_agent(&mut world, 0, &db);
            start_agent(&mut world, 1, spec_depending_on(&web, &db, loss));
            assert!(all_run(&mut world, std::slice::from_ref(&web), SOON));

            world.ask(2, Command::StopAgent { name: db.clone() });
            world.run_for(Duration::from_secs(2));
            assert_eq!(world.instances(&web).len(), copies_during_loss, "seed {seed} {loss:?}");
            world.ask(0, Command::RestartAgent { name: db.clone() });
            world.run_for(Duration::from_secs(2));

            assert!(all_run(&mut world, &[db, web.clone()], SOON), "seed {seed} {loss:?}");
            assert_eq!(starts(&world, &web), expected_starts, "seed {seed} {loss:?}");
        }
    }
}

#[test]
fn dependency_cycle_is_refused() {
    let mut world = World::cluster(setup(1, 2));
    let a = name("a");
    let b = name("b");
    let c = name("c");
    start_agent(&mut world, 0, spec_depending_on(&a, &b, OnLoss::Stop));
    let mut near = workload::spec(b.clone());
    near.placement.near = vec![c.clone()];
    start_agent(&mut world, 0, near);

    let spec = Box::new(spec_depending_on(&c, &a, OnLoss::Ignore));
    let reply = world.ask(0, Command::StartAgent { spec, pin: None, replace: false });

    let path = vec![c.clone(), a, b, c];
    assert_eq!(reply, Some(Err(CommandError::Spec(SpecError::Cycle { path }))));
}

/// The parked agent is reported, and all others keep running.
#[test]
fn flapping_agent_is_parked_alone() {
    let mut world = World::cluster(setup(1, 3));
    let healthy_agents: Vec<_> = (0..9).map(|n| name(&format!("agent-{n}"))).collect();
    for agent in &healthy_agents {
        run_agent(&mut world, 0, agent);
    }
    let flapping = name("flapping");
    let mut spec = workload::spec(flapping.clone());
    spec.restart.max_restarts = 3;
    start_agent(&mut world, 0, spec);

    for _ in 0..100 {
        world.run_for(Duration::from_millis(100));
        for (machine, _) in world.instances(&flapping) {
            world.crash_agent(machine, &flapping);
        }
    }

    assert_eq!(world.agent(1, &flapping).unwrap().phase, Some(AgentPhase::Failed));
    let reason = waiting_reasons(&world, &flapping).unwrap();
    assert_eq!(reason, ["keeps crashing: starts again after a pause"]);
    assert!(
        healthy_agents
            .iter()
            .all(|healthy| starts(&world, healthy) == 1 && world.instances(healthy).len() == 1)
    );
}

/// Temporary agents never restart, transient agents only after a failure. An ended agent holds no
/// name, and stays listed.
#[test]
fn temporary_and_transient_agents_end_by_their_policy() {
    for (policy, instances, phase) in [
        (RestartPolicy::Temporary, 1, AgentPhase::Finished),
        (RestartPolicy::Transient, 2, AgentPhase::Running),
        (RestartPolicy::Permanent, 2, AgentPhase::Running),
    ] {
        let mut world = World::cluster(setup(1, 3));
        let agent = name("job");
        let mut spec = workload::spec(agent.clone());
        spec.restart.policy = policy;
        start_agent(&mut world, 0, spec);
        assert!(all_run(&mut world, std::slice::from_ref(&agent), SOON));

        let host = machine_of(&world, &agent);
        world.crash_agent(host, &agent);
        world.run_for(Duration::from_secs(5));

        assert_eq!(starts(&world, &agent), instances, "{policy:?}");
        for index in 0..3 {
            let view = world.agent(index, &agent).unwrap();
            assert_eq!(view.phase, Some(phase), "{policy:?}");
            let has_route = world.route(index, &agent).is_some();
            assert_eq!(
                (view.should_run, has_route),
                (phase == AgentPhase::Running, phase == AgentPhase::Running)
            );
        }
    }
}

/// An instance that loses its name also loses its other names and group memberships, and its
/// dependent agents restart. For child processes, see `grandchildren_die_with_the_agent`.
#[test]
fn losing_instance_takes_its_tree_along_for_every_seed() {
    each_seed("dependencies::losing_instance_takes_its", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        let db = name("db");
        let web = name("web");
        for spec in [workload::spec(db.clone()), spec_depending_on(&web, &db, OnLoss::Restart)] {
            start_agent(&mut world, 1, AgentSpec { class: PartitionClass::AnyPartition, ..spec });
        }
        let is_running = all_run(&mut world, &[db.clone(), web.clone()], SOON);
        let first_host = world.instances(&db)[0].0;
        hold_name_and_join_group(&mut world, first_host, &db);
        let cut = world.isolate(&[first_host]);
        let both_run_twice =
            |world: &World| [&db, &web].iter().all(|agent| world.instances(agent).len() == 2);
        let was_split = world.run_until(Duration::from_secs(15), both_run_twice);
        world.run_for(Duration::from_secs(3));
        for (machine, _) in world.instances(&db) {
            hold_name_and_join_group(&mut world, machine, &db);
        }

        world.restore_link(cut);

        settle(&mut world, Duration::from_secs(20))?;
        let (host, epoch) = world.instances(&db)[0];
        let id = world.id(host);
        let is_consistent = (0..4).all(|index| {
            let registry = world.node(index).unwrap().registry();
            let names = (0..4).map(|machine| name(&format!("queue-{machine}")));
            let mut owners = names.filter_map(|queue| registry.owner(&queue));
            let members = registry.members(&name("stores"));
            owners.all(|owner| owner.node == id)
                && members
                    .iter()
                    .all(|member| (member.node, member.epoch) == (id, epoch))
        });
        if is_running && was_split && is_consistent && world.instances(&web)[0].1 > epoch {
            return Ok(());
        }
        let details =
            format!("{is_running} {was_split} {is_consistent} {:?}", world.instances(&web));
        Err(Violation::new("whole tree", details))
    });
}

/// Makes an agent hold a name and join a group.
fn hold_name_and_join_group(world: &mut World, machine: usize, agent: &Name) {
    let names = vec![(name(&format!("queue-{machine}")), Metadata::new())];
    let hold = NameCommand::RegisterFor { holder: agent.clone(), names };
    world.ask(machine, Command::Name(hold));
    let group = name("stores");
    let agent = Some(agent.clone());
    world
        .ask(machine, Command::Name(NameCommand::Join { group, agent, metadata: Metadata::new() }));
}

/// Under any combination of strategies, replicas, groups, dependencies and faults, every agent ends
/// up with one instance.
#[test]
fn dependent_agents_recover_for_every_seed() {
    each_seed("dependencies::dependent_agents_recover_for", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        for spec in related_agents(seed) {
            start_agent(&mut world, 0, spec);
        }
        let kinds = [
            Fault::Kill,
            Fault::Partition,
            Fault::AgentCrash,
            Fault::Freeze,
            Fault::Leave,
            Fault::Cut,
        ];
        world.start_faults(Faults::new(seed, &kinds));
        world.run_for(Duration::from_secs(6));
        world.heal();

        settle(&mut world, Duration::from_secs(40))
    });
}

/// Returns specifications of different kinds; the seed decides which.
fn related_agents(seed: u64) -> Vec<AgentSpec> {
    let mut specs = vec![workload::spec(name("db"))];
    let strategies =
        [PlacementStrategy::Spread, PlacementStrategy::LeastLoaded, PlacementStrategy::Random];
    let mut web = spec_depending_on(&name("web"), &name("db"), OnLoss::Stop);
    web.placement.strategy = strategies[usize::try_from(seed % 3).unwrap()];
    specs.push(web);
    let strategy = if seed.is_multiple_of(2) {
        GroupStrategy::OneForAll
    } else {
        GroupStrategy::RestForOne
    };
    for (order, member) in ["left", "right"].into_iter().enumerate() {
        let order = u32::try_from(order).unwrap();
        let group = Some(SupervisionGroup { name: name("team"), strategy, order });
        specs.push(AgentSpec { group, ..workload::spec(name(member)) });
    }
    if seed.is_multiple_of(3) {
        specs.push(AgentSpec { replicas: 3, ..workload::spec(name("copy")) });
    }
    let mut cache = spec_depending_on(&name("cache"), &name("web"), OnLoss::Restart);
    cache.placement.apart = vec![name("db")];
    if seed.is_multiple_of(5) {
        cache.class = PartitionClass::MajorityOnly;
    }
    specs.push(cache);
    specs
}

fn spec_depending_on(agent: &Name, on: &Name, loss: OnLoss) -> AgentSpec {
    let depends_on = vec![Dependency { on: on.clone(), loss }];
    AgentSpec { depends_on, ..workload::spec(agent.clone()) }
}
