//! A name with the backend `consensus` has one holder at a time, regardless of the failure of the
//! holding node.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{Cluster, eventually, hold, rounds_or};
use serde_json::json;

use crate::consensus::await_full_voter_set;

const PATIENCE: Duration = Duration::from_secs(60);
/// Covers the lease of six seconds, its expiry by a possibly new leader, and a busy machine.
const FREE: Duration = Duration::from_secs(25);
/// Well before the lease of six seconds expires. A start takes one of these seconds.
const EARLY: Duration = Duration::from_secs(4);
/// A holder releases its names a second before its lease ends. Half of that is a margin for a busy
/// machine.
const APART: Duration = Duration::from_millis(500);
const NAME: &str = "desk/printer";
/// Rounds of the full run, with each node as the holder in turn.
const ROUNDS: u32 = 3;

/// The holder's cable is cut. It releases the name before another node is granted it.
#[test]
fn partitioned_holder_releases_the_name_before_it_is_granted_again() {
    let Some(cluster) = consensus_cluster() else { return };

    for round in 0..rounds_or(ROUNDS) as usize {
        let lost = round % 3;
        let other = (round + 1) % 3;
        let first = granted(&cluster, lost);
        let before = Instant::now();

        cluster.nodes[lost].unplug();
        let granted = AtomicBool::new(false);
        let (last, second, at) = thread::scope(|scope| {
            // Records the start of the last request to which the node responded that it holds the
            // name.
            let watch = scope.spawn(|| {
                let mut last = before;
                while !granted.load(Ordering::Relaxed) {
                    let asked = Instant::now();
                    if holds(&cluster, lost, lost).is_some() {
                        last = asked;
                    }
                    hold(Duration::from_millis(10));
                }
                last
            });
            let (second, _) = eventually("another is granted it", FREE, || claim(&cluster, other));
            let at = Instant::now();
            granted.store(true, Ordering::Relaxed);
            (watch.join().unwrap(), second, at)
        });

        println!(
            "round {round}: let go {} ms after the cut, granted {} ms after that",
            (last - before).as_millis(),
            (at - last).as_millis()
        );
        assert!(second > first, "round {round}: {first}, then {second}");
        assert!(last + APART < at, "round {round}: {:?}", at - last);
        assert_eq!(holds(&cluster, lost, lost), None, "round {round}");
        eventually("it holds the others to be down", PATIENCE, || {
            let alive = cluster.nodes[lost].get("status.get", &json!({}))["nodes_alive"].clone();
            if alive == 1 { Ok(()) } else { Err(alive.to_string()) }
        });
        // It learns the reachable voters ten times a second; until then there is no leader.
        let (took, _) = eventually("a claim is refused for want of a majority", FREE, || {
            let begun = Instant::now();
            match register(&cluster, lost, "desk/other") {
                Err(code) if code == "no_quorum" => Ok(begun.elapsed()),
                other => Err(format!("{other:?}")),
            }
        });
        assert!(took < Duration::from_secs(1), "round {round}: {took:?}");

        cluster.nodes[lost].plug();
        cluster.await_all();
        eventually("it hears who holds the name", PATIENCE, || {
            holds(&cluster, lost, other).ok_or_else(|| "not yet".to_owned())
        });
        release(&cluster, other);
    }
}

/// The holder's process is frozen past its lease. Its first response afterwards states that it no
/// longer holds the name.
#[test]
fn frozen_holder_has_lost_the_name_when_it_resumes() {
    let Some(cluster) = consensus_cluster() else { return };

    for round in 0..rounds_or(ROUNDS) as usize {
        let lost = round % 3;
        let other = (round + 1) % 3;
        let first = granted(&cluster, lost);

        cluster.nodes[lost].freeze();
        let (second, _) = eventually("another is granted it", FREE, || claim(&cluster, other));
        cluster.nodes[lost].thaw();
        let held = holds(&cluster, lost, lost);

        assert!(second > first, "round {round}: {first}, then {second}");
        assert_eq!(held, None, "round {round}");
        cluster.await_all();
        eventually("it hears who holds the name", PATIENCE, || {
            holds(&cluster, lost, other).ok_or_else(|| "not yet".to_owned())
        });
        let now = cluster.nodes[lost].get(
            "name.lookup",
            &json!({
                "name": NAME, "linearizable": true,
            }),
        );
        assert_eq!(
            (&now["node"], &now["token"]),
            (&json!(cluster.nodes[other].id()), &json!(second))
        );
        release(&cluster, other);
    }
}

/// A restarted node releases the leases of its earlier process at once.
#[test]
fn names_of_a_killed_node_are_free_after_its_restart() {
    let Some(mut cluster) = consensus_cluster() else { return };
    let first = granted(&cluster, 2);

    cluster.nodes[2].kill();
    cluster.nodes[2].start();
    let (second, took) = eventually("another is granted it", FREE, || claim(&cluster, 0));

    println!("granted {} ms after the start", took.as_millis());
    assert!(took < EARLY, "{took:?}");
    assert!(second > first, "{first}, then {second}");
}

/// Returns three voters with a namespace that uses the consensus backend.
fn consensus_cluster() -> Option<Cluster> {
    let cluster = Cluster::new(3, 0)?;
    await_full_voter_set(&cluster);
    cluster.nodes[0].does(&["name", "namespace", "set", "desk", "consensus"]);
    eventually("every node hears of it", PATIENCE, || {
        let kept = |node: &covey_cluster::Node| {
            let namespaces = node.get("namespace.list", &json!({}));
            let all = namespaces.as_array().cloned().unwrap_or_default();
            all.iter().any(|it| it["id"] == "desk" && it["backend"] == "consensus")
        };
        if cluster.nodes.iter().all(kept) { Ok(()) } else { Err("not yet".to_owned()) }
    });
    Some(cluster)
}

/// Lets a node acquire the name, and returns the token.
fn granted(cluster: &Cluster, node: usize) -> u64 {
    eventually("it is granted the name", PATIENCE, || claim(cluster, node)).0
}

fn claim(cluster: &Cluster, node: usize) -> Result<u64, String> {
    let token = register(cluster, node, NAME)?;
    assert_eq!(token, holds(cluster, node, node), "the token is that of the name");
    token.ok_or_else(|| "granted, and not there".to_owned())
}

/// Returns the token, or the error code.
fn register(cluster: &Cluster, node: usize, name: &str) -> Result<Option<u64>, String> {
    let request = json!({ "names": [{ "name": name }] });
    let reply = cluster.nodes[node].ask_within("name.register", &request, PATIENCE);
    let reply = reply.map_err(|refused| refused.code)?;
    let refused = &reply["outcomes"][0];
    if refused.is_null() {
        return Ok(reply["tokens"][0].as_u64());
    }
    Err(refused["code"].as_str().unwrap_or("no code").to_owned())
}

fn release(cluster: &Cluster, node: usize) {
    cluster.nodes[node].get("name.deregister", &json!({ "names": [NAME] }));
}

/// Returns the token under which `holder` holds the name, as `node` reports it.
fn holds(cluster: &Cluster, node: usize, holder: usize) -> Option<u64> {
    let found = cluster.nodes[node].get("name.lookup", &json!({ "name": NAME }));
    let is_it = found["node"] == cluster.nodes[holder].id();
    found["token"].as_u64().filter(|_| is_it)
}
