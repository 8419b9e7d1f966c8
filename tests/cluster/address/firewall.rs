//! Firewalls in front of the cluster's address, compared with what a device sees.

use std::time::Duration;

use covey_cluster::{
    Cluster, Lan, Node,
    api::{GetAvailability, Outage, ProblemKind},
    await_ok, eventually, named,
};

use super::{ADDRESS, PORT, SERVICE, cluster_with_client};

/// Interval between the checks of a port, which limits the precision of an outage.
const INTERVAL: Duration = Duration::from_mins(1);
/// Promised time until a fault is reported.
const REPORT_TIMEOUT: Duration = Duration::from_mins(3);

#[test]
fn firewall_shows_on_the_standby_and_is_an_outage_on_the_holder() {
    let Some((cluster, client)) = cluster_with_client(2) else {
        return;
    };
    let index = cluster.await_holder(ADDRESS);
    let (holder, standby) = (&cluster.nodes[index], &cluster.nodes[1 - index]);
    client.await_answer();

    block_port(&cluster, holder);
    block_port(&cluster, standby);

    for (blocked, ip) in [(holder, ADDRESS), (standby, Lan::address(standby.host()))] {
        let text = format!("A firewall on {} blocks {SERVICE} at {ip}:{PORT}", blocked.name());
        eventually(&text, REPORT_TIMEOUT, || {
            let problems = standby.status().problems;
            let is_listed = problems.iter().any(|problem| problem.text == text);
            if is_listed {
                Ok(())
            } else {
                Err(format!("{problems:?}"))
            }
        });
    }
    for command in ["status", "address", "doctor"] {
        let output = format!("{:?}", standby.cli(&[command]));
        assert!(output.contains("firewall on"), "{command}: {output}");
    }

    // The standby stays blocked, which must not prolong the outage.
    cluster.lan.drop_matching_packets(holder.host(), &[], &[]);
    let gap = client.finish();
    await_ok("the uptime has the outage that the client saw", || {
        let request = GetAvailability { name: Some(named(SERVICE)), span_s: None };
        let outages = standby.request(&request).agents.remove(0).outages;
        let agrees = |it: &Outage| {
            let error = it.to.since(it.from).abs_diff(gap);
            !it.is_ongoing && it.cause.contains("firewall") && error <= INTERVAL
        };
        if outages.iter().any(agrees) {
            Ok(())
        } else {
            Err((gap, outages))
        }
    });

    cluster.lan.drop_matching_packets(standby.host(), &[], &[]);
    holder.await_no_problem(ProblemKind::Unreachable);
}

/// Drops connections from other hosts, as ufw does.
fn block_port(cluster: &Cluster, node: &Node) {
    let rule = format!("iifname eth0 tcp dport {PORT}");
    cluster.lan.drop_matching_packets(node.host(), &[&rule], &[]);
}
