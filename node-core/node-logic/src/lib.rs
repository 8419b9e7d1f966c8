//! Logic of a Covey node, without async, I/O, a clock or a source of randomness.
//!
//! [`Node`] is a Covey instance. The *shell*, the code around it that does the I/O, passes every
//! [`Input`] with the current time, drains the resulting [`Effect`]s and calls again at
//! [`Node::poll_timeout`]. State depends on inputs alone, so a whole cluster runs in one thread on
//! simulated time, and a seed replays any run exactly.
//!
//! # Example
//!
//! A node with an empty disk founds a cluster, and asks its shell to store that.
//!
//! ```
//! use covey_node_logic::{Effect, Node, Restore};
//! use covey_types::{Instant, Now, Wall};
//! use ed25519_dalek::SigningKey;
//!
//! let restore = Restore {
//!     key: SigningKey::from_bytes(&[7; 32]),
//!     seed: [3; 32],
//!     default_name: "studio".to_owned(),
//!     stored: Default::default(),
//!     retention: Default::default(),
//!     machine: Default::default(),
//!     pairing: Default::default(),
//!     is_temporary: false,
//! };
//! let now = Now { at: Instant(0), wall: Wall(1_750_000_000_000) };
//! let mut node = Node::new(now, restore);
//!
//! let effects: Vec<Effect> = std::iter::from_fn(|| node.poll_effect()).collect();
//! assert!(effects.iter().any(|effect| matches!(effect, Effect::Append { .. })));
//! ```

pub mod crdt;
pub mod data_folders;
pub mod event_store;
pub mod gossip;
pub mod membership;
pub mod message;
pub mod metrics;
pub mod migration;
pub mod name_registry;
pub mod node;
pub mod outbox;
pub mod pairing;
pub mod problems;
pub mod procedures;
pub mod records;
pub mod routes;
pub mod secrets;
pub mod supervision;

pub use node::{Command, Input, Node, Restore};
pub use outbox::{CommandError, CommandOutcome, Effect};
