//! Backups of files that are on another computer than the admin that runs the backup.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use covey_cluster::{
    Cluster, EngineKind, Household, Image, Node,
    api::{DataHistory, Role},
    await_ok, await_state, pair_as,
};
use tempfile::TempDir;

const PASSWORD: &str = "correct horse battery staple";
const DUMP_ROWS: &str = "restic --no-cache -r repository dump --tag db latest /data/rows";

const COMPOSE_FILE: &str = "
services:
  web:
    image: REGISTRY/web:1
    stop_grace_period: 1s
    volumes: ['./data:/state', '../usb/photos:/photos']
x-covey:
  mounts: { ../usb/photos: stays_here }
";

#[test]
fn admin_without_room_backs_up_the_data_and_the_live_mount_of_a_member() {
    back_up_member(100);
}

#[test]
fn two_thousand_files_of_a_member_are_backed_up() {
    back_up_member(1_000);
}

#[test]
fn damaged_chunks_come_from_another_member() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let admin = &cluster.nodes[0];
    let scratch = tempfile::tempdir().unwrap();
    let folder = scratch.path();
    shell(folder, "mkdir data; head -c 3000000 /dev/urandom >data/rows");
    let data = folder.join("data").display().to_string();
    admin.cli_ok(&["start", "db", "--keep-data", "--data-from", &data, "--", "sleep", "900"]);
    await_state(
        "both nodes have the data",
        || admin.cli_as::<DataHistory>(&["data", "ls", "db"]),
        |history| {
            history
                .snapshots
                .first()
                .is_some_and(|newest| newest.nodes.len() == 2)
        },
    );

    shell(&admin.data(), "find content -type f -size +15k -exec truncate -s 9 {} +");
    set_up(admin, folder, "repository", &[]);

    shell(
        folder,
        "restic --no-cache -r repository dump --tag db latest /data/rows | cmp - data/rows",
    );
}

#[test]
fn unreadable_file_of_a_member_is_skipped_and_named() {
    let Some(cluster) = Cluster::without_root(2, 0) else {
        return;
    };
    let (admin, host) = (&cluster.nodes[0], &cluster.nodes[1]);
    let scratch = back_up_rows(admin, host);
    shell(&host.data(), "cd data/db/files; (umask 077; echo x >by-sudo); echo new >>rows");

    let output = admin.cli(&["backup", "now"]);

    assert!(output.stderr.contains("skipped by-sudo"), "{output:?}");
    assert!(output.stderr.contains("may be inconsistent"), "{output:?}");
    assert_eq!(shell(scratch.path(), DUMP_ROWS), "row\nnew\n");
}

#[test]
fn backup_follows_a_takeover() {
    let Some(cluster) = Cluster::without_root(2, 0) else {
        return;
    };
    let (admin, host) = (&cluster.nodes[0], &cluster.nodes[1]);
    let scratch = back_up_rows(admin, host);

    host.unplug();
    let output = admin.cli(&["backup", "now"]);

    // Without the successor, the copy would be older than the first backup, and not be stored.
    let count = "restic --no-cache -r repository snapshots --tag db | grep -c covey:agent=db";
    assert_eq!(shell(scratch.path(), count), "2\n", "{output:?}");
    assert_eq!(shell(scratch.path(), DUMP_ROWS), "row\n");
}

mod variants {
    use covey_cluster::{api::NodeState, until};
    use serde_json::json;

    use super::*;

    #[test]
    fn image_of_a_member_reaches_an_admin_that_runs_only_its_own_programs() {
        let Some((home, desk)) = Household::new(EngineKind::Docker) else {
            return;
        };
        let mut admin = Node::new(&home.lan, 2, "laptop", "programs = \"own\"");
        admin.start();
        pair_as(Role::Admin, &desk.node, &admin);

        home.registry.publish("base:1", Image::Busybox);
        let base = format!("{}/base:1", home.registry.address());
        desk.engine.run(&["create", "--name", "base", &base]);
        desk.engine.commit("base", "homemade", "BUILT=here");
        let text = "services: { tool: { image: 'homemade:1', restart: always } }";
        let file = home.write("tool/compose.yaml", text);
        desk.engine.compose(&file, &["up", "-d"]);
        desk.node.cli_ok(&["apply", "--yes", &file]);
        admin.await_running_on("tool", &desk.node);
        until("the image is pinned", || {
            let spec = admin.ask("agent.spec", &json!({ "name": "tool" }));
            spec.unwrap().to_string().contains("image_id")
        });
        desk.node.cli_ok(&["start", "single", "--image", "homemade:1"]);
        admin.await_running_on("single", &desk.node);

        let folder = &home.path("");
        set_up(&admin, folder, "repository", &[]);

        shell(folder, "restic --no-cache -r repository restore latest --tag tool -t new");
        shell(folder, "tar -tf new/images/*.tar manifest.json");
        shell(folder, "restic --no-cache -r repository restore latest --tag single -t single");
        shell(folder, "tar -tf single/images/*.tar manifest.json");
    }

    #[test]
    fn member_without_room_for_a_snapshot_is_backed_up() {
        let Some(cluster) = Cluster::new(2, 0) else { return };
        let (admin, host) = (&cluster.nodes[0], &cluster.nodes[1]);
        let scratch = back_up_rows(admin, host);
        host.configure(&["content.quota=1", "--here"]);
        shell(&host.data(), "cd data/db/files; head -c 8M /dev/urandom >film; echo new >>rows");

        let output = admin.cli(&["backup", "now"]);

        assert_eq!(shell(scratch.path(), DUMP_ROWS), "row\nnew\n", "{output:?}");
    }

    #[test]
    fn old_copy_does_not_become_the_latest_backup() {
        let Some(cluster) = Cluster::new(2, 0) else { return };
        let (admin, host) = (&cluster.nodes[0], &cluster.nodes[1]);
        let program = r#"echo row >"$COVEY_DATA/rows"; exec sleep 900"#;
        let host_id = host.id().to_string();
        let start = ["start", "db", "--on", &host_id, "--keep-data", "--takeover-after", "1h"];
        admin.cli_ok(&[start.as_slice(), &["--", "sh", "-c", program]].concat());
        admin.await_running_on("db", host);
        await_state(
            "both nodes have the data",
            || admin.cli_as::<DataHistory>(&["data", "ls", "db"]),
            |history| history.snapshots.iter().any(|snapshot| snapshot.nodes.len() == 2),
        );
        let scratch = tempfile::tempdir().unwrap();
        set_up(admin, scratch.path(), "repository", &[]);
        let list = "restic --no-cache --no-lock -r repository snapshots --json --tag db";
        let before = shell(scratch.path(), list);

        host.unplug();
        admin.await_member(host, NodeState::Down);
        let output = admin.cli(&["backup", "now"]);

        assert_eq!(output.code, Some(1), "{output:?}");
        assert_eq!(shell(scratch.path(), list), before);
    }
}

/// Starts the agent `db` on `host`, and makes the first backup. Returns the repository's parent.
fn back_up_rows(admin: &Node, host: &Node) -> TempDir {
    let scratch = tempfile::tempdir().unwrap();
    shell(scratch.path(), "mkdir data; echo row >data/rows; chmod -R a+rwX .");
    let (data, host_id) =
        (scratch.path().join("data").display().to_string(), host.id().to_string());
    let start = ["start", "db", "--on", &host_id, "--keep-data", "--takeover-after", "1s"];
    admin.cli_ok(&[start.as_slice(), &["--data-from", &data, "--", "sleep", "900"]].concat());
    admin.await_running_on("db", host);

    set_up(admin, scratch.path(), "repository", &[]);
    await_state(
        "both nodes have the data",
        || admin.cli_as::<DataHistory>(&["data", "ls", "db"]),
        |history| {
            history
                .snapshots
                .first()
                .is_some_and(|newest| newest.nodes.len() == 2)
        },
    );
    scratch
}

/// Backs up a stack with `count` small files in each mount. Its node has no root, and is no admin.
fn back_up_member(count: u32) {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let mut admin = Node::new(&home.lan, 2, "laptop", "");
    admin.start();
    pair_as(Role::Admin, &desk.node, &admin);
    admin.configure(&["content.quota=1", "--here"]);

    // The mount point has an empty folder of the same name, as Docker leaves one.
    let folder = &home.path("");
    shell(folder, "mkdir -p album/data disk/photos usb/photos; mount --bind disk usb");
    for mount in ["album/data", "usb/photos"] {
        fill(&home.path(mount), count);
    }
    home.registry.publish("web:1", Image::Busybox);
    let file = home.write("album/compose.yaml", COMPOSE_FILE);
    desk.node.cli_ok(&["apply", "--yes", &file]);
    admin.await_running_on("album", &desk.node);

    // The repository lies within the mount, under another path.
    let choice = format!("album:{}", home.path("usb/photos").display());
    set_up(&admin, folder, "disk/photos/repository", &["--include", &choice]);

    shell(folder, "restic --no-cache -r disk/photos/repository restore latest --tag album -t new");
    assert_same_files(&home.path("album/data"), &only_entry(&home.path("new/data/mounts")));
    let photos = only_entry(&home.path("new/live"));
    assert_same_files(&home.path("usb/photos"), &photos);
    assert!(!photos.join("repository").exists());
    assert_eq!(shell(folder, "find new -type d ! -newermt 2000-01-01"), "");

    shell(folder, "umount --lazy usb");
    let output = admin.cli(&["backup", "now"]);
    assert_eq!(output.code, Some(1), "{output:?}");
    await_ok("the backup names the disk", || {
        let status = admin.cli_ok(&["backup"]).to_string();
        if status.contains("/usb is not mounted") {
            Ok(())
        } else {
            Err(status)
        }
    });
}

/// Fills a folder with files that only the user of a container may read.
fn fill(folder: &Path, count: u32) {
    let script = format!(
        "mkdir small; head -c {count}0000 /dev/urandom | split -b 10000 -a 4 - small/
        head -c 5000000 /dev/urandom >large; ln -s /etc/shadow link
        chown -hR 999:998 .; chmod -R go= ."
    );
    shell(folder, &script);
}

/// Sets up a backup, and waits for its first run.
fn set_up(admin: &Node, folder: &Path, repository: &str, options: &[&str]) {
    let [repository, password] =
        [repository, "password"].map(|name| folder.join(name).display().to_string());
    fs::write(&password, PASSWORD).unwrap();
    admin.cli_ok(
        &[&["backup", "setup", &repository, "--password-file", &password], options].concat(),
    );
}

fn assert_same_files(original: &Path, copy: &Path) {
    let script = "find . -name repository -prune -o -printf '%p %U:%G %m %l\\n' \
                  -type f -printf '%p %T@\\n' | sort; cat large small/* | cksum";
    assert_eq!(shell(original, script), shell(copy, script));
}

fn only_entry(folder: &Path) -> PathBuf {
    fs::read_dir(folder).unwrap().next().unwrap().unwrap().path()
}

fn shell(folder: &Path, script: &str) -> String {
    let output = Command::new("sh")
        .args(["-ec", script])
        .current_dir(folder)
        .env("RESTIC_PASSWORD", PASSWORD)
        .output()
        .unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}
