//! Implements `covey name watch`, which prints each change of the name registry as it happens.

use covey_node::control::Topic;
use covey_node_logic::name_registry::{ChangeKind, ChangeView, ClaimView, MemberView};
use covey_types::name_claim::Precedence;

use super::metadata_text;
use crate::{CliError, CliResult, client::Client, node, out::Out, text::NodeNameTable};

pub(super) async fn run(client: &Client, out: &Out, prefix: String) -> CliResult<()> {
    let names = node::names(client).await?;
    let mut feed = client.watch(&Topic::Names { prefix }).await?;

    while let Some(rows) = feed.next_rows(out).await? {
        for row in rows {
            if out.json {
                out.json_line(&row);
                continue;
            }

            let change: ChangeView = serde_json::from_value(row).map_err(CliError::malformed)?;
            out.line(&line(&change, &names));
        }
    }

    Ok(())
}

/// Describes one change. A conflict means that two nodes have registered the same name.
fn line(change: &ChangeView, names: &NodeNameTable) -> String {
    let name = change.name.as_ref().map_or("", |name| name.as_str());
    let node_name = |holder: &ClaimView| names.of(holder.node);

    match &change.change {
        ChangeKind::Registered { owner } => {
            format!(
                "{name}  registered on {}  {}",
                node_name(owner),
                metadata_text(&owner.metadata)
            )
        }
        ChangeKind::Updated { owner } => {
            format!("{name}  updated  {}", metadata_text(&owner.metadata))
        }
        ChangeKind::Removed { owner } => format!("{name}  removed from {}", node_name(owner)),
        ChangeKind::Conflict { winner, loser, reason } => {
            let reason = match reason {
                Precedence::Epoch => "its agent started later",
                Precedence::Earlier => "it claimed the name first",
                Precedence::SmallerId => "simultaneous claims, smaller computer id",
            };
            format!("{name}  {} wins against {}: {reason}", node_name(winner), node_name(loser))
        }
        ChangeKind::Joined { member } => {
            format!("{name}  joined by {}", member_name(member, names))
        }
        ChangeKind::Left { member } => format!("{name}  left by {}", member_name(member, names)),
        ChangeKind::Gap { missed } => format!("missed {missed} changes"),
    }
}

/// Names a member of a group, which is either an agent or a node itself.
pub(super) fn member_name(member: &MemberView, names: &NodeNameTable) -> String {
    let node = names.of(member.node);
    match &member.agent {
        Some(agent) => format!("{agent} on {node}"),
        None => node,
    }
}
