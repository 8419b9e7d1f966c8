//! A password stays with the computers that may run its program, however it is given.

use std::{fs, path::Path};

use covey_cluster::{Cluster, Lan, Node, api::Role, await_eq, await_ok, await_state, pair_as};
use serde_json::{Value, json};

use crate::notifications::Webhook;

const PASSWORD: &str = "marked-password";
/// The password as the files of a specification have it, in base64.
const ENCODED: &str = "bWFya2VkLXBhc3N3b3Jk";

/// Gives the password `$PW` in each way of the guides. Every program prints it, and most then fail.
const WAYS: &str = r#"
printf %s "$PW" | covey secret set TOKEN
printf %s "$PW" | covey registry login registry.example --user ann || true
printf %s "$PW" > note.txt
covey start app --env "DB=$PW" --secret TOKEN --file note.txt -- sh -c 'echo "$DB $0"; exec sleep 600' "$PW"
covey agent set app --env "DB=new-$PW"
covey start web --port 0 -- sh -c 'mkdir "$0"; exec python3 -m http.server "$PORT" -b 127.0.0.1' "$PW"
covey agent set web --probe "/$PW/?key=$PW"
! covey start crash --env "DB=$PW" --port 0 --health "/up?key=$PW" -- sh -c 'echo "$DB"; exit 3'

echo "DB=$PW" > .env
echo "LOGIN=$PW" > db.env
cat > compose.yaml <<END
name: shop
services:
  db:
    image: redis
    command: redis-server --requirepass \${DB}
    env_file: db.env
    environment: { WRITTEN: $PW, READ: "\${DB}" }
    healthcheck: { test: "redis-cli -a \${DB} ping" }
    labels: { widget.key: "\${DB}" }
    post_start: [{ command: "login \${DB}" }]
    configs: [users]
configs: { users: { content: "ann:\${DB}" } }
x-covey: { project: { stopped: true } }
END
covey apply --yes compose.yaml

! covey run --env "DB=$PW" -- sh -c 'echo "$DB"; echo "$0" >&2; exit 1' "$PW"
covey map --env "DB=$PW" -- echo "$PW" {} ::: a b
covey schedule add nightly '0 5 1 1 *' --env "DB=$PW" -- sh -c 'echo "$DB $0"; exit 2' "$PW"
covey schedule run nightly || true
cat > steps.yaml <<END
name: release
steps:
  list: { run: "printf '%s\\\\n' a b" }
  send: { each: "\${list.stdout}", run: { command: "echo $PW \$DB \${item}", env: { DB: $PW } } }
END
covey workflow start steps.yaml --wait
"#;

#[test]
fn password_is_in_nothing_that_an_observer_has_until_it_becomes_an_admin() {
    let Some(cluster) = Cluster::new(1, 2) else { return };
    let admin = cluster.first();
    let early = observer(&cluster, 2, "early");
    let webhook = Webhook::start(&cluster.lan);
    let target = format!("alerts.notify=http://{}:{}/{PASSWORD}", Lan::address(1), Webhook::PORT);
    let mail = format!("alerts.smtp=smtp://ann@example.org:{PASSWORD}@{}:2525", Lan::address(1));
    admin.configure(&["alerts.after=1s", "alerts.cpu=0", &target, &mail]);

    let folder = tempfile::tempdir().unwrap();
    let script = format!("set -e; exec 2>&1; PW={PASSWORD}\n{WAYS}");
    let (is_done, output) = admin.shell(folder.path(), &script);
    assert!(is_done, "{output}");
    webhook.accept_after_next_request();
    webhook.await_message("crash keeps crashing");
    admin.await_log_line("web", &format!("/?key={PASSWORD} HTTP/1.1\" 200"));
    let late = observer(&cluster, 3, "late");

    assert!(!json!(webhook.messages()).to_string().contains(PASSWORD));
    assert!(
        replies(admin)
            .iter()
            .filter(|(_, reply)| reply.contains(PASSWORD))
            .count()
            > 5
    );
    assert_ne!(files_with_password(&admin.data()), [""; 0], "the search finds nothing at all");
    for node in [&early, &late] {
        await_eq("the observer has all but the private parts", || outline(node), outline(admin));
        for (command, reply) in replies(node) {
            assert!(!reply.contains(PASSWORD) && !reply.contains(ENCODED), "{command}: {reply}");
        }
        assert!(!node.log().contains(PASSWORD));
        assert_eq!(files_with_password(&node.data()), [""; 0]);
    }

    // As an admin, it needs the whole specifications, and a Raft store that may vote.
    admin.cli_ok(&["node", "role", "early", "admin"]);
    for (command, arguments) in
        [("agent.spec", json!({ "name": "app" })), ("schedule.list", json!({}))]
    {
        await_state(
            "the new admin reads what it was started with",
            || early.ask(command, &arguments).ok(),
            |reply| {
                reply
                    .as_ref()
                    .is_some_and(|reply| reply.to_string().contains(PASSWORD))
            },
        );
    }
    admin.cli_ok(&["move", "app", "early"]);
    early.await_running_on("app", &early);
    early.await_log_line("app", "new-");
    await_ok("it runs a job", || early.ask("schedule.run", &json!({ "name": "nightly" })));
}

/// Starts a node that has never been more than an observer.
fn observer(cluster: &Cluster, host: u8, name: &str) -> Node {
    let mut node = Node::new(&cluster.lan, host, name, "programs = \"cluster\"");
    node.start();
    pair_as(Role::Observer, &node, cluster.first());
    node
}

/// Returns what every member knows: the agents, and the states of the jobs and the workflow.
fn outline(node: &Node) -> Value {
    let fields = |command: &str, pointers: &[&str]| {
        let rows = node.ask(command, &json!({})).ok()?;
        let row = |row: &Value| pointers.iter().map(|it| row.pointer(it).cloned()).collect();
        Some(rows.as_array()?.iter().map(row).collect::<Vec<Vec<_>>>())
    };

    json!([
        fields("agent.list", &["/id", "/should_run"]),
        fields("job.list", &["/job", "/state", "/result/exit"]),
        fields("schedule.list", &["/name", "/runs/0/state"]),
        fields("workflow.list", &["/name", "/state"]),
    ])
}

/// Returns the replies or the errors of all commands that could reveal the password.
fn replies(node: &Node) -> Vec<(&'static str, String)> {
    let lists = [
        "agent.list",
        "cluster.export",
        "doctor.run",
        "event.query",
        "job.list",
        "map.list",
        "schedule.list",
        "secret.list",
        "setting.history",
        "setting.list",
        "status.get",
        "task.list",
        "trace.list",
        "workflow.list",
    ];
    let mut requests = Vec::from(lists.map(|command| (command, json!({}))));
    for name in ["app", "crash", "shop", "web"] {
        let commands = ["agent.spec", "agent.history", "agent.logs", "agent.explain", "stack.text"];
        requests.extend(commands.map(|command| (command, json!({ "name": name }))));
    }
    for job in 1..=7 {
        requests.extend(["job.get", "job.output"].map(|command| (command, json!({ "job": job }))));
        requests.push(("task.get", json!({ "task": job })));
    }
    requests.push(("workflow.get", json!({ "name": "release" })));

    let reply = |command, arguments| match node.ask(command, &arguments) {
        Ok(reply) => reply.to_string(),
        Err(error) => error.to_string(),
    };
    requests
        .into_iter()
        .map(|(command, arguments)| (command, reply(command, arguments)))
        .collect()
}

fn files_with_password(folder: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for path in fs::read_dir(folder).unwrap().flatten().map(|entry| entry.path()) {
        if path.is_dir() {
            found.extend(files_with_password(&path));
        } else if path.is_file()
            && let Ok(bytes) = fs::read(&path)
            && let text = String::from_utf8_lossy(&bytes)
            && (text.contains(PASSWORD) || text.contains(ENCODED))
        {
            found.push(path.display().to_string());
        }
    }
    found
}
