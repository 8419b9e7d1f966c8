//! Copies that are pushed, lost and repaired.

mod anti_entropy;
mod model;
mod replicas;
mod shards;
mod values;
