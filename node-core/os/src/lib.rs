//! The operating system as a node sees it: clocks, randomness, folders, volumes, limits, tasks,
//! the desktop and the log.
//!
//! Other crates of the node read neither the clock nor the random numbers of the system themselves.

pub mod clock;
pub mod descriptors;
pub mod desktop;
#[cfg(target_os = "linux")]
pub mod disk_test;
pub mod entropy;
pub mod folder;
pub mod logging;
pub mod mount;
pub mod mount_table;
pub mod profile;
pub mod sockets;
pub mod task;
pub mod timer;
pub mod volume;
pub mod writers;
