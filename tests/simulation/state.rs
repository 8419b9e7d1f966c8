//! States of agents: an answer means "saved". Where that is in doubt, the agent waits (D11 and D12),
//! unless a person has chosen otherwise.

mod callers;
mod generated;

use std::time::Duration;

use covey_node_logic::{
    Command,
    data_folders::UnattendedTarget,
    problems::{ProblemKind, RemedyAction},
};
use covey_simulator::{saved, world::Gateway};
use covey_types::agent::{AgentSpec, PartitionClass};

use self::callers::{Callers, spec};
use crate::{
    harness::{each_seed, machine_of, start_agent},
    synchronous::service::Service,
};

const NOBODY: [usize; 0] = [];
const SERVER: usize = 0;
const LAPTOP: usize = 1;

#[test]
fn old_copy_does_not_run_while_the_newer_state_is_off() {
    let (mut callers, primary, standby) = Callers::in_sync(0, 2);
    callers.world.power_off(standby);
    callers.call_for(20);
    assert!(callers.answers_within(5));

    callers.world.power_off(primary);
    callers.world.boot(standby);

    assert!(!callers.answers_within(120));
    assert!(callers.waits_on(standby));
    callers.recover().unwrap();
}

#[test]
fn primary_with_a_loose_cable_answers_nothing_for_every_seed() {
    each_seed("state::primary_with_a_loose_cable", 0..20, |seed| {
        let mut callers = Callers::new(seed, if seed % 2 == 0 { 2 } else { 3 });
        let class = if seed % 4 < 2 {
            PartitionClass::Witnessed
        } else {
            PartitionClass::AnyPartition
        };
        let (primary, _) = callers.start_in_sync(AgentSpec { class, ..spec(0) });

        callers.world.unplug(primary);

        let answering = callers.answering_within(60);
        assert!(answering.len() == 1 && answering != [primary], "{answering:?}");
        assert!(callers.waits_on(primary));
        callers.recover()
    });
}

#[test]
fn standby_with_a_loose_cable_does_not_run_an_agent_for_any_partition() {
    let mut callers = Callers::new(0, 2);
    let (primary, standby) =
        callers.start_in_sync(AgentSpec { class: PartitionClass::AnyPartition, ..spec(0) });

    callers.world.unplug(standby);

    assert_eq!(callers.answering_within(60), [primary]);
    callers.recover().unwrap();
}

#[test]
fn one_of_three_that_reaches_only_the_router_answers_nothing_for_every_seed() {
    each_seed("state::one_of_three", 0..20, |seed| {
        let (mut callers, primary, standby) = Callers::in_sync(seed, 3);

        // Half of the primaries have lost the third computer long before, unlike their standbys.
        if seed % 2 == 0 {
            let third = 3 - primary - standby;
            callers.world.power_off(third);
            callers.call_for(15);
            callers.world.cut(vec![(primary, third), (third, primary)]);
            callers.world.boot(third);
            callers.call_for(15);
        }
        callers.world.isolate(&[primary]);

        let answering = callers.answering_within(90);
        assert!(answering.len() == 1 && answering != [primary], "{answering:?}");
        callers.recover()
    });
}

#[test]
fn two_that_reach_only_the_router_both_answer_and_report_a_conflict() {
    let (mut callers, primary, _) = Callers::in_sync(0, 2);

    callers.world.isolate(&[primary]);
    assert_eq!(callers.answering_within(30), [0, 1]);
    assert_eq!(callers.recover().unwrap_err().invariant, saved::MISSING);

    let node = callers.world.node(0).unwrap();
    let problems = node.problems();
    let conflict = problems.iter().find(|it| it.kind == ProblemKind::DataConflict);
    assert!(conflict.is_some_and(|it| !it.is_notice()), "{problems:#?}");

    let conflicts = node.data_status(&callers.name).unwrap().conflicts;
    let mut kept = callers.world.writes_in(&conflicts[0].snapshot);
    kept.extend(
        callers
            .world
            .folder(machine_of(&callers.world, &callers.name), &callers.name),
    );
    assert!(
        callers
            .world
            .answered_writes()
            .iter()
            .all(|write| kept.contains(write))
    );
}

#[test]
fn primary_waits_for_a_standby_that_it_lost_with_the_router() {
    let (mut callers, primary, standby) = Callers::in_sync(0, 2);

    callers.world.stop_router(&[]);
    callers.world.power_off(standby);
    assert_eq!(callers.answering_within(30), NOBODY);
    callers.world.start_router();
    assert_eq!(callers.answering_within(90), NOBODY);

    let problems = callers.world.node(primary).unwrap().status().problems;
    let mut actions = problems
        .iter()
        .flat_map(|it| &it.remedies)
        .filter_map(|it| it.action.as_ref());
    let offer = RemedyAction::ContinueAnyway { names: vec![callers.name.clone()] };
    assert!(actions.any(|action| *action == offer), "{problems:#?}");

    callers.execute(primary, Command::AcceptDataLoss { name: callers.name.clone() });
    assert!(callers.answers_within(5));
    callers.recover().unwrap();
}

#[test]
fn router_that_is_back_does_not_rule_a_takeover_out() {
    each_seed("state::router_that_is_back", 0..20, |seed| {
        let (mut callers, primary, standby) = Callers::in_sync(seed, 2);
        callers.world.unplug(primary);
        callers.call_for(11);

        // The successor fails before the lease has run out, and the primary has its router again.
        callers.world.power_off(standby);
        callers.world.plug(primary);

        assert_eq!(callers.answering_within(60), NOBODY);
        callers.recover()
    });
}

#[test]
fn loose_cable_at_any_step_of_a_move_loses_nothing_for_every_seed() {
    each_seed("state::loose_cable_at_any_step", 0..400, |seed| {
        let machines = if seed % 2 == 0 { 2 } else { 3 };
        let (mut callers, source, _) = Callers::in_sync(seed, machines);
        let target = (source + 1) % machines;
        let to = Some(callers.world.id(target));
        callers
            .world
            .command(source, Command::MoveAgent { name: callers.name.clone(), to });

        // The first seeds meet the moment in which the target has opened the state.
        let steps = if seed < 40 { 10_000 } else { seed };
        for _ in 0..steps {
            callers.world.run_for(Duration::from_micros(200));
            if callers.world.catalog(target, &callers.name).folder.is_some() && seed < 40 {
                break;
            }
        }
        callers.world.unplug(if seed % 4 < 2 { target } else { source });

        callers.call_for(40);
        callers.recover()
    });
}

#[test]
fn primary_that_announces_its_sleep_is_succeeded_at_once() {
    let (mut callers, primary, standby) = Callers::in_sync(0, 2);

    callers.close_lid(primary);

    assert_eq!(callers.answering_within(3), [standby]);
    callers.recover().unwrap();
}

#[test]
fn standby_at_a_direct_cable_is_not_awaited() {
    let mut callers = Callers::new(0, 2);
    callers.world.set_gateway(Gateway::DirectCable);
    callers.call_for(6);
    let (primary, _) = callers.start_in_sync(spec(0));

    callers.world.isolate(&[primary]);

    assert_eq!(callers.answering_within(30), [primary]);
    callers.recover().unwrap();
}

#[test]
fn server_never_waits_for_a_laptop() {
    let mut callers = server_and_laptop();
    let problems = callers.world.node(SERVER).unwrap().problems();
    assert!(
        problems
            .iter()
            .all(|it| it.kind != ProblemKind::DataUnprotected || it.is_notice())
    );

    callers.world.sleep(LAPTOP, false);
    assert!(callers.answers_within(1));

    callers.world.power_off(SERVER);
    callers.world.boot(SERVER);
    assert!(callers.answers_within(20));
    callers.check().unwrap();
}

#[test]
fn laptop_takes_over_only_when_asked() {
    let mut callers = server_and_laptop();

    callers.world.power_off(SERVER);
    assert!(!callers.answers_within(90));
    assert!(callers.waits_on(LAPTOP));

    callers.execute(LAPTOP, Command::AcceptDataLoss { name: callers.name.clone() });
    assert!(callers.answers_within(10));
    assert!(callers.world.count(&callers.name) > Some(20), "the laptop had a recent copy");
}

#[test]
fn server_that_shuts_down_hands_its_state_to_the_laptop() {
    let mut callers = server_and_laptop();

    callers.shut_down(SERVER);

    assert!(callers.answers_within(5));
    callers.check().unwrap();
}

#[test]
fn unattended_agent_continues_from_a_copy_that_is_behind() {
    for is_for_computer in [false, true] {
        let mut callers = server_and_laptop();
        let target = if is_for_computer {
            UnattendedTarget::Node(callers.world.id(SERVER))
        } else {
            UnattendedTarget::Agent(callers.name.clone())
        };
        callers.execute(SERVER, Command::SetUnattended { target, on: true });
        callers.call_for(1);

        callers.world.power_off(SERVER);

        assert!(!callers.answers_within(50));
        assert!(callers.answers_within(30));
    }
}

#[test]
fn unattended_primary_starts_without_its_standby_but_not_without_its_router() {
    let (mut callers, primary, standby) = Callers::in_sync(0, 2);
    set_unattended(&mut callers, true);

    callers.world.unplug(primary);
    assert_eq!(callers.answering_within(120), [standby]);
    callers.recover().unwrap();

    let primary = machine_of(&callers.world, &callers.name);
    (0..2).for_each(|machine| callers.world.power_off(machine));
    callers.world.boot(primary);
    assert!(callers.answers_within(90));
    callers.recover().unwrap();
}

#[test]
fn agent_waits_again_once_the_choice_is_withdrawn() {
    let (mut callers, primary, _) = Callers::in_sync(0, 2);
    set_unattended(&mut callers, true);
    set_unattended(&mut callers, false);

    (0..2).for_each(|machine| callers.world.power_off(machine));
    callers.world.boot(primary);

    assert!(!callers.answers_within(180));
    set_unattended(&mut callers, true);
    assert!(callers.answers_within(5));
}

#[test]
fn choice_for_a_computer_also_covers_its_data_folders() {
    let mut service = Service::start(0, false);
    let primary = machine_of(&service.world, &service.name);
    let target = UnattendedTarget::Node(service.world.id(primary));
    service.execute(primary, Command::SetUnattended { target, on: true });
    service.write_for(1);

    (0..2).for_each(|machine| service.world.power_off(machine));
    service.world.boot(1 - primary);

    assert!(!service.answers_within(50));
    assert!(service.answers_within(40));
}

fn set_unattended(callers: &mut Callers, on: bool) {
    let target = UnattendedTarget::Agent(callers.name.clone());
    let (machine, _) = callers.world.live().next().unwrap();
    callers.execute(machine, Command::SetUnattended { target, on });
    callers.call_for(1);
}

/// Returns a server that runs the agent, and a laptop that has a copy.
fn server_and_laptop() -> Callers {
    let mut callers = Callers::new(0, 2);
    callers.execute(LAPTOP, Command::SetPortable { portable: Some(true) });
    callers.call_for(2);
    start_agent(&mut callers.world, SERVER, spec(0));
    callers.call_for(15);

    assert_eq!((machine_of(&callers.world, &callers.name), callers.standby()), (SERVER, None));
    callers
}
