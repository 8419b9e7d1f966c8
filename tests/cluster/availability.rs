//! Reported outages, compared with a client that requests a page ten times a second.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{
    Address, Cluster, EngineKind, Household, Image, Node, StopOnDrop, TestAgent,
    api::{AgentAvailability, GetAvailability, Outage, OutageData, Witness},
    await_ok, hold, named, read_to_end, site,
};
use covey_types::agent::probe::INTERVAL;

const AGENT: &str = "photos";
/// Promised precision of the duration of an outage.
const TOLERANCE: Duration = Duration::from_secs(5);

#[test]
fn power_loss_lasts_as_long_as_a_client_sees_and_all_computers_agree() {
    let Some(mut cluster) = cluster_with(site(AGENT)) else {
        return;
    };

    let outage = probed_outage(&mut cluster, cut_power);
    assert_eq!(outage.cause, format!("{} went offline", cluster.nodes[0].name()));
    assert!(outage.action.starts_with("Covey moved it to"), "{outage:?}");
    await_agreement(&cluster, &outage);

    cluster.nodes[0].plug();
    cluster.nodes[0].start();
    await_agreement(&cluster, &outage);
}

#[test]
fn service_that_answers_only_errors_is_down_as_long_as_a_client_sees() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = cluster.first();
    cluster.serve(site(AGENT));
    await_probes(node, &["Up: the port web answers with status 200"]);
    let address = Address::of(node, AGENT);
    let answer_with = |status: u16| {
        let head = format!("GET /break/{status} HTTP/1.1\r\nConnection: close\r\n");
        address.exchange(&head, read_to_end).unwrap();
        assert_eq!(address.get().unwrap().0, status);
        Instant::now()
    };

    let restarts = node.agent(AGENT).restarts;
    let start = answer_with(500);
    await_probes(node, &["Down: the port web answers with status 500"]);
    let seen = answer_with(200) - start;

    await_ok("the report has the outage that the client saw", || {
        let outages = availability(node).outages;
        let agrees = outages.iter().any(|it| {
            it.cause.contains("status 500")
                && !it.is_ongoing
                && duration(it).abs_diff(seen) <= INTERVAL
        });
        if agrees {
            Ok(())
        } else {
            Err(format!("{seen:?}: {outages:?}"))
        }
    });
    assert_eq!(node.agent(AGENT).restarts, restarts);
}

mod variants {
    use super::*;

    /// Servers whose containers outlive them. A real server at port 1883 would not speak HTTP.
    const COMPOSE_FILE: &str = r#"
x-server: &server
  image: REGISTRY/web:1
  entrypoint: [sh, -c, "mkdir /page; echo >/page/index.html; httpd -h /page -p $$AT; sleep 9999"]
services:
  broker: { <<: *server, environment: [AT=1883], ports: ["1883:1883"] }
  host: { <<: *server, environment: [AT=8123], network_mode: host }
  proxied: { <<: *server, environment: [AT=3000] }
  published: { <<: *server, environment: [AT=80], ports: ["8080:80"] }
"#;

    #[test]
    fn service_that_its_first_client_breaks_is_down() {
        let Some(cluster) = Cluster::new(1, 0) else { return };
        let node = cluster.first();
        cluster.serve(site(AGENT));

        let head = "GET /break/500 HTTP/1.1\r\nConnection: close\r\n";
        Address::of(node, AGENT).exchange(head, read_to_end).unwrap();

        await_probes(node, &["Down: the port web answers with status 500"]);
    }

    #[test]
    fn hang_missing_page_and_closed_ports_of_a_stack_are_found() {
        let Some((home, desk)) = Household::new(EngineKind::Docker) else {
            return;
        };
        home.registry.publish("web:1", Image::Busybox);
        desk.node
            .cli_ok(&["apply", "--yes", &home.write("photos/compose.yaml", COMPOSE_FILE)]);
        await_probes(
            &desk.node,
            &[
                "Up: port 1883 of the service broker is open",
                "Up: port 8123 of the service host answers with status 200",
                "Up: port 3000 of the service proxied answers with status 200",
                "Up: port 80 of the service published answers with status 200",
            ],
        );

        for (service, fault) in [
            ("broker", "kill $(pidof httpd)"),
            ("host", "kill $(pidof httpd)"),
            ("proxied", "rm /page/index.html"),
            ("published", "kill -STOP $(pidof httpd)"),
        ] {
            desk.engine
                .run(&["exec", &format!("{AGENT}-{service}-1"), "sh", "-c", fault]);
        }

        await_probes(
            &desk.node,
            &[
                "Down: port 1883 of the service broker is closed",
                "Down: port 8123 of the service host is closed",
                "Down: port 3000 of the service proxied answers with status 404",
                "Down: port 80 of the service published does not answer",
            ],
        );
    }

    #[test]
    fn power_loss_with_data_names_the_time_of_the_snapshot() {
        let Some(mut cluster) = cluster_with(site(AGENT).keep_data()) else {
            return;
        };

        let outage = probed_outage(&mut cluster, cut_power);
        let Some(OutageData::Failover { after: Some(after), .. }) = outage.data else {
            panic!("{outage:?}")
        };
        assert!(after < outage.from + TOLERANCE, "{outage:?}");
    }

    #[test]
    fn crash_of_the_node() {
        let Some(mut cluster) = cluster_with(site(AGENT).keep_data()) else {
            return;
        };

        let outage = probed_outage(&mut cluster, Node::kill);
        await_agreement(&cluster, &outage);
    }

    #[test]
    fn pulled_cable_stays_an_outage_after_the_host_returns() {
        let Some(mut cluster) = cluster_with(site(AGENT).keep_data()) else {
            return;
        };

        let outage = probed_outage(&mut cluster, |host| host.unplug());
        cluster.nodes[0].plug();
        await_agreement(&cluster, &outage);
    }

    #[test]
    fn freeze_stays_an_outage_after_the_host_returns() {
        let Some(mut cluster) = cluster_with(site(AGENT).keep_data()) else {
            return;
        };

        let outage = probed_outage(&mut cluster, |host| host.freeze());
        cluster.nodes[0].thaw();
        await_agreement(&cluster, &outage);
    }
}

fn await_probes(node: &Node, lines: &[&str]) {
    node.await_agent(AGENT, &format!("has the probes {lines:?}"), |agent| agent.probes == lines);
}

fn cut_power(host: &mut Node) {
    host.unplug();
    host.kill();
}

/// Starts three nodes, and a service on the first that another node can take over.
fn cluster_with(service: TestAgent) -> Option<Cluster> {
    let cluster = Cluster::with_router(3)?;
    cluster
        .nodes
        .iter()
        .for_each(|node| node.await_witness(Witness::Router));
    cluster.serve(service);

    for node in &cluster.nodes {
        await_ok("the service is recorded as up, and can fail over", || {
            let report = availability(node);
            let is_ready = report.day.up_ms > 3_000 && node.agent(AGENT).takeover.is_some();
            if is_ready { Ok(()) } else { Err(report.day) }
        });
    }
    Some(cluster)
}

fn availability(node: &Node) -> AgentAvailability {
    node.request(&GetAvailability { name: Some(named(AGENT)), span_s: None })
        .agents
        .remove(0)
}

fn duration(outage: &Outage) -> Duration {
    outage.to.since(outage.from)
}

/// Applies a fault to the host, and returns the outage after comparing it with the client's.
fn probed_outage(cluster: &mut Cluster, fault: fn(&mut Node)) -> Outage {
    let [host, client, _] = &mut *cluster.nodes else {
        panic!("three nodes")
    };
    let address = Address::of(client, AGENT);
    let old_page = client.await_page(AGENT);
    let is_over = AtomicBool::new(false);

    let probed = thread::scope(|scope| {
        let _stop = StopOnDrop(&is_over);
        let probe = scope.spawn(|| probe(&address, &old_page, &is_over));
        fault(host);
        probe.join().unwrap()
    });

    let outage = await_ok("the report has the outage that the client saw", || {
        let outages = availability(client).outages;
        let agrees = |it: &&Outage| !it.is_ongoing && duration(it).abs_diff(probed) <= TOLERANCE;
        outages
            .iter()
            .find(agrees)
            .cloned()
            .ok_or_else(|| format!("{probed:?}: {outages:?}"))
    });
    println!("the client saw {probed:?}, and Covey reports {:?}", duration(&outage));
    outage
}

/// Returns the time from the last page of the old host to the first page of another.
fn probe(address: &Address, old_page: &str, is_over: &AtomicBool) -> Duration {
    let mut last_answer = Instant::now();
    let deadline = last_answer + Duration::from_mins(3);

    while Instant::now() < deadline && !is_over.load(Ordering::Relaxed) {
        match address.get() {
            Ok((200, page)) if page == old_page => last_answer = Instant::now(),
            Ok((200, _)) => return last_answer.elapsed(),
            Ok(_) | Err(_) => {}
        }
        hold(Duration::from_millis(100));
    }
    panic!("no other computer serves the page");
}

/// Waits until all running nodes list the same outages, and `outage` among them.
fn await_agreement(cluster: &Cluster, outage: &Outage) {
    let is_same = |other: &Outage| {
        other.cause == outage.cause && duration(other).abs_diff(duration(outage)) <= TOLERANCE
    };
    await_ok("all computers list the same outages", || {
        let lists: Vec<_> = cluster.running().map(|node| availability(node).outages).collect();
        let agrees = lists.iter().all(|list| *list == lists[0] && list.iter().any(is_same));
        if agrees { Ok(()) } else { Err(lists) }
    });
}
