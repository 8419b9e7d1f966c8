//! Events that tell why an agent moved, and the views before and after a loss.

use std::time::Duration;

use covey_node_logic::{Command, node::AgentHealth, problems::ProblemKind};
use covey_simulator::world::Gateway;
use covey_types::{
    Name,
    event::{EventKind, MoveCause},
};

use crate::{
    harness::{all_run, each_seed, machine_of},
    takeover::Home,
};

const SOON: Duration = Duration::from_secs(15);

#[test]
fn loss_is_recorded_once_by_the_predicted_node_for_every_seed() {
    each_seed("stories::loss_is_recorded_once", 0..10, |seed| {
        let mut home = Home::new(seed, 3, Gateway::Router);
        let predictions = home.world.node(1).unwrap().forecast().takeovers;
        let lost_at = home.world.now();

        home.world.power_off(0);
        assert!(all_run(&mut home.world, std::slice::from_ref(&home.bot), SOON));
        let downtime = home.world.now() - lost_at;
        home.world.run_for(Duration::from_mins(1));

        for agent in [&home.bot, &home.notes] {
            assert_eq!(predictions[agent], home.world.id(machine_of(&home.world, agent)));
            assert_eq!(causes(&home, agent), [MoveCause::Lost]);
        }
        // The measurement begins with the last heartbeat before the loss.
        let measured = Duration::from_millis(moves(&home, &home.bot)[0].1.unwrap());
        assert!(measured.abs_diff(downtime) < Duration::from_secs(2), "{measured:?} {downtime:?}");
        Ok(())
    });
}

#[test]
fn loss_of_the_target_of_a_move_is_recorded_as_a_loss() {
    let mut home = Home::new(0, 3, Gateway::Router);
    let [source, target] = [0, 2].map(|index| home.world.id(index));
    // The cordon keeps the agent from starting on its source again.
    let cordon = Command::Cordon { node: source, on: true };
    for command in [cordon, Command::MoveAgent { name: home.bot.clone(), to: Some(target) }] {
        assert!(home.world.ask(0, command).is_some_and(|result| result.is_ok()));
    }

    home.world.kill(2);
    home.world.run_for(Duration::from_mins(1));

    assert_eq!(machine_of(&home.world, &home.bot), 1);
    assert_eq!(causes(&home, &home.bot), [MoveCause::Lost]);
    let mut names_target = false;
    for event in home.world.node(1).unwrap().recent_events() {
        let kind = event.payload.base_kind();
        names_target |= matches!(kind, EventKind::AgentMoved { from, .. } if *from == target);
    }
    assert!(names_target, "the source was not lost");
}

#[test]
fn problem_of_a_lost_node_states_what_became_of_its_agents() {
    let mut home = Home::new(0, 3, Gateway::Router);

    home.world.power_off(0);
    home.world.run_for(Duration::from_mins(1));

    let status = home.world.node(1).unwrap().status();
    let problem = status
        .problems
        .iter()
        .find(|problem| problem.kind == ProblemKind::NodeDown);
    assert!(problem.unwrap().detail.starts_with("bot and notes moved to "), "{problem:?}");
    assert!(status.headline.starts_with("2 agents are running, but "), "{}", status.headline);
    assert_eq!(home.world.agent(1, &home.bot).unwrap().health, AgentHealth::Healthy);
}

#[test]
fn return_is_recorded_with_and_without_a_hand_off() {
    let mut home = Home::new(0, 3, Gateway::Router);
    home.world.power_off(0);
    home.world.run_for(Duration::from_mins(1));

    home.world.boot(0);
    home.world.run_for(Duration::from_mins(3));

    for agent in [&home.bot, &home.notes] {
        assert_eq!(causes(&home, agent), [MoveCause::Lost, MoveCause::Return]);
    }
}

#[test]
fn drain_is_recorded_with_and_without_a_hand_off() {
    let mut home = Home::new(0, 3, Gateway::Router);
    let node = home.world.id(0);

    home.world
        .ask(1, Command::Drain { node, deadline: Duration::from_mins(1) });
    home.world.run_for(SOON);

    for agent in [&home.bot, &home.notes] {
        assert_eq!(causes(&home, agent), [MoveCause::Drain]);
    }
}

/// Returns the cause and the downtime of each move of an agent, as the second node knows them.
fn moves(home: &Home, agent: &Name) -> Vec<(MoveCause, Option<u64>)> {
    let mut moves = Vec::new();
    for event in home.world.node(1).unwrap().recent_events() {
        if let EventKind::AgentMoved { name, cause, downtime_ms, .. } = event.payload.base_kind()
            && name == agent
        {
            moves.push((*cause, *downtime_ms));
        }
    }
    moves
}

fn causes(home: &Home, agent: &Name) -> Vec<MoveCause> {
    moves(home, agent).into_iter().map(|(cause, _)| cause).collect()
}
