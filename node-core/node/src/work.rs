//! Work that the cluster distributes: tasks, jobs, schedules, and the data of agents.

pub(crate) mod commits;
pub(crate) mod event_feeds;
pub(crate) mod exec;
pub(crate) mod images;
pub(crate) mod jobs;
pub(crate) mod leftovers;
pub mod maps;
pub mod messages;
pub(crate) mod mounts;
pub(crate) mod power;
pub(crate) mod preflight;
pub(crate) mod retirement;
pub(crate) mod schedules;
pub(crate) mod snapshot_catalogs;
pub(crate) mod snapshots;
pub(crate) mod stack_services;
pub(crate) mod stacks;
pub(crate) mod tasks;
