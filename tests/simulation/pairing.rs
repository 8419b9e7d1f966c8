//! Pairing: strangers become members.

use std::time::Duration;

use covey_node_logic::{
    Command, CommandError, CommandOutcome, message::Refusal, records::InviteKey,
};
use covey_simulator::{World, workload};
use covey_types::certificate::Role;

use crate::harness::{name, setup, start_agent};

#[test]
fn nodes_alone_find_each_other_within_three_seconds() {
    let mut world = World::new(setup(1, 3));
    world.boot_all();

    let has_found_peers = world.run_until(Duration::from_secs(3), |world| {
        world
            .live()
            .all(|(_, process)| process.node.pairing().nearby.len() == 2)
    });

    assert!(has_found_peers);
}

#[test]
fn both_screens_show_the_same_code() {
    for seed in 0..50 {
        let (world, request) = world_with_join_request(seed);

        let own_request = world.node(1).unwrap().pairing().own_request.unwrap();
        assert_eq!(own_request.digits.as_ref(), Some(&request.digits));
        assert_eq!(own_request.words, request.words);
        assert_eq!((request.digits.len(), request.words.len()), (6, 4));
    }
}

#[test]
fn accepted_node_is_a_member_within_two_seconds() {
    for seed in 0..50 {
        let (mut world, request) = world_with_join_request(seed);

        world.command(0, Command::Accept { node: request.node, role: Role::Admin });

        assert!(world.run_until(Duration::from_secs(2), World::one_cluster), "seed {seed}");
        assert_eq!(world.node(1).unwrap().status().role, Role::Admin);
        assert_eq!(world.node(0).unwrap().cluster(), world.node(1).unwrap().cluster());
        let nodes = world.node(1).unwrap().nodes();
        let joiner = nodes.iter().find(|node| node.this).unwrap();
        assert_eq!(joiner.certified_by, Some(world.id(0)));
    }
}

#[test]
fn request_reaches_every_admin_and_any_of_them_accepts() {
    let mut world = World::new(setup(1, 3));
    world.boot_all();
    let request = ask(&mut world);
    world.command(0, Command::Accept { node: request.node, role: Role::Admin });
    world.run_for(Duration::from_secs(3));
    let first_id = world.id(0);
    let third_id = world.id(2);
    world.command(2, Command::Ask { peer: first_id });

    let is_shown = world.run_until(Duration::from_secs(5), |world| {
        !world.node(1).unwrap().pairing().requests.is_empty()
    });

    let requests = |index: usize| world.node(index).unwrap().pairing().requests;
    assert!(is_shown, "{:?}", requests(0));
    assert_eq!(requests(1)[0].digits, requests(0)[0].digits);
    let accept = Command::Accept { node: third_id, role: Role::Admin };
    let early_reply = world.ask(1, accept.clone());
    assert_eq!(early_reply, Some(Err(CommandError::Pairing(Refusal::Unconfirmed))));
    world.confirm_code(2, 1);
    let reply = world.ask(1, accept);
    assert_eq!(reply, Some(Ok(CommandOutcome::Done)));
    assert!(world.run_until(Duration::from_secs(5), World::one_cluster));
}

#[test]
fn member_joins_no_other_cluster_before_it_left_its_own() {
    let mut world = World::new(setup(1, 3));
    world.boot_all();
    let request = ask(&mut world);
    world.command(0, Command::Accept { node: request.node, role: Role::Worker });
    world.run_for(Duration::from_secs(3));
    let stranger = world.id(2);
    let cluster = |world: &World, index: usize| world.node(index).unwrap().cluster();
    assert_eq!(cluster(&world, 1), cluster(&world, 0));

    let reply = world.ask(1, Command::Ask { peer: stranger });

    assert_eq!(reply, Some(Err(CommandError::Pairing(Refusal::Member))));
    assert_eq!(world.ask(1, Command::LeaveCluster), Some(Ok(CommandOutcome::Done)));
    assert_ne!(cluster(&world, 1), cluster(&world, 0));
    world.run_for(Duration::from_secs(10));
    for index in 0..3 {
        assert_eq!(world.node(index).unwrap().nodes().len(), 1, "n{index} is alone");
    }
    assert_eq!(world.ask(1, Command::Ask { peer: stranger }), Some(Ok(CommandOutcome::Done)));
}

#[test]
fn repeated_leave_is_answered_only_after_the_departure() {
    let mut world = World::cluster(setup(1, 3));
    let first = world.command(1, Command::LeaveCluster);

    let second_reply = world.ask(1, Command::LeaveCluster);

    assert_ne!(world.node(1).unwrap().cluster(), world.node(0).unwrap().cluster());
    assert_eq!(second_reply, Some(Ok(CommandOutcome::Done)));
    assert_eq!(world.reply(first), Some(Ok(CommandOutcome::Done)));
}

#[test]
fn interrupted_departure_takes_agents_along_unless_it_is_a_retirement() {
    for (command, takes_agents) in [(Command::LeaveCluster, true), (Command::Retire, false)] {
        let mut world = World::cluster(setup(1, 3));
        let agent = name("counter");
        start_agent(&mut world, 1, workload::spec(agent.clone()));
        world.run_for(Duration::from_secs(5));

        world.command(1, command);
        world.run_for(Duration::from_millis(300));
        world.power_off(1);
        world.boot(1);
        world.run_for(Duration::from_secs(10));

        let [member, leaver] = [0, 1].map(|index| world.node(index).unwrap());
        assert_ne!(leaver.cluster(), member.cluster());
        assert!(member.spec(&agent).is_some());
        assert_eq!(leaver.spec(&agent).is_some(), takes_agents);
    }
}

#[test]
fn later_member_learns_the_agents_of_a_member_that_left() {
    let mut world = World::cluster(setup(1, 3));
    let agent = name("counter");
    assert_eq!(world.ask(1, Command::LeaveCluster), Some(Ok(CommandOutcome::Done)));
    world.run_for(Duration::from_secs(10));
    start_agent(&mut world, 2, workload::spec(agent.clone()));
    world.run_for(Duration::from_secs(5));
    assert_eq!(world.ask(2, Command::LeaveCluster), Some(Ok(CommandOutcome::Done)));
    world.run_for(Duration::from_secs(10));

    let request = ask(&mut world);
    world.command(0, Command::Accept { node: request.node, role: Role::Admin });

    let is_known = |world: &World| world.node(1).is_some_and(|node| node.spec(&agent).is_some());
    assert!(world.run_until(Duration::from_secs(20), is_known));
}

#[test]
fn refused_node_stays_outside() {
    let (mut world, request) = world_with_join_request(1);

    world.command(0, Command::Refuse { node: request.node });

    world.run_for(Duration::from_secs(10));
    assert_ne!(world.node(0).unwrap().cluster(), world.node(1).unwrap().cluster());
    assert!(world.node(0).unwrap().pairing().requests.is_empty());
}

#[test]
fn request_ends_by_itself() {
    let (mut world, _) = world_with_join_request(1);

    world.run_for(Duration::from_secs(125));

    assert!(world.node(0).unwrap().pairing().requests.is_empty());
}

#[test]
fn invite_admits_once() {
    let mut world = World::new(setup(1, 3));
    world.boot_all();
    world.run_for(Duration::from_secs(3));
    let key = create_invite(&mut world, 0, false);
    let host = world.id(0);
    world.command(1, Command::UseInvite { host, key });
    let cluster = |world: &World, index: usize| world.node(index).unwrap().cluster();
    let joined = world.run_until(Duration::from_secs(5), |w| cluster(w, 1) == cluster(w, 0));
    assert!(joined);

    world.command(2, Command::UseInvite { host, key });

    world.run_for(Duration::from_secs(5));
    assert_ne!(cluster(&world, 2), cluster(&world, 0));
}

/// Two to six nodes start at the same instant. The second member is no admin, as it is by hand.
#[test]
fn nodes_with_a_join_key_become_workers_by_themselves() {
    for seed in 0..50 {
        let machines = 3 + usize::try_from(seed % 5).unwrap();
        let mut world = World::new(setup(seed, machines));
        world.boot(0);
        let key = create_invite(&mut world, 0, true);
        world.set_join_key(key);

        (1..machines).for_each(|index| world.boot(index));

        assert!(world.run_until(Duration::from_secs(60), World::one_cluster), "seed {seed}");
        assert!(
            (1..machines).all(|index| world.node(index).unwrap().status().role == Role::Worker)
        );
    }
}

#[test]
fn any_admin_admits_by_a_join_key_also_after_a_restart() {
    let (mut world, key) = two_admins_with_key();
    world.kill(0);
    world.kill(1);
    world.boot(0);

    assert!(is_admitted(&mut world, key));
}

#[test]
fn any_admin_revokes_all_invites() {
    let (mut world, key) = two_admins_with_key();
    create_invite(&mut world, 0, false);

    assert_eq!(world.ask(0, Command::UninviteAll), Some(Ok(CommandOutcome::Done)));

    assert!(world.run_until(Duration::from_secs(10), |world| {
        world
            .live()
            .all(|(_, process)| process.node.pairing().invites.is_empty())
    }));
    assert!(!is_admitted(&mut world, key));
}

#[test]
fn join_key_ends_with_the_removal_of_its_creator() {
    let (mut world, key) = two_admins_with_key();
    let node = world.id(1);

    assert_eq!(world.ask(0, Command::Revoke { node }), Some(Ok(CommandOutcome::Done)));

    assert!(!is_admitted(&mut world, key));
}

#[test]
fn member_admitted_by_an_admin_is_known_to_all() {
    let mut world = World::new(setup(1, 3));
    world.boot_all();

    world.pair_all();

    for index in 0..3 {
        assert_eq!(world.node(index).unwrap().nodes().len(), 3);
    }
}

#[test]
fn pairing_succeeds_over_a_bad_radio_link() {
    for seed in 0..50 {
        let (mut world, request) = world_with_join_request(seed);
        world.network.link_quality = covey_simulator::network::LinkQuality::STORM;

        world.command(0, Command::Accept { node: request.node, role: Role::Admin });

        let joined = world.run_until(Duration::from_secs(30), World::one_cluster);
        assert!(joined, "seed {seed}");
    }
}

#[test]
fn joiner_whose_answer_was_lost_asks_again_and_is_let_in() {
    for seed in 0..20 {
        let (mut world, request) = world_with_join_request(seed);
        let cut = world.isolate(&[1]);
        let accept = Command::Accept { node: request.node, role: Role::Admin };
        world.command(0, accept.clone());
        world.run_for(Duration::from_secs(60));
        world.restore_link(cut);
        world.run_until(Duration::from_secs(15), |world| {
            !world.node(1).unwrap().pairing().nearby.is_empty()
        });
        let host = world.id(0);

        let reply = world.ask(1, Command::Ask { peer: host });

        assert_eq!(reply, Some(Ok(CommandOutcome::Done)), "seed {seed}");
        let is_shown = world.run_until(Duration::from_secs(5), |world| {
            !world.node(0).unwrap().pairing().requests.is_empty() || world.one_cluster()
        });
        assert!(is_shown, "seed {seed}");
        world.confirm_code(1, 0);
        world.command(0, accept);
        let joined = world.run_until(Duration::from_secs(10), |world| {
            world.node(1).unwrap().cluster() == world.node(0).unwrap().cluster()
                && world.one_cluster()
        });
        assert!(joined, "seed {seed}");
    }
}

#[test]
fn host_that_dies_before_it_answers_leaves_the_joiner_alone() {
    for seed in 0..20 {
        let (mut world, request) = world_with_join_request(seed);
        world.kill(0);
        world.run_for(Duration::from_secs(30));
        world.boot(0);
        world.run_for(Duration::from_secs(150));
        assert_eq!(world.node(1).unwrap().nodes().len(), 1, "seed {seed}");
        let host = world.id(0);

        let reply = world.ask(1, Command::Ask { peer: host });

        assert!(matches!(reply, Some(Ok(_))), "seed {seed}: {reply:?}");
        let is_shown = world.run_until(Duration::from_secs(5), |world| {
            let requests = world.node(0).unwrap().pairing().requests;
            requests.iter().any(|r| r.node == request.node)
        });
        assert!(is_shown, "seed {seed}");
    }
}

/// Creates an invite for workers that is valid for ten minutes.
fn create_invite(world: &mut World, admin: usize, reusable: bool) -> InviteKey {
    let invite = Command::Invite { role: Role::Worker, ttl: Duration::from_mins(10), reusable };
    let Some(Ok(CommandOutcome::Invite { key, .. })) = world.ask(admin, invite) else {
        panic!("no invite");
    };
    key
}

/// Returns two admins and a lone node, with a join key of the second admin that the first has
/// stored.
fn two_admins_with_key() -> (World, InviteKey) {
    let mut world = World::new(setup(1, 3));
    world.boot(0);
    world.boot(1);
    let request = ask(&mut world);
    world.command(0, Command::Accept { node: request.node, role: Role::Admin });
    world.run_for(Duration::from_secs(3));
    let key = create_invite(&mut world, 1, true);
    world.boot(2);
    world.run_for(Duration::from_secs(3));
    assert_eq!(world.node(0).unwrap().pairing().invites.len(), 1);
    (world, key)
}

/// Uses `key` on the third node at the first node, and returns `true` if the third node joins.
fn is_admitted(world: &mut World, key: InviteKey) -> bool {
    let host = world.id(0);
    world.command(2, Command::UseInvite { host, key });
    world
        .run_until(Duration::from_secs(10), |world| world.node(2).unwrap().cluster() == key.cluster)
}

/// Returns two nodes and the join request of the second, as the first shows it.
pub(crate) fn world_with_join_request(
    seed: u64,
) -> (World, covey_types::node_summary::RequestView) {
    let mut world = World::new(setup(seed, 2));
    world.boot_all();
    let request = ask(&mut world);
    (world, request)
}

/// Sends a join request from the second node, confirms its code there, and returns the request as
/// the first shows it.
pub(crate) fn ask(world: &mut World) -> covey_types::node_summary::RequestView {
    let seed = world.seed();
    let host = world.id(0);
    world.run_until(Duration::from_secs(3), |w| !w.node(1).unwrap().pairing().nearby.is_empty());
    world.command(1, Command::Ask { peer: host });
    let shown = world.run_until(Duration::from_secs(3), |world| {
        let own_request = world.node(1).unwrap().pairing().own_request;
        !world.node(0).unwrap().pairing().requests.is_empty()
            && own_request.is_some_and(|own_request| own_request.digits.is_some())
    });
    assert!(shown, "seed {seed}: no request");
    world.confirm_code(1, 0);
    world.node(0).unwrap().pairing().requests.remove(0)
}
