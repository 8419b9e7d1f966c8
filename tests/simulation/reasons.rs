//! The reasons that effects carry for the node's log.

use std::time::Duration;

use covey_node_logic::{
    Command, Effect,
    outbox::{LogEntry, PlacementRule, StopReason, TakeoverDelay, TakeoverReason},
};
use covey_simulator::World;
use covey_types::{
    Name,
    agent::PartitionClass,
    event::{DownCause, EventKind, MoveCause},
};

use crate::{data::cluster_with_written_agent, harness::machine_of};

const SOON: Duration = Duration::from_secs(8);
/// Default silence before a takeover.
const TAKEOVER_WAIT: Duration = Duration::from_secs(30);

#[test]
fn survivor_and_returning_node_explain_a_takeover() {
    let (mut world, name, old_host) = recorded_cluster();
    let from = world.id(old_host);

    world.power_off(old_host);
    world.run_for(TAKEOVER_WAIT * 2);

    let new_host = machine_of(&world, &name);
    let log = log_of(&world, new_host);
    for expected in [
        LogEntry::Event(Box::new(EventKind::MemberDown { node: from, cause: DownCause::Silent })),
        LogEntry::TakeoverDelayed {
            name: name.clone(),
            from,
            reason: TakeoverDelay::Silence(TAKEOVER_WAIT),
        },
        LogEntry::Placed { name: name.clone(), rule: PlacementRule::Hashing, lost: Some(from) },
    ] {
        let count = log.iter().filter(|entry| **entry == expected).count();
        assert_eq!(count, 1, "{expected:?} in {log:#?}");
    }
    let waits = log.iter().filter(|entry| matches!(entry, LogEntry::Waits { .. }));
    assert!((1..=3).contains(&waits.count()), "{log:#?}");

    // Either survivor may be the first to declare the loss.
    let mut all_entries = (0..3).flat_map(|machine| log_of(&world, machine));
    assert!(all_entries.any(|entry| matches!(
        entry,
        LogEntry::TakeoverAllowed { reason: TakeoverReason::Seen { .. }, .. }
    )));

    world.boot(old_host);
    world.run_for(SOON);

    let log = log_of(&world, old_host);
    assert!(log.contains(&LogEntry::RunsElsewhere { name, host: world.id(new_host) }), "{log:#?}");
}

#[test]
fn both_nodes_of_a_move_know_its_cause() {
    let (mut world, name, source) = recorded_cluster();
    let target = (source + 1) % 3;
    let (from, to) = (world.id(source), world.id(target));

    world.command(source, Command::MoveAgent { name: name.clone(), to: Some(to) });
    world.run_for(SOON);

    let expected = LogEntry::HandOff { name, from, to, cause: MoveCause::Requested };
    for log in [log_of(&world, source), log_of(&world, target)] {
        assert!(log.contains(&expected), "{log:#?}");
    }
}

#[test]
fn restart_and_stop_have_different_reasons() {
    let (mut world, name, host) = recorded_cluster();

    for command in [Command::RestartAgent { name: name.clone() }, Command::StopAgent { name }] {
        world.command(host, command);
        world.run_for(SOON);
    }

    let mut reasons = Vec::new();
    for (_, effect) in world.recorded_effects.take().unwrap() {
        if let Effect::StopAgent { reason, .. } = effect {
            reasons.push(reason);
        }
    }
    assert_eq!(reasons, [StopReason::Outdated, StopReason::Requested]);
}

/// Returns a cluster that records its effects, an agent whose data has a copy, and its machine.
fn recorded_cluster() -> (World, Name, usize) {
    let (mut world, name) = cluster_with_written_agent(1, PartitionClass::default());
    world.run_for(SOON);
    world.recorded_effects = Some(Vec::new());

    let host = machine_of(&world, &name);
    (world, name, host)
}

fn log_of(world: &World, machine: usize) -> Vec<LogEntry> {
    let mut log = Vec::new();
    for (origin, effect) in world.recorded_effects.iter().flatten() {
        if *origin == machine
            && let Effect::Log(entry) = effect
        {
            log.push(entry.clone());
        }
    }
    log
}
