//! Firewalls in front of the cluster's address, compared with what a device sees.

use std::time::{Duration, UNIX_EPOCH};

use covey_cluster::{
    Cluster, Lan, Node,
    api::{GetAvailability, Outage, ProblemKind, Wall},
    await_ok, eventually, named,
};

use super::{ADDRESS, PORT, SERVICE, cluster_with_client};

/// Interval between the checks of a port, which limits the precision of an outage.
const INTERVAL: Duration = Duration::from_mins(1);
/// Precision of the times of an outage. Confirming a fault takes ten times as long.
const ROUNDING: Duration = Duration::from_secs(2);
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
        await_report(standby, &text);
    }
    for command in ["status", "address", "doctor"] {
        let output = format!("{:?}", standby.cli(&[command]));
        assert!(output.contains("firewall on"), "{command}: {output}");
    }

    let problems = standby.status().problems;
    let problem = problems
        .iter()
        .find(|it| it.text.ends_with(&format!("{ADDRESS}:{PORT}")));
    let first_failure = problem.unwrap().since.unwrap();
    let repair = Wall(0) + UNIX_EPOCH.elapsed().unwrap();

    // The standby stays blocked, which must not prolong the outage.
    cluster.lan.drop_matching_packets(holder.host(), &[], &[]);
    let gap = client.finish();
    await_ok("the uptime has the outage that the client saw", || {
        let request = GetAvailability { name: Some(named(SERVICE)), span_s: None };
        let outages = standby.request(&request).agents.remove(0).outages;
        let agrees = |it: &Outage| {
            let error = it.to.since(it.from).abs_diff(gap);
            // The gap may be shorter than the interval, so its length alone would prove nothing.
            let is_covered = it.from <= first_failure + ROUNDING && repair <= it.to + ROUNDING;
            is_covered && !it.is_ongoing && it.cause.contains("firewall") && error <= INTERVAL
        };
        if outages.iter().any(agrees) {
            Ok(())
        } else {
            Err((gap, first_failure, repair, outages))
        }
    });

    cluster.lan.drop_matching_packets(standby.host(), &[], &[]);
    holder.await_no_problem(ProblemKind::Unreachable);
}

mod variants {
    use super::{
        ADDRESS, PORT, ProblemKind, REPORT_TIMEOUT, SERVICE, await_report, cluster_with_client,
        eventually,
    };

    #[test]
    fn open_port_that_relays_nothing_is_reported() {
        let Some((cluster, client)) = cluster_with_client(2) else {
            return;
        };
        let index = cluster.await_holder(ADDRESS);
        let holder = &cluster.nodes[index];
        cluster.move_away_from(index, SERVICE);
        client.await_answer();
        drop(client);

        // Handshakes pass, and requests do not.
        let rule = format!("tcp dport {PORT} ip length gt 80");
        cluster.lan.drop_matching_packets(holder.host(), &[&rule], &[]);

        await_report(holder, &format!("{SERVICE} can't be reached through {}", holder.name()));
        cluster.lan.drop_matching_packets(holder.host(), &[], &[]);
        eventually("the problem ends", REPORT_TIMEOUT, || {
            let mut problems = holder.status().problems;
            problems.retain(|problem| problem.kind == ProblemKind::Unreachable);
            if problems.is_empty() {
                Ok(())
            } else {
                Err(format!("{problems:?}"))
            }
        });
    }
}

/// Waits until `node` lists a problem with this text.
fn await_report(node: &Node, text: &str) {
    eventually(text, REPORT_TIMEOUT, || {
        let problems = node.status().problems;
        let is_listed = problems.iter().any(|problem| problem.text == text);
        if is_listed {
            Ok(())
        } else {
            Err(format!("{problems:?}"))
        }
    });
}

/// Drops connections from other hosts, as ufw does.
fn block_port(cluster: &Cluster, node: &Node) {
    let rule = format!("iifname eth0 tcp dport {PORT}");
    cluster.lan.drop_matching_packets(node.host(), &[&rule], &[]);
}
