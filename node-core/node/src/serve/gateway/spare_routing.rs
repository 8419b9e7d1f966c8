//! Detours of requests around members that have fallen silent.
//!
//! A member that loses its power closes no connection, and counts as down only after seconds. A
//! request leaves such a member earlier, but only for another instance: without one, it keeps
//! waiting, so a short outage fails nothing.

use std::time::Duration;

use covey_types::{Name, NodeId};
use tokio::time::sleep;

use super::{connections::Instance, http::ROUTE_CHECK_INTERVAL};
use crate::rpc::Routes;

/// Interval at which a request to an overdue member looks for another instance. It is small beside
/// the start of a spare.
const DETOUR_CHECK_INTERVAL: Duration = Duration::from_millis(25);

/// Waits until `node` is overdue, while `service` can be reached on another member.
pub(super) async fn wait_for_detour(routes: &Routes, service: &Name, node: NodeId) {
    while let Some(pause) = pause_before_detour(routes, service, node) {
        sleep(pause).await;
    }
}

/// Waits like [`wait_for_detour`], or until the route to an instance of `service` is gone.
pub(super) async fn wait_for_detour_or_loss(
    routes: &Routes,
    service: &Name,
    (name, route): &Instance,
) {
    while routes.leads_to(name, *route)
        && let Some(pause) = pause_before_detour(routes, service, route.node)
    {
        sleep(pause).await;
    }
}

/// Returns the time until the next check for a detour; `None` if there is one.
fn pause_before_detour(routes: &Routes, service: &Name, node: NodeId) -> Option<Duration> {
    if !routes.is_overdue(node) {
        return Some(ROUTE_CHECK_INTERVAL);
    }
    (!routes.is_responsive(service)).then_some(DETOUR_CHECK_INTERVAL)
}

#[cfg(test)]
mod tests {
    use covey_node_logic::outbox::{Detours, Route};
    use covey_types::Epoch;
    use futures::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn request_leaves_an_overdue_member_only_for_a_spare() {
        let routes = Routes::default();
        let (photos, first) = instance("photos", 1);
        let (_, spare) = instance("photos", 2);
        routes.set(photos.clone(), Some(first));
        let is_left = |route| is_left(&routes, &photos, &(photos.clone(), route));
        let set_detours = |overdue: &[NodeId], spares: &[Route]| {
            let spares = spares.iter().map(|route| (photos.clone(), *route)).collect();
            routes.set_detours(Detours { overdue: overdue.iter().copied().collect(), spares });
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

    #[tokio::test]
    async fn request_leaves_an_overdue_replica_unless_it_names_that_one() {
        let routes = Routes::default();
        let replicas = [instance("photos.1", 1), instance("photos.2", 2)];
        for (name, route) in &replicas {
            routes.set(name.clone(), Some(*route));
        }
        let [first, second] = &replicas;
        let photos = Name::new("photos").unwrap();

        routes.set_detours(Detours { overdue: [first.1.node].into(), ..Detours::default() });

        assert!(is_left(&routes, &photos, first));
        assert!(!is_left(&routes, &photos, second));
        assert!(!is_left(&routes, &first.0, first));
    }

    fn is_left(routes: &Routes, service: &Name, instance: &Instance) -> bool {
        wait_for_detour_or_loss(routes, service, instance).now_or_never().is_some()
    }

    fn instance(name: &str, node: u8) -> Instance {
        let route = Route { node: NodeId([node; 32]), epoch: Epoch(node.into()), token: None };
        (Name::new(name).unwrap(), route)
    }
}
