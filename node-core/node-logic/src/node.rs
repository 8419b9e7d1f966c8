//! Covey node: passes inputs to the services and collects their effects.
//!
//! The API follows quinn-proto: getters, the inputs [`Node::handle`] and [`Node::handle_timeout`],
//! and the polls [`Node::poll_effect`] and [`Node::poll_timeout`]. After every `handle*`, the
//! caller drains `poll_effect` until `None`, then sleeps until `poll_timeout`. `now` never
//! decreases.
//!
//! Services never call each other. A service emits internal events
//! ([`crate::outbox::InternalEvent`]), and the node offers them to the services in the order
//! `gossip`, `membership`, `pairing`, `name_registry`, `supervision`, `data_folders`, `migration`,
//! `crdt`, `secrets`, `routes`, `event_store`, until no event is left.

mod address;
mod admins;
mod authority;
mod availability;
mod backup;
mod bidder;
mod cluster;
mod command;
mod confirm;
mod crdt;
mod data_location;
mod default_names;
mod devices;
mod disks;
mod domain;
mod drain;
mod drill;
mod event_limit;
mod exec;
mod exposure;
mod graceful_leave;
mod headline;
mod health;
mod home_networks;
mod images;
mod input;
mod invites;
mod joining;
mod limits;
mod log_keeper;
mod log_versions;
mod machine;
mod model_keys;
mod names;
mod paths;
mod people;
mod private_specs;
mod problems;
mod queries;
mod replacement;
mod requirements;
mod restore;
mod secrets;
mod served_ports;
mod service_addresses;
mod settings;
mod succession;
mod sync_replication;
mod takeovers;
mod task_candidates;
#[cfg(test)]
mod tests;
mod tls;
mod uplink;
mod versions;
mod view;
mod waits;
mod writes;

pub use availability::{Evidence, Observation, OutageCause, ServiceState, Sighting};
pub use backup::BackupCommand;
pub use command::Command;
pub use data_location::DataLocation;
pub use devices::{DeviceCommand, DeviceFault, DomainDevice};
pub use domain::DomainCommand;
pub use drill::{DrillPlan, DrillState, DrillView};
pub use exposure::{Exposure, HeldCopy};
pub use health::ProbeOrders;
pub use images::{ImageState, ImagesView, ServiceImageView, UndoView, WatchedImages};
pub use input::Input;
pub use machine::Node;
pub use model_keys::{ModelKeyCommand, ModelKeyState};
pub use paths::{PathCheck, PathListener, PathPlan, PathUse};
pub use people::People;
pub use restore::{Machine, Restore, StoredState};
pub use service_addresses::{ServiceAccessError, ServiceAddressView};
pub use succession::SuccessionView;
pub use sync_replication::{SyncReplicationState, SyncReplicationView};
pub use takeovers::Forecast;
pub use versions::{SpecVersionState, SpecVersionView};
pub use view::{
    AgentHealth, AgentTraffic, AgentView, CandidateView, DataView, FailoverTargetView, FreezeView,
    GpuView, LinkView, NetworkView, NodeState, NodeView, PeerOpinionView, PlacementView,
    SlowdownView, StatusView, TakeoverView, VerdictView,
};
pub use waits::AgentWaitView;
