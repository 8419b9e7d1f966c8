//! Implements `covey node` and `covey status`.
//!
//! On its own, `covey node` runs a node without a window. With a verb, it inspects or manages the
//! members of the cluster. Other commands also use this module to fetch the names of the members.

mod exposure;
mod failover;
mod headless;
mod listing;
mod retirement;
mod scheduling;
pub(super) mod store;
mod succession;
mod versions;

use covey_backup::GetBackup;
use covey_node::control::{
    FreezePlacement, GetStatus, LabelNode, ListNodes, NamePerson, ReadNodeLog, RenameNode,
    ReplaceToken, RevokeMember, SetHome, SetPortable, SetPrograms, SetRole, WakeNode,
};
use covey_node_logic::{
    node::{FreezeView, NetworkView, StatusView, VerdictView},
    problems::{ProblemView, Remedy},
};
use covey_os::clock;
use covey_types::{agent::ProgramPolicy, certificate::Role, credits::Ask, uplink::Witness};

pub(super) use self::headless::termination_signal;
use super::{
    CliError, CliResult,
    args::{NodeArgs, NodeSelector, NodeVerb, PortableChoice},
    backup_age,
    client::{self, Client},
    find_node, management, moves,
    out::Out,
    pairing, reserved,
    shutdown::stop,
    sync_replication,
    text::{self, NodeNameTable},
};

/// Runs a headless node or, given a subcommand such as `ls`, executes that.
pub(super) async fn run(selector: &NodeSelector, out: &Out, args: NodeArgs) -> CliResult<()> {
    let Some(verb) = args.verb else {
        return Box::pin(headless::run(selector.options()?, args, out)).await;
    };

    match verb {
        NodeVerb::Ls => members(&selector.client()?, out).await,
        NodeVerb::Show { node } => show(&selector.client()?, out, node.as_deref()).await,
        NodeVerb::Nearby => pairing::nearby(&selector.client()?, out).await,
        NodeVerb::Requests => pairing::requests(&selector.client()?, out).await,
        NodeVerb::Ask(ask) => pairing::ask(&selector.client()?, out, ask).await,
        NodeVerb::Withdraw => pairing::withdraw(&selector.client()?, out).await,
        NodeVerb::Refuse { node } => pairing::refuse(&selector.client()?, out, &node).await,
        NodeVerb::Invite { role, ttl, reusable } => {
            pairing::invite(&selector.client()?, out, role, ttl, reusable).await
        }
        NodeVerb::Uninvite { id, all } => {
            pairing::uninvite(&selector.client()?, out, id, all).await
        }
        NodeVerb::Leave { force } => pairing::leave(&selector.client()?, out, force).await,
        NodeVerb::Role { node, role: new_role } => {
            set_role(&selector.client()?, out, &node, new_role).await
        }
        NodeVerb::Retire { node, dry_run } => {
            retirement::run(&selector.client()?, out, &node, dry_run).await
        }
        NodeVerb::Revoke { node, force, lost: false } => {
            revoke(&selector.client()?, out, &node, force).await
        }
        NodeVerb::Revoke { node, force, lost: true } => {
            exposure::remove_lost(&selector.client()?, out, &node, force).await
        }
        NodeVerb::Exposure { node } => exposure::show(&selector.client()?, out, &node).await,
        NodeVerb::Successor { node, yes } => succession::run(selector, out, node, yes).await,
        NodeVerb::ReplaceToken => replace_token(&selector.client()?, out).await,
        NodeVerb::Manage { choice } => management::run(&selector.client()?, out, choice).await,
        NodeVerb::Allow { programs, computer } => {
            set_program_policy(&computer.direct(&selector.client()?).await?, out, programs).await
        }
        NodeVerb::Portable { choice, computer } => {
            set_portable(&computer.direct(&selector.client()?).await?, out, choice).await
        }
        NodeVerb::Home { forget } => {
            set_home(&selector.client()?, out, SetHome { home: !forget }).await
        }
        NodeVerb::Rename { name, computer } => {
            rename(&computer.direct(&selector.client()?).await?, out, name).await
        }
        NodeVerb::Person { name, at, none: _ } => {
            name_person(&selector.client()?, out, name, at.as_deref()).await
        }
        NodeVerb::Label { labels, none: _, computer } => {
            set_labels(&computer.direct(&selector.client()?).await?, out, labels).await
        }
        NodeVerb::Cordon { node } => {
            let is_cordoned = true;
            scheduling::cordon(&selector.client()?, out, &node, is_cordoned).await
        }
        NodeVerb::Uncordon { node } => {
            let is_cordoned = false;
            scheduling::cordon(&selector.client()?, out, &node, is_cordoned).await
        }
        NodeVerb::Drain(args) => moves::drain(&selector.client()?, out, args).await,
        NodeVerb::Wake { node } => wake(&selector.client()?, out, &node).await,
        NodeVerb::Freeze => {
            scheduling::freeze(&selector.client()?, out, FreezePlacement { on: true }).await
        }
        NodeVerb::Unfreeze => {
            scheduling::freeze(&selector.client()?, out, FreezePlacement { on: false }).await
        }
        NodeVerb::Logs { node, lines, search } => {
            log(&selector.client()?, out, node.as_deref(), lines, search).await
        }
        NodeVerb::WhatIf { node } => failover::what_if(&selector.client()?, out, &node).await,
        NodeVerb::Drill { node, yes } => {
            failover::drill(&selector.client()?, out, &node, yes).await
        }
        NodeVerb::Rebalance { verb } => scheduling::rebalance(&selector.client()?, out, verb).await,
        NodeVerb::Store { verb } => store::run(&selector.options()?, out, &verb).await,
        NodeVerb::Stop { force } => {
            stop(&selector.client()?, out, &selector.data_folder()?, force).await?;
            out.done("Covey has stopped on this computer");
            Ok(())
        }
    }
}

/// Prints the status, and fails with `CliError::UNHEALTHY` if there is a problem. Notices, the less
/// urgent problems, don't count.
pub(super) async fn status(client: &Client, out: &Out) -> CliResult<()> {
    let status = client.request(&GetStatus {}).await?;
    let names = names_for(client, out).await?;
    let reservations = reserved::current(client).await;

    let mut lines = vec![status_text(&status, &names)];
    // A program may have the right to read the status, but not the state of the backup.
    if !out.json
        && let Ok(backup) = client.request(&GetBackup {}).await
    {
        lines.push(backup_age::status_line(&backup, clock::wall()));
    }
    lines.extend(reservations.iter().map(|view| reserved::status_line(view, &names)));
    out.result(&status, || lines.join("\n"));

    // The status is still of use to a program that may not list the agents.
    let all_agents = None;
    let _ = sync_replication::print(client, out, all_agents).await;

    let is_healthy = status.problems.iter().all(ProblemView::is_notice);
    if is_healthy { Ok(()) } else { Err(CliError::UNHEALTHY) }
}

/// Formats a problem: its summary, its detail, the commands that would fix it, and one line for
/// each kind of consequence.
pub(super) fn problem_lines(problem: &ProblemView) -> Vec<String> {
    if problem.dismissed {
        return vec![format!("dismissed {}", problem.text)];
    }

    let kind_label = if problem.is_notice() { "notice " } else { "problem" };
    let since = match problem.since {
        Some(since) => format!(" (since {})", text::format_time(since)),
        None => String::new(),
    };
    let mut lines = vec![format!("{kind_label}   {}{since}", problem.text)];
    if !problem.detail.is_empty() {
        lines.push(format!("          {}", problem.detail));
    }

    if let Some(next) = &problem.next {
        lines.push(format!("          {}", next.sentence(clock::wall())));
    }
    lines.extend(remedy_lines(problem));

    for alike in problem.consequences.chunk_by(|a, b| a.kind == b.kind) {
        let [first, others @ ..] = alike else { continue };
        let rest = match others.len() {
            0 => String::new(),
            count => format!(" (and {count} more: `covey problem ls`)"),
        };
        lines.push(format!("          - {}{rest}", first.text));
        lines.extend(remedy_lines(first).iter().map(|line| format!("  {line}")));
    }

    lines
}

fn remedy_lines(problem: &ProblemView) -> Vec<String> {
    let mut lines = Vec::new();
    for Remedy { label, line, snapshot_taken, .. } in &problem.remedies {
        let snapshot = match snapshot_taken {
            Some(taken) => format!(" from the snapshot of {}", text::format_time(*taken)),
            None => String::new(),
        };
        lines.push(format!("          {label}{snapshot}: {line}"));
    }

    lines
}

/// Formats the status: first everything that needs a person, then the figures of the cluster.
pub(super) fn status_text(status: &StatusView, names: &NodeNameTable) -> String {
    let StatusView { name, cluster_name, role, version, .. } = status;
    let mut lines = vec![status.headline.clone(), status.summary.clone()];
    if let Some(VerdictView { text, is_complete, .. }) = &status.verdict {
        let hint = if *is_complete {
            ""
        } else {
            " `covey node what-if COMPUTER` says why."
        };
        lines.push(format!("{text}{hint}"));
    }
    lines.push(String::new());

    lines.extend(status.problems.iter().flat_map(problem_lines));
    for question in &status.questions {
        let id = question.id;
        let text = question.text.as_str();
        lines.push(format!("question  {id}: {text} (`covey question answer {id}`)"));
    }

    lines.extend([
        format!("computer  {name}, {}, version {version}", text::role(*role)),
        format!("cluster   {cluster_name}"),
        format!("computers {} of {} alive", status.nodes_alive, status.nodes_known),
        format!("agents    {} of {} running", status.agents_running, status.agents_known),
    ]);
    if status.converged < status.nodes_alive {
        lines.push(format!("in sync   {} of {} computers", status.converged, status.nodes_alive));
    }

    // Without a router, a node cannot tell another member's failure from the failure of its own
    // network, so failover is slower. That does not matter to a single node.
    if status.nodes_known > 1 && status.witness == Witness::None {
        lines.push(format!("router    {}", status.witness.description()));
    }
    if let Some(NetworkView { name, home }) = &status.network {
        lines.push(format!("network   {name}: {}", if *home { "home" } else { "not home" }));
    }
    if status.away {
        let remedy = "if this is your home network, run `covey node home`";
        lines.push(format!("away      agents of others do not run here; {remedy}"));
    }
    if let Some(FreezeView { by, since }) = status.frozen {
        let since = text::format_time(since);
        lines.push(format!("placement frozen by {} at {since}", names.of(by)));
    }
    if status.nodes_known == 1 {
        lines.push(
            "hint      add a second computer with `covey node nearby` or `covey node invite`"
                .into(),
        );
    }

    lines.join("\n")
}

/// Prints the details of the member with this name or id; `None` selects this node.
async fn show(client: &Client, out: &Out, member: Option<&str>) -> CliResult<()> {
    let nodes = client.request(&ListNodes {}).await?;
    let found = match member {
        Some(member) => {
            let id = find_node::node(member, &find_node::named(&nodes))?;
            nodes.iter().find(|node| node.id == id)
        }
        None => nodes.iter().find(|node| node.this),
    };
    let node = found.ok_or_else(|| {
        CliError::Failed(
            "that computer isn't in the cluster; `covey nodes` lists your computers".to_owned(),
        )
    })?;

    out.result(node, || listing::details(node, clock::wall()));
    Ok(())
}

pub(super) async fn members(client: &Client, out: &Out) -> CliResult<()> {
    let nodes = client.request(&ListNodes {}).await?;
    out.result(&nodes, || {
        let mut parts = vec![listing::node_table(&nodes, clock::wall())];
        parts.extend(versions::behind_line(&nodes));
        parts.join("\n\n")
    });
    Ok(())
}

/// Formats the price that a node asks for the work of agents.
pub(super) fn price(ask: Ask) -> String {
    format!("{} credits a second", thousandths(u64::from(ask.get())))
}

/// Formats an amount in thousandths of a credit as credits: 1,500 becomes "1.500".
pub(super) fn thousandths(amount: u64) -> String {
    format!("{}.{:03}", amount / 1_000, amount % 1_000)
}

/// Fetches the names of all members.
pub(super) async fn names(client: &Client) -> CliResult<NodeNameTable> {
    let nodes = client.request(&ListNodes {}).await?;
    Ok(NodeNameTable::new(nodes))
}

/// Fetches the names of all members, except with `--json`, whose output contains ids instead.
pub(super) async fn names_for(client: &Client, out: &Out) -> CliResult<NodeNameTable> {
    if out.json {
        Ok(NodeNameTable::default())
    } else {
        names(client).await
    }
}

async fn rename(client: &Client, out: &Out, name: String) -> CliResult<()> {
    let text = format!("renamed {} to {name}", client.computer());
    client.change(out, &RenameNode { name }, &text).await
}

async fn name_person(
    client: &Client,
    out: &Out,
    name: Option<String>,
    computer: Option<&str>,
) -> CliResult<()> {
    let node = match computer {
        Some(computer) => Some(find_node::member(client, computer).await?),
        None => None,
    };

    let text = text::person_named(name.as_deref(), computer.unwrap_or("this computer"));
    client
        .change(out, &NamePerson { name, node, device: None }, &text)
        .await
}

async fn set_labels(client: &Client, out: &Out, labels: Vec<(String, String)>) -> CliResult<()> {
    client
        .change(out, &LabelNode { labels: labels.into_iter().collect() }, "labels set")
        .await
}

async fn set_program_policy(client: &Client, out: &Out, programs: ProgramPolicy) -> CliResult<()> {
    let text = match programs {
        ProgramPolicy::Own => "does not accept agents from other computers",
        ProgramPolicy::Cluster => "accepts agents from other computers",
        ProgramPolicy::Confined => "accepts confined agents and containers from other computers",
    };
    let text = format!("{} {text}", client.computer());
    client.change(out, &SetPrograms { programs }, &text).await
}

async fn set_portable(client: &Client, out: &Out, choice: PortableChoice) -> CliResult<()> {
    let (portable, text) = match choice {
        PortableChoice::On => (Some(true), "is portable"),
        PortableChoice::Off => (Some(false), "is fixed"),
        PortableChoice::Auto => (None, "is portable if it has a battery"),
    };
    let text = format!("{} {text}", client.computer());
    client.change(out, &SetPortable { portable }, &text).await
}

/// Marks or unmarks the current network as a home network, outside of which a laptop is "away".
async fn set_home(client: &Client, out: &Out, request: SetHome) -> CliResult<()> {
    let text = if request.home {
        "this network is a home"
    } else {
        "this network is no home"
    };
    client.change(out, &request, text).await
}

async fn revoke(client: &Client, out: &Out, member: &str, force: bool) -> CliResult<()> {
    let node = find_node::member(client, member).await?;

    // This can take long, because a running node hands its agents over first.
    client
        .request_within(&RevokeMember { node, force, lost: false }, client::MAX_TIMEOUT)
        .await?;
    out.done(&format!("removed {member} from the cluster"));
    Ok(())
}

async fn replace_token(client: &Client, out: &Out) -> CliResult<()> {
    // The token is not printed, because the output may end up in a log.
    client.request(&ReplaceToken {}).await?;
    out.done("replaced the access token; `covey open` opens the panel with the new one");
    Ok(())
}

async fn set_role(client: &Client, out: &Out, member: &str, role: Role) -> CliResult<()> {
    let node = find_node::member(client, member).await?;
    let text = format!("changed the role of {member} to {}", text::role(role));
    client.change(out, &SetRole { node, role }, &text).await
}

async fn wake(client: &Client, out: &Out, member: &str) -> CliResult<()> {
    let node = find_node::member(client, member).await?;
    let text = format!("sent a wake-up signal to {member}; `covey node ls` shows when it is up");
    client.change(out, &WakeNode { node }, &text).await
}

/// Prints the newest log lines of the member with this name or id; `None` selects this node.
async fn log(
    client: &Client,
    out: &Out,
    member: Option<&str>,
    lines: u32,
    search: Option<String>,
) -> CliResult<()> {
    let node = match member {
        Some(member) => find_node::member(client, member).await?,
        None => client.request(&GetStatus {}).await?.node,
    };

    let request = ReadNodeLog { node, lines: Some(lines), search };
    client.show(out, &request, |lines| lines.join("\n")).await
}

/// Implements `covey api`: sends any control command, such as `node.wake`, and prints the reply.
pub(super) async fn api(
    client: &Client,
    out: &Out,
    command: &str,
    arguments: &serde_json::Value,
) -> CliResult<()> {
    let reply = client.call(command, arguments, client::MAX_TIMEOUT).await?;
    out.text(&format!("{reply:#}"));
    Ok(())
}
