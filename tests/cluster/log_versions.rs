//! Computers whose versions could apply the Raft log differently.
//!
//! A debug build states the log versions in `COVEY_TEST_LOG_VERSION`, as `WRITES/APPLIES`.

use std::{thread, time::Duration};

use covey_cluster::{
    Cluster, Node,
    api::{
        CheckKind, GetRecovery, InviteCreated, NodeState, ProblemKind, RequestJoin, Subject,
        Verdict,
    },
    await_state, hold, test_program,
};

/// Longer than the silence after which a member is down, and its agents start elsewhere.
const FAILOVER_TIME: Duration = Duration::from_secs(11);

#[test]
fn version_that_is_too_old_shares_no_log_and_loses_no_agent() {
    let Some(mut cluster) = Cluster::new(3, 1) else { return };
    let mut stranger = Node::new(&cluster.lan, 4, "stranger", "");
    stranger.start();
    cluster.run(test_program("old", &[]).on(&cluster.nodes[2]));
    let [old_process] = cluster.await_processes("old");

    // The version of `a` matches both others, but it would pass the entries of `b` on to `c`.
    update(&mut cluster.nodes[0], "1/2");
    update(&mut cluster.nodes[1], "2/3");

    let [a, b, c] = &cluster.nodes[..] else {
        panic!("three nodes")
    };
    for node in [a, b, c] {
        assert_names_as_too_old(node, c);
        node.await_alive(3);
    }
    cluster.run(test_program("new", &[]).on(b));
    a.await_running_on("new", b);
    let [new_process] = cluster.await_processes("new");
    thread::scope(|scope| {
        scope.spawn(|| hold(FAILOVER_TIME));
        b.configure(&["locks.lease=77s"]);
        a.await_setting("locks.lease", &b.setting("locks.lease"));
        assert_is_not_paired(&stranger, a);
    });
    assert_ne!(c.setting("locks.lease"), a.setting("locks.lease"));
    assert_eq!(cluster.await_processes::<1>("old")[0].pid, old_process.pid);
    assert_eq!(cluster.await_processes::<1>("new")[0].pid, new_process.pid);
    assert_eq!(a.member(c.id()).state, NodeState::Alive);
    assert_eq!(c.member(a.id()).state, NodeState::Alive);
    let refusal = c.try_request(&GetRecovery {}).unwrap_err();
    assert!(refusal.text.contains("incompatible version"), "{}", refusal.text);
    let lease = a.setting("locks.lease");

    // The entries of `b` stay in the log of `a`, also after a restart without `b`.
    cluster.nodes[1].kill();
    update(&mut cluster.nodes[0], "1/2");
    assert_names_as_too_old(&cluster.nodes[0], &cluster.nodes[2]);

    update(&mut cluster.nodes[2], "1/2");
    cluster.nodes[2].await_setting("locks.lease", &lease);
    cluster.nodes[0].await_no_problem(ProblemKind::VersionRefused);
}

fn update(node: &mut Node, log_version: &str) {
    node.kill();
    node.set_env("COVEY_TEST_LOG_VERSION", log_version);
    node.start();
}

fn assert_names_as_too_old(node: &Node, old: &Node) {
    let problem = node.await_problem(ProblemKind::VersionRefused);
    assert_eq!(problem.subject, Subject::Node(old.id()), "{problem:?}");
}

/// Asks to join by an invite and by a code, and checks that both sides show the reason.
fn assert_is_not_paired(joiner: &Node, host: &Node) {
    let invite: InviteCreated = host.cli_as(&["node", "invite"]);
    let output = joiner.cli(&["join", &invite.link]);
    assert!(output.code == Some(1) && output.stdout.contains("too far apart"), "{output:?}");

    host.await_nearby(joiner);
    let refusal = host.try_request(&RequestJoin { node: joiner.id() }).unwrap_err();
    assert!(refusal.text.contains("too far apart"), "{}", refusal.text);

    await_state(
        "the doctor names the version",
        || joiner.doctor().checks,
        |checks| {
            checks
                .iter()
                .any(|check| check.kind == CheckKind::Version && check.verdict == Verdict::Fail)
        },
    );
}
