//! Real `covey` processes in separate network namespaces, with the faults of real networks.
//!
//! A [`Lan`] is a switch with hosts; a [`Node`] is a process on a host with its own data folder; a
//! [`Cluster`] is a set of paired nodes. A test removes its namespaces and folders at its end. Later
//! tests remove the namespaces of a killed test, and after a day its folders. No packet leaves the
//! machine: no namespace has a route outside.
//!
//! The harness needs root, `ip` and `nft`. Without them [`Lan::new`] prints the reason and returns
//! `None`, and the test is skipped; with `COVEY_REQUIRE_NETNS=1`, as in CI, it fails instead.
//! [`Podman`] needs Debian's Podman packages, and fails without them.
//!
//! # Not here
//!
//! Building the `covey` program: `cargo build --workspace` places it beside the test executable.
#![expect(
    clippy::panic,
    clippy::print_stderr,
    reason = "a harness fails a test by panicking, and prints the reason to standard error"
)]

mod agent;
mod capture;
mod census;
mod cleanup;
mod cluster;
mod control_client;
mod ip;
mod lan;
mod memory;
mod model_servers;
mod node;
mod panel;
mod podman;
mod privileges;
mod slow;
mod volume;
mod wait;

pub use agent::{
    author, builtin, bystander, clerk, delegate, front, keeper, messenger, scribe, site,
    test_program, worker,
};
pub use capture::Tap;
pub use census::{AgentProcess, all_processes, processes_of};
pub use cluster::{Cluster, pair};
pub use control_client::{Caller, ErrorResponse};
pub use lan::Lan;
pub use model_servers::{ModelSoftware, RealServer};
pub use node::{CliOutput, Node};
pub use panel::Panel;
pub use podman::Podman;
pub use slow::{CpuShare, Delay};
pub use volume::Volume;
pub use wait::{StopOnDrop, eventually, hold, is_sampled, rounds, rounds_or};
