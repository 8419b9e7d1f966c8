//! Confirmation of a command that changes an agent which this computer left at home.

use std::slice;

use covey_core::node::{NodeState, NodeView};
use covey_node::control::{GetStatus, ListAgents, ListNodes};
use covey_types::Name;

use super::{CliError, CliResult, args::EverydayVerb, client::Client, out::Out};

/// Returns the existing agents that a command changes.
pub(super) fn changed_agents(verb: &EverydayVerb) -> &[Name] {
    match verb {
        EverydayVerb::Start(args) if args.replace || args.existing_agent().is_some() => {
            args.name.as_slice()
        }
        EverydayVerb::Stop { names }
        | EverydayVerb::Restart { names }
        | EverydayVerb::Rm { names, .. } => names,
        EverydayVerb::Move(args) => slice::from_ref(&args.name),
        EverydayVerb::Start(_)
        | EverydayVerb::Ls
        | EverydayVerb::Show { .. }
        | EverydayVerb::Logs(_)
        | EverydayVerb::Open { .. }
        | EverydayVerb::Url { .. } => &[],
    }
}

/// Asks the user if this computer is away and sees the agent on no node: the command reaches the
/// members hours later, whatever happened to the agent meanwhile.
pub(super) async fn confirm(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    if !client.request(&GetStatus {}).await?.away {
        return Ok(());
    }
    let nodes = client.request(&ListNodes {}).await?;
    let is_up = |node: &NodeView| node.state == NodeState::Alive;
    let is_in_touch = nodes.iter().all(is_up) || nodes.iter().any(|it| is_up(it) && !it.away);
    let is_unseen = client.request(&ListAgents {}).await?.iter().any(|agent| {
        agent.node.is_none() && (agent.id == *name || agent.replica_of.as_ref() == Some(name))
    });
    let question = format!(
        "This computer is away and cannot see {name}, which may run at home. The change takes \
         effect there when this computer is back. Continue?"
    );
    if is_in_touch || !is_unseen || out.confirm(&question) {
        return Ok(());
    }
    Err(CliError::Failed(format!("{name} is unchanged")))
}
