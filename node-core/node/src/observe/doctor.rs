//! `covey doctor`: finds out why nodes cannot discover or reach each other, and suggests fixes.
//!
//! The evidence is collected first: `covey_net` probes the network, and the `machine` module
//! inspects this computer. `examine` is a pure function of that evidence and of the node's views,
//! so each diagnosis can be tested without a network.
//!
//! Verdicts require evidence: a port that no other node has tried is `unknown`, not `ok`.

mod address;
mod backup;
mod clusters;
mod engine;
mod facts;
mod machine;
mod paths;
mod report;
mod services;
mod settings;
#[cfg(test)]
mod tests;

pub use report::{CheckKind, CheckView, DoctorReport, Verdict};

pub(crate) use address::AddressFacts;
pub(crate) use engine::check_engine;
pub(crate) use facts::{DoctorConfig, DoctorFacts};
#[cfg(test)]
pub(crate) use machine::MachineEvidence;
pub use machine::tcp_listeners;
pub(crate) use machine::{collect_evidence, detect_firewall};
pub(crate) use services::check_services;

/// Runs all checks on the collected facts.
pub(crate) fn examine(facts: &DoctorFacts<'_>) -> DoctorReport {
    let mut checks = vec![
        paths::interfaces(facts),
        paths::multicast(facts),
        settings::ports(facts),
        paths::firewall(facts),
        paths::one_way(facts),
        paths::members(facts),
        clusters::other_clusters(facts),
        clusters::versions(facts),
        clusters::clocks(facts),
        clusters::identity(facts),
        settings::settings(facts),
        settings::sources(facts),
    ];
    checks.extend(backup::problems(facts));

    DoctorReport { verdict: Verdict::Ok, checks: Vec::new(), sources: facts.sources() }
        .with_checks(checks)
}
