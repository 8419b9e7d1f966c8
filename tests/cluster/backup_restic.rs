//! A backup that stock restic and Compose bring back, without Covey.

use std::{fs, os::unix::fs::chown, process::Command};

use covey_cluster::{Computer, EngineKind, Household, Image, Node, await_ok};

const PASSWORD: &str = "correct horse battery staple";

/// PostgreSQL in a relative bind mount, and a web application with every other kind of mount.
const WIKI: &str = r#"
services:
  web:
    image: REGISTRY/web:1
    container_name: front
    restart: always
    ports: ["${PORT}:80"]
    env_file: web.env
    volumes: ["uploads:/named", "/anonymous", "old:/external", "../pages:/bind", "./a b.conf:/conf:ro"]
    depends_on: [db]
  db:
    image: REGISTRY/postgres:1
    restart: always
    volumes: ["./db:/var/lib/postgresql/data"]
  tool:
    image: homemade:1
    restart: always
volumes:
  uploads:
  old: { external: true }
"#;

/// One file in each writable mount of the web application.
const FILES: &str = "/named/file /anonymous/file /external/file /bind/file";

#[test]
fn restic_and_compose_run_a_stack_that_a_node_without_root_has_backed_up() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    adopt_wiki(&home, &desk);
    let site = desk.site(8080);

    let writer = site.writer();
    writer.await_more(2);
    let before_backup = writer.writes();
    back_up(&home, &desk.node);
    drop(writer);
    run_in(&desk, "front", &format!("echo changed later | tee {FILES}"));

    // The folder has the name of the original, after which Compose would name the project.
    restic(&home, &["check", "--read-data"]);
    restic(&home, &["restore", "latest", "--tag", "wiki", "--target", "new/wiki"]);
    let file = home.path("new/wiki/compose.yaml").display().to_string();
    let originals = desk.engine.run(&["ps", "--quiet"]);
    desk.engine.compose(&file, &["up", "--no-start"]);
    assert_eq!(desk.engine.run(&["ps", "--quiet"]), originals);
    desk.engine.compose(&file, &["down"]);

    lose_everything(&home, &mut desk);
    for archive in fs::read_dir(home.path("new/wiki/images")).unwrap() {
        desk.engine
            .run(&["load", "-i", archive.unwrap().path().to_str().unwrap()]);
    }
    desk.engine.compose(&file, &["up", "-d"]);

    before_backup.assert_kept(&site);
    let web = desk.engine.compose(&file, &["ps", "-q", "web"]);
    let owners = run_in(&desk, web.trim(), &format!("stat -c %u:%g:%a:%s {FILES}"));
    assert_eq!(owners, "999:998:600:5\n".repeat(4));
    assert_eq!(run_in(&desk, web.trim(), "echo $API_TOKEN; cat /conf"), "s3cret-token\ntitle");

    // The replacement takes over from the trial, under the original name.
    let replacement = file.replace(".yaml", ".replace.yaml");
    desk.engine.compose(&file, &["down", "--timeout", "0"]);
    desk.engine.compose(&replacement, &["up", "-d"]);
    assert_eq!(run_in(&desk, "front", &format!("cat {FILES}")), "text\n".repeat(4));
}

fn adopt_wiki(home: &Household, desk: &Computer) {
    home.registry.publish("web:1", Image::WebApp);
    home.registry.publish("postgres:1", Image::Postgres);
    home.registry.publish("base:1", Image::Busybox);
    let base = format!("{}/base:1", home.registry.address());
    desk.engine.run(&["create", "--name", "base", &base]);
    desk.engine.commit("base", "homemade", "BUILT=here");
    desk.engine.create_volume("old");

    home.write("old/wiki/.env", "PORT=8080\n");
    home.write("old/wiki/web.env", "API_TOKEN=s3cret-token\n");
    home.write("old/wiki/a b.conf", "title");
    let file = home.write("old/wiki/stack.yml", WIKI);
    desk.engine.compose(&file, &["up", "-d"]);
    let script = format!("echo text | tee {FILES} && chown 999:998 {FILES} && chmod 600 {FILES}");
    run_in(desk, "front", &script);
    let _database_is_ready = desk.site(8080).add_row();

    desk.node.cli_ok(&["apply", "--yes", &file]);
}

fn back_up(home: &Household, node: &Node) {
    let repository = home.path("repository");
    fs::create_dir(&repository).unwrap();
    chown(&repository, Some(Node::UNPRIVILEGED_ID), None).unwrap();

    let password = home.write("password", PASSWORD);
    node.cli_ok(&["backup", "setup", repository.to_str().unwrap(), "--password-file", &password]);
}

/// Leaves an engine without Covey, containers, volumes or images. The tag of the database moves to
/// an image that cannot read its files.
fn lose_everything(home: &Household, desk: &mut Computer) {
    desk.pull_plug();
    desk.node.plug();
    desk.engine.start(&desk.node);

    desk.engine.run(&["system", "prune", "--all", "--force"]);
    desk.engine.run(&["volume", "rm", "old", "wiki_uploads"]);
    assert_eq!(desk.engine.run(&["images", "--quiet"]), "");
    fs::remove_dir_all(home.path("old")).unwrap();
    home.registry.publish("postgres:1", Image::Busybox);
}

fn restic(home: &Household, arguments: &[&str]) {
    let mut restic = Command::new("restic");
    restic.current_dir(home.path("")).env("RESTIC_PASSWORD", PASSWORD);
    let output = restic
        .args(["--no-cache", "--repo", "repository"])
        .args(arguments)
        .output();
    assert!(output.as_ref().is_ok_and(|output| output.status.success()), "{output:?}");
}

fn run_in(computer: &Computer, container: &str, script: &str) -> String {
    // The engine refuses a command while a snapshot pauses the container.
    await_ok(script, || computer.engine.try_run(&["exec", container, "sh", "-c", script]))
}
