//! Reservations on real nodes: the examples of the guides, precedence of the winner, and
//! the refund for a lost computer.

use std::{
    fs,
    sync::atomic::{AtomicUsize, Ordering},
    thread,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use covey_cluster::{
    Address, Cluster, Node,
    api::{
        Account, AskModels, AuditLedger, GetJob, GetStatement, JobExit, JobView, ListReservations,
        NodeState, ReservationPhase, ReservationView, Reserved, TaskPhase, Wall,
    },
    ask_model, await_ok, await_state, field, hold, read_to_end,
};
use serde_json::json;

use crate::{
    documents::scripts,
    market::bid,
    models::{ask, model_server},
};

/// Number of requests of each user during a reservation.
const REQUESTS: usize = 20;
/// Delay of a report that the metering tolerates, in milliseconds.
const REPORT_DELAY_MS: u64 = 30_000;

/// Script that asks the model without a key, and prints the response.
const ASK_MODEL: &str = r#"curl -s --noproxy '*' localhost:4702/v1/chat/completions \
    -H 'content-type: application/json' \
    -d '{"model": "llama", "messages": [{"role": "user", "content": "hi"}]}'"#;

#[test]
fn leading_examples_of_the_guides_keep_their_promises() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    let folder = tempfile::tempdir().unwrap();
    let [rival, studio, holder] = &*cluster.nodes else {
        panic!("three nodes")
    };
    studio.start_agent(model_server("gpu", &folder.path().join("died"), &["llama"]).on(studio));
    fs::write(folder.path().join("ask.sh"), ASK_MODEL).unwrap();
    let shell = |node: &Node, script: &str| {
        let script = script.replace("kitchen", studio.name());
        node.shell(folder.path(), &format!("exec 2>&1\n{script}")).1
    };
    let expect = |node: &Node, script: &str, promise: &str| {
        let output = shell(node, script);
        assert!(output.contains(promise), "`{script}` does not say `{promise}`: {output}");
    };

    let reserve = first_example(include_str!("../../docs/how-to/reserve-computer.md"));
    assert!(include_str!("../../README.md").contains(&reserve.replace("kitchen", "studio")));
    expect(holder, &reserve, "is yours until");
    assert_eq!(balance(holder, holder), 100, "the time is free");
    for node in &cluster.nodes {
        node.await_models(1);
        await_phase(node, 1, ReservationPhase::Active);
    }

    for _ in 0..4 {
        expect(holder, "covey run -- printenv COVEY_NODE", &studio.id().to_string());
    }
    expect(holder, "covey run -- sh -c \"$(cat ask.sh)\"", "alive");
    let held = format!("for the person at {} until", holder.name());
    for script in [
        "covey status",
        "covey model ls",
        "sh ask.sh",
        &format!("covey run --on {} -- sh -c \"$(cat ask.sh)\"", holder.name()),
        "covey start miner --on kitchen -- sleep 999",
        "covey exec gpu -- true",
        "covey reservation release 1",
    ] {
        expect(rival, script, &held);
    }

    let contest = first_example(include_str!("../../docs/how-to/run-auction.md"));
    expect(rival, &contest, "Your bid of 10 leads");
    let is_told = |status: &String| status.contains("covey auction bid 1 11");
    await_state("the holder is told", || shell(holder, "covey status"), is_told);
    bid(holder, 1, 11);
    bid(studio, 1, 12);
    assert_eq!([rival, holder, studio].map(|node| balance(node, node)), [100, 100, 88]);
    assert_eq!(rival.request(&AuditLedger {}).faults, []);
}

/// Returns the first commands of a guide.
fn first_example(guide: &str) -> String {
    scripts(guide)[0].trim().to_owned()
}

/// Returns the credits of the user of `owner`, as `node` reads them.
fn balance(node: &Node, owner: &Node) -> i64 {
    let account = Account::Owner(owner.id());
    node.await_reply(&GetStatement { account, limit: None, stale: false })
        .balance
}

#[test]
fn winner_is_served_first_and_gets_half_back_when_the_computer_is_lost() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    let folder = tempfile::tempdir().unwrap();
    let [rival, winner, studio] = &*cluster.nodes else {
        panic!("three nodes")
    };
    let marker = folder.path().join("died");
    studio.start_agent(model_server("gpu", &marker, &["llama"]).on(studio));
    for node in &cluster.nodes {
        node.await_models(1);
        rival.cli_ok(&["ledger", "allow", &format!("owner/{}", node.id()), "500"]);
    }
    let gate = folder.path().join("gate");
    let wait_for_gate = format!("until [ -e {} ]; do sleep 0.1; done", gate.display());
    let running_job = submit(rival, studio, &wait_for_gate);
    await_job(rival, running_job, TaskPhase::Running);

    let first = auction(&cluster, "5m");
    let waiting_jobs = [(); 5].map(|()| submit(rival, studio, "true"));
    await_job(winner, submit(winner, studio, "true"), TaskPhase::Done);
    assert_eq!(count_answers([rival, winner, studio]), [0, REQUESTS, 0]);
    assert_eq!([rival, winner, studio].map(is_session_refused), [true, false, true]);
    let request = "GET /v1/models HTTP/1.1\r\nConnection: close\r\n";
    let refusal = Address::of(rival, "gpu").exchange(request, read_to_end).unwrap();
    assert!(refusal.contains("is reserved"), "at the own address of the server: {refusal}");
    for job in waiting_jobs {
        let view = rival.request(&GetJob { job });
        assert!(view.reason.as_ref().unwrap().contains("reserved"), "{view:?}");
    }
    fs::write(gate, "").unwrap();
    assert_eq!(
        await_job(rival, running_job, TaskPhase::Done).result.unwrap().exit,
        JobExit::Code(0)
    );

    winner.cli_ok(&["reservation", "release", &first.to_string()]);
    for node in &cluster.nodes {
        await_phase(node, first, ReservationPhase::Released);
    }
    for job in waiting_jobs {
        await_job(rival, job, TaskPhase::Done);
    }
    assert_eq!(count_answers([rival, winner, studio]), [REQUESTS; 3]);

    check_refund(&mut cluster);
}

/// Kills the reserved computer half way, and compares the refund with the measured time of the loss.
fn check_refund(cluster: &mut Cluster) {
    let number = auction(cluster, "150s");
    let before = balance(&cluster.nodes[1], &cluster.nodes[1]);
    let terms = await_phase(&cluster.nodes[1], number, ReservationPhase::Active).terms;
    let (Wall(start), Wall(end)) = (terms.start, terms.end);
    hold(Duration::from_millis(start.midpoint(end).saturating_sub(now_ms())));
    let killed = now_ms();
    cluster.nodes[2].kill();
    for node in &cluster.nodes[..2] {
        node.await_member(&cluster.nodes[2], NodeState::Down);
    }
    let noticed = now_ms();

    // A node shows the end by its own clock, before the leader has settled the refund.
    let view = await_state(
        "the reservation is settled",
        || await_phase(&cluster.nodes[1], number, ReservationPhase::Ended),
        |view| view.refund.is_some(),
    );
    let refund = view.refund.unwrap().get();
    let share_after = |time: u64| 100 * end.saturating_sub(time) / (end - start);
    // The time after the last report before the loss is refunded too.
    let expected = share_after(noticed).max(1)..=share_after(killed - REPORT_DELAY_MS) + 1;
    assert!(expected.contains(&refund), "{expected:?}: {view:?}");
    for node in &cluster.nodes[..2] {
        await_phase(node, number, ReservationPhase::Ended);
        assert_eq!(balance(node, &cluster.nodes[1]), before + refund.cast_signed());
        let audit = node.request(&AuditLedger {});
        assert!(audit.faults.is_empty() && audit.held.is_zero(), "{audit:?}");
    }
}

/// Auctions a span of the third computer, which the second wins for 100 credits. Returns the number
/// of the reservation once it is in force on all nodes.
fn auction(cluster: &Cluster, length: &str) -> u64 {
    let [rival, winner, studio] = &*cluster.nodes else {
        panic!("three nodes")
    };
    let reserve = ["reserve", studio.name(), "--for", length];
    let held = rival.cli_as::<Reserved>(&reserve).reservations[0].reservation;
    let auction = studio.cli_as::<Reserved>(&reserve).auctions[0].auction;
    bid(winner, auction, 100);

    let number = held + 1;
    for node in &cluster.nodes {
        await_phase(node, number, ReservationPhase::Active);
    }
    number
}

fn now_ms() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap()
        .as_millis()
        .try_into()
        .unwrap()
}

fn await_phase(node: &Node, number: u64, phase: ReservationPhase) -> ReservationView {
    await_ok(&format!("the reservation is {phase:?}"), || {
        let list = node.request(&ListReservations { stale: true });
        list.iter()
            .find(|view| view.reservation == number && view.phase == phase)
            .cloned()
            .ok_or(list)
    })
}

fn submit(from: &Node, on: &Node, script: &str) -> u64 {
    let arguments = ["run", "--detach", "--on", on.name(), "--", "sh", "-c", script];
    field(&from.cli_ok(&arguments), "/job")
}

fn await_job(node: &Node, job: u64, state: TaskPhase) -> JobView {
    await_state(
        &format!("the job is {state:?}"),
        || node.await_reply(&GetJob { job }),
        |view| view.state == state,
    )
}

/// Returns `true` if a reservation keeps a session of `node` from the model, on any steward.
fn is_session_refused(node: &Node) -> bool {
    let question = AskModels { answers: Some(1), ..ask_model("llama", "Why?") };
    let view = node.await_session_end(node.request(&question).session);
    view.journal.iter().any(|note| note.text.contains("is reserved"))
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
