//! The cluster as one Model Context Protocol (MCP) server, for AI assistants on this computer.
//!
//! The server combines the tools, resources and prompts of all agents that are MCP servers with
//! tools of Covey itself. Each assistant sees only the part that its *scope* grants.
//!
//! The name of each tool and prompt begins with the name of its agent, unless the scope has a
//! single server. List requests are served from memory, so they never wait for a server. The
//! transports are in `http`.

mod advice;
mod audit;
mod builtin_tools;
mod http;
mod revision;
mod screening;
mod server;

use covey_types::mcp::{Members, encode, object};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use crate::mcp::{McpError, McpResult};

pub(crate) use http::routes;

/// JSON-RPC message of a client. The command line also uses this type for messages of the node.
#[derive(Debug, Deserialize)]
pub struct McpMessage {
    /// Absent in a notification.
    #[serde(default)]
    pub id: Option<Box<RawValue>>,
    /// Absent in a response.
    #[serde(default)]
    pub method: Option<String>,
    /// Parameters; `null`, which some clients send, counts as empty.
    #[serde(default, deserialize_with = "members_or_null")]
    pub params: Members,
}

impl McpMessage {
    /// Notification that ends the handshake. The client then receives notifications about changes.
    pub const INITIALIZED: &str = "notifications/initialized";
    /// Notification by which a client cancels one of its requests.
    pub const CANCELLED: &str = "notifications/cancelled";

    /// Parses a message.
    ///
    /// # Errors
    ///
    /// Fails if the text is not JSON or not a request; the response then has the id `null`. Batches
    /// of messages, which only revision 2025-03-26 has, are refused.
    pub fn read(text: &[u8]) -> Result<Self, McpError> {
        // Reject a batch explicitly, because serde would read the entries of a list as the fields
        // of one message.
        if text.trim_ascii_start().starts_with(b"[") {
            let message = "lists of messages are not supported: send each message alone".to_owned();
            return Err(McpError { code: McpError::INVALID_REQUEST, message, data: None });
        }

        serde_json::from_slice(text).map_err(|error| McpError::unreadable(&error))
    }

    /// Returns the id of the request to cancel, given the `params` of a
    /// [`CANCELLED`](Self::CANCELLED) notification.
    pub fn cancelled(params: &Members) -> Option<&RawValue> {
        params.get("requestId").map(|id| &**id)
    }
}

fn members_or_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Members, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}

/// Encodes the response to the request `id`.
pub fn answer(id: Box<RawValue>, result: McpResult) -> String {
    let outcome = match result {
        Ok(result) => ("result", result),
        Err(error) => ("error", encode(&error)),
    };
    object([("jsonrpc", encode("2.0")), ("id", id), outcome])
        .get()
        .to_owned()
}

/// Returns the string parameter `name` of a request.
fn string_param(params: &Members, name: &str) -> Result<String, McpError> {
    params
        .get(name)
        .and_then(|value| serde_json::from_str(value.get()).ok())
        .ok_or_else(|| McpError::invalid(format!("`{name}` is missing, or no text")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn params_are_optional_and_malformed_messages_get_json_rpc_error_codes() {
        let parse = |text: &str| McpMessage::read(text.as_bytes()).map_err(|error| error.code);

        for params in ["", r#","params":null"#, r#","params":{}"#] {
            let message = parse(&format!(r#"{{"jsonrpc":"2.0","id":1,"method":"ping"{params}}}"#));
            assert!(message.unwrap().params.is_empty(), "{params}");
        }
        assert_eq!(parse(r#"{"id":1,"#).unwrap_err(), -32_700);
        assert_eq!(parse(r#"{"id":1,"method":"ping","params":[1]}"#).unwrap_err(), -32_600);
        assert_eq!(parse(r#" [{"jsonrpc":"2.0","id":1,"method":"ping"}]"#).unwrap_err(), -32_600);
    }
}
