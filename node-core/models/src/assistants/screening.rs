//! Filters the logs and events that AI assistants read, as a defence against prompt injection.
//!
//! A model may follow instructions in any text that it reads, and any device on the LAN can plant
//! such text: as its name in a join request, or as a URL path that ends up in an agent's log. We
//! therefore withhold whatever may quote a device outside the cluster.

use covey_node::control::{
    AgentLogs, ApiResult, Control, ErrorCode, EventPage, command::read, to_json,
};
use covey_node_logic::node::AgentView;
use covey_types::{
    Name,
    agent::{Port, Runtime},
    event::EventKind,
};
use serde_json::Value;

/// Executes `agent.logs`, but only for an existing agent that devices on the LAN cannot reach.
pub(super) async fn read_logs(control: &Control, arguments: Value) -> ApiResult<Value> {
    let AgentLogs { name, .. } = read(arguments.clone())?;
    let views = control.view_now().await?;

    // The log of a removed agent remains, but nothing tells whether it was open to the LAN.
    if !views.agents.iter().any(|agent| has_name(agent, &name)) {
        return Err(ErrorCode::UnknownAgent { name }.into());
    }

    if is_open_to_lan(&views.agents, &name) {
        let reason =
            format!("{name} is open to the local network, so assistants cannot read its log");
        return Err(ErrorCode::BadArguments { reason }.into());
    }

    control.call("agent.logs", arguments).await
}

/// Executes `event.query`, and omits the events that may quote a stranger.
pub(super) async fn read_events(control: &Control, arguments: Value) -> ApiResult<Value> {
    let mut page: EventPage = read(control.call("event.query", arguments).await?)?;
    let views = control.view_now().await?;

    page.events
        .retain(|event| !may_quote_stranger(event.record.payload.base_kind(), &views.agents));
    Ok(to_json(&page))
}

/// Returns `true` if an event may contain text that a device outside of the cluster has chosen.
fn may_quote_stranger(kind: &EventKind, agents: &[AgentView]) -> bool {
    if let EventKind::Reported(report) = kind {
        return report
            .source
            .as_ref()
            .is_some_and(|source| is_open_to_lan(agents, source));
    }

    // `Extended` stands for a kind from a later version of Covey, whose content is unknown.
    matches!(kind, EventKind::JoinRequested { .. } | EventKind::Extended(_))
}

/// Returns `true` if devices on the LAN may be able to reach the agent. That includes an agent with
/// a custom host name, because a proxy may forward requests for that name.
fn is_open_to_lan(agents: &[AgentView], name: &Name) -> bool {
    agents.iter().filter(|agent| has_name(agent, name)).any(|agent| {
        let has_host_name = agent.ports.iter().any(|port| !port.hosts.is_empty());
        let is_open_by_itself =
            matches!(&agent.runtime, Runtime::Project(project) if project.is_open_by_itself());
        Port::is_any_on_lan(&agent.ports) || has_host_name || is_open_by_itself
    })
}

/// Returns `true` for the agent `name`, and for its replicas.
fn has_name(agent: &AgentView, name: &Name) -> bool {
    agent.id == *name || agent.replica_of.as_ref() == Some(name)
}
