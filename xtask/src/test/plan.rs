//! Which tests run in which check, in which order, and with how much of the CPUs.
//!
//! A row applies to the tests whose names contain its text. A test without a row belongs to the
//! standard check. Move a test to `deep` only if another test of the same promise stays.

use crate::{
    check::Depth,
    jobs::{Job, Load},
    shell::Failure,
};

/// Load of a test with a few unoptimised nodes that mostly wait.
pub(super) const CLUSTER_LOAD: Load = Load::Percent(33);
/// Load of a test of one node or crate, which waits for timers, processes and the disk.
pub(super) const NODE_LOAD: Load = Load::Percent(50);

/// Exceptions for the tests of one kind.
#[derive(Debug)]
pub(super) struct Plan {
    /// Tests that only `deep` runs.
    deep: &'static [&'static str],
    /// Tests that are long or have an unusual load. They start first, in this order.
    loads: &'static [(&'static str, Load)],
}

/// Plan of `tests/cluster`.
pub(super) const CLUSTER: Plan = Plan {
    deep: &[
        // Load and size.
        "::backup_sources::two_thousand",
        "::burst::",
        "::coordination::barrier_of_a_thousand",
        "::coordination::queue_of_a_hundred",
        "::cpu_load::",
        "::generated::random_histories",
        "::intruder::half_open",
        "::intruder::oversized",
        "::large_files::",
        "::many_agents::",
        "::rolling::five_nodes",
        "::services::hundreds_of_open_connections",
        "::soak::",
        "::sync_replication::series::",
        // Further cases of a promise.
        "::address::network::variants::",
        "::address::stack::variants::",
        "::address::takeover::variants::",
        "::availability::variants::",
        "::backup_faults::variants::",
        "::backup_sources::variants::",
        "::time_without_covey_is_unknown",
        "::away::on_docker::compose_up",
        "::away::on_docker::crashed_stack",
        "::away::on_docker::power_loss",
        "::backup::restore::variants::",
        "::clocks::",
        "::consensus::two_nodes_survive_the_loss_of_the_learner",
        "::adopt::grants::",
        "::adopt::power_loss::",
        "::adopt::variants::",
        "::days::",
        "::disk::read_only_disk_stops",
        "::docker::commands_between_snapshots",
        "::docker::move_away_from_an_external_volume",
        "::docker::new_mounts_hide",
        "::docker::running_stack_reports",
        "::docker::stack_does_not_start_beside",
        "::docker::stack_without_data_leaves",
        "::domain::variants::",
        "::exclusive::agent_of_a_killed_node",
        "::exclusive::start_waits",
        "::failover::outage_of_five_seconds",
        "::generated::missing_sync",
        "::stacks::in_place::",
        "::judges::",
        "::name_leases::frozen_holder",
        "::editor::changed_variable",
        "::editor::file_in_a_closed",
        "::on_docker::crashing_service",
        "::on_docker::named_volume",
        "::on_docker::one_service_is_stopped",
        "::on_docker::stop_by_hand",
        "::on_docker::watchdog_stops",
        "::on_docker::only_pulled_images",
        "::on_docker::private_image",
        "::on_docker::standby_takes_over",
        "::opinions::",
        "::portable::leaving_computer_passes_on_a_change",
        "::rebuild::truncated_database_log",
        "::reservations::winner_is_served_first",
        "::router::agents_leave_a_lost_computer",
        "::scheduled_runs::",
        "::sessions::votes_that_do_not_count",
        "::settings::lost_voter",
        "::spares::",
        "::stacks::network::stacks_that_share",
        "::sync_replication::variants::",
    ],
    loads: &[
        ("::backup_targets::cut_cable", Load::Percent(15)),
        ("::router::", Load::Percent(15)),
        ("::address::", Load::Percent(50)),
        ("::sync_replication::", Load::Percent(66)),
        ("::two_computers::", CLUSTER_LOAD),
        ("::generated::random_histories", Load::ONE_CORE),
        ("::generated::", CLUSTER_LOAD),
        ("::data_partition::", Load::Percent(50)),
        ("::documents::", Load::Percent(66)),
        ("::domain::browser_", Load::ONE_CORE),
        ("::domain::page::", Load::ONE_CORE),
        ("::domain::", CLUSTER_LOAD),
        ("::stacks::", Load::Percent(50)),
        ("::docker::", CLUSTER_LOAD),
        ("::panel::", Load::ONE_CORE),
        ("::content::", Load::ONE_CORE),
        ("::cooperating_agents::", Load::Percent(66)),
        ("::coordination::", Load::Percent(66)),
        ("::histories::", Load::Percent(66)),
        ("::network_status::", Load::Percent(66)),
        ("::rolling::rolling_restart", Load::Percent(66)),
        ("::outages::", Load::Percent(66)),
        ("::burst::", Load::ONE_CORE),
        ("::tasks::", Load::Percent(66)),
        ("::threat_model::", Load::ONE_CORE),
        ("::dependencies::", Load::ONE_CORE),
        ("::lan_software::", Load::ONE_CORE),
        ("::large_files::", Load::ONE_CORE),
        ("::projects::", Load::ONE_CORE),
        ("::servers::", Load::ONE_CORE),
        ("::soak::", Load::ONE_CORE),
        ("::versions::", Load::ONE_CORE),
        // These fill all cores.
        ("::cpu_load::", Load::Exclusive),
        ("cluster::images::", Load::Exclusive),
        ("::many_agents::", Load::Exclusive),
        ("::opinions::", Load::Exclusive),
        ("::rolling::five_nodes", Load::Exclusive),
        ("::slow::", Load::Exclusive),
        // The tests of each of these share an installation.
        ("::mcp_interop::", Load::Exclusive),
        ("cluster::real_", Load::Exclusive),
        ("::systems::", Load::Exclusive),
        ("::tls::", Load::Exclusive),
    ],
};

/// Tests of `tests/cluster` that need further software, by the stage that provides it. The first
/// match applies.
const CLUSTER_STAGES: &[(&str, &[&str])] = &[
    ("cluster", &["::backup_targets::contract::folder_"]),
    ("storage", &["::backup_targets::"]),
    ("compose", &["::network::like_compose::", "::network::traefik::"]),
    ("podman", &["::on_podman::", "::projects::", "::requirements::", "::tutorials::"]),
    (
        "docker",
        &[
            "::address::stack::",
            "::backup_restic::",
            "::backup_sources::admin_without_room",
            "::backup_sources::two_thousand",
            "::backup_sources::variants::image_",
            "::docker::",
            "::on_docker::",
            "::documents::",
            "::domain::variants::adopted_",
            "::panel::",
            "::stacks::",
            "::sync_replication::postgres_",
            "::sync_replication::series::postgres_",
            "::sync_replication::variants::postgres_",
        ],
    ),
    (
        "servers",
        &[
            "::chat::",
            "::days::random_faults",
            "::dependencies::",
            "cluster::images::",
            "::lan_software::",
            "::mcp_interop::",
            "::servers::",
            "::slow::",
            "::sync_replication::series::sqlite_web_",
            "::tls::",
        ],
    ),
    ("models", &["cluster::real_"]),
    ("systems", &["::systems::"]),
    ("versions", &["::versions::"]),
];

/// Plan of the crates that perform I/O.
pub(super) const NODE: Plan = Plan {
    deep: &[
        "::a_large_file_resumes_in_its_middle",
        "::burst_of_agents_starts",
        "::flipped_bit_in_any_other_file",
        "::intruder::garbage",
        "::log_of_large_entries_is_purged",
        "at_any_step_of_a_return_or_restore",
    ],
    loads: &[
        ("covey_raft::tests::linearizability::", Load::Background),
        ("covey_raft::tests::damage::", Load::ONE_CORE),
        ("::burst_of_agents_starts", Load::Exclusive),
        ("::intruder::garbage", Load::ONE_CORE),
        ("::log_of_large_entries_is_purged", Load::ONE_CORE),
    ],
};

/// Plan of the crates without I/O.
pub(super) const LOGIC: Plan = Plan { deep: &["::number_of_held_names_is_bounded"], loads: &[] };

/// Plan of `tests/simulation`.
pub(super) const SIMULATION: Plan = Plan {
    deep: &[
        // Long spans of simulated time.
        "::events::day_of_churn",
        "::growth::",
        "::memory_is_constant_over_a_thousand_restarts",
        // Planted bugs that take many seeds to appear.
        "::crdt::acknowledgement_before_the_disk_write_is_detected",
        "::name_leases::holder_that_ignores_its_lease_is_found",
    ],
    loads: &[],
};

impl Plan {
    /// Returns the tests that run at `depth`, in their order and with their loads.
    ///
    /// # Errors
    ///
    /// Rows that match no test, as after a rename.
    pub(super) fn apply(&self, mut jobs: Vec<Job>, depth: Depth) -> Result<Vec<Job>, Failure> {
        let load_texts = self.loads.iter().map(|(text, _)| text);
        let mut lines = Vec::new();
        for text in self.deep.iter().chain(load_texts) {
            if !jobs.iter().any(|job| job.name.contains(text)) {
                lines.push(format!("no test matches {text}"));
            }
        }
        if !lines.is_empty() {
            return Err(Failure::Findings { check: file!(), lines });
        }

        if depth != Depth::Deep {
            jobs.retain(|job| !matches_any(job, self.deep));
        }

        // Tests with a row in `loads` come first, in the order of the rows.
        let mut ordered = Vec::new();
        for &(text, load) in self.loads {
            for job in jobs.extract_if(.., |job| job.name.contains(text)) {
                ordered.push(Job { load, ..job });
            }
        }
        ordered.extend(jobs);

        Ok(ordered)
    }
}

/// Returns the name of the stage that runs a test of `tests/cluster`.
pub(super) fn cluster_stage(job: &Job) -> &'static str {
    for &(stage, texts) in CLUSTER_STAGES {
        if matches_any(job, texts) {
            return stage;
        }
    }

    "cluster"
}

fn matches_any(job: &Job, texts: &[&str]) -> bool {
    texts.iter().any(|text| job.name.contains(text))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shell::cmd;

    const PLAN: Plan = Plan { deep: &["variant"], loads: &[("long", Load::ONE_CORE)] };

    #[test]
    fn long_tests_start_first_and_variants_run_only_in_deep() {
        let tests = ["new", "variant", "long"];

        assert_eq!(apply(&tests, Depth::Standard).unwrap(), ["long", "new"]);
        assert_eq!(apply(&tests, Depth::Deep).unwrap(), ["long", "new", "variant"]);
    }

    #[test]
    fn row_without_a_test_is_an_error() {
        assert!(apply(&["renamed", "long"], Depth::Standard).is_err());
    }

    fn apply(names: &[&str], depth: Depth) -> Result<Vec<String>, Failure> {
        let jobs = names
            .iter()
            .map(|name| Job::new(name, cmd("true"), CLUSTER_LOAD))
            .collect();
        Ok(PLAN.apply(jobs, depth)?.into_iter().map(|job| job.name).collect())
    }
}
