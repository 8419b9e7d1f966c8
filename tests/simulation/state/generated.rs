//! Random histories of an agent with a state, on two and on three computers.
//!
//! They leave out what the promise excludes: an accepted loss, and two computers that each reach
//! only the router.

use std::time::Duration;

use covey_node_logic::{Command, node::NodeState};
use covey_simulator::{invariant::Violation, planted::Planted, rng::SimRng, saved};

use super::callers::{Callers, spec};
use crate::harness::{each_seed, machine_of};

const STEPS: usize = 16;
/// Longest time from a loss to the next answer: the lease of 16 s, and a slow start.
const FAILOVER_S: u64 = 25;

/// Something that happens at one computer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Event {
    PowerLoss,
    NodeCrash,
    Shutdown,
    Sleep,
    SilentSleep,
    Freeze,
    LooseCable,
    /// The computer reaches the router, but no other computer.
    Split,
    RouterRestart,
    AgentCrash,
    Restart,
    MoveHere,
    Update,
    StopAndStart,
    Return,
}

impl Event {
    /// Events that take a computer away until its [`Self::Return`].
    const LOSSES: [Self; 8] = [
        Self::PowerLoss,
        Self::NodeCrash,
        Self::Shutdown,
        Self::Sleep,
        Self::SilentSleep,
        Self::Freeze,
        Self::LooseCable,
        Self::Split,
    ];
    const OTHERS: [Self; 7] = [
        Self::RouterRestart,
        Self::AgentCrash,
        Self::Restart,
        Self::MoveHere,
        Self::MoveHere,
        Self::Update,
        Self::StopAndStart,
    ];
}

/// History in progress.
struct History {
    callers: Callers,
    rng: SimRng,
    /// Computers that are lost, each with the cut of its [`Event::Split`].
    lost: Vec<(usize, Option<u64>)>,
    lines: Vec<String>,
}

#[test]
fn no_answered_change_is_missing_or_applied_twice_for_every_seed() {
    each_seed("state::generated::no_answered_change", 0..400, |seed| History::new(seed).play());
}

#[test]
fn each_loss_of_one_computer_ends_without_a_person_for_every_seed() {
    each_seed("state::generated::each_loss_of_one", 0..100, |seed| {
        let mut history = History::new(seed);

        for _ in 0..6 {
            let Callers { world, name, .. } = &history.callers;
            let involved = [machine_of(world, name), history.callers.standby().unwrap()];
            let machine = *history.rng.pick(&involved).unwrap();
            let event = *history.rng.pick(&Event::LOSSES).unwrap();

            history.apply(machine, event);

            // The commits that were under way are no sign of life.
            history.callers.call_for(1);
            if !history.callers.answers_within(FAILOVER_S) {
                return Err(history.explain(&Violation::new("continues", "no answer".to_owned())));
            }
            history.recover()?;
            history.callers.call_for(1);
        }
        Ok(())
    });
}

#[test]
fn planted_bugs_are_found() {
    for (bug, violation) in
        [(Planted::EarlyAnswer, saved::MISSING), (Planted::IgnoredKeys, saved::APPLIED_TWICE)]
    {
        let is_found = (0..10).any(|seed| {
            let mut history = History::new(seed);
            history.callers.world.plant(bug);
            history.play().is_err_and(|found| found.invariant == violation)
        });

        assert!(is_found, "{bug:?}");
    }
}

impl History {
    /// An even seed has two computers, and an odd one three.
    fn new(seed: u64) -> Self {
        let (callers, ..) = Callers::in_sync(seed, if seed.is_multiple_of(2) { 2 } else { 3 });
        Self { callers, rng: SimRng::new(seed, 99), lost: Vec::new(), lines: Vec::new() }
    }

    fn play(&mut self) -> Result<(), Violation> {
        let events = [&Event::LOSSES[..], &Event::OTHERS].concat();

        for _ in 0..STEPS {
            let machine = self.rng.index(self.callers.world.machines().len());
            let is_lost = self.lost.iter().any(|(lost, _)| *lost == machine);
            let event = if is_lost {
                Event::Return
            } else {
                *self.rng.pick(&events).unwrap()
            };
            self.apply(machine, event);

            // Short pauses let the next event fall into the reaction to this one.
            let min_pause_us = if self.rng.chance(400) { 50_000 } else { 6_000_000 };
            self.call_for(min_pause_us, 45_000_000);
        }

        self.recover()
    }

    fn apply(&mut self, machine: usize, mut event: Event) {
        if event == Event::Split && !self.has_three_connected() {
            event = Event::LooseCable;
        }

        // The event meets a call at any step of its commit.
        self.callers.call(machine);
        let delay = Duration::from_micros(self.rng.log_micros(100, 50_000));
        self.callers.world.run_for(delay);

        let Callers { world, name, .. } = &mut self.callers;
        let (name, instances) = (name.clone(), world.instances(name));
        self.lines
            .push(format!("{:.3?} {event:?} {machine}, runs on {instances:?}", world.now()));
        if Event::LOSSES.contains(&event) {
            let cut = (event == Event::Split).then(|| world.isolate(&[machine]));
            self.lost.push((machine, cut));
        }

        match event {
            Event::PowerLoss => world.power_off(machine),
            Event::NodeCrash => world.kill(machine),
            Event::Shutdown => self.callers.shut_down(machine),
            Event::Sleep => self.callers.close_lid(machine),
            Event::SilentSleep => world.sleep(machine, false),
            Event::Freeze => world.freeze(machine),
            Event::LooseCable => world.unplug(machine),
            Event::Split => {}
            Event::RouterRestart => {
                world.stop_router(&[]);
                self.call_for(1_000_000, 40_000_000);
                self.callers.world.start_router();
            }
            Event::AgentCrash => {
                for (host, _) in instances {
                    world.crash_agent(host, &name);
                }
            }
            Event::Restart => self.send(machine, Command::RestartAgent { name }),
            Event::MoveHere => {
                let to = Some(world.id(machine));
                self.send(machine, Command::MoveAgent { name, to });
            }
            Event::Update => {
                let spec = Box::new(spec(self.lines.len() as u64));
                self.send(machine, Command::UpdateAgent { spec });
            }
            Event::StopAndStart => {
                self.send(machine, Command::StopAgent { name: name.clone() });
                self.callers.call_for(10);
                self.send(machine, Command::ResumeAgent { name });
                self.callers.call_for(2);
            }
            Event::Return => {
                for (_, cut) in self.lost.extract_if(.., |(lost, _)| *lost == machine) {
                    cut.into_iter().for_each(|cut| world.restore_link(cut));
                }
                self.callers.bring_back(machine);
            }
        }
    }

    /// Returns `true` if there are three computers, and each counts on both others.
    fn has_three_connected(&self) -> bool {
        let world = &self.callers.world;
        let is_alive = |from, of| {
            world
                .node_view(from, of)
                .is_some_and(|it| it.state == NodeState::Alive)
        };

        self.lost.is_empty()
            && world.machines().len() == 3
            && (0..3).all(|from| (0..3).all(|of| is_alive(from, of)))
    }

    fn send(&mut self, machine: usize, command: Command) {
        self.callers.world.command(machine, command);
    }

    fn call_for(&mut self, least_us: u64, most_us: u64) {
        let span = Duration::from_micros(self.rng.log_micros(least_us, most_us));
        self.callers.call_until(span, |_| false);
    }

    fn recover(&mut self) -> Result<(), Violation> {
        self.lost.clear();
        self.callers.recover().map_err(|violation| self.explain(&violation))
    }

    fn explain(&self, violation: &Violation) -> Violation {
        Violation::new(
            violation.invariant,
            format!("{}\n{}", violation.found, self.lines.join("\n")),
        )
    }
}
