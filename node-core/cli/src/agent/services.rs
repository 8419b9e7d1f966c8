//! Table of the services of a project.

use covey_node::observe::inspect::ServiceView;
use covey_types::agent::ServicePhase;

use crate::out::table;

/// Returns the state of each service, one per row.
pub(super) fn service_table(services: &[ServiceView]) -> String {
    let row = |ServiceView { name, status }: &ServiceView| {
        vec![
            name.clone(),
            phase_label(status.phase).to_owned(),
            status.restarts.to_string(),
            status.memory_kib.map_or_else(|| "-".to_owned(), |kib| format!("{} MiB", kib >> 10)),
            status.fault.clone().unwrap_or_else(|| "-".to_owned()),
        ]
    };
    let rows: Vec<_> = services.iter().map(row).collect();
    table(&["SERVICE", "STATE", ">RESTARTS", ">MEMORY", "FAULT"], &rows)
}

fn phase_label(phase: ServicePhase) -> &'static str {
    match phase {
        ServicePhase::Waiting => "waiting",
        ServicePhase::Starting => "starting",
        ServicePhase::Running => "running",
        ServicePhase::Unhealthy => "unhealthy",
        ServicePhase::BackingOff => "restarting",
        ServicePhase::Finished => "finished",
    }
}
