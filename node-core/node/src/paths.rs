//! Checks of the paths by which clients reach agents through this computer.
//!
//! [`Node::path_plan`] chooses the paths. A port gets an empty
//! connection from another member, because a firewall lets this computer's own connections pass. A
//! route of a reverse proxy gets a `GET` from here, and so does a web port that the gateway forwards.

mod outside_servers;
mod ports;
mod routes;
mod tracker;

use std::time::Duration;

use covey_node_logic::{
    Input, Node,
    node::{PathListener, PathPlan, PathUse},
};
use covey_os::{clock::Clock, task::spawn_blocking};
use covey_types::time::Now;
use futures::future::join_all;
pub(crate) use ports::ConnectQuery;
use tokio::time::sleep;

use self::tracker::PathTracker;
use crate::{
    base::Base,
    gateway::{Gateway, PortClaim},
    observe::doctor,
    rpc::NodeRpc,
};

/// Pause between two rounds. A round checks only the paths that are new, changed or due.
const ROUND_INTERVAL: Duration = Duration::from_secs(5);

/// Starts the checks, and answers those of other members.
pub(crate) fn start(base: &Base, rpc: &NodeRpc, gateway: Gateway) {
    let requests = base.requests.clone();
    rpc.register(move |from, query: ConnectQuery| query.answer(from, requests.clone()));

    base.supervise("checks of paths", move |base| run(base, gateway.clone()));
    base.supervise("search for other servers", outside_servers::watch);
}

/// Checks the paths and reports each change, until the node stops.
async fn run(base: Base, gateway: Gateway) {
    let clock = Clock::start();
    let mut tracker = PathTracker::default();

    loop {
        sleep(ROUND_INTERVAL).await;
        let own_ips = covey_net::ipv4_addresses();
        let listeners = gateway.clone();
        let lookup = base.requests.read(move |node| {
            let plan = node
                .path_plan(&own_ips)
                .map(|plan| mark_taken_ports(plan, node, &listeners));
            (plan, node.path_report(node.id()).cloned().unwrap_or_default())
        });
        let Ok((plan, published)) = lookup.await else { return };

        let is_alone = plan.as_ref().is_some_and(|plan| plan.probers == [base.id]);
        match plan {
            Some(plan) => check_due_paths(&mut tracker, plan, &base, &gateway, clock.now()).await,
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

/// Marks the ports that the gateway should have, but has not. They matter only at a virtual
/// address, because two computers may well use the same port for different things.
fn mark_taken_ports(mut plan: PathPlan, node: &Node, gateway: &Gateway) -> PathPlan {
    let blocked = gateway.blocked_ports();
    plan.checks.retain_mut(|check| {
        let number = check.path.address.port();
        let is_left_to_container = gateway.claim_on(number) == PortClaim::Container
            && node.spec(&check.path.agent).is_some_and(|spec| spec.binds(number));
        let is_taken =
            is_left_to_container || blocked.iter().any(|it| it.is_on_lan && it.number == number);
        if !is_taken || check.listener != PathListener::Gateway {
            return true;
        }

        // A port that cannot be bound has a problem of its own, and may concern another address.
        check.listener = PathListener::Foreign;
        is_left_to_container && check.usage == PathUse::Floating && check.path.route.is_none()
    });
    plan
}

async fn check_due_paths(
    tracker: &mut PathTracker,
    plan: PathPlan,
    base: &Base,
    gateway: &Gateway,
    now: Now,
) {
    let due = tracker.plan(now, plan.checks);
    let (by_route, by_port): (Vec<_>, Vec<_>) =
        due.into_iter().partition(|check| check.path.route.is_some());

    let requests: Vec<_> = by_route
        .iter()
        .map(|check| routes::check(gateway, check, tracker.was_refused(&check.path)))
        .collect();
    let (mut outcomes, port_outcomes) = tokio::join!(
        join_all(requests),
        Box::pin(ports::check(gateway.rpc(), &plan.probers, &by_port))
    );
    outcomes.extend(port_outcomes);

    for (check, outcome) in by_route.iter().chain(&by_port).zip(outcomes) {
        tracker.record(now, &check.path, outcome);
        if check.path.route.is_some() && check.expected.is_none() && outcome.proves_route() {
            // A closed queue means that the node has stopped, which the next round notices.
            let _ = base
                .inputs
                .send(Input::RouteWorked(Box::new(check.path.clone())))
                .await;
        }
    }
}
