//! Real `covey` processes in separate network namespaces, with the faults of real networks.
//!
//! A [`Lan`] is a switch with hosts; a [`Node`] is a process on a host with its own data folder; a
//! [`Cluster`] is a set of paired nodes. A test removes its namespaces and folders at its end. Later
//! tests remove the namespaces and disks of a killed test, and after a day its folders. No packet
//! leaves the machine: no namespace has a route outside.
//!
//! The harness needs `ip`, `nft` and the right to create network namespaces, which `cargo xtask test`
//! gets from a user namespace if it is not root. Without them, [`Lan::new`] reports the test as
//! skipped and returns `None`. [`Docker`] and [`Podman`] need the root of the machine.
//!
//! # Writing a test
//!
//! Requests and replies are the product's own types, listed in [`api`], so the compiler finds a
//! renamed field. JSON without such a type is read by [`field`], which fails on a missing field.
//!
//! ```text
//! let Some(cluster) = Cluster::with_router(2) else { return };
//! let [desk, attic] = &cluster.nodes[..] else { panic!("two nodes") };
//! cluster.start(site("films").on(desk));
//! attic.await_running_on("films", desk);
//!
//! desk.unplug();
//!
//! attic.await_running_on("films", attic);
//! ```
//!
//! Tests share their machine. State that has to spread is awaited, by a verb of [`Node`] or by
//! [`await_state`], and speed is left to the benchmark.
//!
//! # Not here
//!
//! Building the `covey` program: `cargo build --workspace` places it beside the test executable.

pub mod api;

mod address_helper;
mod addresses;
mod agent;
pub mod busybox;
mod capture;
mod census;
mod cleanup;
mod cluster;
mod commands;
mod control_client;
mod docker;
mod domain_servers;
mod expect;
mod fault;
mod gateway;
mod household;
mod ip;
mod json;
mod lan;
mod memory;
mod meter;
mod model_servers;
mod node;
mod panel;
mod podman;
mod port_scan;
mod privileges;
mod processes;
mod registry;
mod requests;
mod resolver;
mod slow;
mod spec;
mod system_disk;
mod views;
mod volume;
mod wait;
mod watcher;
mod writer;

pub use agent::{
    author, builtin, bystander, clerk, delegate, front, keeper, messenger, model_endpoint,
    row_store, scribe, site, test_program, worker,
};
pub use capture::Tap;
pub use census::{AgentProcess, all_processes, processes_of};
pub use cluster::{Cluster, pair, pair_as, start_all};
pub use control_client::{Caller, ErrorResponse};
pub use docker::{Docker, EngineKind};
pub use domain_servers::DomainServers;
pub use expect::{TIMEOUT, await_eq, await_ok, await_some, await_state, until};
pub use fault::Fault;
pub use gateway::{Address, read_to_end};
pub use household::{Computer, Household};
pub use json::{field, from_json};
pub use lan::Lan;
pub use meter::Usage;
pub use model_servers::{ModelSoftware, RealServer};
pub use node::{CliOutput, Node};
pub use panel::{Panel, PanelPage};
pub use podman::Podman;
pub use port_scan::OpenPorts;
pub use privileges::{require_root, skip};
pub use processes::{FrozenHost, executable};
pub use registry::{Image, Registry};
pub use requests::{
    acquire_lock, add_to_counter, agent_call, append_event, ask_model, broadcast_to, get_counter,
    get_variable, move_agent, named, register_name, session_of, set_variable, strings,
    submit_tasks, task_for,
};
pub use slow::{CpuShare, Delay};
pub use spec::{TestAgent, lan_port, tcp_port};
pub use views::AgentViewExt;
pub use volume::Volume;
pub use wait::{StopOnDrop, eventually, hold, is_sampled, rounds, rounds_or};
pub use watcher::Watcher;
pub use writer::{Site, Writer, Writes};
