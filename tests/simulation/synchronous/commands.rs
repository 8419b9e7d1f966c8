//! Commands of a person whose service waits or is stopped. Only `accept-loss` gives up writes.

use covey_node_logic::{Command, problems::ProblemKind};
use covey_types::agent::PlacementStrategy;

use super::service::{Service, spec};
use crate::harness::each_seed;

/// Returns a service whose former primary is back, while the standby that continued it is off.
fn waiting(seed: u64, is_handed_over: bool) -> (Service, usize) {
    let (mut service, primary, standby) = Service::in_sync(seed);
    if is_handed_over {
        service.shut_down(primary);
    } else {
        service.world.power_off(primary);
    }
    assert!(service.answers_within(30));

    service.world.power_off(standby);
    service.bring_back(primary);
    assert!(!service.answers_within(120));
    (service, primary)
}

fn stop(service: &mut Service, machine: usize) {
    service.execute(machine, Command::StopAgent { name: service.name.clone() });
    service.write_for(30);
}

/// Starts the stopped service, and returns `true` if it answers.
fn resumes(service: &mut Service, machine: usize) -> bool {
    service.execute(machine, Command::ResumeAgent { name: service.name.clone() });
    service.answers_within(120)
}

fn reboot(service: &mut Service, machine: usize) {
    service.world.power_off(machine);
    service.bring_back(machine);
    service.write_for(30);
}

#[test]
fn wait_outlasts_stop_start_and_restart_for_every_seed() {
    each_seed("synchronous::commands::wait_outlasts", 0..8, |seed| {
        let (mut service, primary) = waiting(seed * 2, seed % 4 < 2);

        stop(&mut service, primary);
        if seed >= 4 {
            reboot(&mut service, primary);
        }
        assert!(!resumes(&mut service, primary));

        service.execute(primary, Command::RestartAgent { name: service.name.clone() });
        assert!(!service.answers_within(60));
        assert!(service.has_problem(primary, ProblemKind::DataWaiting));
        service.recover()
    });
}

#[test]
fn changes_that_would_end_a_wait_need_an_accepted_loss() {
    let (mut service, primary) = waiting(0, false);
    let (name, here) = (service.name.clone(), Some(service.world.id(primary)));
    let switched_off = Box::new(spec(0, false));
    let mut pinned = Box::new(spec(0, true));
    pinned.placement.strategy = PlacementStrategy::Pinned;
    service.execute(primary, Command::SetPortable { portable: Some(true) });
    service.write_for(10);

    for command in [
        Command::UpdateAgent { spec: switched_off.clone() },
        Command::StartAgent { spec: switched_off.clone(), pin: None, replace: true },
        Command::StartAgent { spec: pinned, pin: here, replace: true },
        Command::MoveAgent { name: name.clone(), to: here },
    ] {
        let error = service.world.ask(primary, command).unwrap().unwrap_err();
        assert!(error.to_string().contains("covey data accept-loss notes"), "{error}");
    }

    service.execute(primary, Command::SetPortable { portable: Some(false) });
    service.write_for(10);
    service.execute(primary, Command::UpdateAgent { spec: Box::new(spec(0, true)) });
    service.execute(primary, Command::MoveAgent { name: name.clone(), to: here });
    let reply = service
        .world
        .ask(primary, Command::SetPortable { portable: Some(true) });
    assert!(matches!(reply, Some(Err(_))), "{reply:?}");
    assert!(!service.answers_within(60));

    service.execute(primary, Command::AcceptDataLoss { name });
    assert!(service.answers_within(30));
    service.execute(primary, Command::UpdateAgent { spec: switched_off });
}

#[test]
fn stopped_service_starts_with_either_computer_off_for_every_seed() {
    each_seed("synchronous::commands::stopped_service_starts", 0..16, |seed| {
        let (mut service, primary, standby) = Service::in_sync(seed);
        let (on, off) = if seed % 8 < 4 {
            (primary, standby)
        } else {
            (standby, primary)
        };
        stop(&mut service, primary);
        if seed >= 8 {
            reboot(&mut service, off);
            reboot(&mut service, on);
        }

        service.world.power_off(off);
        service.write_for(30);

        assert!(resumes(&mut service, on));
        service.recover()
    });
}

#[test]
fn computer_that_missed_a_start_does_not_trust_the_stop() {
    for off in [0, 1] {
        let (mut service, primary, _) = Service::in_sync(0);
        stop(&mut service, primary);
        service.world.power_off(off);
        assert!(resumes(&mut service, 1 - off));

        service.world.power_off(1 - off);
        service.bring_back(off);
        service.write_for(30);

        assert!(!resumes(&mut service, off));
        service.stop_and_start(off);
        assert!(!service.answers_within(60));
        service.recover().unwrap();
    }
}

#[test]
fn primary_that_stopped_alone_starts_alone_after_a_reboot() {
    let (mut service, primary, standby) = Service::in_sync(0);
    service.world.power_off(standby);
    service.write_for(25);

    stop(&mut service, primary);
    reboot(&mut service, primary);

    assert!(resumes(&mut service, primary));
    service.recover().unwrap();
}
