//! Asks for confirmation before a computer that is away changes an agent that it cannot see.
//!
//! A portable computer is *away* while it is in a foreign network. From there, an agent that runs
//! well at home looks as if it ran nowhere.

use std::slice;

use covey_node::control::{GetStatus, ListAgents, ListNodes};
use covey_node_logic::node::NodeState;
use covey_types::Name;

use super::{
    CliError, CliResult,
    args::{EverydayVerb, UpdateVerb},
    client::Client,
    out::Out,
};

/// Returns the existing agents that a command changes.
pub(super) fn changed_agents(verb: &EverydayVerb) -> &[Name] {
    match verb {
        EverydayVerb::Start(args) if args.replaces() || args.existing_agent().is_some() => {
            args.name().map(slice::from_ref).unwrap_or_default()
        }
        EverydayVerb::Stop { names, .. }
        | EverydayVerb::Restart { names, .. }
        | EverydayVerb::Rm { names, .. } => names,
        EverydayVerb::Update(UpdateVerb::Rollback(args)) => slice::from_ref(&args.target.name),
        EverydayVerb::Move(args) => slice::from_ref(&args.name),
        EverydayVerb::Start(_)
        | EverydayVerb::Update(_)
        | EverydayVerb::Ls { .. }
        | EverydayVerb::Ps { .. }
        | EverydayVerb::Show { .. }
        | EverydayVerb::Logs(_)
        | EverydayVerb::Open { .. }
        | EverydayVerb::Uptime { .. }
        | EverydayVerb::Url { .. } => &[],
    }
}

/// Asks the user for confirmation if this computer is away and sees the agent on no node.
///
/// The change reaches the other members only when this computer returns, perhaps hours later, and
/// then applies regardless of what has happened to the agent meanwhile.
pub(super) async fn confirm(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    if !client.request(&GetStatus {}).await?.away {
        return Ok(());
    }

    // If this computer can still reach home, its view of the agent is up to date.
    let nodes = client.request(&ListNodes {}).await?;
    let sees_every_member = nodes.iter().all(|node| node.state == NodeState::Alive);
    let sees_a_member_at_home =
        nodes.iter().any(|node| node.state == NodeState::Alive && !node.away);
    let is_cut_off = !sees_every_member && !sees_a_member_at_home;

    let agents = client.request(&ListAgents {}).await?;
    let is_on_no_node = agents.iter().any(|agent| {
        let has_name = agent.id == *name || agent.replica_of.as_ref() == Some(name);
        has_name && agent.node.is_none()
    });

    let may_run_at_home = is_cut_off && is_on_no_node;
    if !may_run_at_home {
        return Ok(());
    }

    let question = format!(
        "This computer is away and cannot see {name}, which may run at home. The change takes \
         effect there when this computer is back. Continue?"
    );
    if !out.confirm(&question) {
        return Err(CliError::Failed(format!("{name} is unchanged")));
    }

    Ok(())
}
