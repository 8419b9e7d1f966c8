//! Options of an agent that is an MCP server.
//!
//! A server of the Model Context Protocol offers tools to language models. The options name the
//! tools that need a person's approval.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::agent::{AgentSpec, SpecError, spec::require};

/// Options of an MCP server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default)]
pub struct McpOptions {
    /// Tools whose calls wait for the approval of a person. A `*` at the end stands for any text.
    pub approve: Vec<String>,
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
    /// Returns `true` for a server of the Model Context Protocol: on the standard streams, or at a
    /// port.
    #[must_use]
    pub fn serves_mcp(&self) -> bool {
        self.runtime.serves_mcp(&self.ports)
    }

    pub(super) fn check_mcp(&self) -> Result<(), SpecError> {
        let Some(McpOptions { approve }) = &self.mcp else {
            return Ok(());
        };

        require(self.serves_mcp(), "mcp", "an MCP server on one of your computers")?;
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

        Ok(())
    }
}

/// Returns `true` for a tool name, optionally followed by `*`, without surrounding spaces.
fn is_tool_pattern(pattern: &str) -> bool {
    let name = pattern.trim_suffix('*');
    !pattern.is_empty() && !name.contains('*') && pattern.trim() == pattern
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        agent::{Builtin, Program, Runtime, Stdio},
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
    fn options_need_a_local_server_and_valid_patterns() {
        let spec = |runtime, pattern| AgentSpec {
            mcp: Some(approving(&[pattern])),
            ..AgentSpec::new(Name::new("tools").unwrap(), runtime)
        };
        let command = vec!["server".to_owned()];
        let local = Runtime::Program(Program { command, stdio: Stdio::Mcp, ..Program::default() });
        let remote = Runtime::Endpoint { port: 0, url: Some("https://a.example/mcp".to_owned()) };

        assert_eq!(spec(local.clone(), "write_*").check(), Ok(()));
        for invalid_spec in [
            spec(local, "*_file"),
            spec(remote, "write_*"),
            spec(Runtime::Builtin { agent: Builtin::Echo }, "write_*"),
        ] {
            assert!(invalid_spec.check().is_err(), "{invalid_spec:?}");
        }
    }

    fn approving(patterns: &[&str]) -> McpOptions {
        let approve = patterns.iter().map(|pattern| (*pattern).to_owned()).collect();
        McpOptions { approve }
    }
}
