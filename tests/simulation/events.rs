//! Application events: acknowledged events last until retention deletes them.

use std::{sync::Arc, time::Duration};

use covey_node_logic::{
    Command, CommandError, CommandOutcome, event_store::Retention, outbox::Receipt,
};
use covey_simulator::{
    Setup, World,
    fault::{Fault, Faults},
    invariant::{self, Violation},
    network::LinkQuality,
};
use covey_types::{
    Ticket,
    event::{AppEvent, EventClass, EventKind, EventRecord, EventType},
};

use crate::harness::{each_seed, is_sampled, settle, settle_to, setup};

/// Faults that delay or interrupt nodes, but leave every disk intact.
const FAULTS: [Fault; 9] = [
    Fault::Kill,
    Fault::PowerOff,
    Fault::Freeze,
    Fault::Partition,
    Fault::OneWay,
    Fault::Storm,
    Fault::SlowDisk,
    Fault::Leave,
    Fault::Sleep,
];

#[test]
fn replicated_event_survives_the_loss_of_its_node() {
    each_seed("events::replicated_event", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));

        let receipt = receipt(&mut world, 0, 3, EventClass::Replicated)?;
        world.power_off(0);
        world.run_for(Duration::from_secs(3));

        // The oracle has checked that the events were on two disks when acknowledged.
        if receipt.copies < 2 {
            return Err(Violation::new("copies", format!("{receipt:?}")));
        }
        for index in 1..3 {
            let range = world.machine(index).disk.event_extents.get(&receipt.origin);
            if range.is_none_or(|range| range.last < receipt.first + 2) {
                return Err(Violation::new("survives", format!("n{index} holds {range:?}")));
            }
        }
        Ok(())
    });
}

#[test]
fn event_on_an_isolated_node_reports_one_replica() {
    each_seed("events::event_on_an_isolated", 0..100, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        world.power_off(1);
        world.power_off(2);
        world.run_for(Duration::from_secs(12));

        let isolated_receipt = receipt(&mut world, 0, 1, EventClass::Replicated)?;

        if isolated_receipt.copies == 1 {
            Ok(())
        } else {
            Err(Violation::new("alone", format!("{isolated_receipt:?}")))
        }
    });
}

#[test]
fn event_with_unreachable_replicas_is_answered_in_time() {
    each_seed("events::event_with_unreachable_replicas", 0..100, |seed| {
        let mut world = World::cluster(setup(seed, 2));
        world.isolate(&[0]);

        let ticket = world.command(0, report(1, EventClass::Replicated));
        world.run_for(Duration::from_millis(5_500));

        match world.reply(ticket) {
            Some(Err(CommandError::Unconfirmed { count: 1, .. })) => Ok(()),
            other => Err(Violation::new("in time", format!("{other:?}"))),
        }
    });
}

#[test]
fn events_of_one_batch_stay_together_on_every_disk() {
    each_seed("events::events_of_one_batch", 0..300, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        world.start_faults(Faults::new(seed, &FAULTS));
        for round in 0..60_u64 {
            let index = usize::try_from((seed + round) % 4).unwrap();
            if world.node(index).is_some() {
                let class = if round % 3 == 0 {
                    EventClass::Replicated
                } else {
                    EventClass::Local
                };
                world.command(index, report(1 + (round * 37) % 250, class));
            }
            world.run_for(Duration::from_millis(333));
            invariant::events::check_whole_batches(&world)?;
        }

        world.heal();
        settle(&mut world, Duration::from_secs(30))
    });
}

#[test]
fn returning_member_continues_after_the_deleted_events() {
    each_seed("events::returning_member_continues_after", 0..200, |seed| {
        let mut world =
            World::cluster(setup_with_retention(seed, 3, Duration::from_hours(1), 20_000));
        receipt(&mut world, 0, 10, EventClass::Local)?;
        world.run_for(Duration::from_secs(3));
        world.power_off(2);
        for _ in 0..5 {
            receipt(&mut world, 0, 40, EventClass::Replicated)?;
            world.run_for(Duration::from_secs(70));
        }

        world.boot(2);

        settle(&mut world, Duration::from_secs(30))?;
        check_disk_usage(&world, 20_000)
    });
}

#[test]
fn new_member_fetches_the_retained_events() {
    let mut world = World::cluster(setup_with_retention(1, 2, Duration::from_hours(1), 20_000));
    world.power_off(1);
    world.run_for(Duration::from_secs(10));
    for _ in 0..5 {
        receipt(&mut world, 0, 40, EventClass::Local).unwrap();
    }
    world.run_for(Duration::from_secs(70));

    // The events are not replicated yet, so retention keeps them although they exceed the limit.
    assert!(world.machine(0).disk.event_bytes() > 20_000);
    world.boot(1);
    world.run_for(Duration::from_secs(70));

    settle(&mut world, Duration::from_secs(30)).unwrap();
    check_disk_usage(&world, 20_000).unwrap();
}

#[test]
fn flapping_node_causes_few_events_with_correct_totals() {
    each_seed("events::flapping_node_causes_few", 0..5, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        world.network.link_quality = LinkQuality::FAIR;
        for _ in 0..20 {
            world.kill(2);
            world.run_for(Duration::from_secs(4));
            world.boot(2);
            world.run_for(Duration::from_secs(4));
        }
        world.run_for(Duration::from_mins(10));

        let witness = world.id(0);
        let flapping = world.id(2);
        let down_events = world.machine(0).disk.events.iter().filter(|event| {
            let is_about_flapping = |node| event.origin == witness && node == flapping;
            matches!(event.payload.base_kind(), EventKind::MemberDown { node, .. } if is_about_flapping(*node))
        });
        let count_of =
            |event: &Arc<EventRecord>| event.payload.repeats().map_or(1, |repeats| repeats.times);
        let (events, times) =
            down_events.fold((0, 0), |(n, sum), event| (n + 1, sum + count_of(event)));
        if events > 12 || times != 20 {
            return Err(Violation::new("few", format!("{times} node failures in {events} events")));
        }
        Ok(())
    });
}

#[test]
fn day_of_churn_loses_no_retained_event() {
    // A sampled run simulates one hour of the day.
    let hours = if is_sampled() { 1 } else { 24 };
    let age = Duration::from_hours(hours) / 4;
    each_seed("events::day_of_churn", 0..2, |seed| {
        let bytes = 400_000;
        let mut world = World::cluster(setup_with_retention(seed, 3, age, bytes));
        let mut tickets: Vec<Ticket> = Vec::new();
        for minute in 0..hours * 60 {
            let index = usize::try_from((seed + minute * 7) % 3).unwrap();
            if minute % 20 == 5 {
                world.start_faults(Faults::new(seed + minute, &FAULTS));
            } else if minute % 20 == 7 {
                world.heal();
            }
            if world.node(index).is_some() {
                let class = if minute % 2 == 0 {
                    EventClass::Replicated
                } else {
                    EventClass::Local
                };
                tickets.push(world.command(index, report(1 + minute % 4, class)));
            }
            world.run_for(Duration::from_secs(60));
            if minute % 20 == 19 {
                settle_to(&mut world, Duration::from_secs(30), |world| {
                    invariant::events::check(world)?;
                    invariant::converged::check(world)
                })?;
                check_disk_usage(&world, bytes)?;
                recent_events_exist(&world, age, bytes)?;
            }
        }
        let acknowledged = tickets
            .into_iter()
            .filter(|ticket| matches!(world.reply(*ticket), Some(Ok(CommandOutcome::Reported(_)))));
        let acknowledged = acknowledged.count();
        let oracle_count = world.oracle.reported().len();
        if acknowledged < 1_000 * usize::try_from(hours).unwrap() / 24
            || acknowledged != oracle_count
        {
            return Err(Violation::new("reported", format!("{acknowledged} of {oracle_count}")));
        }
        Ok(())
    });
}

/// Checks that no disk exceeds the limit by more than a tenth.
fn check_disk_usage(world: &World, bytes: u64) -> Result<(), Violation> {
    for machine in world.machines() {
        let used_bytes = machine.disk.event_bytes();
        if used_bytes > bytes + bytes / 10 {
            return Err(Violation::new(
                "size",
                format!("n{} keeps {used_bytes} bytes", machine.index),
            ));
        }
    }
    Ok(())
}

/// Checks that acknowledged events within the retention age are on every disk with room for them.
fn recent_events_exist(world: &World, age: Duration, bytes: u64) -> Result<(), Violation> {
    // Some minutes of tolerance for the retention interval, clock offsets and clock jumps.
    let oldest_required = world.now().saturating_sub(age) + Duration::from_mins(5);
    for machine in world.machines() {
        let disk = &machine.disk;
        let is_full = disk.event_bytes() > bytes - bytes / 10;
        for (at, receipt) in world.oracle.reported() {
            let at = Duration::from_millis(at.0.saturating_sub(World::EPOCH_MS));
            let range = disk.event_extents.get(&receipt.origin);
            let is_deleted = range.is_none_or(|range| range.first > receipt.first);
            if is_deleted && at > oldest_required && !is_full {
                let details = format!("n{} holds {range:?} and lost {receipt:?}", machine.index);
                return Err(Violation::new("young", details));
            }
        }
    }
    Ok(())
}

fn setup_with_retention(seed: u64, machines: usize, age: Duration, bytes: u64) -> Setup {
    Setup { retention: Retention { age, bytes }, ..setup(seed, machines) }
}

/// Reports events, and waits for the acknowledgement.
fn receipt(
    world: &mut World,
    index: usize,
    count: u64,
    class: EventClass,
) -> Result<Receipt, Violation> {
    match world.ask(index, report(count, class)) {
        Some(Ok(CommandOutcome::Reported(receipt))) => Ok(receipt),
        other => Err(Violation::new("reported", format!("{other:?}"))),
    }
}

fn report(count: u64, class: EventClass) -> Command {
    let report = |number: u64| AppEvent {
        kind: EventType::new("shop.order").unwrap(),
        body: serde_json::Map::from_iter([("number".to_owned(), number.into())]).into(),
        correlation: Some(format!("order-{}", number % 7)),
        parent: None,
        class: EventClass::Local,
        batch: None,
        source: None,
    };
    Command::Report { reports: (0..count).map(report).collect(), class }
}
