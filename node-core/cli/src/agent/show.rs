//! Implements `covey show`.
//!
//! The output is put together from several requests: state, lease, services, mounts, calls and
//! data. If a part needs another node and cannot be fetched, the command prints a note and shows
//! the rest.

use std::time::Duration;

use covey_node::{
    control::{GetAgentLease, GetAgentServices, ListMounts, MountView, to_json},
    observe::inspect::ServiceView,
};
use covey_node_logic::node::{AgentView, SlowdownView};
use covey_os::clock;
use covey_raft::AgentLeaseView;
use covey_types::{Name, Wall, agent::Runtime};
use serde::Serialize;
use serde_json::json;

use super::{
    addresses_at, agent_table,
    calls::{self, Cooperation},
    instances,
    services::service_table,
    traffic,
};
use crate::{
    CliError, CliResult, backup_age,
    client::Client,
    data, node,
    out::Out,
    sync_replication,
    text::{self, NodeNameTable},
    unprotected, wait,
};

/// Agent or replica in the JSON output.
#[derive(Serialize)]
struct AgentDetails<'a> {
    agent: &'a AgentView,
    lease: Option<AgentLeaseView>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    services: Vec<ServiceView>,
    /// `None` if the agent has no containers, or if its mounts could not be fetched.
    #[serde(skip_serializing_if = "Option::is_none")]
    mounts: Option<Vec<MountView>>,
    #[serde(flatten)]
    cooperation: Cooperation,
}

/// Prints an agent, or all its replicas, and returns them.
pub(super) async fn run(client: &Client, out: &Out, name: &Name) -> CliResult<Vec<AgentView>> {
    let agents = instances(client, name).await?;
    let Some(first) = agents.first() else {
        return Err(CliError::Failed(format!("there is no agent {name}; `covey ls` lists all")));
    };

    let graph = calls::graph_of(client, out, name).await;
    let mut details = Vec::new();
    for agent in &agents {
        let lease = client.request(&GetAgentLease { name: agent.id.clone() }).await?;
        let services = services_of(client, out, agent).await;
        let mounts = mounts_of(client, out, agent).await;
        let cooperation = Cooperation::fetch(client, out, agent, graph.as_ref()).await;
        details.push(AgentDetails { agent, lease, services, mounts, cooperation });
    }

    let reply = match details.as_slice() {
        [only] if only.agent.id == *name => to_json(only),
        replicas => json!({ "replicas": to_json(&replicas) }),
    };
    let names = node::names_for(client, out).await?;
    let addresses = addresses_at(client, name, first)?;

    out.result(&reply, || {
        let mut parts = vec![
            agent_table(&agents, &names, clock::wall()),
            specification_text(first, &addresses),
        ];
        for agent in &agents {
            parts.extend(
                agent
                    .pin
                    .map(|pin| format!("{} is pinned to {}.", agent.id, names.of(pin))),
            );
        }
        parts.extend(
            agents
                .iter()
                .filter_map(|agent| agent.wait.as_ref())
                .map(wait::describe),
        );

        for replica in &details {
            if !replica.services.is_empty() {
                parts.push(service_table(&replica.services));
            }
            if !replica.agent.probes.is_empty() {
                let lines = replica.agent.probes.join("\n  ");
                parts.push(format!("Probes of {}:\n  {lines}", replica.agent.id));
            }
        }
        parts.extend(super::networks::network_table(&first.runtime));
        parts.extend(agents.iter().filter_map(traffic::line));
        parts.extend(traffic::total_line(&agents));
        parts.extend(agents.iter().filter_map(slowdown_line));

        for replica in &details {
            let paragraphs = replica.cooperation.paragraphs(&names);
            if details.len() > 1 && !paragraphs.is_empty() {
                parts.push(format!("Replica {}:", replica.agent.id));
            }
            parts.extend(paragraphs);

            if let Some(lease) = &replica.lease {
                parts.push(lease_line(lease, &names));
            }
        }
        if let Some(replica) = details.first()
            && let Some(mounts) = &replica.mounts
        {
            parts.extend(data::mounts::protection_text(mounts));
        }

        parts.join("\n\n")
    });

    for agent in &agents {
        data::describe(client, out, &agent.id).await?;
        if !out.json
            && let Some(backup) = &agent.backup
        {
            out.line(&backup_age::agent_line(backup, clock::wall()));
        }
    }
    sync_replication::print(client, out, Some(name)).await?;
    unprotected::print(client, out, Some(name)).await?;

    Ok(agents)
}

/// Fetches the services of a stack that has a node. Returns an empty list for any other agent.
async fn services_of(client: &Client, out: &Out, agent: &AgentView) -> Vec<ServiceView> {
    let is_stack = matches!(&agent.runtime, Runtime::Project(project) if !project.standalone);
    if !is_stack || agent.node.is_none() {
        return Vec::new();
    }

    match client.request(&GetAgentServices { name: agent.id.clone() }).await {
        Ok(services) => services,
        Err(error) => {
            out.note(&format!("the state of the services is unknown: {error}"));
            Vec::new()
        }
    }
}

/// Fetches the mounts of an agent with containers.
async fn mounts_of(client: &Client, out: &Out, agent: &AgentView) -> Option<Vec<MountView>> {
    let Runtime::Project(_) = agent.runtime else {
        return None;
    };

    match client.request(&ListMounts { name: agent.id.clone() }).await {
        Ok(mounts) => Some(mounts),
        Err(error) => {
            out.note(&format!("the protection of the mounts is unknown: {error}"));
            None
        }
    }
}

/// Lists what the agent runs and its addresses, one per line. The values of variables may be
/// passwords, so only `--json` shows them.
fn specification_text(agent: &AgentView, addresses: &[String]) -> String {
    let runtime = &agent.runtime;
    let mut fields = match runtime {
        Runtime::Program(_) if agent.redacted => Vec::new(),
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
            None => project
                .services
                .iter()
                .map(|(name, service)| ("service", format!("{name}: {}", service.image)))
                .collect(),
        },
        Runtime::Endpoint { port, url } => {
            vec![("server", url.clone().unwrap_or_else(|| format!("localhost:{port}")))]
        }
    };

    if agent.redacted {
        let text = "only computers that may run it see its command and variables";
        fields.push(("private", text.to_owned()));
    }
    if let Some(confinement) = runtime.confinement() {
        fields.push(("confined", "yes".to_owned()));
        fields.push(("may read", shell_join(&confinement.read)));
        fields.push(("may write", shell_join(&confinement.write)));
    }
    fields.push(("addresses", addresses.join(" ")));

    fields.retain(|(_, value)| !value.is_empty());
    let lines: Vec<_> = fields
        .iter()
        .map(|(name, value)| format!("{name:<10} {value}"))
        .collect();
    lines.join("\n")
}

/// Says what can be lost while a large file makes the snapshots of an agent rare.
fn slowdown_line(agent: &AgentView) -> Option<String> {
    let SlowdownView { interval_s, max_loss_s } = agent.data.as_ref()?.slowdown?;
    Some(format!(
        "A large file keeps changing, so {} gets a snapshot only every {interval_s} seconds. \
         A failover can lose up to {max_loss_s} seconds of changes.",
        agent.id
    ))
}

/// Joins words with the quoting that a shell needs.
fn shell_join(words: &[String]) -> String {
    shlex::try_join(words.iter().map(String::as_str)).unwrap_or_default()
}

/// Describes the lease that lets an exclusive agent run on one node at a time.
fn lease_line(lease: &AgentLeaseView, names: &NodeNameTable) -> String {
    let holder = names.of(lease.node);
    let duration = text::span(Duration::from_millis(lease.lease_ms));
    let until = match lease.remaining_ms {
        Some(remaining_ms) => {
            let end = Wall(clock::wall().0.saturating_add(remaining_ms));
            format!(", ends at {} unless renewed", text::format_time(end))
        }
        None => String::new(),
    };

    format!("Lease: held by {holder}, token {}, duration {duration}{until}.", lease.token)
}
