//! Placement of agents: strategies, weights, limits, affinity, and explanations.

use std::{collections::BTreeMap, time::Duration};

use covey_node_logic::{Command, CommandError, CommandOutcome};
use covey_simulator::{
    World,
    invariant::{self, Violation},
    rng::SimRng,
    workload,
    world::Start,
};
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, Placement, PlacementStrategy, SpecError},
    credits::Ask,
};

use crate::harness::{
    all_run, each_seed, machine_of, name, run_agent, runs_everywhere, settle, setup, start_agent,
    starts, waiting_reasons,
};

const SOON: Duration = Duration::from_secs(5);

/// Exactly one instance runs, on the reported node. Strategies that depend on the members alone
/// choose the predicted node.
#[test]
fn agent_is_placed_by_its_strategy() {
    each_seed("placement::agent_is_placed_by", 0..100, |seed| {
        for strategy in [
            PlacementStrategy::Rendezvous,
            PlacementStrategy::LeastLoaded,
            PlacementStrategy::Spread,
            PlacementStrategy::Random,
            PlacementStrategy::Auction,
        ] {
            let mut world = World::cluster(setup(seed, 4));
            let agent = name("counter");
            start_agent(&mut world, 1, spec_with_strategy(&agent, strategy));

            assert!(
                all_run(&mut world, std::slice::from_ref(&agent), SOON),
                "seed {seed} {strategy:?}"
            );
            let host = machine_of(&world, &agent);
            assert_eq!(world.route(1, &agent).map(|route| route.node), Some(world.id(host)));
            if strategy == PlacementStrategy::Rendezvous {
                let explanation = world.node(1).unwrap().explain(&agent).unwrap();
                assert_eq!(explanation.candidates[0].node, world.id(host));
                assert!(explanation.candidates[0].hosts);
            }
        }
        Ok(())
    });
}

/// The ask of a node follows its load, so the winner has the lowest ask either before or after the
/// start of the agent.
#[test]
fn lowest_ask_gets_the_agent() {
    each_seed("placement::lowest_ask_gets_the_agent", 0..50, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        world.run_for(Duration::from_secs(5));
        let agent = name("counter");
        let asks = |world: &World| -> BTreeMap<NodeId, Option<Ask>> {
            world
                .node(1)
                .unwrap()
                .nodes()
                .into_iter()
                .map(|node| (node.id, node.ask))
                .collect()
        };
        let before = asks(&world);
        start_agent(&mut world, 1, spec_with_strategy(&agent, PlacementStrategy::Auction));
        assert!(all_run(&mut world, std::slice::from_ref(&agent), SOON), "seed {seed}");

        let after = asks(&world);
        let host = world.id(machine_of(&world, &agent));
        let has_lowest_ask =
            |asks: &BTreeMap<NodeId, Option<Ask>>| asks[&host] == *asks.values().min().unwrap();
        assert!(
            has_lowest_ask(&before) || has_lowest_ask(&after),
            "seed {seed}: {before:?} {after:?}"
        );
        Ok(())
    });
}

/// For a thousand requests, while the members stay the same.
#[test]
fn placement_is_deterministic_on_every_node() {
    let mut world = World::cluster(setup(1, 4));
    let agents: Vec<_> = (0..10).map(|n| name(&format!("agent-{n}"))).collect();
    for agent in &agents {
        run_agent(&mut world, 0, agent);
    }
    let best = |index: usize, agent: &Name| {
        world.node(index).unwrap().explain(agent).unwrap().candidates[0].node
    };
    let first_choices: Vec<_> = agents.iter().map(|agent| best(0, agent)).collect();

    for index in 0..4 {
        for round in 0..1_000 {
            assert_eq!(best(index, &agents[round % 10]), first_choices[round % 10]);
        }
    }

    assert!(first_choices.iter().any(|choice| *choice != first_choices[0]), "{first_choices:?}");
}

/// Nodes that disagree on the members reject a start, or start the agent at most once per node.
/// After healing, the agent moves at most three times, and one instance remains.
#[test]
fn start_amid_disagreement_runs_once_for_every_seed() {
    each_seed("placement::start_amid", 0..1_000, start_amid_disagreement);
}

/// Starts agents while nodes disagree on the members, after a partition or random one-way cuts.
pub(crate) fn start_amid_disagreement(seed: u64) -> Result<(), Violation> {
    let mut world = World::cluster(setup(seed, 5));
    let mut rng = SimRng::new(seed, 9);
    let sides: Vec<_> = (0..5).map(|_| rng.below(3)).collect();
    let pairs = (0..5).flat_map(|from| (0..5).map(move |to| (from, to)));
    let is_cut = |(from, to): &(usize, usize)| {
        if seed.is_multiple_of(2) {
            sides[*from] != sides[*to]
        } else {
            rng.chance(400)
        }
    };
    let cut = pairs.filter(|(from, to)| from != to).filter(is_cut).collect();
    let cut = world.cut(cut);
    // Some nodes have detected the cuts by then, others have not.
    world.run_for(Duration::from_micros(rng.micros(6_000_000, 12_000_000)));
    let agents: Vec<_> = (0..10).map(|n| name(&format!("agent-{n}"))).collect();
    let mut start =
        |agent: &Name| world.command(rng.index(5), workload::start(agent.clone(), false));
    let tickets: Vec<_> = agents.iter().map(&mut start).collect();
    let duplicate_start = start(&agents[0]);
    world.run_for(Duration::from_micros(rng.micros(1_000, 6_000_000)));
    let starts_before_heal = world.starts.len();
    world.restore_link(cut);

    settle(&mut world, Duration::from_secs(30))?;
    let duplicate_start = world.reply(duplicate_start);
    let is_refused =
        duplicate_start == Some(Err(CommandError::AgentExists { name: agents[0].clone() }));
    let mut answers = tickets.into_iter().map(|ticket| world.reply(ticket));
    let are_accepted = answers.all(|answer| answer == Some(Ok(CommandOutcome::Done)));
    if !are_accepted || !(is_refused || duplicate_start == Some(Ok(CommandOutcome::Done))) {
        return Err(Violation::new("run or refused", format!("{duplicate_start:?}")));
    }
    for agent in &agents {
        let instances =
            |starts: &[Start]| starts.iter().filter(|record| record.name == *agent).count();
        let (before, after) = world.starts.split_at(starts_before_heal);
        if instances(before) > 5 || instances(after) > 3 {
            return Err(Violation::new("three moves", format!("{agent}: {:?}", world.starts)));
        }
    }
    Ok(())
}

/// No node exceeds its limit at any moment.
#[test]
fn shares_fit_weights_and_caps_hold() {
    let mut setup = setup(1, 4);
    setup.shares = BTreeMap::from([(0, (5, 100_000)), (1, (10, 100_000)), (2, (20, 100_000))]);
    setup.shares.insert(3, (10, 30));
    let mut world = World::cluster(setup);
    let agents: Vec<_> = (0..1_000).map(|n| name(&format!("agent-{n}"))).collect();
    for (n, agent) in agents.iter().enumerate() {
        let spec = spec_with_strategy(agent, PlacementStrategy::Spread);
        let start = Command::StartAgent { spec: Box::new(spec), pin: None, replace: false };
        world.command(n % 4, start);
    }

    let are_running = world.run_until(Duration::from_secs(20), |world| {
        assert!(agents_per_machine(world)[3] <= 30, "{:?}", agents_per_machine(world));
        world.running().len() == 1_000
    });

    assert!(are_running, "{} run", world.running().len());
    world.run_for(Duration::from_secs(3));
    let counts = agents_per_machine(&world);
    for (count, share) in counts.iter().zip([970 / 7, 970 * 2 / 7, 970 * 4 / 7, 30]) {
        assert!(count.abs_diff(share) * 10 <= share, "{counts:?}");
    }
}

#[test]
fn cap_holds_for_every_strategy() {
    let strategies = [
        PlacementStrategy::Rendezvous,
        PlacementStrategy::LeastLoaded,
        PlacementStrategy::Random,
        PlacementStrategy::Auction,
    ];
    for strategy in strategies {
        let mut setup = setup(2, 3);
        setup.shares = BTreeMap::from([(1, (10, 5)), (2, (10, 0))]);
        let mut world = World::cluster(setup);
        let agents: Vec<_> = (0..60).map(|n| name(&format!("agent-{n}"))).collect();
        for (n, agent) in agents.iter().enumerate() {
            let spec = spec_with_strategy(agent, strategy);
            let start = Command::StartAgent { spec: Box::new(spec), pin: None, replace: false };
            world.command(n % 3, start);
        }

        let are_running = world.run_until(Duration::from_secs(20), |world| {
            let counts = agents_per_machine(world);
            assert!(counts[1] <= 5 && counts[2] == 0, "{strategy:?} {counts:?}");
            agents.iter().all(|agent| runs_everywhere(world, agent))
        });
        assert!(are_running, "{strategy:?}: {:?}", agents_per_machine(&world));
    }
}

#[test]
fn unplaceable_agent_reports_why_and_starts_when_it_fits() {
    let mut world = World::cluster(setup(1, 3));
    let agent = name("camera");
    let mut spec = workload::spec(agent.clone());
    spec.placement.capabilities = vec!["lens".to_owned()];
    start_agent(&mut world, 0, spec);
    world.run_for(Duration::from_secs(3));

    let explanation = world.node(2).unwrap().explain(&agent).unwrap();
    assert!(
        explanation
            .candidates
            .iter()
            .all(|candidate| candidate.excluded == ["does not offer lens"]),
        "{explanation:?}"
    );
    assert_eq!(waiting_reasons(&world, &agent), Some(vec!["no computer can run it".to_owned()]));
    let labels = BTreeMap::from([("lens".to_owned(), "wide".to_owned())]);
    world.ask(2, Command::SetLabels { labels });

    assert!(all_run(&mut world, std::slice::from_ref(&agent), SOON));
    assert_eq!(machine_of(&world, &agent), 2);
    assert_eq!(waiting_reasons(&world, &agent), Some(Vec::new()));
}

#[test]
fn pinned_agent_waits_for_its_node() {
    let mut world = World::cluster(setup(1, 3));
    let agent = name("printer");
    let start = |pin| Command::StartAgent {
        spec: Box::new(spec_with_strategy(&name("printer"), PlacementStrategy::Pinned)),
        pin,
        replace: false,
    };
    let reply = world.ask(0, start(None));
    assert!(matches!(reply, Some(Err(CommandError::Spec(SpecError::Needs { .. })))), "{reply:?}");
    let pin = Some(world.id(2));
    assert_eq!(world.ask(0, start(pin)), Some(Ok(CommandOutcome::Done)));
    assert!(all_run(&mut world, std::slice::from_ref(&agent), SOON));

    world.kill(2);
    world.run_for(Duration::from_secs(10));

    assert_eq!(world.instances(&agent), []);
    let reason = waiting_reasons(&world, &agent).unwrap_or_default().concat();
    assert!(reason.contains("only on machine 2"), "{reason}");
    world.boot(2);
    assert!(all_run(&mut world, std::slice::from_ref(&agent), Duration::from_secs(10)));
    assert_eq!(machine_of(&world, &agent), 2);
}

#[test]
fn affinity_and_anti_affinity_hold() {
    each_seed("placement::affinity_and_anti_affinity", 0..100, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        let a = name("a");
        let b = name("b");
        let c = name("c");
        let mut apart = workload::spec(b.clone());
        apart.placement.apart = vec![a.clone()];
        let mut near = workload::spec(c.clone());
        near.placement.near = vec![b.clone()];
        start_agent(&mut world, 2, near);
        world.run_for(Duration::from_secs(1));
        let reason = waiting_reasons(&world, &c).unwrap_or_default();
        assert_eq!(reason, ["waits for b, which does not exist", "no computer can run it"]);
        start_agent(&mut world, 0, apart);
        start_agent(&mut world, 1, workload::spec(a.clone()));

        for round in 0..3 {
            assert!(
                all_run(&mut world, &[a.clone(), b.clone(), c.clone()], Duration::from_secs(10)),
                "seed {seed} round {round}: {:?} {:?} {:?}",
                waiting_reasons(&world, &a),
                waiting_reasons(&world, &b),
                waiting_reasons(&world, &c)
            );
            assert_ne!(machine_of(&world, &a), machine_of(&world, &b), "seed {seed} round {round}");
            assert_eq!(machine_of(&world, &b), machine_of(&world, &c), "seed {seed} round {round}");
            let host = machine_of(&world, &b);
            world.kill(host);
            world.run_for(Duration::from_secs(3));
            world.boot(host);
            settle(&mut world, Duration::from_secs(15)).unwrap();
        }
        Ok(())
    });
}

#[test]
fn next_steward_places_what_the_last_one_did_not() {
    each_seed("placement::next_steward_places_what", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        for round in 0..3 {
            let agent = name(&format!("agent-{round}"));
            world.kill(round);
            start_agent(
                &mut world,
                (round + 1) % 3,
                spec_with_strategy(&agent, PlacementStrategy::Spread),
            );
            assert!(all_run(&mut world, &[agent], Duration::from_secs(3)), "seed {seed}");
            world.boot(round);
            settle(&mut world, Duration::from_secs(15)).unwrap();
        }
        Ok(())
    });
}

/// A node that joins moves no agents either.
#[test]
fn only_the_agents_of_a_dead_node_move() {
    each_seed("placement::only_the_agents_of", 0..100, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        world.kill(3);
        world.run_for(Duration::from_secs(2));
        let agents: Vec<_> = (0..20).map(|n| name(&format!("agent-{n}"))).collect();
        for agent in &agents {
            run_agent(&mut world, 0, agent);
        }
        let before: Vec<_> = agents.iter().map(|agent| world.instances(agent)).collect();

        world.boot(3);
        settle(&mut world, Duration::from_secs(15)).unwrap();

        let after_join: Vec<_> = agents.iter().map(|agent| world.instances(agent)).collect();
        assert_eq!(before, after_join, "seed {seed}");
        world.kill(1);
        assert!(all_run(&mut world, &agents, SOON), "seed {seed}");
        for (agent, old) in agents.iter().zip(&before) {
            assert!(old[0].0 == 1 || world.instances(agent) == *old, "seed {seed} {agent}");
        }
        Ok(())
    });
}

/// Each agent has exactly one instance, and a route.
#[test]
fn six_hundred_agents_survive_a_kill() {
    each_seed("placement::six_hundred_agents", 0..100, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agents: Vec<_> = (0..600).map(|n| name(&format!("agent-{n}"))).collect();
        for (n, agent) in agents.iter().enumerate() {
            world.command(n % 3, workload::start(agent.clone(), false));
        }
        let wait_for_all = |world: &mut World| {
            world.run_until(Duration::from_secs(5), |world| {
                agents_per_machine(world).iter().sum::<usize>() == 600
                    && agents.iter().all(|agent| world.route(0, agent).is_some())
            })
        };
        assert!(wait_for_all(&mut world), "{:?}", agents_per_machine(&world));

        world.kill(2);
        world.run_for(Duration::from_secs(1));

        assert!(wait_for_all(&mut world), "seed {seed}: {:?}", agents_per_machine(&world));
        for agent in &agents {
            let [(host, epoch)] = world.instances(agent)[..] else {
                panic!("seed {seed}: {agent} runs as {:?}", world.instances(agent))
            };
            let route = world.route(1, agent).unwrap();
            assert_eq!((route.node, route.epoch), (world.id(host), epoch));
        }
        Ok(())
    });
}

/// Agents of an unreachable member stay listed, and the member is reported as suspect.
#[test]
fn list_is_whole_while_a_member_is_out_of_reach() {
    let mut world = World::cluster(setup(1, 3));
    let agents: Vec<_> = (0..9).map(|n| name(&format!("agent-{n}"))).collect();
    for agent in &agents {
        let mut spec = workload::spec(agent.clone());
        spec.placement.strategy = PlacementStrategy::Spread;
        start_agent(&mut world, 0, spec);
    }
    assert!(all_run(&mut world, &agents, SOON));

    world.freeze(2);
    world.run_for(Duration::from_secs(3));

    let node = world.node(0).unwrap();
    assert_eq!(node.agents().len(), 9);
    let suspect = world.node_view(0, 2).unwrap();
    assert_eq!(suspect.state, covey_node_logic::node::NodeState::Suspect);
    assert_eq!(
        node.agents()
            .iter()
            .filter(|view| view.node == Some(suspect.id))
            .count(),
        3
    );
}

/// The fail-over targets match those predicted before the loss.
#[test]
fn predicted_failover_target_is_the_one_chosen() {
    each_seed("placement::predicted_failover_target_is", 0..100, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        let agents: Vec<_> = (0..12).map(|n| name(&format!("agent-{n}"))).collect();
        for agent in &agents {
            run_agent(&mut world, 0, agent);
        }
        let id = world.id(3);
        let predictions = world.node(1).unwrap().failover_targets(id).unwrap();
        assert_eq!(predictions.len(), agents_per_machine(&world)[3]);

        world.kill(3);

        assert!(all_run(&mut world, &agents, SOON), "seed {seed}");
        for prediction in predictions {
            assert_eq!(
                prediction.to,
                Some(world.id(machine_of(&world, &prediction.agent))),
                "seed {seed}"
            );
        }
        Ok(())
    });
}

/// No route remains, and a restart of its node does not start the agent.
#[test]
fn agent_stopped_from_any_node_stays_stopped() {
    for index in 0..3 {
        let mut world = World::cluster(setup(1, 3));
        let agent = name("counter");
        let host = run_agent(&mut world, 0, &agent);

        world.ask(index, Command::StopAgent { name: agent.clone() });

        let is_gone = world.run_until(Duration::from_secs(3), |world| {
            world.instances(&agent).is_empty() && (0..3).all(|n| world.route(n, &agent).is_none())
        });
        assert!(is_gone);
        world.kill(host);
        world.boot(host);
        world.run_for(Duration::from_secs(10));
        assert_eq!(starts(&world, &agent), 1);
    }
}

#[test]
fn refused_start_leaves_nothing() {
    let mut world = World::cluster(setup(1, 3));
    let mut spec = workload::spec(name("a"));
    spec.placement.spread_by = Some("room".to_owned());
    let before = world.machine(0).disk.shared.clone();

    let start = Command::StartAgent { spec: Box::new(spec), pin: None, replace: false };
    let reply = world.ask(0, start);

    assert!(matches!(reply, Some(Err(CommandError::Spec(_)))), "{reply:?}");
    world.run_for(Duration::from_secs(1));
    assert!(
        world
            .machines()
            .iter()
            .all(|machine| machine.disk.shared.len() == before.len())
    );
    assert_eq!(world.machine(0).disk.shared, before);
    invariant::one_instance::check(&world).unwrap();
}

fn spec_with_strategy(name: &Name, strategy: PlacementStrategy) -> AgentSpec {
    let placement = Placement { strategy, ..Placement::default() };
    AgentSpec { placement, ..workload::spec(name.clone()) }
}

/// Actual number of agents on each machine.
fn agents_per_machine(world: &World) -> Vec<usize> {
    let mut counts = vec![0; world.machines().len()];
    for (index, process) in world.live() {
        counts[index] = process.host.instances().count();
    }
    counts
}
