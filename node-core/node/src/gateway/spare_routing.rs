//! Detours of requests around members that have fallen silent.
//!
//! A member that loses its power closes no connection, and counts as down only after seconds. Well
//! before that it is *overdue*: its heartbeats are late. A request leaves an overdue member as soon
//! as a replica or a *spare*, a second instance of the service, can answer elsewhere. Without such
//! a detour the request keeps waiting, so that a short outage fails nothing.

use std::{pin::Pin, time::Duration};

use covey_types::{Name, NodeId};
use tokio::time::{Instant, Sleep, sleep};

use super::{connections::Instance, http::ROUTE_CHECK_INTERVAL};
use crate::rpc::Routes;

/// Interval at which a request to an overdue member looks for another instance. It is short
/// compared with the time that a spare needs to start.
const DETOUR_CHECK_INTERVAL: Duration = Duration::from_millis(25);

/// Waits until a detour is both needed and possible: `node` is overdue, and `service` can be
/// reached on another member.
pub(super) async fn wait_for_detour(routes: &Routes, service: &Name, node: NodeId) {
    while let Some(pause) = pause_before_detour(routes, service, node) {
        sleep(pause).await;
    }
}

/// Waits until a request should give up on an instance of `service`. The first check is made when
/// `timer` expires.
///
/// A request that may be repeated leaves for a detour, or when the route is gone. Any other stays
/// until the member is down, because a stopping instance has no route but still responds.
pub(super) async fn wait_for_detour_or_loss(
    routes: &Routes,
    service: &Name,
    instance: &Instance,
    may_repeat: bool,
    timer: &mut Pin<Box<Sleep>>,
) {
    let next_pause = || {
        if may_repeat {
            pause_before_leaving(routes, service, instance)
        } else {
            (!is_lost(routes, instance)).then_some(ROUTE_CHECK_INTERVAL)
        }
    };

    timer.as_mut().await;
    while let Some(pause) = next_pause() {
        timer.as_mut().reset(Instant::now() + pause);
        timer.as_mut().await;
    }
}

/// Returns `true` if the member of `instance` is down. The route is checked too, because that of a
/// returning member may be published first.
fn is_lost(routes: &Routes, instance: &Instance) -> bool {
    routes.is_down(instance.route.node) && !routes.leads_to(&instance.name, instance.route)
}

/// Like [`pause_before_detour`], but also returns `None` if the route to `instance` is gone.
fn pause_before_leaving(routes: &Routes, service: &Name, instance: &Instance) -> Option<Duration> {
    if !routes.leads_to(&instance.name, instance.route) {
        return None;
    }

    pause_before_detour(routes, service, instance.route.node)
}

/// Returns the time until the next check, or `None` if the request should take a detour now.
fn pause_before_detour(routes: &Routes, service: &Name, node: NodeId) -> Option<Duration> {
    if !routes.is_overdue(node) {
        return Some(ROUTE_CHECK_INTERVAL);
    }
    if routes.is_responsive(service) {
        return None;
    }

    Some(DETOUR_CHECK_INTERVAL)
}

#[cfg(test)]
mod tests {
    use covey_node_logic::outbox::{Detours, Route};
    use covey_types::Epoch;

    use super::*;

    #[test]
    fn request_leaves_an_overdue_member_only_for_a_spare() {
        let routes = Routes::default();
        let Instance { name: photos, route: first } = instance("photos", 1);
        let spare = instance("photos", 2).route;
        routes.set(photos.clone(), Some(first));
        let is_left = |route| is_left(&routes, &photos, &Instance { name: photos.clone(), route });
        let set_detours = |overdue: &[NodeId], spares: &[Route]| {
            let spares = spares.iter().map(|route| (photos.clone(), *route)).collect();
            let overdue = overdue.iter().copied().collect();
            routes.set_detours(Detours { overdue, spares, ..Detours::default() });
        };

        set_detours(&[first.node], &[]);
        assert_eq!((is_left(first), routes.serving(&photos)), (false, Some(first)));
        set_detours(&[first.node], &[spare]);
        assert_eq!((is_left(first), routes.serving(&photos)), (true, Some(spare)));
        assert_eq!(routes.get(&photos), Some(first), "messages keep their route");
        set_detours(&[], &[spare]);
        assert_eq!((is_left(spare), routes.serving(&photos)), (false, Some(first)));
        set_detours(&[], &[]);
        assert!(is_left(spare));
    }

    #[test]
    fn request_leaves_an_overdue_replica_unless_it_names_that_one() {
        let routes = Routes::default();
        let replicas = [instance("photos.1", 1), instance("photos.2", 2)];
        for Instance { name, route } in &replicas {
            routes.set(name.clone(), Some(*route));
        }
        let [first, second] = &replicas;
        let photos = Name::new("photos").unwrap();

        routes.set_detours(Detours { overdue: [first.route.node].into(), ..Detours::default() });

        assert!(is_left(&routes, &photos, first));
        assert!(!is_left(&routes, &photos, second));
        assert!(!is_left(&routes, &first.name, first));
    }

    fn is_left(routes: &Routes, service: &Name, instance: &Instance) -> bool {
        pause_before_leaving(routes, service, instance).is_none()
    }

    fn instance(name: &str, node: u8) -> Instance {
        let route = Route { node: NodeId([node; 32]), epoch: Epoch(node.into()), token: None };
        Instance { name: Name::new(name).unwrap(), route }
    }
}
