//! Nodes of several systems in one cluster: x86-64 Linux, ARM64 Linux under qemu, and Windows under
//! Wine. `cargo xtask test systems` provides the programs, and a prefix of Wine with Python.

use std::{
    collections::BTreeSet,
    env,
    fmt::Debug,
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::Arc,
    thread,
    time::Duration,
};

use covey_cluster::{AgentViewExt as _, Lan, Node, api::NodeState, eventually, hold, pair};

/// Timeout of a step. A takeover may wait a minute for evidence, and emulators are slow.
const TIMEOUT: Duration = Duration::from_mins(3);
/// Pause between two checks; constant requests would starve an emulated node.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
const SETTINGS: &str = "programs = \"cluster\"";
const FILES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/systems");
/// `WM_POWERBROADCAST` with `PBT_APMSUSPEND`.
const SLEEP: [&str; 2] = ["536", "4"];
/// `WM_POWERBROADCAST` with `PBT_APMRESUMEAUTOMATIC`.
const WAKE: [&str; 2] = ["536", "18"];
/// `WM_ENDSESSION` for a session that ends.
const SHUTDOWN: [&str; 2] = ["22", "1"];

#[test]
fn three_systems_share_a_map_and_take_over_a_service() {
    let Some(lan) = Lan::new(3) else { return };
    let (mut desk, mut pc) = linux_and_windows(&lan);
    let mut pi = arm64(&lan);
    pair(&pi, &desk);
    for (node, system) in [(&pc, ["windows", "x86_64"]), (&pi, ["linux", "aarch64"])] {
        await_value("system", &system.map(str::to_owned), || {
            let member = desk.member(node.id());
            [member.os, member.arch]
        });
    }

    let nodes = BTreeSet::from([&desk, &pc, &pi].map(|node| node.id().to_string()));
    assert_eq!(nodes_of_map(&desk), nodes);

    // The architecture leaves one successor for each loss.
    start_service(&desk, "web", "--on pc --arch x86_64");
    start_service(&desk, "small", "--arch aarch64");
    await_answer(&pi, "web", &pc.id().to_string());
    await_answer(&pc, "small", &pi.id().to_string());

    cut_power(&mut pc);
    await_host(&pi, &desk, "");
    pc.plug();
    pc.start_emulated();
    desk.cli_ok(&["move", "web", "--anywhere"]);
    await_host(&pc, &desk, "");
    cut_power(&mut desk);
    await_host(&pi, &pc, "");
    cut_power(&mut pi);
}

#[test]
fn windows_hands_a_service_over_before_a_sleep_and_a_shutdown() {
    let Some(lan) = Lan::new(2) else { return };
    let (desk, mut pc) = linux_and_windows(&lan);
    start_service(&pc, "web", "--on pc");
    await_host(&desk, &pc, "");

    announce(&pc, SLEEP);
    await_value("state", &NodeState::Sleeping, || desk.member(pc.id()).state);
    await_host(&desk, &desk, "");
    announce(&pc, WAKE);
    await_value("move", &Some(0), || desk.cli(&["move", "web", "pc"]).code);
    await_host(&desk, &pc, "");
    announce(&pc, SHUTDOWN);

    assert_eq!(pc.await_exit(TIMEOUT), Some(0));
    await_host(&desk, &desk, "");
    await_value("processes", &0, || process_count(&pc));
}

#[test]
fn data_moves_to_windows_and_back_only_with_consent() {
    let Some(lan) = Lan::new(2) else { return };
    let (desk, pc) = linux_and_windows(&lan);
    start_service(&desk, "notes", "--keep-data");
    let refusal = desk.cli(&["move", "notes", "pc"]);
    assert!(format!("{refusal:?}").contains("Windows takes snapshots only"), "{refusal:?}");
    start_service(&desk, "web", "--keep-data --on desk --os linux --os windows");
    await_host(&desk, &desk, " linux");

    desk.cli_ok(&["move", "web", "pc"]);
    await_host(&desk, &pc, " linux win32");
    let command = "covey exec web -- python3 -c 'import os; print(os.name)' 2>&1";
    assert_eq!(desk.shell(Path::new(FILES), command), (true, "nt\r\n".to_owned()));
    desk.cli_ok(&["move", "web", "desk"]);

    await_host(&desk, &desk, " linux win32 linux");
    assert_eq!(process_count(&pc), 0);
}

#[test]
fn jobs_on_windows_report_their_ends_and_keep_their_limits() {
    let Some(lan) = Lan::new(2) else { return };
    let (desk, _pc) = linux_and_windows(&lan);
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("greet.cmd"), "@echo hello %1\r\n").unwrap();

    for (arguments, expected) in [
        ("--send greet.cmd -- ./greet you", "hello you\r\n0\n"),
        ("-- python3 -c 'print(input() + \"→\")' <<< Küche", "Küche→\r\n0\n"),
        ("-- cmd /c exit 256", "255\n"),
        ("-- find .", "127\n"),
        ("--timeout 3s -- python3 -c 'import time; time.sleep(600)'", "124\n"),
        ("--memory 64 -- python3 -c 'import time; a = \"a\" * 2**27; time.sleep(120)'", "137\n"),
    ] {
        let (_, output) = desk
            .shell(folder.path(), &format!("timeout 180 covey run --on pc {arguments}; echo $?"));

        assert_eq!(output, expected, "{arguments}");
    }
}

/// Returns a node of Linux and one of Windows, paired by their code.
fn linux_and_windows(lan: &Arc<Lan>) -> (Node, Node) {
    let mut desk = Node::new(lan, 1, "desk", SETTINGS);
    desk.start();
    let mut pc = Node::new(lan, 2, "pc", SETTINGS);
    let program = env::var("COVEY_WINDOWS").expect("run `cargo xtask test systems`");
    let data = format!("Z:{}", pc.data().display()).replace('/', "\\");
    let line = format!("shift 2; exec wine '{program}' --data '{data}' \"$@\"");
    let launcher = write_script(&pc, "covey.sh", &line);
    pc.set_program(Some(&launcher));
    pc.start_emulated();
    pair(&pc, &desk);
    (desk, pc)
}

/// Starts a node for ARM64. Its Python is that of this machine, behind a script, because the node
/// refuses programs for another processor.
fn arm64(lan: &Arc<Lan>) -> Node {
    // qemu lacks socket options that multicast DNS needs.
    let settings = format!("{SETTINGS}\npeers = [\"{}:{}\"]", Lan::address(1), Node::LOBBY_PORT);
    let mut pi = Node::new(lan, 3, "pi", &settings);
    let program = env::var("COVEY_ARM64").expect("run `cargo xtask test systems`");
    write_script(&pi, "python3", "exec /usr/bin/python3 \"$@\"");
    let line = format!("PATH=${{0%/*}}:$PATH exec '{FILES}/arm64.sh' '{program}' \"$@\"");
    let launcher = write_script(&pi, "covey.sh", &line);
    pi.set_program(Some(&launcher));
    pi.start();
    pi
}

fn write_script(node: &Node, name: &str, line: &str) -> PathBuf {
    let path = node.data().with_file_name(name);
    fs::write(&path, format!("#!/bin/sh\n{line}\n")).unwrap();
    fs::set_permissions(&path, Permissions::from_mode(0o700)).unwrap();
    path
}

/// Runs a map with more jobs than two nodes have CPUs, and returns the nodes of its results.
fn nodes_of_map(client: &Node) -> BTreeSet<String> {
    let (folder, gate) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let numbers = 0..=2 * thread::available_parallelism().unwrap().get();
    for number in numbers.clone() {
        fs::write(folder.path().join(format!("{number}.in")), number.to_string()).unwrap();
    }
    let map = "covey map --send job.py --send {} --fetch {.}.out -- python3 job.py {}";
    let script = format!(
        "cp '{FILES}/job.py' .; timeout 300 {map} '{}' ::: *.in 2>&1",
        gate.path().display()
    );
    let (has_succeeded, output) = client.shell(folder.path(), &script);
    assert!(has_succeeded, "{output}");
    let node_of = |number: usize| {
        let result = fs::read_to_string(folder.path().join(format!("{number}.out"))).unwrap();
        result.strip_suffix(&format!(" {number}")).unwrap().to_owned()
    };
    numbers.map(node_of).collect()
}

/// Starts the service by the command line of the client's own system.
fn start_service(client: &Node, name: &str, options: &str) {
    let covey = format!("'{}' --data \"$COVEY_HOME\"", client.program().display());
    let line = format!("{covey} start {name} --port 0 {options} -- python3 service.py 2>&1");
    let (has_succeeded, output) = client.shell(Path::new(FILES), &line);
    assert!(has_succeeded, "{output}");
}

/// Unplugs a node that runs one service, and kills only its own process. The others must follow.
fn cut_power(node: &mut Node) {
    await_value("processes of the service", &2, || process_count(node));
    node.unplug();
    node.kill();
    await_value("processes after the kill", &0, || process_count(node));
}

/// Counts the servers and daemons that a node's services have started.
fn process_count(node: &Node) -> usize {
    let processes = fs::read_dir("/proc").unwrap().flatten();
    let lines = processes.filter_map(|process| fs::read(process.path().join("cmdline")).ok());
    let mark = format!("of-{}", node.id());
    lines
        .filter(|line| String::from_utf8_lossy(line).contains(&mark))
        .count()
}

fn announce(node: &Node, message: [&str; 2]) {
    let mut command = Command::new("wine");
    command
        .args(["python", "announce.py"])
        .args(message)
        .current_dir(FILES)
        .stdin(Stdio::piped());
    let output = node.lan().inside(node.host(), || command.output()).unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// Waits until the service `web` runs on `host`, and answers with these `starts`.
fn await_host(client: &Node, host: &Node, starts: &str) {
    await_value(&format!("web on {}", host.name()), &true, || client.agent("web").runs_on(host));
    await_answer(client, "web", &format!("{}{starts}", host.id()));
}

fn await_answer(client: &Node, agent: &str, answer: &str) {
    await_value(agent, &Some((200, answer.to_owned())), || client.http_get(agent).ok());
}

fn await_value<T: Debug + PartialEq>(subject: &str, expected: &T, read: impl Fn() -> T) {
    eventually(&format!("{subject}: {expected:?}"), TIMEOUT, || {
        let actual = read();
        if actual == *expected {
            return Ok(());
        }
        hold(CHECK_INTERVAL);
        Err(format!("{actual:?}"))
    });
}
