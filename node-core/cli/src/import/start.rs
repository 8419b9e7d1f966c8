//! Starts the agents of an import.

use covey_core::node::{AgentHealth, AgentView};
use covey_import::{ImportPlan, ImportedAgent, ImportedSecret};
use covey_node::control::{GetStatus, ListAgents, ListSecrets, SetSecret, StartAgent};
use covey_types::{Name, agent::AgentPhase, secret::SecretName};
use serde_json::{Value, json};

use crate::{CliError, CliResult, agent, client::Client, node, out::Out, text};

/// Checks that the names of the agents are free, unless `replace` is `true`, and that their secrets
/// are set or supplied.
pub(super) async fn check(client: &Client, plan: &ImportPlan, replace: bool) -> CliResult<()> {
    let existing_agents = client.request(&ListAgents {}).await?;
    let existing_agents: Vec<&Name> = existing_agents
        .iter()
        .map(|agent| agent.replica_of.as_ref().unwrap_or(&agent.id))
        .collect();
    let names = plan.agents.iter().map(|agent| &agent.spec.name);
    let taken_names: Vec<&str> =
        names.filter(|name| existing_agents.contains(name)).map(Name::as_str).collect();
    if !taken_names.is_empty() && !replace {
        return Err(CliError::Failed(format!(
            "agents of these names exist: {}; replace them with `--replace`, or choose other names \
             with `--prefix`",
            taken_names.join(", ")
        )));
    }
    let stored_secrets = client.request(&ListSecrets {}).await?;
    let required_secrets = plan
        .agents
        .iter()
        .flat_map(|agent| agent.spec.secrets.iter().filter(move |name| !agent.supplies(name)));
    let missing_secrets =
        required_secrets.filter(|name| !stored_secrets.iter().any(|secret| secret.name == **name));
    let missing_secrets: Vec<&str> = missing_secrets.map(SecretName::as_str).collect();
    if missing_secrets.is_empty() {
        return Ok(());
    }
    let names = missing_secrets.join(", ");
    Err(CliError::Failed(format!("these secrets are not set: {names}; see `covey secret set`")))
}

/// Sets the secrets, and starts the agents in order; each starts after the previous one is running
/// or has completed.
pub(super) async fn start(
    client: &Client,
    out: &Out,
    plan: &ImportPlan,
    replace: bool,
) -> CliResult<()> {
    for agent in &plan.agents {
        for ImportedSecret { name, value } in agent.secrets.clone() {
            client.request(&SetSecret { name, value, audience: None }).await?;
        }
    }
    let mut started_instances = Vec::new();
    for agent in &plan.agents {
        match start_one(client, out, agent, replace).await {
            Ok(instances) => started_instances.extend(instances),
            Err(error) => {
                let names = plan.agents.iter().map(|agent| agent.spec.name.as_str());
                let started_names =
                    names.clone().take_while(|name| agent.spec.name.as_str() != *name);
                let started_names: Vec<&str> = started_names.collect();
                let remaining_names: Vec<&str> = names.skip(started_names.len() + 1).collect();
                let list = |names: &[&str]| {
                    if names.is_empty() { "none".to_owned() } else { names.join(", ") }
                };
                let name = &agent.spec.name;
                let started_names = list(&started_names);
                let remaining_names = list(&remaining_names);
                out.note(&format!(
                    "started: {started_names}; failed: {name}; not started: {remaining_names}"
                ));
                return Err(error);
            }
        }
    }
    if out.json {
        out.result(
            &json!({ "plan": plan.without_secrets(), "started": started_instances }),
            String::new,
        );
    }
    Ok(())
}

/// Starts an agent, and waits until it runs or has done its work. Returns its instances.
async fn start_one(
    client: &Client,
    out: &Out,
    agent: &ImportedAgent,
    replace: bool,
) -> CliResult<Vec<Value>> {
    let spec = &agent.spec;
    let agents = client.request(&ListAgents {}).await?;
    let pin =
        if agent.is_pinned() { Some(client.request(&GetStatus {}).await?.node) } else { None };
    let replace = Some(replace);
    let wait_for_quorum_ms = None;
    client.request(&StartAgent { spec: spec.clone(), pin, replace, wait_for_quorum_ms }).await?;
    let has_started = |view: &AgentView| agent.has_started(view.phase, view.last_exit.as_ref());
    let is_done = |view: &AgentView| has_started(view) || view.health == AgentHealth::Unhealthy;
    let limit = ImportedAgent::START_TIMEOUT;
    let mut instances = Vec::new();
    for name in spec.instances() {
        let previous_view = agents.iter().find(|agent| agent.id == name);
        let view = agent::wait_for(client, out, &name, previous_view, limit, is_done).await?;
        if !has_started(&view) {
            let state = text::agent_state(&view);
            return Err(CliError::Failed(text::describe_exit(
                &name,
                state,
                view.last_exit.as_ref(),
            )));
        }
        let node = view.node.unwrap_or(view.owner);
        if !out.json {
            let node_names = node::names(client).await?;
            let state = if view.phase == Some(AgentPhase::Running) { "runs" } else { "has run" };
            out.line(&format!("{name} {state} on {}", node_names.of(node)));
        }
        instances.push(json!({ "name": name, "node": node }));
    }
    Ok(instances)
}
