//! The guided page of the panel, from the first address to the removal of everything.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    process::{Command, Stdio},
};

use covey_cluster::{Cluster, DomainServers, Lan, await_ok, lan_port, site, until};
use serde_json::json;

use super::{CLIENT_HOST, PHOTOS, USUAL_LIFETIME, WRONG_SECRET, restart};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../panel/support/address.mjs");

#[test]
fn address_and_domain_are_set_up_and_removed_in_the_panel() {
    let Some(mut cluster) = Cluster::without_root(2, 1) else {
        return;
    };
    let servers = DomainServers::start(&cluster.lan, CLIENT_HOST, USUAL_LIFETIME);
    for node in &mut cluster.nodes {
        node.set_resolver(servers.address());
        restart(node);
    }
    cluster.await_all();
    let node = &cluster.nodes[0];
    node.start_agent(site("photos").ports([lan_port()]).on(node));

    let inputs = json!({
        "panel": node.panel(),
        "ip": Lan::CLUSTER_ADDRESS,
        "domain": DomainServers::DOMAIN,
        "server": servers.address(),
        "root": servers.run("cat api-root.pem"),
        "secret": DomainServers::SECRET,
        "wrongSecret": WRONG_SECRET,
    });
    let mut command = Command::new("node");
    command.arg(SCRIPT).arg(inputs.to_string());
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut browser = cluster.lan.inside(node.host(), || command.spawn()).unwrap();

    // The script asks for each step that a person does outside the panel.
    for step in BufReader::new(browser.stdout.take().unwrap()).lines() {
        match step.unwrap().as_str() {
            "allow a" => cluster.nodes[0].allow_addresses(&[Lan::CLUSTER_ADDRESS]),
            "allow b" => cluster.nodes[1].allow_addresses(&[Lan::CLUSTER_ADDRESS]),
            "create the record" => servers.set_record(Lan::CLUSTER_ADDRESS),
            "visit photos" => drop(await_ok("photos answers", || servers.curl(&[PHOTOS]))),
            other => panic!("unknown step: {other}"),
        }
        writeln!(browser.stdin.as_mut().unwrap(), "done").unwrap();
    }

    assert!(browser.wait().unwrap().success(), "the browser fails");
    until("no host has the address", || cluster.lan.holders(Lan::CLUSTER_ADDRESS).is_empty());
}
