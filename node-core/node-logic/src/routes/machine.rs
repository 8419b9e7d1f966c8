//! Publication of routes.

use covey_types::ids::Epoch;

use crate::outbox::{Effect, InternalEvent, NameOwner, Outbox, Route};

/// Publishes a route for every name that an agent owns.
#[derive(Debug, Default)]
pub struct RoutePublisher;

impl RoutePublisher {
    /// Publishes the route of a name with a new owner.
    pub fn on_internal_event(event: &InternalEvent, out: &mut Outbox) {
        if let InternalEvent::OwnerChanged(name, owner) = event {
            let route = owner.map(|NameOwner { node, epoch, token }| Route { node, epoch, token });
            out.effect(Effect::Route { name: name.clone(), route });
        }
    }
}

impl Route {
    /// Returns `true` if the route leads to an agent; a name may also belong to a node.
    #[must_use]
    pub fn is_agent(&self) -> bool {
        // The epoch numbers an agent's instances, and is zero if there is no agent.
        self.epoch != Epoch(0)
    }
}
