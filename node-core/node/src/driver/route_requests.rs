//! Callers that wait for the route to an agent.
//!
//! A route is the node and the instance behind an agent's name. While an agent starts or moves, a
//! caller finds no route, or only the route that has just failed. The event loop keeps its request
//! here until a better route appears, or until it is clear that none will.

use std::collections::BTreeMap;

use covey_node_logic::{node::AgentView, outbox::Route};
use covey_types::{Epoch, Name, NodeId, agent::AgentPhase};

use crate::rpc::{PreviousAttempt, RouteError, RouteRequest};

/// Pending route requests, by agent name.
#[derive(Debug, Default)]
pub(super) struct RouteRequests {
    waiting: BTreeMap<Name, Vec<RouteRequest>>,
    /// Total number of requests in `waiting`.
    len: usize,
}

impl RouteRequests {
    /// Maximum number of pending requests, of a few hundred bytes each.
    const CAPACITY: usize = 65_536;

    pub(super) fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the requested names.
    pub(super) fn names(&self) -> Vec<Name> {
        self.waiting.keys().cloned().collect()
    }

    /// Queues a request until a route is found.
    pub(super) fn push(&mut self, request: RouteRequest) {
        if self.len >= Self::CAPACITY {
            self.prune();
        }
        if self.len >= Self::CAPACITY {
            return request.answer(Err(RouteError::Busy));
        }

        self.len += 1;
        self.waiting.entry(request.name.clone()).or_default().push(request);
    }

    /// Answers the requests for `name` that the new `route` satisfies.
    pub(super) fn on_route(&mut self, name: &Name, route: Route, reachable: bool) {
        let Some(requests) = self.waiting.remove(name) else {
            return;
        };
        self.len -= requests.len();

        for request in requests {
            if is_useful(route, request.after, reachable) {
                request.answer(Ok(route));
            } else {
                self.push(request);
            }
        }
    }

    /// Rejects all requests for `name`, which will have no route.
    pub(super) fn fail(&mut self, name: &Name, reason: RouteError) {
        let requests = self.waiting.remove(name).unwrap_or_default();
        self.len -= requests.len();

        for request in requests {
            request.answer(Err(reason));
        }
    }

    /// Answers the requests that waited for a connection to `peer`.
    pub(super) fn on_connected(&mut self, peer: NodeId) {
        for requests in self.waiting.values_mut() {
            for request in std::mem::take(requests) {
                if let PreviousAttempt::NotConnected(route) = request.after
                    && route.node == peer
                {
                    self.len -= 1;
                    request.answer(Ok(route));
                } else {
                    requests.push(request);
                }
            }
        }

        self.waiting.retain(|_, requests| !requests.is_empty());
    }

    /// Removes requests of callers that gave up.
    pub(super) fn prune(&mut self) {
        for requests in self.waiting.values_mut() {
            requests.retain(|request| !request.reply.is_closed());
        }

        self.waiting.retain(|_, requests| !requests.is_empty());
        self.len = self.waiting.values().map(Vec::len).sum();
    }
}

/// Returns `true` if `route` is worth trying, given how the caller's previous attempt (`after`)
/// failed. `reachable` is whether the route leads to this node or to a connected peer.
pub(super) fn is_useful(route: Route, after: PreviousAttempt, reachable: bool) -> bool {
    // The epoch numbers the instances of an agent. Zero means that there is no instance to call.
    if route.epoch == Epoch(0) {
        return false;
    }

    match after {
        PreviousAttempt::Nothing => true,
        PreviousAttempt::NotHere(tried) => route != tried,
        PreviousAttempt::NotConnected(tried) => route != tried || reachable,
    }
}

/// Returns `true` if the agent should run, now or after a restart.
pub(super) fn may_run(agent: &AgentView) -> bool {
    agent.should_run && !matches!(agent.phase, Some(AgentPhase::Finished | AgentPhase::Failed))
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    const A: NodeId = NodeId([1; 32]);
    const B: NodeId = NodeId([2; 32]);

    #[test]
    fn caller_is_notified_of_a_new_route() {
        let mut requests = RouteRequests::default();
        let mut response = push_request(&mut requests, PreviousAttempt::NotHere(route(A, 1)));

        requests.on_route(&name(), route(A, 1), true);
        assert!(response.try_recv().is_err());
        requests.on_route(&name(), route(B, 2), true);

        assert_eq!(response.try_recv(), Ok(Ok(route(B, 2))));
        assert!(requests.is_empty());
    }

    #[test]
    fn caller_tries_again_when_its_peer_is_connected() {
        let mut requests = RouteRequests::default();
        let mut response = push_request(&mut requests, PreviousAttempt::NotConnected(route(A, 1)));

        requests.on_connected(B);
        assert!(response.try_recv().is_err());
        requests.on_connected(A);

        assert_eq!(response.try_recv(), Ok(Ok(route(A, 1))));
        assert!(requests.is_empty());
    }

    #[test]
    fn unowned_name_resolves_no_route_request() {
        assert!(!is_useful(route(A, 0), PreviousAttempt::Nothing, true));
    }

    #[test]
    fn cancelled_route_request_frees_its_slot() {
        let mut requests = RouteRequests::default();
        drop(push_request(&mut requests, PreviousAttempt::Nothing));

        requests.prune();

        assert!(requests.is_empty());
    }

    fn push_request(
        requests: &mut RouteRequests,
        after: PreviousAttempt,
    ) -> oneshot::Receiver<Result<Route, RouteError>> {
        let (reply, response) = oneshot::channel();
        requests.push(RouteRequest { name: name(), after, reply });
        response
    }

    fn name() -> Name {
        Name::new("echo").unwrap()
    }

    fn route(node: NodeId, epoch: u64) -> Route {
        Route { node, epoch: Epoch(epoch), token: None }
    }
}
