//! Release without a running node, as when the package is removed.
//!
//! The command runs as root, and the node's folder belongs to a user who cannot read the stack's.

mod variants;

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    process::{Command, Stdio},
};

use covey_cluster::{Computer, EngineKind, Household};

use super::{NOTES, assert_private_files, start_notes};

#[test]
fn stack_outlives_a_node_that_does_not_run() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    adopt_notes(&home, &desk);
    let row = desk.site(8080).add_row();
    desk.node.kill();

    let (code, output) = leave(&desk);

    assert_eq!(code, Some(0), "{output}");
    assert_eq!(containers_of_covey(&desk), "");
    let mut search = Command::new("find");
    search
        .arg(desk.node.data())
        .args(["-maxdepth", "2", "-user", "root", "!", "-type", "s"]);
    assert_eq!(String::from_utf8(search.output().unwrap().stdout).unwrap(), "");

    reboot_without_covey(&mut desk);
    assert_eq!(desk.site(8080).rows(), [row].into());
    assert_private_files(&desk, "first");
}

/// Adopts the stack `notes` from a folder that is closed to the node.
fn adopt_notes(home: &Household, desk: &Computer) {
    start_notes(home, desk, NOTES);
    fs::set_permissions(home.path("notes"), fs::Permissions::from_mode(0o700)).unwrap();
    desk.node.cli_ok(&["adopt", "notes", "--yes"]);
}

/// Runs the command of the package's removal, and returns its exit code and all its output.
fn leave(computer: &Computer) -> (Option<i32>, String) {
    run(computer, leaving_command(computer))
}

fn leaving_command(computer: &Computer) -> Command {
    let mut command = computer.node.covey();
    command.args(["release", "--all", "--yes", "--leaving"]);
    command
}

/// Runs a command of root on a computer, and returns its exit code and all its output.
fn run(Computer { engine, node }: &Computer, mut command: Command) -> (Option<i32>, String) {
    command
        .env("DOCKER_HOST", engine.address())
        .env_remove("COVEY_LOG")
        .stdin(Stdio::null());
    let output = node.lan().inside(node.host(), || command.output()).unwrap();
    let text = String::from_utf8([output.stderr, output.stdout].concat()).unwrap();
    println!("{text}");
    (output.status.code(), text)
}

/// Returns the names of the containers that Covey runs.
fn containers_of_covey(computer: &Computer) -> String {
    computer
        .engine
        .run(&["ps", "--format", "{{.Names}}", "-f", "label=covey.agent"])
}

fn reboot_without_covey(computer: &mut Computer) {
    computer.engine.cut_power();
    computer.engine.start(&computer.node);
}
