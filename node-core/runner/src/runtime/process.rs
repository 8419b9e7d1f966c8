//! Processes of the operating system.
//!
//! [`spawner`] starts a program through the [guard](crate::process_guard), and [`tree`] is the
//! interface to all its processes. The folder `windows` has the same modules for Windows, where a
//! job object replaces both the process group and the guard.

pub(crate) mod listener;
mod signal;
#[cfg_attr(windows, path = "process/windows/spawner.rs")]
pub(crate) mod spawner;
#[cfg_attr(windows, path = "process/windows/tree.rs")]
pub(crate) mod tree;
