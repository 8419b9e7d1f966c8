//! MCP (Model Context Protocol) servers of the cluster: requests to them, and lists of their tools,
//! resources and prompts.
//!
//! Each node caches the lists of all servers (see `refresh`), so a client still sees a server's
//! tools while that server starts, moves or is down. A node does not interpret tools: it forwards
//! messages unchanged, except for their ids.

#[cfg(test)]
pub(crate) mod faults;
mod refresh;
mod scope;
mod tools;

pub(crate) use refresh::start;

use std::{collections::BTreeMap, sync::Arc};

use covey_node::{
    client_keys::{ClientKey, KeyFile, KeyScope},
    gateway::{Gateway, McpConnection},
};
use covey_types::{
    Name,
    agent::is_callers_mistake,
    mcp::{Members, encode, object},
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use tokio::sync::{mpsc, watch};

pub use scope::{McpAccess, McpAdviser, McpGrant, McpScope, McpScopeError};
pub(crate) use tools::{McpTool, find_tools, prefix, prefixed_name};

/// MCP servers of the cluster; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct McpServers {
    gateway: Gateway,
    lists: Arc<watch::Sender<ServerLists>>,
    /// Instructions that each server gives to models, if it gives any.
    instructions: Arc<Mutex<BTreeMap<Name, String>>>,
}

/// API keys of the assistants (MCP clients, such as chat applications) that connect by HTTP.
pub(crate) type McpKeys = KeyFile<McpScope>;
/// Key of an assistant.
pub(crate) type McpKey = ClientKey<McpScope>;

impl KeyScope for McpScope {
    const OWNER: &'static str = "assistant";
}

/// Cached tools, prompts and resources of each server, by the name of the server's agent.
pub(crate) type ServerLists = BTreeMap<Name, Arc<BTreeMap<McpList, Vec<McpEntry>>>>;
/// Entry of a list: a JSON object, as text.
pub(crate) type McpEntry = String;

/// Kind of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum McpList {
    Tools,
    Prompts,
    Resources,
    ResourceTemplates,
}

/// Error of a request, as defined by JSON-RPC 2.0, section 5.1.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct McpError {
    pub code: i64,
    pub message: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data: Option<Box<RawValue>>,
}

/// Result of a request, as JSON.
pub(crate) type McpResult = Result<Box<RawValue>, McpError>;

/// Fields of a JSON-RPC response; both are absent in a notification.
#[derive(Deserialize)]
struct McpResponseFields {
    result: Option<Box<RawValue>>,
    error: Option<McpError>,
}

/// Maximum number of attempts to send a request. Several servers may be lost one after the other.
const MAX_ATTEMPTS: u32 = 3;

impl McpServers {
    fn new(gateway: Gateway) -> Self {
        let lists = Arc::new(watch::Sender::new(ServerLists::new()));
        Self { gateway, lists, instructions: Arc::default() }
    }

    /// Returns the instructions for models of each server that has any.
    pub(crate) fn instructions(&self) -> BTreeMap<Name, String> {
        self.instructions.lock().clone()
    }

    /// Returns the lists of all servers, including the servers that do not run at the moment.
    pub(crate) fn lists(&self) -> watch::Receiver<ServerLists> {
        self.lists.subscribe()
    }

    /// Sends a client's request like [`Self::send`], and counts it in the gateway's traffic
    /// metrics. The metrics are kept by HTTP status, so the result is mapped to the closest status.
    pub(crate) async fn request(
        &self,
        agent: &Name,
        method: &str,
        params: &Members,
        notifications: &mpsc::Sender<String>,
    ) -> McpResult {
        let mut count = self.gateway.meters().begin(Some(agent));
        let result = self.send(agent, method, params, notifications).await;

        let status = match &result {
            Ok(_) => 200,
            Err(error) if is_callers_mistake(error.code) => 400,
            Err(_) => 500,
        };
        count.finish(status);

        result
    }

    /// Sends a request to the server of an agent, and the server's progress notifications to
    /// `notifications`.
    ///
    /// Waits for a server that is moving or restarting. If the server goes down before it responds,
    /// the request is retried. The exception is a tool call that may have reached the server: tools
    /// can have side effects, so the call must not run twice.
    async fn send(
        &self,
        agent: &Name,
        method: &str,
        params: &Members,
        notifications: &mpsc::Sender<String>,
    ) -> McpResult {
        // Each request has its own connection, so the id can always be the same.
        let request = object([
            ("jsonrpc", encode("2.0")),
            ("id", encode(&1)),
            ("method", encode(method)),
            ("params", encode(params)),
        ]);

        'attempts: for _ in 0..MAX_ATTEMPTS {
            let Some((mut connection, _description)) = self.connect(agent).await? else {
                continue;
            };
            // If sending fails, the following read fails too.
            let _ = connection.send(request.get()).await;

            while let Some(message) = connection.next().await {
                match parse_response(&message) {
                    Some(Err(_)) if is_undelivered(&message) => continue 'attempts,
                    Some(result) => return result,
                    None => {
                        // This is a notification. Sending fails only if the client has gone, and
                        // then this request is cancelled too.
                        let _ = notifications.send(message).await;
                    }
                }
            }

            // The connection ended without a response, so a tool may already have run.
            if method == "tools/call" {
                break;
            }
        }

        let text = format!("the server of {agent} was lost; the request may have been executed");
        Err(McpError::failed(text))
    }

    /// Connects to the server of an agent, and reads the description that the server sends first.
    /// Returns `None` if the server ends before that.
    async fn connect(
        &self,
        agent: &Name,
    ) -> Result<Option<(McpConnection, Box<RawValue>)>, McpError> {
        let mut connection = self
            .gateway
            .connect_mcp(agent)
            .await
            .map_err(|error| McpError::failed(error.to_string()))?;
        let Some(message) = connection.next().await else {
            return Ok(None);
        };

        match parse_response(&message) {
            Some(Ok(description)) => Ok(Some((connection, description))),
            Some(Err(error)) => Err(error),
            None => Err(malformed_response(&message)),
        }
    }
}

/// Returns the result in a response; `None` for a notification.
pub(crate) fn parse_response(message: &str) -> Option<McpResult> {
    match serde_json::from_str(message) {
        Ok(McpResponseFields { error: Some(error), .. }) => Some(Err(error)),
        Ok(McpResponseFields { result: Some(result), .. }) => Some(Ok(result)),
        Ok(McpResponseFields { result: None, error: None }) => None,
        Err(_) => Some(Err(malformed_response(message))),
    }
}

/// Whether an error response means that the request never reached the server, so that it is safe to
/// retry. The server's node marks such a response with the id `null`.
fn is_undelivered(error: &str) -> bool {
    let Ok(members) = serde_json::from_str::<Members>(error) else {
        return false;
    };
    members.get("id").is_some_and(|id| id.get() == "null")
}

/// Creates the error for a message of a server that is not a valid response.
fn malformed_response(message: &str) -> McpError {
    McpError::failed(format!("the server sent a malformed response of {} bytes", message.len()))
}

impl McpError {
    /// Code for an unknown method (JSON-RPC 2.0, section 5.1).
    pub(crate) const METHOD_NOT_FOUND: i64 = -32_601;
    /// Code for invalid parameters (JSON-RPC 2.0, section 5.1).
    pub(crate) const INVALID_PARAMS: i64 = -32_602;
    /// Code for JSON that is not a request (JSON-RPC 2.0, section 5.1).
    pub(crate) const INVALID_REQUEST: i64 = -32_600;
    /// Code for a message that is not JSON (JSON-RPC 2.0, section 5.1).
    const PARSE_ERROR: i64 = -32_700;
    /// Code of a failed request, from the range that JSON-RPC leaves to the server.
    const FAILED: i64 = -32_000;

    /// Creates the error of a request that failed for the stated reason.
    #[must_use]
    pub fn failed(message: String) -> Self {
        Self { code: Self::FAILED, message, data: None }
    }

    /// Creates the error of a request with invalid parameters.
    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self { code: Self::INVALID_PARAMS, message: message.into(), data: None }
    }

    /// Creates the error of a message that is not JSON, or not a request.
    pub(crate) fn unreadable(error: &serde_json::Error) -> Self {
        let code = if error.is_data() {
            Self::INVALID_REQUEST
        } else {
            Self::PARSE_ERROR
        };
        Self { code, message: format!("the message cannot be read: {error}"), data: None }
    }

    pub(crate) fn unknown_method(method: &str) -> Self {
        let message = format!("there is no method {method}");
        Self { code: Self::METHOD_NOT_FOUND, message, data: None }
    }
}

impl McpList {
    pub(crate) const ALL: [Self; 4] =
        [Self::Tools, Self::Prompts, Self::Resources, Self::ResourceTemplates];

    /// Returns the method that lists the entries.
    pub(crate) fn method(self) -> &'static str {
        match self {
            Self::Tools => "tools/list",
            Self::Prompts => "prompts/list",
            Self::Resources => "resources/list",
            Self::ResourceTemplates => "resources/templates/list",
        }
    }

    /// Returns the name of the JSON member that holds the entries in the result.
    pub(crate) fn member(self) -> &'static str {
        match self {
            Self::Tools => "tools",
            Self::Prompts => "prompts",
            Self::Resources => "resources",
            Self::ResourceTemplates => "resourceTemplates",
        }
    }

    /// Returns the capability that a server announces if it has such a list.
    pub(crate) fn capability(self) -> &'static str {
        match self {
            Self::Tools => "tools",
            Self::Prompts => "prompts",
            Self::Resources | Self::ResourceTemplates => "resources",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_without_an_id_belongs_to_an_undelivered_request() {
        let error = |id: &str| {
            format!(r#"{{"jsonrpc":"2.0","error":{{"code":-32000,"message":"no"}},"id":{id}}}"#)
        };

        assert!(is_undelivered(&error("null")));
        assert!(!is_undelivered(&error("1")));
        assert!(!is_undelivered("no message"));
    }
}
