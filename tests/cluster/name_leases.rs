//! A name with the backend `consensus` has one holder at a time, regardless of the failure of the
//! holding node.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{Cluster, StopOnDrop, eventually, hold, rounds_or};
use serde_json::json;

use crate::consensus::await_full_voter_set;

const TIMEOUT: Duration = Duration::from_secs(60);
/// Time limit until the name is free. Covers the lease of six seconds, its expiry by a possibly new
/// leader, and a busy machine.
const EXPIRY_TIMEOUT: Duration = Duration::from_secs(25);
/// Time limit for a release after a restart: well before the lease of six seconds expires. The
/// start itself takes one second.
const EARLY_RELEASE_BOUND: Duration = Duration::from_secs(4);
/// Minimum time between the release of a name and its next grant. A holder releases its names a
/// second before its lease ends; half of that is a margin for a busy machine.
const MIN_HOLDER_GAP: Duration = Duration::from_millis(500);
const NAME: &str = "desk/printer";
/// Rounds of the full run, with each node as the holder in turn.
const ROUNDS: u32 = 3;

/// The holder's cable is cut. It releases the name before another node is granted it.
#[test]
fn partitioned_holder_releases_the_name_before_it_is_granted_again() {
    let Some(cluster) = consensus_cluster() else { return };

    for round in 0..rounds_or(ROUNDS) as usize {
        let old_holder = round % 3;
        let new_holder = (round + 1) % 3;
        let first_token = await_grant(&cluster, old_holder);
        let cut_at = Instant::now();

        cluster.nodes[old_holder].unplug();
        let is_granted = AtomicBool::new(false);
        let (last_held_at, second_token, granted_at) = thread::scope(|scope| {
            // Returns the start time of the last look-up in which the old holder still reported
            // that it holds the name.
            let watch = scope.spawn(|| {
                let mut last_held_at = cut_at;
                while !is_granted.load(Ordering::Relaxed) {
                    let asked_at = Instant::now();
                    if reported_token(&cluster, old_holder, old_holder).is_some() {
                        last_held_at = asked_at;
                    }
                    hold(Duration::from_millis(10));
                }
                last_held_at
            });
            let stop_guard = StopOnDrop(&is_granted);
            let (second_token, _) =
                eventually("another node is granted the name", EXPIRY_TIMEOUT, || {
                    claim(&cluster, new_holder)
                });
            let granted_at = Instant::now();
            drop(stop_guard);
            (watch.join().unwrap(), second_token, granted_at)
        });

        println!(
            "round {round}: released {} ms after the cut, granted {} ms after that",
            (last_held_at - cut_at).as_millis(),
            (granted_at - last_held_at).as_millis()
        );
        assert!(second_token > first_token, "round {round}: {first_token}, then {second_token}");
        assert!(
            last_held_at + MIN_HOLDER_GAP < granted_at,
            "round {round}: {:?}",
            granted_at - last_held_at
        );
        assert_eq!(reported_token(&cluster, old_holder, old_holder), None, "round {round}");
        eventually("the node considers the others down", TIMEOUT, || {
            let alive =
                cluster.nodes[old_holder].get("status.get", &json!({}))["nodes_alive"].clone();
            if alive == 1 { Ok(()) } else { Err(alive.to_string()) }
        });
        // The node refreshes its reachable voters ten times a second. Until then, the error is
        // `no_leader`.
        let (elapsed, _) =
            eventually("a claim is refused without a majority", EXPIRY_TIMEOUT, || {
                let started_at = Instant::now();
                match register(&cluster, old_holder, "desk/other") {
                    Err(code) if code == "no_quorum" => Ok(started_at.elapsed()),
                    other => Err(format!("{other:?}")),
                }
            });
        assert!(elapsed < Duration::from_secs(1), "round {round}: {elapsed:?}");

        cluster.nodes[old_holder].plug();
        cluster.await_all();
        eventually("the node learns who holds the name", TIMEOUT, || {
            reported_token(&cluster, old_holder, new_holder).ok_or_else(|| "not yet".to_owned())
        });
        release(&cluster, new_holder);
    }
}

/// The holder's process is frozen past its lease. Its first response afterwards states that it no
/// longer holds the name.
#[test]
fn frozen_holder_has_lost_the_name_when_it_resumes() {
    let Some(cluster) = consensus_cluster() else { return };

    for round in 0..rounds_or(ROUNDS) as usize {
        let old_holder = round % 3;
        let new_holder = (round + 1) % 3;
        let first_token = await_grant(&cluster, old_holder);

        cluster.nodes[old_holder].freeze();
        let (second_token, _) =
            eventually("another node is granted the name", EXPIRY_TIMEOUT, || {
                claim(&cluster, new_holder)
            });
        cluster.nodes[old_holder].thaw();
        let stale_token = reported_token(&cluster, old_holder, old_holder);

        assert!(second_token > first_token, "round {round}: {first_token}, then {second_token}");
        assert_eq!(stale_token, None, "round {round}");
        cluster.await_all();
        eventually("the node learns who holds the name", TIMEOUT, || {
            reported_token(&cluster, old_holder, new_holder).ok_or_else(|| "not yet".to_owned())
        });
        let lookup = cluster.nodes[old_holder].get(
            "name.lookup",
            &json!({
                "name": NAME, "linearizable": true,
            }),
        );
        assert_eq!(
            (&lookup["node"], &lookup["token"]),
            (&json!(cluster.nodes[new_holder].id()), &json!(second_token))
        );
        release(&cluster, new_holder);
    }
}

/// A restarted node releases the leases of its earlier process at once.
#[test]
fn names_of_a_killed_node_are_free_after_its_restart() {
    let Some(mut cluster) = consensus_cluster() else { return };
    let first_token = await_grant(&cluster, 2);

    cluster.nodes[2].kill();
    cluster.nodes[2].start();
    let (second_token, elapsed) =
        eventually("another node is granted the name", EXPIRY_TIMEOUT, || claim(&cluster, 0));

    println!("granted {} ms after the start", elapsed.as_millis());
    assert!(elapsed < EARLY_RELEASE_BOUND, "{elapsed:?}");
    assert!(second_token > first_token, "{first_token}, then {second_token}");
}

/// Returns three voters with a namespace that uses the consensus backend.
fn consensus_cluster() -> Option<Cluster> {
    let cluster = Cluster::new(3, 0)?;
    await_full_voter_set(&cluster);
    cluster.nodes[0].cli_ok(&["name", "namespace", "set", "desk", "consensus"]);
    eventually("every node learns of the name", TIMEOUT, || {
        let has_namespace = |node: &covey_cluster::Node| {
            let namespaces = node.get("namespace.list", &json!({}));
            let rows = namespaces.as_array().cloned().unwrap_or_default();
            rows.iter().any(|row| row["id"] == "desk" && row["backend"] == "consensus")
        };
        if cluster.nodes.iter().all(has_namespace) { Ok(()) } else { Err("not yet".to_owned()) }
    });
    Some(cluster)
}

/// Lets a node acquire the name, and returns the token.
fn await_grant(cluster: &Cluster, node: usize) -> u64 {
    eventually("the node is granted the name", TIMEOUT, || claim(cluster, node)).0
}

fn claim(cluster: &Cluster, node: usize) -> Result<u64, String> {
    let token = register(cluster, node, NAME)?;
    assert_eq!(token, reported_token(cluster, node, node), "the token is that of the name");
    token.ok_or_else(|| "the name was granted without a token".to_owned())
}

/// Returns the token, or the error code.
fn register(cluster: &Cluster, node: usize, name: &str) -> Result<Option<u64>, String> {
    let request = json!({ "names": [{ "name": name }] });
    let reply = cluster.nodes[node].ask_within("name.register", &request, TIMEOUT);
    let reply = reply.map_err(|error| error.code)?;
    let outcome = &reply["outcomes"][0];
    if outcome.is_null() {
        return Ok(reply["tokens"][0].as_u64());
    }
    Err(outcome["code"].as_str().unwrap_or("no code").to_owned())
}

fn release(cluster: &Cluster, node: usize) {
    cluster.nodes[node].get("name.deregister", &json!({ "names": [NAME] }));
}

/// Returns the token under which `holder` holds the name, as `node` reports it.
fn reported_token(cluster: &Cluster, node: usize, holder: usize) -> Option<u64> {
    let lookup = cluster.nodes[node].get("name.lookup", &json!({ "name": NAME }));
    let is_holder = lookup["node"] == cluster.nodes[holder].id();
    lookup["token"].as_u64().filter(|_| is_holder)
}
