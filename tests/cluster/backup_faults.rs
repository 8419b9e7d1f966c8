//! Faults of the backup: each gives a problem that clears, and costs no earlier backup.

use std::{
    fs,
    path::Path,
    process::Command,
    time::{Duration, Instant},
};

use covey_cluster::{
    Lan, Node,
    api::{
        BackupOutcome, BackupStep, BackupView, CheckBackup, GetBackup, NodeState, ProblemKind,
        RaftRole, Role, StartBackup,
    },
    eventually, pair, pair_as, until,
};
use serde_json::json;
use tempfile::TempDir;

const PASSWORD: &str = "correct-horse-battery";
const TOKEN: &str = "token-of-the-notes";
const TIMEOUT: Duration = Duration::from_mins(3);

#[test]
fn faults_of_the_target_are_reported_and_cost_no_backup() {
    let Some(lan) = Lan::new(1) else { return };
    let disk = Disk::new();
    let mut node = Node::new(&lan, 1, "kitchen", "");
    node.start();
    start_notes(&node);
    disk.set_up(&node);

    disk.shell("umount usb");
    expect_failure(&node, "mounted");
    assert_eq!(disk.shell("ls usb"), "");
    disk.shell("mount --bind device usb");
    await_backup(&node, |view| view.is_healthy);

    write_notes(&node, 4);
    disk.shell("head -c 1M /dev/zero >usb/gap; ! cat /dev/zero >usb/filler; rm usb/gap");
    expect_failure(&node, "full");
    disk.expect_intact();
    disk.shell("rm usb/filler");
    assert!(back_up(&node).is_healthy);
    node.await_no_problem(ProblemKind::BackupFailed);

    disk.flip_byte("data/*/*");
    assert_eq!(check(&node), BackupOutcome::Damaged);
    assert!(node.await_problem(ProblemKind::DataDamaged).detail.contains("notes"));
    await_backup(&node, |view| view.agents[0].taken.is_some());
    assert_eq!(check(&node), BackupOutcome::Complete);
    node.await_no_problem(ProblemKind::DataDamaged);
    disk.expect_intact();

    disk.shell("echo other >new; restic key passwd --new-password-file new");
    expect_failure(&node, "password");
    node.ask("backup.edit", &json!({ "password": "other" })).unwrap();
    await_backup(&node, |view| view.is_healthy);

    fs::write(disk.path().join("log"), node.log()).unwrap();
    let search = format!(
        "grep -rlsF -D skip -e {PASSWORD} -e {TOKEN} usb log {} || true",
        node.data().display()
    );
    assert_eq!(disk.shell(&search), "");
}

#[test]
fn kill_during_a_backup_or_its_pruning_costs_no_backup() {
    let Some(lan) = Lan::new(1) else { return };
    let disk = Disk::new();
    let mut node = Node::new(&lan, 1, "kitchen", "");
    node.start();
    start_notes(&node);
    disk.set_up(&node);

    for step in [BackupStep::Agents, BackupStep::Pruning] {
        eventually("a backup is interrupted", TIMEOUT, || {
            write_notes(&node, 8);
            kill_during(&mut node, step);
            node.start();
            let outcome = await_backup(&node, |_| true).last_run.unwrap().outcome;
            if outcome == BackupOutcome::Interrupted {
                Ok(())
            } else {
                Err(format!("{outcome:?}"))
            }
        });

        assert!(
            node.await_problem(ProblemKind::BackupFailed)
                .text
                .contains("interrupted")
        );
        disk.expect_intact();
        node.await_running("notes");
        assert!(back_up(&node).is_healthy);
    }
    assert_eq!(disk.shell("ls usb/covey/locks"), "");
}

#[test]
fn later_admin_makes_up_the_night_that_another_has_missed() {
    let Some(lan) = Lan::new(2) else { return };
    let disk = Disk::new();
    let [mut kitchen, mut attic] =
        [(1, "kitchen"), (2, "attic")].map(|(host, name)| Node::new(&lan, host, name, ""));
    kitchen.start();
    attic.start();
    disk.set_up(&kitchen);
    pair_as(Role::Admin, &attic, &kitchen);
    until("the new admin has the password", || attic.ask("backup.sheet", &json!({})).is_ok());
    assert_eq!(back_up(&attic).last_run.unwrap().node, kitchen.id());
    attic.ask("backup.open", &json!({})).unwrap();

    kitchen.kill();
    attic.kill();
    attic.prepare(&format!("export {} FAKETIME=+30h", attic.faketime_variables()));
    attic.start();

    let view = await_backup(&attic, |view| view.last_run.as_ref().unwrap().node == attic.id());
    assert!(view.is_healthy, "{view:?}");
}

mod variants {
    use super::*;

    #[test]
    fn flipped_byte_in_the_key_or_the_config_is_repaired() {
        let Some(lan) = Lan::new(1) else { return };
        let disk = Disk::new();
        let mut node = Node::new(&lan, 1, "kitchen", "");
        node.start();
        start_notes(&node);
        disk.set_up(&node);

        for file in ["keys/*", "config"] {
            disk.flip_byte(file);
            assert_eq!(back_up(&node).last_run.unwrap().outcome, BackupOutcome::Complete);
            node.await_problem(ProblemKind::DataDamaged);
            disk.expect_intact();
            assert_eq!(check(&node), BackupOutcome::Complete);
        }

        disk.shell("rm usb/covey/snapshots/*");
        assert_eq!(check(&node), BackupOutcome::Damaged);
    }

    #[test]
    fn backup_is_set_up_and_complete_without_a_majority() {
        let Some(lan) = Lan::new(2) else { return };
        let disk = Disk::new();
        let [mut kitchen, mut attic] = [(1, "kitchen"), (2, "attic")]
            .map(|(host, name)| Node::new(&lan, host, name, "programs = \"own\""));
        kitchen.start();
        attic.start();
        pair_as(Role::Admin, &attic, &kitchen);
        attic.await_raft_group("it is a learner", |group| group.role == RaftRole::Learner);
        start_notes(&attic);

        kitchen.unplug();
        attic.await_member(&kitchen, NodeState::Down);
        attic.await_reachable_voters(0);

        disk.set_up(&attic);
        disk.expect_intact();
    }

    #[test]
    fn repeated_change_of_the_password_removes_the_old_one() {
        let Some(lan) = Lan::new(1) else { return };
        let disk = Disk::new();
        let mut node = Node::new(&lan, 1, "kitchen", "");
        node.start();
        disk.set_up(&node);

        // An interrupted change leaves both passwords.
        disk.shell("echo other >new; restic key add --new-password-file new");
        node.ask("backup.edit", &json!({ "password": "other" })).unwrap();

        assert!(await_backup(&node, |_| true).is_healthy);
        disk.shell("! restic --no-lock snapshots");
    }

    #[test]
    fn restore_from_the_folder_of_another_admin_outlasts_a_cut_cable() {
        let Some(lan) = Lan::new(2) else { return };
        let disk = Disk::new();
        let [mut kitchen, mut attic] = [(1, "kitchen"), (2, "attic")]
            .map(|(host, name)| Node::new(&lan, host, name, "programs = \"own\""));
        kitchen.start();
        attic.start();
        start_notes(&kitchen);
        write_notes(&kitchen, 48);
        disk.set_up(&kitchen);
        pair_as(Role::Admin, &attic, &kitchen);
        attic.await_cli(&["backup", "ls"]);
        lan.limit(kitchen.host(), 40);

        let copy = disk.path().join("copy");
        std::thread::scope(|scope| {
            scope.spawn(|| attic.cli_ok(&["backup", "get", "notes", copy.to_str().unwrap()]));
            until("the download is under way", || {
                let status = attic.ask("backup.restore_status", &json!({})).unwrap();
                status["transfer"]["done_bytes"].as_u64() > Some(0)
            });

            kitchen.unplug();
            until("the node retries", || attic.log().contains("unreachable; retrying"));
            kitchen.plug();
        });

        let photos = kitchen.data().join("data/notes/files/photos");
        disk.shell(&format!("cmp {} $(find copy -name photos)", photos.display()));
    }

    #[test]
    fn backup_is_partial_until_the_computer_of_an_agent_returns() {
        let Some(lan) = Lan::new(2) else { return };
        let disk = Disk::new();
        let [mut kitchen, mut attic] = [(1, "kitchen"), (2, "attic")]
            .map(|(host, name)| Node::new(&lan, host, name, "programs = \"own\""));
        kitchen.start();
        attic.start();
        pair(&attic, &kitchen);
        start_notes(&attic);
        kitchen.await_running("notes");
        disk.set_up(&kitchen);
        let taken = kitchen.agent("notes").backup.unwrap().taken;

        attic.unplug();
        kitchen.await_member(&attic, NodeState::Down);
        assert_eq!(back_up(&kitchen).agents[0].taken, taken);
        assert!(
            kitchen
                .await_problem(ProblemKind::BackupFailed)
                .detail
                .contains("notes")
        );

        attic.plug();
        await_backup(&attic, |view| view.is_healthy && view.agents[0].taken > taken);
    }
}

/// Small disk in memory, which is mounted at `usb` and keeps its files at `device`.
struct Disk(TempDir);

impl Disk {
    fn new() -> Self {
        let disk = Self(tempfile::tempdir().unwrap());
        disk.shell(
            "mkdir device usb; mount -t tmpfs -o size=128m usb device; mount --bind device usb",
        );
        disk
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    /// Sets up the backup, and waits for the first one.
    fn set_up(&self, node: &Node) {
        let folder = self.path().join("usb/covey");
        let password = self.path().join("password");
        fs::write(&password, PASSWORD).unwrap();
        node.cli_ok(&[
            "backup",
            "setup",
            folder.to_str().unwrap(),
            "--password-file",
            password.to_str().unwrap(),
        ]);
    }

    /// Changes the largest file of the repository that matches `pattern`.
    fn flip_byte(&self, pattern: &str) {
        let name = self.shell(&format!("ls -S usb/covey/{pattern} | head -1"));
        let path = self.path().join(name.trim());
        let mut bytes = fs::read(&path).unwrap();
        let index = bytes.len() * 2 / 3;
        bytes[index] ^= 1;
        fs::write(path, bytes).unwrap();
    }

    fn expect_intact(&self) {
        self.shell("restic --no-lock check --read-data");
        assert_eq!(self.shell("restic --no-lock -q dump --tag notes latest /data/todo"), "milk\n");
    }

    fn shell(&self, script: &str) -> String {
        let output = Command::new("sh")
            .args(["-ec", script])
            .current_dir(self.path())
            .envs([("RESTIC_REPOSITORY", "usb/covey"), ("RESTIC_PASSWORD", PASSWORD)])
            .env("RESTIC_CACHE_DIR", self.path())
            .output()
            .unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        self.shell("umount -l usb device || true");
    }
}

/// Starts the agent `notes`, with a file and a secret.
fn start_notes(node: &Node) {
    node.ask("secret.set", &json!({ "name": "TOKEN", "value": TOKEN }))
        .unwrap();
    let program = r#"echo milk >"$COVEY_DATA/todo"; echo ready; exec sleep 900"#;
    node.cli_ok(&["start", "notes", "--keep-data", "--secret", "TOKEN", "--", "sh", "-c", program]);
    node.await_log_line("notes", "ready");
}

/// Replaces a file of `notes` with data that cannot be compressed.
fn write_notes(node: &Node, mib: u32) {
    node.await_running("notes");
    let script = format!("head -c {mib}M /dev/urandom >data/notes/files/photos");
    assert!(node.shell(&node.data(), &script).0);
}

/// Starts a backup, and kills the node in `step`, or at the end if that step was too short.
fn kill_during(node: &mut Node, step: BackupStep) {
    node.request(&StartBackup {});
    let deadline = Instant::now() + TIMEOUT;
    while let Some(progress) = node.request(&GetBackup {}).progress {
        if (progress.step == step && progress.bytes > 0) || Instant::now() > deadline {
            break;
        }
    }
    node.kill();
}

fn back_up(node: &Node) -> BackupView {
    // A retry may be running.
    node.await_reply(&StartBackup {});
    await_backup(node, |_| true)
}

fn check(node: &Node) -> BackupOutcome {
    node.await_reply(&CheckBackup { all: true });
    await_backup(node, |_| true).last_check.unwrap().outcome
}

fn expect_failure(node: &Node, cause: &str) {
    let view = back_up(node);
    assert!(!view.is_healthy && view.agents[0].taken.is_some(), "{view:?}");
    let problem = node.await_problem(ProblemKind::BackupFailed);
    assert!(problem.detail.contains(cause), "{problem:?}");
}

/// Waits until no work is running and the state meets `condition`.
fn await_backup(node: &Node, condition: impl Fn(&BackupView) -> bool) -> BackupView {
    let (view, _) = eventually("the backup has the expected state", TIMEOUT, || {
        let view = node.request(&GetBackup {});
        if view.progress.is_none() && condition(&view) {
            Ok(view)
        } else {
            Err(format!("{view:?}"))
        }
    });
    view
}
