//! Compose stacks in a [`Household`](covey_cluster::Household), with real engines and real Compose.

/// Declares each function, which takes an `EngineKind`, as a test on Docker and as a test on Podman.
macro_rules! on_each_engine {
    ($($test:ident),* $(,)?) => {
        mod on_docker {
            $(#[test] fn $test() { super::$test(covey_cluster::EngineKind::Docker); })*
        }
        mod on_podman {
            $(#[test] fn $test() { super::$test(covey_cluster::EngineKind::Podman); })*
        }
    };
}

mod adopt;
mod away;
mod clients;
mod container_files;
mod editor;
mod images;
mod in_place;
mod lifecycle;
mod mounts;
mod network;
mod scripts;
