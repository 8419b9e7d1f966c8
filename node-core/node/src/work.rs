//! Work that the cluster distributes: tasks, jobs, schedules, and the data of agents.

pub(crate) mod balancer;
pub(crate) mod catalogs;
pub(crate) mod event_feeds;
pub(crate) mod exec;
pub(crate) mod images;
pub(crate) mod jobs;
pub(crate) mod last_exports;
pub(crate) mod leftovers;
pub mod maps;
pub mod messages;
pub(crate) mod mounts;
pub(crate) mod power;
pub(crate) mod preflight;
pub(crate) mod retirement;
pub(crate) mod schedules;
pub(crate) mod services;
pub(crate) mod snapshots;
pub(crate) mod stacks;
