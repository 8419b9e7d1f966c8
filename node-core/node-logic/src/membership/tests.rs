//! Tests of the failure detector of one node; whole clusters are tested in the simulator.

mod health;
mod heartbeats;
mod loss;
mod phi;
mod rest;
mod roster;
mod suspicion;
mod watcher;
