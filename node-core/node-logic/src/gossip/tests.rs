//! Gossip replicas under pushes, message loss and repair.

mod anti_entropy;
mod model;
mod replicas;
mod shards;
mod values;
