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
pub(crate) mod container;
pub(crate) mod data;
pub(crate) mod exec;
pub(crate) mod folders;
pub(crate) mod handoff;
pub(crate) mod host_state;
pub(crate) mod hosted_api;
pub(crate) mod instance;
pub(crate) mod job_meter;
pub(crate) mod lifecycle;
pub(crate) mod lines;
pub(crate) mod local_port;
pub(crate) mod mailbox;
pub(crate) mod mcp;
pub(crate) mod memory;
pub(crate) mod message;
pub(crate) mod output;
pub(crate) mod ports;
pub(crate) mod preflight;
pub(crate) mod process;
pub(crate) mod program;
pub(crate) mod programs;
pub(crate) mod starting;
pub(crate) mod supervisor;
pub(crate) mod table;
