//! Implements `covey show`.

use std::time::Duration;

use covey_node::{
    control::{GetAgentLease, GetAgentServices, ListMounts, MountView, to_json},
    observe::inspect::ServiceView,
};
use covey_node_logic::node::AgentView;
use covey_os::clock;
use covey_raft::AgentLeaseView;
use covey_types::{Name, Wall, agent::Runtime};
use serde::Serialize;
use serde_json::json;

use super::{addresses_at, agent_table, instances, services::service_table, traffic};
use crate::{
    CliError, CliResult,
    client::Client,
    data, node,
    out::Out,
    text::{self, NodeNameTable},
    unprotected,
};

/// Agent or replica in the JSON output.
#[derive(Serialize)]
struct AgentDetails<'a> {
    agent: &'a AgentView,
    lease: Option<AgentLeaseView>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    services: Vec<ServiceView>,
    /// `None` unless the agent has containers, and the protection of their mounts is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    mounts: Option<Vec<MountView>>,
}

/// Prints an agent, or a service with all its replicas, and returns them.
pub(super) async fn run(client: &Client, out: &Out, name: &Name) -> CliResult<Vec<AgentView>> {
    let agents = instances(client, name).await?;
    let missing = || CliError::Failed(format!("there is no agent {name}; `covey ls` lists all"));
    let first = agents.first().ok_or_else(missing)?;
    let mut details = Vec::new();
    for agent in &agents {
        let lease = client.request(&GetAgentLease { name: agent.id.clone() }).await?;
        let mut services = Vec::new();
        let has_services =
            matches!(&agent.runtime, Runtime::Project(project) if !project.standalone);
        if has_services && agent.node.is_some() {
            match client.request(&GetAgentServices { name: agent.id.clone() }).await {
                Ok(reply) => services = reply,
                Err(error) => out.note(&format!("the state of the services is unknown: {error}")),
            }
        }
        let mounts = mounts_of(client, out, agent).await;
        details.push(AgentDetails { agent, lease, services, mounts });
    }
    let reply = match details.as_slice() {
        [only] if only.agent.id == *name => to_json(only),
        replicas => json!({ "replicas": to_json(&replicas) }),
    };
    let names = node::names_for(client, out).await?;
    let addresses = addresses_at(client, name, first)?;
    out.result(&reply, || {
        let mut parts = vec![agent_table(&agents, &names, clock::wall())];
        parts.push(specification_text(&first.runtime, &addresses));
        let projects = details.iter().filter(|details| !details.services.is_empty());
        parts.extend(projects.map(|details| service_table(&details.services)));
        parts.extend(super::networks::network_table(&first.runtime));
        parts.extend(agents.iter().filter_map(traffic::line));
        parts.extend(traffic::total_line(&agents));
        let leases = details.iter().filter_map(|details| details.lease.as_ref());
        parts.extend(leases.map(|lease| lease_line(lease, &names)));
        let mounts = details.first().and_then(|details| details.mounts.as_deref());
        parts.extend(mounts.and_then(data::mounts::protection_text));
        parts.join("\n\n")
    });
    for agent in &agents {
        data::describe(client, out, &agent.id).await?;
    }
    unprotected::print(client, out, Some(name)).await?;
    Ok(agents)
}

async fn mounts_of(client: &Client, out: &Out, agent: &AgentView) -> Option<Vec<MountView>> {
    let Runtime::Project(_) = agent.runtime else { return None };

    let result = client.request(&ListMounts { name: agent.id.clone() }).await;
    if let Err(error) = &result {
        out.note(&format!("the protection of the mounts is unknown: {error}"));
    }
    result.ok()
}

/// Lists what the agent runs and its addresses, one per line. The values of variables may be
/// passwords, so only `--json` shows them.
fn specification_text(runtime: &Runtime, addresses: &[String]) -> String {
    let shell_join =
        |words: &[String]| shlex::try_join(words.iter().map(String::as_str)).unwrap_or_default();
    let mut fields = match runtime {
        Runtime::Builtin { agent } => {
            vec![("builtin", to_json(agent).as_str().unwrap_or_default().to_owned())]
        }
        Runtime::Program(program) => vec![
            ("command", shell_join(&program.command)),
            ("folder", program.folder.clone().unwrap_or_default()),
            ("variables", program.env.keys().cloned().collect::<Vec<_>>().join(" ")),
        ],
        Runtime::Project(project) => match runtime.standalone_service() {
            Some(service) => vec![
                ("image", service.image.clone()),
                ("command", shell_join(&service.command)),
                ("volumes", shell_join(&service.volumes)),
                ("variables", service.env.keys().cloned().collect::<Vec<_>>().join(" ")),
            ],
            None => {
                let services = project.services.iter();
                services
                    .map(|(name, service)| ("service", format!("{name}: {}", service.image)))
                    .collect()
            }
        },
        Runtime::Endpoint { port, url } => {
            vec![("server", url.clone().unwrap_or_else(|| format!("localhost:{port}")))]
        }
    };
    if let Some(confinement) = runtime.confinement() {
        fields.push(("confined", "yes".to_owned()));
        fields.push(("may read", shell_join(&confinement.read)));
        fields.push(("may write", shell_join(&confinement.write)));
    }
    fields.push(("addresses", addresses.join(" ")));
    fields.retain(|(_, value)| !value.is_empty());
    let lines: Vec<_> = fields.iter().map(|(name, value)| format!("{name:<10} {value}")).collect();
    lines.join("\n")
}

fn lease_line(lease: &AgentLeaseView, names: &NodeNameTable) -> String {
    let span = |ms: u64| text::span(Duration::from_millis(ms));
    let AgentLeaseView { node, token, lease_ms, remaining_ms } = lease;
    let until = remaining_ms.map_or_else(String::new, |ms| {
        let end = Wall(clock::wall().0.saturating_add(ms));
        format!(", ends at {} unless renewed", text::format_time(end))
    });
    format!(
        "Lease: held by {}, token {token}, duration {}{until}.",
        names.of(*node),
        span(*lease_ms)
    )
}
