//! Agents that are programs: JSON-RPC 2.0 over standard input and output, one message per line, or
//! any program whose output is a log.
//!
//! Each program starts through the [guard](super::guard) in a separate process group and folder.
//! The first request is `initialize`; after its answer the program receives messages, up to the
//! concurrency limit of the specification. [`run`] runs the program until its end, [`mailbox`]
//! queues messages, and [`memory`] samples the resource usage of process groups. [`mcp`] shares MCP
//! servers between their clients.
//!
//! [`container`] runs agents that are containers through the engine of the node, with the ports, the
//! log and the [`supervisor`] of programs.
//!
//! [`hosted_api`] passes requests to an API at a URL, with the key of the agent.
//!
//! [`data`] snapshots the data folder of an agent, and restores the folder before the program starts;
//! [`folders`] has these folders on the disk of the node. [`tree`] lets a program stand still meanwhile.

mod container;
mod data;
mod files;
mod folders;
mod format;
mod hosted_api;
mod job;
mod lines;
mod mailbox;
mod mcp;
mod memory;
mod message;
mod node_requests;
mod output;
mod pipes;
mod ports;
mod programs;
mod run;
mod spawner;
mod starting;
mod supervisor;
mod tree;

pub(super) use data::{InstanceFolder, follow_folder};
pub(super) use folders::DataFolders;
pub(super) use hosted_api::HostedApi;
pub(super) use mailbox::{Mailbox, PendingAnswer, PendingMerge};
pub(super) use mcp::{McpServer, call_tool, serve as serve_mcp};
pub(super) use ports::AssignedPort;
pub(super) use programs::{ProgramParts, Programs};
