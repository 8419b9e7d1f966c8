//! Implements `covey agent`, and the everyday commands that work without that noun (`covey start`,
//! `covey ls`, …).
//!
//! A command only changes the desired state, which the nodes then reconcile. Most commands
//! therefore send their request, and then watch the list of agents until the outcome shows.
//!
//! An agent with replicas is listed once per replica (`web.1`, `web.2`), and its name (`web`)
//! stands for all of them. A *service* is one container of a compose stack.

mod calls;
mod edits;
mod fields;
mod images;
mod lifecycle;
mod log;
pub(super) mod message;
mod networks;
mod open;
mod removal;
mod rollback;
mod services;
mod show;
mod traffic;
mod update;
mod uptime;
mod watch;

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
    slice,
    time::{Duration, Instant},
};

use covey_node::control::{
    ExplainAgent, GetAgentSpec, GetStatus, ListAgents, PreviewAgent, ResumeAgent, Sources,
    StartAgent, Topic,
};
use covey_node_logic::{
    node::{AgentHealth, AgentView, CandidateView, PlacementView},
    problems::ProblemView,
};
use covey_os::clock;
use covey_types::{
    Name, NodeId, Wall,
    agent::{AgentKind, AgentPhase, AgentSpec, Port, Runtime, ServiceAction},
    alert::{ProblemSeverity, Subject},
};

use self::lifecycle::Change;
use super::{
    CliError, CliResult,
    args::{AgentVerb, EverydayVerb, StartArgs},
    away,
    client::{Client, TopicTable},
    data, find_node, last_output, mcp, moves, node,
    out::{Out, table},
    spec, sync_replication,
    text::{self, NodeNameTable},
    unprotected, wait,
};

/// Time that we wait on top of the agent's start timeout, because the command must first reach the
/// other nodes, and a node must be chosen.
const START_MARGIN: Duration = Duration::from_secs(20);
/// Margin per further replica, because replicas that start together share the CPUs.
const REPLICA_MARGIN: Duration = Duration::from_secs(1);

/// Executes a subcommand of `covey agent`.
pub(super) async fn run(client: &Client, out: &Out, verb: AgentVerb) -> CliResult<()> {
    match verb {
        AgentVerb::Everyday(verb) => everyday(client, out, verb).await,
        AgentVerb::Set(args) => update::set(client, out, &args).await,
        AgentVerb::Images(args) => images::run(client, out, args).await,
        AgentVerb::Call(args) => message::call(client, out, args).await,
        AgentVerb::Broadcast(args) => message::broadcast(client, out, args).await,
        AgentVerb::Result { handle, wait } => message::result(client, out, handle, wait).await,
        AgentVerb::Calls { name } => calls::run(client, out, name).await,
        AgentVerb::State { name, snapshot } => data::state(client, out, name, snapshot).await,
        AgentVerb::Why { name } => explain(client, out, &name).await,
        AgentVerb::Decide(args) => update::decide(client, out, args.name, args.decision).await,
        AgentVerb::Tools { name, search } => mcp::tools(client, out, name, search).await,
    }
}

/// Executes a command that also works without the noun `agent`.
pub(super) async fn everyday(client: &Client, out: &Out, verb: EverydayVerb) -> CliResult<()> {
    // A laptop that is away from home delivers its changes only when it returns, perhaps hours
    // later. In that case, ask the user first.
    for name in away::changed_agents(&verb) {
        away::confirm(client, out, name).await?;
    }

    match verb {
        EverydayVerb::Start(args) => match (args.existing_agent(), &args.service) {
            (Some(name), Some(service)) => {
                services::act(client, out, slice::from_ref(name), service, ServiceAction::Start)
                    .await
            }
            (Some(name), None) => resume(client, out, name, args.wait()).await,
            (None, _) if args.watch => Box::pin(watch::run(client, out, &args)).await,
            (None, _) => start(client, out, &args).await,
        },
        EverydayVerb::Stop { names, service: Some(service), .. } => {
            services::act(client, out, &names, &service, ServiceAction::Stop).await
        }
        EverydayVerb::Restart { names, service: Some(service), .. } => {
            services::act(client, out, &names, &service, ServiceAction::Restart).await
        }
        EverydayVerb::Stop { names, service: None, wait } => {
            lifecycle::change(client, out, &names, Change::Stop, wait).await
        }
        EverydayVerb::Restart { names, service: None, wait } => {
            lifecycle::change(client, out, &names, Change::Restart, wait).await
        }
        EverydayVerb::Rm { names, undo: true, .. } => removal::undo(client, out, names).await,
        EverydayVerb::Rm { names, force, undo: false } => {
            removal::remove(client, out, names, force).await
        }
        EverydayVerb::Ls { quiet } | EverydayVerb::Ps { all: true, quiet } => {
            list(client, out, ListScope::All, quiet).await
        }
        EverydayVerb::Ps { all: false, quiet } => list(client, out, ListScope::Active, quiet).await,
        EverydayVerb::Update(verb) => update::run(client, out, verb).await,
        EverydayVerb::Show { name } => show::run(client, out, &name).await.map(drop),
        EverydayVerb::Logs(args) => log::run(client, out, args).await,
        EverydayVerb::Move(args) => moves::relocate(client, out, args).await,
        EverydayVerb::Open { name } => open::run(client, out, name.as_ref()).await,
        EverydayVerb::Uptime { name, since } => uptime::run(client, out, name, since).await,
        EverydayVerb::Url { name } => url(client, out, &name).await,
    }
}

/// Fails if one of the names is unknown, so that a typo does not leave a command half done.
async fn check_names(client: &Client, names: &[Name]) -> CliResult<()> {
    // The first name needs no check: if it is unknown, its request fails before any change.
    let [first, further @ ..] = names else { return Ok(()) };

    for name in further {
        if !instances(client, name).await?.is_empty() {
            continue;
        }

        // `covey stop wiki db` probably means the service `db` of the stack `wiki`.
        let is_service_of_first = instances(client, first).await?.iter().any(|agent| {
            let Runtime::Project(project) = &agent.runtime else {
                return false;
            };
            project.services.contains_key(name.as_str())
        });
        let advice = if is_service_of_first {
            format!("to stop or restart one service, write `{first} --service {name}`")
        } else {
            "`covey ls` lists all".to_owned()
        };
        return Err(CliError::Failed(format!(
            "nothing was done, because there is no agent {name}; {advice}"
        )));
    }

    Ok(())
}

/// Returns the agent with this name, or all its replicas. The list is empty for an unknown name.
async fn instances(client: &Client, name: &Name) -> CliResult<Vec<AgentView>> {
    let mut agents = client.request(&ListAgents {}).await?;
    agents.retain(|agent| agent.id == *name || agent.replica_of.as_ref() == Some(name));
    Ok(agents)
}

/// Returns the names of an agent's replicas, or just `name` if it has none. An unknown name is
/// returned too, and left to the node to resolve or reject.
async fn instance_names(client: &Client, name: &Name) -> CliResult<Vec<Name>> {
    let agents = instances(client, name).await?;
    if agents.is_empty() {
        return Ok(vec![name.clone()]);
    }
    Ok(agents.into_iter().map(|agent| agent.id).collect())
}

/// Starts a stopped agent again, and waits until all its replicas run.
async fn resume(client: &Client, out: &Out, name: &Name, wait: Option<Duration>) -> CliResult<()> {
    let agents = instances(client, name).await?;
    if agents.is_empty() {
        let remedy = format!(
            "to create it, use `covey start {name} --image IMAGE` or `covey start {name} -- \
             PROGRAM`"
        );
        return Err(CliError::Failed(format!("there is no agent {name}; {remedy}")));
    }

    let spec = client.request(&GetAgentSpec { name: name.clone() }).await?;
    client.request(&ResumeAgent { name: name.clone() }).await?;
    edits::warn_if_unsent(client, out, name).await;

    // The agent may still be stopping, so the default wait includes its stop timeout.
    let stop_ms = agents.iter().map(|agent| agent.stop_ms).max().unwrap_or(0);
    let wait = wait.unwrap_or(START_MARGIN + Duration::from_millis(spec.limits.start_ms + stop_ms));
    if wait.is_zero() {
        out.done(&format!("starting {name}"));
        return Ok(());
    }

    let deadline = Instant::now() + wait;
    for agent in &agents {
        // An agent that is already running needs nothing more. Otherwise the list may still show
        // its previous run as failed or finished, which we must not mistake for the result of this
        // start.
        let is_already_running = agent.phase == Some(AgentPhase::Running);
        let instance_to_ignore = if is_already_running { None } else { Some(agent) };

        let remaining = deadline.saturating_duration_since(Instant::now());
        let started =
            wait_for(client, out, &agent.id, instance_to_ignore, remaining, is_running).await?;

        if !is_already_running && lacks_readiness_check(&spec) {
            check_stays_up(client, &started).await?;
        }
    }

    out.done(&format!("{name} runs"));
    Ok(())
}

fn is_running(agent: &AgentView) -> bool {
    agent.should_run && agent.phase == Some(AgentPhase::Running)
}

/// Agents that a list includes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ListScope {
    All,
    /// Leaves out stopped and finished agents, unless they need attention.
    Active,
}

/// Prints the table of the agents; with `quiet`, only their names.
async fn list(client: &Client, out: &Out, scope: ListScope, quiet: bool) -> CliResult<()> {
    let mut agents = client.request(&ListAgents {}).await?;
    let problems = Vec::from_iter(client.request(&GetStatus {}).await?.all_problems().cloned());

    let total = agents.len();
    if scope == ListScope::Active {
        agents.retain(|agent| !is_at_rest(agent) || needs_attention(agent, &problems));
    }
    if quiet {
        print_names(out, &agents);
        return Ok(());
    }

    let hidden_count = total - agents.len();
    let names = node::names_for(client, out).await?;
    out.result(&agents, || {
        if agents.is_empty() && hidden_count > 0 {
            return "No agent is running.".to_owned();
        }

        // Agents that need attention come first.
        let mut rows = agents.clone();
        rows.sort_by_key(|agent| !needs_attention(agent, &problems));
        agent_table(&rows, &names, clock::wall())
    });

    if hidden_count > 0 {
        out.note(&format!("{hidden_count} stopped; `covey ps -a` lists all"));
    }
    Ok(())
}

/// Prints the names that commands such as `covey stop` take: replicas share one name.
fn print_names(out: &Out, agents: &[AgentView]) {
    let names: BTreeSet<&Name> = agents
        .iter()
        .map(|agent| agent.replica_of.as_ref().unwrap_or(&agent.id))
        .collect();

    if out.json {
        out.result(&names, String::new);
    } else {
        names.iter().for_each(|name| out.line(name.as_str()));
    }
}

/// Returns `true` for an agent that its user has stopped, or that has finished without an error.
fn is_at_rest(agent: &AgentView) -> bool {
    match agent.phase {
        None => !agent.should_run,
        Some(AgentPhase::Finished) => {
            agent.last_exit.as_ref().is_none_or(|exit| exit.reason.is_clean())
        }
        Some(_) => false,
    }
}

/// Returns `true` for an agent that fails, cannot start, or has a problem other than a notice.
fn needs_attention(agent: &AgentView, problems: &[ProblemView]) -> bool {
    if matches!(agent.health, AgentHealth::Unhealthy | AgentHealth::Waiting) {
        return true;
    }

    problems.iter().any(|problem| {
        let Subject::Agent(name) = &problem.subject else {
            return false;
        };
        let concerns_agent = *name == agent.id || agent.replica_of.as_ref() == Some(name);
        concerns_agent && problem.severity != ProblemSeverity::Notice
    })
}

/// Shows an agent. The exit code reports whether the agent, or every replica, works.
pub(super) async fn status(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    let agents = show::run(client, out, name).await?;
    if agents
        .iter()
        .all(|agent| is_running(agent) && agent.health != AgentHealth::Unhealthy)
    {
        Ok(())
    } else {
        Err(CliError::UNHEALTHY)
    }
}

/// Prints the best address of an agent, or else all of them, one per line.
async fn url(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    let (agent, addresses) = addresses(client, name).await?;
    let reply = serde_json::json!({ "url": addresses.first(), "addresses": addresses });
    out.result(&reply, || agent.address.clone().unwrap_or_else(|| addresses.join("\n")));
    Ok(())
}

/// Returns the address that a browser opens.
pub(super) async fn web_address(client: &Client, name: &Name) -> CliResult<String> {
    let (_, addresses) = addresses(client, name).await?;
    addresses
        .into_iter()
        .find(|address| address.starts_with("http://") || address.starts_with("https://"))
        .ok_or_else(|| {
            CliError::Failed(format!(
                "{name} has no port for HTTP; `covey url {name}` prints the others"
            ))
        })
}

/// Returns the first instance of an agent, and its addresses, of which there is at least one.
async fn addresses(client: &Client, name: &Name) -> CliResult<(AgentView, Vec<String>)> {
    let agents = instances(client, name).await?;
    let Some(agent) = agents.first() else {
        return Err(CliError::Failed(format!("there is no agent {name}")));
    };

    let addresses = addresses_at(client, name, agent)?;
    if addresses.is_empty() {
        return Err(CliError::Failed(no_address_reason(name, agent)));
    }

    Ok((agent.clone(), addresses))
}

/// Explains why this computer has no address for an agent.
fn no_address_reason(name: &Name, agent: &AgentView) -> String {
    match agent.runtime {
        Runtime::Endpoint { .. } if agent.kind == AgentKind::Mcp => {
            format!("{name} has no address of its own; assistants use `covey mcp {name}`")
        }
        Runtime::Endpoint { .. } => format!(
            "{name} has no address of its own; programs use its models at \
             http://localhost:4702/v1"
        ),
        Runtime::Project(_)
            if !agent.remote_ports.is_empty() || agent.runtime.has_standalone_bindings() =>
        {
            format!("the ports of {name} are open only on the computer that runs it")
        }
        Runtime::Builtin { .. } | Runtime::Program(_) | Runtime::Project(_) => {
            format!("{name} has no port; start it with `--port` or `--tcp`, and `--replace`")
        }
    }
}

/// Returns the addresses of an agent's ports, the best first.
fn addresses_at(client: &Client, name: &Name, agent: &AgentView) -> CliResult<Vec<String>> {
    let mut addresses = Vec::from_iter(agent.address.clone());
    if Port::first_http(&agent.ports).is_some() {
        addresses.push(client.url_of(name)?);
    }
    addresses.extend(agent.ports.iter().flat_map(|port| port.addresses(name)));

    // Remote ports are open only on the computer that runs the agent.
    for number in &agent.remote_ports {
        let unreachable = format!("localhost:{number}");
        addresses.retain(|address| address.trim_start_matches("http://") != unreachable);
    }

    Ok(addresses)
}

/// Formats the table of `covey ls`.
pub(super) fn agent_table(agents: &[AgentView], names: &NodeNameTable, now: Wall) -> String {
    if agents.is_empty() {
        return "No agents yet. Start one: covey start web --image nginx -p 8081:80\nTo take over \
             your stacks from Docker Compose: covey adopt"
            .to_owned();
    }

    let mut rows = Vec::new();
    for agent in agents {
        rows.push(vec![
            agent.id.to_string(),
            text::agent_state(agent).to_owned(),
            text::or_dash(agent.node.map(|node| names.of(node))),
            text::or_dash(agent.since.map(|since| text::ago(now, since))),
            traffic::kind(agent),
            text::or_dash(agent.address.as_ref()),
            text::or_dash((agent.restarts > 0).then_some(agent.restarts)),
            text::or_dash(agent.last_exit.as_ref().map(|exit| &exit.reason)),
        ]);
    }

    // The last exit can be long, so it is the last column.
    table(
        &["NAME", "STATE", "COMPUTER", ">SINCE", "KIND", "ADDRESS?", ">RESTARTS?", "LAST EXIT?"],
        &rows,
    )
}

/// Starts an agent and waits until it runs.
async fn start(client: &Client, out: &Out, args: &StartArgs) -> CliResult<()> {
    let mut sources = Sources::default();
    let mut spec = spec::read(args, &mut sources)?;
    spec::describe(&spec, args).iter().for_each(|line| out.note(line));
    complete_spec(client, args, &mut spec).await?;

    let needs_crash_check = lacks_readiness_check(&spec);
    let agent_name = spec.name.clone();
    let is_on_lan = Port::is_any_on_lan(&spec.ports);
    let start_time =
        Duration::from_millis(spec.limits.start_ms) + REPLICA_MARGIN * (spec.replica_count() - 1);

    let pin = choose_pin(client, args, &spec).await?;
    if args.place.dry_run {
        print_placement(out, &client.request(&PreviewAgent { spec, pin }).await?);
        return Ok(());
    }

    // Note what runs before the request, so that an old instance is not mistaken for the new one.
    let agents = client.request(&ListAgents {}).await?;
    let names: Vec<Name> = spec.instances().collect();
    let previous = |name: &Name| agents.iter().find(|agent| agent.id == *name);
    let old_version = update::version_to_replace(client, args, &agent_name).await;

    // An instance that is being replaced has to stop first, so the default wait allows for that.
    let stop_ms = names.iter().filter_map(previous).map(|agent| agent.stop_ms).max();
    let stop_time = Duration::from_millis(stop_ms.unwrap_or(0));
    let wait = args.wait().unwrap_or(START_MARGIN + start_time + stop_time);

    if let Some(folder) = &args.data.data_from {
        data::start(client, spec, pin, folder).await?;
        unprotected::print_uncopied(client, out, &agent_name).await?;
    } else {
        submit(client, args, spec, pin).await?;
    }
    edits::record(client, &agent_name, sources).await;

    let warn_of_lan = || {
        if is_on_lan {
            out.note(&format!("everybody on your network can open {agent_name}"));
        }
    };
    if wait.is_zero() {
        out.done(&format!("starting {agent_name}"));
        warn_of_lan();
        return Ok(());
    }

    // With `--replace`, first wait until the update has succeeded or been rolled back.
    update::follow(client, out, &agent_name, old_version, args.wait()).await?;

    let deadline = Instant::now() + wait;
    for name in &names {
        let remaining = deadline.saturating_duration_since(Instant::now());
        let outdated = previous(name).filter(|agent| update::needs_new_instance(agent, pin));
        let agent = wait_for(client, out, name, outdated, remaining, is_running).await?;

        // Only the first replica is watched for a crash, since all replicas run the same program.
        if needs_crash_check && names.first() == Some(name) {
            check_stays_up(client, &agent).await?;
        }
        print_started(client, out, &agent, names.len()).await?;
    }
    if args.data.sync_replication {
        sync_replication::print(client, out, Some(&agent_name)).await?;
    }

    warn_of_lan();
    Ok(())
}

/// Adds the parts of a specification that need the node: its keepers, folders and large files.
async fn complete_spec(client: &Client, args: &StartArgs, spec: &mut AgentSpec) -> CliResult<()> {
    if let Some(keepers) = find_node::audience(client, &args.place.keepers).await? {
        spec.placement.keepers = keepers;
    }

    spec::folders::send(client, spec, &args.file).await?;
    spec::store_large_files(client, spec).await
}

/// Returns the node on which the agent should run; `None` lets the cluster choose.
async fn choose_pin(
    client: &Client,
    args: &StartArgs,
    spec: &AgentSpec,
) -> CliResult<Option<NodeId>> {
    match &args.on {
        Some(text) => Ok(Some(find_node::member(client, text).await?)),
        // Ports that the container engine publishes are open only on the computer that runs the
        // container. Users expect them on the computer where they typed the command.
        None if !args.replaces() && spec.runtime.has_standalone_bindings() => {
            Ok(Some(client.request(&GetStatus {}).await?.node))
        }
        None => Ok(None),
    }
}

/// Requests the start of an agent, without waiting for it.
async fn submit(
    client: &Client,
    args: &StartArgs,
    spec: AgentSpec,
    pin: Option<NodeId>,
) -> CliResult<()> {
    let replace = Some(args.replaces());
    client
        .request(&StartAgent {
            spec,
            pin,
            replace,
            wait_for_quorum_ms: None,
            secrets: BTreeMap::new(),
        })
        .await
}

/// Prints the node and the addresses of an instance that runs.
async fn print_started(
    client: &Client,
    out: &Out,
    agent: &AgentView,
    instance_count: usize,
) -> CliResult<()> {
    let node = agent.node.unwrap_or(agent.owner);
    let node_names = node::names(client).await?;
    let addresses = addresses_at(client, agent.replica_of.as_ref().unwrap_or(&agent.id), agent)?;
    let reply = serde_json::json!({
        "name": agent.id, "node": node, "url": addresses.first(), "addresses": addresses,
    });

    if instance_count > 1 && out.json {
        out.json_line(&reply);
    } else {
        let colon = if addresses.is_empty() { "" } else { ": " };
        let node_name = node_names.of(node);
        let addresses = agent.address.clone().unwrap_or_else(|| addresses.join(", "));
        out.result(&reply, || format!("{} runs on {node_name}{colon}{addresses}", agent.id));
    }
    Ok(())
}

/// Returns `true` if an agent counts as running as soon as its process exists.
fn lacks_readiness_check(spec: &AgentSpec) -> bool {
    let is_program = matches!(spec.runtime, Runtime::Program(_));
    let is_single_container = spec.runtime.standalone_service().is_some();
    let can_signal_readiness = !spec.ports.is_empty() || spec.reads_input();

    (is_program || is_single_container) && !can_signal_readiness
}

/// Fails if an agent that has begun to run crashes within [`moves::MIN_UPTIME`].
async fn check_stays_up(client: &Client, initial_view: &AgentView) -> CliResult<()> {
    tokio::time::sleep(moves::MIN_UPTIME).await;

    let agents = client.request(&ListAgents {}).await?;
    if let Some(agent) = agents.iter().find(|agent| agent.id == initial_view.id)
        && has_crashed(initial_view, agent)
    {
        let message = last_output::describe_exit(client, agent, "crashing").await;
        return Err(CliError::Failed(message));
    }

    Ok(())
}

/// Returns `true` if an agent has ended unexpectedly between two of its views.
fn has_crashed(before: &AgentView, after: &AgentView) -> bool {
    let has_ended = matches!(after.phase, Some(AgentPhase::Failed | AgentPhase::Finished));
    let is_clean = after.last_exit.as_ref().is_none_or(|exit| exit.reason.is_clean());
    after.restarts > before.restarts || (has_ended && !is_clean)
}

/// Waits up to `limit` until the agent satisfies `is_done`. Fails if the agent ends instead.
///
/// `before` is the agent's state from before the request. While the list still shows that state,
/// the request has not taken effect yet, and we keep waiting.
pub(super) async fn wait_for(
    client: &Client,
    out: &Out,
    name: &Name,
    before: Option<&AgentView>,
    limit: Duration,
    is_done: impl Fn(&AgentView) -> bool,
) -> CliResult<AgentView> {
    let mut progress = wait::WaitText::default();
    let check = |agents: &TopicTable<AgentView>| {
        let Some(agent) = agents.rows.get(name.as_str()) else {
            return ControlFlow::Continue(format!("{name} is not listed yet"));
        };

        // An instance is recognised by its node and its `since` time.
        let is_new =
            before.is_none_or(|before| before.node != agent.node || before.since != agent.since);

        match agent.phase {
            Some(_) if is_new && is_done(agent) => ControlFlow::Break(Ok(Ok(agent.clone()))),
            Some(AgentPhase::Failed | AgentPhase::Finished) if is_new => {
                ControlFlow::Break(Ok(Err(agent.clone())))
            }
            None => ControlFlow::Continue(format!(
                "{name} has no computer yet: {}",
                agent.waiting.join("; ")
            )),
            Some(_) => ControlFlow::Continue(match &agent.wait {
                Some(wait) => progress.text(wait).to_owned(),
                None => format!("{name} is {}", text::agent_state(agent)),
            }),
        }
    };

    match wait::until(client, out, &Topic::Agents, limit, check).await? {
        Ok(agent) => Ok(agent),
        Err(ended) => {
            let state = text::agent_state(&ended);
            Err(CliError::Failed(last_output::describe_exit(client, &ended, state).await))
        }
    }
}

/// Explains the placement of an agent, or of each of its replicas.
async fn explain(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    if !out.json {
        for agent in instances(client, name).await? {
            agent.wait.iter().for_each(|it| out.line(&wait::describe(it)));
        }
    }

    let instances = instance_names(client, name).await?;

    for instance in &instances {
        let reply = client.request(&ExplainAgent { name: instance.clone() }).await?;
        if instances.len() == 1 {
            print_placement(out, &reply);
        } else if out.json {
            out.json_line(&reply);
        } else {
            out.line(&format!("--- {instance} ---"));
            print_placement(out, &reply);
        }

        data::describe(client, out, instance).await?;
    }

    Ok(())
}

/// Prints the reasons why an agent waits, if any, and then the candidate nodes, best first.
fn print_placement(out: &Out, reply: &PlacementView) {
    out.result(reply, || {
        let rows: Vec<_> = reply.candidates.iter().map(candidate_row).collect();

        let mut lines: Vec<_> = reply.waiting.iter().map(ToString::to_string).collect();
        lines.push(table(&["COMPUTER", "CAN RUN IT"], &rows));
        lines.extend(reply.verdict.clone());
        lines.join("\n")
    });
}

fn candidate_row(candidate: &CandidateView) -> Vec<String> {
    let obstacles = candidate.excluded.join("; ");
    let mut answer = match (candidate.hosts, obstacles.is_empty()) {
        (true, true) => "yes, and has it now".to_owned(),
        (true, false) => format!("has it now, but: {obstacles}"),
        (false, true) => "yes".to_owned(),
        (false, false) => format!("no: {obstacles}"),
    };

    match candidate.colocated_replicas {
        0 => {}
        1 => answer.push_str("; has 1 other replica"),
        count => answer.push_str(&format!("; has {count} other replicas")),
    }
    if let Some(ask) = candidate.ask.filter(|_| obstacles.is_empty()) {
        answer.push_str(&format!("; asks {}", node::price(ask)));
    }

    vec![candidate.name.clone(), answer]
}

#[cfg(test)]
mod tests {
    use covey_types::agent::{AgentExit, ExitReason};

    use super::*;

    #[test]
    fn start_fails_if_the_program_crashes_during_its_trial() {
        let initial_view = view("running", 1, 1);

        assert!(has_crashed(&initial_view, &view("running", 2, 1)));
        assert!(has_crashed(&initial_view, &view("finished", 1, 1)));
        assert!(!has_crashed(&initial_view, &view("finished", 1, 0)));
        assert!(!has_crashed(&initial_view, &initial_view));
    }

    #[test]
    fn program_that_exited_with_an_error_is_listed_as_failed() {
        assert_eq!(text::agent_state(&view("finished", 0, 1)), "failed");
        assert_eq!(text::agent_state(&view("finished", 0, 0)), "finished");
        assert_eq!(text::agent_state(&view("running", 1, 1)), "running");
    }

    fn view(phase: &str, restarts: u32, code: i32) -> AgentView {
        let reason = ExitReason::Exited { code };
        let view = serde_json::json!({
            "id": "a", "runtime": { "kind": "builtin", "agent": "echo" }, "ports": [],
            "capabilities": [], "restart": {}, "stop_ms": 0, "should_run": true,
            "owner": NodeId([1; 32]), "waiting": [], "phase": phase, "restarts": restarts,
            "last_exit": AgentExit { reason, tail: Vec::new(), handling: false },
            "health": "healthy",
        });
        serde_json::from_value(view).unwrap()
    }
}
