//! CRDT counters and variables in partitions.

use std::time::Duration;

use covey_cluster_logic::coordination::{CoordinationError, MergeStrategy, VariableTerms};
use covey_node_logic::{
    Command, CommandError, CommandOutcome,
    crdt::{CrdtCommand, CrdtScope, VariableCommand},
    outbox::CrdtOutcome,
    records::MergeTerms,
};
use covey_simulator::{
    Setup, World,
    fault::{Fault, Faults},
    invariant::Violation,
    network::LinkQuality,
    planted::Planted,
};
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
const SETTLE_TIMEOUT: Duration = Duration::from_secs(30);

/// An acknowledged change counts once, any other at most once.
#[test]
fn acknowledged_changes_are_counted_once_under_faults_for_every_seed() {
    each_seed("crdt::acknowledged_changes", 0..500, |seed| count_under_faults(seed, None));
}

/// Control: the test detects a node that acknowledges before its write is durable.
#[test]
fn acknowledgement_before_the_disk_write_is_detected() {
    let failure = first_failure(0..200, |seed| {
        let result = count_under_faults(seed, Some(Planted::EarlyAcknowledgement));
        // Only a violation of the count matters here, although the lost event of the change
        // violates another invariant too.
        result.or_else(|violation| {
            if violation.invariant == "counted" {
                Err(violation)
            } else {
                Ok(())
            }
        })
    });

    assert!(failure.is_some_and(|(_, reason)| reason.contains("counted")));
}

#[test]
fn minority_keeps_counting_and_loses_nothing_on_healing() {
    each_seed("crdt::minority", 0..300, |seed| {
        let mut world = World::cluster(setup(seed, 5));
        let cut = world.isolate(&[0, 1]);
        world.run_for(Duration::from_secs(12));

        for index in 0..5 {
            for delta in [3, -1] {
                let reply = world.ask(index, add(delta));
                if !matches!(reply, Some(Ok(_))) {
                    return Err(Violation::new("available", format!("n{index}: {reply:?}")));
                }
            }
        }
        let partitioned_values = [0, 2].map(|index| value(&world, index));
        world.restore_link(cut);
        settle(&mut world, SETTLE_TIMEOUT)?;

        check_converged_value(&world, |value| value == 10)?;
        let is_partial_sum = |value: i128| (2..10).contains(&value);
        if partitioned_values.into_iter().all(is_partial_sum) {
            Ok(())
        } else {
            Err(Violation::new("apart", format!("{partitioned_values:?}")))
        }
    });
}

#[test]
fn counts_of_a_revoked_node_are_kept() {
    each_seed("crdt::counts_of_a_revoked", 0..200, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        expect_ok(world.ask(2, add(7)))?;
        expect_ok(world.ask(1, add(1)))?;
        settle(&mut world, SETTLE_TIMEOUT)?;

        let revoked_node = world.id(2);
        expect_ok(world.ask(0, Command::Revoke { node: revoked_node }))?;
        world.power_off(2);
        world.run_for(Duration::from_secs(5));
        expect_ok(world.ask(1, add(1)))?;
        world.run_for(Duration::from_secs(5));

        check_converged_value(&world, |value| value == 9)
    });
}

#[test]
fn writes_of_both_sides_are_merged_alike_on_all_nodes() {
    each_seed("crdt::writes_of_both_sides", 0..300, |seed| {
        let strategies = MergeStrategy::MERGING;
        let pick = usize::try_from(seed).unwrap_or(0) % strategies.len();
        let strategy = strategies[pick];
        let mut world = World::cluster(setup(seed, 4));
        expect_ok(world.ask(0, register(strategy)))?;
        settle(&mut world, SETTLE_TIMEOUT)?;
        let cut = world.isolate(&[0, 1]);
        world.run_for(Duration::from_secs(10));
        expect_ok(world.ask(0, set("[1]")))?;
        world.run_for(Duration::from_secs(1));
        expect_ok(world.ask(3, set("[2]")))?;

        world.restore_link(cut);
        settle(&mut world, SETTLE_TIMEOUT)?;

        for (index, process) in world.live() {
            let view = process.node.crdt_variable(&name("mode"), CrdtScope::Global);
            let is_expected = view.as_ref().is_some_and(|view| {
                let expected = match strategy {
                    MergeStrategy::LastWriteWins => {
                        view.conflict.last().map(|write| write.value.as_str())
                    }
                    MergeStrategy::Max => Some("[2]"),
                    MergeStrategy::Min => Some("[1]"),
                    MergeStrategy::Union => Some("[1,2]"),
                    MergeStrategy::KeepAll | MergeStrategy::Consensus => None,
                };
                view.value.as_deref() == expected && view.conflict.len() == 2
            });
            if !is_expected {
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
        expect_ok(world.ask(3, register(MergeStrategy::Max)))?;
        settle(&mut world, SETTLE_TIMEOUT)?;
        let cut = world.isolate(&[3]);
        let erase = VariableCommand::Erase { expected: None };
        expect_ok(world.ask(0, change("mode", CrdtScope::Global, erase)))?;
        world.run_for(Duration::from_secs(10));

        world.kill(3);
        world.boot(3);
        world.restore_link(cut);
        settle(&mut world, SETTLE_TIMEOUT)?;

        let read_variable =
            |node: &covey_node_logic::Node| node.crdt_variable(&name("mode"), CrdtScope::Global);
        match world.live().find_map(|(_, process)| read_variable(&process.node)) {
            None => Ok(()),
            variable => Err(Violation::new("removed", format!("{variable:?}"))),
        }
    });
}

#[test]
fn local_variable_is_not_replicated_and_survives_a_restart() {
    let mut world = World::cluster(setup(1, 3));
    let set = |value: &str| VariableCommand::Write { value: value.to_owned(), expected: None };
    world
        .ask(0, change("own", CrdtScope::Local, set("here")))
        .unwrap()
        .unwrap();
    world
        .ask(1, change("own", CrdtScope::Local, set("there")))
        .unwrap()
        .unwrap();
    let global_reply = world.ask(0, change("own", CrdtScope::Global, set("everywhere")));

    world.power_off(0);
    world.boot(0);
    world.run_for(Duration::from_secs(3));

    let local_value = |index: usize| {
        let view = world.node(index)?.crdt_variable(&name("own"), CrdtScope::Local)?;
        view.value
    };
    assert_eq!(
        [local_value(0), local_value(1), local_value(2)],
        [Some("here".into()), Some("there".into()), None]
    );
    let scope_error =
        CoordinationError::OtherScope { name: name("own"), scope: ReplicationScope::Local };
    assert_eq!(global_reply, Some(Err(CommandError::Crdt(scope_error))));
}

/// Increments a counter on all nodes under faults. All nodes must then agree on a value between the
/// acknowledged and the requested increments.
fn count_under_faults(seed: u64, planted: Option<Planted>) -> Result<(), Violation> {
    let mut world = World::cluster(Setup { link_quality: LinkQuality::STORM, ..setup(seed, 5) });
    if let Some(planted) = planted {
        world.plant(planted);
    }
    world.start_faults(Faults::new(seed, &FAULTS));
    let mut increments: Vec<(Ticket, i64)> = Vec::new();
    for round in 0..90_u64 {
        let index = usize::try_from((seed + round * 3) % 5).unwrap_or(0);
        if world.node(index).is_some() {
            increments.push((world.command(index, add(1)), 1));
        }
        world.run_for(Duration::from_millis(333));
    }
    world.heal();
    let settle_result = settle(&mut world, SETTLE_TIMEOUT);

    let mut min_value = 0;
    let mut max_value = 0;
    for (ticket, delta) in increments {
        max_value += i128::from(delta);
        match world.reply(ticket) {
            Some(Ok(CommandOutcome::Crdt(CrdtOutcome::Counted { .. }))) => {
                min_value += i128::from(delta);
            }
            Some(Err(_)) | None => {}
            Some(Ok(other)) => return Err(Violation::new("outcome", format!("{other:?}"))),
        }
    }
    if min_value == 0 {
        return Err(Violation::new("load", "nothing was acknowledged".to_owned()));
    }
    check_converged_value(&world, |value| (min_value..=max_value).contains(&value)).map_err(
        |violation| {
            Violation::new("counted", format!("{min_value} to {max_value}, but {violation}"))
        },
    )?;
    settle_result
}

/// Checks that all live nodes read the same value, and that `is_expected` accepts it.
fn check_converged_value(
    world: &World,
    is_expected: impl Fn(i128) -> bool,
) -> Result<(), Violation> {
    let values: Vec<_> = world.live().map(|(index, _)| value(world, index)).collect();
    let first = values.first().copied().unwrap_or_default();
    if values.iter().all(|value| *value == first) && is_expected(first) {
        return Ok(());
    }
    Err(Violation::new("counted", format!("{values:?}")))
}

fn value(world: &World, index: usize) -> i128 {
    let counter = world.node(index).and_then(|node| node.crdt_counter(&name("hits")));
    counter.map_or(0, |view| view.value.parse().unwrap())
}

fn expect_ok(reply: Option<Result<CommandOutcome, CommandError>>) -> Result<(), Violation> {
    match reply {
        Some(Ok(_)) => Ok(()),
        other => Err(Violation::new("done", format!("{other:?}"))),
    }
}

fn add(by: i64) -> Command {
    Command::Crdt(CrdtCommand::Count { counter: name("hits"), by })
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
    Command::Crdt(CrdtCommand::Variable { variable: name(variable), reach, command })
}
