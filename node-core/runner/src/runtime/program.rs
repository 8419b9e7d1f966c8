//! Agents that are programs.
//!
//! A program either speaks JSON-RPC 2.0 over its standard input and output, one message per line,
//! or is an ordinary program whose output just goes to the log.
//!
//! Each program starts through the [guard](crate::process_guard) in a separate process group and
//! folder. The first request is `initialize`; after its response the program receives messages, up
//! to its concurrency limit. [`run`] runs the program until its end.
//!
//! The folder `windows` has the modules that differ on Windows.

mod announcement;
#[cfg_attr(windows, path = "program/windows/confinement.rs")]
mod confinement;
#[cfg_attr(windows, path = "program/windows/environment.rs")]
mod environment;
pub(crate) mod exec;
pub(crate) mod files;
#[cfg_attr(windows, path = "program/windows/format.rs")]
mod format;
pub(crate) mod job;
mod node_requests;
mod pipes;
mod python_library;
mod request_keys;
pub(crate) mod run;
#[cfg_attr(windows, path = "program/windows/terminal.rs")]
mod terminal;
mod working_folder;
