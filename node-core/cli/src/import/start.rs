//! Starts the agents of an import.

use std::time::Duration;

use covey_core::node::AgentView;
use covey_node::control::{GetStatus, ListAgents, ListSecrets, StartAgent};
use covey_types::{
    Name,
    agent::{AgentPhase, PlacementStrategy},
    secret::SecretName,
};
use serde_json::{Value, json};

use super::plan::{ImportPlan, ImportedAgent};
use crate::{CliError, CliResult, agent, client::Client, node, out::Out};

/// Start timeout of an agent. Most of it is for pulling the image, since 1 GB takes 7 minutes at 20
/// Mbit/s.
const START_TIMEOUT: Duration = Duration::from_mins(15);

/// Checks that the names of the agents are free, unless `replace` is `true`, and that their secrets
/// are set.
pub(super) async fn check(client: &Client, plan: &ImportPlan, replace: bool) -> CliResult<()> {
    let known = client.request(&ListAgents {}).await?;
    let known: Vec<&Name> =
        known.iter().map(|agent| agent.replica_of.as_ref().unwrap_or(&agent.id)).collect();
    let names = plan.agents.iter().map(|agent| &agent.spec.name);
    let taken: Vec<&str> = names.filter(|name| known.contains(name)).map(Name::as_str).collect();
    if !taken.is_empty() && !replace {
        return Err(CliError::Failed(format!(
            "agents of these names exist: {}; replace them with `--replace`, or choose other names \
             with `--prefix`",
            taken.join(", ")
        )));
    }
    let set = client.request(&ListSecrets {}).await?;
    let needed = plan.agents.iter().flat_map(|agent| &agent.spec.secrets);
    let missing = needed.filter(|name| !set.iter().any(|secret| secret.name == **name));
    let missing: Vec<&str> = missing.map(SecretName::as_str).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let names = missing.join(", ");
    Err(CliError::Failed(format!("these secrets are not set: {names}; see `covey secret set`")))
}

/// Starts the agents one after the other, each once the last one runs.
pub(super) async fn start(
    client: &Client,
    out: &Out,
    plan: &ImportPlan,
    replace: bool,
) -> CliResult<()> {
    let mut started = Vec::new();
    for agent in &plan.agents {
        match start_one(client, out, agent, replace).await {
            Ok(instances) => started.extend(instances),
            Err(error) => {
                let names = plan.agents.iter().map(|agent| agent.spec.name.as_str());
                let done = names.clone().take_while(|name| agent.spec.name.as_str() != *name);
                let done: Vec<&str> = done.collect();
                let rest: Vec<&str> = names.skip(done.len() + 1).collect();
                let list = |names: &[&str]| {
                    if names.is_empty() { "none".to_owned() } else { names.join(", ") }
                };
                let name = &agent.spec.name;
                let done = list(&done);
                let rest = list(&rest);
                out.note(&format!("started: {done}; failed: {name}; not started: {rest}"));
                return Err(error);
            }
        }
    }
    if out.json {
        out.result(&json!({ "plan": plan, "started": started }), String::new);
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
    let is_pinned = spec.placement.strategy == PlacementStrategy::Pinned;
    let pin = if is_pinned { Some(client.request(&GetStatus {}).await?.node) } else { None };
    let replace = Some(replace);
    let wait_for_quorum_ms = None;
    client.request(&StartAgent { spec: spec.clone(), pin, replace, wait_for_quorum_ms }).await?;
    let is_done = |view: &AgentView| match view.phase {
        Some(AgentPhase::Finished) => {
            view.last_exit.as_ref().is_some_and(|exit| exit.reason.is_clean())
        }
        phase => phase == Some(AgentPhase::Running) && !agent.ends_first,
    };
    let mut started = Vec::new();
    for name in spec.instances() {
        let before = agents.iter().find(|agent| agent.id == name);
        let view = agent::wait_for(client, out, &name, before, START_TIMEOUT, is_done).await?;
        let node = view.node.unwrap_or(view.owner);
        if !out.json {
            let titles = node::names(client).await?;
            let state = if view.phase == Some(AgentPhase::Running) { "runs" } else { "has run" };
            out.line(&format!("{name} {state} on {}", titles.of(node)));
        }
        started.push(json!({ "name": name, "node": node }));
    }
    Ok(started)
}
