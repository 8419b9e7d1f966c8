//! Removal of Covey after a takeover, with damaged stores, and with an interruption.

use std::{env, fs, os::unix::fs::PermissionsExt as _, path::Path, process::Command};

use covey_cluster::{Computer, EngineKind, Household, Image, until};

use super::{adopt_notes, containers_of_covey, leave, leaving_command, reboot_without_covey, run};

#[test]
fn outdated_folders_are_named_until_the_newest_data_is_reachable() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    adopt_notes(&home, &desk);
    let mut attic = home.pair_second(&desk);
    let first = desk.site(8080).add_row();
    desk.node.await_cli(&["move", "notes", "attic"]);
    desk.node.await_running_on("notes", &attic.node);
    let second = attic.site(8080).add_row();
    desk.node.kill();
    attic.pull_plug();

    let (code, output) = leave(&desk);
    assert_eq!(code, Some(1), "{output}");
    assert!(output.contains("Its newest data is on attic"), "{output}");
    assert!(!desk.engine.run(&["ps"]).contains("notes"));

    attic.power_on();
    attic.node.await_running_on("notes", &attic.node);
    let (code, output) = leave(&desk);
    assert_eq!(code, Some(0), "{output}");
    assert_eq!(desk.site(8080).rows(), [first, second].into());
    until("attic has given the stack up", || {
        attic.node.agents().is_empty() && containers_of_covey(&attic).is_empty()
    });

    // A new installation leaves the stack to Compose.
    let third = desk.site(8080).add_row();
    desk.node.start();
    assert_eq!(leave(&desk).0, Some(0));
    assert!(desk.node.agents().is_empty());
    assert_eq!(desk.site(8080).rows(), [first, second, third].into());
}

#[test]
fn takeover_that_this_computer_has_missed_loses_nothing() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    adopt_notes(&home, &desk);
    let mut attic = home.pair_second(&desk);
    desk.node
        .await_agent("notes", "has a standby", |agent| agent.takeover.is_some());
    desk.pull_plug();
    attic.node.await_running_on("notes", &attic.node);
    let row = attic.site(8080).add_row();
    let (code, output) = leave(&attic);
    assert!(code == Some(1) && output.contains("notes belongs to desk"), "{output}");

    attic.pull_plug();
    desk.node.plug();
    desk.engine.start(&desk.node);
    let (code, output) = leave(&desk);
    assert!(code == Some(1) && output.contains("on this computer or on attic"), "{output}");
    assert!(!desk.engine.run(&["ps"]).contains("notes"));

    attic.power_on();
    attic.node.await_running_on("notes", &attic.node);
    let (code, output) = leave(&desk);
    assert_eq!(code, Some(0), "{output}");
    assert_eq!(desk.site(8080).rows(), [row].into());
}

#[test]
fn edited_stack_is_given_back_while_the_other_computer_is_off() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    adopt_notes(&home, &desk);
    let mut edit = desk.node.covey();
    edit.args(["stack", "edit", "notes", "--yes"]).env_remove("VISUAL");
    edit.env("EDITOR", "sed -i s/8080/8081/");
    assert_eq!(run(&desk, edit).0, Some(0));
    let row = desk.site(8081).add_row();
    let mut attic = home.pair_second(&desk);
    desk.node
        .await_agent("notes", "has a standby", |agent| agent.takeover.is_some());
    attic.pull_plug();
    desk.node
        .await_agent("notes", "has no standby", |agent| agent.takeover.is_none());
    desk.node.kill();

    let (code, output) = leave(&desk);

    assert!(code == Some(0) && output.contains("attic is offline"), "{output}");
    assert_eq!(desk.site(8081).rows(), [row].into());
}

#[test]
fn interrupted_command_is_completed_beside_a_damaged_raft_store() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    adopt_notes(&home, &desk);
    let row = desk.site(8080).add_row();
    power_cycle_without_covey(&mut desk);
    overwrite_files(&desk.node.data().join("group"));

    // This Compose ends the command between the release and the start.
    let script = "#!/bin/sh\ncase \"$*\" in *up*) kill -KILL $PPID ;; esac\n";
    let fake = home.write("bin/docker", script);
    fs::set_permissions(fake, fs::Permissions::from_mode(0o755)).unwrap();
    let mut command = leaving_command(&desk);
    command.env("PATH", format!("{}:{}", home.path("bin").display(), env::var("PATH").unwrap()));
    assert_eq!(run(&desk, command).0, None);
    let lock = fs::File::open(desk.node.data().join("lock")).unwrap();
    until("the temporary node has ended", || lock.try_lock_shared().is_ok());
    drop(lock);

    let (code, output) = leave(&desk);

    assert_eq!(code, Some(0), "{output}");
    assert_eq!(desk.site(8080).rows(), [row].into());
}

#[test]
fn stopped_stack_is_released_and_stays_stopped() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    adopt_notes(&home, &desk);
    desk.node.cli_ok(&["stop", "notes"]);
    power_cycle_without_covey(&mut desk);

    let (code, output) = leave(&desk);

    assert!(code == Some(0) && output.contains("stays stopped"), "{output}");
    assert!(!desk.engine.run(&["ps"]).contains("notes"));
}

#[test]
fn damaged_database_leaves_a_command_that_starts_the_stack() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    adopt_notes(&home, &desk);
    let row = desk.site(8080).add_row();
    power_cycle_without_covey(&mut desk);
    overwrite_files(&desk.node.data().join("covey.db"));
    overwrite_files(&desk.node.data().join("covey.db-wal"));

    let mut command = desk.node.covey();
    command.args(["release", "--all", "--yes"]);
    let (code, output) = run(&desk, command);

    assert_eq!(code, Some(1), "{output}");
    let advice = output.lines().find(|line| line.contains("--force-recreate")).unwrap();
    let has_plugin = desk.engine.try_run(&["compose", "version"]).is_ok();
    let program = if has_plugin { "docker compose" } else { "docker-compose" };
    let mut shell = Command::new("sh");
    shell.args(["-c", &advice.replace("docker compose", program)]);
    assert_eq!(run(&desk, shell).0, Some(0));
    reboot_without_covey(&mut desk);
    assert_eq!(desk.site(8080).rows(), [row].into());
    super::assert_private_files(&desk, "first");
}

#[test]
fn stacks_made_in_covey_start_in_order_with_the_home_of_their_user() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    home.registry.publish("web:1", Image::Busybox);
    let proxy = home.write(
        "proxy/compose.yaml",
        "services: { web: { image: 'REGISTRY/web:1', ports: ['8081:80'], volumes: ['rows:/data'] } }
volumes: { rows: {} }
networks: { default: { name: front } }",
    );
    let app = home.write(
        "app/compose.yaml",
        "services: { web: { image: 'REGISTRY/web:1', ports: ['8080:80'], volumes: ['~/rows:/data'] } }
networks: { default: { name: front, external: true } }",
    );
    fs::create_dir_all(home.path("ann/rows")).unwrap();
    desk.node.kill();
    desk.node
        .set_env("HOME", &desk.node.data().with_file_name("").to_string_lossy());
    desk.node.start();
    desk.node.cli_ok(&["stack", "add", "proxy", &proxy, "--yes"]);
    let mut apply = desk.node.covey();
    apply.args(["apply", &app, "--yes"]).env("HOME", home.path("ann"));
    assert_eq!(run(&desk, apply).0, Some(0));
    let rows = [8080, 8081].map(|port| (port, desk.site(port).add_row()));

    let (code, output) = leave(&desk);

    assert_eq!(code, Some(0), "{output}");
    assert_eq!(containers_of_covey(&desk), "");
    for (port, row) in rows {
        assert_eq!(desk.site(port).rows(), [row].into());
    }
}

#[test]
fn root_lends_no_rights_to_a_node_with_an_engine_of_its_own() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    adopt_notes(&home, &desk);

    // Without `DOCKER_HOST`, root does not know the node's socket as that of its own engine.
    let mut command = leaving_command(&desk);
    command.env_remove("DOCKER_HOST");
    let output = desk.node.lan().inside(desk.node.host(), || command.output()).unwrap();

    let report = String::from_utf8(output.stdout).unwrap();
    assert!(report.contains("did NOT start: Permission denied"), "{report}");
}

fn power_cycle_without_covey(computer: &mut Computer) {
    computer.pull_plug();
    computer.node.plug();
    computer.engine.start(&computer.node);
}

/// Replaces the contents of a file, or of all files in a folder.
fn overwrite_files(path: &Path) {
    if path.is_dir() {
        for entry in fs::read_dir(path).unwrap() {
            overwrite_files(&entry.unwrap().path());
        }
    } else if path.exists() {
        fs::write(path, [0x55; 8_192]).unwrap();
    }
}
