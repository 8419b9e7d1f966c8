//! Consensus under the loss of the leader, of a majority, and of a node in a cluster of two.

use std::time::{Duration, Instant};

use covey_cluster::{Cluster, Node, eventually, rounds};
use serde_json::{Value, json};

/// Time limit for a learner to become a voter: twice the probation of 30 seconds.
const PROMOTION_TIMEOUT: Duration = Duration::from_secs(60);
const TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit of a failover: the expected three seconds, doubled for unoptimised code on a busy
/// machine.
const FAILOVER_BOUND: Duration = Duration::from_secs(6);

/// The leader of five is killed. Writes continue, and no acknowledged write is lost.
#[test]
fn writes_continue_after_the_leader_is_killed() {
    let Some(mut cluster) = Cluster::new(5, 0) else { return };
    await_full_voter_set(&cluster);
    let mut last_acknowledged = 0;

    for round in 1..=rounds() {
        for node in &cluster.nodes {
            last_acknowledged += 1;
            assert_eq!(
                increment_counter(node),
                Ok(last_acknowledged),
                "round {round}: {}",
                node.name()
            );
        }
        let leader = leader_of(&cluster.nodes[0]);
        let leader_index = cluster.index_of(&leader);
        let survivor_index = (leader_index + 1) % 5;

        cluster.nodes[leader_index].kill();
        let killed_at = Instant::now();
        let (value, _) = eventually("a write is acknowledged", FAILOVER_BOUND, || {
            increment_counter(&cluster.nodes[survivor_index])
        });

        println!("round {round}: a write {} ms after the kill", killed_at.elapsed().as_millis());
        // An unacknowledged write may have been applied nevertheless.
        assert!(value > last_acknowledged, "round {round}: {value} after {last_acknowledged}");
        last_acknowledged = value;
        cluster.nodes[leader_index].start();
        cluster.await_all();
        await_voters(&cluster, 5);
        let result = read_counter(&cluster.nodes[leader_index]);
        assert_eq!(
            result,
            Ok(last_acknowledged),
            "round {round}: the restarted node reads the acknowledged value"
        );
    }
}

/// Without a majority, consensus requests fail at once, and all other requests keep working.
#[test]
fn requests_without_a_majority_fail_at_once() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    increment_counter(&cluster.nodes[0]).unwrap();
    cluster.nodes[1].kill();
    cluster.nodes[2].kill();
    let survivor = &cluster.nodes[0];
    await_reachable_voters(survivor, 1);

    let started_at = Instant::now();
    let result = survivor.ask("counter.add", &json!({ "counter": "hits", "by": 1 }));
    let elapsed = started_at.elapsed();

    assert_eq!(result.unwrap_err().code, "no_quorum");
    // The request must fail well before its deadline of five seconds.
    assert!(elapsed < Duration::from_secs(3), "{elapsed:?}");
    let names = json!({ "names": [{ "name": "printer" }] });
    assert_eq!(survivor.get("name.register", &names)["outcomes"], json!([null]));
    cluster.nodes[1].start();
    let survivor = &cluster.nodes[0];
    let (value, _) = eventually("a majority is back", TIMEOUT, || increment_counter(survivor));
    assert!(value >= 2, "{value}");
}

/// Of two nodes, only one votes. The learner may be lost, and catches up when it returns.
#[test]
fn two_nodes_survive_the_loss_of_the_learner() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    let check_is_learner = |node: &Node| {
        let group = group(node);
        if group["role"] == "learner" { Ok(()) } else { Err(group.to_string()) }
    };
    eventually("the second node is a learner", TIMEOUT, || check_is_learner(&cluster.nodes[1]));
    assert_eq!(increment_counter(&cluster.nodes[1]), Ok(1), "a learner forwards a proposal");

    cluster.nodes[1].kill();

    assert_eq!(increment_counter(&cluster.nodes[0]), Ok(2));
    cluster.nodes[1].start();
    let (value, _) =
        eventually("the node reads the written value", TIMEOUT, || read_counter(&cluster.nodes[1]));
    assert_eq!(value, 2);
}

/// The voter of two nodes is lost. The learner has all acknowledged writes, and continues once an
/// admin forces a recovery. The old voter returns as a follower.
#[test]
fn two_nodes_recover_from_the_loss_of_the_voter() {
    let Some(mut cluster) = Cluster::of_admins(2) else { return };
    eventually("the second node is a learner", TIMEOUT, || {
        let group = group(&cluster.nodes[1]);
        if group["role"] == "learner" { Ok(()) } else { Err(group.to_string()) }
    });
    for value in 1..=50 {
        assert_eq!(increment_counter(&cluster.nodes[0]), Ok(value));
    }
    cluster.nodes[0].kill();
    let survivor = &cluster.nodes[1];
    await_reachable_voters(survivor, 0);
    let result = survivor.ask("counter.add", &json!({ "counter": "hits", "by": 1 }));
    assert_eq!(result.unwrap_err().code, "no_quorum");
    let names = json!({ "names": [{ "name": "printer" }] });
    assert_eq!(survivor.get("name.register", &names)["outcomes"], json!([null]));

    let recovery = survivor.get("coordination.recovery", &json!({}));
    assert_eq!(recovery["lost"], json!([cluster.nodes[0].id()]), "{recovery}");
    drop(survivor.get("coordination.recover", &json!({})));

    let (value, _) = eventually("the node commits alone", TIMEOUT, || increment_counter(survivor));
    assert_eq!(value, 51, "nothing that was acknowledged is lost");
    cluster.nodes[0].start();
    eventually("the old voter follows", TIMEOUT, || match read_counter(&cluster.nodes[0]) {
        Ok(51) => Ok(()),
        other => Err(format!("{other:?}")),
    });
    assert_eq!(increment_counter(&cluster.nodes[0]), Ok(52));
    assert_eq!(group(&cluster.nodes[0])["role"], "learner");
}

/// The lock passes on when the lease of its killed holder expires. The expired token is refused.
#[test]
fn lock_passes_on_when_its_holder_is_killed() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    eventually("the second node is in the Raft group", TIMEOUT, || {
        let group = group(&cluster.nodes[1]);
        if group["leader"].is_string() { Ok(()) } else { Err(group.to_string()) }
    });
    let acquire = ["lock", "acquire", "door", "--lease", "3s"];
    let first_token = cluster.nodes[1].cli_ok(&acquire)["token"].as_u64().unwrap();
    for node in &cluster.nodes {
        let second_acquire = node.cli(&acquire);
        assert_eq!(
            second_acquire.code,
            Some(1),
            "another shell, also of this machine: {second_acquire:#?}"
        );
    }
    let foreign_release =
        cluster.nodes[0].cli(&["lock", "release", "door", &first_token.to_string()]);
    assert_eq!(
        foreign_release.code,
        Some(1),
        "only the holder can release the lock: {foreign_release:#?}"
    );

    cluster.nodes[1].kill();
    let waiting_acquire = ["lock", "acquire", "door", "--lease", "3s", "--wait", "20s"];
    let second_token = cluster.nodes[0].cli_ok(&waiting_acquire)["token"].as_u64().unwrap();

    assert!(second_token > first_token, "{second_token} after {first_token}");
    let lock_key = json!({ "kind": "lock", "name": "door" });
    let stale_renewal =
        cluster.nodes[0].ask("lease.renew", &json!({ "lock": lock_key, "token": first_token }));
    assert_eq!(stale_renewal.unwrap_err().code, "coordination_rejected");
    cluster.nodes[0].cli_ok(&["lock", "release", "door", &second_token.to_string()]);
    assert_eq!(cluster.nodes[0].cli_ok(&["coordination"])["locks"], json!([]));
}

/// Adds 1 to the counter `hits`, and returns the new value.
pub(crate) fn increment_counter(node: &Node) -> Result<u64, String> {
    let result = node.ask("counter.add", &json!({ "counter": "hits", "by": 1 }));
    parse_counter_value(&result.map_err(|error| error.to_string())?)
}

/// Returns the value of the counter `hits`.
pub(crate) fn read_counter(node: &Node) -> Result<u64, String> {
    let result = node.ask("counter.get", &json!({ "counter": "hits" }));
    parse_counter_value(&result.map_err(|error| error.to_string())?["found"])
}

fn parse_counter_value(response: &Value) -> Result<u64, String> {
    let text = response["value"].as_str().unwrap_or_default();
    text.parse().map_err(|_| response.to_string())
}

/// Waits until the Raft group of a node reports `count` reachable voters. The group learns this
/// later than the node's status does.
pub(crate) fn await_reachable_voters(node: &Node, count: u64) {
    eventually("the Raft group reports the reachable voters", TIMEOUT, || {
        let reachable_count = group(node)["voters_reachable"].clone();
        if reachable_count == count { Ok(()) } else { Err(reachable_count.to_string()) }
    });
}

/// Returns the node's view of its Raft group.
pub(crate) fn group(node: &Node) -> Value {
    node.get("coordination.get", &json!({}))["group"].clone()
}

pub(crate) fn leader_of(node: &Node) -> String {
    let (leader, _) = eventually("there is a leader", TIMEOUT, || {
        let group = group(node);
        group["leader"].as_str().map(str::to_owned).ok_or_else(|| group.to_string())
    });
    leader
}

/// Shortens the probation from 30 seconds to one, and waits until all nodes of the cluster vote.
pub(crate) fn await_full_voter_set(cluster: &Cluster) {
    eventually("the Raft group commits", TIMEOUT, || {
        let output = cluster.nodes[0].cli(&["setting", "set", "voters.probation=1s"]);
        if output.code == Some(0) { Ok(()) } else { Err(format!("{output:?}")) }
    });
    await_voters(cluster, cluster.nodes.len());
}

/// Waits until every node reports `count` voters and a leader.
pub(crate) fn await_voters(cluster: &Cluster, count: usize) {
    for node in &cluster.nodes {
        eventually("there are enough voters", PROMOTION_TIMEOUT, || {
            let group = group(node);
            let members = group["members"].as_array().cloned().unwrap_or_default();
            let is_voter = |member: &&Value| member["role"] != "learner";
            let has_enough = members.iter().filter(is_voter).count() == count;
            if has_enough && group["leader"].is_string() { Ok(()) } else { Err(group.to_string()) }
        });
    }
}
