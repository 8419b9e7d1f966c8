//! Updates of the member list.

use std::sync::Arc;

use covey_types::{
    certificate::{Certificate, Role},
    hlc::Stamp,
    time::Wall,
};
use ed25519_dalek::SigningKey;

use super::watcher::{ME, Watcher, peer};
use crate::{
    gossip::shared::SharedValues,
    membership::Roster,
    records::{InviteId, InviteRecord, SharedKey, SharedValue},
};

#[test]
fn setting_the_same_members_twice_has_no_effect() {
    let mut watcher = Watcher::connected(0);
    let roster = roster_of(3);
    watcher.node.on_roster(watcher.now, &roster, &mut watcher.out);
    let before: Vec<_> = watcher.node.peers.keys().copied().collect();
    assert_eq!(before, [peer(1), peer(2), peer(3)]);
    watcher.take_events();

    watcher.node.on_roster(watcher.now, &roster, &mut watcher.out);

    let after: Vec<_> = watcher.node.peers.keys().copied().collect();
    assert_eq!(after, before);
    assert!(watcher.take_events().is_empty());
    assert!(watcher.out.poll_effect().is_none());
}

#[test]
fn admin_writes_invites_only_in_its_own_name() {
    let mut roster = roster_of(1);
    let key = SharedKey::Invite(InviteId([1; 16]));
    let stamp = Stamp { wall: Wall(4), counter: 0, node: ME };
    let invite_of = |creator| {
        SharedValue::Invite(Arc::new(InviteRecord {
            verifier: [1; 32],
            role: Role::Admin,
            expires: Wall(9),
            reusable: true,
            creator,
        }))
    };

    assert!(roster.permits(&key, stamp, &invite_of(ME)));
    assert!(!roster.permits(&key, stamp, &invite_of(peer(1))));
    assert!(roster.permits(&key, stamp, &SharedValue::Deleted));
}

#[test]
fn only_an_admin_writes_the_certificate_authority() {
    let mut roster = roster_of(1);
    let stamp_of = |node| Stamp { wall: Wall(4), counter: 0, node };
    assert!(roster.role(peer(1)).is_some_and(|role| role < Role::Admin));

    for key in [SharedKey::TlsAuthority, SharedKey::TlsKeyCustodian(7, ME)] {
        assert!(roster.permits(&key, stamp_of(ME), &SharedValue::Deleted));
        assert!(!roster.permits(&key, stamp_of(peer(1)), &SharedValue::Deleted));
    }
}

#[test]
fn member_counts_only_its_own_usage_of_keys() {
    let mut roster = roster_of(1);
    let stamp = Stamp { wall: Wall(4), counter: 0, node: ME };
    let usage = SharedValue::ModelKeyUsage(Arc::default());

    assert!(roster.permits(&SharedKey::ModelKeyUsage(ME), stamp, &usage));
    assert!(!roster.permits(&SharedKey::ModelKeyUsage(peer(1)), stamp, &usage));
}

#[test]
fn only_an_admin_names_the_person_at_another_computer() {
    let mut roster = roster_of(1);
    let ann = SharedValue::PersonName("Ann".to_owned());
    let stamp_of = |node| Stamp { wall: Wall(4), counter: 0, node };
    let person_at = |node| SharedKey::PersonName(node, None);

    assert!(roster.permits(&person_at(peer(1)), stamp_of(peer(1)), &ann));
    assert!(roster.permits(&person_at(peer(1)), stamp_of(ME), &ann));
    assert!(!roster.permits(&person_at(ME), stamp_of(peer(1)), &ann));
}

fn roster_of(peers: u8) -> Roster {
    let key = SigningKey::from_bytes(&[7; 32]);
    let own_certificate = Certificate::for_founder(&key, ME, Wall(1));
    let admin = SigningKey::from_bytes(&[8; 32]);
    let admin_certificate = Certificate::for_founder(
        &key,
        covey_types::NodeId(admin.verifying_key().to_bytes()),
        Wall(1),
    );
    let mut shared = SharedValues::default();
    for number in 1..=peers {
        let certificate =
            admin_certificate.issue(&admin, peer(number), Role::Worker, 1, Wall(1), None);
        let value = SharedValue::Member(Arc::new(certificate));
        let stamp = Stamp { wall: Wall(2), counter: 0, node: ME };
        shared.merge(SharedKey::Member(peer(number)), stamp, value);
    }
    Roster::new(&own_certificate, &shared, Wall(3))
}
