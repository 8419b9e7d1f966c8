//! Tunnels during a partition (S21), and shared data after one (S22).

use std::time::Duration;

use covey_node_logic::Command;
use covey_simulator::World;

use super::household::{Household, LATER, MOVABLE, SOON, TIED_TO_PROXY};
use crate::harness::{each_seed, name, starts};

#[test]
fn tunnel_never_runs_twice_after_a_pulled_cable_for_every_seed() {
    each_seed("failover_groups::partitions::tunnel", 0..6, |seed| {
        let mut home = Household::new(seed);
        let runs_twice = |world: &World| world.instances(&name("vpn")).len() > 1;

        home.world.unplug(0);
        assert!(!home.world.run_until(LATER, runs_twice));
        assert!(home.machine_of("vpn").is_some_and(|machine| machine != 0));
        assert_eq!(home.world.instances(&name("wiki")).len(), 2);

        home.world.plug(0);
        assert!(!home.world.run_until(LATER * 2, runs_twice));
        assert!(home.machine_of("vpn").is_some());
        Ok(())
    });
}

#[test]
fn restart_of_the_router_stops_only_the_tunnel() {
    // With a switch, the computers still reach each other.
    for (wired, tunnel_starts) in [(&[][..], 2), (&[0, 1], 1)] {
        let mut home = Household::new(0);

        home.world.stop_router(wired);
        home.run_for(Duration::from_secs(90)).unwrap();
        home.world.start_router();
        home.run_for(SOON).unwrap();

        home.assert_all_at_home();
        assert_eq!(starts(&home.world, &name("vpn")), tunnel_starts);
        assert!(
            TIED_TO_PROXY
                .iter()
                .all(|stack| starts(&home.world, &name(stack)) == 1)
        );
    }
}

#[test]
fn app_and_database_of_different_sides_wait_for_a_person() {
    for writes in [[(0, "blog"), (0, "db"), (1, "db")], [(0, "db"), (0, "blog"), (1, "blog")]] {
        let mut home = after_partition(&writes);
        home.assert_on(&["blog", "db"], None);
        assert!(home.machine_of("wiki").is_some());
        let node = home.world.node(1).unwrap();
        assert!(
            node.problems()
                .iter()
                .any(|it| it.text.contains("waits for your decision"))
        );

        let (_, diverged) = writes[2];
        let id = node.data_status(&name(diverged)).unwrap().conflicts[0].snapshot.id();
        home.execute(Command::DiscardSnapshot { name: name(diverged), id });
        home.run_for(LATER).unwrap();
        home.assert_on(&MOVABLE, Some(0));
    }
}

#[test]
fn app_and_database_of_one_side_continue() {
    let at_home = [(0, "blog"), (0, "db")];
    let on_standby = [(1, "blog"), (1, "db")];
    let on_both = [at_home, on_standby].concat();

    for writes in [&at_home[..], &on_standby, &on_both, &on_both[1..]] {
        let home = after_partition(writes);

        assert!(home.machine_of("blog").is_some(), "{writes:?}");
        assert_eq!(home.machine_of("db"), home.machine_of("blog"), "{writes:?}");
    }
}

#[test]
fn writes_before_a_power_loss_are_no_side_for_every_seed() {
    each_seed("failover_groups::partitions::writes_before", 0..8, |seed| {
        let mut home = Household::new(0);

        // The snapshots with these writes reach no other computer.
        let cut = home.world.isolate(&[0]);
        for stack in ["blog", "db"] {
            home.world.write_unasked(0, &name(stack));
        }
        home.run_for(Duration::from_secs(2 * seed))?;
        home.world.power_off(0);
        home.world.restore_link(cut);
        home.run_for(LATER)?;
        home.world.write_unasked(1, &name("db"));
        home.run_for(SOON)?;

        home.world.boot(0);
        home.run_for(LATER * 2)?;
        home.assert_all_at_home();
        Ok(())
    });
}

/// Returns a household in which both machines have run the stacks, and made these writes.
fn after_partition(writes: &[(usize, &str)]) -> Household {
    let mut home = Household::new(0);
    let cut = home.world.isolate(&[0]);
    home.run_for(LATER).unwrap();

    for (machine, stack) in writes {
        home.world.write_unasked(*machine, &name(stack));
    }
    home.run_for(SOON).unwrap();

    home.world.restore_link(cut);
    home.run_for(LATER * 2).unwrap();
    home
}
