//! Supervision: agents survive the loss of their machines, and short outages move no agent.

use std::time::Duration;

use covey_node_logic::{Command, CommandOutcome, Input};
use covey_simulator::{World, invariant, workload};
use covey_types::{
    Name,
    agent::{
        AgentPhase, AgentSpec, ExitReason, Port, PortProtocol, Program, ProgramPolicy, Runtime,
    },
};

use crate::harness::{each_seed, name, run_agent, runs_everywhere, settle, setup, start_agent};

const ROUNDS: usize = 10;

#[test]
fn agent_of_a_killed_node_runs_elsewhere_within_a_second() {
    each_seed("supervision::agent_of_a_killed_node", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agent = name("counter");
        let mut host = run_agent(&mut world, 0, &agent);
        for round in 0..ROUNDS {
            world.kill(host);

            let moved = world.run_until(Duration::from_secs(1), |w| runs_everywhere(w, &agent));

            assert!(moved, "seed {seed} round {round}: {:?}", describe_agent(&world, &agent));
            world.boot(host);
            settle(&mut world, Duration::from_secs(15)).unwrap();
            host = world.instances(&agent)[0].0;
        }
        Ok(())
    });
}

/// A node that returned a moment ago may be the next that must start the agents.
#[test]
fn agents_moved_to_a_node_just_before_its_loss_run_elsewhere_within_a_second() {
    each_seed("supervision::agents_moved_to_a_node", 0..1_000, |seed| {
        moves_before_a_loss(seed);
        Ok(())
    });
}

fn moves_before_a_loss(seed: u64) {
    let mut world = World::cluster(setup(seed, 3));
    let agents = ["plain", "counter"].map(name);
    for agent in &agents {
        run_agent(&mut world, 0, agent);
    }
    for round in 0..ROUNDS {
        let victim = round % 3;
        let pause_ms = (seed * 131 + round as u64 * 977) % 1_500;
        for agent in &agents {
            let to = Some(world.id(victim));
            world.command(victim, Command::MoveAgent { name: agent.clone(), to });
        }
        let have_arrived = world.run_until(Duration::from_secs(10), |world| {
            agents
                .iter()
                .all(|agent| runs_everywhere(world, agent) && world.instances(agent)[0].0 == victim)
        });
        assert!(
            have_arrived,
            "seed {seed} round {round}: {:?}",
            describe_agent(&world, &agents[0])
        );
        for agent in &agents {
            world.command(victim, Command::MoveAgent { name: agent.clone(), to: None });
        }
        world.run_for(Duration::from_millis(pause_ms));

        world.kill(victim);

        let moved = world.run_until(Duration::from_secs(1), |world| {
            agents.iter().all(|agent| runs_everywhere(world, agent))
        });
        assert!(moved, "seed {seed} round {round}: {:?}", describe_agent(&world, &agents[0]));
        world.boot(victim);
        let has_converged = world.run_until(Duration::from_secs(15), |world| {
            world.live().count() == 3 && invariant::converged::check(world).is_ok()
        });
        assert!(has_converged, "seed {seed} round {round}: the copies differ");
    }
}

/// Regression: a node that had returned a moment ago considered the lost node as down by itself, and
/// did not report the refusal to the node that had to start the agents.
#[test]
fn witness_that_returned_a_moment_ago_reports_the_loss() {
    moves_before_a_loss(74);
}

#[test]
fn agent_behind_a_pulled_cable_runs_elsewhere_within_eight_seconds() {
    each_seed("supervision::agent_behind_a_pulled", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agent = name("counter");
        let mut host = run_agent(&mut world, 0, &agent);
        for round in 0..ROUNDS {
            let cut = world.isolate(&[host]);

            let moved = world.run_until(Duration::from_secs(8), |world| {
                world.instances(&agent).iter().any(|(machine, _)| *machine != host)
            });

            assert!(moved, "seed {seed} round {round}: {:?}", describe_agent(&world, &agent));
            world.run_for(Duration::from_secs(2));
            world.restore_link(cut);
            settle(&mut world, Duration::from_secs(15)).unwrap();
            host = world.instances(&agent)[0].0;
        }
        Ok(())
    });
}

#[test]
fn last_node_standing_runs_every_agent() {
    each_seed("supervision::last_node_standing", 0..200, |seed| {
        let mut world = World::cluster(setup(seed, 5));
        let agents: Vec<_> = (0..6).map(|n| name(&format!("agent-{n}"))).collect();
        for agent in &agents {
            run_agent(&mut world, 0, agent);
        }

        (0..4).for_each(|index| world.power_off(index));

        // A single node of five is more likely cut off than the last survivor, so it waits a minute
        // for the others.
        let are_running = world.run_until(Duration::from_secs(62), |world| {
            agents.iter().all(|agent| world.instances(agent).len() == 1)
        });
        assert!(are_running, "seed {seed}: {:?}", world.running());
        Ok(())
    });
}

#[test]
fn hundred_agents_start_and_survive_a_kill() {
    let mut world = World::cluster(setup(1, 4));
    let agents: Vec<_> = (0..100).map(|n| name(&format!("agent-{n}"))).collect();

    for (index, agent) in agents.iter().enumerate() {
        world.command(index % 4, workload::start(agent.clone(), false));
    }

    let are_running =
        world.run_until(Duration::from_secs(3), |w| agents.iter().all(|a| runs_everywhere(w, a)));
    assert!(are_running, "{} run", world.running().len());
    world.kill(3);
    let are_running =
        world.run_until(Duration::from_secs(1), |w| agents.iter().all(|a| runs_everywhere(w, a)));
    assert!(are_running, "{} run", world.running().len());
}

#[test]
fn blip_restarts_nothing_and_moves_nothing() {
    each_seed("supervision::blip_restarts_nothing", 0..1_000, |seed| {
        for blip in [200, 2_000].map(Duration::from_millis) {
            let mut world = World::cluster(setup(seed, 3));
            let agents: Vec<_> = (0..6).map(|n| name(&format!("agent-{n}"))).collect();
            for agent in &agents {
                run_agent(&mut world, 0, agent);
            }
            let old_starts = world.starts.clone();
            for round in 0..ROUNDS {
                let cut = world.isolate(&[round % 3]);
                world.run_for(blip);
                world.restore_link(cut);
                world.run_for(Duration::from_secs(8));
            }

            assert_eq!(world.starts, old_starts, "seed {seed} blip {blip:?}");
            settle(&mut world, Duration::from_secs(10)).unwrap();
        }
        Ok(())
    });
}

#[test]
fn freeze_of_two_seconds_moves_nothing() {
    each_seed("supervision::freeze_of_two_seconds", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agent = name("counter");
        let host = run_agent(&mut world, 0, &agent);
        let old_starts = world.starts.clone();

        for _ in 0..ROUNDS {
            world.freeze(host);
            world.run_for(Duration::from_secs(2));
            world.thaw(host);
            world.run_for(Duration::from_secs(8));
        }

        assert_eq!(world.starts, old_starts, "seed {seed}");
        Ok(())
    });
}

#[test]
fn long_freeze_ends_with_one_instance() {
    each_seed("supervision::long_freeze_ends_with", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agent = name("counter");
        let host = run_agent(&mut world, 0, &agent);

        world.freeze(host);
        world.run_for(Duration::from_secs(20));
        world.thaw(host);

        settle(&mut world, Duration::from_secs(15))
            .unwrap_or_else(|violation| panic!("{seed}: {violation}"));
        Ok(())
    });
}

#[test]
fn crashed_agent_starts_again_where_it_was() {
    let mut world = World::cluster(setup(1, 3));
    let agent = name("counter");
    let host = run_agent(&mut world, 0, &agent);

    world.crash_agent(host, &agent);

    world.run_for(Duration::from_secs(2));
    assert!(runs_everywhere(&world, &agent));
    assert_eq!(world.instances(&agent)[0].0, host);
    assert_eq!(world.agent(0, &agent).unwrap().restarts, 1);
}

/// Neither a migration nor the loss of a node resets the restart count.
#[test]
fn restart_count_and_last_exit_follow_an_agent_to_its_next_node() {
    each_seed("supervision::restart_count_and_last", 0..100, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agent = name("flapping");
        let mut spec = workload::spec(agent.clone());
        spec.restart.max_restarts = 5;
        let start = Command::StartAgent { spec: Box::new(spec), pin: None, replace: false };
        assert_eq!(world.ask(0, start), Some(Ok(CommandOutcome::Done)));
        assert!(world.run_until(Duration::from_secs(2), |world| runs_everywhere(world, &agent)));
        let (host, _) = world.instances(&agent)[0];
        let crash = |world: &mut World| {
            let (machine, _) = world.instances(&agent)[0];
            world.crash_agent(machine, &agent);
            world.run_for(Duration::from_secs(4));
        };
        crash(&mut world);
        crash(&mut world);

        let next_host = (host + 1) % 3;
        world.ask(0, Command::MoveAgent { name: agent.clone(), to: Some(world.id(next_host)) });
        world.run_for(Duration::from_secs(5));
        crash(&mut world);
        world.kill(next_host);
        world.run_for(Duration::from_secs(5));

        let observer = (0..3).find(|index| *index != next_host).unwrap();
        let view = world.agent(observer, &agent).unwrap();
        assert_eq!((view.phase, view.restarts), (Some(AgentPhase::Running), 3), "seed {seed}");
        assert_eq!(view.last_exit.unwrap().reason, ExitReason::Exited { code: 1 });
        for _ in 0..3 {
            crash(&mut world);
        }
        assert_eq!(
            world.agent(observer, &agent).unwrap().phase,
            Some(AgentPhase::Failed),
            "seed {seed}"
        );
        Ok(())
    });
}

#[test]
fn agent_runs_on_the_node_that_has_its_program() {
    each_seed("supervision::agent_runs_on_the_node", 0..100, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agent = name("tool");
        world.lacking = [0, 1].map(|machine| (machine, agent.clone())).into();

        world.command(0, workload::start(agent.clone(), false));

        let runs = world.run_until(Duration::from_secs(2), |world| runs_everywhere(world, &agent));
        assert!(
            runs && world.instances(&agent)[0].0 == 2,
            "seed {seed}: {:?}",
            describe_agent(&world, &agent)
        );
        assert_eq!(world.agent(0, &agent).unwrap().restarts, 0);
        assert!(world.starts.iter().filter(|start| start.name == agent).count() <= 3);
        Ok(())
    });
}

/// The reported reason covers every node; a restart by a person tries all nodes again.
#[test]
fn agent_whose_program_is_nowhere_fails_with_the_reason_of_each_node() {
    let mut world = World::cluster(setup(1, 3));
    let agent = name("tool");
    world.lacking = [0, 1, 2].map(|machine| (machine, agent.clone())).into();
    world.command(0, workload::start(agent.clone(), false));
    world.run_for(Duration::from_secs(2));

    for index in 0..3 {
        let view = world.agent(index, &agent).unwrap();
        assert_eq!(view.phase, Some(AgentPhase::Failed));
        let reason = view.last_exit.unwrap().reason.to_string();
        for node in world.node(index).unwrap().nodes() {
            assert!(reason.contains(&node.name), "{reason}");
        }
    }
    assert_eq!(world.starts.iter().filter(|start| start.name == agent).count(), 3);

    world.lacking.clear();
    world.ask(0, Command::RestartAgent { name: agent.clone() });
    assert!(world.run_until(Duration::from_secs(2), |world| runs_everywhere(world, &agent)));
}

/// The epoch changes on every node; the old epoch has no route.
#[test]
fn restarted_agent_has_a_new_handle_under_the_same_name() {
    each_seed("supervision::restarted_agent_has_a", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agent = name("counter");
        let host = run_agent(&mut world, 0, &agent);
        let old_epoch = world.instances(&agent)[0].1;

        world.crash_agent(host, &agent);

        world.run_for(Duration::from_secs(2));
        let [(_, new_epoch)] = world.instances(&agent)[..] else {
            panic!("{:?}", describe_agent(&world, &agent))
        };
        assert!(new_epoch > old_epoch, "seed {seed}");
        for index in 0..3 {
            let route = world.route(index, &agent).unwrap();
            assert_eq!((route.node, route.epoch), (world.id(host), new_epoch), "seed {seed}");
            let owner = world.node(index).unwrap().registry().owner(&agent).unwrap();
            assert_eq!(owner.epoch, new_epoch, "seed {seed}");
        }
        Ok(())
    });
}

/// Starting agents are listed as such at once.
#[test]
fn slow_starts_delay_no_other_agent() {
    let mut world = World::cluster(setup(1, 3));
    let names = |prefix: &str| (0..20).map(|n| name(&format!("{prefix}-{n}"))).collect::<Vec<_>>();
    let slow = names("slow");
    let quick = names("quick");
    for (index, agent) in slow.iter().enumerate() {
        world.slow_starts.insert(agent.clone(), Duration::from_secs(60));
        world.command(index % 3, workload::start(agent.clone(), false));
    }
    let is_starting = |world: &World, agent: &Name| {
        (0..3).all(|index| {
            world
                .agent(index, agent)
                .is_some_and(|view| view.phase == Some(AgentPhase::Starting))
        })
    };
    let are_all_starting = |world: &World| slow.iter().all(|agent| is_starting(world, agent));
    assert!(world.run_until(Duration::from_secs(2), are_all_starting));

    for (index, agent) in quick.iter().enumerate() {
        world.command(index % 3, workload::start(agent.clone(), false));
    }

    let are_quick_running = |world: &World| quick.iter().all(|agent| runs_everywhere(world, agent));
    assert!(world.run_until(Duration::from_secs(1), are_quick_running), "{:?}", world.running());
    assert!(are_all_starting(&world));
    assert_eq!(world.node(2).unwrap().agents().len(), 40);
    let stop_ticket = world.command(0, Command::StopAgent { name: slow[0].clone() });
    world.run_for(Duration::from_millis(100));
    assert_eq!(world.reply(stop_ticket), Some(Ok(CommandOutcome::Done)));
}

#[test]
fn flapping_agent_is_parked_as_failed() {
    let mut world = World::cluster(setup(1, 3));
    let agent = name("flapping");
    let mut spec = workload::spec(agent.clone());
    spec.restart.max_restarts = 3;
    let start = Command::StartAgent { spec: Box::new(spec), pin: None, replace: false };
    assert_eq!(world.ask(0, start), Some(Ok(CommandOutcome::Done)));

    for _ in 0..60 {
        world.run_for(Duration::from_millis(100));
        for (machine, _) in world.instances(&agent) {
            world.crash_agent(machine, &agent);
        }
    }

    assert_eq!(world.starts.iter().filter(|start| start.name == agent).count(), 4);
    assert_eq!(world.agent(2, &agent).unwrap().phase, Some(AgentPhase::Failed));
}

#[test]
fn moved_agent_runs_where_it_was_moved() {
    each_seed("supervision::moved_agent_runs_where", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agent = name("counter");
        let host = run_agent(&mut world, 0, &agent);
        let to = (host + 1) % 3;
        let target = Some(world.id(to));

        world.ask(0, Command::MoveAgent { name: agent.clone(), to: target });

        let moved = world.run_until(Duration::from_secs(5), |world| {
            runs_everywhere(world, &agent) && world.instances(&agent)[0].0 == to
        });
        assert!(moved, "seed {seed}: {:?}", describe_agent(&world, &agent));
        Ok(())
    });
}

#[test]
fn stopped_agent_stops_and_restarted_agent_starts() {
    let mut world = World::cluster(setup(1, 3));
    let agent = name("counter");
    run_agent(&mut world, 0, &agent);

    world.ask(2, Command::StopAgent { name: agent.clone() });
    assert!(world.run_until(Duration::from_secs(3), |world| world.instances(&agent).is_empty()));
    world.ask(1, Command::RestartAgent { name: agent.clone() });

    assert!(world.run_until(Duration::from_secs(3), |world| runs_everywhere(world, &agent)));
}

/// A listener of one node would keep the program of the other from its port.
#[test]
fn nodes_on_one_computer_leave_the_tcp_ports_of_their_agents_alone() {
    let mut world = World::cluster(setup(1, 3));
    for index in [0, 1] {
        let addresses = vec![format!("/ip4/10.0.0.9/tcp/{}", 4_701 + index)];
        world.send_input(index, Input::Listening { addresses });
    }
    world.run_for(Duration::from_secs(1));
    let agent = name("db");
    let program = Program { command: vec!["server".to_owned()], ..Program::default() };
    let port = Port { protocol: PortProtocol::Tcp, number: Some(5_432), ..Port::default() };
    let spec = AgentSpec {
        runtime: Runtime::Program(program),
        ports: vec![port],
        ..workload::spec(agent.clone())
    };
    start_agent(&mut world, 0, spec);

    for (home, listening) in [(0, [false, false, true]), (2, [true, true, false])] {
        let to = Some(world.id(home));
        world.ask(0, Command::MoveAgent { name: agent.clone(), to });
        let runs =
            |world: &World| runs_everywhere(world, &agent) && world.instances(&agent)[0].0 == home;
        assert!(
            world.run_until(Duration::from_secs(10), runs),
            "{:?}",
            describe_agent(&world, &agent)
        );
        let listeners = world.live().map(|(_, process)| !process.listeners.is_empty());
        assert_eq!(listeners.collect::<Vec<_>>(), listening, "the agent runs on {home}");
    }
}

/// The listener would get the clients of a server that the owner of the computer runs.
#[test]
fn node_that_runs_only_own_programs_opens_a_port_on_request() {
    let mut world = World::cluster(setup(1, 2));
    let listens = |world: &World| {
        world
            .live()
            .any(|(index, process)| index == 1 && !process.listeners.is_empty())
    };
    let program = Program { command: vec!["server".to_owned()], ..Program::default() };
    let port = Port { protocol: PortProtocol::Tcp, number: Some(5_432), ..Port::default() };
    let spec = AgentSpec {
        runtime: Runtime::Program(program),
        ports: vec![port],
        ..workload::spec(name("db"))
    };
    let limit = Duration::from_secs(10);
    world.ask(1, Command::SetPrograms { programs: ProgramPolicy::Own });
    world.run_for(Duration::from_secs(1));

    start_agent(&mut world, 0, spec);

    assert!(world.run_until(limit, |world| runs_everywhere(world, &name("db"))));
    assert!(!listens(&world));
    let labels = [("tcp-5432".to_owned(), "db".to_owned())].into();
    world.ask(1, Command::SetLabels { labels });
    assert!(world.run_until(limit, listens));
    world.ask(1, Command::SetLabels { labels: [].into() });
    assert!(world.run_until(limit, |world| !listens(world)));
}

fn describe_agent(world: &World, agent: &Name) -> impl std::fmt::Debug {
    let views = world
        .live()
        .map(|(index, _)| (index, world.agent(index, agent).map(|view| (view.phase, view.node))));
    (world.instances(agent), views.collect::<Vec<_>>())
}
