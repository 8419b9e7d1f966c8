//! Data that crosses the crates of a node: identifiers, clocks, certificates, specifications of
//! agents, events, and the encoding of all of them.
//!
//! Values are immutable facts or pure functions of their fields. Replicated state is in
//! `covey_cluster_logic`, and the decisions of a node are in `covey_node_logic`.
//!
//! # Example
//!
//! Names are validated when they are parsed, and values cross the network in the [`wire`] format.
//!
//! ```
//! use covey_types::{Name, wire};
//!
//! let name: Name = "greeter".parse()?;
//! assert!("not a name".parse::<Name>().is_err());
//!
//! let bytes = wire::encode(&name);
//! assert_eq!(wire::decode::<Name>(&bytes)?, name);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod account;
pub mod address;
pub mod agent;
pub mod alert;
pub mod ansi;
pub mod attestation;
pub mod audience;
pub mod backup;
pub mod certificate;
pub mod checksummed_log;
pub mod content;
pub mod credits;
pub mod disk_fault;
pub mod domain;
pub mod event;
mod excerpt;
pub mod exec;
pub mod hlc;
pub mod ids;
pub mod job;
pub mod json;
pub mod lease;
pub mod limits;
pub mod mcp;
pub mod metadata;
pub mod metric;
pub mod model_api;
pub mod model_key;
pub mod name_claim;
pub mod network;
pub mod node_summary;
pub mod scope;
pub mod secret;
pub mod short_name;
pub mod time;
pub mod trace;
mod typescript;
pub mod uplink;
pub mod wire;

pub use content::ContentId;
pub use credits::Credits;
pub use ids::{ClusterId, Epoch, Incarnation, Name, NodeId, Ticket};
pub use short_name::ShortName;
pub use time::{DurationExt, Instant, Now, Wall};
