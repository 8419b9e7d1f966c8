//! Handlers of the requests of other members, by the name of the request.
//!
//! Features register their own handlers, so the layer that carries a request need not know them. A
//! request is its name, followed by its fields, both in the wire format.

use std::{collections::BTreeMap, fmt, sync::Arc};

use covey_types::wire::{self, FormatError};
use parking_lot::RwLock;
use serde::Serialize;

/// Table of handlers of the type `H`.
pub(crate) struct Handlers<H: ?Sized>(RwLock<BTreeMap<&'static str, Arc<H>>>);

impl<H: ?Sized> Handlers<H> {
    /// Adds the handler for requests named `name`. Panics if the name already has a handler.
    pub(crate) fn insert(&self, name: &'static str, handler: Arc<H>) {
        let previous = self.0.write().insert(name, handler);
        assert!(previous.is_none(), "two requests have the name {name}");
    }

    /// Returns the handler of a request and the encoded fields; `None` for an unknown request, such as
    /// one of a later version.
    pub(crate) fn find<'a>(&self, request: &'a [u8]) -> Option<(Arc<H>, &'a [u8])> {
        let (name, fields) = wire::take::<&str>(request).ok()?;
        Some((Arc::clone(self.0.read().get(name)?), fields))
    }
}

/// Encodes a request for [`Handlers::find`].
pub(crate) fn encode(name: &str, fields: &impl Serialize) -> Result<Vec<u8>, FormatError> {
    wire::extend(wire::to_bytes(&name)?, fields)
}

impl<H: ?Sized> Default for Handlers<H> {
    fn default() -> Self {
        Self(RwLock::default())
    }
}

impl<H: ?Sized> fmt::Debug for Handlers<H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.read().keys()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_reaches_the_handler_of_its_name() {
        let handlers = Handlers::default();
        handlers.insert("clock", Arc::new(1));
        handlers.insert("clocks", Arc::new(2));
        let request = encode("clocks", &7_u8).unwrap();

        let (handler, fields) = handlers.find(&request).unwrap();

        assert_eq!((*handler, wire::from_bytes::<u8>(fields).unwrap()), (2, 7));
        assert!(handlers.find(&encode("later", &()).unwrap()).is_none());
        assert!(handlers.find(&[]).is_none());
    }
}
