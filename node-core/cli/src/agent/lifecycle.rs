//! Implements `covey stop` and `covey restart`, which wait for their outcome.

use std::{ops::ControlFlow, time::Duration};

use covey_node::control::{GetAgentSpec, RestartAgent, StopAgent, Topic};
use covey_node_logic::node::{AgentHealth, AgentView};
use covey_types::{Name, agent::AgentPhase};

use super::{
    START_MARGIN, check_names, check_trial, instances, is_running, lacks_readiness_check, wait_for,
};
use crate::{
    CliResult,
    client::{Client, TopicTable},
    out::Out,
    wait,
};

/// Change to the instances of an agent.
#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    Stop,
    Restart,
}

impl Change {
    fn verb(self, is_complete: bool) -> &'static str {
        match (self, is_complete) {
            (Self::Stop, true) => "stopped",
            (Self::Stop, false) => "stopping",
            (Self::Restart, true) => "restarted",
            (Self::Restart, false) => "restarting",
        }
    }
}

/// Requests a change for all agents, and then waits for each of them, for `limit` per instance.
pub(super) async fn change(
    client: &Client,
    out: &Out,
    names: &[Name],
    change: Change,
    limit: Option<Duration>,
) -> CliResult<()> {
    check_names(client, names).await?;
    let mut earlier_instances = Vec::new();
    for name in names.iter().cloned() {
        earlier_instances.push(instances(client, &name).await?);
        match change {
            Change::Stop => client.request(&StopAgent { name }).await?,
            Change::Restart => client.request(&RestartAgent { name }).await?,
        }
    }

    let mut are_all_complete = true;
    for (name, agents) in names.iter().zip(&earlier_instances) {
        // An agent that is out of reach, or waits for a computer, could take any time.
        let should_wait = limit != Some(Duration::ZERO)
            && agents.iter().all(|agent| agent.health != AgentHealth::Waiting);
        if should_wait {
            for agent in agents {
                match change {
                    Change::Stop => wait_for_stop(client, out, agent, limit).await?,
                    Change::Restart => wait_for_restart(client, out, agent, limit).await?,
                }
            }
        }

        are_all_complete &= should_wait;
        if !out.json {
            out.line(&format!("{} {name}", change.verb(should_wait)));
        }
    }

    if out.json {
        out.done(change.verb(are_all_complete));
    }
    Ok(())
}

async fn wait_for_stop(
    client: &Client,
    out: &Out,
    before: &AgentView,
    limit: Option<Duration>,
) -> CliResult<()> {
    let limit = limit.unwrap_or(START_MARGIN + Duration::from_millis(before.stop_ms));
    let check = |agents: &TopicTable<AgentView>| {
        let phase = agents.rows.get(before.id.as_str()).and_then(|agent| agent.phase);
        if phase.is_some_and(AgentPhase::is_active) {
            return ControlFlow::Continue(format!("{} is stopping", before.id));
        }
        ControlFlow::Break(Ok(()))
    };
    wait::until(client, out, &Topic::Agents, limit, check).await
}

async fn wait_for_restart(
    client: &Client,
    out: &Out,
    before: &AgentView,
    limit: Option<Duration>,
) -> CliResult<()> {
    let name = before.replica_of.as_ref().unwrap_or(&before.id).clone();
    let spec = client.request(&GetAgentSpec { name }).await?;
    let timeouts = Duration::from_millis(before.stop_ms + spec.limits.start_ms);
    let limit = limit.unwrap_or(START_MARGIN + timeouts);

    let has_started = |agent: &AgentView| {
        let is_clean = agent.last_exit.as_ref().is_none_or(|exit| exit.reason.is_clean());
        is_running(agent) || (agent.phase == Some(AgentPhase::Finished) && is_clean)
    };
    let agent = wait_for(client, out, &before.id, Some(before), limit, has_started).await?;

    if lacks_readiness_check(&spec) {
        check_trial(client, &agent).await?;
    }
    Ok(())
}
