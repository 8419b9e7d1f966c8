//! The probe of the default gateway, against a real kernel.

use std::time::Duration;

use covey_cluster::{Cluster, Lan, Node, eventually};
use serde_json::json;

const TIMEOUT: Duration = Duration::from_secs(60);
const ECHO: &str = "icmp type echo-request";
const TCP: &str = "ip protocol tcp";
const UDP: &str = "ip protocol udp";

#[test]
fn every_kind_of_reply_makes_the_router_a_witness() {
    for drop_rules in [[TCP, UDP], [ECHO, UDP], [ECHO, TCP]] {
        let Some(lan) = Lan::with_router(1) else { return };
        lan.drop_packets_at_router(&drop_rules);
        let allow_echo = || std::fs::write("/proc/sys/net/ipv4/ping_group_range", "0 0");
        lan.inside(1, allow_echo).unwrap();

        let mut node = Node::new(&lan, 1, "a", "");
        node.start();

        await_witness(&node, "router");
    }
}

#[test]
fn host_of_a_virtual_machine_is_no_witness() {
    let Some(cluster) = Cluster::with_router(2) else { return };
    let node = &cluster.nodes[0];
    await_witness(node, "router");

    cluster.lan.replace_router("52:55:0a:00:02:02");
    await_witness(node, "none");

    let report = node.get("doctor.run", &json!({})).to_string();
    assert!(report.contains("wait for a person"), "{report}");
}

pub(crate) fn await_witness(node: &Node, witness: &str) {
    eventually(&format!("the witness is {witness}"), TIMEOUT, || {
        let status = node.get("status.get", &json!({}));
        if status["witness"] == witness { Ok(()) } else { Err(status.to_string()) }
    });
}
