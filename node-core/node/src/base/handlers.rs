//! A table that routes requests from other members to their handlers, by name.
//!
//! Features register their own handlers, so the layer that carries a request need not know them. A
//! request is its name, followed by its fields, both in the wire format. Each handler has a
//! required role, and is found only for senders that have it.

use std::{collections::BTreeMap, fmt, sync::Arc};

use covey_types::{
    certificate::Role,
    wire::{self, FormatError},
};
use parking_lot::RwLock;
use serde::Serialize;

/// Table of handlers of the type `H`.
pub(crate) struct Handlers<H: ?Sized> {
    by_name: RwLock<BTreeMap<&'static str, Registration<H>>>,
}

/// A handler, and the least role that the sender of a request needs.
struct Registration<H: ?Sized> {
    role: Role,
    handler: Arc<H>,
}

impl<H: ?Sized> Handlers<H> {
    /// Adds the handler for requests named `name`, whose senders need at least `role`. Panics if
    /// the name already has a handler.
    pub(crate) fn insert(&self, name: &'static str, role: Role, handler: Arc<H>) {
        let previous = self.by_name.write().insert(name, Registration { role, handler });
        assert!(previous.is_none(), "two requests have the name {name}");
    }

    /// Returns the request's handler, and the request's fields, which are still encoded.
    ///
    /// Returns `None` if `sender_role` is too low, or if the request is unknown, for example
    /// because the sender runs a newer version.
    pub(crate) fn find<'a>(
        &self,
        request: &'a [u8],
        sender_role: Role,
    ) -> Option<(Arc<H>, &'a [u8])> {
        let (name, fields) = wire::take::<&str>(request).ok()?;

        let handlers = self.by_name.read();
        let registration = handlers.get(name)?;
        if sender_role < registration.role {
            return None;
        }

        Some((Arc::clone(&registration.handler), fields))
    }
}

/// Encodes a request for [`Handlers::find`].
pub(crate) fn encode(name: &str, fields: &impl Serialize) -> Result<Vec<u8>, FormatError> {
    wire::extend(wire::to_bytes(&name)?, fields)
}

impl<H: ?Sized> Default for Handlers<H> {
    fn default() -> Self {
        Self { by_name: RwLock::default() }
    }
}

impl<H: ?Sized> fmt::Debug for Handlers<H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.by_name.read().keys()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_reaches_the_handler_of_its_name() {
        let handlers = Handlers::default();
        handlers.insert("clock", Role::Worker, Arc::new(1));
        handlers.insert("clocks", Role::Worker, Arc::new(2));
        let request = encode("clocks", &7_u8).unwrap();

        let (handler, fields) = handlers.find(&request, Role::Worker).unwrap();

        assert_eq!((*handler, wire::from_bytes::<u8>(fields).unwrap()), (2, 7));
        assert!(handlers.find(&encode("later", &()).unwrap(), Role::Admin).is_none());
        assert!(handlers.find(&[], Role::Admin).is_none());
        assert!(handlers.find(&request, Role::Observer).is_none());
    }
}
