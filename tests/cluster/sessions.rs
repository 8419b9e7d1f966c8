//! Sessions with agents of two runtimes on three nodes, and loss of the steward.

use std::time::Duration;

use covey_cluster::{Cluster, builtin, delegate, eventually};
use serde_json::{Value, json};

use crate::consensus::{await_full_voter_set, await_voters};

const TIMEOUT: Duration = Duration::from_secs(60);
/// Participants of the sessions. The built-in agents `d1` and `d2` decide by the load of their
/// machines, and the programs `p1` to `p3` by their arguments.
const NAMES: [&str; 5] = ["d1", "d2", "p1", "p2", "p3"];

/// The steward of each session is killed after it submitted the first responses, while two agents
/// are still working. The next steward continues from there.
#[test]
fn session_of_each_protocol_ends_once_although_its_steward_is_killed() {
    let Some(mut cluster) = cluster_with_agents("2") else { return };
    for (protocol, options) in [
        ("vote", json!({ "early": "no" })),
        ("weighted", json!({ "early": "no" })),
        ("contract_net", json!({})),
        ("allocation", json!({ "resources": "cpu=7, memory=9" })),
    ] {
        let start = json!({
            "protocol": protocol, "options": options, "participants": NAMES,
            "answer_timeout_ms": 20_000, "key": protocol,
        });
        let session = cluster.nodes[0].get("session.start", &start)["session"].clone();
        let query = json!({ "session": session });
        let (before, _) = eventually("the first responses are in the log", TIMEOUT, || {
            let view = cluster.nodes[0].get("session.get", &query);
            if accepted_responses(&view).is_empty() { Err(view.to_string()) } else { Ok(view) }
        });
        let early_responses = accepted_responses(&before);
        let steward = cluster.index_of(early_responses[0]["submitted_by"].as_str().unwrap());

        cluster.nodes[steward].kill();

        let wait = json!({ "session": session, "wait_ms": 50_000 });
        let survivors: Vec<_> = cluster.nodes.iter().filter(|node| node.is_running()).collect();
        let final_views: Vec<Value> = survivors
            .iter()
            .map(|node| node.ask_within("session.wait", &wait, TIMEOUT).unwrap())
            .collect();
        assert_eq!(final_views[0]["end"]["kind"], "finished", "{protocol}: {}", final_views[0]);
        assert_eq!(final_views[0]["end"], final_views[1]["end"], "{protocol}");
        assert_eq!(final_views[0]["journal"], final_views[1]["journal"], "{protocol}");
        let responses = accepted_responses(&final_views[0]);
        assert_eq!(
            responses[..early_responses.len()],
            early_responses[..],
            "{protocol}: no response is lost"
        );
        let mut responders: Vec<_> = responses
            .iter()
            .map(|note| (note["round"].to_string(), note["agent"].to_string()))
            .collect();
        responders.sort();
        responders.dedup();
        assert_eq!(
            responders.len(),
            responses.len(),
            "{protocol}: none counts twice: {responses:?}"
        );
        // A repeated request with the same key starts no second session.
        let repeated_session = survivors[0].get("session.start", &start)["session"].clone();
        assert_eq!(repeated_session, session, "{protocol}");
        cluster.nodes[steward].start();
        cluster.await_all();
        await_voters(&cluster, 3);
        await_agents(&cluster, &NAMES);
    }
}

/// Each invalid request has a specific error, on every node.
#[test]
fn votes_that_do_not_count_are_refused_each_for_its_reason() {
    let Some(cluster) = cluster_with_agents("5") else { return };
    let start = json!({ "protocol": "vote", "participants": ["d1", "p2", "p3"], "options": { "early": "no" } });
    let session = cluster.nodes[1].get("session.start", &start)["session"].clone();
    eventually("the first response is in the log", TIMEOUT, || {
        let view = cluster.nodes[2].get("session.get", &json!({ "session": session }));
        if accepted_responses(&view).is_empty() { Err(view.to_string()) } else { Ok(()) }
    });
    let respond = |node_index: usize, session: &Value, agent: &str| {
        let ballot = json!({ "option": "approve" });
        let request = json!({ "session": session, "agent": agent, "answer": ballot });
        cluster.nodes[node_index].ask("session.answer", &request)
    };
    let node_index = |agent: &str| {
        let node = cluster.nodes[0].agent(agent)["node"].clone();
        cluster.index_of(node.as_str().unwrap())
    };
    let reason = |result: Result<Value, covey_cluster::ErrorResponse>| result.unwrap_err().text;

    let duplicate_error = reason(respond(node_index("d1"), &session, "d1"));
    assert!(duplicate_error.contains("already_answered"), "{duplicate_error}");
    let stranger_error = reason(respond(node_index("d2"), &session, "d2"));
    assert!(stranger_error.contains("not_participant"), "{stranger_error}");
    let wrong_node_error = reason(respond((node_index("p2") + 1) % 3, &session, "p2"));
    assert!(wrong_node_error.contains("not_running_here"), "{wrong_node_error}");
    let unknown_session_error = reason(respond(node_index("d1"), &json!(999_999), "d1"));
    assert!(unknown_session_error.contains("unknown_session"), "{unknown_session_error}");
    respond(node_index("p3"), &session, "p3").unwrap();

    cluster.nodes[0].get("session.cancel", &json!({ "session": session }));
    let ended_error = reason(respond(node_index("p2"), &session, "p2"));
    assert!(ended_error.contains("ended"), "{ended_error}");
}

/// Returns three nodes with the agents `NAMES`. `p2` and `p3` wait `delay_seconds` before they
/// respond.
fn cluster_with_agents(delay_seconds: &str) -> Option<Cluster> {
    let cluster = Cluster::new(3, 0)?;
    await_full_voter_set(&cluster);
    let specs = [
        builtin("d1", "delegate"),
        builtin("d2", "delegate"),
        delegate("p1", &["--price", "7", "--want", "cpu=3"]),
        delegate("p2", &["--price", "5", "--want", "cpu=3", "--max", "9", "--wait", delay_seconds]),
        delegate("p3", &["--for", "reject", "--want", "memory=4", "--wait", delay_seconds]),
    ];
    for spec in specs {
        drop(cluster.nodes[0].get("agent.start", &json!({ "spec": spec })));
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
            match node.call(name, "greet", TIMEOUT).map_err(|error| error.text) {
                Err(text) if !text.contains("there is no method") => Err(text),
                Ok(_) | Err(_) => Ok(()),
            }
        });
    }
}

/// Returns the responses that a session has accepted.
pub(crate) fn accepted_responses(view: &Value) -> Vec<Value> {
    let journal = view["journal"].as_array().unwrap();
    journal.iter().filter(|note| note["kind"] == "answered").cloned().collect()
}
