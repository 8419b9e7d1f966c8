//! Options of an agent that is an MCP server.
//!
//! A server of the Model Context Protocol offers tools to language models. The options name the
//! tools that need a person's approval, and the way to authenticate to a remote server.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::agent::{AgentSpec, Runtime, SpecError, spec::require};

/// Options of an MCP server. An endpoint at a URL with these options is a remote MCP server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default)]
pub struct McpOptions {
    /// Tools whose calls wait for the approval of a person. A `*` at the end stands for any text.
    pub approve: Vec<String>,
    /// HTTP header in which the agent's secret is sent to a remote server. `None` sends it as
    /// `Authorization: Bearer SECRET`.
    pub header: Option<String>,
}

impl McpOptions {
    /// Returns `true` if a call of `tool` waits for a person. Case and surrounding spaces are
    /// ignored, because a server may ignore them too.
    #[must_use]
    pub fn needs_approval(&self, tool: &str) -> bool {
        let tool = tool.trim().to_lowercase();

        self.approve.iter().any(|pattern| {
            let pattern = pattern.to_lowercase();
            match pattern.strip_suffix('*') {
                Some(prefix) => tool.starts_with(prefix),
                None => tool == pattern,
            }
        })
    }
}

impl AgentSpec {
    /// Returns `true` for a server of the Model Context Protocol: on the standard streams, at a
    /// port, or at a URL.
    #[must_use]
    pub fn serves_mcp(&self) -> bool {
        self.runtime.serves_mcp(&self.ports) || self.is_remote_mcp()
    }

    /// Returns `true` for an MCP server at a URL.
    #[must_use]
    pub fn is_remote_mcp(&self) -> bool {
        self.mcp.is_some() && matches!(self.runtime, Runtime::Endpoint { url: Some(_), .. })
    }

    pub(super) fn check_mcp(&self) -> Result<(), SpecError> {
        let Some(McpOptions { approve, header }) = &self.mcp else {
            return Ok(());
        };

        require(self.serves_mcp(), "mcp", "an MCP server")?;
        require(
            !self.name.as_str().contains('/'),
            "mcp",
            "an agent without a namespace in its name, which begins the names of tools",
        )?;
        require(
            approve.iter().all(|pattern| is_tool_pattern(pattern)),
            "mcp.approve",
            "names of tools, which may end in `*`",
        )?;

        if let Some(header) = header {
            require(
                self.is_remote_mcp() && !self.secrets.is_empty(),
                "mcp.header",
                "a server at runtime.url, and a secret with the value of the header",
            )?;
            require(is_header_name(header), "mcp.header", "a name such as X-API-Key")?;
        }

        Ok(())
    }
}

/// Returns `true` for a tool name, optionally followed by `*`, without surrounding spaces.
fn is_tool_pattern(pattern: &str) -> bool {
    let name = pattern.strip_suffix('*').unwrap_or(pattern);
    !pattern.is_empty() && !name.contains('*') && pattern.trim() == pattern
}

fn is_header_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        agent::{AgentKind, Builtin},
        ids::Name,
    };

    #[test]
    fn approval_covers_named_tools_and_prefixes_in_any_case() {
        let options = approving(&["delete", "write_*"]);

        assert!(options.needs_approval("Delete ") && options.needs_approval("write_file"));
        assert!(!options.needs_approval("delete_all") && !options.needs_approval("read"));
        assert!(approving(&["*"]).needs_approval("read"));
    }

    #[test]
    fn endpoint_with_options_is_a_remote_server_and_no_model_api() {
        let runtime = Runtime::Endpoint { port: 0, url: Some("https://a.example/mcp".to_owned()) };
        let spec = |mcp| AgentSpec {
            mcp: Some(mcp),
            ..AgentSpec::new(Name::new("far").unwrap(), runtime.clone())
        };
        let remote = spec(McpOptions::default());

        assert_eq!((remote.check(), remote.kind()), (Ok(()), AgentKind::Mcp));
        for invalid_spec in [
            spec(approving(&["*_file"])),
            spec(McpOptions { header: Some("X-Key".to_owned()), ..McpOptions::default() }),
            AgentSpec { runtime: Runtime::Builtin { agent: Builtin::Echo }, ..remote },
        ] {
            assert!(invalid_spec.check().is_err(), "{invalid_spec:?}");
        }
    }

    fn approving(patterns: &[&str]) -> McpOptions {
        let approve = patterns.iter().map(|pattern| (*pattern).to_owned()).collect();
        McpOptions { approve, header: None }
    }
}
