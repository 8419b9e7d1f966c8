//! Consensus under the loss of the leader, of a majority, and of a node in a cluster of two.

use covey_cluster::{
    Cluster, Node, add_to_counter,
    api::{
        CoordinationView, ErrorCode, GetRecovery, LeaseHeld, LockKey, RaftRole, RecoverGroup,
        RenewLease,
    },
    await_eq, await_ok, get_counter, named, register_name, rounds,
};

/// The leader of five is killed. Writes continue, and no acknowledged write is lost.
#[test]
fn writes_continue_after_the_leader_is_killed() {
    let Some(mut cluster) = Cluster::new(5, 0) else { return };
    cluster.await_full_voter_set();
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
        let leader_index = cluster.leader_index();
        let survivor_index = (leader_index + 1) % 5;

        cluster.nodes[leader_index].kill();
        let value = await_ok("a write is acknowledged", || {
            increment_counter(&cluster.nodes[survivor_index])
        });

        // An unacknowledged write may have been applied nevertheless.
        assert!(value > last_acknowledged, "round {round}: {value} after {last_acknowledged}");
        last_acknowledged = value;
        cluster.nodes[leader_index].start();
        cluster.await_all();
        cluster.await_voters(5);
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
fn requests_without_a_majority_are_refused() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    increment_counter(&cluster.nodes[0]).unwrap();
    cluster.nodes[1].kill();
    cluster.nodes[2].kill();
    let survivor = &cluster.nodes[0];
    survivor.await_reachable_voters(1);

    // A request that had waited for its deadline would end with a different error.
    assert!(
        survivor
            .try_request(&add_to_counter("hits", 1))
            .unwrap_err()
            .is_no_quorum()
    );
    assert_eq!(survivor.request(&register_name("printer")).outcomes, [None]);

    cluster.nodes[1].start();
    let survivor = &cluster.nodes[0];
    let value = await_ok("a majority is back", || increment_counter(survivor));
    assert!(value >= 2, "{value}");
}

/// Of two nodes, only one votes. The learner may be lost, and catches up when it returns.
#[test]
fn two_nodes_survive_the_loss_of_the_learner() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    cluster.nodes[1].await_raft_group("it is a learner", |group| group.role == RaftRole::Learner);
    assert_eq!(increment_counter(&cluster.nodes[1]), Ok(1), "a learner forwards a proposal");

    cluster.nodes[1].kill();

    assert_eq!(increment_counter(&cluster.nodes[0]), Ok(2));
    cluster.nodes[1].start();
    let value = await_ok("the node reads the written value", || read_counter(&cluster.nodes[1]));
    assert_eq!(value, 2);
}

/// The voter of two nodes is lost. The learner has all acknowledged writes, and continues once an
/// admin forces a recovery. The old voter returns as a follower.
#[test]
fn two_nodes_recover_from_the_loss_of_the_voter() {
    let Some(mut cluster) = Cluster::new(2, 0) else {
        return;
    };
    cluster.nodes[1].await_raft_group("it is a learner", |group| group.role == RaftRole::Learner);
    for value in 1..=50 {
        assert_eq!(increment_counter(&cluster.nodes[0]), Ok(value));
    }
    cluster.nodes[0].kill();
    let survivor = &cluster.nodes[1];
    survivor.await_reachable_voters(0);
    assert!(
        survivor
            .try_request(&add_to_counter("hits", 1))
            .unwrap_err()
            .is_no_quorum()
    );
    assert_eq!(survivor.request(&register_name("printer")).outcomes, [None]);

    assert_eq!(survivor.request(&GetRecovery {}).lost, [cluster.nodes[0].id()]);
    survivor.request(&RecoverGroup {});

    let value = await_ok("the node commits alone", || increment_counter(survivor));
    assert_eq!(value, 51, "nothing that was acknowledged is lost");
    cluster.nodes[0].start();
    await_eq("the old voter follows", || read_counter(&cluster.nodes[0]), Ok(51));
    assert_eq!(increment_counter(&cluster.nodes[0]), Ok(52));
    assert_eq!(cluster.nodes[0].raft_group().role, RaftRole::Learner);
}

/// The lock passes on when the lease of its killed holder expires. The expired token is refused.
#[test]
fn lock_passes_on_when_its_holder_is_killed() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    cluster.nodes[1].await_leader();
    let acquire = ["coordination", "lock", "acquire", "door", "--lease", "15s"];
    let first_token = cluster.nodes[1].cli_as::<LeaseHeld>(&acquire).token;
    for node in &cluster.nodes {
        let second_acquire = node.cli(&acquire);
        assert_eq!(
            second_acquire.code,
            Some(1),
            "another shell, also of this machine: {second_acquire:#?}"
        );
    }
    let foreign_release = cluster.nodes[0].cli(&[
        "coordination",
        "lock",
        "release",
        "door",
        &first_token.to_string(),
    ]);
    assert_eq!(
        foreign_release.code,
        Some(1),
        "only the holder can release the lock: {foreign_release:#?}"
    );

    cluster.nodes[1].kill();
    let waiting_acquire =
        ["coordination", "lock", "acquire", "door", "--lease", "2m", "--wait", "2m"];
    let second_token = cluster.nodes[0].cli_as::<LeaseHeld>(&waiting_acquire).token;

    assert!(second_token > first_token, "{second_token} after {first_token}");
    let stale_renewal = RenewLease { lock: LockKey::lock(named("door")), token: first_token };
    let error = cluster.nodes[0].try_request(&stale_renewal).unwrap_err();
    assert!(matches!(error.code, Some(ErrorCode::CoordinationRejected { .. })), "{error}");
    cluster.nodes[0].cli_ok(&[
        "coordination",
        "lock",
        "release",
        "door",
        &second_token.to_string(),
    ]);
    let locks = || cluster.nodes[0].cli_as::<CoordinationView>(&["coordination"]).locks;
    await_eq("the lock is free", locks, []);
}

/// Adds 1 to the counter `hits`, and returns the new value.
pub(crate) fn increment_counter(node: &Node) -> Result<u64, String> {
    let value = node.try_request(&add_to_counter("hits", 1))?.value;
    value.parse().map_err(|_| value)
}

/// Returns the value of the counter `hits`.
pub(crate) fn read_counter(node: &Node) -> Result<u64, String> {
    let value = node.try_request(&get_counter("hits"))?.found.value;
    value.parse().map_err(|_| value)
}
