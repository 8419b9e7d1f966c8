//! Virtual addresses through failures, with two computers and with three (A1 to A4).

mod domain;
mod home;
mod stacks;

use std::{net::Ipv4Addr, sync::Arc, time::Duration};

use covey_node_logic::{
    Command, CommandError, Input,
    message::{GossipDelta, Message, ShardDelta, SyncMessage},
    migration::HandOverReason,
    records::{AddressRecord, NodeRecord, NodeRecordKey, RecordKind},
    supervision::DetachReason,
};
use covey_simulator::World;
use covey_types::{
    address::{AddressError, AddressReport, AddressState, AddressUse, HelperState, HoldState},
    alert::ProblemKind,
    certificate::Role,
};

use self::home::{Home, IP, ROUTER, SOON};
use crate::harness::{each_seed, setup};

type Fault = fn(&mut Home, usize);

#[test]
fn address_moves_from_a_failed_holder_and_stays_for_every_seed() {
    let faults: [(Fault, Fault, u64); 5] = [
        (|it, at| it.world.kill(at), |it, at| it.world.boot(at), 1_000),
        (|it, at| it.world.freeze(at), |it, at| it.world.thaw(at), 3_300),
        (|it, at| it.world.power_off(at), |it, at| it.world.boot(at), 2_800),
        (|it, at| it.world.sleep(at, false), |it, at| it.world.wake_up(at, true), 2_800),
        (unplug, plug, 2_800),
    ];

    for (fail, recover, limit_ms) in faults {
        with_cluster_address("address::address_moves", |home, first| {
            fail(home, first);
            home.run_for(Duration::from_millis(limit_ms));
            let second = home.holder();
            assert_ne!(second, first, "after {limit_ms} ms");

            home.run_for(SOON);
            recover(home, first);
            home.run_for(SOON * 3);
            assert_eq!((home.holder(), home.raises), (second, 1), "A2");
            assert_all_show(home, second);
        });
    }
}

/// A holder that has not caught up refuses paired devices.
#[test]
fn holder_must_catch_up_after_a_sleep_or_start_but_not_a_stall_for_every_seed() {
    with_cluster_address("address::holder_must_catch_up", |home, first| {
        let has_caught_up_after_pause = |home: &mut Home, seconds| {
            home.world.freeze(first);
            home.run_for(Duration::from_secs(seconds));
            home.world.thaw(first);
            home.run_for(Duration::from_millis(200));
            assert!(!home.node(first).is_settled());
            home.node(first).has_caught_up()
        };
        // A silent member makes each wait last until its timeout.
        home.world.power_off((first + 1) % home.computers.len());

        assert!(has_caught_up_after_pause(home, 1), "a stall");
        assert!(has_caught_up_after_pause(home, 1), "a second stall");
        assert!(!has_caught_up_after_pause(home, 60), "a sleep");

        home.world.kill(first);
        home.world.boot(first);
        assert!(!has_caught_up_after_pause(home, 1), "a stall after the start");

        home.run_for(SOON * 3);
        assert!(home.node(first).has_caught_up());
    });
}

#[test]
fn holder_hands_over_before_it_stops_or_sleeps_for_every_seed() {
    let sleep = Command::HandOver { before: HandOverReason::Sleep, limit: Duration::from_secs(4) };

    for command in [Command::Leave, Command::Detach(DetachReason::Restart), sleep] {
        with_cluster_address("address::holder_hands_over", |home, first| {
            home.run(first, command.clone());
            home.world.power_off(first);
            home.run_for(SOON);

            assert_eq!((home.downtime, home.raises), (Duration::ZERO, 1));
        });
    }
}

#[test]
fn last_of_the_drained_computers_keeps_the_address_for_every_seed() {
    with_cluster_address("address::last_of_the_drained", |home, first| {
        for _ in 0..home.computers.len() {
            home.run(0, Command::Drain { node: home.world.id(home.holder()), deadline: SOON });
            home.run_for(SOON);
        }

        assert_ne!(home.holder(), first);
        assert_eq!(home.downtime, Duration::ZERO);
    });
}

#[test]
fn one_holder_remains_after_a_partition_for_every_seed() {
    // In the second case, ARP does not show the two holders to each other.
    for final_segment in [0, 1] {
        with_cluster_address("address::one_holder_remains", |home, first| {
            let cut = home.world.isolate(&[first]);
            home.computers[first].segment = Some(1);
            home.run_for(SOON);
            assert_eq!(home.holders().len(), 2);

            home.world.restore_link(cut);
            home.computers[first].segment = Some(final_segment);
            home.run_for(SOON * 3);

            assert_all_show(home, home.holder());
        });
    }
}

#[test]
fn holder_stays_while_the_router_restarts_for_every_seed() {
    with_cluster_address("address::holder_stays", |home, first| {
        home.world.stop_router(&[]);
        for (index, computer) in home.computers.iter_mut().enumerate() {
            (computer.segment, computer.router) = (Some(index), None);
        }
        home.run_for(SOON * 4);

        home.world.start_router();
        for computer in &mut home.computers {
            (computer.segment, computer.router) = (Some(0), Some(ROUTER));
        }
        home.run_for(SOON * 3);

        assert_eq!((home.holder(), home.raises, home.downtime), (first, 0, Duration::ZERO));
    });
}

#[test]
fn address_returns_behind_a_new_router_for_every_seed() {
    with_cluster_address("address::address_returns", |home, _| {
        for computer in &mut home.computers {
            computer.router = Some([0x3c; 6]);
        }
        home.run_for(SOON);

        assert_all_show(home, home.holder());
    });
}

#[test]
fn next_candidate_steps_in_if_the_first_cannot_for_every_seed() {
    with_cluster_address("address::next_candidate", |home, first| {
        // The node stays connected, as over a second interface.
        home.computers[first].segment = None;
        home.run_for(Duration::from_secs(2));

        assert_ne!(home.holder(), first);
    });
}

#[test]
fn demoted_holder_lets_go_and_cannot_forge_a_claim_for_every_seed() {
    with_cluster_address("address::demoted_holder", |home, first| {
        let node = home.world.id(first);
        home.run(usize::from(first == 0), Command::SetRole { node, role: Role::Worker });
        home.run_for(SOON);
        let second = home.holder();

        forge_claim(home, first, second);
        home.run_for(SOON);

        assert_ne!(second, first);
        assert_eq!((home.holder(), home.raises), (second, 1));
        let refusal = home
            .world
            .ask(first, Command::RemoveAddress { usage: AddressUse::Cluster });
        assert_eq!(refusal, Some(Err(CommandError::Forbidden { required_role: Role::Admin })));
    });
}

#[test]
fn foreign_owner_is_a_problem_until_it_leaves() {
    let mut home = Home::new(0);
    home.printer = Some([0xab; 6]);
    home.set_address(AddressUse::Cluster);
    assert!(
        problem(&home, ProblemKind::AddressDown)
            .unwrap()
            .contains("ab:ab:ab:ab:ab:ab")
    );

    home.printer = None;
    home.run_for(SOON);

    assert_all_show(&home, home.holder());
    assert_eq!(problem(&home, ProblemKind::AddressDown), None);
}

#[test]
fn address_that_no_computer_allows_names_the_command() {
    let mut home = Home::new(0);
    home.computers[0].is_allowed = false;
    home.run(1, Command::SetPortable { portable: Some(true) });
    home.set_address(AddressUse::Cluster);
    let text = problem(&home, ProblemKind::AddressDown).unwrap();
    assert!(text.contains("Run `allow 10.0.0.200` on machine 0."), "{text}");

    home.computers[0].is_allowed = true;
    home.run_for(SOON);

    assert_all_show(&home, 0);
    assert!(home.node(1).address_views()[0].note.is_some());
}

#[test]
fn only_candidate_keeps_the_address_through_a_stall() {
    let mut home = Home::new(0);
    home.computers[1].is_allowed = false;
    home.set_address(AddressUse::Cluster);

    home.world.freeze(0);
    home.run_for(SOON);

    assert_eq!((home.holder(), home.downtime), (0, Duration::ZERO));
}

#[test]
fn removed_address_is_released() {
    let mut home = Home::new(0);
    home.set_address(AddressUse::Cluster);

    home.run(1, Command::RemoveAddress { usage: AddressUse::Cluster });
    home.run_for(Duration::from_secs(2));

    assert!(home.holders().is_empty() && home.node(0).address_views().is_empty());
}

#[test]
fn addresses_of_members_and_other_networks_are_refused() {
    let home = Home::new(0);
    let check = |ip: [u8; 4]| home.node(0).check_address(&AddressUse::Cluster, Ipv4Addr::from(ip));

    for ip in [[10, 0, 0, 1], [10, 0, 0, 0], [10, 0, 255, 255]] {
        assert!(matches!(check(ip), Err(CommandError::Address(AddressError::Taken { .. }))));
    }
    let outside = check([192, 168, 1, 9]);
    assert!(matches!(outside, Err(CommandError::Address(AddressError::OutsideNetwork { .. }))));
}

#[test]
fn lone_computer_takes_its_address_along_only_as_an_admin() {
    for (role, holders) in [(Role::Admin, vec![0]), (Role::Worker, Vec::new())] {
        let mut world = World::new(setup(0, 2));
        world.boot_all();
        let mut home = Home::around(world);
        home.set_address(AddressUse::Cluster);
        assert_eq!(home.node(0).exported_address_names(), [IP.to_string()]);

        home.world.pair(0, 1, role);
        home.run_for(SOON);

        assert_eq!(home.holders(), holders);
        assert_eq!(home.node(1).address_views().len(), holders.len());
    }
}

/// Runs `test` for each seed, with a cluster that has an address and the index of its holder.
fn with_cluster_address(topic: &str, test: impl Fn(&mut Home, usize) + Sync) {
    each_seed(topic, 0..8, |seed| {
        let mut home = Home::new(seed);
        home.set_address(AddressUse::Cluster);
        let holder = home.holder();
        test(&mut home, holder);
        Ok(())
    });
}

fn assert_all_show(home: &Home, holder: usize) {
    for (index, process) in home.world.live() {
        let view = process.node.address_views().remove(0);
        let expected = (AddressState::Held, Some(home.world.id(holder)));
        assert_eq!((view.state, view.holder), expected, "n{index}: {}", view.text);
    }
}

/// Returns the text and the advice of a problem on the first machine.
fn problem(home: &Home, kind: ProblemKind) -> Option<String> {
    let problem = home
        .node(0)
        .problems()
        .into_iter()
        .find(|problem| problem.kind == kind)?;
    Some(format!("{} {}", problem.text, problem.detail))
}

fn unplug(home: &mut Home, index: usize) {
    home.world.unplug(index);
    home.computers[index].segment = None;
}

fn plug(home: &mut Home, index: usize) {
    home.world.plug(index);
    home.computers[index].segment = Some(0);
}

/// Sends `victim` a record in which `liar` holds the address, in the latest possible term.
fn forge_claim(home: &mut Home, liar: usize, victim: usize) {
    let report = AddressReport {
        helper: HelperState::Ready([IP].into()),
        holds: [(IP, HoldState::Held)].into(),
        ..AddressReport::default()
    };
    let record =
        AddressRecord { report, out_of_reach: [].into(), is_leaving: false, term: Some(u64::MAX) };
    let from = home.world.id(liar);
    let version = 1 << 40;
    let delta = ShardDelta {
        origin: from,
        incarnation: home.node(liar).incarnation(),
        kind: RecordKind::Node,
        from: 0,
        to: version,
        whole: true,
        changes: vec![(
            version,
            NodeRecordKey::Addresses,
            Some(NodeRecord::Addresses(Arc::new(record))),
        )],
    };

    let message = Message::Repair(SyncMessage::Changes(GossipDelta::Shard(delta)));
    home.world.send_input(victim, Input::Message { from, message });
}
