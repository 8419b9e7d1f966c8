//! Implements `covey node exposure` and `covey node revoke --lost`.
//!
//! The *exposure* of a member is everything that its computer has held, such as secrets, data and
//! logs. If the computer is lost or stolen, this report tells the user what has to be replaced.

use covey_node::control::{ExposureView, GetExposure, RevokeMember};
use covey_node_logic::node::HeldCopy;
use covey_types::NodeId;

use crate::{
    CliResult,
    client::{self, Client},
    find_node,
    out::Out,
    text::NodeNameTable,
};

/// Prints the exposure of a member, which may have been removed already.
pub(super) async fn show(client: &Client, out: &Out, member: &str) -> CliResult<()> {
    let node = find_node::member(client, member).await?;
    print_report(client, out, node).await
}

/// Removes a lost or stolen member from the cluster, and prints its exposure.
pub(super) async fn remove_lost(
    client: &Client,
    out: &Out,
    member: &str,
    force: bool,
) -> CliResult<()> {
    let node = find_node::member(client, member).await?;
    client
        .request_within(&RevokeMember { node, force, lost: true }, client::MAX_TIMEOUT)
        .await?;

    out.note(&format!("removed {member}, and revoked all invites and join keys"));
    out.note(&format!("to see this report again: covey node exposure {node}"));
    print_report(client, out, node).await
}

async fn print_report(client: &Client, out: &Out, node: NodeId) -> CliResult<()> {
    let view = client.request(&GetExposure { node }).await?;
    let names = super::names_for(client, out).await?;
    out.result(&view, || report_text(&view, &names));
    Ok(())
}

fn report_text(view: &ExposureView, names: &NodeNameTable) -> String {
    let ExposureView { held, schedules, uninformed } = view;
    let members = |nodes: &[NodeId]| list(nodes.iter().map(|node| names.of(*node)));

    let mut lines = vec![
        format!("secrets              {}", list(&held.secrets)),
        format!("data and state       {}", copy_list(&held.data)),
        format!("logs                 {}", copy_list(&held.logs)),
        format!("variables of         {}", list(&held.variables)),
        format!("agents it started    {}", list(&held.agents)),
        format!("schedules it added   {}", list(schedules)),
        format!("members it admitted  {}", members(&held.admitted)),
        "also                 all commands, labels, settings, jobs and events".to_owned(),
    ];

    if held.is_removed {
        // These members have not learned of the removal yet.
        lines.push(format!("not heard yet        {}", members(uninformed)));
        for secret in &held.secrets {
            lines
                .push(format!("replace {secret} at its provider, then: covey secret set {secret}"));
        }
    }

    lines.join("\n")
}

/// Lists the agents whose data or logs the member had, or may have had.
fn copy_list(copies: &[HeldCopy]) -> String {
    list(copies.iter().map(|copy| {
        let qualifier = if copy.is_certain { "" } else { " (possibly)" };
        format!("{}{qualifier}", copy.agent)
    }))
}

fn list(items: impl IntoIterator<Item = impl ToString>) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    if items.is_empty() {
        "-".to_owned()
    } else {
        items.join(", ")
    }
}
