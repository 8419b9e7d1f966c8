//! Virtual addresses: which of them this computer should hold.
//!
//! At the end of every step, the node derives its plan for the *address helper*, the privileged
//! program that raises addresses. The helper raises none for which another device answers ARP
//! probes (RFC 5227). A needless attempt is therefore harmless, and no decision needs a majority.
//!
//! # Invariants
//!
//! - **A1 One holder.** Once faults end, exactly one computer holds each address that any can hold.
//! - **A2 No needless move.** A healthy holder keeps the cluster's address, unless it leaves,
//!   cannot serve the domain while another admin can, or another admin runs the stacks.
//! - **A3 With the containers.** A stack's address lasts as long as its containers may run.
//! - **A4 At home.** No address is raised in another network.
//!
//! `tests/simulation/address.rs` checks all four.

mod ability;
mod command;
mod election;
mod plan;
mod view;

pub(super) use plan::VirtualAddresses;
