//! CRDT counters and variables in partitions.

use std::time::Duration;

use covey_core::{
    Command, CommandError, CommandOutcome,
    crdt::{CrdtCommand, CrdtScope, VariableCommand},
    outbox::CrdtOutcome,
    records::MergeTerms,
};
use covey_sim::{
    Setup, World,
    fault::{Fault, Faults},
    invariant::Violation,
    network::LinkQuality,
    planted::Planted,
};
use covey_state::coordination::{CoordinationError, MergeStrategy, VariableTerms};
use covey_types::{Ticket, scope::ReplicationScope};

use crate::harness::{each_seed, first_failure, name, settle, setup};

/// All faults but a full disk: a node with a full disk rejects writes.
const FAULTS: [Fault; 11] = [
    Fault::Kill,
    Fault::PowerOff,
    Fault::Freeze,
    Fault::Partition,
    Fault::OneWay,
    Fault::Cut,
    Fault::Storm,
    Fault::SlowDisk,
    Fault::ClockJump,
    Fault::Leave,
    Fault::Sleep,
];
const SETTLE: Duration = Duration::from_secs(30);

/// An acknowledged change counts once, any other at most once.
#[test]
fn acknowledged_changes_are_counted_once_under_faults_for_every_seed() {
    each_seed("crdt::acknowledged_changes", 0..500, |seed| count_through(seed, None));
}

/// Control: the test detects a node that acknowledges before its write is durable.
#[test]
fn acknowledgement_before_the_disk_write_is_detected() {
    let found = first_failure(0..200, |seed| {
        let result = count_through(seed, Some(Planted::EarlyAcknowledgement));
        // The lost event of the change is detected too.
        result.or_else(|why| if why.invariant == "counted" { Err(why) } else { Ok(()) })
    });

    assert!(found.is_some_and(|(_, why)| why.contains("counted")));
}

#[test]
fn minority_keeps_counting_and_loses_nothing_on_healing() {
    each_seed("crdt::minority", 0..300, |seed| {
        let mut world = World::cluster(setup(seed, 5));
        let cut = world.isolate(&[0, 1]);
        world.run_for(Duration::from_secs(12));

        for index in 0..5 {
            for by in [3, -1] {
                let reply = world.ask(index, add(by));
                if !matches!(reply, Some(Ok(_))) {
                    return Err(Violation::new("available", format!("n{index}: {reply:?}")));
                }
            }
        }
        let apart = [0, 2].map(|index| value(&world, index));
        world.restore_link(cut);
        settle(&mut world, SETTLE)?;

        alike(&world, |value| value == 10)?;
        let hears_its_side = |value: i128| (2..10).contains(&value);
        if apart.into_iter().all(hears_its_side) {
            Ok(())
        } else {
            Err(Violation::new("apart", format!("{apart:?}")))
        }
    });
}

#[test]
fn counts_of_a_revoked_node_are_kept() {
    each_seed("crdt::counts_of_a_revoked", 0..200, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        done(world.ask(2, add(7)))?;
        done(world.ask(1, add(1)))?;
        settle(&mut world, SETTLE)?;

        let gone = world.id(2);
        done(world.ask(0, Command::Revoke { node: gone }))?;
        world.power_off(2);
        world.run_for(Duration::from_secs(5));
        done(world.ask(1, add(1)))?;
        world.run_for(Duration::from_secs(5));

        alike(&world, |value| value == 9)
    });
}

#[test]
fn writes_of_both_sides_are_merged_alike_on_all_nodes() {
    each_seed("crdt::writes_of_both_sides", 0..300, |seed| {
        let strategies = MergeStrategy::MERGING;
        let pick = usize::try_from(seed).unwrap_or(0) % strategies.len();
        let strategy = strategies[pick];
        let mut world = World::cluster(setup(seed, 4));
        done(world.ask(0, register(strategy)))?;
        settle(&mut world, SETTLE)?;
        let cut = world.isolate(&[0, 1]);
        world.run_for(Duration::from_secs(10));
        done(world.ask(0, set("[1]")))?;
        world.run_for(Duration::from_secs(1));
        done(world.ask(3, set("[2]")))?;

        world.restore_link(cut);
        settle(&mut world, SETTLE)?;

        for (index, process) in world.live() {
            let view = process.node.crdt_variable(&name("mode"), CrdtScope::Global);
            let fits = view.as_ref().is_some_and(|view| {
                let expected = match strategy {
                    MergeStrategy::LastWriteWins => {
                        view.conflict.last().map(|it| it.value.as_str())
                    }
                    MergeStrategy::Max => Some("[2]"),
                    MergeStrategy::Min => Some("[1]"),
                    MergeStrategy::Union => Some("[1,2]"),
                    MergeStrategy::KeepAll | MergeStrategy::Consensus => None,
                };
                view.value.as_deref() == expected && view.conflict.len() == 2
            });
            if !fits {
                return Err(Violation::new("merged", format!("n{index} {strategy:?}: {view:?}")));
            }
        }
        Ok(())
    });
}

#[test]
fn variable_that_was_removed_during_a_split_does_not_come_back() {
    each_seed("crdt::variable_that_was_removed", 0..200, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        done(world.ask(3, register(MergeStrategy::Max)))?;
        settle(&mut world, SETTLE)?;
        let cut = world.isolate(&[3]);
        let erase = VariableCommand::Erase { expected: None };
        done(world.ask(0, change("mode", CrdtScope::Global, erase)))?;
        world.run_for(Duration::from_secs(10));

        world.kill(3);
        world.boot(3);
        world.restore_link(cut);
        settle(&mut world, SETTLE)?;

        let there = |node: &covey_core::Node| node.crdt_variable(&name("mode"), CrdtScope::Global);
        match world.live().find_map(|(_, process)| there(&process.node)) {
            None => Ok(()),
            back => Err(Violation::new("removed", format!("{back:?}"))),
        }
    });
}

#[test]
fn local_variable_is_not_replicated_and_survives_a_restart() {
    let mut world = World::cluster(setup(1, 3));
    let set = |value: &str| VariableCommand::Write { value: value.to_owned(), expected: None };
    world.ask(0, change("own", CrdtScope::Local, set("here"))).unwrap().unwrap();
    world.ask(1, change("own", CrdtScope::Local, set("there"))).unwrap().unwrap();
    let other = world.ask(0, change("own", CrdtScope::Global, set("everywhere")));

    world.power_off(0);
    world.boot(0);
    world.run_for(Duration::from_secs(3));

    let own = |index: usize| {
        let view = world.node(index)?.crdt_variable(&name("own"), CrdtScope::Local)?;
        view.value
    };
    assert_eq!([own(0), own(1), own(2)], [Some("here".into()), Some("there".into()), None]);
    let refused =
        CoordinationError::OtherScope { name: name("own"), scope: ReplicationScope::Local };
    assert_eq!(other, Some(Err(CommandError::Merged(refused))));
}

/// Increments a counter on all nodes under faults. All nodes must then agree on a value between the
/// acknowledged and the requested increments.
fn count_through(seed: u64, planted: Option<Planted>) -> Result<(), Violation> {
    let mut world = World::cluster(Setup { link_quality: LinkQuality::STORM, ..setup(seed, 5) });
    if let Some(planted) = planted {
        world.plant(planted);
    }
    world.start_faults(Faults::new(seed, &FAULTS));
    let mut asked: Vec<(Ticket, i64)> = Vec::new();
    for round in 0..90_u64 {
        let index = usize::try_from((seed + round * 3) % 5).unwrap_or(0);
        if world.node(index).is_some() {
            asked.push((world.command(index, add(1)), 1));
        }
        world.run_for(Duration::from_millis(333));
    }
    world.heal();
    let settled = settle(&mut world, SETTLE);

    let mut least = 0;
    let mut most = 0;
    for (ticket, by) in asked {
        most += i128::from(by);
        match world.reply(ticket) {
            Some(Ok(CommandOutcome::Merged(CrdtOutcome::Counted { .. }))) => {
                least += i128::from(by);
            }
            Some(Err(_)) | None => {}
            Some(Ok(other)) => return Err(Violation::new("outcome", format!("{other:?}"))),
        }
    }
    if least == 0 {
        return Err(Violation::new("load", "nothing was acknowledged".to_owned()));
    }
    alike(&world, |value| (least..=most).contains(&value))
        .map_err(|why| Violation::new("counted", format!("{least} to {most}, but {why}")))?;
    settled
}

/// Checks that all live nodes read the same value, and that it fits.
fn alike(world: &World, fits: impl Fn(i128) -> bool) -> Result<(), Violation> {
    let values: Vec<_> = world.live().map(|(index, _)| value(world, index)).collect();
    let first = values.first().copied().unwrap_or_default();
    if values.iter().all(|value| *value == first) && fits(first) {
        return Ok(());
    }
    Err(Violation::new("counted", format!("{values:?}")))
}

fn value(world: &World, index: usize) -> i128 {
    let found = world.node(index).and_then(|node| node.crdt_counter(&name("hits")));
    found.map_or(0, |view| view.value.parse().unwrap())
}

fn done(reply: Option<Result<CommandOutcome, CommandError>>) -> Result<(), Violation> {
    match reply {
        Some(Ok(_)) => Ok(()),
        other => Err(Violation::new("done", format!("{other:?}"))),
    }
}

fn add(by: i64) -> Command {
    Command::Merged(CrdtCommand::Count { counter: name("hits"), by })
}

fn register(strategy: MergeStrategy) -> Command {
    let merge = MergeTerms { terms: VariableTerms::default(), strategy };
    change("mode", CrdtScope::Global, VariableCommand::Register { value: "[0]".to_owned(), merge })
}

fn set(value: &str) -> Command {
    let command = VariableCommand::Write { value: value.to_owned(), expected: None };
    change("mode", CrdtScope::Global, command)
}

fn change(variable: &str, reach: CrdtScope, command: VariableCommand) -> Command {
    Command::Merged(CrdtCommand::Variable { variable: name(variable), reach, command })
}
