//! Runtimes of agents: the part of a specification that says what runs.
//!
//! An agent is a program, a project of containers, a server that runs already, or a built-in part
//! of the node.

use std::{collections::BTreeMap, sync::Arc};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    ContentId,
    agent::{Confinement, Port, PortProtocol, Project, blob},
};

/// Runtime of an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum Runtime {
    /// Built-in agent inside the node.
    Builtin { agent: Builtin },
    /// Program on the node.
    Program(Program),
    /// HTTP server that runs already, and that Covey neither starts nor ends.
    Endpoint {
        /// Number of its port on loopback; 0 for an API at `url`.
        #[serde(default)]
        port: u16,
        /// URL of a language model API or an MCP server. The agent's secret is used as the API key.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[ts(optional)]
        url: Option<String>,
    },
    /// Containers on the node: a single one, or the services of a compose file.
    Project(Project),
}

/// Program that runs as an agent: its command, environment, files and use of the standard streams.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Program {
    /// Program and arguments; a relative program is looked up in `files`, then in the search path.
    /// `${PORT}` stands for the number of the agent's first port, `${PORT_WEB}` for that of its
    /// port `web`.
    pub command: Vec<String>,
    /// Environment variables in addition to the few set by the node; their values may contain
    /// `${PORT}`, too.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// Files written to the working folder of the agent before its start.
    #[serde(default)]
    pub files: Vec<SpecFile>,
    #[serde(default)]
    pub stdio: Stdio,
    /// Absolute path of the working folder, which must exist on the node; default: an empty folder
    /// that is deleted at the end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub folder: Option<String>,
    /// Tree in the content store that is written to the working folder before the start; an
    /// alternative to `files`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub tree: Option<ContentId>,
    /// Confinement; default: the program has the rights of the node's user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub confinement: Option<Confinement>,
}

/// Contents of a program's standard streams.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum Stdio {
    /// Output for people: both output streams go to the log, and the program accepts no messages.
    #[default]
    Log,
    /// JSON-RPC 2.0 on standard input and output, one message per line.
    JsonRpc,
    /// Server of the Model Context Protocol on standard input and output.
    Mcp,
}

/// Kind of a runtime.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum RuntimeKind {
    /// Built-in agent.
    Builtin,
    /// Program on the node.
    Program,
    /// Server that runs on the node already.
    Endpoint,
    /// One or more containers on the node.
    Project,
}

impl Runtime {
    /// Returns the kind of the runtime.
    #[must_use]
    pub fn kind(&self) -> RuntimeKind {
        match self {
            Self::Builtin { .. } => RuntimeKind::Builtin,
            Self::Program(_) => RuntimeKind::Program,
            Self::Endpoint { .. } => RuntimeKind::Endpoint,
            Self::Project(_) => RuntimeKind::Project,
        }
    }

    /// Returns the protocol of the standard streams; [`Stdio::Log`] for all but programs.
    #[must_use]
    pub fn stdio(&self) -> Stdio {
        if let Self::Program(program) = self {
            program.stdio
        } else {
            Stdio::Log
        }
    }

    /// Returns `true` for a server of the Model Context Protocol, on its standard streams or at one
    /// of its `ports`.
    #[must_use]
    pub(super) fn serves_mcp(&self, ports: &[Port]) -> bool {
        self.stdio() == Stdio::Mcp || ports.iter().any(|port| port.protocol == PortProtocol::Mcp)
    }
}

/// If `command` is a relative path such as `./run` or `bin/run`, returns it as a path within the
/// agent's files. Returns `None` for an absolute path, or a bare name such as `python3`.
#[must_use]
pub fn relative_program(command: &str) -> Option<&str> {
    if !command.contains('/') || is_absolute_path(command) {
        return None;
    }
    Some(command.trim_prefix("./"))
}

/// Returns `true` for a path that is absolute on some system: `/srv` or `C:\Users`.
pub(super) fn is_absolute_path(path: &str) -> bool {
    matches!(path.as_bytes(), [b'/', ..] | [b'A'..=b'Z' | b'a'..=b'z', b':', b'/' | b'\\', ..])
}

/// Built-in agents.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum Builtin {
    /// Answers `echo` with its parameters.
    Echo,
    /// Counts: `add {by}` and `get`.
    Counter,
    /// Counts seconds, and logs a line every ten: `get`.
    Ticker,
    /// Bids in auctions up to its valuation of a lot: set by `value {lot, credits}`, otherwise 1 to
    /// 100, derived from the names of agent and lot.
    Bidder,
    /// Takes part in sessions, and decides by the load of its machine.
    Delegate,
}

/// File shipped with a specification.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SpecFile {
    /// Relative path with `/`, without `..`.
    pub path: String,
    /// Contents; base64 in JSON.
    #[serde(with = "blob")]
    #[ts(type = "string")]
    pub contents: Arc<[u8]>,
    /// `true` for an executable file.
    #[serde(default)]
    pub executable: bool,
}
