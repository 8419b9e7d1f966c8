//! Implements the commands for joining a cluster and admitting nodes.
//!
//! There are two ways into a cluster. A node can send a *join request* to a member, its *host*.
//! Both computers then show a code, which a person compares and confirms on each side. Or a member
//! creates an *invite*, a link that admits a node without further approval. An invite that admits
//! any number of nodes is called a join key.

use std::{
    io::{self, IsTerminal as _},
    ops::ControlFlow,
    time::Duration,
};

use covey_node::{
    base::invite::InviteLink,
    control::{
        Accept, ConfirmCode, Dial, GetJoinPlan, GetPairing, GetStatus, Invite, Join, LeaveCluster,
        ListNodes, Refuse, RequestJoin, RevokeInvite, Topic, Withdraw,
    },
};
use covey_node_logic::{
    node::NodeView,
    pairing::{OwnRequestPhase, OwnRequestView, PairingView},
};
use covey_os::clock;
use covey_types::{
    NodeId,
    agent::ProgramPolicy,
    certificate::Role,
    node_summary::{RequestProgress, RequestView},
};

use super::{
    CliError, CliResult, archive,
    args::{AskArgs, JoinArgs},
    client::{Client, TopicTable},
    find_node, management,
    out::{Out, table},
    text, wait,
};

/// How long to wait after connecting for the "hello" with which the other node introduces itself.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for the other node's part of the pairing code, or for admission by invite.
const CODE_TIMEOUT: Duration = Duration::from_secs(15);
/// Timeout for a person's answer; join requests expire after two minutes.
const PERSON_TIMEOUT: Duration = Duration::from_secs(125);

/// Lists the nodes that this node has discovered, and that it could ask to join.
pub(super) async fn nearby(client: &Client, out: &Out) -> CliResult<()> {
    let pairing = client.request(&GetPairing {}).await?;
    out.result(&pairing.nearby, || nearby_text(&pairing));
    Ok(())
}

pub(super) fn nearby_text(pairing: &PairingView) -> String {
    if pairing.nearby.is_empty() {
        return "No computers found. Start Covey on another computer of this network, or join by \
                address: covey join 192.168.1.7"
            .to_owned();
    }

    let now = clock::wall();
    let mut rows = Vec::new();
    for node in &pairing.nearby {
        rows.push(vec![
            node.name.clone(),
            node.cluster_name.clone(),
            node.members.to_string(),
            node.os.clone(),
            text::ago(now, node.seen),
        ]);
    }

    table(&["NAME", "CLUSTER", ">COMPUTERS", "OS", ">SEEN"], &rows)
}

/// Lists the join requests that wait for an answer, and the open invites.
pub(super) async fn requests(client: &Client, out: &Out) -> CliResult<()> {
    let pairing = client.request(&GetPairing {}).await?;
    let reply = serde_json::json!({ "requests": pairing.requests, "invites": pairing.invites });
    out.result(&reply, || requests_text(&pairing));
    Ok(())
}

pub(super) fn requests_text(pairing: &PairingView) -> String {
    let now = clock::wall();
    let mut parts = Vec::new();

    if pairing.requests.is_empty() {
        parts.push("No join requests.".to_owned());
    } else {
        let mut rows = Vec::new();
        for request in &pairing.requests {
            let code = code(&request.digits, &request.words);
            let time_left = text::ago(request.expires, now);
            rows.push(vec![request.name.clone(), code, time_left]);
        }
        parts.push(table(&["NAME", "CODE", ">LEFT"], &rows));
    }

    if !pairing.invites.is_empty() {
        let mut rows = Vec::new();
        for invite in &pairing.invites {
            let time_left = text::ago(invite.expires, now);
            let admits = if invite.reusable { "any number" } else { "one" }.to_owned();
            let role = text::role(invite.role).to_owned();
            rows.push(vec![invite.id.clone(), admits, role, time_left]);
        }
        parts.push(table(&["INVITE", "ADMITS", "ROLE", ">LEFT"], &rows));
    }

    parts.join("\n\n")
}

/// Formats the pairing code as both screens show it: two groups of three digits, then the words.
pub(super) fn code(digits: &str, words: &[String]) -> String {
    let (first, last) = digits.split_at_checked(3).unwrap_or((digits, ""));
    format!("{first} {last}  {}", words.join(" "))
}

/// Prints the *join plan*: which parts of this node's state it would take along into another
/// cluster, and which parts would only be archived.
async fn show_plan(client: &Client, out: &Out) -> CliResult<()> {
    client.show(out, &GetJoinPlan {}, archive::plan).await
}

/// Prints the join plan as a warning, if this node would lose state by changing its cluster.
async fn warn_of_lost_state(client: &Client, out: &Out) -> CliResult<()> {
    let plan = client.request(&GetJoinPlan {}).await?;
    if archive::has_state(&plan) {
        out.note(&archive::plan(&plan));
    }
    Ok(())
}

/// Implements `covey node ask`, which sends a join request to a nearby node.
pub(super) async fn ask(client: &Client, out: &Out, args: AskArgs) -> CliResult<()> {
    if args.dry_run {
        return show_plan(client, out).await;
    }

    let pairing = client.request(&GetPairing {}).await?;
    let nearby: Vec<_> = pairing
        .nearby
        .iter()
        .map(|node| (node.node, node.name.as_str()))
        .collect();
    let node = find_node::node(&args.node, &nearby)?;
    send_join_request(client, out, node, args.wait).await
}

/// Waits until a node that we have just connected to is listed as nearby, which happens once its
/// hello arrives. A timeout is ignored, because the join request that follows reports the reason.
async fn wait_until_nearby(client: &Client, out: &Out, node: NodeId) -> CliResult<()> {
    let check_nearby = |pairing: &TopicTable<PairingView>| {
        let mut nearby_nodes = pairing.rows.values().flat_map(|pairing| &pairing.nearby);
        if nearby_nodes.any(|view| view.node == node) {
            ControlFlow::Break(Ok(()))
        } else {
            ControlFlow::Continue("the other computer has not responded yet".to_owned())
        }
    };

    match wait::until(client, out, &Topic::Pairing, HELLO_TIMEOUT, check_nearby).await {
        Ok(()) | Err(CliError::TimedOut(_)) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Sends a join request to a nearby node, prints the code, and optionally waits for the answer.
async fn send_join_request(
    client: &Client,
    out: &Out,
    node: NodeId,
    wait_for_answer: bool,
) -> CliResult<()> {
    // If this node's cluster has other members, joining `node` would mean leaving them. The same
    // request then works the other way round, and invites `node` to join us.
    if client.request(&GetStatus {}).await?.nodes_known > 1 {
        client.request(&RequestJoin { node }).await?;
        out.done(
            "invited the other computer; now ask to join from there, in the panel or a terminal",
        );
        return Ok(());
    }

    warn_of_lost_state(client, out).await?;
    client.request(&RequestJoin { node }).await?;
    let Some(own_request) = wait_for_code(client, out, node).await? else {
        // Without a code no person is involved: a join key has admitted this node meanwhile.
        wait_until_joined(client, out, node, PERSON_TIMEOUT).await?;
        return management::offer(client, out).await;
    };

    let OwnRequestView { name, digits, words, .. } = own_request;
    let digits = digits.unwrap_or_default();
    let code = code(&digits, &words);

    // With `--json`, only one document may be printed. If we wait for the answer, that document is
    // the final membership, so the code is not printed here.
    let prints_json_later = out.json && wait_for_answer;
    if wait_for_answer && !out.json && io::stdin().is_terminal() {
        confirm_in_terminal(client, out, &name, &code).await?;
    } else if !prints_json_later {
        let reply = serde_json::json!({ "node": node, "digits": digits, "words": words });
        out.result(&reply, || {
            format!(
                "Compare this code with the one on {name}:\n\n  {code}\n\nIf they match, accept \
                 on both computers: covey accept {digits}\nIf they differ, someone may be \
                 intercepting: covey node withdraw"
            )
        });
    }

    if !wait_for_answer {
        return Ok(());
    }
    wait_until_joined(client, out, node, PERSON_TIMEOUT).await?;
    management::offer(client, out).await
}

/// Waits until the join request to `host` has a code. Returns `None` if the request is gone.
async fn wait_for_code(
    client: &Client,
    out: &Out,
    host: NodeId,
) -> CliResult<Option<OwnRequestView>> {
    wait::until(client, out, &Topic::Pairing, CODE_TIMEOUT, |pairing: &TopicTable<PairingView>| {
        match join_request_state(pairing, host) {
            Some(Ok(request)) if request.digits.is_some() => {
                ControlFlow::Break(Ok(Some(request.clone())))
            }
            Some(Ok(_)) => {
                ControlFlow::Continue("the other computer has not answered yet".to_owned())
            }
            Some(Err(error)) => ControlFlow::Break(Err(error)),
            // The node has sent its state, and our request is not in it: it was answered already.
            None if !pairing.rows.is_empty() => ControlFlow::Break(Ok(None)),
            None => ControlFlow::Continue("the join request is not sent yet".to_owned()),
        }
    })
    .await
}

/// Asks the user to compare the code, and confirms or withdraws the join request.
async fn confirm_in_terminal(client: &Client, out: &Out, host: &str, code: &str) -> CliResult<()> {
    if !out.confirm(&format!("\n  {code}\n\nDoes {host} show the same code?")) {
        client.request(&Withdraw {}).await?;
        return Err(CliError::Failed("the join request was withdrawn".to_owned()));
    }

    client.request(&ConfirmCode {}).await?;
    out.note(&format!("waiting until {host} accepts the request"));
    Ok(())
}

/// Waits until `host` and this node are members of one cluster, or `host` refuses.
async fn wait_until_joined(
    client: &Client,
    out: &Out,
    host: NodeId,
    limit: Duration,
) -> CliResult<()> {
    // The empty text keeps this watch from printing progress, which `wait_for_member` does.
    let check_refusal = |pairing: &TopicTable<PairingView>| match join_request_state(pairing, host)
    {
        Some(Err(error)) => ControlFlow::Break(Err(error)),
        _ => ControlFlow::Continue(String::new()),
    };

    // The watch for a refusal has the longer limit, so that a timeout comes from the other branch,
    // which can say what it was waiting for.
    tokio::select! {
        result = wait_for_member(client, out, host, limit) => result,
        refusal = wait::until(client, out, &Topic::Pairing, limit * 2, check_refusal) => refusal,
    }?;
    print_membership(client, out).await
}

/// Waits until `host` is a member of this node's cluster.
async fn wait_for_member(
    client: &Client,
    out: &Out,
    host: NodeId,
    limit: Duration,
) -> CliResult<()> {
    wait::until(client, out, &Topic::Nodes, limit, |nodes: &TopicTable<NodeView>| {
        if nodes.rows.values().any(|node| node.id == host) {
            ControlFlow::Break(Ok(()))
        } else {
            ControlFlow::Continue("the other computer has not accepted the request yet".to_owned())
        }
    })
    .await
}

/// Prints the cluster and the role of this node.
async fn print_membership(client: &Client, out: &Out) -> CliResult<()> {
    let status = client.request(&GetStatus {}).await?;
    let role = text::role(status.role);
    out.result(&status, || format!("this computer is in {} as {role}", status.cluster_name));
    Ok(())
}

/// Looks up our own join request to `node`. Returns `None` if there is no such request, `Ok` while
/// it is pending, and `Err` if `node` has refused it or cannot be reached.
fn join_request_state(
    pairing: &TopicTable<PairingView>,
    node: NodeId,
) -> Option<CliResult<&OwnRequestView>> {
    // The pairing topic has a single row.
    let view = pairing.rows.values().next()?;
    let request = view.own_request.as_ref()?;
    if request.node != node {
        return None;
    }

    Some(match request.phase {
        OwnRequestPhase::Sent | OwnRequestPhase::Waiting => Ok(request),
        OwnRequestPhase::Refused { reason } => {
            Err(CliError::Failed(format!("{} refused: {reason}", request.name)))
        }
        OwnRequestPhase::Unreachable => {
            Err(CliError::Failed(format!("{} does not answer", request.name)))
        }
    })
}

pub(super) async fn leave(client: &Client, out: &Out, force: bool) -> CliResult<()> {
    warn_of_lost_state(client, out).await?;

    // This can take long, because the node first hands its agents over to other members.
    client
        .request_within(&LeaveCluster { force }, crate::client::MAX_TIMEOUT)
        .await?;
    out.done("left the cluster");
    Ok(())
}

pub(super) async fn withdraw(client: &Client, out: &Out) -> CliResult<()> {
    client.change(out, &Withdraw {}, "join request withdrawn").await
}

/// Implements `covey accept`, which a person runs on both computers. On the joining node it
/// confirms the code, and on the host it admits the request that `text` names.
pub(super) async fn accept(
    client: &Client,
    out: &Out,
    text: &str,
    role: Option<Role>,
) -> CliResult<()> {
    let pairing = client.request(&GetPairing {}).await?;
    let digits = digits_of(text);

    // If this is the code of our own request, we are the joining node.
    if let Some(own_request) = &pairing.own_request
        && own_request.unconfirmed
        && own_request.digits.as_ref() == Some(&digits)
    {
        if role.is_some() {
            return Err(CliError::Usage("--role applies to computers that join this one".into()));
        }
        client.request(&ConfirmCode {}).await?;
        out.done(&format!("confirmed the code of {}", own_request.name));
        return management::offer(client, out).await;
    }

    // Otherwise we are the host.
    let request = find_request(text, &pairing.requests)?;
    let role = role.unwrap_or(Role::Admin);
    let is_first_pairing = client.request(&GetStatus {}).await?.nodes_known <= 1;
    client
        .request(&Accept { node: request.node, role: Some(role) })
        .await?;
    out.done(&format!("accepted {} as {}", request.name, text::role(role)));
    if request.progress != RequestProgress::Confirmed {
        out.note(&format!("{} joins once the code is confirmed there", request.name));
    }

    let nodes = client.request(&ListNodes {}).await?;
    if nodes
        .iter()
        .any(|node| node.this && node.programs == ProgramPolicy::Cluster)
    {
        out.note(
            "this computer accepts agents from other computers; to change this: \
             covey node allow --programs own",
        );
    }

    if is_first_pairing {
        management::offer(client, out).await?;
    }
    if role < Role::Admin && management::is_managed(client).await? {
        let name = &request.name;
        out.note(&format!("to manage this computer from {name}: covey node role {name} admin"));
    }
    Ok(())
}

/// Removes the characters that separate the digits of a code.
fn digits_of(text: &str) -> String {
    text.chars().filter(|c| !matches!(c, ' ' | '-')).collect()
}

pub(super) async fn refuse(client: &Client, out: &Out, text: &str) -> CliResult<()> {
    let request = resolve_request(client, text).await?;
    let confirmation = format!("declined {}", request.name);
    client
        .change(out, &Refuse { node: request.node }, &confirmation)
        .await
}

/// Fetches the pending join requests, and returns the one that `text` names.
async fn resolve_request(client: &Client, text: &str) -> CliResult<RequestView> {
    let pairing = client.request(&GetPairing {}).await?;
    find_request(text, &pairing.requests).cloned()
}

/// Finds a join request by its six-digit code, or by the name or id prefix of the requesting node.
pub(super) fn find_request<'a>(
    text: &str,
    requests: &'a [RequestView],
) -> CliResult<&'a RequestView> {
    let digits = digits_of(text);
    if digits.len() == 6
        && let Some(request) = requests.iter().find(|request| request.digits == digits)
    {
        return Ok(request);
    }

    if requests.is_empty() {
        return Err(CliError::Failed(
            "there are no join requests; run `covey join ADDRESS` on the new computer first"
                .to_owned(),
        ));
    }

    let node_names: Vec<_> = requests
        .iter()
        .map(|request| (request.node, request.name.as_str()))
        .collect();
    let node = find_node::node(text, &node_names)?;
    requests.iter().find(|request| request.node == node).ok_or_else(|| {
        CliError::Failed(format!("there is no join request from computer {}", node.short()))
    })
}

pub(super) async fn invite(
    client: &Client,
    out: &Out,
    role: Option<Role>,
    ttl: Option<Duration>,
    reusable: bool,
) -> CliResult<()> {
    let ttl_ms = ttl.map(text::millis);
    let invite = client.request(&Invite { role, ttl_ms, reusable }).await?;
    out.result(&invite, || invite.link.clone());

    if !out.json {
        let (count, usage) = if reusable {
            (
                "any number of computers",
                "on each computer: `join_key` in covey.toml, or covey join LINK",
            )
        } else {
            ("one computer", "on the other computer: covey join LINK")
        };
        out.note(&format!(
            "admits {count} as {} until {}; {usage}",
            text::role(invite.role),
            text::format_time(invite.expires)
        ));
    }
    Ok(())
}

pub(super) async fn uninvite(
    client: &Client,
    out: &Out,
    id: Option<String>,
    all: bool,
) -> CliResult<()> {
    let text = if all {
        "all invites and join keys revoked"
    } else {
        "invite revoked"
    };
    client.change(out, &RevokeInvite { id, all }, text).await
}

/// Implements `covey join`, whose target is either an invite link or the address of a member.
pub(super) async fn join(client: &Client, out: &Out, args: JoinArgs) -> CliResult<()> {
    let target = match args.target {
        Some(target) if !args.dry_run => target,
        _ => return show_plan(client, out).await,
    };
    if !target.trim().starts_with("covey:") {
        return join_by_address(client, out, target, args.wait).await;
    }

    if args.wait {
        return Err(CliError::Usage("leave out --wait: an invite link needs no approval".into()));
    }
    if join_by_link(client, out, target).await? {
        management::offer(client, out).await?;
    }
    Ok(())
}

/// Joins with an invite. Returns `false` if this node was a member already.
pub(super) async fn join_by_link(client: &Client, out: &Out, target: String) -> CliResult<bool> {
    let link = target
        .parse::<InviteLink>()
        .map_err(|error| CliError::Usage(error.to_string()))?;
    if client.request(&GetStatus {}).await?.cluster == link.key.cluster {
        print_existing_membership(client, out).await?;
        return Ok(false);
    }

    warn_of_lost_state(client, out).await?;
    let host = client
        .request_within(&Join { link: target }, CODE_TIMEOUT * 2)
        .await?
        .node;
    wait_until_joined(client, out, host, CODE_TIMEOUT).await?;
    Ok(true)
}

/// Sends a join request to the node at `address`.
async fn join_by_address(
    client: &Client,
    out: &Out,
    address: String,
    wait_for_answer: bool,
) -> CliResult<()> {
    let host = client.request(&Dial { address }).await?.node;
    let members = client.request(&ListNodes {}).await?;
    if members.iter().any(|node| node.id == host) {
        return print_existing_membership(client, out).await;
    }

    wait_until_nearby(client, out, host).await?;
    send_join_request(client, out, host, wait_for_answer).await
}

async fn print_existing_membership(client: &Client, out: &Out) -> CliResult<()> {
    out.note("already a member");
    print_membership(client, out).await
}
