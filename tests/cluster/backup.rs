//! Snapshots and backups bring back a deleted file, an agent, and a whole cluster.

mod restore;
mod state;

use std::{
    fs,
    path::{Path, PathBuf},
};

use covey_cluster::{
    Cluster, Lan, Node,
    api::{GetDataHistory, NodeState, SnapshotStanding, SnapshotView, WrittenSnapshot},
    await_ok, await_state, from_json, named, pair,
};

const GUIDE: &str = concat!(
    include_str!("../../docs/how-to/keep-program-data.md"),
    include_str!("../../docs/how-to/restore-files.md"),
);

#[test]
fn guide_restores_a_file_the_next_day() {
    let Some(lan) = Lan::new(2) else { return };
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    fs::create_dir(home.join("my-notes")).unwrap();
    fs::write(home.join("my-notes/todo.txt"), "milk").unwrap();
    fs::write(home.join("my-notes/diary.txt"), "Monday").unwrap();
    set_clock(home, "+0");
    let nodes = [(1, "kitchen"), (2, "attic")].map(|(host, name)| {
        let mut node = Node::new(&lan, host, name, "programs = \"cluster\"");
        node.prepare(&movable_clock(&node, home));
        node.start();
        node
    });
    let [kitchen, attic] = &nodes;
    pair(attic, kitchen);

    run_guide_block(kitchen, home, "covey start notes");
    assert_eq!(fetch_served_file(attic, "todo.txt"), "milk");
    await_newest(kitchen, "notes", |newest| newest.nodes.len() == 2);
    assert_eq!(files_at_first_start(kitchen, attic, home), "diary.txt todo.txt\n");
    set_clock(home, "+8h");
    let folder = data_folder(&nodes);
    fs::remove_file(folder.join("todo.txt")).unwrap();
    await_newest(attic, "notes", |newest| newest.files == 1);
    set_clock(home, "+26h");
    for node in &nodes {
        // A node treats a jump of its clock as a sleep.
        for peer in &nodes {
            node.await_member(peer, NodeState::Alive);
        }
    }
    // This change is probably in no snapshot yet, so the restore has to take one.
    fs::write(folder.join("diary.txt"), "Monday, Tuesday").unwrap();

    let output = run_guide_block(attic, home, "covey data ls notes\n");
    assert!(output.contains("removed  todo.txt"), "{output}");
    assert_eq!(fetch_served_file(kitchen, "todo.txt"), "milk");
    assert_eq!(fetch_served_file(kitchen, "diary.txt"), "Monday, Tuesday");
    run_guide_block(kitchen, home, "covey data ls notes yesterday");
    assert_eq!(fs::read_to_string(home.join("old-notes/diary.txt")).unwrap(), "Monday");
}

#[test]
fn emptied_folder_is_recoverable_and_a_damaged_snapshot_yields_its_intact_files() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    let out = tempfile::tempdir().unwrap();
    let path = |name: &str| out.path().join(name).display().to_string();
    let program = format!(
        r#"cd "$COVEY_DATA"; head -c 3000000 /dev/urandom >new; mv new orders; echo ann >customers
        until [ -e {} ]; do sleep 0.1; done; rm ./*; exec sleep 900"#,
        path("bug")
    );
    node.cli_ok(&["start", "shop", "--keep-data", "--", "sh", "-c", &program]);
    let full_snapshot = await_newest(node, "shop", |newest| newest.size == 3_000_004);
    let full_snapshot = full_snapshot.id.as_str();

    fs::write(path("bug"), "").unwrap();
    await_newest(node, "shop", |newest| newest.files == 0);

    node.cli_ok(&["data", "get", "shop", full_snapshot, &path("all")]);
    assert_eq!(fs::read(path("all/orders")).unwrap().len(), 3_000_000);
    let second_get = node.cli(&["data", "get", "shop", full_snapshot, &path("all")]);
    assert!(
        second_get.code == Some(1) && second_get.stderr.contains("never replaces"),
        "{}",
        second_get.stderr
    );
    let restore_of_missing_path =
        node.cli(&["data", "restore", "shop", "newest", "--path", "orders"]);
    assert!(
        restore_of_missing_path.stderr.contains("the latest that has it is"),
        "{}",
        restore_of_missing_path.stderr
    );

    fs::write(largest_file(&node.data().join("content")), "damaged").unwrap();
    let damaged_get = node.cli(&["data", "get", "shop", full_snapshot, &path("rest")]);
    assert_eq!(damaged_get.code, Some(1));
    assert_eq!(from_json::<WrittenSnapshot>(&damaged_get.json).left_out.paths, ["orders"]);
    assert_eq!(fs::read_to_string(path("rest/customers")).unwrap(), "ann\n");
    let running_since = node.await_running("shop").since;
    assert_eq!(node.cli(&["data", "restore", "shop", full_snapshot]).code, Some(1));
    assert_eq!(node.agent("shop").since, running_since, "the agent has not even stopped");
}

/// Runs the console block of the guide whose first command begins with `first_command`. Returns the
/// output.
fn run_guide_block(node: &Node, home: &Path, first_command: &str) -> String {
    run_block(GUIDE, node, home, first_command)
}

/// Runs a console block of any guide, like [`run_guide_block`].
pub(crate) fn run_block(guide: &str, node: &Node, home: &Path, first_command: &str) -> String {
    let rest = &guide[guide.find(&format!("```console\n$ {first_command}")).unwrap() + 3..];
    let lines = rest[..rest.find("```").unwrap()]
        .lines()
        .filter_map(|line| line.strip_prefix("$ "));
    let script = lines.collect::<Vec<_>>().join("\n");
    let (succeeded, output) = node.shell(home, &format!("exec 2>&1\nset -ex\n{script}"));
    assert!(succeeded, "{output}");
    output
}

/// Starts a program on `target`, through `caller` and with the folder `my-notes` as its initial
/// data. Returns the names of the files that the program sees when it starts.
fn files_at_first_start(caller: &Node, target: &Node, home: &Path) -> String {
    let [folder, report] =
        ["my-notes", "listing"].map(|name| home.join(name).display().to_string());
    let program = r#"echo $(ls "$COVEY_DATA") >>"$0"; exec sleep 900"#;
    let start = ["start", "lister", "--keep-data", "--data-from", &folder, "--on", target.name()];
    caller.cli_ok(&[&start[..], &["--", "sh", "-c", program, &report]].concat());
    let listing = await_ok("it lists its files", || {
        fs::read_to_string(&report)
            .ok()
            .filter(|text| text.ends_with('\n'))
            .ok_or_else(String::new)
    });
    caller.cli_ok(&["agent", "rm", "lister"]);
    listing
}

/// Returns a file as the agent `notes` serves it.
fn fetch_served_file(node: &Node, file: &str) -> String {
    let fetch = "import sys, urllib.request as web
host = sys.argv[1].removeprefix('http://')
address = 'http://127.0.0.1:' + host.split(':')[1] + '/' + sys.argv[2]
direct = web.build_opener(web.ProxyHandler({}))
print(direct.open(web.Request(address, headers={'Host': host})).read().decode(), end='')";
    let script = format!("exec 2>&1; python3 -c \"{fetch}\" \"$(covey url notes)\" {file}");
    await_ok("notes serves the file", || {
        let (succeeded, output) = node.shell(Path::new("/"), &script);
        if succeeded { Ok(output) } else { Err(output) }
    })
}

/// Waits until the newest snapshot of an agent satisfies `is_expected`, and returns the snapshot.
fn await_newest(
    node: &Node,
    name: &str,
    is_expected: impl Fn(&SnapshotView) -> bool,
) -> SnapshotView {
    let first = || {
        node.await_reply(&GetDataHistory { name: named(name) })
            .snapshots
            .into_iter()
            .next()
    };
    let fits = |snapshot: &SnapshotView| {
        snapshot.standing == SnapshotStanding::Newest && is_expected(snapshot)
    };
    await_state("the newest snapshot fits", first, |first| first.as_ref().is_some_and(fits))
        .unwrap()
}

/// Returns the folder in which the agent `notes` runs.
fn data_folder(nodes: &[Node]) -> PathBuf {
    let node_id = nodes[0].await_running("notes").node.unwrap();
    nodes
        .iter()
        .find(|node| node_id == node.id())
        .unwrap()
        .data()
        .join("data/notes/files")
}

/// Returns the shell commands that make the wall clock of a node follow [`set_clock`].
fn movable_clock(node: &Node, folder: &Path) -> String {
    format!(
        "export {} FAKETIME_TIMESTAMP_FILE={} FAKETIME_NO_CACHE=1",
        node.faketime_variables(),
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
    files
        .max_by_key(|path| fs::metadata(path).map_or(0, |metadata| metadata.len()))
        .unwrap_or_default()
}
