//! Runtimes: the ways in which the host runs an instance of an agent.
//!
//! | runtime | runs |
//! | --- | --- |
//! | [`builtin`] | agents inside the node |
//! | [`program`] | programs, each in a separate process group |
//! | [`container`] | containers, through Docker or Podman |
//! | [`mcp`] | one session with an MCP server, which all clients share; approvals; remote servers |
//! | [`hosted_api`] | requests to an API at a URL, with the key of the agent |
//! | [`local_port`] | checks of a server that runs on the node already |
//!
//! All runtimes share [`instance`], [`handoff`], [`table`] and [`host_state`]. The other modules serve
//! both programs and containers: [`supervisor`] follows a started instance, [`memory`] samples its
//! resource usage, and [`data`] snapshots and restores its data folder. [`exec`] runs the commands
//! of people in an instance.

pub(crate) mod builtin;
#[cfg(unix)]
pub(crate) mod container;
#[cfg(unix)]
pub(crate) mod data;
#[cfg(unix)]
pub(crate) mod exec;
pub(crate) mod handoff;
pub(crate) mod host_state;
#[cfg(unix)]
pub(crate) mod hosted_api;
pub(crate) mod instance;
#[cfg(unix)]
pub(crate) mod lines;
pub(crate) mod local_port;
#[cfg(unix)]
pub(crate) mod mcp;
#[cfg(unix)]
pub(crate) mod memory;
#[cfg(unix)]
pub(crate) mod message;
#[cfg(unix)]
pub(crate) mod output;
#[cfg(unix)]
pub(crate) mod ports;
#[cfg(unix)]
pub(crate) mod preflight;
#[cfg(unix)]
pub(crate) mod program;
#[cfg(unix)]
pub(crate) mod programs;
#[cfg(unix)]
pub(crate) mod starting;
#[cfg(unix)]
pub(crate) mod supervisor;
pub(crate) mod table;
