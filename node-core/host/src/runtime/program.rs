//! Agents that are programs: JSON-RPC 2.0 over standard input and output, one message per line, or
//! any program whose output is a log.
//!
//! Each program starts through the [guard](crate::guard) in a separate process group and folder.
//! The first request is `initialize`; after its response the program receives messages, up to the
//! concurrency limit of the specification. [`run`] runs the program until its end, [`mailbox`]
//! queues messages, and [`tree`] pauses all its processes for a snapshot.
//!
//! [`tree`] is the interface to all processes of a program. The folder `windows` has the same
//! modules for Windows, where a job object replaces both the process group and the guard.

#[cfg_attr(windows, path = "program/windows/confinement.rs")]
mod confinement;
#[cfg_attr(windows, path = "program/windows/environment.rs")]
mod environment;
pub(crate) mod exec;
pub(crate) mod files;
#[cfg_attr(windows, path = "program/windows/format.rs")]
mod format;
pub(crate) mod job;
pub(crate) mod job_meter;
pub(crate) mod listener;
pub(crate) mod mailbox;
mod node_requests;
pub(crate) mod pipes;
pub(crate) mod run;
mod signal;
#[cfg_attr(windows, path = "program/windows/spawner.rs")]
pub(crate) mod spawner;
#[cfg_attr(windows, path = "program/windows/terminal.rs")]
mod terminal;
#[cfg_attr(windows, path = "program/windows/tree.rs")]
pub(crate) mod tree;
