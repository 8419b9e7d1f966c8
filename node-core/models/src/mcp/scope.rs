//! Scope of an assistant: the servers and tools that its connection offers.
//!
//! An assistant is an MCP client, such as a chat application, that sees the whole cluster as one
//! server. Its scope is stored with its key, or passed in the URL of its connection.

use std::{fmt, str::FromStr};

use covey_node::control::to_json;
use covey_types::Name;
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Servers and tools that an assistant may use. The default permits nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default)]
pub struct McpScope {
    /// Servers, and single tools of servers.
    pub grants: Vec<McpGrant>,
    /// `true` to permit every server of the cluster, including future ones, instead of `grants`.
    pub all_servers: bool,
    /// Tools of Covey itself.
    pub covey: McpAccess,
    /// `true` to offer just two tools instead of the whole list: one searches the permitted tools,
    /// and the other calls them.
    pub search: bool,
    /// Advisers that the assistant may ask.
    pub ask: Vec<McpAdviser>,
}

/// Someone whom an assistant can ask for advice, through a tool that Covey provides.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum McpAdviser {
    /// Admins, who get a question to answer.
    Person,
    /// Models of the cluster, without hosted APIs.
    Models,
}

/// Server or tool in a scope; as text, `AGENT` or `AGENT:TOOL`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct McpGrant {
    /// Agent with the server.
    pub agent: Name,
    /// Tool, by the name that the server uses; `None` for all tools, prompts and resources.
    pub tool: Option<String>,
}

/// Rights of an assistant to use Covey itself. Each includes the earlier rights.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS,
)]
#[serde(rename_all = "snake_case")]
pub enum McpAccess {
    /// No tool of Covey.
    #[default]
    None,
    /// Reads lists, logs and events.
    Read,
    /// Also starts, stops, moves and calls agents, and runs jobs.
    Change,
}

/// Reason why a scope is invalid; no connection or key was created.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum McpScopeError {
    /// The scope permits nothing: name a server.
    #[error("the assistant would get no tools: choose a server, or the tools of Covey")]
    Empty,
    /// The scope has both `all_servers` and grants: keep one of the two.
    #[error("choose either all servers or single servers")]
    Ambiguous,
    /// The text is no grant or no scope: correct the text.
    #[error("{0:?} does not name a server, as AGENT, or a tool, as AGENT:TOOL")]
    Unreadable(String),
}

impl McpScope {
    /// Validates the scope.
    ///
    /// # Errors
    ///
    /// See [`McpScopeError`].
    pub fn check(&self) -> Result<(), McpScopeError> {
        let has_grants = !self.grants.is_empty();
        if self.all_servers && has_grants {
            return Err(McpScopeError::Ambiguous);
        }
        if !self.all_servers && !has_grants && !self.has_own_tools() {
            return Err(McpScopeError::Empty);
        }

        Ok(())
    }

    /// Encodes the scope as a value in the query of a URL.
    #[must_use]
    pub fn to_query_value(&self) -> String {
        utf8_percent_encode(&to_json(self).to_string(), NON_ALPHANUMERIC).to_string()
    }

    /// Parses and validates the output of [`Self::to_query_value`].
    pub(crate) fn from_query_value(value: &str) -> Result<Self, McpScopeError> {
        let text = percent_decode_str(value).decode_utf8_lossy();
        let scope = serde_json::from_str::<Self>(&text)
            .map_err(|_| McpScopeError::Unreadable(text.to_string()))?;

        scope.check()?;
        Ok(scope)
    }

    /// Returns `true` if the scope has the whole server of `agent`, with prompts and resources.
    pub(crate) fn has_server(&self, agent: &Name) -> bool {
        self.all_servers
            || self
                .grants
                .iter()
                .any(|grant| grant.agent == *agent && grant.tool.is_none())
    }

    /// Returns `true` if the scope has the server of `agent`, or any of its tools.
    pub(crate) fn uses_server(&self, agent: &Name) -> bool {
        self.all_servers || self.grants.iter().any(|grant| grant.agent == *agent)
    }

    /// Returns `true` if the scope has a tool of `agent`, by the name that the server uses.
    pub(crate) fn has_tool(&self, agent: &Name, tool: &str) -> bool {
        if self.has_server(agent) {
            return true;
        }

        self.grants
            .iter()
            .any(|grant| grant.agent == *agent && grant.tool.as_deref() == Some(tool))
    }

    /// Returns the agent if every tool in the scope comes from that one agent. Tool names cannot
    /// collide in that case, so they need no prefix.
    pub(crate) fn only_agent(&self) -> Option<&Name> {
        let agent = &self.grants.first()?.agent;
        let is_only = self.grants.iter().all(|grant| grant.agent == *agent);
        if is_only && !self.has_own_tools() {
            Some(agent)
        } else {
            None
        }
    }

    /// Whether the scope has any tool that Covey itself provides.
    fn has_own_tools(&self) -> bool {
        self.covey != McpAccess::None || !self.ask.is_empty()
    }
}

impl FromStr for McpGrant {
    type Err = McpScopeError;

    fn from_str(text: &str) -> Result<Self, McpScopeError> {
        let (agent, tool) = match text.split_once(':') {
            Some((_, "")) => return Err(McpScopeError::Unreadable(text.to_owned())),
            Some((agent, tool)) => (agent, Some(tool.to_owned())),
            None => (text, None),
        };

        let agent = Name::new(agent).map_err(|_| McpScopeError::Unreadable(text.to_owned()))?;
        Ok(Self { agent, tool })
    }
}

impl fmt::Display for McpGrant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.tool {
            Some(tool) => write!(f, "{}:{tool}", self.agent),
            None => write!(f, "{}", self.agent),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scope_has_only_the_servers_and_tools_that_it_names() {
        let [dice, files, shell] = ["dice", "files", "shell"].map(|name| Name::new(name).unwrap());

        let scope = scope_of(&["dice", "files:read"]);

        assert!(scope.has_server(&dice) && scope.has_tool(&dice, "roll"));
        assert!(scope.has_tool(&files, "read") && !scope.has_tool(&files, "write"));
        assert!(!scope.has_server(&files) && !scope.has_tool(&shell, "read"));
        assert_eq!(scope.only_agent(), None);
        assert_eq!(scope_of(&["files:read", "files:list"]).only_agent(), Some(&files));
    }

    #[test]
    fn scope_in_a_query_is_validated() {
        let read = |scope: &McpScope| McpScope::from_query_value(&scope.to_query_value());
        let scope = scope_of(&["files:a&b=c"]);

        assert_eq!(read(&scope).unwrap(), scope);
        assert_eq!(read(&McpScope::default()), Err(McpScopeError::Empty));
        assert_eq!(read(&McpScope { all_servers: true, ..scope }), Err(McpScopeError::Ambiguous));
        assert!("files:".parse::<McpGrant>().is_err() && ":read".parse::<McpGrant>().is_err());
    }

    fn scope_of(grants: &[&str]) -> McpScope {
        let grants = grants.iter().map(|grant| grant.parse().unwrap()).collect();
        McpScope { grants, ..McpScope::default() }
    }
}
