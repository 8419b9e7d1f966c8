//! Consensus under the loss of the leader, of a majority, and of a node in a cluster of two.

use std::time::{Duration, Instant};

use covey_cluster::{Cluster, Node, eventually, rounds};
use serde_json::{Value, json};

/// A learner becomes a voter after 30 seconds.
const PROBATION: Duration = Duration::from_secs(60);
const PATIENCE: Duration = Duration::from_secs(30);
/// Three seconds, doubled for unoptimised code on a busy machine.
const FAILOVER_BOUND: Duration = Duration::from_secs(6);

/// The leader of five is killed. Writes continue, and no acknowledged write is lost.
#[test]
fn writes_continue_after_the_leader_is_killed() {
    let Some(mut cluster) = Cluster::new(5, 0) else { return };
    await_full_voter_set(&cluster);
    let mut acknowledged = 0;

    for round in 1..=rounds() {
        for node in &cluster.nodes {
            acknowledged += 1;
            assert_eq!(add(node), Ok(acknowledged), "round {round}: {}", node.name());
        }
        let leader = leader_of(&cluster.nodes[0]);
        let lost = cluster.place_of(&leader);
        let other = (lost + 1) % 5;

        cluster.nodes[lost].kill();
        let begun = Instant::now();
        let (value, _) =
            eventually("a write is acknowledged", FAILOVER_BOUND, || add(&cluster.nodes[other]));

        println!("round {round}: a write {} ms after the kill", begun.elapsed().as_millis());
        // An unacknowledged write may have been applied nevertheless.
        assert!(value > acknowledged, "round {round}: {value} after {acknowledged}");
        acknowledged = value;
        cluster.nodes[lost].start();
        cluster.await_all();
        await_voters(&cluster, 5);
        let read = read(&cluster.nodes[lost]);
        assert_eq!(read, Ok(acknowledged), "round {round}: the one that was lost reads it");
    }
}

/// Without a majority, consensus requests fail at once, and all other requests keep working.
#[test]
fn requests_without_a_majority_fail_at_once() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    add(&cluster.nodes[0]).unwrap();
    cluster.nodes[1].kill();
    cluster.nodes[2].kill();
    let left = &cluster.nodes[0];
    await_reachable_voters(left, 1);

    let begun = Instant::now();
    let refused = left.ask("counter.add", &json!({ "counter": "hits", "by": 1 }));
    let took = begun.elapsed();

    assert_eq!(refused.unwrap_err().code, "no_quorum");
    // Its deadline is five seconds.
    assert!(took < Duration::from_secs(3), "{took:?}");
    let names = json!({ "names": [{ "name": "printer" }] });
    assert_eq!(left.get("name.register", &names)["outcomes"], json!([null]));
    cluster.nodes[1].start();
    let left = &cluster.nodes[0];
    let (value, _) = eventually("a majority is back", PATIENCE, || add(left));
    assert!(value >= 2, "{value}");
}

/// Of two nodes, only one votes. The learner may be lost, and catches up when it returns.
#[test]
fn two_nodes_survive_the_loss_of_the_learner() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    let learns = |node: &Node| {
        let group = group(node);
        if group["role"] == "learner" { Ok(()) } else { Err(group.to_string()) }
    };
    eventually("the second learns", PATIENCE, || learns(&cluster.nodes[1]));
    assert_eq!(add(&cluster.nodes[1]), Ok(1), "a learner hands a wish on");

    cluster.nodes[1].kill();

    assert_eq!(add(&cluster.nodes[0]), Ok(2));
    cluster.nodes[1].start();
    let (value, _) = eventually("it reads what was written", PATIENCE, || read(&cluster.nodes[1]));
    assert_eq!(value, 2);
}

/// The voter of two nodes is lost. The learner has all acknowledged writes, and continues once an
/// admin forces a recovery. The old voter returns as a follower.
#[test]
fn two_nodes_recover_from_the_loss_of_the_voter() {
    let Some(mut cluster) = Cluster::of_admins(2) else { return };
    eventually("the second learns", PATIENCE, || {
        let group = group(&cluster.nodes[1]);
        if group["role"] == "learner" { Ok(()) } else { Err(group.to_string()) }
    });
    for value in 1..=50 {
        assert_eq!(add(&cluster.nodes[0]), Ok(value));
    }
    cluster.nodes[0].kill();
    let left = &cluster.nodes[1];
    await_reachable_voters(left, 0);
    let refused = left.ask("counter.add", &json!({ "counter": "hits", "by": 1 }));
    assert_eq!(refused.unwrap_err().code, "no_quorum");
    let names = json!({ "names": [{ "name": "printer" }] });
    assert_eq!(left.get("name.register", &names)["outcomes"], json!([null]));

    let recovery = left.get("coordination.recovery", &json!({}));
    assert_eq!(recovery["lost"], json!([cluster.nodes[0].id()]), "{recovery}");
    drop(left.get("coordination.recover", &json!({})));

    let (value, _) = eventually("it agrees alone", PATIENCE, || add(left));
    assert_eq!(value, 51, "nothing that was acknowledged is lost");
    cluster.nodes[0].start();
    eventually("the old voter follows", PATIENCE, || match read(&cluster.nodes[0]) {
        Ok(51) => Ok(()),
        other => Err(format!("{other:?}")),
    });
    assert_eq!(add(&cluster.nodes[0]), Ok(52));
    assert_eq!(group(&cluster.nodes[0])["role"], "learner");
}

/// The token of an expired lease is refused.
#[test]
fn lock_passes_on_when_its_holder_is_killed() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    eventually("the second is in the group", PATIENCE, || {
        let group = group(&cluster.nodes[1]);
        if group["leader"].is_string() { Ok(()) } else { Err(group.to_string()) }
    });
    let acquire = ["lock", "acquire", "door", "--lease", "3s"];
    let first = cluster.nodes[1].does(&acquire)["token"].as_u64().unwrap();
    for node in &cluster.nodes {
        let refused = node.cli(&acquire);
        assert_eq!(refused.code, Some(1), "another shell, also of this machine: {refused:#?}");
    }
    let other = cluster.nodes[0].cli(&["lock", "release", "door", &first.to_string()]);
    assert_eq!(other.code, Some(1), "only its holder gives it up: {other:#?}");

    cluster.nodes[1].kill();
    let waiting = ["lock", "acquire", "door", "--lease", "3s", "--wait", "20s"];
    let second = cluster.nodes[0].does(&waiting)["token"].as_u64().unwrap();

    assert!(second > first, "{second} after {first}");
    let place = json!({ "kind": "lock", "name": "door" });
    let stale = cluster.nodes[0].ask("lease.renew", &json!({ "lock": place, "token": first }));
    assert_eq!(stale.unwrap_err().code, "coordination_rejected");
    cluster.nodes[0].does(&["lock", "release", "door", &second.to_string()]);
    assert_eq!(cluster.nodes[0].does(&["coordination"])["locks"], json!([]));
}

pub(crate) fn add(node: &Node) -> Result<u64, String> {
    let added = node.ask("counter.add", &json!({ "counter": "hits", "by": 1 }));
    value(&added.map_err(|error| error.to_string())?)
}

pub(crate) fn read(node: &Node) -> Result<u64, String> {
    let read = node.ask("counter.get", &json!({ "counter": "hits" }));
    value(&read.map_err(|error| error.to_string())?["found"])
}

fn value(answer: &Value) -> Result<u64, String> {
    let text = answer["value"].as_str().unwrap_or_default();
    text.parse().map_err(|_| answer.to_string())
}

/// Waits until the Raft group of a node reaches `count` voters. The group learns this later than
/// the node's status does.
pub(crate) fn await_reachable_voters(node: &Node, count: u64) {
    eventually("the group learns whom it reaches", PATIENCE, || {
        let seen = group(node)["voters_reachable"].clone();
        if seen == count { Ok(()) } else { Err(seen.to_string()) }
    });
}

pub(crate) fn group(node: &Node) -> Value {
    node.get("coordination.get", &json!({}))["group"].clone()
}

pub(crate) fn leader_of(node: &Node) -> String {
    let (leader, _) = eventually("there is a leader", PATIENCE, || {
        let group = group(node);
        group["leader"].as_str().map(str::to_owned).ok_or_else(|| group.to_string())
    });
    leader
}

/// Waits until all nodes of a cluster vote, after a probation of a second instead of half a minute.
pub(crate) fn await_full_voter_set(cluster: &Cluster) {
    eventually("the group agrees", PATIENCE, || {
        let answer = cluster.nodes[0].cli(&["setting", "set", "voters.probation=1s"]);
        if answer.code == Some(0) { Ok(()) } else { Err(format!("{answer:?}")) }
    });
    await_voters(cluster, cluster.nodes.len());
}

/// Waits until so many vote, as every node has it.
pub(crate) fn await_voters(cluster: &Cluster, count: usize) {
    for node in &cluster.nodes {
        eventually("enough of them vote", PROBATION, || {
            let group = group(node);
            let members = group["members"].as_array().cloned().unwrap_or_default();
            let votes = |member: &&Value| member["role"] != "learner";
            let enough = members.iter().filter(votes).count() == count;
            if enough && group["leader"].is_string() { Ok(()) } else { Err(group.to_string()) }
        });
    }
}
