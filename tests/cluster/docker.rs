//! The common household: two computers behind a router, with Docker, and nodes without root.

use std::{fs, time::UNIX_EPOCH};

use covey_cluster::{
    AgentViewExt as _, Cluster, Docker, Node, Registry,
    api::{CheckKind, ProblemKind, Witness},
    busybox, until,
};

use crate::containers::runs_in_container;

#[test]
fn volume_of_an_image_has_its_files_after_a_power_loss() {
    let Some(mut home) = Home::new() else { return };
    let first = &home.cluster.nodes[0];
    let start = format!("start web --on a --image {} --port 80 --volume notes:/data", home.image);
    first.cli_ok(&start.split(' ').collect::<Vec<_>>());
    first.await_running_on("web", first);
    write_private_file(first, "/data/note");

    let survivor = home.pull_plug_after_a_copy(0, "/data");

    assert_private_file(survivor, "/data/note");
}

#[test]
fn ports_and_terminals_work_as_with_docker() {
    let Some(home) = Home::new() else { return };
    let [first, second] = &home.cluster.nodes[..] else {
        panic!("two nodes")
    };
    let shell = |node: &Node, script: &str| node.shell(&std::env::temp_dir(), script);
    let answers =
        |node: &Node, port: u16| shell(node, &format!("curl -s --noproxy '*' 127.0.0.1:{port}")).0;

    // Nothing listens at the last two ports. The second start has to take over all four.
    let ports = "-p 8081:80 -p 81:80 -p 8443:443 -p 5300:53/udp";
    for options in ["-e A=1", "-e A=2 --replace"] {
        let line = format!("start web --image {} {ports} --stop-timeout 1s {options}", home.image);
        first.cli_ok(&line.split(' ').collect::<Vec<_>>());
    }

    until("the ports answer", || {
        answers(first, 8081) && answers(second, 8081) && answers(first, 81)
    });
    assert!(home.engines[0].run(&["ps"]).contains(":5300->53/udp"));

    let has_terminal = |options: &str| {
        let command = format!("covey exec {options} web /busybox test -t 0");
        shell(second, &format!("script -qec '{command}' /dev/null")).0
    };
    assert_eq!(["-it", "-t", "-i", "-T"].map(has_terminal), [true, true, false, false]);
    assert_eq!(shell(second, "echo hi | covey exec -i web /busybox cat").1.trim(), "hi");
    assert!(!shell(second, "echo hi | covey exec -it web /busybox true").0);
}

#[test]
fn engine_and_its_warnings_are_shown() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    let Some(_engine) = Docker::beside(node) else { return };
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("compose.yaml");
    // Docker warns about this setting with either version of cgroups.
    let service = format!("{{ image: '{}', oom_kill_disable: true }}", busybox::IMAGE);
    fs::write(&file, format!("name: shop\nservices: {{ db: {service} }}")).unwrap();

    node.cli_ok(&["apply", "--yes", file.to_str().unwrap()]);

    node.await_log_line("shop", "warning for the container shop-db-1: ");
    let (_, status) = node.shell(folder.path(), "covey status shop");
    assert!(status.contains("Warning for db: "), "{status}");
    let checks = node.doctor().checks;
    let engine = checks.iter().find(|check| check.kind == CheckKind::Engine);
    assert!(engine.is_some_and(|check| check.title.contains(" works")), "{checks:?}");
}

#[test]
fn move_away_from_an_external_volume_fails_with_its_reason() {
    let Some(home) = Home::new() else { return };
    let [first, second] = &home.cluster.nodes[..] else {
        panic!("two nodes")
    };
    home.engines.iter().for_each(|engine| engine.create_volume("old"));
    let line = format!("start web --on a --image {} --external-volume old:/data", home.image);
    let start = first.cli(&line.split(' ').collect::<Vec<_>>());
    assert!(start.stderr.contains("no snapshots of the volume old"), "{start:?}");
    first.await_running_on("web", first);

    let output = first.cli(&["agent", "move", "web", second.name()]);

    assert!(output.code == Some(1) && output.stderr.contains("old are only on a"), "{output:?}");
    first.await_running_on("web", first);
}

#[test]
fn stack_does_not_start_beside_a_container_on_its_folder() {
    let Some(home) = Home::new() else { return };
    let (node, engine) = (&home.cluster.nodes[0], &home.engines[0]);
    let folder = tempfile::tempdir().unwrap();
    let mount = format!("{}:/data", folder.path().display());
    let file = folder.path().join("compose.yaml");
    let service = format!("{{ image: '{}', volumes: ['{mount}'] }}", home.image);
    fs::write(&file, format!("name: web\nservices: {{ db: {service} }}")).unwrap();
    engine.run(&["run", "--detach", "--name", "old", "--volume", &mount, &home.image]);

    let apply = node.cli(&["apply", "--yes", file.to_str().unwrap()]);
    assert!(apply.code == Some(1) && apply.stderr.contains("docker stop old"), "{apply:?}");
    let start = node.cli(&["start", "web", "--image", &home.image, "--volume", &mount]);
    assert!(start.code == Some(1) && start.stderr.contains("docker stop old"), "{start:?}");

    engine.run(&["kill", "old"]);
    node.await_running_on("web", node);
}

#[test]
fn running_stack_reports_another_writer_and_yields_to_its_duplicate() {
    let Some(home) = Home::new() else { return };
    let (node, engine) = (&home.cluster.nodes[0], &home.engines[0]);
    let folder = tempfile::tempdir().unwrap();
    let mount = format!("{}:/data", folder.path().display());
    node.cli_ok(&["start", "web", "--image", &home.image, "--volume", &mount]);
    let run_by_compose = |name: &str, is_one_off: &str| {
        let labels =
            format!("-l com.docker.compose.service=main -l com.docker.compose.oneoff={is_one_off}");
        let line = format!("run --detach --name {name} {labels} -v {mount} {}", home.image);
        engine.run(&line.split(' ').collect::<Vec<_>>());
    };

    run_by_compose("command", "True");
    node.await_problem(ProblemKind::AgentUnhealthy);
    node.await_running_on("web", node);

    run_by_compose("duplicate", "False");
    node.await_agent("web", "has yielded", |agent| agent.node.is_none());

    engine.run(&["kill", "command", "duplicate"]);
    node.await_running_on("web", node);
}

#[test]
fn running_stack_reports_a_paused_service_until_its_restart() {
    let Some(home) = Home::new() else { return };
    let (node, engine) = (&home.cluster.nodes[0], &home.engines[0]);
    let start = ["start", "web", "--image", &home.image, "--stop-timeout", "1s"];
    node.cli_ok(&[&start[..], &["--on", node.name()]].concat());

    let container = engine.run(&["ps", "--quiet"]);
    engine.run(&["pause", container.trim()]);
    let problem = node.await_problem(ProblemKind::AgentUnhealthy);
    assert!(problem.detail.contains("is paused"), "{problem:?}");

    node.cli_ok(&["restart", "web"]);
    node.await_no_problem(ProblemKind::AgentUnhealthy);
    node.await_running_on("web", node);
}

#[test]
fn edit_to_an_empty_bind_mount_is_refused_on_any_computer() {
    let Some(home) = Home::new() else { return };
    let [first, second] = &home.cluster.nodes[..] else {
        panic!("two nodes")
    };
    let [old, new] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    fs::write(old.path().join("notes"), "milk").unwrap();
    let start_with = |folder: &tempfile::TempDir| {
        let mount = format!("{}:/data", folder.path().display());
        let start = ["start", "web", "--replace", "--image", &home.image, "--volume", &mount];
        second.cli(&[&start[..], &["--on", first.name(), "--stop-timeout", "1s"]].concat())
    };
    assert_eq!(start_with(&old).code, Some(0));

    let refusal = start_with(&new);
    assert!(refusal.stderr.contains("would find /data empty"), "{refusal:?}");

    fs::rename(old.path().join("notes"), new.path().join("notes")).unwrap();
    assert_eq!(start_with(&new).code, Some(0));
}

#[test]
fn new_mounts_hide_no_files_and_can_be_rolled_back() {
    let Some(home) = Home::new() else { return };
    let [first, second] = &home.cluster.nodes[..] else {
        panic!("two nodes")
    };
    let start = ["start", "web", "--image", &home.image, "--volume", "notes:/data"];
    let start = [&start[..], &["--stop-timeout", "1s", "--on", second.name()]].concat();
    let add = |mount: &str| first.cli(&[&start[..], &["--replace", "--volume", mount]].concat());
    let folder = tempfile::tempdir().unwrap();
    let empty = folder.path().to_str().unwrap();
    first.cli_ok(&start);
    assert!(
        first
            .shell(folder.path(), "covey exec web -- /busybox mkdir -p /up/photos /data/up/photos")
            .0
    );

    for output in [add("up:/up"), add(&format!("{empty}:/data/up"))] {
        assert!(output.stderr.contains("would hide"), "{output:?}");
    }
    let put = first.cli(&["data", "put", "web", empty]);
    assert!(put.stderr.contains("volumes/notes"), "{put:?}");

    assert_eq!(add("cache:/cache").code, Some(0));
    first.cli_ok(&["rollback", "web", "--with-data"]);
}

#[test]
fn commands_between_snapshots_leave_the_container_running() {
    let Some(home) = Home::new() else { return };
    let node = &home.cluster.nodes[0];
    let start = ["start", "web", "--image", &home.image, "--volume", "notes:/data"];
    node.cli_ok(&[&start[..], &["--copy-every", "1s", "--on", node.name()]].concat());

    let script = "for n in $(seq 100); do
            covey exec web -- /busybox sh -c 'echo line >>/data/notes' || exit
        done
        covey exec web -- /busybox cat /data/notes";
    let (_, notes) = node.shell(&std::env::temp_dir(), script);

    assert_eq!(notes.lines().count(), 100);
}

#[test]
fn volume_that_only_the_image_declares_survives_a_move_and_a_name() {
    let Some(home) = Home::new() else { return };
    let [first, second] = &home.cluster.nodes[..] else {
        panic!("two nodes")
    };
    let image = format!("{}-volume", home.image);
    home.engines[0].run(&["create", "--name", "base", &home.image]);
    home.engines[0].run(&["commit", "--change", "VOLUME /data", "base", &image]);
    home.engines[0].run(&["push", &image]);
    let start = ["start", "web", "--image", &image, "--port", "80", "--stop-timeout", "1s"];
    first.cli_ok(&[&start[..], &["--on", second.name()]].concat());
    write_private_file(first, "/data/note");

    first.cli_ok(&["agent", "move", "web", first.name()]);
    assert_private_file(first, "/data/note");

    let folder = tempfile::tempdir().unwrap();
    let mount = format!("{}:/data", folder.path().display());
    let hidden = first.cli(&[&start[..], &["--replace", "--volume", &mount]].concat());
    assert!(hidden.code == Some(1) && hidden.stderr.contains("`main.data:/data`"), "{hidden:?}");
    assert_private_file(first, "/data/note");

    first.cli_ok(&[&start[..], &["--replace", "--volume", "notes:/data"]].concat());
    assert_private_file(first, "/data/note");
}

#[test]
fn stack_without_data_leaves_a_dead_engine() {
    let Some(mut home) = Home::new() else { return };
    let [first, second] = &home.cluster.nodes[..] else {
        panic!("two nodes")
    };
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("compose.yaml");
    let services = format!("{{ web: {{ image: '{}', ports: ['8080:80'] }} }}", home.image);
    let text = format!("name: web\nservices: {services}\nx-covey: {{ project: {{ on: a }} }}");
    fs::write(&file, text).unwrap();
    first.cli_ok(&["apply", "--yes", file.to_str().unwrap()]);

    home.engines[0].cut_power();

    second.await_running_on("web", second);
}

/// Two computers, of which the second must pull the image.
struct Home {
    // The engines end first, because their containers write to the folders of the nodes.
    engines: [Docker; 2],
    _registry: Registry,
    cluster: Cluster,
    image: String,
}

impl Home {
    fn new() -> Option<Self> {
        let mut cluster = Cluster::with_router(2)?;
        let engines =
            [Docker::beside(&cluster.nodes[0])?, Docker::without_images(&cluster.nodes[1])?];
        let registry = Registry::on(&cluster.lan, cluster.nodes[1].host());
        let image = engines[0].push(&registry.address());

        cluster.nodes.iter_mut().for_each(Node::drop_root);
        cluster.await_all();
        for node in &cluster.nodes {
            node.await_witness(Witness::Router);
        }
        Some(Self { engines, _registry: registry, cluster, image })
    }

    /// Waits until both computers have all that `web` has written so far, and cuts the power of
    /// the computer at `index`. Returns the other computer, once `web` runs there.
    fn pull_plug_after_a_copy(&mut self, index: usize, volume: &str) -> &Node {
        // All nodes share one clock. A further write ensures that a later snapshot follows.
        let survivor = &self.cluster.nodes[1 - index];
        let now = UNIX_EPOCH.elapsed().unwrap().as_millis();
        runs_in_container(survivor, &format!("tee+{volume}/later"), "ping");
        survivor.await_agent("web", "has a later copy", |agent| {
            agent.copied_at().is_some_and(|taken| u128::from(taken.0) > now)
        });

        self.cluster.nodes[index].unplug();
        self.engines[index].cut_power();
        self.cluster.nodes[index].kill();

        let survivor = &self.cluster.nodes[1 - index];
        survivor.await_running_on("web", survivor);
        survivor
    }
}

/// Writes a file in the container that the user of the node may not read.
fn write_private_file(node: &Node, path: &str) {
    runs_in_container(node, &format!("tee+{path}"), "ping");
    let changed = format!("changed ownership of '{path}' to 999:999");
    runs_in_container(node, &format!("chown+-v+999:999+{path}"), &changed);
    let changed = format!("mode of '{path}' changed to 0600 (rw-------)");
    runs_in_container(node, &format!("chmod+-v+600+{path}"), &changed);
}

fn assert_private_file(node: &Node, path: &str) {
    runs_in_container(node, &format!("cat+{path}"), "ping");
    runs_in_container(node, &format!("stat+-c+%u:%g:%a+{path}"), "999:999:600");
}
