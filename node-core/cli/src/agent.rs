//! Implements `covey agent`, and the everyday commands that work without that noun (`covey start`,
//! `covey ls`, …).
//!
//! A command only changes the desired state, which the nodes then reconcile. Most commands
//! therefore send their request, and then watch the list of agents until the outcome shows. A name
//! stands for a single agent, or for a service with several replicas.

mod fields;
mod images;
mod lifecycle;
mod log;
pub(super) mod message;
mod networks;
mod open;
mod services;
mod show;
mod traffic;
mod update;
mod uptime;

use std::{
    ops::ControlFlow,
    time::{Duration, Instant},
};

use covey_node::control::{
    ExplainAgent, GetAgentSpec, GetStatus, ListAgents, PreviewAgent, RemoveAgent, ResumeAgent,
    StartAgent, Topic,
};
use covey_node_logic::{
    node::{AgentHealth, AgentView, CandidateView, PlacementView},
    problems::ProblemView,
};
use covey_os::clock;
use covey_types::{
    Name, Wall,
    agent::{AgentKind, AgentPhase, AgentSpec, Port, Runtime, ServiceAction},
    alert::{ProblemSeverity, Subject},
};

use self::lifecycle::Change;
use super::{
    CliError, CliResult,
    args::{AgentVerb, EverydayVerb, StartArgs},
    away,
    client::{Client, RESPONSE_TIMEOUT, TopicTable},
    data, find_node, mcp, moves, node,
    out::{Out, table},
    spec,
    text::{self, NodeNameTable},
    unprotected, wait,
};

/// Margin beyond the start timeout of the agent, for placement and replication of the command.
const START_MARGIN: Duration = Duration::from_secs(20);
/// Margin per further replica, because replicas that start together share the CPUs.
const REPLICA_MARGIN: Duration = Duration::from_secs(1);

/// Time for which a program without a readiness check must run before its start counts as a
/// success. supervisord calls this `startsecs`.
const TRIAL_TIME: Duration = Duration::from_secs(1);

/// Executes a subcommand of `covey agent`.
pub(super) async fn run(client: &Client, out: &Out, verb: AgentVerb) -> CliResult<()> {
    match verb {
        AgentVerb::Everyday(verb) => everyday(client, out, verb).await,
        AgentVerb::Update(verb) => update::run(client, out, verb).await,
        AgentVerb::Call(args) => message::call(client, out, args).await,
        AgentVerb::Broadcast(args) => message::broadcast(client, out, args).await,
        AgentVerb::Result { handle, wait } => message::result(client, out, handle, wait).await,
        AgentVerb::Why { name } => explain(client, out, &name).await,
        AgentVerb::Tools { name, search } => mcp::tools(client, out, name, search).await,
    }
}

/// Executes a command that also works without the noun `agent`.
pub(super) async fn everyday(client: &Client, out: &Out, verb: EverydayVerb) -> CliResult<()> {
    for name in away::changed_agents(&verb) {
        away::confirm(client, out, name).await?;
    }

    match verb {
        EverydayVerb::Start(args) => match (args.existing_agent(), &args.service) {
            (Some(_), Some(service)) => {
                services::act(client, out, args.name.as_slice(), service, ServiceAction::Start)
                    .await
            }
            (Some(name), None) => resume(client, out, name, args.wait).await,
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
        EverydayVerb::Rm { names, force } => remove(client, out, names, force).await,
        EverydayVerb::Ls => list(client, out).await,
        EverydayVerb::Show { name } => show::run(client, out, &name).await.map(drop),
        EverydayVerb::Logs(args) => log::run(client, out, args).await,
        EverydayVerb::Move(args) => moves::relocate(client, out, args).await,
        EverydayVerb::Open { name } => open::run(client, out, name.as_ref()).await,
        EverydayVerb::Uptime { name, since } => uptime::run(client, out, name, since).await,
        EverydayVerb::Url { name } => url(client, out, &name).await,
    }
}

/// Removes agents. Stops at the first failure.
async fn remove(client: &Client, out: &Out, names: Vec<Name>, force: bool) -> CliResult<()> {
    check_names(client, &names).await?;

    for name in names {
        client.request(&RemoveAgent { name: name.clone(), force }).await?;
        if !out.json {
            out.line(&format!("removed {name}"));
        }
    }

    if out.json {
        out.done("removed");
    }
    Ok(())
}

/// Refuses a list of agents with an unknown name, before the first one is changed.
async fn check_names(client: &Client, names: &[Name]) -> CliResult<()> {
    // The first name needs no check: if it is unknown, its request fails before any change.
    let [first, further @ ..] = names else { return Ok(()) };

    for name in further {
        if !instances(client, name).await?.is_empty() {
            continue;
        }

        // `covey stop wiki db` probably means the service `db` of the stack `wiki`.
        let is_service_of_first = instances(client, first).await?.iter().any(|agent| {
            let Runtime::Project(project) = &agent.runtime else { return false };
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

/// Returns the agent of this name, or the replicas of the service of this name.
async fn instances(client: &Client, name: &Name) -> CliResult<Vec<AgentView>> {
    let mut agents = client.request(&ListAgents {}).await?;
    agents.retain(|agent| agent.id == *name || agent.replica_of.as_ref() == Some(name));
    Ok(agents)
}

/// Returns the names of the replicas of a service. Any other name is left to the node to resolve.
async fn instance_names(client: &Client, name: &Name) -> CliResult<Vec<Name>> {
    let agents = instances(client, name).await?;
    if agents.is_empty() {
        return Ok(vec![name.clone()]);
    }
    Ok(agents.into_iter().map(|agent| agent.id).collect())
}

/// Starts a stopped agent or service again, and waits until it runs.
async fn resume(client: &Client, out: &Out, name: &Name, wait: Option<Duration>) -> CliResult<()> {
    let agents = instances(client, name).await?;
    if agents.is_empty() {
        let remedy = format!("a new one needs a program: `covey start {name} -- PROGRAM`");
        return Err(CliError::Failed(format!("there is no agent {name}; {remedy}")));
    }

    let spec = client.request(&GetAgentSpec { name: name.clone() }).await?;
    client.request(&ResumeAgent { name: name.clone() }).await?;

    let stop_ms = agents.iter().map(|agent| agent.stop_ms).max().unwrap_or(0);
    let wait = wait.unwrap_or(START_MARGIN + Duration::from_millis(spec.limits.start_ms + stop_ms));
    if wait.is_zero() {
        out.done(&format!("starting {name}"));
        return Ok(());
    }

    let deadline = Instant::now() + wait;
    for agent in &agents {
        // A running instance satisfies the wait. The wait ignores any other instance from before
        // this start, because its exit is not the result of this start.
        let is_already_running = agent.phase == Some(AgentPhase::Running);
        let instance_to_ignore = if is_already_running { None } else { Some(agent) };

        let remaining = deadline.saturating_duration_since(Instant::now());
        let started =
            wait_for(client, out, &agent.id, instance_to_ignore, remaining, is_running).await?;

        if !is_already_running && lacks_readiness_check(&spec) {
            check_trial(client, &started).await?;
        }
    }

    out.done(&format!("{name} runs"));
    Ok(())
}

fn is_running(agent: &AgentView) -> bool {
    agent.should_run && agent.phase == Some(AgentPhase::Running)
}

async fn list(client: &Client, out: &Out) -> CliResult<()> {
    let agents = client.request(&ListAgents {}).await?;
    let names = node::names_for(client, out).await?;
    let problems = client.request(&GetStatus {}).await?.problems;

    out.result(&agents, || {
        // Agents that need attention come first.
        let mut rows = agents.clone();
        rows.sort_by_key(|agent| !needs_attention(agent, &problems));
        agent_table(&rows, &names, clock::wall())
    });
    Ok(())
}

/// Returns `true` for an agent that fails, cannot start, or has a problem other than a notice.
fn needs_attention(agent: &AgentView, problems: &[ProblemView]) -> bool {
    if matches!(agent.health, AgentHealth::Unhealthy | AgentHealth::Waiting) {
        return true;
    }

    problems.iter().any(|problem| {
        let Subject::Agent(name) = &problem.subject else { return false };
        let concerns_agent = *name == agent.id || agent.replica_of.as_ref() == Some(name);
        concerns_agent && problem.severity != ProblemSeverity::Notice
    })
}

/// Shows an agent or a service. The exit code reports whether the agent, or every replica, runs.
pub(super) async fn status(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    let agents = show::run(client, out, name).await?;
    if agents.iter().all(is_running) { Ok(()) } else { Err(CliError::UNHEALTHY) }
}

/// Prints the addresses at which this computer reaches the agent, one per line.
async fn url(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    let addresses = addresses(client, name).await?;
    let reply = serde_json::json!({ "url": addresses.first(), "addresses": addresses });
    out.result(&reply, || addresses.join("\n"));
    Ok(())
}

/// Returns the address that a browser opens.
pub(super) async fn web_address(client: &Client, name: &Name) -> CliResult<String> {
    let mut addresses = addresses(client, name).await?.into_iter();
    addresses.find(|address| address.starts_with("http://")).ok_or_else(|| {
        CliError::Failed(format!(
            "{name} has no port for HTTP; `covey url {name}` prints the others"
        ))
    })
}

/// Returns the addresses of an agent, at least one.
async fn addresses(client: &Client, name: &Name) -> CliResult<Vec<String>> {
    let agents = instances(client, name).await?;
    let Some(agent) = agents.first() else {
        return Err(CliError::Failed(format!("there is no agent {name}")));
    };

    let addresses = addresses_at(client, name, agent)?;
    if addresses.is_empty() {
        return Err(CliError::Failed(no_address_reason(name, agent)));
    }

    Ok(addresses)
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
        Runtime::Project(_) if !agent.remote_ports.is_empty() => {
            format!("the ports of {name} are open only on the computer that runs it")
        }
        Runtime::Builtin { .. } | Runtime::Program(_) | Runtime::Project(_) => {
            format!("{name} has no port; start it with `--port` or `--tcp`, and `--replace`")
        }
    }
}

/// Returns the addresses of an agent's ports, starting with `http://NAME.localhost`.
fn addresses_at(client: &Client, name: &Name, agent: &AgentView) -> CliResult<Vec<String>> {
    let mut addresses = Vec::new();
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
        return "No agents yet. Start one: covey start adder --builtin counter\n\
                To take over your stacks from Docker Compose: covey adopt"
            .to_owned();
    }

    let mut rows = Vec::new();
    for agent in agents {
        rows.push(vec![
            agent.id.to_string(),
            text::agent_state(agent).to_owned(),
            text::or_dash(agent.node.map(|node| names.of(node))),
            text::or_dash(agent.pin.map(|node| names.of(node))),
            agent.restarts.to_string(),
            text::or_dash(agent.since.map(|since| text::ago(now, since))),
            traffic::kind(agent),
            text::or_dash(traffic::figures(agent).first()),
            text::or_dash(agent.last_exit.as_ref().map(|exit| &exit.reason)),
        ]);
    }

    let header =
        ["NAME", "STATE", "NODE", "PINNED", ">RESTARTS", ">SINCE", "KIND", "TRAFFIC", "LAST EXIT"];
    table(&header, &rows)
}

/// Starts an agent and waits until it runs.
async fn start(client: &Client, out: &Out, args: &StartArgs) -> CliResult<()> {
    let spec = prepare_spec(client, out, args).await?;
    let needs_trial = lacks_readiness_check(&spec);
    let agent_name = spec.name.clone();
    let is_on_lan = Port::is_any_on_lan(&spec.ports);
    let start_time =
        Duration::from_millis(spec.limits.start_ms) + REPLICA_MARGIN * (spec.replica_count() - 1);

    let pin = match &args.on {
        Some(text) => Some(find_node::member(client, text).await?),
        None => None,
    };
    if args.place.plan {
        print_placement(out, &client.request(&PreviewAgent { spec, pin }).await?);
        return Ok(());
    }

    // Note what runs before the request, so that an old instance is not mistaken for the new one.
    let agents = client.request(&ListAgents {}).await?;
    let names: Vec<Name> = spec.instances().collect();
    let previous = |name: &Name| agents.iter().find(|agent| agent.id == *name);
    let old_version = update::version_to_replace(client, args, &agent_name).await;

    let stop_ms = names.iter().filter_map(previous).map(|agent| agent.stop_ms).max();
    let stop_time = Duration::from_millis(stop_ms.unwrap_or(0));
    let wait = args.wait.unwrap_or(START_MARGIN + start_time + stop_time);

    if let Some(folder) = &args.data.data_from {
        data::start(client, spec, pin, folder).await?;
        unprotected::print_uncopied(client, out, &agent_name).await?;
    } else {
        let request = StartAgent {
            spec,
            pin,
            replace: Some(args.replace),
            wait_for_quorum_ms: Some(text::millis(args.wait_for_quorum)),
        };
        client.request_within(&request, RESPONSE_TIMEOUT + args.wait_for_quorum).await?;
    }

    if wait.is_zero() {
        out.done(&format!("starting {agent_name}"));
        return Ok(());
    }

    update::follow(client, out, &agent_name, old_version, args.wait).await?;

    let deadline = Instant::now() + wait;
    for name in &names {
        let remaining = deadline.saturating_duration_since(Instant::now());
        let outdated = previous(name).filter(|agent| update::needs_new_instance(agent, pin));
        let agent = wait_for(client, out, name, outdated, remaining, is_running).await?;

        // Only the first replica gets a trial, since all replicas run the same program.
        if needs_trial && names.first() == Some(name) {
            check_trial(client, &agent).await?;
        }
        print_started(client, out, &agent, names.len()).await?;
    }

    if is_on_lan {
        out.note(&format!("everybody on your network can open {agent_name}"));
    }
    Ok(())
}

/// Builds the specification from the arguments, and uploads its folders and large files.
async fn prepare_spec(client: &Client, out: &Out, args: &StartArgs) -> CliResult<AgentSpec> {
    let mut spec = spec::from_args(args)?;
    if let Some(keepers) = find_node::audience(client, &args.place.keepers).await? {
        spec.placement.keepers = keepers;
    }

    spec::describe_files(&spec).iter().for_each(|line| out.note(line));
    spec::container::describe_volumes(&spec).iter().for_each(|line| out.note(line));

    spec::folders::send(client, out, &mut spec, &args.file).await?;
    spec::store_large_files(client, &mut spec).await?;
    Ok(spec)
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
        let addresses = addresses.join(", ");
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

/// Fails if an agent that has begun to run crashes within [`TRIAL_TIME`].
async fn check_trial(client: &Client, initial_view: &AgentView) -> CliResult<()> {
    tokio::time::sleep(TRIAL_TIME).await;

    let agents = client.request(&ListAgents {}).await?;
    if let Some(agent) = agents.iter().find(|agent| agent.id == initial_view.id)
        && has_crashed(initial_view, agent)
    {
        let message = text::describe_exit(&agent.id, "crashing", agent.last_exit.as_ref());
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

/// Waits until a new instance of the agent, other than `before`, satisfies `is_done`.
pub(super) async fn wait_for(
    client: &Client,
    out: &Out,
    name: &Name,
    before: Option<&AgentView>,
    limit: Duration,
    is_done: impl Fn(&AgentView) -> bool,
) -> CliResult<AgentView> {
    let check = |agents: &TopicTable<AgentView>| {
        let Some(agent) = agents.rows.get(name.as_str()) else {
            return ControlFlow::Continue(format!("{name} is not listed yet"));
        };

        // An instance is recognised by its node and its `since` time.
        let is_new =
            before.is_none_or(|before| before.node != agent.node || before.since != agent.since);

        match agent.phase {
            Some(_) if is_new && is_done(agent) => ControlFlow::Break(Ok(agent.clone())),
            Some(AgentPhase::Failed | AgentPhase::Finished) if is_new => {
                let text =
                    text::describe_exit(name, text::agent_state(agent), agent.last_exit.as_ref());
                ControlFlow::Break(Err(CliError::Failed(text)))
            }
            None => ControlFlow::Continue(format!(
                "{name} has no node yet: {}",
                agent.waiting.join("; ")
            )),
            Some(_) => ControlFlow::Continue(format!("{name} is {}", text::agent_state(agent))),
        }
    };

    wait::until(client, out, &Topic::Agents, limit, check).await
}

/// Explains the placement of an agent, or of each replica of a service.
async fn explain(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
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

/// Prints the reasons why an agent waits, if any, and then the table of the candidate nodes.
fn print_placement(out: &Out, reply: &PlacementView) {
    out.result(reply, || {
        let rows: Vec<_> = reply.candidates.iter().map(candidate_row).collect();

        let mut lines: Vec<_> = reply.waiting.iter().map(ToString::to_string).collect();
        lines.push(table(&["NODE", "AGENT", ">COPIES", ">SCORE", "EXCLUDED"], &rows));
        lines.join("\n")
    });
}

fn candidate_row(candidate: &CandidateView) -> Vec<String> {
    let hosts = if candidate.hosts { "here" } else { "-" };
    let excluded =
        if candidate.excluded.is_empty() { "-".to_owned() } else { candidate.excluded.join("; ") };

    vec![
        candidate.name.clone(),
        hosts.to_owned(),
        candidate.colocated_replicas.to_string(),
        rating(candidate),
        excluded,
    ]
}

/// Formats the placement criterion: the score of the node, or its asking price.
fn rating(candidate: &CandidateView) -> String {
    match (candidate.score, candidate.ask) {
        (None, _) => "-".to_owned(),
        (Some(_), Some(ask)) => format!("{} credits/s", node::thousandths(u64::from(ask.get()))),
        (Some(score), None) => score.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use covey_types::{
        NodeId,
        agent::{AgentExit, ExitReason},
    };

    use super::*;

    #[test]
    fn start_fails_if_the_program_crashes_during_its_trial() {
        let view = |phase: &str, restarts: u32, code: i32| -> AgentView {
            let reason = ExitReason::Exited { code };
            let view = serde_json::json!({
                "id": "a", "runtime": { "kind": "builtin", "agent": "echo" }, "ports": [],
                "capabilities": [], "restart": {}, "stop_ms": 0, "should_run": true,
                "owner": NodeId([1; 32]), "waiting": [], "phase": phase, "restarts": restarts,
                "last_exit": AgentExit { reason, tail: Vec::new(), handling: false },
                "health": "healthy",
            });
            serde_json::from_value(view).unwrap()
        };
        let initial_view = view("running", 1, 1);

        assert!(has_crashed(&initial_view, &view("running", 2, 1)));
        assert!(has_crashed(&initial_view, &view("finished", 1, 1)));
        assert!(!has_crashed(&initial_view, &view("finished", 1, 0)));
        assert!(!has_crashed(&initial_view, &initial_view));
    }
}
