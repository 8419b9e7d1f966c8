//! Simulation tests: whole clusters, derived from a seed.
//!
//! A failure prints its seed. `COVEY_SEED=7 cargo test -p covey-simulator --test simulation faults` runs
//! only that seed, and `COVEY_TRACE=1` logs all inputs and effects of every node.
//! `COVEY_SEED=1000..9000` runs further seeds than the default.

#[cfg(test)]
mod address;
#[cfg(test)]
mod clocks;
#[cfg(test)]
mod crdt;
#[cfg(test)]
mod data;
#[cfg(test)]
mod dependencies;
#[cfg(test)]
mod determinism;
#[cfg(test)]
mod disk;
#[cfg(test)]
mod events;
#[cfg(test)]
mod exclusive;
#[cfg(test)]
mod failback;
#[cfg(test)]
mod failing_disks;
#[cfg(test)]
mod failover_groups;
#[cfg(test)]
mod faults;
#[cfg(test)]
mod groups;
#[cfg(test)]
mod growth;
#[cfg(test)]
mod harness;
#[cfg(test)]
mod histories;
#[cfg(test)]
mod joining;
#[cfg(test)]
mod lineage;
#[cfg(test)]
mod loss;
#[cfg(test)]
mod lying;
#[cfg(test)]
mod majority;
#[cfg(test)]
mod market;
#[cfg(test)]
mod membership;
#[cfg(test)]
mod migration;
#[cfg(test)]
mod name_leases;
#[cfg(test)]
mod names;
#[cfg(test)]
mod originals;
#[cfg(test)]
mod pairing;
#[cfg(test)]
mod placement;
#[cfg(test)]
mod placement_freeze;
#[cfg(test)]
mod planted;
#[cfg(test)]
mod portable;
#[cfg(test)]
mod private_specs;
#[cfg(test)]
mod problems;
#[cfg(test)]
mod proposals;
#[cfg(test)]
mod reasons;
mod registry;
#[cfg(test)]
mod regressions;
#[cfg(test)]
mod replicas;
#[cfg(test)]
mod replication;
#[cfg(test)]
mod requirements;
#[cfg(test)]
mod restart;
#[cfg(test)]
mod restore;
#[cfg(test)]
mod retries;
#[cfg(test)]
mod rolling;
#[cfg(test)]
mod secrets;
#[cfg(test)]
mod services;
#[cfg(test)]
mod sessions;
#[cfg(test)]
mod spares;
#[cfg(test)]
mod stack_leases;
#[cfg(test)]
mod state;
#[cfg(test)]
mod statements;
#[cfg(test)]
mod stories;
#[cfg(test)]
mod succession;
#[cfg(test)]
mod supervision;
#[cfg(test)]
mod synchronous;
#[cfg(test)]
mod takeover;
#[cfg(test)]
mod updates;
#[cfg(test)]
mod year;
