//! Adoption of a stack that Compose runs, and its release.

mod batch;
mod grants;
mod leaving;
mod power_loss;
mod remote;
mod variants;

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path, process::Command, time::Duration};

use covey_cluster::{Computer, EngineKind, Household, Image, Writes, await_ok, until};

use crate::documents;

/// A web application with PostgreSQL in `./db`, a named and an anonymous volume, a configuration
/// file, and variables.
const WIKI: &str = r#"
services:
  web:
    image: REGISTRY/web:1
    restart: always
    ports: ["${PORT}:80"]
    environment: ["API_TOKEN=${API_TOKEN}"]
    volumes: ["uploads:/uploads", "/cache", "./site.conf:/www/site.conf:ro"]
    depends_on: [db]
  db:
    image: REGISTRY/postgres:1
    restart: unless-stopped
    volumes: ["./db:/var/lib/postgresql/data"]
volumes:
  uploads:
"#;
/// A small stack with its rows in `./data`.
const NOTES: &str = r#"
services:
  web:
    image: REGISTRY/web:1
    restart: always
    ports: ["8080:80"]
    volumes: ["./data:/data", "uploads:/uploads", "/cache"]
volumes:
  uploads:
"#;

on_each_engine! { adopted_stack_fails_over_returns_and_is_released }

fn adopted_stack_fails_over_returns_and_is_released(engine: EngineKind) {
    let Some((mut home, mut desk)) = Household::new(engine) else {
        return;
    };
    let file = start_wiki(&home, &desk);
    let site = desk.site(8080);
    let by_compose = writes_during(&desk, || {
        desk.engine.compose(&file, &["down"]);
        desk.engine.compose(&file, &["up", "-d"]);
    });
    write_private_files(&desk, "first");

    let by_covey = writes_during(&desk, || press_in_browser(&desk, "adopt", "wiki"));
    print_gaps(by_covey.longest_gap, by_compose.longest_gap);
    by_covey.assert_kept(&site);

    let attic = home.pair_second(&desk);
    desk.node
        .await_agent("wiki", "has a standby", |agent| agent.takeover.is_some());
    until("the standby has both images", || {
        let images = attic.engine.run(&["images"]);
        images.contains("/web") && images.contains("/postgres")
    });
    home.registry.switch_off();
    let writer = site.writer();
    let copied = writer.writes();
    attic.await_fresh_copy("wiki");
    desk.pull_plug();
    drop(writer);

    attic.node.await_running_on("wiki", &attic.node);
    attic.site(8080).await_page("/site.conf", "title");
    let away = writes_during(&attic, || write_private_files(&attic, "second"));

    // Without the move, the stack returns once its computer has been on for two minutes.
    desk.power_on();
    desk.node.await_running_on("wiki", &attic.node);
    desk.node.await_cli(&["move", "wiki", "desk"]);
    attic.node.await_running_on("wiki", &desk.node);
    home.registry.switch_on();
    home.registry.publish_version("web:1", Image::WebApp, "2", "");
    desk.node.cli_ok(&["pull", "wiki"]);
    site.await_page("/", "2");

    let last = writes_during(&desk, || {
        desk.node.cli_ok(&["release", "wiki", "--yes"]);
        home.registry.switch_off();
        desk.engine.compose(&file, &["up", "-d"]);
    });

    site.await_page("/", "2");
    for writes in [by_compose, by_covey, copied, away, last] {
        writes.assert_kept(&site);
    }
    assert_private_files(&desk, "first");
    assert_private_files(&desk, "second");
    assert_eq!(run_in_web(&desk, "echo $API_TOKEN"), "s3cret-token");
    assert!(desk.node.agents().is_empty());

    writes_during(&desk, || adopt_as_in_readme(&desk)).assert_kept(&site);
    desk.node.await_running_on("wiki", &desk.node);
}

/// Lists and adopts the stack `wiki` with the commands of the README.
fn adopt_as_in_readme(desk: &Computer) {
    let scripts = documents::scripts(include_str!("../../../README.md"));
    let script = scripts
        .iter()
        .find(|script| script.starts_with("covey adopt"))
        .unwrap();
    let script = format!("set -e; exec 2>&1\n{}", script.replace("wiki", "wiki --yes"));

    let (succeeded, output) = desk.node.shell(Path::new("/"), &script);

    assert!(succeeded && output.contains("2 of 2 running"), "{output}");
}

/// Starts [`WIKI`] under Compose, in a folder that is closed to the node. Returns its file.
fn start_wiki(home: &Household, desk: &Computer) -> String {
    home.registry.publish("web:1", Image::WebApp);
    home.registry.publish("postgres:1", Image::Postgres);
    home.write("wiki/.env", "PORT=8080\nAPI_TOKEN=s3cret-token\n");
    home.write("wiki/site.conf", "title");
    let file = home.write("wiki/compose.yaml", WIKI);
    fs::create_dir(home.path("wiki/db")).unwrap();
    fs::set_permissions(home.path("wiki"), fs::Permissions::from_mode(0o700)).unwrap();

    desk.engine.compose(&file, &["up", "-d"]);
    file
}

/// Starts the stack `notes` under Compose, with the private files `first`. Returns its file.
fn start_notes(home: &Household, desk: &Computer, text: &str) -> String {
    home.registry.publish("web:1", Image::Busybox);
    let file = home.write("notes/compose.yaml", text);
    fs::create_dir(home.path("notes/data")).unwrap();

    desk.engine.compose(&file, &["up", "-d"]);
    write_private_files(desk, "first");
    file
}

/// Adds rows before, during and after `action`.
fn writes_during(computer: &Computer, action: impl FnOnce()) -> Writes {
    let writer = computer.site(8080).writer();
    action();
    writer.await_more(2);
    writer.stop()
}

fn press_in_browser(Computer { node, .. }: &Computer, action: &str, stack: &str) {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../panel/support/adoption.mjs");
    let mut browser = Command::new("node");
    browser.arg(script).args([&node.panel(), action, stack]);
    assert!(node.lan().inside(node.host(), || browser.status()).unwrap().success());
}

fn print_gaps(adoption: Duration, compose: Duration) {
    let ratio = adoption.div_duration_f64(compose);
    println!(
        "gap of the adoption: {adoption:.1?}; of down and up: {compose:.1?}; ratio {ratio:.2}"
    );
}

/// Runs a script in the container of the service `web`, of which exactly one must run.
fn run_in_web(computer: &Computer, script: &str) -> String {
    // The engine refuses a command while a snapshot pauses the container.
    let output = await_ok(script, || {
        let ids = computer
            .engine
            .run(&["ps", "-q", "-f", "label=com.docker.compose.service=web"]);
        assert!(ids.lines().count() <= 1, "{}", computer.engine.run(&["ps", "-a"]));
        computer.engine.try_run(&["exec", ids.trim(), "sh", "-c", script])
    });
    output.trim().to_owned()
}

/// Writes a file of another user into the named and the anonymous volume.
fn write_private_files(computer: &Computer, name: &str) {
    let files = format!("/uploads/{name} /cache/{name}");
    let script = format!("echo text | tee {files} && chown 999:999 {files} && chmod 600 {files}");
    run_in_web(computer, &script);
}

fn assert_private_files(computer: &Computer, name: &str) {
    let modes = run_in_web(computer, &format!("stat -c %u:%g:%a:%s /uploads/{name} /cache/{name}"));
    assert_eq!(modes, "999:999:600:5\n999:999:600:5");
}
