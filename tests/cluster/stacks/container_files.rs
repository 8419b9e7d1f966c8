//! Files that containers write outside of their volumes: kept as under Compose, or else reported.

use std::{fs, path::Path};

use covey_cluster::{Computer, EngineKind, Household, Image, api::ProblemKind, until};

const COMPOSE_FILE: &str = "
services:
  web:
    image: REGISTRY/web:1
    container_name: web
    ports: ['8080:80']
    volumes: ['./data:/data']
";

on_each_engine! {
    container_files_outlast_a_power_loss_and_an_update_reports_them,
    container_files_stay_with_a_stopped_or_restored_stack,
    container_files_are_reported_after_a_takeover,
}

fn container_files_outlast_a_power_loss_and_an_update_reports_them(engine: EngineKind) {
    let Some((home, mut desk)) = household_with_files(engine) else {
        return;
    };

    desk.pull_plug();
    desk.power_on();
    assert!(has_files(&desk));

    home.registry.publish_version("web:1", Image::Busybox, "2", "");
    desk.node.cli_ok(&["pull", "wiki"]);
    desk.node.await_problem(ProblemKind::FilesLeftBehind);
    let is_held = || desk.node.cli_ok(&["data", "leftovers", "ls"])[0]["is_held"] == true;
    assert!(is_held() && !has_files(&desk));

    desk.node.cli_ok(&["problem", "dismiss", "left files behind"]);
    until("the files are ordinary leftovers", || !is_held());
}

fn container_files_stay_with_a_stopped_or_restored_stack(engine: EngineKind) {
    let Some((_home, desk)) = household_with_files(engine) else {
        return;
    };
    let (node, site) = (&desk.node, desk.site(8080));
    let row = site.add_row();

    node.cli_ok(&["stop", "wiki"]);
    node.await_agent("wiki", "has stopped", |agent| agent.node.is_none());
    desk.engine.run(&["start", "web"]);
    node.await_problem(ProblemKind::ForeignContainer);
    node.cli_ok(&["start", "wiki"]);
    node.await_no_problem(ProblemKind::ForeignContainer);
    assert!(has_files(&desk));

    node.cli_ok(&["data", "restore", "wiki", "newest"]);
    assert!(has_files(&desk));
    assert_eq!(site.rows(), [row].into());

    // The container cannot start in a new network of the same name.
    node.cli_ok(&["stop", "wiki"]);
    if desk.engine.try_run(&["network", "rm", "wiki_default"]).is_ok() {
        node.cli_ok(&["start", "wiki"]);
        assert_eq!(site.rows(), [row].into());
    }
}

fn container_files_are_reported_after_a_takeover(engine: EngineKind) {
    let Some((home, mut desk)) = household_with_files(engine) else {
        return;
    };
    let attic = home.pair_second(&desk);
    let writer = desk.site(8080).writer();
    attic.await_fresh_copy("wiki");
    desk.pull_plug();
    drop(writer);
    attic.node.await_running_on("wiki", &attic.node);
    let row = attic.site(8080).add_row();

    // If the stack returns quickly, its container has not been removed yet.
    desk.power_on();
    desk.node.await_cli(&["move", "wiki", "desk"]);
    let has_same_container = has_files(&desk);
    assert!(desk.site(8080).rows().contains(&row));
    if has_same_container {
        desk.node.await_cli(&["move", "wiki", "attic"]);
    }

    desk.node.await_problem(ProblemKind::FilesLeftBehind);
}

/// Starts a stack whose container has written 2 MiB outside of its volume.
fn household_with_files(engine: EngineKind) -> Option<(Household, Computer)> {
    let (home, desk) = Household::new(engine)?;
    home.registry.publish("web:1", Image::Busybox);
    let file = home.write("wiki/compose.yaml", COMPOSE_FILE);
    fs::create_dir(home.path("wiki/data")).unwrap();
    desk.node.cli_ok(&["apply", "--yes", &file]);

    let script = "head -c 2097152 /dev/urandom > /database; sync /database";
    until("the container has written its file", || run_in_container(&desk, script));
    Some((home, desk))
}

fn has_files(computer: &Computer) -> bool {
    computer.node.await_running_on("wiki", &computer.node);
    until("the container runs commands", || run_in_container(computer, "true"));
    run_in_container(computer, "test -s /database")
}

/// Returns `true` if `script` succeeds.
fn run_in_container(computer: &Computer, script: &str) -> bool {
    let line = format!("covey exec wiki -- sh -c '{script}'");
    computer.node.shell(Path::new("/"), &line).0
}
