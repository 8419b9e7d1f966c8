//! Runtimes: the ways in which the host runs an instance of an agent.
//!
//! | runtime | runs |
//! | --- | --- |
//! | [`builtin`] | agents inside the node |
//! | [`program`] | programs, each in a separate process group |
//! | [`container`] | containers, through Docker or Podman |
//! | [`mcp`] | one session with an MCP server, which all clients share; approvals |
//! | [`hosted_api`] | requests to an API at a URL, with the key of the agent |
//! | [`local_port`] | checks of a server that runs on the node already |
//!
//! The modules have no import cycle, which `cargo xtask lint tidy` checks. From the bottom:
//!
//! 1. [`lifecycle`], [`process`], [`workload`], [`handoff`], [`backlog`], [`state`] and [`exec`]
//!    do not use instances.
//! 2. [`instance`] has the identity, the limits and the stop requests of one run, for any runtime.
//! 3. [`mailbox`], [`resources`] and [`supervisor`] serve both programs and containers, and
//!    [`data`] snapshots and restores their [`folders`].
//! 4. The runtimes.
//! 5. [`agent`] joins an instance with its runtime, [`table`] lists these pairs, and [`launch`]
//!    runs them. [`commit`] replicates their writes.

pub(crate) mod agent;
pub(crate) mod backlog;
pub(crate) mod builtin;
pub(crate) mod commit;
pub(crate) mod container;
pub(crate) mod data;
#[cfg_attr(not(target_os = "linux"), path = "runtime/no_disks.rs")]
pub(crate) mod disks;
mod ended_instances;
pub(crate) mod exec;
pub(crate) mod folders;
pub(crate) mod handoff;
pub(crate) mod host_state;
pub(crate) mod hosted_api;
pub(crate) mod instance;
pub(crate) mod job_meter;
pub(crate) mod json_rpc;
pub(crate) mod launch;
pub(crate) mod lifecycle;
pub(crate) mod lines;
pub(crate) mod local_port;
pub(crate) mod mailbox;
pub(crate) mod mcp;
pub(crate) mod output;
pub(crate) mod ports;
pub(crate) mod preflight;
pub(crate) mod prober;
pub(crate) mod process;
pub(crate) mod program;
pub(crate) mod resources;
pub(crate) mod stack_table;
pub(crate) mod start_timeout;
pub(crate) mod state;
pub(crate) mod supervisor;
pub(crate) mod table;
pub(crate) mod usage;
pub(crate) mod workload;
