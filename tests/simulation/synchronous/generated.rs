//! Random histories of a service under constant writes.
//!
//! They contain no split of the network and no `accept-loss`, which the promise excludes.

use std::time::Duration;

use covey_node_logic::Command;
use covey_simulator::{invariant::Violation, rng::SimRng};

use super::service::Service;
use crate::harness::each_seed;

const STEPS: usize = 16;

/// Something that happens to one computer.
#[derive(Clone, Copy, Debug)]
enum Event {
    PowerLoss,
    NodeCrash,
    Shutdown,
    Sleep,
    SilentSleep,
    Restart,
    MoveHere,
    StopAndStart,
    Return,
}

#[test]
fn no_acknowledged_write_is_lost_for_every_seed() {
    each_seed("synchronous::generated::no_acknowledged", 0..500, |seed| {
        let mut service = Service::start(seed, true);

        // The last hundred histories have a person who stops and starts the service.
        let restart = if seed < 400 {
            Event::Restart
        } else {
            Event::StopAndStart
        };
        let history = play(&mut service, restart);

        service
            .recover()
            .map_err(|violation| Violation::new("history", format!("{violation}\n{history}")))
    });
}

#[test]
fn same_histories_lose_writes_without_the_switch() {
    assert!((0..40).any(|seed| {
        let mut service = Service::start(seed, false);
        play(&mut service, Event::Restart);
        service.recover().is_err() && !service.missing_writes().is_empty()
    }));
}

/// Plays the history of the world's seed, and returns its description.
fn play(service: &mut Service, restart: Event) -> String {
    use Event::{MoveHere, NodeCrash, PowerLoss, Shutdown, SilentSleep, Sleep};
    let events = [PowerLoss, PowerLoss, NodeCrash, Shutdown, Sleep, SilentSleep, restart, MoveHere];

    let mut rng = SimRng::new(service.world.seed(), 99);
    let mut lines = Vec::new();
    for _ in 0..STEPS {
        let machine = rng.index(service.world.machines().len());
        let process = service.world.machine(machine).process.as_ref();
        let is_up = process.is_some_and(|process| !process.frozen());
        let event = if is_up {
            *rng.pick(&events).unwrap()
        } else {
            Event::Return
        };

        let instances = service.world.instances(&service.name);
        let hosts: Vec<usize> = instances.iter().map(|(host, _)| *host).collect();
        lines.push(format!("{:.2?} {event:?} {machine}, runs on {hosts:?}", service.world.now()));
        apply(service, machine, event);

        // Short pauses let the next event fall into the reaction to this one.
        let min_pause_us = if rng.chance(400) { 50_000 } else { 6_000_000 };
        let pause = Duration::from_micros(rng.log_micros(min_pause_us, 45_000_000));
        service.write_until(pause, |_| false);
    }

    lines.join("\n")
}

fn apply(service: &mut Service, machine: usize, event: Event) {
    let (world, name) = (&mut service.world, service.name.clone());
    let command = match event {
        Event::PowerLoss => return world.power_off(machine),
        Event::NodeCrash => return world.kill(machine),
        Event::Sleep => return service.close_lid(machine),
        Event::SilentSleep => return world.sleep(machine, false),
        Event::Return => return service.bring_back(machine),
        Event::Shutdown => return service.shut_down(machine),
        Event::Restart => Command::RestartAgent { name },
        Event::StopAndStart => return service.stop_and_start(machine),
        Event::MoveHere => Command::MoveAgent { name, to: Some(world.id(machine)) },
    };
    world.command(machine, command);
}
