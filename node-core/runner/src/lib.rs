//! Runs agents: builtin agents inside the node, and others as separate programs or containers.
//!
//! The entry point is the [`Host`], of which each node has one. For a server that already runs on
//! the node, the host only checks its port. For a hosted API, the host forwards the requests.
//!
//! An **instance** is one run of an agent. Its *epoch*, a growing number, tells it from other runs.
//! The host starts and stops instances, delivers calls, keeps their output, and kills instances
//! that exceed their limits. Placement and restarts are decided by the node.
//!
//! # Invariants
//!
//! - **H1 One end.** Each start is followed by exactly one [`HostEvent::Exited`]. By then the
//!   instance has left no process in its group, no container, no file except its data folder, and
//!   no unanswered call.
//! - **H2 In order.** Calls of one caller with one priority reach an agent in the order in which
//!   they were made.
//! - **H3 Apart.** An agent that is slow, full or dead delays no call to another agent.
//! - **H4 No orphans.** Agents die with their node, even if the node is killed.
//! - **H5 Open under containers.** Stacks (agents from compose files) are exempt from H1 and H4:
//!   their containers may pass to the next instance. Their data folder stays *open*, which means
//!   that it counts as still being written, until the engine confirms that the containers ended.
//!   The ended containers stay for the next start.
//!
//! # Not here
//!
//! Routes to agents: `covey_node_logic::routes`. Restarts: `covey_node_logic::supervision`.

mod agents;
mod call;
mod certificate;
mod config;
mod container_network;
#[cfg_attr(windows, path = "cpu_limit/windows.rs")]
mod cpu_limit;
mod event;
mod exec;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
pub mod http_client;
mod icon;
mod identity;
mod job;
mod leftovers;
mod log;
#[cfg(any(target_os = "macos", all(unix, test)))]
mod login_shell;
mod machine_load;
#[cfg(target_os = "macos")]
mod macos;
mod meter;
mod method_counters;
mod node_api;
pub mod probe;
mod process_guard;
mod process_setup;
mod program_name;
mod recent;
mod requirement_check;
mod runtime;
mod sandbox;
mod secret_mask;
pub mod sharded;
mod span;
mod wait_meter;

pub use agents::{
    AgentMeasure, HealthReport, Host, StoppedServicesReport, abandoned_folder, check_requirement,
    engine_folder, foreign_containers,
};
pub use call::{LocalCall, LocalCallError};
pub use certificate::CertificateError;
pub use config::HostConfig;
pub use container_network::{ContainerNetwork, ContainerNetworks};
pub use covey_blobs::{CopyProgress, PathKind, PathProbe};
pub use event::HostEvent;
pub use exec::ExecStreams;
pub use icon::Icon;
pub use identity::{JobIdentity, ProgramIdentity};
pub use job::{JobError, JobMeasure, JobProgram, JobSpool, JobStream, MissingProgram, OutputFrame};
pub use leftovers::{HeldFiles, Leftover, LeftoverOrigin, Leftovers};
pub use log::AgentLogStore;
pub use machine_load::{MachineMeasure, SampleError, Sampler};
pub use method_counters::MethodMeasure;
pub use node_api::{
    AgentIdentity, AgentSecrets, CommitTunnel, FetchError, HostQuestion, NodeApi, NodeApiError,
    NodeApiResult, PortRelay,
};
pub use process_guard::{GuardProgram, guard_main};
pub use recent::RecentSums;
pub use requirement_check::{RequirementCheck, StartOccasion};
pub use runtime::commit::CommitError;
pub use runtime::container::image::{ImageError, ImageStore, LoginCheck, RegistryLogin};
pub use runtime::container::mount_survey::{
    MountSurvey, SurveyedContainer, SurveyedMount, SurveyedVolume,
};
pub use runtime::container::{
    EngineDescription, EngineReport,
    compose::{ComposeEngine, ComposeProject, OldContainer},
    engine_report,
    foreign::{ForeignContainer, ForeignMeter},
    project::network::preparation::bridge_networks,
    writers::{WriterScope, other_writer},
};
pub use runtime::data::STARTING_OR_ENDING;
pub use runtime::folders::check::check_records;
pub use runtime::folders::{GrantNeed, PlaceGrant, SnapshotDisk, stored_catalogs};
pub use runtime::state::read_state;
pub use sandbox::can_confine;
pub use span::agent_span;
pub use wait_meter::MeasuredWait;
