//! Server and computer of a model's response.

use axum::http::{HeaderName, HeaderValue, header, response::Parts};
use covey_types::{Name, NodeId};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

use super::{Gateway, connections::Instance};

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

impl Gateway {
    /// Names the server and its computer in the head of a response.
    pub(super) fn name_server(&self, head: &mut Parts, (agent, route): &Instance) {
        let computer = self.models.computer_name(route.node).unwrap_or_else(|| route.node.short());
        for (name, text) in [(COMPUTER, computer.as_str()), (SERVER, agent.as_str())] {
            let text = utf8_percent_encode(text, ESCAPED).to_string();
            if let Ok(value) = HeaderValue::try_from(text) {
                head.headers.insert(name, value);
            }
        }
        let exposed = HeaderValue::from_static("covey-computer, covey-server");
        head.headers.append(header::ACCESS_CONTROL_EXPOSE_HEADERS, exposed);
        head.extensions.insert(ServedBy { agent: agent.clone(), node: route.node });
    }
}
