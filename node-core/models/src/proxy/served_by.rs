//! Marks the response of a model with the server and the computer that produced it.
//!
//! Clients find both in headers. Code in this node reads the `ServedBy` extension instead.

use axum::http::{HeaderName, HeaderValue, header, response::Parts};
use covey_node::gateway::Instance;
use covey_types::{Name, NodeId};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

use super::ModelProxy;

const COMPUTER: HeaderName = HeaderName::from_static("covey-computer");
const SERVER: HeaderName = HeaderName::from_static("covey-server");
/// Characters that are percent-encoded in a header, besides those outside of ASCII.
const ESCAPED: &AsciiSet = &CONTROLS.add(b'%');

/// Server that wrote a response; an extension of the response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ServedBy {
    /// Agent of the server, or the replica.
    pub(crate) agent: Name,
    pub(crate) node: NodeId,
}

impl ModelProxy {
    /// Adds the `covey-computer` and `covey-server` headers and the `ServedBy` extension.
    pub(super) fn name_server(&self, head: &mut Parts, instance: &Instance) {
        let node = instance.route.node;
        let computer = self.models.computer_name(node).unwrap_or_else(|| node.short());
        for (name, text) in [(COMPUTER, computer.as_str()), (SERVER, instance.name.as_str())] {
            let encoded = utf8_percent_encode(text, ESCAPED).to_string();
            if let Ok(value) = HeaderValue::try_from(encoded) {
                head.headers.insert(name, value);
            }
        }

        // A page of another origin can read only the headers that the response exposes.
        let exposed = HeaderValue::from_static("covey-computer, covey-server");
        head.headers.append(header::ACCESS_CONTROL_EXPOSE_HEADERS, exposed);

        head.extensions
            .insert(ServedBy { agent: instance.name.clone(), node });
    }
}
