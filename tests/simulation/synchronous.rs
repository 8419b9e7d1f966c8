//! Synchronous replication: no acknowledged write is missing from a service that continued by
//! itself (D8 and D9).

mod commands;
mod generated;
pub(crate) mod service;

use std::time::Duration;

use covey_node_logic::{
    Command, data_folders::ReplicationStatus, problems::ProblemKind, supervision::DetachReason,
};
use covey_types::agent::DataFolder;

use self::service::Service;
use crate::harness::{each_seed, machine_of};

#[test]
fn standby_continues_within_fifteen_seconds_for_every_seed() {
    each_seed("synchronous::standby_continues", 0..40, |seed| {
        let (mut service, primary, _) = Service::in_sync(seed);

        service.world.power_off(primary);

        assert!(service.answers_within(15));
        service.recover()?;
        let status = service.world.node(0).unwrap().data_status(&service.name).unwrap();
        assert!(status.conflicts.iter().all(|conflict| conflict.is_minor));
        Ok(())
    });
}

#[test]
fn only_an_automatic_takeover_is_said_to_keep_every_write() {
    for is_automatic in [true, false] {
        let (mut service, primary, standby) = Service::in_sync(0);
        if !is_automatic {
            service.world.full_disks.insert(standby);
            service.write_for(15);
        }

        service.world.power_off(primary);
        service.world.full_disks.clear();
        service.write_for(120);
        if !is_automatic {
            service.execute(standby, Command::AcceptDataLoss { name: service.name.clone() });
        }
        assert!(service.answers_within(180));

        let problems = service.world.node(standby).unwrap().problems();
        let says = |text: &str| problems.iter().any(|problem| problem.detail.contains(text));
        assert_eq!(says("with every confirmed HTTP write"), is_automatic, "{problems:?}");
        assert_eq!(says("lost at most") || says("may lack"), !is_automatic, "{problems:?}");
    }
}

#[test]
fn primary_that_returns_alone_does_not_claim_the_only_copy() {
    let (mut service, primary, standby) = Service::in_sync(0);
    service.world.power_off(primary);
    service.world.power_off(standby);
    service.bring_back(primary);

    let claims_only_copy = service.write_until(Duration::from_secs(90), |service| {
        service.has_problem(primary, ProblemKind::DataUnprotected)
    });

    assert!(!claims_only_copy);
    assert!(service.has_problem(primary, ProblemKind::DataWaiting));
    let node = service.world.node(primary).unwrap();
    let summary = node.status().summary;
    assert!(summary.ends_with("may be on a computer that isn't reachable."), "{summary}");
    let card = node.agent(&service.name).unwrap().replication.unwrap();
    assert!(card.text.starts_with("Waiting for"), "{card:?}");
}

#[test]
fn computer_that_is_on_never_counts_zero_computers() {
    let (mut service, ..) = Service::in_sync(0);

    service.world.power_off(0);
    service.write_for(90);

    let problems = service.world.node(1).unwrap().problems();
    let problem = problems.iter().find(|problem| problem.kind == ProblemKind::NoQuorum);
    let voter = service.world.node_view(1, 0).unwrap().name;
    assert!(problem.unwrap().text.ends_with(&format!("depends on {voter}")), "{problems:?}");
}

#[test]
fn busy_service_in_sync_is_never_at_risk() {
    let (mut service, primary, _) = Service::in_sync(0);

    let was_at_risk = service.write_until(Duration::from_secs(30), |service| {
        service.has_problem(primary, ProblemKind::DataUnprotected)
    });

    assert!(!was_at_risk);
}

#[test]
fn commits_neither_restart_the_agent_nor_fill_the_history() {
    let (mut service, primary, standby) = Service::in_sync(0);
    let instances = service.world.instances(&service.name);

    service.write_for(30);

    assert_eq!(service.world.instances(&service.name), instances);
    for machine in [primary, standby] {
        assert!(service.world.catalog(machine, &service.name).snapshots.len() < 10);
    }
}

#[test]
fn standby_that_was_away_does_not_take_over_for_every_seed() {
    each_seed("synchronous::standby_that_was_away", 0..10, |seed| {
        let (mut service, primary, standby) = Service::in_sync(seed * 2);

        service.world.sleep(standby, false);
        service.write_for(1);
        assert!(!service.answers_within(10), "the lease still runs");
        assert!(service.answers_within(13));
        assert!(service.has_problem(primary, ProblemKind::DataUnprotected));

        // The standby sees the loss, but cannot catch up before it.
        service.world.full_disks.insert(standby);
        service.world.wake_up(standby, true);
        service.write_for(15);
        service.world.power_off(primary);
        service.world.full_disks.clear();

        assert!(!service.answers_within(60));
        assert!(service.has_problem(standby, ProblemKind::DataWaiting));
        service.recover()
    });
}

#[test]
fn standby_that_sleeps_or_leaves_stalls_nobody_for_every_seed() {
    each_seed("synchronous::standby_that_sleeps", 0..16, |seed| {
        let (mut service, _, standby) = Service::in_sync(seed);

        if seed % 8 < 4 {
            service.close_lid(standby);
        } else {
            service.shut_down(standby);
        }

        service.write_for(2);
        assert!(service.answers_within(2));
        service.recover()
    });
}

#[test]
fn full_standby_gives_its_lease_back() {
    let (mut service, primary, standby) = Service::in_sync(0);

    service.world.full_disks.insert(standby);
    service.write_for(1);

    assert!(service.answers_within(9));
    assert!(service.has_problem(primary, ProblemKind::DataUnprotected));
    service.recover().unwrap();
}

#[test]
fn returning_primary_waits_for_its_successor_or_a_person_for_every_seed() {
    each_seed("synchronous::returning_primary", 0..16, |seed| {
        let (mut service, primary, standby) = Service::in_sync(seed * 2);
        if seed % 4 < 2 {
            service.world.power_off(primary);
        } else {
            service.world.sleep(primary, false);
        }
        assert!(service.answers_within(15));

        service.world.power_off(standby);
        service.bring_back(primary);

        assert!(!service.answers_within(120));
        assert!(service.has_problem(primary, ProblemKind::DataWaiting));
        if seed % 8 < 4 {
            return service.recover();
        }

        service.execute(primary, Command::AcceptDataLoss { name: service.name.clone() });
        assert!(service.answers_within(10));
        Ok(())
    });
}

#[test]
fn primary_waits_for_the_target_of_its_move_for_every_seed() {
    each_seed("synchronous::primary_waits_for_the_target", 0..16, |seed| {
        let (mut service, primary, standby) = Service::in_sync(seed * 2 + 1);
        let (target, name) = (3 - primary - standby, service.name.clone());
        let to = Some(service.world.id(target));

        // The others fail before they can store that the target is the primary.
        service
            .world
            .command(primary, Command::MoveAgent { name: name.clone(), to });
        assert!((0..30_000).any(|_| {
            service.world.run_for(Duration::from_millis(1));
            service.world.catalog(target, &name).folder.is_some()
        }));
        service.world.power_off(primary);
        service.world.power_off(standby);
        assert!(service.answers_within(30));

        service.world.power_off(target);
        service.bring_back(primary);
        service.bring_back(standby);

        assert!(!service.answers_within(120));
        service.recover()
    });
}

#[test]
fn primary_waits_for_a_third_member_that_may_have_started_for_every_seed() {
    each_seed("synchronous::primary_waits_for_a_third", 0..8, |seed| {
        let (mut service, primary, standby) = Service::in_sync(seed * 4 + 1);
        let (third, name) = (3 - primary - standby, service.name.clone());

        // Only the third member can start the program, and the others fail before they know.
        let world = &mut service.world;
        world
            .lacking
            .extend([(primary, name.clone()), (standby, name.clone())]);
        world.command(primary, Command::RestartAgent { name: name.clone() });
        assert!((0..300_000).any(|_| {
            world.run_for(Duration::from_millis(1));
            world.catalog(third, &name).folder.is_some()
        }));
        world.power_off(primary);
        world.power_off(standby);
        world.lacking.clear();
        assert!(service.answers_within(30));

        service.world.power_off(third);
        service.bring_back(primary);
        service.bring_back(standby);
        assert!(!service.answers_within(120));
        assert!(service.has_problem(primary, ProblemKind::DataWaiting));

        // The wait outlasts the departure of either.
        service.shut_down(if seed < 4 { primary } else { standby });
        assert!(!service.answers_within(120));
        service.recover()
    });
}

#[test]
fn primary_and_standby_need_no_third_member_after_a_power_cut() {
    let (mut service, primary, standby) = Service::in_sync(1);
    (0..3).for_each(|machine| service.world.power_off(machine));

    service.bring_back(primary);
    service.bring_back(standby);

    assert!(service.answers_within(120));
    service.recover().unwrap();
}

#[test]
fn pinned_service_needs_no_third_member_after_a_reboot() {
    let mut service = Service::pinned(1);
    for machine in [0, 1] {
        service.shut_down(machine);
        service.write_for(10);
    }

    service.bring_back(1);
    service.bring_back(0);

    assert!(service.answers_within(120));
    service.recover().unwrap();
}

#[test]
fn first_writes_of_a_successor_prevail_without_a_snapshot_for_every_seed() {
    each_seed("synchronous::first_writes_of_a_successor", 0..16, |seed| {
        let (mut service, primary, standby) = Service::in_sync(seed * 2);

        // The primary will return with a descendant of all that the standby has.
        service.world.write_unasked(primary, &service.name);
        service.world.power_off(primary);
        assert!(service.answers_within(15));

        if seed % 4 < 2 {
            service.world.power_off(standby);
        }
        service.recover()
    });
}

#[test]
fn update_after_a_crash_does_not_shorten_the_wait_for_the_containers() {
    let mut service = Service::start(2, false);
    let primary = machine_of(&service.world, &service.name);

    service.world.kill(primary);
    service.update(1 - primary, DataFolder { takeover_after_s: 15, ..DataFolder::default() });

    assert!(!service.answers_within(25));
    assert!(service.answers_within(30));
}

#[test]
fn primary_that_ran_alone_restarts_alone() {
    let (mut service, primary, standby) = Service::in_sync(0);
    service.world.power_off(standby);
    service.write_for(25);

    service.world.power_off(primary);
    service.world.boot(primary);

    assert!(service.answers_within(90));
    service.recover().unwrap();
}

#[test]
fn announced_restart_of_a_stack_extends_the_lease() {
    for does_return in [false, true] {
        let (mut service, primary, _) = Service::in_sync(2);
        service.execute(primary, Command::Detach(DetachReason::Restart));
        service.write_for(1);
        service.world.kill(primary);
        assert!(!service.answers_within(35));

        if does_return {
            service.world.disk_mut(primary).running_stacks = vec![service.name.clone()];
            service.world.boot(primary);
        }

        assert!(service.answers_within(if does_return { 8 } else { 20 }));
        service.recover().unwrap();
    }
}

#[test]
fn primary_that_leaves_hands_over_for_every_seed() {
    each_seed("synchronous::primary_that_leaves", 0..16, |seed| {
        let (mut service, primary, _) = Service::in_sync(seed);

        service.shut_down(primary);

        assert!(service.answers_within(5));
        service.recover()
    });
}

#[test]
fn switch_can_be_turned_off_and_on_again() {
    let (mut service, primary, _) = Service::in_sync(0);

    service.switch(false);
    assert_eq!(service.status(), None);
    assert_eq!(service.world.catalog(primary, &service.name).synchronous_standby, None);

    service.switch(true);
    assert!(matches!(service.status(), Some(ReplicationStatus::InSync { .. })));
    service.recover().unwrap();
}
