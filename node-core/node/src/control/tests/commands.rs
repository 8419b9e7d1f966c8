//! Roles, arguments, limits, defaults and errors of commands.

use std::sync::Arc;

use covey_cluster_logic::{
    call_limits::{GuardError, Shortage},
    coordination::{CoordinationCommand, CoordinationError},
    request_key::IdempotencyKey,
    settings::{SettingProblem, SettingsError},
};
use covey_node_logic::crdt::CrdtCommand;
use covey_os::clock;
use covey_runner::{AgentIdentity, JobIdentity, ProgramIdentity};
use covey_types::{Name, certificate::Role, job::JobSpec, lease::LockKey, scope::ReplicationScope};
use serde_json::{Value, json};

use super::{Site, eventually, expect_error, join, lone_node, start, until};
use crate::{
    base::invite::InviteLink,
    control::{
        ApiError, COMMANDS, ConfirmationLevel, Control, ErrorCode, caller::Caller,
        command::dispatch_for,
    },
    maps::{JobOutcome, MapPlan, PreparedJobs},
};

/// Regression: the cancellation of single jobs was taken for that of their map.
#[tokio::test]
async fn submitter_learns_of_a_cancelled_map_and_continues_after_cancelled_jobs() {
    let site = Site::new();
    let host = site.start("otter").await;
    let member = site.start("heron").await;
    join(&member, &host, "admin").await;
    // No node has the required label, so the jobs stay queued.
    let needs = [("scanner".to_owned(), "yes".to_owned())].into();
    let job = JobSpec { command: vec!["true".to_owned()], needs, ..JobSpec::default() };
    let jobs = PreparedJobs { jobs: vec![job; 9], max_open: Some(3), keep_going: true };
    host.node.primitives().wait_for_group().await.unwrap();
    let id = host
        .node
        .parts
        .maps
        .add(MapPlan::from_jobs(None, jobs))
        .await
        .unwrap();
    let submitted_jobs = async |count: usize| {
        let items = member.call("map.items", json!({ "map": id })).await.ok()?;
        (items.as_array()?.len() == count).then_some(items)
    };
    let items = eventually(&member, async || submitted_jobs(3).await).await;

    host.call("task.cancel", json!({ "tasks": [items[0]["job"], items[1]["job"]] }))
        .await
        .unwrap();
    eventually(&member, async || submitted_jobs(5).await).await;

    member.call("map.cancel", json!({ "map": id })).await.unwrap();
    for index in 0..9 {
        let outcome = host.node.parts.maps.wait_for_result(id, index).await.unwrap();
        assert!(matches!(outcome, JobOutcome::Cancelled), "{outcome:?}");
    }
}

/// Regression: a worker could not cancel a task that it had submitted.
#[tokio::test]
async fn worker_may_cancel_its_work_and_not_revoke_leases() {
    let site = Site::new();
    let host = site.start("otter").await;
    let worker = site.start("heron").await;
    join(&worker, &host, "worker").await;
    let task = json!({ "capabilities": ["dig"], "method": "dig" });
    let submission = worker.call("task.submit", json!({ "tasks": [&task] })).await.unwrap();
    let workflow = json!({ "name": "garden", "steps": { "dig": { "task": task } } });
    worker.call("workflow.start", workflow).await.unwrap();

    let cancellation = worker
        .call("task.cancel", json!({ "tasks": submission["tasks"] }))
        .await;
    worker
        .call("workflow.cancel", json!({ "name": "garden" }))
        .await
        .unwrap();
    let revoke = json!({ "lock": door_lock(), "token": 1 });
    let refusal = expect_error(&worker, "lease.revoke", revoke).await;

    assert_eq!(cancellation.unwrap()["tasks"], submission["tasks"]);
    assert_eq!(refusal, ErrorCode::Forbidden { required_role: Role::Admin });
}

#[tokio::test]
async fn agents_act_under_their_own_names_and_as_workers() {
    let (_site, control) = lone_node().await;
    let agent = agent_caller(&control, "me");
    let name = |text: &str| Some(Name::new(text).unwrap());

    assert_eq!(agent.acting_name(None).unwrap(), name("me"));
    assert_eq!(agent.acting_name(name("me")).unwrap(), name("me"));
    assert!(agent.acting_name(name("you")).is_err());
    assert_eq!(control.caller.acting_name(name("you")).unwrap(), name("you"));
    for entry in COMMANDS {
        let result = dispatch_for(&agent, entry.name, json!({ "no_such": 1 })).await;
        assert!(result == Ok(None) || entry.role <= Role::Worker, "{}: {result:?}", entry.name);
    }
    let call = json!({ "name": "other", "method": "greet", "session": "you" });
    let refusal = dispatch_for(&agent, "agent.call", call).await.unwrap_err();
    assert!(refusal.why.contains("its own name, me"), "{refusal}");
    let opening = json!({ "amount": 5, "nonce": "" });
    let bid = json!({ "auction": 1, "commitment": "", "opening": opening });
    let refusal = dispatch_for(&agent, "auction.commit", bid).await.unwrap_err();
    assert!(matches!(refusal.cause, ErrorCode::BadArguments { .. }), "{refusal}");
}

#[tokio::test]
async fn token_of_a_program_opens_no_command_of_an_admin_but_jobs() {
    let (_site, control) = lone_node().await;
    let agent = agent_caller(&control, "me");
    let identity = ProgramIdentity::Agent(agent.agent().unwrap().clone());
    let agent_with_token = control.caller.for_program(identity);
    let job = Arc::new(JobIdentity::new(17, control.node.id(), &JobSpec::default()));
    let job = control.caller.for_program(ProgramIdentity::Job(job));

    for entry in COMMANDS {
        let name = entry.name;
        let is_open_to_agents = agent_with_token.check_command(entry).await.is_ok();
        let is_open_to_jobs = job.check_command(entry).await.is_ok();

        let is_on_output = dispatch_for(&agent, name, json!({ "no_such": 1 })).await != Ok(None);
        assert!(is_open_to_agents || !is_on_output, "{name}");
        assert!(!is_open_to_agents || entry.role <= Role::Worker, "{name}");
        assert!(!is_open_to_jobs || entry.role <= Role::Worker || name == "job.run", "{name}");
        // Observers may change their own computer, and a job has no account.
        let changes_computer =
            entry.role == Role::Observer && entry.tier != ConfirmationLevel::Read;
        let is_for_people = changes_computer || name == "person.answer";
        assert!(!(is_for_people && (is_open_to_agents || is_open_to_jobs)), "{name}");
        assert!(!(name.starts_with("ledger.") && is_open_to_jobs), "{name}");
    }
}

#[tokio::test]
async fn invite_admits_an_admin_and_a_join_key_a_worker_and_none_an_operator() {
    let (_site, control) = lone_node().await;
    let invite_role =
        async |arguments| control.call("invite.create", arguments).await.unwrap()["role"].clone();

    assert_eq!(invite_role(json!({ "reusable": true })).await, "worker");
    assert_eq!(invite_role(json!({})).await, "admin");
    assert_eq!(invite_role(json!({})).await, "admin");
    let node = control.node.id();
    for (command, arguments) in [
        ("invite.create", json!({ "role": "operator" })),
        ("pairing.accept", json!({ "node": node, "role": "operator" })),
        ("member.role", json!({ "node": node, "role": "operator" })),
        ("device.pair", json!({ "name": "phone", "role": "operator" })),
    ] {
        let error = control.call(command, arguments).await.unwrap_err();
        assert!(error.why.contains("no role operator"), "{command}: {error}");
    }
}

#[tokio::test]
async fn join_waits_until_the_host_of_the_invite_is_nearby() {
    // Each node uses a separate discovery folder.
    let (_site, host) = lone_node().await;
    let (_other_site, joiner) = lone_node().await;
    let start_ms = clock::wall().0;
    let invite = host.call("invite.create", json!({ "ttl_ms": 60_000 })).await.unwrap();
    assert!(joiner.view_now().await.unwrap().pairing.nearby.is_empty());

    joiner
        .call("cluster.join", json!({ "link": invite["link"] }))
        .await
        .unwrap();

    until(&joiner, |views| views.status.nodes_alive == 2).await;
    let link: InviteLink = invite["link"].as_str().unwrap().parse().unwrap();
    assert_eq!(link.key.cluster, host.view_now().await.unwrap().status.cluster);
    let created_ms = invite["expires"].as_u64().unwrap() - 60_000;
    assert!((start_ms..=clock::wall().0).contains(&created_ms), "{created_ms}");
}

#[tokio::test]
async fn values_out_of_bounds_are_refused_by_name() {
    let (_site, control) = lone_node().await;
    let name = "adder";
    for (command, arguments, field) in [
        ("agent.call", json!({ "name": name, "method": "m", "timeout_ms": 0 }), "timeout_ms"),
        ("agent.logs", json!({ "name": name, "lines": 1_001 }), "lines"),
        ("invite.create", json!({ "ttl_ms": 2_592_000_001_u64 }), "ttl_ms"),
        ("invite.revoke", json!({}), "id"),
        ("invite.revoke", json!({ "id": "a", "all": true }), "all"),
        ("event.query", json!({ "limit": 0 }), "limit"),
        ("event.follow", json!({ "position": "oldest", "wait_ms": 30_001 }), "wait_ms"),
        ("name.register", json!({ "names": [] }), "names"),
        ("rate.reset", json!({ "operation": "counter.add" }), "operation"),
        ("lease.acquire", json!({ "lock": door_lock(), "wait_ms": 3_600_001 }), "wait_ms"),
        ("counter.add", json!({ "counter": "c", "by": 1, "key": long_key() }), "key"),
        ("counter.add", json!({ "counter": "c", "by": 1, "scope": "local" }), "scope"),
    ] {
        let refusal = expect_error(&control, command, arguments).await;

        let ErrorCode::BadValue { field: refused_field, .. } = refusal else {
            panic!("{command}: {refusal:?}")
        };
        assert_eq!(refused_field, field);
    }
}

#[tokio::test]
async fn unknown_event_kind_is_refused_with_the_known_kinds() {
    let (_site, control) = lone_node().await;
    let query = json!({ "kinds": ["agent_strated"] });

    let refusal = control.call("event.query", query).await.unwrap_err();

    assert!(refusal.why.contains("agent_started"), "{refusal}");
}

#[tokio::test]
async fn refusal_of_the_node_reaches_the_caller() {
    let (_site, control) = lone_node().await;

    let refusal = control.call("agent.stop", json!({ "name": "nobody" })).await;

    let name = Name::new("nobody").unwrap();
    assert_eq!(refusal.unwrap_err(), ApiError::from(ErrorCode::UnknownAgent { name }));
}

#[tokio::test]
async fn name_can_be_registered_with_an_agent_as_holder() {
    let (_site, control) = lone_node().await;
    start(&control, "adder", "counter").await;
    let request = json!({ "names": [{ "name": "queue" }], "holder": "adder" });

    control.call("name.register", request).await.unwrap();

    let query = json!({ "terms": [{ "term": "holder", "agent": "adder" }] });
    let names = control.call("name.search", query).await.unwrap();
    assert_eq!(names["names"][0]["id"], "queue");
}

#[tokio::test]
async fn release_by_pattern_requires_a_search_term() {
    let (_site, control) = lone_node().await;
    control
        .call("name.register", json!({ "names": [{ "name": "a" }] }))
        .await
        .unwrap();

    let refusal = expect_error(&control, "name.deregister_matching", json!({ "terms": [] })).await;

    assert!(matches!(refusal, ErrorCode::BadValue { .. }));
    assert_ne!(control.call("name.lookup", json!({ "name": "a" })).await.unwrap(), Value::Null);
}

/// A counter may exceed JavaScript's safe integers, and a lease has a default duration.
#[tokio::test]
async fn large_counter_is_a_string_and_lease_has_a_default() {
    let (_site, control) = lone_node().await;
    let call = async |command, arguments| control.call(command, arguments).await.unwrap();

    call("counter.add", json!({ "counter": "hits", "by": i64::MAX })).await;
    call("lease.acquire", json!({ "lock": door_lock() })).await;

    let counter = call("counter.get", json!({ "counter": "hits" })).await;
    assert_eq!(counter["found"]["value"], i64::MAX.to_string());
    assert!(counter["index"].is_u64(), "{counter}");
    let lock = call("lease.watch", json!({ "lock": door_lock() })).await;
    assert_eq!(lock["found"]["leases"][0]["lease_ms"], 30_000);
    assert_eq!(call("variable.get", json!({ "variable": "mode" })).await["found"], Value::Null);
}

/// A name has one scope, and cannot be used in another.
#[tokio::test]
async fn omitted_scope_defaults_to_that_of_the_existing_name() {
    let (_site, control) = lone_node().await;
    let call = async |command, arguments| control.call(command, arguments).await.unwrap();
    let name = |text| Name::new(text).unwrap();
    create_global_and_local_names(&control).await;
    // Simulates the two sides of a partition, each of which uses another scope.
    let primitives = &control.caller.primitives;
    let counter = name("split");
    let crdt_add = CrdtCommand::Count { counter: counter.clone(), by: 1 };
    primitives.change(crdt_add).await.unwrap();
    primitives
        .consensus
        .propose(CoordinationCommand::Add { counter, by: 1 }, None)
        .await
        .unwrap();

    let visits_reply = call("counter.get", json!({ "counter": "visits" })).await;
    let note = call("variable.set", json!({ "variable": "note", "value": "a" })).await;
    let cluster_add = json!({ "counter": "visits", "by": 1, "scope": "cluster" });
    let scope_error = expect_error(&control, "counter.add", cluster_add).await;
    let ambiguous_error =
        expect_error(&control, "counter.add", json!({ "counter": "split", "by": 1 })).await;

    assert_eq!(
        (&visits_reply["found"]["value"], &visits_reply["index"]),
        (&json!("9"), &Value::Null)
    );
    assert_eq!(visits_reply["found"]["scope"], "global");
    let note_reply = call("variable.get", json!({ "variable": "note" })).await;
    assert_eq!(
        (&note_reply["found"]["version"], &note_reply["found"]["scope"]),
        (&note["version"], &json!("local"))
    );
    let visits = name("visits");
    let scope = ReplicationScope::Global;
    let reason = Box::new(CoordinationError::OtherScope { name: visits, scope });
    assert_eq!(scope_error, ErrorCode::CoordinationRejected { reason });
    let reason = Box::new(CoordinationError::Ambiguous { name: name("split") });
    assert_eq!(ambiguous_error, ErrorCode::CoordinationRejected { reason });
}

/// Options that need consensus are refused in other scopes, not ignored.
#[tokio::test]
async fn guarantees_that_need_a_majority_are_refused_in_other_scopes() {
    let (_site, control) = lone_node().await;
    create_global_and_local_names(&control).await;
    let fence = json!({ "lock": door_lock(), "token": 3 });

    for (command, arguments) in [
        ("counter.add", json!({ "counter": "visits", "by": 1, "key": "k" })),
        ("counter.add", json!({ "counter": "visits", "by": 1, "fence": fence })),
        ("counter.remove", json!({ "counter": "visits" })),
        ("variable.set", json!({ "variable": "note", "value": "a", "key": "k" })),
        ("variable.watch", json!({ "variable": "note", "wait_ms": 0 })),
    ] {
        let refusal = expect_error(&control, command, arguments).await;
        let requires_consensus = |reason: &CoordinationError| {
            matches!(reason, CoordinationError::RequiresConsensus { .. })
        };
        assert!(
            matches!(refusal, ErrorCode::CoordinationRejected { reason } if requires_consensus(&reason)),
            "{command}"
        );
    }
    for (scope, strategy) in
        [("cluster", "max"), ("global", "consensus"), ("local", "last_write_wins")]
    {
        let request =
            json!({ "variable": "v", "value": "1", "scope": scope, "strategy": strategy });
        let refusal = expect_error(&control, "variable.register", request).await;
        assert!(
            matches!(refusal, ErrorCode::BadValue { field, .. } if field == "strategy"),
            "{scope}"
        );
    }
}

#[tokio::test]
async fn raft_errors_keep_their_causes() {
    let (_site, control) = lone_node().await;

    let renew_error =
        expect_error(&control, "lease.renew", json!({ "lock": door_lock(), "token": 7 })).await;

    let lock = LockKey::lock(Name::new("door").unwrap());
    let reason = Box::new(CoordinationError::Fenced { lock, token: 7 });
    assert_eq!(renew_error, ErrorCode::CoordinationRejected { reason });
    // The lease of an agent is managed by nodes only: no role may revoke it.
    let agent = json!({ "kind": "agent", "name": "adder" });
    let refusal =
        expect_error(&control, "lease.revoke", json!({ "lock": agent, "token": 7 })).await;
    let lock = LockKey::agent(Name::new("adder").unwrap());
    let reason = Box::new(CoordinationError::NodeOnly { lock });
    assert_eq!(refusal, ErrorCode::CoordinationRejected { reason });
}

/// Also checks that an invalid value is refused with its reason, and changes nothing.
#[tokio::test]
async fn settings_are_changed_compared_and_rolled_back() {
    let (_site, control) = lone_node().await;
    let call = async |command, arguments| control.call(command, arguments).await.unwrap();
    let change = |value| json!({ "changes": [{ "key": "locks.lease", "value": value }] });
    let node = json!({ "node": control.node.id() });
    let node_changes = json!([{ "key": "logs.lines", "target": node, "value": "50" }]);

    let first_version = call("setting.change", change("1m")).await["version"].clone();
    let second_version =
        call("setting.change", json!({ "changes": node_changes })).await["version"].clone();
    let problem = expect_error(&control, "setting.change", change("soon")).await;
    let edits = call("setting.diff", json!({ "from": first_version, "to": second_version })).await;
    let rollback =
        call("setting.roll_back", json!({ "to": first_version, "expected": second_version })).await;
    let history = call("setting.history", json!({ "after": first_version })).await;

    let key = Name::new("locks.lease").unwrap();
    let value = "soon".to_owned();
    let reason = SettingsError::Invalid { key, value, problem: SettingProblem::NotDuration };
    assert_eq!(problem, ErrorCode::SettingsRejected { reason: Box::new(reason) });
    let edit = json!([{ "key": "logs.lines", "target": node, "old": null, "new": "50" }]);
    assert_eq!(edits, edit);
    assert_eq!((&rollback["outcome"], &rollback["changed"]), (&json!("committed"), &json!(1)));
    assert_eq!(history[1]["version"], rollback["version"]);
    assert_eq!(history[1]["kind"], json!({ "rolled_back": { "to": first_version } }));
    let list = call("setting.list", json!({})).await;
    let lease = |setting: &&Value| setting["key"] == "locks.lease";
    let lease = list["settings"].as_array().unwrap().iter().find(lease).unwrap();
    assert_eq!([&lease["value"], &lease["layer"]], ["1m", "cluster"]);
}

/// A rate-limited caller is refused before any effect, but can still read and change the rule.
#[tokio::test]
async fn rate_limit_spares_only_settings_and_guard_commands() {
    let (_site, control) = lone_node().await;
    let rules = "lease.acquire 1/h; guard.get 1/h; setting.list 1/h";
    let rules = json!({ "changes": [{ "key": "rates.rules", "value": rules }] });
    control.call("setting.change", rules).await.unwrap();
    let lock_request = |lock_name: &str| json!({ "lock": { "kind": "lock", "name": lock_name }, "session": "eager" });
    control.call("lease.acquire", lock_request("door")).await.unwrap();

    let refusal = expect_error(&control, "lease.acquire", lock_request("window")).await;

    let ErrorCode::GuardRejected { reason } = refusal else {
        panic!("{refusal:?}")
    };
    let GuardError::Rate { actor, operation, shortage, .. } = *reason else {
        panic!("{reason:?}")
    };
    assert_eq!((&*actor, &*operation, shortage), ("eager", "lease.acquire", Shortage::Rate));
    let response = control.call("coordination.get", json!({})).await.unwrap();
    assert_eq!(response["locks"].as_array().unwrap().len(), 1);
    for command in ["guard.get", "setting.list"].repeat(2) {
        control.call(command, json!({})).await.unwrap();
    }
}

#[tokio::test]
async fn agent_that_is_removed_leaves_its_credits_to_its_owner() {
    let (_site, control) = lone_node().await;
    start(&control, "adder", "counter").await;
    control
        .call("ledger.issue", json!({ "to": "agent/adder", "amount": 500 }))
        .await
        .unwrap();

    control
        .call("agent.remove", json!({ "name": "adder" }))
        .await
        .unwrap();

    let accounts = control.call("ledger.accounts", json!({})).await.unwrap();
    let balance = |account: &str| {
        let row = accounts
            .as_array()
            .unwrap()
            .iter()
            .find(|row| row["account"] == account);
        row.map_or(json!(0), |row| row["balance"].clone())
    };
    let owner = balance(&format!("owner/{}", control.node.id()));
    assert_eq!((balance("agent/adder"), owner), (json!(0), json!(500)));
}

#[tokio::test]
async fn list_commands_return_the_views() {
    let (_site, control) = lone_node().await;
    start(&control, "adder", "counter").await;
    let current_views = until(&control, |views| views.status.agents_running == 1).await;

    let agents = control.call("agent.list", Value::Null).await.unwrap();

    assert_eq!(agents, crate::control::to_json(&current_views.agents));
}

#[tokio::test]
async fn agent_sees_no_command_and_no_variables_of_others() {
    let (_site, control) = lone_node().await;
    let command = ["serve", "--token=1"];
    let runtime = json!({ "kind": "program", "command": command, "env": { "KEY": "2" } });
    let spec = json!({ "name": "site", "runtime": runtime, "placement": { "os": ["none"] } });
    control.call("agent.start", json!({ "spec": spec })).await.unwrap();

    let reader = agent_caller(&control, "reader");
    let agents = dispatch_for(&reader, "agent.list", json!({})).await.unwrap().unwrap();

    let runtime = &agents[0]["runtime"];
    assert_eq!((&runtime["command"], &runtime["env"]), (&json!([]), &json!({})), "{agents}");
}

fn door_lock() -> Value {
    json!({ "kind": "lock", "name": "door" })
}

fn long_key() -> String {
    "k".repeat(IdempotencyKey::MAX_LEN + 1)
}

pub(super) fn agent_caller(control: &Control, name: &str) -> Caller {
    let name = Name::new(name).unwrap();
    let capabilities = Arc::default();
    control
        .caller
        .for_agent(AgentIdentity { name, epoch: covey_types::Epoch(1), capabilities })
}

/// Creates the global counter `visits` and the local variable `note`.
async fn create_global_and_local_names(control: &Control) {
    let visits = json!({ "counter": "visits", "by": 9, "scope": "global" });
    control.call("counter.add", visits).await.unwrap();
    let note = json!({ "variable": "note", "value": "", "scope": "local" });
    control.call("variable.register", note).await.unwrap();
}
