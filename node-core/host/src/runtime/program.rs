//! Agents that are programs: JSON-RPC 2.0 over standard input and output, one message per line, or
//! any program whose output is a log.
//!
//! Each program starts through the [guard](crate::guard) in a separate process group and folder.
//! The first request is `initialize`; after its response the program receives messages, up to the
//! concurrency limit of the specification. [`run`] runs the program until its end, [`mailbox`]
//! queues messages, and [`tree`] pauses all its processes for a snapshot.

mod confinement;
pub(crate) mod exec;
pub(crate) mod files;
mod format;
pub(crate) mod job;
pub(crate) mod job_meter;
pub(crate) mod listener;
pub(crate) mod mailbox;
mod node_requests;
pub(crate) mod pipes;
pub(crate) mod run;
pub(crate) mod spawner;
mod terminal;
pub(crate) mod tree;
