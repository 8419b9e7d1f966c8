//! Memory of a node, measured with a counting heap. A separate test process, because the heap
//! counts everything.

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use covey_simulator::{Setup, World};
    use peak_alloc::PeakAlloc;

    #[global_allocator]
    static HEAP: PeakAlloc = PeakAlloc;

    /// Number of restarts that fill every bounded cache: two thousand events, at about two per
    /// restart.
    const WARM_UP_RESTARTS: u32 = 1_000;

    /// Only the newest events of an earlier incarnation remain.
    #[test]
    fn memory_is_constant_over_a_thousand_restarts_of_a_peer() {
        let mut world = World::preformed(Setup { measured: true, ..Setup::new(1, 3) });
        world.rest();
        world.boot_all();
        world.run_for(Duration::from_secs(5));
        restart(&mut world, WARM_UP_RESTARTS);
        let baseline = measure_heap(&mut world);

        restart(&mut world, 2 * WARM_UP_RESTARTS);

        let usage = measure_heap(&mut world);
        assert!(usage < baseline + baseline / 20, "{usage} bytes after {baseline}");
    }

    fn restart(world: &mut World, times: u32) {
        for _ in 0..times {
            world.kill(2);
            world.run_for(Duration::from_millis(400));
            world.boot(2);
            world.run_for(Duration::from_millis(1_600));
        }
    }

    /// Kills and restarts the first machine, and returns the heap bytes that its process held.
    fn measure_heap(world: &mut World) -> usize {
        // Waits until the last restart has completed and its events have arrived.
        world.run_for(Duration::from_secs(30));
        let mut freed_bytes = 0;
        world.kill_with(0, |process| {
            let before = HEAP.current_usage();
            drop(process);
            freed_bytes = before.saturating_sub(HEAP.current_usage());
        });
        world.boot(0);
        world.run_for(Duration::from_secs(5));
        freed_bytes
    }
}
