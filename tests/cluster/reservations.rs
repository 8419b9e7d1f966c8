//! Reservations on real nodes: precedence of the winner, and the refund for a lost computer.

use std::{
    fs,
    sync::atomic::{AtomicUsize, Ordering},
    thread,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use covey_cluster::{Cluster, Node, eventually, hold};
use serde_json::{Value, json};

use crate::{
    consensus::await_full_voter_set,
    models::{SERVER, ask, await_models},
    services::{Address, read_to_end},
};

const TIMEOUT: Duration = Duration::from_secs(90);
/// Number of requests of each user during a reservation.
const REQUESTS: usize = 20;
/// Delay of a report that the metering tolerates, in milliseconds.
const REPORT_DELAY_MS: u64 = 30_000;

#[test]
fn winner_is_served_first_and_gets_half_back_when_the_computer_is_lost() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    let folder = tempfile::tempdir().unwrap();
    let [rival, winner, studio] = &*cluster.nodes else { panic!("three nodes") };
    let marker = folder.path().join("died");
    let command = ["python3", "-c", SERVER, marker.to_str().unwrap(), "${PORT}", "llama"];
    let runtime = json!({ "kind": "program", "command": command });
    let spec = json!({ "name": "gpu", "runtime": runtime, "ports": [{ "protocol": "openai" }] });
    studio.get("agent.start", &json!({ "spec": spec, "pin": studio.id() }));
    for node in &cluster.nodes {
        await_models(node, 1);
        rival.cli_ok(&["ledger", "allow", &format!("owner/{}", node.id()), "500"]);
    }
    let gate = folder.path().join("gate");
    let wait_for_gate = format!("until [ -e {} ]; do sleep 0.1; done", gate.display());
    let running_job = submit(rival, studio, &wait_for_gate);
    await_job(rival, running_job, "running");

    let hour = auction(&cluster, "1h");
    let waiting_jobs = [(); 5].map(|()| submit(rival, studio, "true"));
    await_job(winner, submit(winner, studio, "true"), "done");
    assert_eq!(count_answers([rival, winner, studio]), [0, REQUESTS, 0]);
    assert_eq!([rival, winner, studio].map(is_session_refused), [true, false, true]);
    let request = "GET /v1/models HTTP/1.1\r\nConnection: close\r\n";
    let refusal = Address::of(rival, "gpu").exchange(request, read_to_end).unwrap();
    assert!(refusal.contains("is reserved"), "at the own address of the server: {refusal}");
    for job in waiting_jobs {
        let view = rival.get("job.get", &json!({ "job": job }));
        assert!(view["reason"].as_str().unwrap().contains("reserved"), "{view}");
    }
    fs::write(gate, "").unwrap();
    assert_eq!(await_job(rival, running_job, "done")["result"]["exit"]["code"], 0);

    winner.cli_ok(&["reservation", "release", &hour.to_string()]);
    for node in &cluster.nodes {
        await_phase(node, hour, "released");
    }
    for job in waiting_jobs {
        await_job(rival, job, "done");
    }
    assert_eq!(count_answers([rival, winner, studio]), [REQUESTS; 3]);

    check_refund(&mut cluster);
}

/// Kills the reserved computer half way, and compares the refund with the measured time of the loss.
fn check_refund(cluster: &mut Cluster) {
    let number = auction(cluster, "2m");
    let terms = await_phase(&cluster.nodes[1], number, "active")["terms"].take();
    let [start, end] = ["start", "end"].map(|field| terms[field].as_u64().unwrap());
    hold(Duration::from_millis(start.midpoint(end).saturating_sub(now_ms())));
    let killed = now_ms();
    cluster.nodes[2].kill();
    for node in &cluster.nodes[..2] {
        eventually("the computer is lost", TIMEOUT, || {
            let row = node.member(cluster.nodes[2].id());
            if row["state"] == "down" { Ok(()) } else { Err(row.to_string()) }
        });
    }
    let noticed = now_ms();

    let view = await_phase(&cluster.nodes[1], number, "ended");
    let refund = view["refund"].as_u64().unwrap();
    let share_after = |time: u64| 100 * end.saturating_sub(time) / (end - start);
    // The time after the last report before the loss is refunded too.
    let expected = share_after(noticed).max(1)..=share_after(killed - REPORT_DELAY_MS) + 1;
    assert!(expected.contains(&refund), "{expected:?}: {view}");
    for node in &cluster.nodes[..2] {
        await_phase(node, number, "ended");
        let account = json!({ "account": view["holder"] });
        assert_eq!(node.get("ledger.statement", &account)["balance"], 300 + refund);
        let audit = node.get("ledger.audit", &json!({}));
        assert_eq!((&audit["faults"], &audit["held"]), (&json!([]), &json!(0)));
    }
}

/// Auctions a span of the third computer, which the second wins for 100 credits. Returns the number
/// of the reservation once it is in force on all nodes.
fn auction(cluster: &Cluster, length: &str) -> u64 {
    let [rival, winner, studio] = &*cluster.nodes else { panic!("three nodes") };
    let offer =
        ["reservation", "offer", "--computer", studio.name(), "--at", "30s", "--for", length];
    let number = rival.cli_ok(&offer)["reservations"][0].as_u64().unwrap();
    for (node, amount) in [(rival, 40), (studio, 70), (winner, 100)] {
        node.get("auction.bid", &json!({ "auction": number, "amount": amount }));
    }
    for node in &cluster.nodes {
        await_phase(node, number, "active");
    }
    number
}

fn now_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis().try_into().unwrap()
}

fn await_phase(node: &Node, number: u64, phase: &str) -> Value {
    let (view, _) = eventually("the reservation is in its next phase", TIMEOUT, || {
        let list = node.get("reservation.list", &json!({ "stale": true }));
        let is_match = |view: &&Value| view["reservation"] == number && view["phase"] == phase;
        list.as_array().unwrap().iter().find(is_match).cloned().ok_or_else(|| list.to_string())
    });
    view
}

fn submit(from: &Node, on: &Node, script: &str) -> u64 {
    let arguments = ["run", "--detach", "--on", on.name(), "--", "sh", "-c", script];
    from.cli_ok(&arguments)["job"].as_u64().unwrap()
}

fn await_job(node: &Node, job: u64, state: &str) -> Value {
    let (view, _) = eventually("the job is in its next state", TIMEOUT, || {
        let view = node.ask("job.get", &json!({ "job": job })).map_err(|error| error.text)?;
        if view["state"] == state { Ok(view) } else { Err(view.to_string()) }
    });
    view
}

/// Returns `true` if a reservation keeps a session of `node` from the model, on any steward.
fn is_session_refused(node: &Node) -> bool {
    let question =
        json!({ "question": "Why?", "models": ["llama"], "answers": 1, "wait_ms": 60_000 });
    let view = node.ask_within("session.ask", &question, TIMEOUT).unwrap()["view"].take();
    assert_ne!(view["row"]["state"], "running", "{view}");
    view["journal"].to_string().contains("is reserved")
}

/// Sends requests from all nodes at once, and counts the answers of each. Every other response must
/// name the reservation.
fn count_answers(nodes: [&Node; 3]) -> [usize; 3] {
    let chat = &json!({ "model": "llama", "messages": [{ "role": "user", "content": "hi" }] });
    let counts = [(); 3].map(|()| AtomicUsize::new(0));
    thread::scope(|scope| {
        for (node, count) in nodes.into_iter().zip(&counts) {
            scope.spawn(move || {
                for _ in 0..REQUESTS {
                    let response = ask(node, chat, read_to_end).unwrap();
                    let is_answer = response.contains("alive");
                    assert!(is_answer || response.contains("is reserved"), "{response}");
                    count.fetch_add(usize::from(is_answer), Ordering::Relaxed);
                }
            });
        }
    });
    counts.map(AtomicUsize::into_inner)
}
