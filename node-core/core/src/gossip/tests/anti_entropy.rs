//! Anti-entropy: two nodes find the data that each one lacks.

use std::{collections::BTreeMap, sync::Arc};

use covey_types::{ids::NodeId, node_summary::NodeSummary, wire};

use super::replicas::{A, B, C, Copy, claim, converse, key};
use crate::{
    gossip::shard::Shard,
    message::{GossipDelta, SyncMessage},
    records::{NodeRecord, NodeRecordKey, RecordKind},
};

#[test]
fn range_that_skips_a_change_triggers_a_fetch() {
    let mut a = Copy::new(A);
    let mut b = Copy::new(B);
    a.claim("one");
    let first = a.changes_after(0);
    a.claim("two");
    let second = a.changes_after(1);

    b.take(A, second);

    assert_eq!(b.names(A), Vec::<&str>::new());
    assert!(matches!(b.sent()[..], [(A, SyncMessage::WantShard { from: 0, .. })]));
    b.take(A, first);
    assert_eq!(b.names(A), ["one"]);
}

#[test]
fn repair_converges_after_any_loss() {
    let mut a = Copy::new(A);
    let mut b = Copy::new(B);
    for n in 0..100 {
        a.claim(&format!("a{n}"));
        b.claim(&format!("b{n}"));
        a.share(n);
    }
    a.unclaim("a7");

    converse(&mut a, &mut b);

    assert_eq!(a.digest(), b.digest());
    assert_eq!(b.names(A).len(), 99);
}

#[test]
fn diverged_replicas_with_equal_versions_are_detected_and_repaired() {
    let mut a = Copy::new(A);
    let mut b = Copy::new(B);
    a.claim("one");
    let GossipDelta::Shard(mut delta) = a.changes_after(0) else { panic!("a shard") };
    delta.changes[0].1 = key("flipped");
    b.take(A, GossipDelta::Shard(delta));

    converse(&mut a, &mut b);

    assert_eq!(b.names(A), ["one"]);
}

/// In either order of arrival.
#[test]
fn newer_incarnation_decides_between_an_old_claim_and_its_removal() {
    let mut old = Copy::new(A);
    let mut reborn = Copy::with_life(A, 2);
    old.claim("kept");
    old.claim("gone");
    let old = old.changes_after(0);
    reborn.claim("kept");
    reborn.claim("gone");
    reborn.unclaim("gone");
    let new = reborn.changes_after(0);

    for order in [[&old, &new], [&new, &old]] {
        let mut b = Copy::new(B);
        for delta in order {
            b.take(A, delta.clone());
        }
        assert_eq!(b.names(A), ["kept"]);
    }
}

#[test]
fn empty_newer_incarnation_drops_the_names_of_the_older() {
    let mut a = Copy::new(A);
    let mut b = Copy::new(B);
    a.claim("old");
    converse(&mut a, &mut b);
    let mut reborn = Copy::with_life(A, 2);
    reborn.say(NodeRecordKey::Summary, Some(summary(A)));

    converse(&mut reborn, &mut b);

    assert_eq!(b.names(A), Vec::<&str>::new());
    assert_eq!(reborn.digest(), b.digest());
}

/// A node that missed removals whose tombstones are gone gets the whole shard. Entries that both
/// sides hold never disappear in between.
#[test]
fn lagging_peer_gets_the_whole_shard_without_a_flap() {
    let mut a = Copy::new(A);
    let mut b = Copy::new(B);
    a.claim("stays");
    a.claim("goes");
    converse(&mut a, &mut b);
    a.unclaim("goes");
    for n in 0..=Shard::MAX_REMOVALS {
        a.claim(&format!("n{n}"));
        a.unclaim(&format!("n{n}"));
    }
    a.claim("comes");
    b.changed(A);

    let said = converse(&mut a, &mut b);

    let whole = |repair: &SyncMessage| matches!(repair, SyncMessage::Changes(GossipDelta::Shard(delta)) if delta.whole);
    assert!(said.iter().any(|(from, repair)| *from == A && whole(repair)));
    assert_eq!(b.changed(A), [key("goes"), key("comes")]);
    assert_eq!(a.digest(), b.digest());
}

/// Small, vital records precede large ones, from each node alike.
#[test]
fn new_node_receives_nodes_then_agents_then_names() {
    let mut a = Copy::new(A);
    let mut b = Copy::new(B);
    let mut c = Copy::new(C);
    for (copy, prefix) in [(&mut a, "a"), (&mut b, "b")] {
        for n in 0..20_000 {
            copy.claim(&format!("{prefix}{n}"));
        }
        copy.share(1);
        copy.say(NodeRecordKey::Summary, Some(summary(copy.me)));
    }
    converse(&mut a, &mut b);

    let said = converse(&mut c, &mut a);

    let order: Vec<Option<RecordKind>> = said
        .iter()
        .filter_map(|(from, repair)| {
            let SyncMessage::Changes(delta) = repair else { return None };
            let kind = if let GossipDelta::Shard(delta) = delta { Some(delta.kind) } else { None };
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
    let mut a = Copy::new(A);
    let mut b = Copy::new(B);
    for n in 3..200 {
        let mut other = Copy::new(NodeId([n; 32]));
        other.claim("name");
        converse(&mut other, &mut a);
        converse(&mut other, &mut b);
    }
    a.claim("one");
    converse(&mut a, &mut b);
    a.claim("two");

    let said = converse(&mut b, &mut a);

    let compared = said.iter().find_map(|(_, repair)| {
        let SyncMessage::Compare { digest, .. } = repair else { return None };
        Some((digest.groups.clone(), digest.holdings.len()))
    });
    assert_eq!(compared, Some((vec![1], 1)));
    assert_eq!(a.digest(), b.digest());
}

#[test]
fn new_node_receives_each_shard_once_from_many_peers() {
    let mut a = Copy::new(A);
    let mut b = Copy::new(B);
    for n in 0..5_000 {
        a.claim(&format!("a{n}"));
    }
    converse(&mut a, &mut b);
    let mut c = Copy::new(C);
    let none = BTreeMap::new();
    for copy in [&mut a, &mut b] {
        copy.gossip.on_connected(copy.now, C, &none, &mut copy.out);
    }
    for peer in [A, B] {
        c.gossip.on_connected(c.now, peer, &none, &mut c.out);
    }

    let mut bytes = 0;
    for _ in 0..40 {
        for n in 0..3 {
            let mut copies = [&mut a, &mut b, &mut c];
            let from = copies[n].me;
            copies[n].tick(1);
            for (to, repair) in copies[n].sent() {
                bytes += if to == C { wire::encode(&repair).len() } else { 0 };
                let to = copies.iter_mut().find(|copy| copy.me == to).unwrap();
                to.on_sync_message(from, repair);
            }
        }
    }

    assert_eq!(c.digest(), a.digest());
    let whole: usize = {
        a.sent();
        let incarnation = a.gossip.incarnation(A).unwrap();
        let want =
            SyncMessage::WantShard { origin: A, incarnation, kind: RecordKind::Names, from: 0 };
        a.on_sync_message(B, want);
        a.sent().iter().map(|(_, repair)| wire::encode(repair).len()).sum()
    };
    assert!(bytes < whole + whole / 10, "{bytes} bytes for {whole}");
}

#[test]
fn response_to_a_crossed_offer_leaves_the_other_sync_running() {
    let mut a = Copy::new(A);
    let mut b = Copy::new(B);
    let none = BTreeMap::new();
    a.gossip.on_connected(a.now, B, &none, &mut a.out);
    b.gossip.on_connected(b.now, A, &none, &mut b.out);
    let offers = a.sent();
    let crossed = b.sent();
    crossed.into_iter().for_each(|(_, repair)| a.on_sync_message(B, repair));
    let equal = a.sent();
    assert!(matches!(equal[..], [(B, SyncMessage::Equal)]));

    b.claim("between");
    offers.into_iter().chain(equal).for_each(|(_, repair)| b.on_sync_message(A, repair));
    for _ in 0..4 {
        b.sent().into_iter().for_each(|(_, repair)| a.on_sync_message(B, repair));
        a.sent().into_iter().for_each(|(_, repair)| b.on_sync_message(A, repair));
    }

    assert_eq!(a.names(B), ["between"]);
}

#[test]
fn timed_out_sync_is_replaced_by_the_next() {
    let mut a = Copy::new(A);
    let none = BTreeMap::new();
    a.gossip.on_connected(a.now, B, &none, &mut a.out);
    a.gossip.on_connected(a.now, C, &none, &mut a.out);
    assert!(matches!(a.sent()[..], [(B, SyncMessage::Offer { .. })]));

    a.tick(1_001);

    assert!(matches!(a.sent()[..], [(C, SyncMessage::Offer { .. })]));
}

/// The benchmark measures the time.
#[test]
fn read_sends_no_message() {
    let mut a = Copy::new(A);
    a.say(key("name"), Some(claim(1)));
    a.pushed();

    for _ in 0..1_000 {
        assert!(a.gossip.record_of(A, &key("name")).is_some());
    }

    assert!(a.out.poll_effect().is_none());
}

fn summary(node: NodeId) -> NodeRecord {
    NodeRecord::Summary(Arc::new(NodeSummary::placeholder(node)))
}
