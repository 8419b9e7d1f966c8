//! Implements `covey node successor`.
//!
//! If all admins of a cluster are lost, a member can make itself an admin. This *succession* counts
//! only on the nodes where a person confirms it, so the command has to be run on every member.

use covey_node::control::{AcceptSuccessor, GetStatus, GetSuccession};
use covey_node_logic::node::SuccessionView;

use crate::{
    CliError, CliResult, args::NodeSelector, client::Client, find_node, out::Out,
    text::NodeNameTable,
};

/// Accepts the member `node` as the new admin. Without `node`, prints the state of the succession.
pub(super) async fn run(
    selector: &NodeSelector,
    out: &Out,
    node: Option<String>,
    yes: bool,
) -> CliResult<()> {
    match node {
        None => show(&selector.client()?, out).await,
        Some(node) if yes => accept(&selector.client()?, out, &node).await,
        Some(node) => Err(missing_yes_error(&node)),
    }
}

/// Prints the successions that await a confirmation.
async fn show(client: &Client, out: &Out) -> CliResult<()> {
    let view = client.request(&GetSuccession {}).await?;
    let names = super::names_for(client, out).await?;
    out.result(&view, || succession_text(&view, &names));
    Ok(())
}

/// Accepts the member with this name or id as the new admin, on this node only.
async fn accept(client: &Client, out: &Out, member: &str) -> CliResult<()> {
    let node = find_node::member(client, member).await?;
    let this_node = client.request(&GetStatus {}).await?.node;
    let next = if node == this_node {
        "run this command on every other computer too, then remove the lost admins"
    } else {
        "its changes as an admin arrive in a moment"
    };

    let confirmation = format!("accepted {member} as an admin on this computer; {next}");
    client.change(out, &AcceptSuccessor { node }, &confirmation).await
}

/// Returns the error for a command that lacks `--yes`.
fn missing_yes_error(text: &str) -> CliError {
    CliError::Failed(format!(
        "{text} would get full control of this computer; if all admins are lost for good, confirm \
         with --yes"
    ))
}

fn succession_text(view: &SuccessionView, names: &NodeNameTable) -> String {
    let state = if view.is_possible {
        "no admin is reachable: `covey node successor NODE --yes` accepts a successor"
    } else {
        "the cluster has an admin"
    };

    let mut lines = vec![state.to_owned()];
    for node in &view.claimants {
        lines.push(format!("{} has made itself an admin", names.of(*node)));
    }
    for node in &view.unconfirmed {
        lines.push(format!("{} has not accepted this computer yet", names.of(*node)));
    }

    lines.join("\n")
}
