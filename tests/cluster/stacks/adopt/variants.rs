//! Failed adoptions, stacks that are down, Compose by habit, and the kinds of release.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};

use covey_cluster::{
    Computer, EngineKind, Household, Image,
    api::{DataHistory, GetLoad, ListContainers, ListFoundStacks, ProblemKind, WorkloadKind},
    until,
};

use super::{
    NOTES, assert_private_files, press_in_browser, run_in_web, start_notes, write_private_files,
    writes_during,
};

#[test]
fn failed_adoption_is_undone_and_the_next_keeps_the_running_image() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let file = start_notes(&home, &desk, NOTES);
    run_in_web(&desk, "echo text > /written");
    let id = desk.engine.compose(&file, &["ps", "-q"]);
    let format = "{{.Name}} {{.State.Status}} {{.HostConfig.RestartPolicy.Name}}";
    let describe = || desk.engine.run(&["inspect", "-f", format, id.trim()]);
    let before = describe();

    for command in ["[/missing]", "[sh, -c, 'sleep 1; exit 3']"] {
        let broken = NOTES.replace("    restart", &format!("    command: {command}\n    restart"));
        home.write("notes/compose.yaml", &broken);

        let output = desk.node.cli(&["adopt", "notes", "--yes"]);

        assert!(output.stderr.contains("Compose manages it, as before"), "{output:?}");
        assert_eq!(describe(), before);
        assert!(desk.node.agents().is_empty());
    }

    home.write("notes/compose.yaml", NOTES);
    home.registry.publish_version("web:1", Image::Busybox, "2", "");
    desk.engine.compose(&file, &["pull"]);
    let writes = writes_during(&desk, || {
        assert!(
            desk.node
                .cli_ok(&["apply", "--yes", &file])
                .to_string()
                .contains("/written")
        );
    });

    desk.site(8080).await_page("/", "1");
    writes.assert_kept(&desk.site(8080));
    let parked = desk.engine.run(&["ps", "-aq", "-f", "name=before-covey"]);
    desk.engine.run(&["cp", &format!("{}:/written", parked.trim()), "-"]);

    desk.node.cli_ok(&["release", "notes", "--yes"]);
    desk.engine.compose(&file, &["up", "-d"]);
    desk.site(8080).await_page("/", "1");
    assert_private_files(&desk, "first");
}

on_each_engine! {
    compose_by_habit_loses_nothing_and_is_reported,
    old_containers_block_neither_a_new_subnet_nor_the_forwarded_port,
}

fn old_containers_block_neither_a_new_subnet_nor_the_forwarded_port(engine: EngineKind) {
    let Some((home, desk)) = Household::new(engine) else {
        return;
    };
    let file = start_notes(&home, &desk, NOTES);
    run_in_web(&desk, "echo text > /written");
    desk.node.cli_ok(&["adopt", "notes", "--yes"]);

    let network = "networks: { default: { ipam: { config: [{ subnet: 172.29.7.0/24 }] } } }";
    home.write("notes/compose.yaml", &format!("{NOTES}{network}"));
    desk.node.cli_ok(&["apply", "--yes", &file]);
    assert!(run_in_web(&desk, "ip address").contains("172.29.7."));
    let parked = desk.engine.run(&["ps", "-aq", "-f", "name=before-covey"]);
    desk.engine.run(&["cp", &format!("{}:/written", parked.trim()), "-"]);

    let attic = home.pair_second(&desk);
    start_foreign_containers(&home, &attic);
    desk.node.await_cli(&["move", "notes", "attic"]);
    desk.node.await_running_on("notes", &attic.node);
    let row = desk.site(8080).add_row();
    assert!(attic.site(8080).rows().contains(&row));

    assert_load_of_foreign_containers(&desk, &attic);
}

/// Starts the Compose project `blog` with two containers, and the single container `pihole`.
fn start_foreign_containers(home: &Household, attic: &Computer) {
    let image = format!("{}/web:1", home.registry.address());
    let project = "com.docker.compose.project=blog";
    for (name, label) in [("blog-web-1", project), ("blog-db-1", project), ("pihole", "a=b")] {
        let options = ["run", "-d", "--network=none", "--name", name, "--label", label];
        attic.engine.run(&[&options[..], &[&image, "sleep", "600"]].concat());
    }
}

/// Checks what `desk` shows of those containers, and that no container of `notes` counts twice.
fn assert_load_of_foreign_containers(desk: &Computer, attic: &Computer) {
    let groups = || {
        let computers = desk.node.request(&ListContainers::default());
        let mut groups: Vec<_> = computers
            .into_iter()
            .flat_map(|computer| computer.groups)
            .map(|group| {
                let is_measured = group.cpu_percent.is_some() && group.memory_bytes > Some(0.0);
                (group.name, group.running, is_measured)
            })
            .collect();
        groups.sort();
        groups
    };
    let blog = ("blog".to_owned(), 2, true);
    until("both are measured", || groups() == [blog.clone(), ("pihole".to_owned(), 1, true)]);

    let request = GetLoad { node: Some(attic.node.id()), span_s: None, until: None };
    until("both have a history", || {
        let workloads = desk.node.request(&request).computers.remove(0).workloads;
        let has = |kind, name| workloads.iter().any(|it| it.kind == kind && it.name == name);
        has(WorkloadKind::Stack, "blog") && has(WorkloadKind::Container, "pihole")
    });

    attic.engine.run(&["kill", "pihole"]);
    until("one has stopped", || groups() == [blog.clone(), ("pihole".to_owned(), 0, false)]);
    let (_, top) = desk.node.shell(Path::new("/"), "covey top");
    assert!(top.contains("2 of 2 running") && top.contains("stopped"), "{top}");
}

#[test]
fn file_of_a_bind_mount_is_restored_by_its_absolute_path() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    start_notes(&home, &desk, NOTES);
    let write = |text| ["notes/data/a", "notes/data/b"].map(|path| home.write(path, text));
    write("old");
    desk.node.cli_ok(&["adopt", "notes", "--yes"]);
    let history: DataHistory = desk.node.cli_as(&["data", "ls", "notes"]);
    let id = &history.snapshots[0].id;
    let restore = |path: &str| desk.node.cli(&["data", "restore", "notes", id, "--path", path]);
    let files = write("newer");

    for outside in ["notes/database/a", "notes/data/../compose.yaml"] {
        let output = restore(&home.path(outside).to_string_lossy());
        assert!(output.stderr.contains("snapshot has no"), "{output:?}");
    }
    let output = restore(&files[0]);

    let texts = files.map(|file| fs::read_to_string(file).unwrap());
    assert_eq!(texts, ["old", "newer"], "{output:?}");
}

fn compose_by_habit_loses_nothing_and_is_reported(engine: EngineKind) {
    let Some((home, desk)) = Household::new(engine) else {
        return;
    };
    let file = start_notes(&home, &desk, NOTES);
    desk.node.cli_ok(&["adopt", "notes", "--yes"]);
    let writer = desk.site(8080).writer();
    let take_back = || {
        desk.engine.compose(&file, &["down"]);
        desk.node.await_problem(ProblemKind::AgentUnhealthy);
        desk.node.cli_ok(&["restart", "notes"]);
        desk.node.await_no_problem(ProblemKind::AgentUnhealthy);
        writer.await_more(2);
    };

    let own = desk.engine.compose(&file, &["ps", "-q"]);
    desk.engine.compose(&file, &["up", "-d"]);
    assert_eq!(desk.engine.compose(&file, &["ps", "-q"]), own);
    take_back();

    desk.engine.compose(&file, &["up", "-d", "--force-recreate"]);
    desk.node.await_status("Compose is reported", |status| {
        status
            .problems
            .iter()
            .any(|problem| problem.detail.contains("Compose has created"))
    });
    write_private_files(&desk, "second");
    writer.await_more(2);
    take_back();

    writer.stop().assert_kept(&desk.site(8080));
    assert_private_files(&desk, "first");
    assert_private_files(&desk, "second");

    desk.node.cli_ok(&["stop", "notes"]);
    desk.engine.compose(&file, &["up", "-d"]);
    desk.node.await_problem(ProblemKind::ForeignContainer);
}

#[test]
fn stack_that_is_down_is_adopted_with_its_volumes_and_removed_without_them() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let file = start_notes(&home, &desk, NOTES);
    let first = desk.site(8080).add_row();
    desk.engine.compose(&file, &["down"]);
    assert_eq!(desk.node.request(&ListFoundStacks {}).stacks[0].containers, 0);

    desk.node.cli_ok(&["adopt", "notes", "--file", &file, "--yes"]);
    let second = desk.site(8080).add_row();
    run_in_web(&desk, "cp /uploads/first /uploads/second");
    assert!(desk.node.request(&ListFoundStacks {}).stacks.is_empty());
    desk.node.cli_ok(&["rm", "notes"]);
    until("its container is gone", || {
        desk.engine.run(&["ps", "-aq", "-f", "label=covey.agent"]).is_empty()
    });
    desk.engine.compose(&file, &["up", "-d"]);

    assert_eq!(desk.site(8080).rows(), [first, second].into());
    assert_eq!(run_in_web(&desk, "cat /uploads/second"), "text");
}

#[test]
fn release_brings_a_new_stack_home_with_its_volumes_and_its_text() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    home.registry.publish("web:1", Image::Busybox);
    let file = home.write("notes/compose.yaml", NOTES);
    let text = fs::read_to_string(&file).unwrap();
    desk.node.cli_ok(&["apply", "--yes", &file]);
    let attic = home.pair_second(&desk);
    desk.node.cli_ok(&["move", "notes", "attic"]);
    desk.node.await_running_on("notes", &attic.node);
    let writes = writes_during(&attic, || write_private_files(&attic, "first"));
    home.write("notes/compose.yaml", &NOTES.replace("web:1", "web:0"));
    assert!(
        attic
            .node
            .cli(&["release", "notes", "--yes"])
            .stderr
            .contains("are on desk")
    );

    press_in_browser(&desk, "release", "notes");
    desk.engine.compose(&file, &["up", "-d"]);

    assert_eq!(fs::read_to_string(&file).unwrap(), text);
    writes.assert_kept(&desk.site(8080));
    assert_private_files(&desk, "first");
}

#[test]
fn window_of_another_computer_adopts_and_releases() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let file = start_notes(&home, &desk, NOTES);
    let attic = home.pair_second(&desk);
    super::remote::agree(&desk, &attic, "on");

    press_in_browser(&attic, "adopt", "notes");
    attic.node.await_running_on("notes", &desk.node);
    press_in_browser(&attic, "release", "notes");

    desk.engine.compose(&file, &["up", "-d"]);
    assert_private_files(&desk, "first");
}

#[test]
fn new_stack_gets_its_folders_on_the_chosen_computer() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    desk.node.kill();
    fs::set_permissions(home.path(""), fs::Permissions::from_mode(0o777)).unwrap();
    desk.node.set_env("HOME", home.path("").to_str().unwrap());
    desk.node.start();
    home.registry.publish("web:1", Image::Busybox);
    let attic = home.pair_second(&desk);
    super::remote::agree(&desk, &attic, "on");
    let text = NOTES.replace("REGISTRY/", &format!("{}/", home.registry.address()));

    let script = format!("echo '{text}' | covey stack add notes /dev/stdin --on desk --yes");
    super::remote::run_ok(&attic, &script);
    super::remote::run_ok(&attic, "covey node rename server --on desk");

    attic.node.await_running_on("notes", &desk.node);
    let (_, output) = attic
        .node
        .shell(Path::new("/"), "covey stack cat notes --json; covey status");
    assert!(output.contains(&desk.node.id().to_string()), "{output}");
    assert!(!output.contains("out of date"), "{output}");
    assert!(home.path("covey-stacks/notes/data").is_dir());
}
