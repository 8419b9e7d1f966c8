//! Checks of the paths by which clients reach agents through this computer.
//!
//! [`Node::path_plan`](covey_node_logic::Node::path_plan) chooses the paths. A port gets an empty
//! connection from another member, because a firewall lets this computer's own connections pass. A
//! route of a reverse proxy gets a `GET` from here.

mod ports;
mod routes;
mod tracker;

use std::time::Duration;

use covey_node_logic::{Input, node::PathPlan};
use covey_os::{clock::Clock, task::spawn_blocking};
use covey_types::time::Now;
use futures::future::join_all;
pub(crate) use ports::ConnectQuery;
use tokio::time::sleep;

use self::tracker::PathTracker;
use crate::{base::Base, gateway::Gateway, observe::doctor, rpc::NodeRpc};

/// Pause between two rounds. A round checks only the paths that are new, changed or due.
const ROUND_INTERVAL: Duration = Duration::from_secs(5);

/// Starts the checks, and answers those of other members.
pub(crate) fn start(base: &Base, rpc: &NodeRpc, gateway: Gateway) {
    let requests = base.requests.clone();
    rpc.register(move |from, query: ConnectQuery| query.answer(from, requests.clone()));

    let rpc = rpc.clone();
    base.supervise("checks of paths", move |base| run(base, rpc.clone(), gateway.clone()));
}

/// Checks the paths and reports each change, until the node stops.
async fn run(base: Base, rpc: NodeRpc, gateway: Gateway) {
    let clock = Clock::start();
    let mut tracker = PathTracker::default();

    loop {
        sleep(ROUND_INTERVAL).await;
        let own_ips = covey_net::ipv4_addresses();
        let lookup = base.requests.read(move |node| {
            (node.path_plan(&own_ips), node.path_report(node.id()).cloned().unwrap_or_default())
        });
        let Ok((plan, published)) = lookup.await else { return };

        let is_alone = plan.as_ref().is_some_and(|plan| plan.probers == [base.id]);
        match plan {
            Some(mut plan) => {
                // Such a port has its own problem, and may belong to a program that expects no check.
                let taken = gateway.blocked_ports();
                plan.checks
                    .retain(|check| taken.iter().all(|it| it.number != check.path.address.port()));
                check_due_paths(&mut tracker, plan, &rpc, clock.now()).await;
            }
            None => tracker.interrupt(),
        }

        let mut report = tracker.report();
        report.is_reached &= !is_alone;
        let blocked = report.blocked_ports().join(" and ");
        if !blocked.is_empty()
            && let Some(firewall) =
                spawn_blocking(doctor::detect_firewall).await.unwrap_or_default()
        {
            report.firewall_commands = firewall.commands("tcp", &blocked);
        }

        if report != published {
            // A closed queue means that the node has stopped, which the next round notices.
            let _ = base.inputs.send(Input::Paths(Box::new(report))).await;
        }
    }
}

async fn check_due_paths(tracker: &mut PathTracker, plan: PathPlan, rpc: &NodeRpc, now: Now) {
    let due = tracker.plan(now, plan.checks);
    let (by_route, by_port): (Vec<_>, Vec<_>) =
        due.into_iter().partition(|check| check.path.route.is_some());

    let requests: Vec<_> = by_route
        .iter()
        .map(|check| routes::check(&check.path, tracker.was_refused(&check.path)))
        .collect();
    let (mut outcomes, port_outcomes) =
        tokio::join!(join_all(requests), Box::pin(ports::check(rpc, &plan.probers, &by_port)));
    outcomes.extend(port_outcomes);

    for (check, outcome) in by_route.iter().chain(&by_port).zip(outcomes) {
        tracker.record(now, &check.path, outcome);
    }
}
