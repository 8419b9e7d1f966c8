//! Services of a stack: their table in `covey show`, and the option `--service` of `covey start`,
//! `stop` and `restart`.
//!
//! A *stack* is an agent that consists of containers, its *services*, as in a compose file.

use covey_node::{control::ActOnService, observe::inspect::ServiceView};
use covey_types::{
    Name,
    agent::{ServiceAction, ServicePhase},
};

use crate::{
    CliResult,
    client::{self, Client},
    out::{Out, table},
    text,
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

/// Returns the state of each service, one per row, and below that the warnings about their
/// containers.
pub(super) fn service_table(services: &[ServiceView]) -> String {
    let mut rows = Vec::new();
    let mut lines = Vec::new();
    for ServiceView { name, status, warnings } in services {
        lines.extend(
            warnings
                .iter()
                .map(|warning| format!("Warning for {name}: {warning}")),
        );
        rows.push(vec![
            name.clone(),
            phase_label(status.phase).to_owned(),
            status.restarts.to_string(),
            text::or_dash(status.memory_kib.map(|kib| format!("{} MiB", kib / 1024))),
            text::or_dash(status.fault.as_ref()),
        ]);
    }

    lines.insert(0, table(&["SERVICE", "STATE", ">RESTARTS", ">MEMORY", "FAULT"], &rows));
    lines.join("\n")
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
