//! Anti-entropy: two nodes find the data that each one lacks.

use std::{collections::BTreeMap, sync::Arc};

use covey_types::{ids::NodeId, node_summary::NodeSummary, wire};

use super::replicas::{A, B, C, Replica, claim, key, run_sync};
use crate::{
    gossip::shard::Shard,
    message::{GossipDelta, SyncMessage},
    records::{NodeRecord, NodeRecordKey, RecordKind},
};

#[test]
fn range_that_skips_a_change_triggers_a_fetch() {
    let mut a = Replica::new(A);
    let mut b = Replica::new(B);
    a.claim("one");
    let first = a.changes_after(0);
    a.claim("two");
    let second = a.changes_after(1);

    b.receive(A, second);

    assert_eq!(b.names(A), Vec::<&str>::new());
    assert!(matches!(b.take_messages()[..], [(A, SyncMessage::WantShard { from: 0, .. })]));
    b.receive(A, first);
    assert_eq!(b.names(A), ["one"]);
}

#[test]
fn repair_converges_after_any_loss() {
    let mut a = Replica::new(A);
    let mut b = Replica::new(B);
    for n in 0..100 {
        a.claim(&format!("a{n}"));
        b.claim(&format!("b{n}"));
        a.share(n);
    }
    a.unclaim("a7");

    run_sync(&mut a, &mut b);

    assert_eq!(a.digest(), b.digest());
    assert_eq!(b.names(A).len(), 99);
}

#[test]
fn diverged_replicas_with_equal_versions_are_detected_and_repaired() {
    let mut a = Replica::new(A);
    let mut b = Replica::new(B);
    a.claim("one");
    let GossipDelta::Shard(mut delta) = a.changes_after(0) else {
        panic!("a shard")
    };
    delta.changes[0].1 = key("flipped");
    b.receive(A, GossipDelta::Shard(delta));

    run_sync(&mut a, &mut b);

    assert_eq!(b.names(A), ["one"]);
}

/// The result is the same in either order of arrival.
#[test]
fn newer_incarnation_decides_between_an_old_claim_and_its_removal() {
    let mut old = Replica::new(A);
    let mut restarted = Replica::with_incarnation(A, 2);
    old.claim("kept");
    old.claim("gone");
    let old = old.changes_after(0);
    restarted.claim("kept");
    restarted.claim("gone");
    restarted.unclaim("gone");
    let new = restarted.changes_after(0);

    for order in [[&old, &new], [&new, &old]] {
        let mut b = Replica::new(B);
        for delta in order {
            b.receive(A, delta.clone());
        }
        assert_eq!(b.names(A), ["kept"]);
    }
}

#[test]
fn empty_newer_incarnation_drops_the_names_of_the_older() {
    let mut a = Replica::new(A);
    let mut b = Replica::new(B);
    a.claim("old");
    run_sync(&mut a, &mut b);
    let mut restarted = Replica::with_incarnation(A, 2);
    restarted.publish(NodeRecordKey::Summary, Some(summary(A)));

    run_sync(&mut restarted, &mut b);

    assert_eq!(b.names(A), Vec::<&str>::new());
    assert_eq!(restarted.digest(), b.digest());
}

/// A node that missed removals whose tombstones are gone gets the whole shard. Entries that both
/// sides hold never disappear in between.
#[test]
fn lagging_peer_gets_the_whole_shard_without_a_flap() {
    let mut a = Replica::new(A);
    let mut b = Replica::new(B);
    a.claim("stays");
    a.claim("goes");
    run_sync(&mut a, &mut b);
    a.unclaim("goes");
    for n in 0..=Shard::MAX_REMOVALS {
        a.claim(&format!("n{n}"));
        a.unclaim(&format!("n{n}"));
    }
    a.claim("comes");
    b.take_changed_keys(A);

    let messages = run_sync(&mut a, &mut b);

    let is_whole_shard = |message: &SyncMessage| matches!(message, SyncMessage::Changes(GossipDelta::Shard(delta)) if delta.whole);
    assert!(
        messages
            .iter()
            .any(|(from, message)| *from == A && is_whole_shard(message))
    );
    assert_eq!(b.take_changed_keys(A), [key("goes"), key("comes")]);
    assert_eq!(a.digest(), b.digest());
}

/// Small, vital records precede large ones, across all nodes.
#[test]
fn new_node_receives_nodes_then_agents_then_names() {
    let mut a = Replica::new(A);
    let mut b = Replica::new(B);
    let mut c = Replica::new(C);
    for (replica, prefix) in [(&mut a, "a"), (&mut b, "b")] {
        for n in 0..20_000 {
            replica.claim(&format!("{prefix}{n}"));
        }
        replica.share(1);
        replica.publish(NodeRecordKey::Summary, Some(summary(replica.me)));
    }
    run_sync(&mut a, &mut b);

    let messages = run_sync(&mut c, &mut a);

    let order: Vec<Option<RecordKind>> = messages
        .iter()
        .filter_map(|(from, message)| {
            let SyncMessage::Changes(delta) = message else {
                return None;
            };
            let kind = if let GossipDelta::Shard(delta) = delta {
                Some(delta.kind)
            } else {
                None
            };
            (*from == A).then_some(kind)
        })
        .collect();
    assert!(order.is_sorted(), "{order:?}");
    assert_eq!(order.iter().filter(|kind| **kind == Some(RecordKind::Node)).count(), 2);
    assert_eq!(c.digest(), a.digest());
}

/// The cost is proportional to the change: if one of many nodes differs, only that node is listed.
#[test]
fn digest_exchange_lists_only_differing_groups() {
    let mut a = Replica::new(A);
    let mut b = Replica::new(B);
    for n in 3..200 {
        let mut replica = Replica::new(NodeId([n; 32]));
        replica.claim("name");
        run_sync(&mut replica, &mut a);
        run_sync(&mut replica, &mut b);
    }
    a.claim("one");
    run_sync(&mut a, &mut b);
    a.claim("two");

    let messages = run_sync(&mut b, &mut a);

    let comparison = messages.iter().find_map(|(_, message)| {
        let SyncMessage::Compare { digest, .. } = message else {
            return None;
        };
        Some((digest.groups.clone(), digest.nodes.len()))
    });
    assert_eq!(comparison, Some((vec![1], 1)));
    assert_eq!(a.digest(), b.digest());
}

#[test]
fn new_node_receives_each_shard_once_from_many_peers() {
    let mut a = Replica::new(A);
    let mut b = Replica::new(B);
    for n in 0..5_000 {
        a.claim(&format!("a{n}"));
    }
    run_sync(&mut a, &mut b);
    let mut c = Replica::new(C);
    let no_events = BTreeMap::new();
    for replica in [&mut a, &mut b] {
        replica
            .gossip
            .on_connected(replica.now, C, &no_events, &mut replica.out);
    }
    for peer in [A, B] {
        c.gossip.on_connected(c.now, peer, &no_events, &mut c.out);
    }

    let mut bytes = 0;
    for _ in 0..40 {
        for n in 0..3 {
            let mut replicas = [&mut a, &mut b, &mut c];
            let from = replicas[n].me;
            replicas[n].tick(1);
            for (to, message) in replicas[n].take_messages() {
                bytes += if to == C { wire::encode(&message).len() } else { 0 };
                let to = replicas.iter_mut().find(|replica| replica.me == to).unwrap();
                to.on_sync_message(from, message);
            }
        }
    }

    assert_eq!(c.digest(), a.digest());
    let shard_bytes: usize = {
        a.take_messages();
        let incarnation = a.gossip.incarnation(A).unwrap();
        let request =
            SyncMessage::WantShard { origin: A, incarnation, kind: RecordKind::Names, from: 0 };
        a.on_sync_message(B, request);
        a.take_messages()
            .iter()
            .map(|(_, message)| wire::encode(message).len())
            .sum()
    };
    assert!(bytes < shard_bytes + shard_bytes / 10, "{bytes} bytes for {shard_bytes}");
}

#[test]
fn response_to_a_crossed_offer_leaves_the_other_sync_running() {
    let mut a = Replica::new(A);
    let mut b = Replica::new(B);
    let no_events = BTreeMap::new();
    a.gossip.on_connected(a.now, B, &no_events, &mut a.out);
    b.gossip.on_connected(b.now, A, &no_events, &mut b.out);
    let offers = a.take_messages();
    let crossed_offers = b.take_messages();
    crossed_offers
        .into_iter()
        .for_each(|(_, message)| a.on_sync_message(B, message));
    let equal_response = a.take_messages();
    assert!(matches!(equal_response[..], [(B, SyncMessage::Equal)]));

    b.claim("between");
    offers
        .into_iter()
        .chain(equal_response)
        .for_each(|(_, message)| b.on_sync_message(A, message));
    for _ in 0..4 {
        b.take_messages()
            .into_iter()
            .for_each(|(_, message)| a.on_sync_message(B, message));
        a.take_messages()
            .into_iter()
            .for_each(|(_, message)| b.on_sync_message(A, message));
    }

    assert_eq!(a.names(B), ["between"]);
}

#[test]
fn timed_out_sync_is_replaced_by_the_next() {
    let mut a = Replica::new(A);
    let no_events = BTreeMap::new();
    a.gossip.on_connected(a.now, B, &no_events, &mut a.out);
    a.gossip.on_connected(a.now, C, &no_events, &mut a.out);
    assert!(matches!(a.take_messages()[..], [(B, SyncMessage::Offer { .. })]));

    a.tick(1_001);

    assert!(matches!(a.take_messages()[..], [(C, SyncMessage::Offer { .. })]));
}

/// Three offers are under way before the first answer arrives.
#[test]
fn late_answer_continues_its_sync_and_the_data_is_sent_once() {
    let mut a = Replica::new(A);
    let mut b = Replica::new(B);
    b.claim("missed");
    let no_events = BTreeMap::new();
    for _ in 0..3 {
        a.tick(1_001);
        a.gossip.schedule_sync(a.now, B, &no_events, &mut a.out);
    }
    for (_, offer) in a.take_messages() {
        b.on_sync_message(A, offer);
    }

    let mut transfers = 0;
    for (_, answer) in b.take_messages() {
        a.on_sync_message(B, answer);
        for (_, message) in a.take_messages() {
            b.on_sync_message(A, message);
        }

        let replies = b.take_messages();
        transfers += replies
            .iter()
            .filter(|(_, reply)| matches!(reply, SyncMessage::Changes(_)))
            .count();
        assert_eq!(transfers, 1);
    }

    assert_eq!(transfers, 1);
}

/// The offer was held up in a broken link. Its receiver would refuse all other peers until its
/// timeout, which such a link has stretched to seconds.
#[test]
fn peer_is_released_from_a_sync_that_has_been_given_up() {
    let mut a = Replica::new(A);
    let mut b = Replica::new(B);
    b.claim("missed");
    let no_events = BTreeMap::new();
    a.gossip.schedule_sync(a.now, B, &no_events, &mut a.out);
    let (_, late_offer) = a.take_messages().remove(0);
    a.tick(1_001);
    a.gossip.schedule_sync(a.now, C, &no_events, &mut a.out);
    a.on_sync_message(C, SyncMessage::Equal);
    a.take_messages();

    b.on_sync_message(A, late_offer);
    let (_, answer) = b.take_messages().remove(0);
    a.on_sync_message(B, answer);

    assert!(matches!(
        a.take_messages()[..],
        [(B, SyncMessage::Busy { session: 1 }), (B, SyncMessage::Offer { .. })]
    ));
}

/// A benchmark measures the duration of a read; this test checks only that a read is local.
#[test]
fn read_sends_no_message() {
    let mut a = Replica::new(A);
    a.publish(key("name"), Some(claim(1)));
    a.take_pushes();

    for _ in 0..1_000 {
        assert!(a.gossip.record_of(A, &key("name")).is_some());
    }

    assert!(a.out.poll_effect().is_none());
}

fn summary(node: NodeId) -> NodeRecord {
    NodeRecord::Summary(Arc::new(NodeSummary::placeholder(node)))
}
