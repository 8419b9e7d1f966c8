//! A name with the backend `consensus` has one holder at a time, regardless of the failure of the
//! holding node.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{
    Cluster, StopOnDrop, TIMEOUT,
    api::{Deregister, ErrorCode, ListNamespaces, Lookup, NameBackend},
    await_ok, await_state, eventually, hold, named, register_name, rounds_or, until,
};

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
            let second_token =
                await_ok("another node is granted the name", || claim(&cluster, new_holder));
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
        cluster.nodes[old_holder].await_alive(1);
        // The node refreshes its reachable voters ten times a second. Until then, the error is
        // `no_leader`.
        await_state(
            "a claim is refused without a majority",
            || register(&cluster, old_holder, "desk/other").err().flatten(),
            |code| matches!(code, Some(ErrorCode::NoQuorum { .. })),
        );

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
        let second_token =
            await_ok("another node is granted the name", || claim(&cluster, new_holder));
        cluster.nodes[old_holder].thaw();
        let stale_token = reported_token(&cluster, old_holder, old_holder);

        assert!(second_token > first_token, "round {round}: {first_token}, then {second_token}");
        assert_eq!(stale_token, None, "round {round}");
        cluster.await_all();
        eventually("the node learns who holds the name", TIMEOUT, || {
            reported_token(&cluster, old_holder, new_holder).ok_or_else(|| "not yet".to_owned())
        });
        let lookup = Lookup { name: named(NAME), linearizable: true };
        let holder = cluster.nodes[old_holder].await_reply(&lookup).unwrap();
        assert_eq!(
            (holder.node, holder.token),
            (cluster.nodes[new_holder].id(), Some(second_token))
        );
        release(&cluster, new_holder);
    }
}

/// A restarted node does not keep the leases of its earlier process.
#[test]
fn names_of_a_killed_node_are_free_after_its_restart() {
    let Some(mut cluster) = consensus_cluster() else { return };
    let first_token = await_grant(&cluster, 2);

    cluster.nodes[2].kill();
    cluster.nodes[2].start();
    let second_token = await_grant(&cluster, 0);

    assert!(second_token > first_token, "{first_token}, then {second_token}");
}

/// Returns three voters with a namespace that uses the consensus backend.
fn consensus_cluster() -> Option<Cluster> {
    let cluster = Cluster::new(3, 0)?;
    cluster.await_full_voter_set();
    cluster.nodes[0].cli_ok(&["name", "namespace", "set", "desk", "consensus"]);
    for node in &cluster.nodes {
        until("the node knows the namespace", || {
            let namespaces = node.request(&ListNamespaces {});
            namespaces
                .iter()
                .any(|row| row.id == "desk" && row.backend == NameBackend::Consensus)
        });
    }
    Some(cluster)
}

/// Lets a node acquire the name, and returns the token.
fn await_grant(cluster: &Cluster, node: usize) -> u64 {
    await_ok("the node is granted the name", || claim(cluster, node))
}

fn claim(cluster: &Cluster, node: usize) -> Result<u64, String> {
    let token = register(cluster, node, NAME).map_err(|code| format!("{code:?}"))?;
    assert_eq!(token, reported_token(cluster, node, node), "the token is that of the name");
    Ok(token.expect("a name is granted with its token"))
}

/// Returns the token, or the error code.
fn register(cluster: &Cluster, node: usize, name: &str) -> Result<Option<u64>, Option<ErrorCode>> {
    let mut reply = cluster.nodes[node]
        .try_request(&register_name(name))
        .map_err(|error| error.code)?;
    match reply.outcomes.remove(0) {
        None => Ok(reply.tokens.pop().flatten()),
        Some(error) => Err(Some(error.cause)),
    }
}

fn release(cluster: &Cluster, node: usize) {
    cluster.nodes[node].request(&Deregister { names: vec![named(NAME)] });
}

/// Returns the token under which `holder` holds the name, as `node` reports it.
fn reported_token(cluster: &Cluster, node: usize, holder: usize) -> Option<u64> {
    let found = cluster.nodes[node].request(&Lookup { name: named(NAME), linearizable: false })?;
    found.token.filter(|_| found.node == cluster.nodes[holder].id())
}
