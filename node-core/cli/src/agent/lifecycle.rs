//! Implements `covey stop` and `covey restart`, which wait for their outcome.
//!
//! All requests are sent before the first wait, so that several agents stop or restart at the same
//! time.

use std::{ops::ControlFlow, time::Duration};

use covey_node::control::{GetAgentSpec, RestartAgent, StopAgent, Topic};
use covey_node_logic::node::{AgentHealth, AgentView};
use covey_types::{Name, agent::AgentPhase};

use super::{
    START_MARGIN, check_names, check_stays_up, edits, instances, is_running, lacks_readiness_check,
    wait_for,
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

/// Stops or restarts the named agents, and then waits for each of them.
///
/// `limit` is the longest wait per instance. `None` derives it from the agent's timeouts, and zero
/// skips the wait.
pub(super) async fn change(
    client: &Client,
    out: &Out,
    names: &[Name],
    change: Change,
    limit: Option<Duration>,
) -> CliResult<()> {
    check_names(client, names).await?;

    // The instances from before the request are needed to recognise the restarted ones.
    let mut earlier_instances = Vec::new();
    for name in names.iter().cloned() {
        earlier_instances.push(instances(client, &name).await?);
        match change {
            Change::Stop => client.request(&StopAgent { name }).await?,
            Change::Restart => {
                client.request(&RestartAgent { name: name.clone() }).await?;
                edits::warn_if_unsent(client, out, &name).await;
            }
        }
    }

    let mut are_all_complete = true;
    for (name, agents) in names.iter().zip(&earlier_instances) {
        // We do not wait for an agent that is out of reach or has no computer, because that could
        // take forever. It is reported as "stopping" or "restarting" instead.
        let is_any_waiting = agents.iter().any(|agent| agent.health == AgentHealth::Waiting);
        let should_wait = limit != Some(Duration::ZERO) && !is_any_waiting;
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

/// Waits until the agent is no longer active, or no longer listed.
async fn wait_for_stop(
    client: &Client,
    out: &Out,
    before: &AgentView,
    limit: Option<Duration>,
) -> CliResult<()> {
    let limit = limit.unwrap_or(START_MARGIN + Duration::from_millis(before.stop_ms));

    wait::until(client, out, &Topic::Agents, limit, |agents: &TopicTable<AgentView>| {
        let phase = agents.rows.get(before.id.as_str()).and_then(|agent| agent.phase);
        if phase.is_some_and(AgentPhase::is_active) {
            return ControlFlow::Continue(format!("{} is stopping", before.id));
        }
        ControlFlow::Break(Ok(()))
    })
    .await
}

/// Waits until a new instance has replaced `before`, and checks that it does not crash at once.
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

    let agent = wait_for(client, out, &before.id, Some(before), limit, has_started).await?;

    if lacks_readiness_check(&spec) {
        check_stays_up(client, &agent).await?;
    }
    Ok(())
}

/// Whether the agent runs, or has already finished without an error.
fn has_started(agent: &AgentView) -> bool {
    let is_clean = agent.last_exit.as_ref().is_none_or(|exit| exit.reason.is_clean());
    is_running(agent) || (agent.phase == Some(AgentPhase::Finished) && is_clean)
}
