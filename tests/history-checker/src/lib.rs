//! Random histories of a home cluster, and the model that judges them, in the manner of Jepsen.
//!
//! [`History::generate`] mixes the commands of people with faults. [`run`] takes these steps through
//! a [`Driver`], and checks every [`Rule`]. The crate depends on no part of Covey: the model knows
//! only the writes that programs acknowledged, and the statements that a person can read.
//!
//! # Not here
//!
//! The drivers: `tests/simulation` has one for the simulator, and `tests/cluster` for real nodes.

mod driver;
mod generate;
mod model;
mod run;
mod shrink;
mod step;
mod violation;

pub use driver::{Driver, Instance, Outcome, Snapshot, SnapshotKind, Write, WriteId};
pub use run::run;
pub use shrink::shrink;
pub use step::{Action, Agent, Command, Computer, Event, History, Home, Load, Step, Target};
pub use violation::{Failure, Rule, Violation};
