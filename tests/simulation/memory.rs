//! Memory of a node, measured with a counting heap. A separate test process, because the heap
//! counts everything.

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use covey_sim::{Setup, World};
    use peak_alloc::PeakAlloc;

    #[global_allocator]
    static HEAP: PeakAlloc = PeakAlloc;

    /// Number of restarts until every bounded cache is full: two thousand events, at about two per
    /// restart.
    const FILL: u32 = 1_000;

    /// Only the newest events of an earlier incarnation remain.
    #[test]
    fn memory_is_constant_over_a_thousand_restarts_of_a_peer() {
        let mut world = World::grown(Setup { measured: true, ..Setup::new(1, 3) });
        world.rest();
        world.boot_all();
        world.run_for(Duration::from_secs(5));
        restart(&mut world, FILL);
        let base = weigh(&mut world);

        let is_sampled = std::env::var_os("COVEY_SEED_SECONDS").is_some();
        restart(&mut world, if is_sampled { FILL } else { 2 * FILL });

        let now = weigh(&mut world);
        let share = if is_sampled { 40 } else { 20 };
        assert!(now < base + base / share, "{now} bytes after {base}");
    }

    fn restart(world: &mut World, times: u32) {
        for _ in 0..times {
            world.kill(2);
            world.run_for(Duration::from_millis(400));
            world.boot(2);
            world.run_for(Duration::from_millis(1_600));
        }
    }

    /// Returns the bytes that the end of the first machine's process frees, and restarts it.
    fn weigh(world: &mut World) -> usize {
        // Waits until the last restart has completed and its events have arrived.
        world.run_for(Duration::from_secs(30));
        let mut weight = 0;
        world.kill_with(0, |process| {
            let before = HEAP.current_usage();
            drop(process);
            weight = before.saturating_sub(HEAP.current_usage());
        });
        world.boot(0);
        world.run_for(Duration::from_secs(5));
        weight
    }
}
