//! Which tests run in which check, in which order, and with how much of the CPUs.
//!
//! A row applies to the tests whose names contain its text. A test without a row belongs to the
//! standard check. Move a test to `variants` or `soak` only if another test of its promise stays.

use std::env::consts::OS;

use crate::{
    check::{Depth, Scope},
    jobs::{Job, Load},
    packages::{BROWSER, DOMAIN, Need, REPOSITORY, RESTIC},
    shell::Failure,
};

/// Load of a test with a few unoptimised nodes that mostly wait.
pub(super) const CLUSTER_LOAD: Load = Load::Percent(33);
/// Load of a test of one node or crate, which waits for timers, processes and the disk.
pub(super) const NODE_LOAD: Load = Load::Percent(50);

/// Exceptions for the tests of one kind.
#[derive(Debug)]
pub(super) struct Plan {
    /// Tests of load, size and long series, which only `deep soak` runs.
    soak: &'static [&'static str],
    /// Tests that `deep soak` runs again, because they take a number of seeds, rounds or seconds.
    repeated: &'static [&'static str],
    /// Further cases of a promise, which `deep behaviour` adds to the standard check.
    variants: &'static [&'static str],
    /// Tests that need more than their stage. The stage must list these needs in `wants`.
    needs: &'static [(&'static str, &'static [Need])],
    /// Tests that are long or have an unusual load. They start first, in this order.
    loads: &'static [(&'static str, Load)],
}

/// Plan of `tests/cluster`.
pub(super) const CLUSTER: Plan = Plan {
    soak: &[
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
        "::saved_state::series::",
        "::services::hundreds_of_open_connections",
        "::soak::",
        "::stacks::scripts::thousand",
        "::sync_replication::series::",
    ],
    repeated: &[
        "cluster::consensus::",
        "cluster::data::",
        "cluster::exclusive::",
        "cluster::failover::",
        "cluster::histories::",
        "cluster::judges::",
        "cluster::name_leases::",
        "cluster::network_status::",
        "cluster::outages::",
        "cluster::tasks::",
        "cluster::workflows::",
    ],
    variants: &[
        "::address::firewall::variants::",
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
        "::adopt::leaving::variants::",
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
        "::floor::variants::",
        "::exclusive::agent_of_a_killed_node",
        "::exclusive::start_needs_a_majority",
        "::failover::outage_of_five_seconds",
        "::generated::missing_sync",
        "::stacks::in_place::",
        "::judges::",
        "::name_leases::frozen_holder",
        "::editor::changed_variable",
        "::editor::file_in_a_closed",
        "::on_docker::container_files_are_reported",
        "::on_docker::container_files_stay",
        "::on_docker::crashing_service",
        "::on_docker::earlier_build",
        "::on_docker::named_volume",
        "::on_docker::one_service_is_stopped",
        "::on_docker::stop_by_hand",
        "::on_docker::watchdog_stops",
        "::on_docker::image_of_another_platform",
        "::on_docker::only_pulled_images",
        "::on_docker::private_image",
        "::on_docker::standby_takes_over",
        "::opinions::",
        "::portable::leaving_computer_passes_on_a_change",
        "::rebuild::truncated_database_log",
        "::reservations::winner_is_served_first",
        "::rolling::rolling_restart",
        "::router::agents_leave_a_lost_computer",
        "::saved_state::variants::",
        "::scheduled_runs::",
        "::seats::variants::",
        "::sessions::votes_that_do_not_count",
        "::settings::lost_voter",
        "::spares::",
        "::stacks::clients::variants::",
        "::stacks::editor::variants::",
        "::stacks::network::closed_ports::variants::",
        "::stacks::network::stacks_that_share",
        "::stacks::network::variants::",
        "::stacks::scripts::stop_and_start",
        "::sync_replication::hardware::",
        "::sync_replication::variants::",
        "::topics::variants::",
        "::watch::variants::",
    ],
    needs: &[
        ("::address::privileges::agent_gains", DOMAIN),
        ("::adopted_stack_fails_over_returns", BROWSER),
        ("::adopt::variants::release_brings", BROWSER),
        ("::adopt::variants::window_of", BROWSER),
        ("::backup_faults::", RESTIC),
        ("::backup_sources::", RESTIC),
        ("::domain::", DOMAIN),
        ("::domain::browser_", BROWSER),
        ("::domain::page::", BROWSER),
        ("::editor::", BROWSER),
        ("::https::paired_browser", BROWSER),
        ("::network_status::reported_network_state", BROWSER),
        ("::panel::", BROWSER),
        ("::real_clients::", BROWSER),
        ("::stacks::clients::variants::", BROWSER),
    ],
    loads: &[
        ("::backup_targets::cut_cable", Load::Percent(15)),
        ("::router::", Load::Percent(15)),
        ("::address::", Load::Percent(50)),
        ("::sync_replication::", Load::Percent(66)),
        ("::saved_state::", Load::Percent(66)),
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
        ("::python_library::", Load::Percent(66)),
        ("::seats::variants::", Load::Percent(150)),
        ("::seats::", Load::Percent(66)),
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
        ("::home_apps::", Load::Exclusive),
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
            "::availability::variants::hang_",
            "::backup_restic::",
            "::backup_sources::admin_without_room",
            "::backup_sources::two_thousand",
            "::backup_sources::variants::image_",
            "::docker::",
            "::on_docker::",
            "::documents::",
            "::domain::variants::adopted_",
            "::floor::variants::stack_",
            "::panel::",
            "::stacks::",
            "::sync_replication::hardware::postgres_",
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
    ("apps", &["::home_apps::"]),
    ("models", &["cluster::real_"]),
    ("systems", &["::systems::"]),
    ("versions", &["::versions::"]),
];

/// Plan of the crates that perform I/O.
pub(super) const NODE: Plan = Plan {
    soak: &[
        "::a_large_file_resumes_in_its_middle",
        "::burst_of_agents_starts",
        "::intruder::garbage",
        "::log_of_large_entries_is_purged",
    ],
    repeated: &["covey_raft::tests::"],
    variants: &["at_any_step_of_a_return_or_restore"],
    needs: &[],
    loads: &[
        ("covey_raft::tests::linearizability::", Load::Background),
        ("covey_raft::tests::damage::", Load::ONE_CORE),
        ("::burst_of_agents_starts", Load::Exclusive),
        ("::intruder::garbage", Load::ONE_CORE),
        ("::log_of_large_entries_is_purged", Load::ONE_CORE),
    ],
};

/// Plan of the crates without I/O.
pub(super) const LOGIC: Plan = Plan {
    soak: &["::number_of_held_names_is_bounded"],
    repeated: &["covey_cluster_logic::tasks::"],
    needs: &[("xtask::release::", REPOSITORY)],
    ..Plan::EMPTY
};

/// Plan of `tests/panel`, whose tests are files.
pub(super) const PANEL: Plan = Plan {
    soak: &["deep/load."],
    repeated: &["deep/pages.", "deep/real.truth."],
    variants: &["deep/"],
    ..Plan::EMPTY
};

/// Plan of `tests/simulation`.
pub(super) const SIMULATION: Plan = Plan {
    soak: &[
        // Long spans of simulated time.
        "::events::day_of_churn",
        "::growth::",
        "::memory_is_constant_over_a_thousand_restarts",
        // Planted bugs that take many seeds to appear.
        "::crdt::acknowledgement_before_the_disk_write_is_detected",
        "::name_leases::holder_that_ignores_its_lease_is_found",
    ],
    repeated: &["simulation::"],
    ..Plan::EMPTY
};

impl Plan {
    const EMPTY: Self = Self { soak: &[], repeated: &[], variants: &[], needs: &[], loads: &[] };

    /// Returns the tests that run at the depth of `scope`, in their order and with their loads.
    ///
    /// # Errors
    ///
    /// Rows that match no test, as after a rename.
    pub(super) fn apply(&self, mut jobs: Vec<Job>, scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
        let lines = self.stale_rows(&jobs, scope, OS);
        if !lines.is_empty() {
            return Err(Failure::Findings { check: file!(), lines });
        }

        jobs.retain(|job| self.runs_at(job, scope.depth));
        for &(text, needs) in self.needs {
            for job in jobs.iter_mut().filter(|job| job.name.contains(text)) {
                job.needs.extend(needs);
            }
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

    fn runs_at(&self, job: &Job, depth: Depth) -> bool {
        let is_soak = matches_any(job, self.soak);
        match depth {
            Depth::Standard => !is_soak && !matches_any(job, self.variants),
            Depth::Variants => !is_soak,
            Depth::Soak => is_soak || matches_any(job, self.repeated),
            Depth::Full => true,
        }
    }

    /// Returns a finding for each row that matches no test.
    fn stale_rows(&self, jobs: &[Job], scope: Scope<'_>, system: &str) -> Vec<String> {
        // Some tests exist only on Linux, and a filter leaves whole crates unbuilt.
        if system != "linux" || !scope.filters.is_empty() {
            return Vec::new();
        }

        let mut texts = [self.soak, self.repeated, self.variants].concat();
        texts.extend(self.needs.iter().map(|(text, _)| text));
        texts.extend(self.loads.iter().map(|(text, _)| text));

        texts.retain(|text| !jobs.iter().any(|job| job.name.contains(text)));
        texts.iter().map(|text| format!("no test matches {text}")).collect()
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
    use crate::{
        files, places,
        shell::{cmd, read},
    };

    const PLAN: Plan = Plan {
        soak: &["size"],
        repeated: &["long"],
        variants: &["variant"],
        needs: &[],
        loads: &[("long", Load::ONE_CORE)],
    };

    #[test]
    fn long_tests_start_first_and_each_test_is_in_behaviour_or_soak() {
        assert_eq!(apply(Depth::Standard), ["long", "new"]);
        assert_eq!(apply(Depth::Variants), ["long", "new", "variant"]);
        assert_eq!(apply(Depth::Soak), ["long", "size"]);
        assert_eq!(apply(Depth::Full), ["long", "new", "variant", "size"]);
    }

    #[test]
    fn row_without_a_test_is_an_error_only_where_all_tests_are_built() {
        let jobs = jobs(&["renamed", "long", "size"]);
        let all = Scope { depth: Depth::Standard, filters: &[] };
        let filtered = Scope { filters: &["long".to_owned()], ..all };

        assert_eq!(PLAN.stale_rows(&jobs, all, "linux"), ["no test matches variant"]);
        assert_eq!(PLAN.stale_rows(&jobs, all, "macos"), [""; 0]);
        assert_eq!(PLAN.stale_rows(&jobs, filtered, "linux"), [""; 0]);
        assert_eq!(PLAN.apply(jobs, all).is_err(), OS == "linux");
    }

    #[test]
    fn each_cluster_test_with_rounds_runs_all_of_them_in_some_run() {
        let folder = places::root().join("tests/cluster");
        for path in files::below(&folder, ".rs").unwrap() {
            let text = read(&path).unwrap();
            let has_rounds = text.contains("rounds()") || text.contains("rounds_or(");
            if !has_rounds || path.starts_with(folder.join("src")) {
                continue;
            }

            let module = path.strip_prefix(&folder).unwrap().with_extension("");
            let module = format!("::{}::", module.to_string_lossy().replace(['/', '\\'], "::"));
            let rows = [CLUSTER.soak, CLUSTER.repeated, &["::servers::"]].concat();
            assert!(rows.iter().any(|row| row.contains(&module)), "add {module} to `repeated`");
        }
    }

    fn apply(depth: Depth) -> Vec<String> {
        let jobs = jobs(&["new", "variant", "size", "long"]);
        let jobs = PLAN.apply(jobs, Scope { depth, filters: &[] }).unwrap();
        jobs.into_iter().map(|job| job.name).collect()
    }

    fn jobs(names: &[&str]) -> Vec<Job> {
        names
            .iter()
            .map(|name| Job::new(name, cmd("true"), CLUSTER_LOAD))
            .collect()
    }
}
