//! An admin manages the stacks of another computer. `attic` gives the commands, and cannot see the
//! files of `desk`.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
    path::Path,
};

use covey_cluster::{Computer, EngineKind, Household, api::ListNodes, until};

use super::{NOTES, assert_private_files, run_in_web, start_notes};

#[test]
fn admin_adopts_edits_backs_up_and_releases_on_a_computer_that_agrees() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let text = NOTES.replace("restart: always", "environment: ['KEY=${KEY}']");
    let file = start_notes(&home, &desk, &text);
    let attic = home.pair_second(&desk);
    until("attic lists the stack", || run(&attic, "covey adopt").1.contains("notes"));

    let (succeeded, output) = run(&attic, "covey adopt notes --dry-run");
    assert!(!succeeded && output.contains("desk hasn't agreed"), "{output}");

    // The shell of the admin has a variable for which the other computer asks.
    agree(&desk, &attic, "on");
    run_ok(&attic, "KEY=private covey adopt notes --yes");
    attic.node.await_running_on("notes", &desk.node);
    assert_eq!(run_in_web(&desk, "echo key=$KEY"), "key=");
    assert_private_files(&desk, "first");

    // Only the home can create a folder beside the compose file, and grant it.
    let editor = r#"EDITOR="sed -i 's|uploads:/uploads|&\", \"./more:/more|'""#;
    run_ok(&attic, &format!("{editor} covey stack edit notes --yes"));
    run_ok(&attic, "covey stack save notes --yes");
    assert!(fs::read_to_string(&file).unwrap().contains("./more:/more"));
    run_in_web(&desk, "echo kept > /more/file");
    assert!(home.path("notes/more/file").exists());

    let usb = home.path("usb");
    fs::create_dir(&usb).unwrap();
    fs::set_permissions(&usb, Permissions::from_mode(0o777)).unwrap();
    run_ok(&attic, &format!("covey backup setup {} --on desk --detach", usb.display()));
    assert!(usb.join("config").exists());
    until("attic names the computer with the backup", || {
        run(&attic, "covey backup").1.contains("usb on desk")
    });

    agree(&desk, &attic, "off");
    let (succeeded, output) = run(&attic, "covey release notes --yes");
    assert!(!succeeded && output.contains("covey node manage on"), "{output}");

    agree(&desk, &attic, "on");
    run_ok(&attic, "covey release notes --yes");
    desk.engine.compose(&file, &["up", "-d"]);
    assert_private_files(&desk, "first");
    assert_eq!(run_in_web(&desk, "cat /more/file"), "kept");
}

/// Gives or withdraws the consent of `computer`, and waits until `admin` knows.
pub(super) fn agree(computer: &Computer, admin: &Computer, choice: &str) {
    computer.node.cli_ok(&["node", "manage", choice]);
    until("the admin knows of the choice", || {
        let nodes = admin.node.request(&ListNodes {});
        nodes.iter().any(|node| node.managed) == (choice == "on")
    });
}

fn run(computer: &Computer, line: &str) -> (bool, String) {
    computer.node.shell(Path::new("/"), &format!("{line} 2>&1"))
}

pub(super) fn run_ok(computer: &Computer, line: &str) {
    let (succeeded, output) = run(computer, line);
    assert!(succeeded, "{line}: {output}");
}
