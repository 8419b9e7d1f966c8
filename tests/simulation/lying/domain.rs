//! The domain belongs to the admins, and any of them keeps its certificate valid.

use std::collections::BTreeMap;

use covey_node_logic::{CommandError, node::DomainCommand};
use covey_types::{
    domain::{DomainAccess, DomainSettings, DomainState, WildcardCertificate},
    secret::SecretValue,
};

use super::*;

const DOMAIN: &str = "example.org";
const TOKEN: &str = "correct horse";
const PEM: &str = "battery staple";
const LIFETIME: Duration = Duration::from_mins(6);
/// Time in which a write reaches all members.
const SPREAD: Duration = Duration::from_secs(2);

#[test]
fn worker_can_neither_read_nor_change_the_domain() {
    let mut world = cluster_with_certificate();
    let admin = world.id(0);

    let refusal = world.ask(1, Command::Domain(Box::new(DomainCommand::Remove)));
    let stamp = fresh_stamp(&world, 1);
    for key in [
        SharedKey::DomainConfig,
        SharedKey::DomainAccess(1, admin),
        SharedKey::DomainCertificate,
        SharedKey::DomainKey(1, admin),
        SharedKey::DomainAttempts,
    ] {
        let write = signed(&world, 1, SharedWrite::new(key.clone(), stamp, SharedValue::Deleted));
        send(&mut world, 1, 0, GossipDelta::Shared(vec![write]));
        world.run_for(SPREAD);
        assert_ne!(node(&world, 0).shared().stamp(&key), Some(stamp), "{key:?}");
    }

    assert_eq!(refusal, Some(Err(CommandError::Forbidden { required_role: Role::Admin })));
    assert_eq!(node(&world, 1).domain_access(), None);
    assert_eq!(node(&world, 1).domain_certificate(), None);
    for (_, value) in node(&world, 1).shared().iter() {
        let text = String::from_utf8_lossy(&covey_types::wire::encode(value)).into_owned();
        assert!(!text.contains(TOKEN) && !text.contains(PEM));
    }
}

#[test]
fn second_admin_renews_when_the_first_dies_in_its_attempt() {
    let mut world = cluster_with_certificate();
    let old = node(&world, 1).domain_view().unwrap().certificate.unwrap();

    let first = begin(&mut world);
    assert!(!world.run_until(TIMEOUT, |world| due_admin(world).is_some()));
    world.kill(first);
    succeed(&mut world);
    world.boot(first);
    world.run_for(TIMEOUT);

    let new = node(&world, first).domain_view().unwrap().certificate.unwrap();
    assert!((old.renews..old.expires).contains(&new.issued));
    assert_eq!(node(&world, first).domain_certificate(), Some(secret(PEM)));
    assert_eq!(due_admin(&world), None);
}

#[test]
fn back_off_outlasts_restarts_but_not_a_request() {
    let mut world = World::cluster(setup(1, 2));
    configure(&mut world, 0, DOMAIN, TOKEN);
    fail(&mut world);

    for index in 0..2 {
        world.kill(index);
        world.boot(index);
    }
    assert!(!world.run_until(TIMEOUT * 2, |world| due_admin(world).is_some()));

    change(&mut world, 0, DomainCommand::Renew);
    assert!(world.run_until(TIMEOUT, |world| due_admin(world).is_some()));
}

#[test]
fn attempt_that_was_cut_short_with_a_wrong_clock_is_repeated() {
    const DAY_MS: i64 = 86_400_000;
    let mut world = World::new(setup(1, 1));
    world.boot_all();
    configure(&mut world, 0, DOMAIN, TOKEN);
    world.jump_clock(0, DAY_MS);
    world.run_for(TIMEOUT);
    begin(&mut world);

    world.kill(0);
    world.jump_clock(0, -DAY_MS);
    world.boot(0);

    assert!(world.run_until(LIFETIME, |world| due_admin(world).is_some()));
}

#[test]
fn names_stay_until_a_changed_domain_has_a_certificate() {
    let mut world = cluster_with_certificate();
    configure(&mut world, 0, "example.net", "wrong");

    let first = fail(&mut world);
    assert_ne!(fail(&mut world), first, "the admins take turns");

    assert!(reports(&world, "can't get a certificate"));
    assert_eq!(node(&world, 1).domain_view().unwrap().state, DomainState::Failed);
    assert_eq!(node(&world, 1).domain().unwrap().as_str(), DOMAIN);
    assert_eq!(node(&world, 2).domain_certificate(), Some(secret(PEM)));

    succeed(&mut world);
    assert!(!reports(&world, "can't get a certificate"));
    assert_eq!(node(&world, 1).domain().unwrap().as_str(), "example.net");
}

#[test]
fn absence_of_all_admins_is_reported_before_the_expiry() {
    let mut world = cluster_with_certificate();
    world.kill(0);
    world.kill(2);

    world.run_for(LIFETIME * 5 / 6);
    assert!(reports(&world, "can't get a certificate"));

    world.run_for(LIFETIME / 5);
    assert!(reports(&world, "has expired"));
    assert!(!node(&world, 1).has_domain_certificate(world.id(0)));
}

#[test]
fn former_admin_causes_a_new_key_and_a_problem_until_the_token_is_new() {
    let mut world = cluster_with_certificate();
    let [founder, worker] = [0, 1].map(|index| world.id(index));
    world.kill(0);
    run(&mut world, 2, Command::SetRole { node: worker, role: Role::Admin });
    assert!(world.run_until(TIMEOUT, |world| node(world, 1).domain_certificate().is_some()));

    run(&mut world, 2, Command::Revoke { node: founder });
    assert!(world.run_until(TIMEOUT, |world| due_admin(world).is_some()));
    succeed(&mut world);
    assert_eq!(node(&world, 1).domain_view().unwrap().state, DomainState::Ready);

    for (token, is_exposed) in [(TOKEN, true), ("new", false), (TOKEN, true)] {
        configure(&mut world, 2, DOMAIN, token);
        assert_eq!(reports(&world, "provider's token"), is_exposed, "{token}");
    }
}

#[test]
fn removal_leaves_no_secret_even_during_an_attempt() {
    let mut world = cluster_with_certificate();
    change(&mut world, 0, DomainCommand::Renew);
    let issuer = begin(&mut world);
    let late_result = success(&world, issuer);

    change(&mut world, 0, DomainCommand::Remove);
    change(&mut world, issuer, late_result);

    assert_eq!(node(&world, 1).domain(), None);
    for (key, value) in node(&world, 1).shared().iter() {
        assert!(!matches!(value, SharedValue::AdminEnvelope(_)), "{key:?}");
    }
}

#[test]
fn lone_computer_brings_its_domain_into_a_cluster() {
    let mut world = World::new(setup(1, 2));
    world.boot_all();
    configure(&mut world, 1, DOMAIN, TOKEN);
    succeed(&mut world);

    world.pair(1, 0, Role::Admin);
    world.run_for(TIMEOUT);

    assert_eq!(node(&world, 0).domain_certificate(), Some(secret(PEM)));
    assert!(node(&world, 0).domain_access().is_some());
}

/// Returns the admins 0 and 2 and the worker 1, with a new certificate.
fn cluster_with_certificate() -> World {
    let mut world = World::cluster(setup(1, 3));
    let worker = world.id(1);
    run(&mut world, 0, Command::SetRole { node: worker, role: Role::Worker });
    configure(&mut world, 0, DOMAIN, TOKEN);
    succeed(&mut world);
    world
}

pub(super) fn configure(world: &mut World, index: usize, domain: &str, token: &str) {
    let settings = DomainSettings {
        name: domain.parse().unwrap(),
        provider: "desec".to_owned(),
        options: BTreeMap::new(),
        acme_url: "https://authority.example/".to_owned(),
        acme_root: None,
    };
    let secrets = BTreeMap::from([("token".to_owned(), secret(token))]);
    let access = DomainAccess { secrets, account_key: secret("account") };
    change(world, index, DomainCommand::Configure { settings, access });
}

fn due_admin(world: &World) -> Option<usize> {
    world
        .live()
        .map(|(index, _)| index)
        .find(|index| node(world, *index).is_domain_attempt_due())
}

/// Waits for an admin's turn, begins its attempt, and returns the admin.
fn begin(world: &mut World) -> usize {
    assert!(world.run_until(LIFETIME, |world| due_admin(world).is_some()));
    let index = due_admin(world).unwrap();

    let round = node(world, index).domain_round().unwrap();
    change(world, index, DomainCommand::Begin(round));
    index
}

fn succeed(world: &mut World) {
    let index = begin(world);
    let command = success(world, index);
    change(world, index, command);
}

fn success(world: &World, index: usize) -> DomainCommand {
    let issued = node(world, index).trusted_time();
    let result = Ok(WildcardCertificate { pem: secret(PEM), issued, expires: issued + LIFETIME });
    DomainCommand::End { round: node(world, index).domain_round().unwrap(), result }
}

/// Lets the next attempt fail, and returns its admin.
fn fail(world: &mut World) -> usize {
    let index = begin(world);
    let round = node(world, index).domain_round().unwrap();
    change(world, index, DomainCommand::End { round, result: Err("Refused.".to_owned()) });
    index
}

fn change(world: &mut World, index: usize, command: DomainCommand) {
    run(world, index, Command::Domain(Box::new(command)));
    world.run_for(SPREAD);
}

fn reports(world: &World, words: &str) -> bool {
    node(world, 1)
        .problems()
        .iter()
        .any(|problem| problem.text.contains(words))
}

fn secret(text: &str) -> SecretValue {
    SecretValue::new(text.to_owned()).unwrap()
}
