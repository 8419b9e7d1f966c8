//! Services of a stack: their table, and the option `--service`.

use covey_node::{control::ActOnService, observe::inspect::ServiceView};
use covey_types::{
    Name,
    agent::{ServiceAction, ServicePhase},
};

use crate::{
    CliResult,
    client::{self, Client},
    out::{Out, table},
};

/// Starts, stops or restarts one service in each of the `stacks`.
pub(super) async fn act(
    client: &Client,
    out: &Out,
    stacks: &[Name],
    service: &str,
    action: ServiceAction,
) -> CliResult<()> {
    for name in stacks {
        let request = ActOnService { name: name.clone(), service: service.to_owned(), action };
        client.request_within(&request, client::MAX_TIMEOUT).await?;

        out.done(&match action {
            ServiceAction::Start => format!("started {service} in {name}"),
            ServiceAction::Restart => format!("restarted {service} in {name}"),
            ServiceAction::Stop => format!(
                "stopped {service} in {name}, until `covey start {name} --service {service}` or \
                 a restart of the whole stack"
            ),
        });
    }
    Ok(())
}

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
        ServicePhase::Stopped => "stopped",
    }
}
