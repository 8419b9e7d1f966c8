//! Sessions with agents of two runtimes on three nodes, and loss of the steward.

use covey_cluster::{
    Cluster, Node, TIMEOUT,
    api::{
        AnswerInSession, Builtin, CancelSession, ErrorCode, GetSession, NoteKind, NoteView,
        SessionEnd, SessionError, SessionView, StartSession,
    },
    await_state, builtin, delegate, eventually, named, session_of,
};
use serde_json::json;

/// Participants of the sessions. The built-in agents `d1` and `d2` decide by the load of their
/// machines, and the programs `p1` to `p3` by their arguments.
const NAMES: [&str; 5] = ["d1", "d2", "p1", "p2", "p3"];

/// The steward of each session is killed after it submitted the first responses, while two agents
/// are still working. The next steward continues from there.
#[test]
fn session_of_each_protocol_ends_once_although_its_steward_is_killed() {
    let Some(mut cluster) = cluster_with_agents("2") else {
        return;
    };
    for (protocol, options) in [
        ("vote", &[("early", "no")][..]),
        ("weighted", &[("early", "no")]),
        ("contract_net", &[]),
        ("allocation", &[("resources", "cpu=7, memory=9")]),
    ] {
        let start = StartSession {
            answer_timeout_ms: Some(20_000),
            key: Some(protocol.to_owned()),
            ..session_of(protocol, &NAMES, options)
        };
        let session = cluster.nodes[0].await_reply(&start).session;
        let early_responses = await_responses(&cluster.nodes[0], session);
        let steward = cluster.index_of(early_responses[0].submitted_by.unwrap());

        cluster.nodes[steward].kill();

        let survivors: Vec<_> = cluster.running().collect();
        let [view, other_view] = [0, 1].map(|index| survivors[index].await_session_end(session));
        assert!(matches!(view.end, Some(SessionEnd::Finished { .. })), "{view:?}");
        assert_eq!(view.end, other_view.end, "{protocol}");
        assert_eq!(view.journal, other_view.journal, "{protocol}");

        let responses = accepted_responses(view);
        assert_eq!(
            responses[..early_responses.len()],
            early_responses[..],
            "{protocol}: no response is lost"
        );
        let mut responders: Vec<_> =
            responses.iter().map(|note| (note.round, &note.agent)).collect();
        responders.sort();
        responders.dedup();
        assert_eq!(
            responders.len(),
            responses.len(),
            "{protocol}: none counts twice: {responses:?}"
        );
        // A repeated request with the same key starts no second session.
        assert_eq!(survivors[0].await_reply(&start).session, session, "{protocol}");

        cluster.nodes[steward].start();
        cluster.await_all();
        cluster.await_voters(3);
        await_agents(&cluster, &NAMES);
    }
}

/// Each invalid request has a specific error, on every node.
#[test]
fn votes_that_do_not_count_are_refused_each_for_its_reason() {
    // The slow agents stay silent throughout the test.
    let Some(cluster) = cluster_with_agents("600") else {
        return;
    };
    let [d1, d2, p2, p3] = ["d1", "d2", "p2", "p3"].map(|agent| cluster.host_index(agent));
    let start = StartSession {
        answer_timeout_ms: Some(50_000),
        ..session_of("vote", &["d1", "p2", "p3"], &[("early", "no")])
    };
    let session = cluster.nodes[1].request(&start).session;
    await_responses(&cluster.nodes[2], session);
    let respond = |index: usize, session: u64, agent: &str| {
        let answer = json!({ "option": "approve" });
        let request = AnswerInSession { session, round: None, agent: Some(named(agent)), answer };
        cluster.nodes[index].try_request(&request)
    };
    let refusal = |index, session, agent| match respond(index, session, agent).unwrap_err().code {
        Some(ErrorCode::SessionRejected { reason }) => *reason,
        code => panic!("{code:?}"),
    };

    assert_eq!(refusal(d1, session, "d1"), SessionError::AlreadyAnswered { agent: named("d1") });
    assert_eq!(
        refusal(d2, session, "d2"),
        SessionError::NotParticipant { agent: named("d2"), session }
    );
    assert_eq!(
        respond((p2 + 1) % 3, session, "p2").unwrap_err().code,
        Some(ErrorCode::NotRunningHere { name: named("p2") })
    );
    assert_eq!(refusal(d1, 999_999, "d1"), SessionError::UnknownSession { session: 999_999 });
    respond(p3, session, "p3").unwrap();

    cluster.nodes[0].request(&CancelSession { session, reason: String::new() });
    assert_eq!(refusal(p2, session, "p2"), SessionError::Ended { session });
}

/// Returns three nodes with the agents `NAMES`. `p2` and `p3` wait `delay_seconds` before they
/// respond.
fn cluster_with_agents(delay_seconds: &str) -> Option<Cluster> {
    let cluster = Cluster::new(3, 0)?;
    cluster.await_full_voter_set();
    let specs = [
        builtin("d1", Builtin::Delegate),
        builtin("d2", Builtin::Delegate),
        delegate("p1", &["--price", "7", "--want", "cpu=3"]),
        delegate("p2", &["--price", "5", "--want", "cpu=3", "--max", "9", "--wait", delay_seconds]),
        delegate("p3", &["--for", "reject", "--want", "memory=4", "--wait", delay_seconds]),
    ];
    for spec in specs {
        cluster.start(spec);
    }
    await_agents(&cluster, &NAMES);
    Some(cluster)
}

/// Waits until every node reaches every agent in `names`.
pub(crate) fn await_agents(cluster: &Cluster, names: &[&str]) {
    let pairs = |node| names.iter().map(move |name| (node, *name));
    for (node, name) in cluster.nodes.iter().flat_map(pairs) {
        eventually(&format!("{} hears {name}", node.name()), TIMEOUT, || {
            // An unknown-method error also counts as a response. Some agents quote the method's
            // name.
            match node.call(name, "greet").map_err(|error| error.text) {
                Err(text) if !text.contains("there is no method") => Err(text),
                Ok(_) | Err(_) => Ok(()),
            }
        });
    }
}

/// Waits until a session has accepted a response, and returns all responses so far.
pub(crate) fn await_responses(node: &Node, session: u64) -> Vec<NoteView> {
    let responses = || accepted_responses(node.await_reply(&GetSession { session }));
    await_state("the first response is in the log", responses, |responses| !responses.is_empty())
}

fn accepted_responses(view: SessionView) -> Vec<NoteView> {
    view.journal
        .into_iter()
        .filter(|note| note.kind == NoteKind::Answered)
        .collect()
}
