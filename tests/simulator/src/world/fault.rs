//! Fault injection: a seeded schedule of concurrent faults.

use std::time::Duration;

use covey_node_logic::Command;

use crate::{
    network::LinkQuality,
    rng::SimRng,
    world::{Recovery, World},
};

/// Kinds of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// Kills a process, and restarts it later.
    Kill,
    /// Cuts the power of a machine, and restores it later.
    PowerOff,
    /// Freezes a process for a while.
    Freeze,
    /// Splits the cluster in two.
    Partition,
    /// Cuts one direction between two machines.
    OneWay,
    /// Cuts both directions between two machines.
    Cut,
    /// Makes the network lose, duplicate and delay messages.
    Storm,
    /// Makes writes to a disk take up to two seconds.
    SlowDisk,
    /// Moves a wall clock forward or back.
    ClockJump,
    /// Crashes an agent.
    AgentCrash,
    /// Makes a node leave gracefully, and restarts it later.
    Leave,
    /// Makes a disk reject every write until the process restarts.
    FullDisk,
    /// Suspends a machine, and resumes it later.
    Sleep,
}

impl Fault {
    /// All kinds of fault.
    pub const ALL: [Self; 13] = [
        Self::Kill,
        Self::PowerOff,
        Self::Freeze,
        Self::Partition,
        Self::OneWay,
        Self::Cut,
        Self::Storm,
        Self::SlowDisk,
        Self::ClockJump,
        Self::AgentCrash,
        Self::Leave,
        Self::FullDisk,
        Self::Sleep,
    ];
}

/// Generator of the fault schedule.
#[derive(Debug)]
pub struct Faults {
    kinds: Vec<Fault>,
    rng: SimRng,
}

impl Faults {
    /// Maximum size of one clock jump, in milliseconds.
    const MAX_JUMP_MS: u64 = 10_000;
    /// Maximum clock offset, in milliseconds. Two clocks then differ by less than a minute, which
    /// is how far a stamp may lie ahead of the receiver's clock.
    const MAX_OFFSET_MS: u64 = 25_000;

    /// Returns a schedule of faults of `kinds`, derived from `seed`.
    #[must_use]
    pub fn new(seed: u64, kinds: &[Fault]) -> Self {
        Self { kinds: kinds.to_vec(), rng: SimRng::new(seed, 2) }
    }

    /// Injects one fault and returns the pause until the next.
    pub(crate) fn inject_fault(&mut self, world: &mut World) -> Duration {
        let machine = self.rng.index(world.machines().len());
        match self.rng.pick(&self.kinds).copied() {
            Some(Fault::Kill) => {
                world.kill(machine);
                world.recover_after(self.random_duration(50, 6_000), Recovery::Boot(machine));
            }
            Some(Fault::PowerOff) => {
                world.power_off(machine);
                world.recover_after(self.random_duration(1_000, 10_000), Recovery::Boot(machine));
            }
            Some(Fault::Freeze) => {
                world.freeze(machine);
                world.recover_after(self.random_duration(100, 9_000), Recovery::Thaw(machine));
            }
            Some(Fault::Partition) => {
                let machines = 0..world.machines().len();
                let side: Vec<_> = machines.filter(|_| self.rng.chance(500)).collect();
                let cut = world.isolate(&side);
                world.recover_after(self.random_duration(50, 10_000), Recovery::RestoreLink(cut));
            }
            Some(Fault::OneWay) => {
                let peer = self.random_peer(world, machine);
                let cut = world.cut(vec![(machine, peer)]);
                world.recover_after(self.random_duration(50, 10_000), Recovery::RestoreLink(cut));
            }
            Some(Fault::Cut) => {
                let peer = self.random_peer(world, machine);
                let cut = world.cut(vec![(machine, peer), (peer, machine)]);
                world.recover_after(self.random_duration(50, 10_000), Recovery::RestoreLink(cut));
            }
            Some(Fault::Storm) => {
                let previous_quality =
                    std::mem::replace(&mut world.network.link_quality, LinkQuality::STORM);
                if previous_quality != LinkQuality::STORM {
                    let duration = self.random_duration(500, 5_000);
                    world.recover_after(duration, Recovery::LinkQuality(previous_quality));
                }
            }
            Some(Fault::SlowDisk) => {
                world.disk_mut(machine).sync_micros = 2_000_000;
                world.recover_after(self.random_duration(500, 5_000), Recovery::Disk(machine));
            }
            Some(Fault::ClockJump) => self.jump_clock_randomly(world, machine),
            Some(Fault::AgentCrash) => {
                let names: Vec<_> = world.running().into_iter().collect();
                if let Some(name) = self.rng.pick(&names) {
                    for (machine, _) in world.instances(name) {
                        world.crash_agent(machine, name);
                    }
                }
            }
            Some(Fault::Leave) => {
                world.command(machine, Command::Leave);
                world.recover_after(self.random_duration(500, 6_000), Recovery::Restart(machine));
            }
            Some(Fault::FullDisk) => {
                world.disk_mut(machine).full = true;
                world.recover_after(self.random_duration(500, 6_000), Recovery::Restart(machine));
            }
            Some(Fault::Sleep) => {
                world.sleep(machine, self.rng.chance(500));
                let clock_paused = self.rng.chance(500);
                let duration = self.random_duration(500, 15_000);
                world.recover_after(duration, Recovery::Wake(machine, clock_paused));
            }
            None => {}
        }
        self.random_duration(100, 2_000)
    }

    /// Returns a random machine other than `machine`.
    fn random_peer(&mut self, world: &World, machine: usize) -> usize {
        let machines = world.machines().len();
        (machine + 1 + self.rng.index(machines.saturating_sub(1))) % machines.max(1)
    }

    fn jump_clock_randomly(&mut self, world: &mut World, machine: usize) {
        let span = i64::try_from(self.rng.below(2 * Self::MAX_JUMP_MS)).unwrap_or(0);
        let jump = span - i64::try_from(Self::MAX_JUMP_MS).unwrap_or(0);
        let offset = world.machine(machine).clock_offset_ms + jump;
        if offset.unsigned_abs() <= Self::MAX_OFFSET_MS {
            world.jump_clock(machine, jump);
        }
    }

    fn random_duration(&mut self, least_ms: u64, most_ms: u64) -> Duration {
        Duration::from_micros(self.rng.log_micros(least_ms * 1_000, most_ms * 1_000))
    }
}
