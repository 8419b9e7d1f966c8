//! Snapshots as a backup: the command lines of the guide bring back a deleted file, and a whole cluster.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use covey_cluster::{Cluster, Lan, Node, eventually, pair};
use serde_json::{Value, json};

const PATIENCE: Duration = Duration::from_secs(90);
const GUIDE: &str = include_str!("../../docs/data.md");

#[test]
fn guide_brings_back_a_file_the_next_day_and_a_cluster_from_an_export() {
    let Some(lan) = Lan::new(3) else { return };
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    fs::create_dir(home.join("my-notes")).unwrap();
    fs::write(home.join("my-notes/todo.txt"), "milk").unwrap();
    fs::write(home.join("my-notes/diary.txt"), "Monday").unwrap();
    set_clock(home, "+0");
    let mut nodes = [(1, "kitchen"), (2, "attic")].map(|(host, name)| {
        let mut node = Node::new(&lan, host, name, "programs = \"cluster\"");
        node.prepare(&movable_clock(home));
        node.start();
        node
    });
    let [kitchen, attic] = &nodes;
    pair(attic, kitchen);

    follow(kitchen, home, "covey start notes");
    assert_eq!(served(attic, "todo.txt"), "milk");
    await_newest(kitchen, "notes", |newest| newest["nodes"].as_array().unwrap().len() == 2);
    assert_eq!(first_listing(kitchen, attic, home), "diary.txt todo.txt\n");
    set_clock(home, "+8h");
    let folder = data_folder(&nodes);
    fs::remove_file(folder.join("todo.txt")).unwrap();
    await_newest(attic, "notes", |newest| newest["files"] == 1);
    set_clock(home, "+26h");
    for node in &nodes {
        // A node treats a jump of its clock as a sleep.
        eventually("both computers are awake", PATIENCE, || {
            let members = node.get("node.list", &json!({}));
            let is_awake = members.as_array().unwrap().iter().all(|it| it["state"] == "alive");
            is_awake.then_some(()).ok_or_else(|| members.to_string())
        });
    }
    // This change is probably in no snapshot yet, so the restore has to take one.
    fs::write(folder.join("diary.txt"), "Monday, Tuesday").unwrap();

    let output = follow(attic, home, "covey data ls notes\n");
    assert!(output.contains("removed  todo.txt"), "{output}");
    assert_eq!(served(kitchen, "todo.txt"), "milk");
    assert_eq!(served(kitchen, "diary.txt"), "Monday, Tuesday");
    follow(kitchen, home, "covey data ls notes yesterday");
    assert_eq!(fs::read_to_string(home.join("old-notes/diary.txt")).unwrap(), "Monday");

    // The third night reuses the folder of the first.
    for _night in 0..3 {
        follow(kitchen, home, "covey data export");
    }
    nodes.iter_mut().for_each(Node::kill);
    drop(nodes);
    let mut studio = Node::new(&lan, 3, "studio", "");
    studio.start();
    follow(&studio, home, "covey data import");
    assert_eq!(served(&studio, "todo.txt"), "milk");
    assert_eq!(served(&studio, "diary.txt"), "Monday, Tuesday");
}

#[test]
fn emptied_folder_comes_back_and_a_damaged_snapshot_yields_its_intact_files() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    let out = tempfile::tempdir().unwrap();
    let path = |name: &str| out.path().join(name).display().to_string();
    let program = format!(
        r#"cd "$COVEY_DATA"; head -c 3000000 /dev/urandom >new; echo ann >customers; mv new orders
        until [ -e {} ]; do sleep 0.1; done; rm ./*; exec sleep 900"#,
        path("bug")
    );
    node.does(&["start", "shop", "--keep-data", "--", "sh", "-c", &program]);
    let full = await_newest(node, "shop", |newest| newest["size"] == 3_000_004);
    let full = full["id"].as_str().unwrap();

    fs::write(path("bug"), "").unwrap();
    await_newest(node, "shop", |newest| newest["files"] == 0);

    node.does(&["data", "get", "shop", full, &path("all")]);
    assert_eq!(fs::read(path("all/orders")).unwrap().len(), 3_000_000);
    let again = node.cli(&["data", "get", "shop", full, &path("all")]);
    assert!(again.code == Some(1) && again.stderr.contains("never replaces"), "{}", again.stderr);
    let lacking = node.cli(&["data", "restore", "shop", "newest", "--path", "orders"]);
    assert!(lacking.stderr.contains("the latest that has it is"), "{}", lacking.stderr);

    fs::write(largest_file(&node.data().join("content")), "damaged").unwrap();
    let damaged = node.cli(&["data", "get", "shop", full, &path("rest")]);
    assert_eq!((damaged.code, &damaged.json["left_out"]["paths"]), (Some(1), &json!(["orders"])));
    assert_eq!(fs::read_to_string(path("rest/customers")).unwrap(), "ann\n");
    let instance = node.agent("shop")["since"].clone();
    assert_eq!(node.cli(&["data", "restore", "shop", full]).code, Some(1));
    assert_eq!(node.agent("shop")["since"], instance, "it has not even stopped");
}

/// Runs the block of the guide whose first command begins with `first`; returns its output.
fn follow(node: &Node, home: &Path, first: &str) -> String {
    let rest = &GUIDE[GUIDE.find(&format!("```console\n$ {first}")).unwrap() + 3..];
    let lines = rest[..rest.find("```").unwrap()].lines().filter_map(|it| it.strip_prefix("$ "));
    let script = lines.collect::<Vec<_>>().join("\n").replace("/mnt/backup", "backup");
    let (done, output) = node.shell(home, &format!("exec 2>&1\nset -ex\n{script}"));
    assert!(done, "{output}");
    output
}

/// Starts a program on `target` from the folder `my-notes` of `asked`; returns the files at its starts.
fn first_listing(asked: &Node, target: &Node, home: &Path) -> String {
    let [folder, report] = ["my-notes", "listing"].map(|it| home.join(it).display().to_string());
    let program = r#"echo $(ls "$COVEY_DATA") >>"$0"; exec sleep 900"#;
    let start = ["start", "lister", "--keep-data", "--data-from", &folder, "--on", target.name()];
    asked.does(&[&start[..], &["--", "sh", "-c", program, &report]].concat());
    let (listing, _) = eventually("it lists its files", PATIENCE, || {
        fs::read_to_string(&report).ok().filter(|it| it.ends_with('\n')).ok_or_else(String::new)
    });
    asked.does(&["agent", "rm", "lister"]);
    listing
}

/// Returns a file as the agent `notes` serves it.
fn served(node: &Node, file: &str) -> String {
    let fetch = "import sys, urllib.request as web
host = sys.argv[1].removeprefix('http://')
address = 'http://127.0.0.1:' + host.split(':')[1] + '/' + sys.argv[2]
direct = web.build_opener(web.ProxyHandler({}))
print(direct.open(web.Request(address, headers={'Host': host})).read().decode(), end='')";
    let script = format!("exec 2>&1; python3 -c \"{fetch}\" \"$(covey url notes)\" {file}");
    let (text, _) = eventually("notes serves the file", PATIENCE, || {
        let (done, output) = node.shell(Path::new("/"), &script);
        if done { Ok(output) } else { Err(output) }
    });
    text
}

/// Waits until the newest snapshot of an agent fits, and returns it.
fn await_newest(node: &Node, name: &str, fits: impl Fn(&Value) -> bool) -> Value {
    let (newest, _) = eventually("the newest snapshot fits", PATIENCE, || {
        let history = node.get("data.history", &json!({ "name": name }));
        let newest = &history["snapshots"][0];
        if newest["standing"] == "newest" && fits(newest) {
            Ok(newest.clone())
        } else {
            Err(history.to_string())
        }
    });
    newest
}

/// Returns the folder in which the agent `notes` runs.
fn data_folder(nodes: &[Node]) -> PathBuf {
    let home = nodes[0].agent("notes")["node"].clone();
    nodes.iter().find(|node| home == node.id()).unwrap().data().join("data/notes/files")
}

/// Returns the commands after which the wall clock of a node follows [`set_clock`].
fn movable_clock(folder: &Path) -> String {
    format!(
        "export LD_PRELOAD=\"$(faketime -m -f +0 printenv LD_PRELOAD)\" NO_FAKE_STAT=1 \
         FAKETIME_TIMESTAMP_FILE={} FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1",
        folder.join("clock").display()
    )
}

fn set_clock(folder: &Path, offset: &str) {
    fs::write(folder.join("clock.new"), offset).unwrap();
    fs::rename(folder.join("clock.new"), folder.join("clock")).unwrap();
}

fn largest_file(folder: &Path) -> PathBuf {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let files = paths.map(|path| if path.is_dir() { largest_file(&path) } else { path });
    files.max_by_key(|path| fs::metadata(path).map_or(0, |it| it.len())).unwrap_or_default()
}
