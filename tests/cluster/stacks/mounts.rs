//! Classes of mounts: the plan, a missing disk, and changes on the second day.

use std::{fs, path::Path, process::Command};

use covey_cluster::{EngineKind, Household, Image, Node};
use serde_json::Value;

const COMPOSE_FILE: &str = "
services:
  web:
    image: REGISTRY/web:1
    ports: ['8080:80']
    stop_grace_period: 1s
    volumes: ['./data:/data', '../usb/films:/films:ro']
";

#[test]
fn class_decides_snapshots_and_failover() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let node = &desk.node;
    home.registry.publish("web:1", Image::Busybox);
    let file = home.write("tv/compose.yaml", COMPOSE_FILE);
    let [data, films] = ["tv/data", "usb/films"].map(|it| home.path(it).display().to_string());

    // The mount point has an empty folder of the same name, as Docker leaves one.
    home.write("disk/films/first", "film");
    fs::create_dir_all(&films).unwrap();
    let plug_in = || run("mount", "--bind", &[&home.path("disk"), &home.path("usb")]);
    plug_in();
    let image = format!("{}/web:1", home.registry.address());
    desk.engine
        .run(&["create", "--name", "player", "-v", &format!("{films}:/films"), &image]);

    node.cli_ok(&["apply", "--yes", &file]);
    let row = desk.site(8080).add_row();
    assert_eq!(mount(node, &films)["reason"], "also used by player");

    node.cli_ok(&["stop", "tv"]);
    node.await_agent("tv", "has stopped", |agent| agent.node.is_none());
    run("umount", "--lazy", &[&home.path("usb")]);
    node.cli_ok(&["restart", "tv", "--wait", "0s"]);
    node.await_status("a problem names the disk", |status| {
        status
            .problems
            .iter()
            .any(|problem| problem.detail.contains("/usb is not mounted"))
    });
    plug_in();
    node.await_running_on("tv", node);
    assert!(mount(node, &data)["snapshot"].is_u64() && mount(node, &films)["snapshot"].is_null());

    let attic = home.pair_second(&desk);
    assert_eq!(node.cli(&["move", "tv", "attic"]).code, Some(1));
    node.cli_ok(&["data", "mounts", "tv", &format!("{films}=data")]);
    node.cli_ok(&["move", "tv", "attic"]);
    node.await_running_on("tv", &attic.node);
    assert!(attic.site(8080).rows().contains(&row));
    assert_eq!(mount(node, &films)["bytes"], 4);

    let change = node.cli(&["data", "mounts", "tv", &format!("{data}=stays_here")]);
    assert!(change.stderr.contains("covey move tv desk"), "{change:?}");
}

fn mount(node: &Node, source: &str) -> Value {
    let mounts = &node.cli_ok(&["show", "tv"])["mounts"];
    mounts
        .as_array()
        .unwrap()
        .iter()
        .find(|mount| mount["source"] == source)
        .unwrap()
        .clone()
}

fn run(program: &str, option: &str, paths: &[&Path]) {
    assert!(
        Command::new(program)
            .arg(option)
            .args(paths)
            .status()
            .unwrap()
            .success()
    );
}
