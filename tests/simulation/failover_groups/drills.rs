//! A drill moves what the verdict promises, always ends at home, and reports the truth.

use std::time::Duration;

use covey_node_logic::{
    Command, CommandError, Input,
    node::{DrillState, DrillView},
};
use covey_types::{agent::Requirement, alert::ProblemKind};

use super::household::{Household, LATER, MOVABLE, SOON};
use crate::harness::{each_seed, name, starts};

#[test]
fn drill_visits_the_standby_and_leaves_a_report() {
    let mut home = Household::new(0);
    let node = home.world.id(0);
    let warning = home.world.node(1).unwrap().drill_plan(node).unwrap().warning;
    assert!(warning.contains("moves 9 stacks") && warning.contains("zigbee"), "{warning}");

    home.execute(Command::StartDrill { node });
    home.run_for(Duration::from_secs(20)).unwrap();
    home.assert_on(&MOVABLE, Some(1));
    let second = home.world.ask(0, Command::StartDrill { node });
    assert!(matches!(second, Some(Err(CommandError::NoDrill { .. }))));

    home.run_for(SOON * 2).unwrap();
    home.assert_all_at_home();
    let report = report(&home);
    assert_eq!((report.state, report.stacks.len()), (DrillState::Passed, MOVABLE.len()));
    assert_eq!([starts(&home.world, &name("wiki")), starts(&home.world, &name("zigbee"))], [3, 1]);
}

#[test]
fn drill_raises_no_notice_about_the_original_folders() {
    let mut home = Household::new(0);
    home.execute(Command::StartDrill { node: home.world.id(0) });
    home.run_for(Duration::from_secs(10)).unwrap();

    home.world.write_unasked(1, &name("wiki"));
    home.run_for(Duration::from_secs(15)).unwrap();

    home.assert_on(&MOVABLE, Some(1));
    let problems = home.world.node(1).unwrap().problems();
    assert!(problems.iter().all(|it| it.kind != ProblemKind::OriginalsDiffer), "{problems:?}");
}

#[test]
fn drill_leaves_out_what_the_verdict_does_not_count() {
    let mut home = Household::new(0);
    let clash = (Requirement::NoClash(name("scanner")), "port 80 is in use".to_owned());
    home.world.send_input(1, Input::Unmet([clash].into()));
    home.run_for(SOON).unwrap();

    home.execute(Command::StartDrill { node: home.world.id(0) });
    home.run_for(LATER).unwrap();

    let report = report(&home);
    assert_eq!((report.state, report.stacks.len()), (DrillState::Passed, MOVABLE.len() - 2));
    assert_eq!(starts(&home.world, &name("archive")), 1);
}

#[test]
fn drill_reports_a_stack_that_crashes_on_the_standby() {
    let mut home = Household::new(0);
    home.execute(Command::StartDrill { node: home.world.id(0) });
    home.run_for(Duration::from_secs(10)).unwrap();

    for _ in 0..8 {
        home.world.crash_agent(1, &name("clock"));
        home.run_for(Duration::from_secs(2)).unwrap();
    }
    home.run_for(LATER).unwrap();

    let report = report(&home);
    assert_eq!((report.state, &report.stacks[0].0), (DrillState::Failed, &name("clock")));
    home.assert_all_at_home();
}

#[test]
fn drill_ends_at_home_after_any_power_loss_for_every_seed() {
    /// Times of the power loss in milliseconds: during both moves, and during the stay.
    const TIMES_MS: [u64; 12] =
        [100, 250, 600, 1_500, 4_000, 20_000, 31_000, 32_200, 33_100, 34_050, 35_300, 37_000];

    each_seed("failover_groups::drills::drill_ends", 0..48, |seed| {
        let mut home = Household::new(seed % 2);
        let node = home.world.id(0);
        let standby = home.world.node(0).unwrap().drill_plan(node).unwrap().to;
        let victim = [0, home.world.index(standby).unwrap()][usize::from(seed % 4 >= 2)];
        let time_ms = TIMES_MS[usize::try_from(seed / 4).unwrap() % TIMES_MS.len()];

        home.execute(Command::StartDrill { node });
        home.run_for(Duration::from_millis(time_ms))?;
        home.world.power_off(victim);
        home.run_for(LATER)?;
        home.world.boot(victim);
        home.run_for(LATER * 4)?;

        home.assert_all_at_home();
        assert_ne!(report(&home).state, DrillState::Running);
        Ok(())
    });
}

fn report(home: &Household) -> DrillView {
    home.world.node_view(1, 0).unwrap().drill.unwrap()
}
