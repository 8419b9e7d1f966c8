//! The rights of the address helper reach neither agents nor a hostile client.

use std::{
    fs,
    net::Ipv4Addr,
    process::{Command, Output},
    slice,
    time::Duration,
};

use covey_cluster::{
    Cluster, DomainServers, Lan, Node, TestAgent, await_eq, await_ok, await_some, await_state,
    processes_of, require_root, until,
};

use super::ADDRESS;

/// Python program that prints the greeting of the helper at the socket in its argument.
const PRINT_GREETING: &str = "
import socket, sys
connection = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
connection.connect(sys.argv[1])
print(connection.recv(1024).decode())";

#[test]
fn agent_gains_no_capability_socket_or_session() {
    let Some(mut cluster) = Cluster::without_root(1, 1) else {
        return;
    };
    cluster.set_address(ADDRESS);
    let node = &mut cluster.nodes[0];
    let servers = DomainServers::start(&cluster.lan, 2, Duration::from_hours(1));
    servers.set_up(node);
    servers.set_record(ADDRESS);
    let panel = format!("https://covey.{}/", DomainServers::DOMAIN);
    await_ok("the node has port 443", || servers.curl(&["--no-fail", &panel]));

    // Once a file appears, a daemon of the agent connects, without the agent's environment.
    let report = node.data().with_file_name("greeting");
    let script = r#"touch "$2"; until [ -e "$2.go" ]; do sleep 0.2; done
        setsid --fork env -i /usr/bin/python3 -c "$0" "$1" > "$2" 2>&1; exec sleep 600"#;
    let socket = node.address_socket();
    let command =
        ["sh", "-c", script, PRINT_GREETING, socket.to_str().unwrap(), report.to_str().unwrap()];
    node.start_agent(TestAgent::program("curious", &command));
    until("the agent runs", || report.exists());

    let agent = await_some("the agent has a process", || {
        processes_of("curious", slice::from_ref(node)).pop()
    });
    let status = fs::read_to_string(format!("/proc/{}/status", agent.pid)).unwrap();
    for set in ["CapInh", "CapPrm", "CapEff", "CapAmb"] {
        assert!(status.contains(&format!("{set}:\t0000000000000000")), "{status}");
    }
    for entry in fs::read_dir(format!("/proc/{}/fd", agent.pid)).unwrap().flatten() {
        let target = fs::read_link(entry.path()).unwrap_or_default();
        assert!(!target.to_string_lossy().starts_with("socket:"), "{entry:?} is {target:?}");
    }

    // The helper has no session at this point, so it cannot refuse the agent for being busy.
    node.freeze();
    node.restart_address_helper();
    fs::write(report.with_extension("go"), "").unwrap();
    let greeting = await_state(
        "the agent connects",
        || fs::read_to_string(&report).unwrap(),
        |text| text.ends_with('\n'),
    );
    assert!(greeting.contains("not_allowed"), "{greeting}");
}

#[test]
fn hostile_client_of_the_helper_changes_nothing() {
    let Some(lan) = require_root().and_then(|()| Lan::with_router(2)) else {
        return;
    };
    let mut node = Node::new(&lan, 1, "desk", "");
    // Root has allowed these by mistake.
    let reserved = [Lan::ROUTER, Lan::address(1), Lan::address(0), Lan::address(255)];
    let unlisted =
        [Lan::address(2), Lan::STACK_ADDRESS, Ipv4Addr::UNSPECIFIED, Ipv4Addr::LOCALHOST];
    node.allow_addresses(&reserved);
    node.allow_addresses(&[ADDRESS]);
    let network = || node.shell(&node.data(), "ip -4 -oneline addr && ip -4 route show table all");
    let before = network();
    let addresses = [&[ADDRESS][..], &reserved, &unlisted].concat();
    let attack = || {
        let script = include_str!("../agents/hostile_client.py");
        let output = run_python(&node, Node::UNPRIVILEGED_ID, script, &addresses);
        assert!(output.status.success(), "{output:?}");
    };

    attack();
    // A router that restarts does not defend its address.
    lan.stop_router(&[1, 2]);
    attack();
    let other_user = format!("{:?}", run_python(&node, 12_345, PRINT_GREETING, &[]));

    assert!(
        other_user.contains("not_allowed") || other_user.contains("PermissionError"),
        "{other_user}"
    );
    await_eq("addresses and routes are as before", network, before);
}

/// Runs a script as `user` on the host of `node`, with the helper's socket and `addresses` as arguments.
fn run_python(node: &Node, user: u32, script: &str, addresses: &[Ipv4Addr]) -> Output {
    let user = user.to_string();
    let mut command = Command::new("setpriv");
    command.args(["--reuid", &user, "--regid", &user, "--clear-groups"]);
    command.args(["timeout", "120", "/usr/bin/python3", "-I", "-c", script]);
    command
        .arg(node.address_socket())
        .args(addresses.iter().map(Ipv4Addr::to_string));
    node.lan().inside(node.host(), || command.output()).unwrap()
}
