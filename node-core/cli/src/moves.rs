//! Implements `covey move` and `covey node drain`.
//!
//! A move sends one agent to another node, and a drain moves all agents off a node. Both requests
//! only state the goal, and the nodes then hand the agents over by themselves. The commands
//! therefore poll the cluster until the goal is reached, or until they can tell why it is not.

use std::{collections::BTreeMap, ops::ControlFlow, time::Duration};

use covey_node::control::{DrainNode, EventQuery, FollowEvents, ListAgents, ListNodes, MoveAgent};
use covey_node_logic::node::{AgentView, NodeState, NodeView};
use covey_os::clock;
use covey_types::{
    Name, NodeId,
    agent::{AgentPhase, Runtime, RuntimeKind},
    event::EventKind,
};
use tokio::time::{Instant, sleep};

use super::{
    CliError, CliResult,
    args::{DrainArgs, MoveArgs},
    client::{self, Client},
    find_node, last_output,
    out::Out,
    text, wait,
};

/// Interval at which the state of the cluster is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long an agent's hand-over may keep failing before the command gives up. A drain retries
/// every two seconds, so this allows several attempts.
const HAND_OVER_FAILURE_TIMEOUT: Duration = Duration::from_secs(10);
/// Time that the command waits beyond the deadline of a drain, for the stopped agents to start
/// elsewhere.
const DRAIN_MARGIN: Duration = Duration::from_mins(2);
/// Time for which a program without a readiness check must run before its start counts as a
/// success. supervisord calls this `startsecs`.
pub(super) const MIN_UPTIME: Duration = Duration::from_secs(1);

/// State of the cluster during a move.
#[derive(Debug, Default)]
struct Progress {
    agents: Vec<AgentView>,
    nodes: Vec<NodeView>,
    /// Why each agent's hand-over to another node has failed since our request.
    failed_hand_overs: BTreeMap<Name, String>,
    /// Why agents have exited with a failure since our request, by agent and node. This comes from
    /// events, because an agent that cannot run on a node leaves it at once, and polling `agents`
    /// could miss the failure.
    failed_exits: BTreeMap<(Name, NodeId), String>,
}

/// Outcome of one check: `Break` with the final result, or `Continue` with a description of what is
/// still awaited.
type WaitOutcome = ControlFlow<Result<(), String>, String>;

/// Moves an agent, and waits until the agent runs on its new node.
pub(super) async fn relocate(client: &Client, out: &Out, args: MoveArgs) -> CliResult<()> {
    let MoveArgs { name, node, anywhere: _, group, force, wait } = args;
    let Some(node) = node else {
        // `--anywhere` only removes the agent's preferred node, so there is nothing to wait for.
        let text = format!("{name} runs on any eligible computer");
        return client
            .change(out, &MoveAgent { name, to: None, group, force }, &text)
            .await;
    };

    let to = find_node::member(client, &node).await?;
    let position = newest_position(client).await?;
    client
        .request(&MoveAgent { name: name.clone(), to: Some(to), group, force })
        .await?;
    for agent in client.request(&ListAgents {}).await? {
        if let Runtime::Project(project) = &agent.runtime
            && !project.home_services.is_empty()
            && project.home != Some(to)
            && (agent.id == name || (group && agent.pin == Some(to)))
        {
            let services = Vec::from_iter(project.home_services.iter().map(String::as_str));
            out.note(&format!("{} runs without {} on {node}", agent.id, services.join(", ")));
        }
    }
    if group {
        return follow_group(client, out, GroupMove { name, to, node, position, wait }).await;
    }
    if wait.is_zero() {
        out.done(&format!("moving {name} to {node}"));
        return Ok(());
    }

    let check = |progress: &Progress| progress.check_move(&name, to);
    poll_until(client, out, position.clone(), wait, check).await?;

    let agents = client.request(&ListAgents {}).await?;
    if let Some(agent) = agents.iter().find(|agent| agent.id == name && agent.should_run)
        && agent.runtime.kind() != RuntimeKind::Builtin
    {
        // A program without a port counts as running at once, even if its first line crashes.
        if agent.ports.is_empty() {
            sleep(MIN_UPTIME).await;
            poll_until(client, out, position, wait, check).await?;
        }
        out.note("Crashes in the first minute can still undo the move; `covey status` shows that.");
    }

    out.done(&format!("{name} is on {node}"));
    Ok(())
}

/// Move of a failover group that the cluster has accepted.
struct GroupMove {
    /// The stack that the user has named.
    name: Name,
    to: NodeId,
    /// Name of `to`.
    node: String,
    /// Position in the event log before the request.
    position: String,
    wait: Duration,
}

/// Names the stacks of a group that move and that stay, and waits until the former have arrived.
async fn follow_group(client: &Client, out: &Out, request: GroupMove) -> CliResult<()> {
    let GroupMove { name, to, node, position, wait } = request;
    let home_of = |agent: &AgentView| match &agent.runtime {
        Runtime::Project(project) => project.home,
        Runtime::Builtin { .. } | Runtime::Program(_) | Runtime::Endpoint { .. } => None,
    };

    // The command has pinned exactly the stacks that can move.
    let agents = client.request(&ListAgents {}).await?;
    let home = agents.iter().find(|agent| agent.id == name).and_then(home_of);
    let (moving, staying): (Vec<&AgentView>, Vec<&AgentView>) = agents
        .iter()
        .filter(|agent| agent.id == name || (home.is_some() && home_of(agent) == home))
        .filter(|agent| agent.should_run)
        .partition(|agent| agent.pin == Some(to) || home == Some(to));
    let list = |agents: &[&AgentView]| {
        agents
            .iter()
            .map(|agent| agent.id.as_str())
            .collect::<Vec<_>>()
            .join(", ")
    };

    if !staying.is_empty() {
        out.note(&format!(
            "Staying behind: {}. One that uses a folder or a container of a moving stack stops until \
             that stack is back.",
            list(&staying)
        ));
    }
    if wait.is_zero() {
        out.done(&format!("moving to {node}: {}", list(&moving)));
        return Ok(());
    }

    // A failure of any stack ends the wait, even while an earlier one is still on its way.
    let check = |progress: &Progress| {
        let mut outcome = ControlFlow::Break(Ok(()));
        for agent in &moving {
            match progress.check_move(&agent.id, to) {
                ControlFlow::Break(Ok(())) => {}
                failure @ ControlFlow::Break(Err(_)) => return failure,
                pending @ ControlFlow::Continue(_) => outcome = pending,
            }
        }
        outcome
    };
    poll_until(client, out, position, wait, check).await?;

    out.done(&format!("on {node}: {}", list(&moving)));
    Ok(())
}

/// Drains a node, and waits until its agents run elsewhere.
pub(super) async fn drain(client: &Client, out: &Out, args: DrainArgs) -> CliResult<()> {
    let DrainArgs { node: node_name, deadline, force, wait } = args;
    let node = find_node::member(client, &node_name).await?;
    let agents = client.request(&ListAgents {}).await?;
    let hosted_agents: Vec<Name> = agents
        .into_iter()
        .filter(|agent| agent.node == Some(node) && agent.phase == Some(AgentPhase::Running))
        .map(|agent| agent.id)
        .collect();

    let position = newest_position(client).await?;
    let request = DrainNode { node, deadline_ms: deadline.map(text::millis), force };
    client.request_within(&request, client::MAX_TIMEOUT).await?;
    if wait.is_some_and(|wait| wait.is_zero()) {
        out.done(&format!("draining {node_name}; `covey node ls` shows the progress"));
        return Ok(());
    }

    let remaining = time_until_deadline(client, node).await?;
    let limit = wait.unwrap_or(remaining + DRAIN_MARGIN);

    // A drain retries failed hand-overs, so only a lasting failure ends the wait.
    let mut failing_since = BTreeMap::new();
    let check = |progress: &Progress| {
        let now = Instant::now();
        for (name, reason) in progress.stuck_on(node) {
            let first_failure = *failing_since.entry(name.clone()).or_insert(now);
            if now - first_failure >= HAND_OVER_FAILURE_TIMEOUT {
                return ControlFlow::Break(Err(format!(
                    "{name} is still on {node_name}: {reason}; the drain continues until its \
                     deadline, unless `covey node uncordon` ends it"
                )));
            }
        }
        progress.check_drain(node, &hosted_agents)
    };

    poll_until(client, out, position, limit, check).await?;
    out.done(&format!("drained {node_name}"));
    Ok(())
}

/// Returns the time that the drain of `node` has left, or zero if the node is not draining.
async fn time_until_deadline(client: &Client, node: NodeId) -> CliResult<Duration> {
    let nodes = client.request(&ListNodes {}).await?;
    let view = nodes.into_iter().find(|view| view.id == node);
    let Some(drain) = view.and_then(|view| view.scheduling?.drain) else {
        return Ok(Duration::ZERO);
    };

    let remaining_ms = drain.deadline.0.saturating_sub(clock::wall().0);
    Ok(Duration::from_millis(remaining_ms))
}

/// Returns the current end of the event log. Callers read it before their request, so that they
/// see every later failure and no earlier one.
async fn newest_position(client: &Client) -> CliResult<String> {
    let request = FollowEvents { position: FollowEvents::NEWEST.into(), limit: None, wait_ms: 0 };
    Ok(client.request(&request).await?.position)
}

/// Polls the cluster until `check` returns `Break`, for at most `limit`. Failures are collected
/// from the events after `position` in the event log.
async fn poll_until(
    client: &Client,
    out: &Out,
    mut position: String,
    limit: Duration,
    mut check: impl FnMut(&Progress) -> WaitOutcome,
) -> CliResult<()> {
    let start = Instant::now();
    let mut progress = Progress::default();
    let mut last_message = String::new();

    loop {
        let request = FollowEvents { position, limit: Some(EventQuery::MAX_LIMIT), wait_ms: 0 };
        let page = client.request(&request).await?;
        position = page.position;
        for event in &page.events {
            match event.payload.base_kind() {
                EventKind::HandOverFailed { name, reason, .. } => {
                    progress.failed_hand_overs.insert(name.clone(), reason.clone());
                }
                EventKind::AgentExited {
                    name,
                    reason,
                    next: AgentPhase::Failed | AgentPhase::BackingOff,
                } => {
                    progress
                        .failed_exits
                        .insert((name.clone(), event.origin), reason.to_string());
                }
                _ => {}
            }
        }
        progress.agents = client.request(&ListAgents {}).await?;
        progress.nodes = client.request(&ListNodes {}).await?;

        let awaited_condition = match check(&progress) {
            ControlFlow::Break(Ok(())) => return Ok(()),
            ControlFlow::Break(Err(reason)) => {
                progress.read_last_output(client).await;
                let explained = check(&progress).break_value().and_then(Result::err);
                return Err(CliError::Failed(explained.unwrap_or(reason)));
            }
            ControlFlow::Continue(text) => text,
        };

        if start.elapsed() >= limit {
            return Err(CliError::TimedOut(format!("timed out: {awaited_condition}")));
        }
        if start.elapsed() >= wait::PROGRESS_DELAY && last_message != awaited_condition {
            out.note(&format!("waiting: {awaited_condition} ..."));
            last_message = awaited_condition;
        }
        sleep(POLL_INTERVAL).await;
    }
}

impl Progress {
    /// Checks if the agent `name`, or each of its replicas, has started on `to`.
    fn check_move(&self, name: &Name, to: NodeId) -> WaitOutcome {
        let Some(target) = self.nodes.iter().find(|node| node.id == to) else {
            return ControlFlow::Break(Err("the computer is no longer in the cluster".to_owned()));
        };

        let pending = self.agents.iter().find(|agent| {
            let is_named = agent.id == *name || agent.replica_of.as_ref() == Some(name);
            let has_crashed = self.failed_exits.contains_key(&(agent.id.clone(), to));
            let has_arrived = agent.node == Some(to) && has_started(agent) && !has_crashed;
            is_named && agent.should_run && !has_arrived
        });
        let Some(agent) = pending else {
            return ControlFlow::Break(Ok(()));
        };

        match self.move_failure(agent, target) {
            Some(reason) => ControlFlow::Break(Err(reason)),
            None => ControlFlow::Continue(describe_state(agent)),
        }
    }

    /// Adds their last lines of output to the agents that have crashed.
    async fn read_last_output(&mut self, client: &Client) {
        for agent in &mut self.agents {
            if matches!(agent.phase, Some(AgentPhase::Failed | AgentPhase::BackingOff))
                && let Some(exit) = &mut agent.last_exit
            {
                exit.tail = last_output::read(client, &agent.id).await;
            }
        }
    }

    /// Explains why the move of `agent` to `target` has failed; `None` if it may still succeed.
    fn move_failure(&self, agent: &AgentView, target: &NodeView) -> Option<String> {
        let name = &agent.id;
        let node = &target.name;

        if let Some(reason) = self.failed_hand_overs.get(name) {
            return Some(format!("{name} did not move to {node}: {reason}"));
        }

        if matches!(target.state, NodeState::Down | NodeState::Left | NodeState::Sleeping) {
            let state = text::node_state(target.state);
            return Some(format!("{name} did not move: {node} is {state}"));
        }

        let has_ended = matches!(agent.phase, Some(AgentPhase::Failed | AgentPhase::BackingOff));
        if has_ended && agent.node.is_none_or(|host| host == target.id) {
            let state = text::agent_state(agent);
            return Some(text::describe_exit(name, state, agent.last_exit.as_ref()));
        }

        let reason = self.failed_exits.get(&(name.clone(), target.id))?;
        if agent.node == Some(target.id) && has_started(agent) {
            return Some(format!("{name} has crashed on {node}, and was restarted: {reason}"));
        }
        Some(format!("{name} did not move to {node}: {reason}"))
    }

    /// Returns the agents on `node` whose hand-over has failed, with the reasons.
    fn stuck_on(&self, node: NodeId) -> Vec<(&Name, &String)> {
        // Failures are known both from the state of the drain and from the events.
        let mut failed_hand_overs = Vec::new();
        if let Some(view) = self.nodes.iter().find(|view| view.id == node)
            && let Some(scheduling) = &view.scheduling
            && let Some(drain) = &scheduling.drain
        {
            for failure in &drain.failed {
                failed_hand_overs.push((&failure.name, &failure.reason));
            }
        }
        for (name, reason) in &self.failed_hand_overs {
            failed_hand_overs.push((name, reason));
        }

        failed_hand_overs.retain(|&(name, _)| self.is_stuck(name, node));
        failed_hand_overs
    }

    /// Whether the agent `name` has yet to get away from `node`: it should run, but is neither on
    /// another node nor moving to one. If it has got away, its earlier failures no longer matter.
    fn is_stuck(&self, name: &Name, node: NodeId) -> bool {
        self.agents.iter().any(|agent| {
            let is_elsewhere = agent.node.is_some_and(|host| host != node);
            agent.id == *name && agent.should_run && !is_elsewhere && agent.moving_to.is_none()
        })
    }

    /// Checks if the drain of `node` is complete: no agent is left on it, and `hosted_agents`,
    /// which ran there, have started elsewhere.
    fn check_drain(&self, node: NodeId, hosted_agents: &[Name]) -> WaitOutcome {
        let view = self.nodes.iter().find(|view| view.id == node);
        let drain = view.and_then(|view| view.scheduling.as_ref()?.drain.as_ref());
        if drain.is_none() {
            return ControlFlow::Break(Err("the drain was ended".to_owned()));
        }

        let pending = self.agents.iter().find(|agent| {
            let has_to_start = hosted_agents.contains(&agent.id) && agent.should_run;
            agent.node == Some(node) || (has_to_start && !has_started(agent))
        });

        match pending {
            None => ControlFlow::Break(Ok(())),
            Some(agent) if agent.phase == Some(AgentPhase::Failed) && agent.node != Some(node) => {
                let text = text::describe_exit(&agent.id, "failed", agent.last_exit.as_ref());
                ControlFlow::Break(Err(text))
            }
            Some(agent) => ControlFlow::Continue(describe_state(agent)),
        }
    }
}

fn has_started(agent: &AgentView) -> bool {
    matches!(agent.phase, Some(AgentPhase::Running | AgentPhase::Finished))
}

fn describe_state(agent: &AgentView) -> String {
    let name = &agent.id;
    match agent.phase {
        None => format!("{name} has no computer yet: {}", agent.waiting.join("; ")),
        Some(AgentPhase::Running) => format!("{name} is still on its old computer"),
        Some(phase) => text::describe_state(name, text::phase_label(phase)),
    }
}
