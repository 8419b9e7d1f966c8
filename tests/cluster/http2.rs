//! HTTP/2 through the gateway, with the client and the server of Node.js.

use std::{
    io::{BufRead as _, BufReader},
    path::Path,
    process::{Child, Command, Stdio},
};

use covey_cluster::{Address, Cluster, Lan, Node, TestAgent, api::Port, lan_port, site};

#[test]
fn pages_and_grpc_calls_pass_over_http_2() {
    const PHONE: u8 = 3;

    let Some(cluster) = Cluster::new(2, 1) else { return };
    let [host_node, other_node] = &*cluster.nodes else {
        panic!("two nodes")
    };
    cluster.serve(site("photos").ports([lan_port()]));
    let echo = TestAgent::program("echo", &["node", &script("grpc.mjs")]);
    cluster.start(echo.ports([Port::default()]).on(host_node));
    other_node.await_running("echo");

    for node in [host_node, other_node] {
        for check in ["pages", "uploads", "calls"] {
            assert!(start_check_at_gateway(node, check).wait().unwrap().success(), "{check}");
        }
    }
    let lan_address = format!("{}:4703", Lan::address(host_node.host()));
    let mut phone = cluster.lan.inside(PHONE, || start_client(&lan_address, "stranger"));
    assert!(phone.wait().unwrap().success());

    let mut caller = start_check_at_gateway(other_node, "loss");
    BufReader::new(caller.stdout.take().unwrap())
        .read_line(&mut String::new())
        .unwrap();
    host_node.unplug();
    assert!(caller.wait().unwrap().success(), "the open call ends, and the next is answered");
}

/// Starts a check of `http2.mjs` at the gateway of a node.
fn start_check_at_gateway(node: &Node, check: &str) -> Child {
    let gateway = format!("127.0.0.1:{}", Address::of(node, "photos").port());
    node.lan().inside(node.host(), || start_client(&gateway, check))
}

fn start_client(address: &str, check: &str) -> Child {
    let mut node = Command::new("node");
    node.args([&script("http2.mjs"), address, check])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap()
}

fn script(name: &str) -> String {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("agents")
        .join(name)
        .display()
        .to_string()
}
