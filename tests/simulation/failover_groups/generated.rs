//! Generated histories of a household: power losses and partitions at any moment of a takeover, a
//! return, a move or a drill.

use std::time::Duration;

use covey_node_logic::{Command, node::DrillState};
use covey_simulator::{invariant::Violation, rng::SimRng};

use super::household::{Household, LATER, MOVABLE, TIED_TO_PROXY};
use crate::harness::{each_seed, name};

const STEPS: usize = 6;
/// Pauses between two steps, in milliseconds: within a hand-off, around a takeover, and around a
/// return.
const PAUSES_MS: [(u64, u64); 4] = [(0, 400), (0, 8_000), (27_000, 40_000), (118_000, 135_000)];

#[test]
fn tied_stacks_end_on_one_computer_and_the_verdict_holds_for_every_seed() {
    each_seed("failover_groups::generated", 0..200, |seed| {
        let mut home = Household::new(seed);
        let mut rng = SimRng::new(seed, 0);
        for _ in 0..STEPS {
            disturb(&mut home, &mut rng);
            let (least, most) = PAUSES_MS[rng.index(PAUSES_MS.len())];
            home.run_for(Duration::from_millis(least + rng.below(most - least)))?;
        }

        home.world.heal();
        home.run_for(LATER * 2)?;
        await_end_of_drill(&mut home)?;
        for set in [&TIED_TO_PROXY[..], &["scanner", "archive"], &["vpn", "torrent"], &["clock"]] {
            let site = home.machine_of(set[0]);
            assert!(site.is_some(), "{:?}", home.world.agent(1, &name(set[0])).unwrap().waiting);
            home.assert_on(set, site);
        }

        check_verdict(&mut home)
    });
}

fn disturb(home: &mut Household, rng: &mut SimRng) {
    let world = &mut home.world;
    let machines = world.machines().len();
    // Most faults hit the home.
    let machine = rng.index(machines + 2).saturating_sub(2);
    let stack = name(MOVABLE[rng.index(MOVABLE.len())]);
    let to = Some(world.id(rng.index(machines)));

    if world.node(machine).is_none() {
        world.boot(machine);
        return;
    }
    match rng.below(9) {
        0..=2 => world.power_off(machine),
        3 => drop(world.isolate(&[machine])),
        4 => drop(world.command(machine, Command::RestartAgent { name: stack })),
        5 => world.unplug(machine),
        6 => drop(world.command(machine, Command::StartDrill { node: world.id(0) })),
        _ => drop(world.command(machine, Command::MoveGroup { name: stack, to })),
    }
}

/// Waits for a drill in which a stack has to reach its timeout, on the way out and on the way back.
fn await_end_of_drill(home: &mut Household) -> Result<(), Violation> {
    for _ in 0..10 {
        let drill = home.world.node_view(1, 0).unwrap().drill;
        if drill.is_none_or(|drill| drill.state != DrillState::Running) {
            return Ok(());
        }
        home.run_for(LATER)?;
    }
    Err(Violation::new("S19", "the drill does not end".to_owned()))
}

/// Cuts the power of the computer that runs the proxy, and compares the result with the verdict.
fn check_verdict(home: &mut Household) -> Result<(), Violation> {
    home.report_images();
    home.run_for(Duration::from_secs(5))?;
    let lost = home.machine_of("edge").unwrap();
    let verdict = home
        .world
        .node(lost)
        .unwrap()
        .failover_targets(home.world.id(lost))
        .unwrap();

    home.world.power_off(lost);
    home.run_for(LATER)?;

    for target in verdict {
        let promised = target.to.and_then(|node| home.world.index(node));
        let actual = home.machine_of(target.agent.as_str());
        if promised.is_some() && actual != promised {
            return Err(Violation::new("S19", format!("{target:?}, but it runs on {actual:?}")));
        }
    }
    Ok(())
}
