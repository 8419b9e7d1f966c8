//! The probe of the default gateway, against a real kernel.

use covey_cluster::{Cluster, Lan, Node, api::Witness};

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

        node.await_witness(Witness::Router);
    }
}

#[test]
fn host_of_a_virtual_machine_is_no_witness() {
    let Some(cluster) = Cluster::with_router(2) else { return };
    let node = &cluster.nodes[0];
    node.await_witness(Witness::Router);

    cluster.lan.replace_router("52:55:0a:00:02:02");
    node.await_witness(Witness::None);

    let report = format!("{:?}", node.doctor());
    assert!(report.contains("wait for a person"), "{report}");
}
