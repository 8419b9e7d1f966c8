//! Virtual IP addresses for Covey: the privileged helper, and its client.
//!
//! A node has no right to add an address, send ARP packets or listen below port 1024. The program
//! `covey-address-helper` does these three things for it, on Linux. The node uses [`Client`].
//!
//! # Invariants
//!
//! - **V1 Allowed.** The helper acts only on addresses that root has allowed, for one user: listed
//!   ones, or all private ones.
//! - **V2 Harmless.** It never takes a gateway's address, or changes one that it did not add.
//! - **V3 Probed.** It raises no address that another host answers for, except in a handover.
//! - **V4 Finite.** An address ends with its lease, and about ten seconds after the helper does.
//!
//! The tests of `helper/access.rs`, `helper/network.rs` and `helper/claim.rs` check them.
//!
//! # Limits
//!
//! The list is the security boundary. The allowed user can disturb a device whose address is on
//! it, and keeps a listening socket after its address is denied. ARP has no
//! authentication, so any host in the LAN can make the helper drop an address.
//!
//! # Not here
//!
//! `covey-node-logic` decides which computer holds an address.

mod client;
#[cfg(target_os = "linux")]
mod helper;
mod protocol;
#[cfg(target_os = "linux")]
mod transport;
#[cfg(target_os = "linux")]
mod users;

pub use client::{Client, ClientError, Permission, allow_command, permission, socket_path};
#[cfg(target_os = "linux")]
pub use helper::helper_main;
pub use protocol::{AddressState, Hold, Mac, Status};
