//! A computer whose disk fails steps down, and its agents return once a person has confirmed the
//! disk (invariant D10 of `data_folders`). Mass changes leave a floor of history on two computers.

use std::collections::BTreeSet;

use covey_node_logic::{
    Command, Input,
    problems::{ProblemKind, ProblemView, RemedyAction},
};
use covey_simulator::{World, world::DiskFailure};
use covey_types::{Wall, disk_fault::DiskFault};

use crate::{
    failover_groups::household::{Household, LATER, MOVABLE, SOON, TIED_TO_PROXY},
    harness::{each_seed, machine_of, name},
    synchronous::service::Service,
};

const FAILURES: [DiskFailure; 2] = [DiskFailure::Errors, DiskFailure::ReadOnlyData];

#[test]
fn agent_continues_within_a_minute_for_every_seed() {
    each_seed("failing_disks::agent_continues", 0..32, |seed| {
        let is_synchronous = seed / 4 % 2 == 0;
        let failure = FAILURES[usize::from(seed / 8 % 2 == 0)];
        let mut service = Service::start(seed, is_synchronous);
        service.write_for(20);
        let primary = machine_of(&service.world, &service.name);

        service.world.fail_disk(primary, failure);
        service.write_for(45);

        let successor = machine_of(&service.world, &service.name);
        assert_ne!(successor, primary);
        assert!(service.answers_within(15));
        let is_lossless = is_synchronous || failure == DiskFailure::ReadOnlyData;
        assert!(!is_lossless || service.missing_writes().is_empty());
        let [incident] = &open_problems(&service.world, successor)[..] else {
            panic!("{:#?}", open_problems(&service.world, successor));
        };
        assert!(incident.text.starts_with("The disk at /srv"), "{incident:?}");
        Ok(())
    });
}

#[test]
fn agent_without_a_recent_copy_stays_until_a_person_decides() {
    for is_synchronous in [false, true] {
        let mut service = Service::start(0, is_synchronous);
        service.write_for(20);
        let primary = machine_of(&service.world, &service.name);
        let others: Vec<usize> = (0..service.world.machines().len())
            .filter(|it| *it != primary)
            .collect();
        service.world.full_disks.extend(&others);
        service.write_for(90);

        service.world.fail_disk(primary, DiskFailure::Errors);
        service.write_for(90);
        assert_eq!(machine_of(&service.world, &service.name), primary);

        service.world.full_disks.clear();
        let remedies = open_problems(&service.world, others[0]).swap_remove(0).remedies;
        assert!(
            remedies
                .iter()
                .any(|it| matches!(it.action, Some(RemedyAction::AcceptLoss { .. })))
        );
        service.execute(others[0], Command::AcceptDataLoss { name: service.name.clone() });
        assert!(service.answers_within(30));
        assert_ne!(machine_of(&service.world, &service.name), primary);
    }
}

#[test]
fn way_out_is_refused_if_no_other_computer_may_run_the_agent() {
    let mut service = Service::start(0, false);
    service.write_for(20);
    let primary = machine_of(&service.world, &service.name);
    for other in (0..service.world.machines().len()).filter(|it| *it != primary) {
        service.execute(primary, Command::Cordon { node: service.world.id(other), on: true });
    }

    service.world.fail_disk(primary, DiskFailure::Errors);
    service.write_for(90);

    let order = Command::AcceptDataLoss { name: service.name.clone() };
    assert!(matches!(service.world.ask(primary, order), Some(Err(_))));
    assert_eq!(machine_of(&service.world, &service.name), primary);
}

#[test]
fn group_returns_only_after_the_disk_is_confirmed() {
    for failure in FAILURES {
        let mut home = Household::movable(0);
        let confirm = Command::Cordon { node: home.world.id(0), on: false };

        home.world.fail_disk(0, failure);
        home.run_for(SOON * 2).unwrap();
        home.assert_on(&TIED_TO_PROXY, Some(1));
        assert!(matches!(home.world.ask(1, confirm.clone()), Some(Err(_))));

        home.world.repair_disk(0);
        home.world.boot(0);
        home.world.send_input(1, Input::Night(true));
        home.run_for(LATER * 2).unwrap();
        home.assert_on(&TIED_TO_PROXY, Some(1));

        home.execute(confirm);
        home.run_for(LATER).unwrap();
        home.assert_on(&MOVABLE, Some(0));
    }
}

#[test]
fn tied_stacks_move_along_and_others_stay() {
    let mut home = Household::movable(0);
    let fault = DiskFault {
        disk: "/srv".to_owned(),
        reason: "it has turned read-only".to_owned(),
        since: Wall(0),
        has_node_folder: false,
        has_snapshots: false,
        agents: BTreeSet::from([name("db")]),
    };

    home.world.send_input(0, Input::DiskFaults(vec![fault]));
    home.run_for(SOON * 2).unwrap();

    home.assert_on(&TIED_TO_PROXY, Some(1));
    home.assert_on(&["clock"], Some(0));
}

#[test]
fn new_standby_gets_the_snapshot_from_before_a_mass_change() {
    let mut service = Service::start(0, false);
    service.write_for(20);
    let primary = machine_of(&service.world, &service.name);
    let others: Vec<usize> = (0..service.world.machines().len())
        .filter(|it| *it != primary)
        .collect();
    others.iter().for_each(|other| service.world.power_off(*other));
    service.write_for(20);

    assert!(service.world.rewrite_files(primary, &service.name));
    service.write_for(900);
    others.iter().for_each(|other| service.bring_back(*other));
    service.write_for(30);

    let has_floor = |machine: &usize| {
        let catalog = service.world.catalog(*machine, &service.name);
        catalog
            .snapshots
            .iter()
            .any(|snapshot| snapshot.mass_change.is_some())
    };
    assert!(has_floor(&primary) && others.iter().any(has_floor));
    assert!(service.has_problem(others[0], ProblemKind::FilesReplaced));
}

/// Returns the incidents that a person sees on a machine.
fn open_problems(world: &World, machine: usize) -> Vec<ProblemView> {
    let mut problems = world.node(machine).unwrap().status().problems;
    problems.retain(|problem| !problem.is_notice());
    problems
}
