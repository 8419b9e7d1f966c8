//! Restores from a backup, by the command line.

mod variants;

use std::{fs, os::unix::fs::chown, path::Path};

use covey_cluster::{
    Cluster, Computer, EngineKind, Household, Image, Lan, Node,
    api::{ListSchedules, ProblemKind, Role},
    pair_as,
};
use serde_json::json;

/// A web application with PostgreSQL, a volume, a configuration file, a password, a folder without
/// snapshots, and a network that was made by hand.
const WIKI: &str = r#"
services:
  web:
    image: REGISTRY/web:1
    restart: always
    ports: ["8080:80"]
    environment: ["API_TOKEN=${API_TOKEN}"]
    volumes: ["uploads:/www/uploads", "./site.conf:/www/site.conf:ro", "${PHOTOS}:/www/photos"]
    networks: [default, proxy]
    depends_on: [db]
  db:
    image: REGISTRY/postgres:1
    restart: unless-stopped
    volumes: ["./db:/var/lib/postgresql/data"]
volumes:
  uploads:
networks:
  proxy: { external: true }
"#;

#[test]
fn house_burns_and_the_sheet_brings_everything_back_on_one_new_computer() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let mut attic = home.pair_second(&desk);
    let mut pi = Node::new(&home.lan, Household::DEVICE, "pi", "programs = \"cluster\"");
    pi.start();
    pair_as(Role::Admin, &pi, &desk.node);
    let folder = &home.path("");
    give_to_node(&home, &["usb", "new"]);
    adopt_wiki(&home, &desk);
    home.write("old/till.py", include_str!("../agents/till.py"));
    run(&desk.node, &home.path("old"), "printf horse-battery | covey secret set TILL_PIN
        covey start till --on pi --keep-data --secret TILL_PIN --file till.py -- /usr/bin/python3 till.py
        covey schedule add report '0 2 1 1 *' --on attic -- true");
    pi.await_log_line("till", "sold three");

    let writer = desk.site(8080).writer();
    writer.await_more(2);
    let saved = writer.writes();
    run(&desk.node, folder, "covey backup setup $PWD/usb --include wiki:$PWD/old/photos >sheet");
    drop(writer);

    pi.kill();
    attic.pull_plug();
    desk.pull_plug();
    drop((desk, attic, pi));
    fs::remove_dir_all(home.path("old")).unwrap();
    fs::rename(home.path("usb"), home.path("disk")).unwrap();

    let mut studio = home.replace_first().unwrap();
    let stale = format!("new/desk{}/compose.restored.yaml", home.path("old/wiki").display());
    home.write(&stale, "rehearsal");
    for path in Path::new(&stale)
        .ancestors()
        .take_while(|path| path.starts_with("new"))
    {
        chown(folder.join(path), Some(Node::UNPRIVILEGED_ID), None).unwrap();
    }
    let plan = run(
        &studio.node,
        folder,
        "covey backup restore --sheet sheet --from $PWD/disk --into new --yes",
    );
    assert!(plan.contains("Gets access to") && plan.contains("/new/desk/"), "{plan}");
    assert!(fs::read_to_string(home.path(&stale)).unwrap().contains("/www/photos"));
    studio.node.kill();
    studio.node.start();
    assert_waits_for_confirmation(&studio.node, 2);
    assert_eq!(
        run(&studio.node, folder, "! grep -rlE 'horse-battery|covey1-' $COVEY_HOME/*.json"),
        ""
    );

    studio.node.cli_ok(&["backup", "start", "--yes"]);

    let site = studio.site(8080);
    site.await_page("/site.conf", "title");
    site.await_page("/photos/cat", "meow");
    site.await_page("/uploads/logo", "round");
    saved.assert_kept(&site);
    let id = studio
        .engine
        .run(&["ps", "-qf", "label=com.docker.compose.service=web"]);
    let web = studio.engine.run(&["inspect", id.trim()]);
    assert!(web.contains("API_TOKEN=s3cret-token") && web.contains("/new/desk/"), "{web}");
    studio
        .node
        .await_log_line("till", "found: ok, first rows: 3, pin: True");
    assert_eq!(studio.node.await_reply(&ListSchedules {}).len(), 1);
    studio.node.await_no_problem(ProblemKind::DataUnconfirmed);
    assert_eq!(run(&studio.node, folder, "find new -name .env -printf %m"), "600");
    assert_eq!(run(&studio.node, folder, "find new -name compose.yaml -printf %m"), "600");

    // The next day, an edit keeps the data, and the backup follows the photos to their new path.
    studio.node.await_running("wiki");
    run(&studio.node, folder, "VISUAL='sed -i s/8080/8081/' covey stack edit wiki --yes");
    studio.site(8081).await_page("/photos/cat", "meow");
    saved.assert_kept(&studio.site(8081));
    studio.node.await_cli(&["backup", "now"]);
    let photos =
        run(&studio.node, folder, "covey backup files wiki --path $PWD/new/desk$PWD/old/photos");
    assert!(photos.contains("cat"), "{photos}");
}

#[test]
fn rehearsal_beside_the_living_cluster_runs_nothing_and_leaves_nothing() {
    let Some(lan) = Lan::new(2) else { return };
    let [desk, laptop] = [(1, "desk"), (2, "laptop")].map(|(host, name)| {
        let mut node = Node::new(&lan, host, name, "");
        node.start();
        node
    });
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    start_notes(&desk, folder);
    run(
        &desk,
        folder,
        "printf first | covey secret set SHARED
        printf second | covey secret set OTHER
        printf third | covey secret set EDITED
        covey schedule add report '0 2 1 1 *' -- true
        covey backup setup $PWD/usb >sheet",
    );
    run(&laptop, folder, "printf mine | covey secret set SHARED");
    let listing = "find usb -printf '%p %T@\n' | sort";
    let repository = run(&desk, folder, listing);

    for _repetition in 0..2 {
        run(&laptop, folder, "covey backup restore --sheet sheet --yes");
    }
    assert_waits_for_confirmation(&laptop, 1);
    run(&laptop, folder, "printf new | covey secret set EDITED");
    laptop.cli_ok(&["backup", "discard", "--yes"]);

    laptop.await_no_problem(ProblemKind::DataUnconfirmed);
    assert!(laptop.agents().is_empty());
    assert_eq!(laptop.ask("data.list", &json!({})).unwrap(), json!([]));
    let secrets = run(&laptop, folder, "covey secret ls");
    assert!(secrets.contains("SHARED") && !secrets.contains("OTHER"), "{secrets}");
    assert!(secrets.contains("EDITED"), "{secrets}");
    assert_eq!(run(&desk, folder, listing), repository);
    assert_eq!(fs::read_to_string(folder.join("starts")).unwrap(), "milk\n");
}

#[test]
fn one_file_and_one_removed_agent_come_back() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let files = node.data().join("data/notes/files");
    start_notes(node, folder);
    run(node, folder, "covey backup setup $PWD/usb");
    fs::write(files.join("todo"), "spoilt\n").unwrap();
    fs::write(files.join("diary"), "Tuesday\n").unwrap();

    node.cli_ok(&["backup", "restore", "notes", "--path", "todo", "--yes"]);

    await_starts(folder, "milk\nmilk\n");
    assert_eq!(fs::read_to_string(files.join("diary")).unwrap(), "Tuesday\n");
    let part = node.cli(&["backup", "restore", "notes", "--path", "db/table", "--yes"]);
    assert!(part.code == Some(1) && part.stderr.contains("part of the database"), "{part:?}");

    run(node, folder, "covey agent rm notes; covey backup now");
    assert_eq!(node.cli_ok(&["backup", "restore", "--dry-run"])["agents"], json!([]));
    run(node, folder, "covey backup restore notes --yes; covey backup start --yes");

    await_starts(folder, "milk\nmilk\nmilk\n");
    assert!(!files.join("diary").exists());
}

#[test]
fn altered_program_is_not_restored_and_does_not_block_the_others() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    start_notes(node, folder);
    run(
        node,
        folder,
        "head -c 3000000 /dev/urandom >library
        covey start app --file library -- sleep 900
        covey backup setup $PWD/usb
        covey agent rm app; covey agent rm notes",
    );
    let pack = super::largest_file(&folder.join("usb/data"));
    let intact = fs::read(&pack).unwrap();
    let mut altered = intact.clone();
    altered[intact.len() / 2] ^= 1;
    fs::remove_file(&pack).unwrap();
    fs::write(&pack, altered).unwrap();

    let restore = node.cli(&["backup", "restore", "--yes"]);

    assert_eq!(restore.code, Some(1), "{restore:?}");
    assert_eq!(restore.json["pending"]["missing"], json!(["app"]), "{restore:?}");
    assert_waits_for_confirmation(node, 1);

    fs::write(&pack, intact).unwrap();
    run(node, folder, "covey backup restore --yes; covey backup start --yes");
    node.await_running("app");
    await_starts(folder, "milk\nmilk\n");
}

#[test]
fn damaged_backups_are_not_reported_as_none() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    let folder = tempfile::tempdir().unwrap();
    let script =
        "covey backup setup $PWD/usb; chmod u+w usb/snapshots/*; truncate -s 9 usb/snapshots/*";
    run(node, folder.path(), script);

    let output = run(node, folder.path(), "! covey backup ls");

    assert!(output.contains("are damaged or unreadable"), "{output}");
}

/// Runs a script that must succeed, and returns its output.
#[track_caller]
fn run(node: &Node, folder: &Path, script: &str) -> String {
    let (succeeded, output) = node.shell(folder, &format!("exec 2>&1\nset -e\n{script}"));
    assert!(succeeded, "{script}\n{output}");
    output
}

/// Creates folders to which a node without root may write.
fn give_to_node(home: &Household, folders: &[&str]) {
    for folder in folders {
        fs::create_dir_all(home.path(folder)).unwrap();
        chown(home.path(folder), Some(Node::UNPRIVILEGED_ID), None).unwrap();
    }
}

fn adopt_wiki(home: &Household, desk: &Computer) {
    home.registry.publish("web:1", Image::WebApp);
    home.registry.publish("postgres:1", Image::Postgres);
    let photos = home.path("old/photos").display().to_string();
    home.write("old/photos/cat", "meow");
    home.write("old/wiki/.env", &format!("API_TOKEN=s3cret-token\nPHOTOS={photos}\n"));
    home.write("old/wiki/site.conf", "title");
    let file = home.write("old/wiki/compose.yaml", WIKI);

    desk.engine.run(&["network", "create", "proxy"]);
    desk.engine.compose(&file, &["up", "-d"]);
    desk.engine
        .compose(&file, &["exec", "-T", "web", "sh", "-c", "printf round >/www/uploads/logo"]);
    let _row = desk.site(8080).add_row();
    desk.node
        .cli_ok(&["adopt", "wiki", "--yes", "--mount", &format!("{photos}=stays_here")]);
}

/// Starts the agent `notes`, which appends its file `todo` to `starts` in `folder` at each start.
fn start_notes(node: &Node, folder: &Path) {
    run(
        node,
        folder,
        r#"mkdir -p first/db; echo milk >first/todo; touch first/db/{PG_VERSION,table}
        covey start notes --keep-data --data-from first -- \
            sh -c 'cat "$COVEY_DATA/todo" >>"$0"; exec sleep 900' $PWD/starts"#,
    );
    await_starts(folder, "milk\n");
}

fn await_starts(folder: &Path, expected: &str) {
    covey_cluster::await_state(
        "notes has started",
        || fs::read_to_string(folder.join("starts")).unwrap_or_default(),
        |starts| starts == expected,
    );
}

/// Checks that a node has `count` agents, and that neither they nor any schedule is on.
fn assert_waits_for_confirmation(node: &Node, count: usize) {
    node.await_problem(ProblemKind::DataUnconfirmed);

    let agents = node.agents();
    assert!(agents.len() == count && agents.iter().all(|agent| !agent.should_run), "{agents:?}");
    assert!(node.await_reply(&ListSchedules {}).is_empty());
}
