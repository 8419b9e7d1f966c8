//! Whole-system tests: real nodes as processes, on networks with cuts, partitions and floods.
//!
//! The tests need network namespaces; the crate documentation of `covey_cluster` has the details.

#[cfg(test)]
mod address;
#[cfg(test)]
mod approvals;
#[cfg(test)]
mod availability;
#[cfg(test)]
mod backup;
#[cfg(test)]
mod backup_faults;
#[cfg(test)]
mod backup_restic;
#[cfg(test)]
mod backup_sources;
#[cfg(test)]
mod backup_targets;
#[cfg(test)]
mod burst;
#[cfg(test)]
mod call_graph;
#[cfg(test)]
mod chat;
#[cfg(test)]
mod clocks;
#[cfg(test)]
mod compatibility;
#[cfg(test)]
mod consensus;
#[cfg(test)]
mod containers;
#[cfg(test)]
mod content;
#[cfg(test)]
mod cooperating_agents;
#[cfg(test)]
mod coordination;
#[cfg(test)]
mod cpu_load;
#[cfg(test)]
mod crdt;
#[cfg(test)]
mod data;
#[cfg(test)]
mod data_folder;
#[cfg(test)]
mod data_partition;
#[cfg(test)]
mod days;
#[cfg(test)]
mod dependencies;
#[cfg(test)]
mod discovery;
#[cfg(test)]
mod disk;
#[cfg(test)]
mod docker;
#[cfg(test)]
mod doctor;
#[cfg(test)]
mod documents;
#[cfg(test)]
mod domain;
#[cfg(test)]
mod end_to_end;
#[cfg(test)]
mod entrance;
#[cfg(test)]
mod exclusive;
#[cfg(test)]
mod exec;
#[cfg(test)]
mod failover;
#[cfg(test)]
mod fencing;
#[cfg(test)]
mod first_hour;
#[cfg(test)]
mod floor;
#[cfg(test)]
mod frozen;
#[cfg(test)]
mod generated;
#[cfg(test)]
mod guard;
#[cfg(test)]
mod harness;
#[cfg(test)]
mod histories;
#[cfg(test)]
mod home_apps;
#[cfg(test)]
mod http2;
#[cfg(test)]
mod https;
#[cfg(test)]
mod images;
#[cfg(test)]
mod intruder;
#[cfg(test)]
mod jobs;
#[cfg(test)]
mod join_key;
#[cfg(test)]
mod joining;
#[cfg(test)]
mod judges;
#[cfg(test)]
mod lan;
#[cfg(test)]
mod lan_software;
#[cfg(test)]
mod large_files;
#[cfg(test)]
mod load;
#[cfg(test)]
mod log_versions;
#[cfg(test)]
mod many_agents;
#[cfg(test)]
mod market;
#[cfg(test)]
mod mcp;
#[cfg(test)]
mod mcp_interop;
#[cfg(test)]
mod messages;
#[cfg(test)]
mod model_routing;
#[cfg(test)]
mod models;
#[cfg(test)]
mod name_leases;
#[cfg(test)]
mod network_status;
#[cfg(test)]
mod notifications;
#[cfg(test)]
mod opinions;
#[cfg(test)]
mod outages;
#[cfg(test)]
mod panel;
#[cfg(test)]
mod partition;
#[cfg(test)]
mod portable;
#[cfg(test)]
mod privacy;
#[cfg(test)]
mod problems;
#[cfg(test)]
mod projects;
mod python_library;
#[cfg(test)]
mod questions;
#[cfg(test)]
mod real_clients;
#[cfg(test)]
mod real_mcp;
#[cfg(test)]
mod real_sessions;
#[cfg(test)]
mod rebuild;
#[cfg(test)]
mod requirements;
#[cfg(test)]
mod reservations;
#[cfg(test)]
mod restart;
#[cfg(test)]
mod rolling;
#[cfg(test)]
mod router;
#[cfg(test)]
mod saved_state;
#[cfg(test)]
mod scheduled_runs;
#[cfg(test)]
mod seats;
#[cfg(test)]
mod secrets;
#[cfg(test)]
mod servers;
#[cfg(test)]
mod services;
#[cfg(test)]
mod sessions;
#[cfg(test)]
mod settings;
#[cfg(test)]
mod slow;
#[cfg(test)]
mod snapshot_disk;
#[cfg(test)]
mod soak;
#[cfg(test)]
mod spares;
#[cfg(test)]
mod stacks;
#[cfg(test)]
mod sync_replication;
#[cfg(test)]
mod systems;
#[cfg(test)]
mod tasks;
#[cfg(test)]
mod threat_model;
#[cfg(test)]
mod tls;
#[cfg(test)]
mod topics;
#[cfg(test)]
mod traces;
#[cfg(test)]
mod traffic;
#[cfg(test)]
mod tutorials;
#[cfg(test)]
mod two_computers;
#[cfg(test)]
mod updates;
#[cfg(test)]
mod versions;
#[cfg(test)]
mod watch;
#[cfg(test)]
mod witness;
#[cfg(test)]
mod workflows;
