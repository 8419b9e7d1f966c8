//! Commands about agents: starting, stopping, moving and inspecting them.
//!
//! The types are the arguments and replies of the commands, and the functions are their handlers,
//! which the table in `commands` names. A handler that changes something first makes the checks
//! that need I/O, and then passes a `Command` to the node's state machine.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_node_logic::{
    Command,
    node::{AgentView, PlacementView},
    problems::Operation,
};
use covey_raft::{AgentLeaseView, Freshness};
use covey_runner::{Icon, StartOccasion};
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, LogFilter, LogLine, LogPosition, PartitionClass, Placement},
    certificate::Role,
    secret::{SecretName, SecretValue},
};
use futures::future::try_join_all;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, sleep_until};
use ts_rs::TS;

use super::{
    ApiError, ApiResult, Control, ErrorCode, agent_sources,
    dispatch::{up_to, wait_time},
    last_output,
    market::{check_unreserved, close_account},
    removal,
    requests::requests_with,
    update::check_mounts,
};
use crate::{
    observe::inspect::{IconQuery, MethodProfile, MethodsQuery, ServiceView, ServicesQuery},
    operations::retire::precondition,
    preflight::PreflightQuery,
    rpc::{AgentCallError, MAX_LOG_LINES, PeerQuery},
};

/// Starts an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct StartAgent {
    #[ts(type = "SpecDraft")]
    pub spec: AgentSpec,
    /// Preferred node: the agent runs there while the node is up.
    pub pin: Option<NodeId>,
    /// Updates an existing agent of the same name; default `false`. If that agent already has this
    /// specification, it keeps running undisturbed.
    pub replace: Option<bool>,
    /// Time to wait for a quorum if the agent is exclusive and no majority of the voters is
    /// reachable, in milliseconds: default 0, at most 600,000.
    pub wait_for_quorum_ms: Option<u64>,
    /// Values for the secrets of the agent, which are set only if the start is accepted. Covey
    /// removes a secret that is created this way once nothing uses it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[ts(optional, type = "Record<string, string>")]
    pub secrets: BTreeMap<SecretName, SecretValue>,
}

impl StartAgent {
    /// Maximum wait for a quorum, which is as long as a person would wait.
    pub const MAX_WAIT: Duration = Duration::from_mins(10);
    /// Interval between attempts. The node checks the voters at the same interval.
    const RETRY_INTERVAL: Duration = Duration::from_millis(100);
}

/// Previews the placement of an agent, and starts nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct PreviewAgent {
    #[ts(type = "SpecDraft")]
    pub spec: AgentSpec,
    /// Preferred node.
    pub pin: Option<NodeId>,
}

requests_with! {
    {
        /// Name of the agent.
        pub name: Name,
    }
    /// Stops an agent and keeps its specification.
    StopAgent
    /// Restarts an agent.
    RestartAgent
    /// Starts a stopped agent again, with its state.
    ResumeAgent
    /// Explains the placement of an agent.
    ExplainAgent
    /// Reads the specification of an agent; replicas share one.
    GetAgentSpec
    /// Reads the fencing token and the remaining lease of an exclusive agent.
    GetAgentLease
    /// Lists the methods that an agent describes or has handled, with their calls.
    GetAgentMethods
    /// Reads the status of each service of a project.
    GetAgentServices
    /// Reads the icon of an app as a `data:` URL of a PNG or ICO image; `null` if it has none.
    GetAgentIcon
}

/// Stops an agent and deletes its specification.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RemoveAgent {
    pub name: Name,
    /// `true` proceeds even if data would be lost or stranded; default `false`.
    #[serde(default)]
    #[ts(as = "Option<bool>", optional)]
    pub force: bool,
}

/// Moves an agent to another node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct MoveAgent {
    pub name: Name,
    /// Preferred node while the node is up; `None` lets the cluster choose.
    pub to: Option<NodeId>,
    /// `true` moves all stacks that have the same home computer as this one, except those that must
    /// stay there; default `false`. Without `to`, they move home.
    #[serde(default)]
    #[ts(as = "Option<bool>", optional)]
    pub group: bool,
    /// `true` proceeds even if data would be lost or stranded; default `false`.
    #[serde(default)]
    #[ts(as = "Option<bool>", optional)]
    pub force: bool,
}

/// Reads the newest log lines of an agent, from every node that ran the agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct AgentLogs {
    pub name: Name,
    /// Maximum number of lines: default 200, at most [`MAX_LOG_LINES`].
    pub lines: Option<u32>,
    /// Text that the lines contain, regardless of case; default: all lines.
    pub search: Option<String>,
    /// Only lines before this position are returned; default: the end of the log.
    pub before: Option<LogPosition>,
    /// `true` picks from those lines what the program wrote last before its latest failure; default
    /// `false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(as = "Option<bool>", optional)]
    pub last_failure: bool,
}

impl AgentLogs {
    /// Default number of lines: a few screens.
    pub const DEFAULT_LINES: u32 = 200;

    /// Returns the request for the output before the latest failure of an agent.
    #[must_use]
    pub fn of_last_failure(name: Name) -> Self {
        Self { name, lines: None, search: None, before: None, last_failure: true }
    }
}

/// Log lines of an agent, oldest first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct LogPage {
    pub lines: Vec<LogLine>,
    /// Live nodes that did not reply: their lines may be missing.
    pub silent: Vec<NodeId>,
}

pub(super) async fn start(control: &Control, request: StartAgent) -> ApiResult<()> {
    let StartAgent { spec, pin, replace, wait_for_quorum_ms, secrets } = request;
    spec.check()?;

    let replace = replace.unwrap_or(false);
    let wait_ms = wait_for_quorum_ms.unwrap_or(0);
    let wait = wait_time("wait_for_quorum_ms", wait_ms, StartAgent::MAX_WAIT)?;
    let deadline = Instant::now() + wait;

    // Refuse to send the agent to a computer that another user has reserved.
    check_unreserved(control, &spec.name, pin, &spec.placement).await?;
    if replace {
        check_mounts(control, &spec).await?;
        let query = PreflightQuery::of_draft(&spec, StartOccasion::Update)
            .with_own_secrets(!secrets.is_empty());
        control.node.check_start(query, pin).await?;
    }

    // The files of a program must be on the disk before a specification refers to them.
    control.node.parts.content.sync_program(&spec).await?;

    let class = spec.class;
    let command = Command::StartAgent { spec: Box::new(spec), pin, replace }.with_secrets(secrets);
    loop {
        let Err(error) = try_start(control, class, command.clone()).await else {
            return Ok(());
        };

        let lacks_quorum = matches!(error.cause, ErrorCode::NoQuorum { .. } | ErrorCode::NoLeader);
        if !lacks_quorum || Instant::now() >= deadline {
            return Err(error);
        }

        sleep_until(deadline.min(Instant::now() + StartAgent::RETRY_INTERVAL)).await;
    }
}

/// Makes one attempt to start an agent. An *exclusive* agent must never run twice, so it needs a
/// lease, which only a Raft majority can grant.
async fn try_start(control: &Control, class: PartitionClass, start: Command) -> ApiResult<()> {
    if class == PartitionClass::Exclusive {
        confirm_majority(control).await?;
    }
    control.execute(start).await
}

/// Confirms by a linearizable read that a majority of the voters is reachable. The local view is
/// not enough, because it counts a lost voter as reachable until a timeout expires.
async fn confirm_majority(control: &Control) -> ApiResult<()> {
    // Only the success of the read matters, so it reads nothing.
    control
        .node
        .primitives()
        .read_all(Freshness::Linearizable, |_| ())
        .await?;
    Ok(())
}

pub(super) async fn stop(control: &Control, request: StopAgent) -> ApiResult<()> {
    control.execute(Command::StopAgent { name: request.name }).await
}

pub(super) async fn restart(control: &Control, request: RestartAgent) -> ApiResult<()> {
    let query = PreflightQuery::new(&request.name, StartOccasion::Restart);
    control.node.check_start(query, None).await?;

    control.execute(Command::RestartAgent { name: request.name }).await
}

pub(super) async fn resume(control: &Control, request: ResumeAgent) -> ApiResult<()> {
    control.execute(Command::ResumeAgent { name: request.name }).await
}

/// Removes an agent. Its market credits go back to its owner first, so that a later agent with the
/// same name doesn't inherit them.
pub(super) async fn remove(control: &Control, request: RemoveAgent) -> ApiResult<()> {
    /// Shorter than the time for which a client waits for the response.
    const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(12);

    let RemoveAgent { name, force } = request;
    let deadline = Instant::now() + SNAPSHOT_TIMEOUT;
    precondition::check(&control.node, Operation::Remove(name.clone()), force).await?;

    // The instances are the agent itself, or its replicas.
    let views = control.view_now().await?;
    let instances: Vec<&AgentView> = views
        .agents
        .iter()
        .filter(|agent| *agent.replica_of.as_ref().unwrap_or(&agent.id) == name)
        .collect();

    for agent in &instances {
        close_account(control, &agent.id, agent.owner).await?;
    }
    control.execute(Command::RemoveAgent { name: name.clone() }).await?;
    agent_sources::forget(control, &name).await;
    removal::forget(control, &name).await;

    // Each instance takes a final snapshot of its data as it stops. A removed agent is no longer
    // listed, so the user could not tell that it is still saving. We delay the reply instead.
    for agent in instances {
        await_last_snapshot(control, &agent.id, deadline).await?;
    }

    Ok(())
}

/// Waits until an instance has taken the final snapshot of its data, or until `deadline`.
async fn await_last_snapshot(control: &Control, name: &Name, deadline: Instant) -> ApiResult<()> {
    const CHECK_INTERVAL: Duration = Duration::from_millis(100);

    while Instant::now() < deadline {
        let name = name.clone();
        let is_snapshot_pending =
            control.node.read(move |node| node.has_open_folder(&name)).await?;
        if !is_snapshot_pending {
            break;
        }
        sleep(CHECK_INTERVAL).await;
    }

    Ok(())
}

pub(super) async fn relocate(control: &Control, request: MoveAgent) -> ApiResult<()> {
    let MoveAgent { name, to, group, force } = request;

    if let Some(node) = to {
        let first = name.clone();
        let (mut stacks, _) = control.node.read(move |node| node.group_move(&first)).await?;
        if !group || stacks.is_empty() {
            stacks = vec![name.clone()];
        }

        // The checks run side by side, because each may wait seconds for the target.
        try_join_all(stacks.iter().map(|stack| check_move(control, stack, node, force))).await?;
    }

    let command = if group {
        Command::MoveGroup { name, to }
    } else {
        Command::MoveAgent { name, to }
    };
    control.execute(command).await
}

/// Checks that the target is not reserved and can run the agent, and that neither the move nor
/// pinning the agent there would lose data or leave it behind.
pub(super) async fn check_move(
    control: &Control,
    name: &Name,
    to: NodeId,
    force: bool,
) -> ApiResult<()> {
    let no_constraints = Placement::default();
    check_unreserved(control, name, Some(to), &no_constraints).await?;
    precondition::check(&control.node, Operation::Move(name.clone()), force).await?;
    control
        .node
        .check_start(PreflightQuery::new(name, StartOccasion::Move), Some(to))
        .await?;
    precondition::check(&control.node, Operation::Pin(name.clone(), to), force).await?;
    Ok(())
}

pub(super) async fn logs(control: &Control, request: AgentLogs) -> ApiResult<LogPage> {
    let AgentLogs { name, lines, search, before, last_failure } = request;
    let count = up_to("lines", lines.unwrap_or(AgentLogs::DEFAULT_LINES), MAX_LOG_LINES)?;
    let filter = LogFilter { search, before };

    let (lines, silent) = control.node.logs(&name, count, &filter).await.map_err(log_error)?;
    let lines = if last_failure {
        last_output::select(&lines)
    } else {
        lines
    };
    Ok(LogPage { lines, silent })
}

/// Converts the error of reading a log. A refusal here means that the reader's role is too low.
pub(super) fn log_error(error: AgentCallError) -> ApiError {
    if error == AgentCallError::Refused {
        ErrorCode::Forbidden { required_role: Role::Admin }.into()
    } else {
        error.into()
    }
}

pub(super) async fn explain(control: &Control, request: ExplainAgent) -> ApiResult<PlacementView> {
    let ExplainAgent { name } = request;
    let placement = control.node.explain(name.clone()).await?;
    placement.ok_or_else(|| ErrorCode::UnknownAgent { name }.into())
}

pub(super) async fn preview(control: &Control, request: PreviewAgent) -> ApiResult<PlacementView> {
    let PreviewAgent { spec, pin } = request;
    spec.check()?;
    Ok(control.node.read(move |node| node.preview_agent(spec, pin)).await?)
}

pub(super) async fn spec(control: &Control, request: GetAgentSpec) -> ApiResult<AgentSpec> {
    let GetAgentSpec { name } = request;
    let agent = name.clone();

    match control.node.read(move |node| node.spec(&agent).cloned()).await? {
        Some(spec) if control.caller.is_restricted_device() => Ok(spec.to_redacted()),
        Some(spec) => Ok(Arc::unwrap_or_clone(spec)),
        None => Err(ErrorCode::UnknownAgent { name }.into()),
    }
}

pub(super) async fn lease(
    control: &Control,
    request: GetAgentLease,
) -> ApiResult<Option<AgentLeaseView>> {
    Ok(control.caller.primitives.consensus.agent_lease(&request.name))
}

pub(super) async fn methods(
    control: &Control,
    request: GetAgentMethods,
) -> ApiResult<Vec<MethodProfile>> {
    query_host(control, &request.name, &MethodsQuery { agent: request.name.clone() }).await
}

pub(super) async fn services(
    control: &Control,
    request: GetAgentServices,
) -> ApiResult<Vec<ServiceView>> {
    query_host(control, &request.name, &ServicesQuery { agent: request.name.clone() }).await
}

pub(super) async fn icon(control: &Control, request: GetAgentIcon) -> ApiResult<Option<String>> {
    let query = IconQuery { agent: request.name.clone() };
    // Windows ask by themselves, so an agent that has just stopped or moved is no error.
    let file = query_host(control, &request.name, &query).await.ok().flatten();

    // The agent's computer has checked the file, but that computer may lie.
    Ok(file.and_then(|file| Icon::parse(&file)).map(|icon| icon.data_url()))
}

/// Queries the node that runs an agent.
pub(super) async fn query_host<Q: PeerQuery>(
    control: &Control,
    name: &Name,
    query: &Q,
) -> ApiResult<Q::Response> {
    let views = control.view_now().await?;
    let Some(agent) = views.agents.iter().find(|agent| agent.id == *name) else {
        return Err(ErrorCode::UnknownAgent { name: name.clone() }.into());
    };
    let Some(node) = agent.node else {
        return Err(ErrorCode::NotRunning { name: name.clone() }.into());
    };

    control
        .node
        .parts
        .rpc
        .query(node, query)
        .await
        .ok_or_else(no_response_error)
}

fn no_response_error() -> ApiError {
    ErrorCode::Unavailable { reason: "the agent's computer did not answer".to_owned() }.into()
}
