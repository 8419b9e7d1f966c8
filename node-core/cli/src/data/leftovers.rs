//! Implements `covey data leftovers`.
//!
//! *Leftovers* are files that a job, or an agent without a data folder, wrote into its working
//! folder. The node sets them aside for a while, so that people can still get them back.

use covey_node::control::{DownloadLeftover, LeftoverView, ListLeftovers, RemoveLeftover};

use super::{absolute_path, show};
use crate::{
    CliResult,
    args::LeftoverVerb,
    client::Client,
    node,
    out::{Out, table},
    text::{self, NodeNameTable, size},
};

pub(super) async fn run(client: &Client, out: &Out, verb: LeftoverVerb) -> CliResult<()> {
    match verb {
        LeftoverVerb::Ls { agent, job } => {
            let names = node::names_for(client, out).await?;
            let request = ListLeftovers { agent, job, node: None };
            client
                .show(out, &request, |leftovers| leftover_table(leftovers, &names))
                .await
        }
        LeftoverVerb::Get { id, folder } => {
            let request = DownloadLeftover { id, folder: absolute_path(&folder)? };
            show(client, out, &request, |()| format!("wrote the files to {}", request.folder)).await
        }
        LeftoverVerb::Rm { id } => {
            let text = format!("deleted the leftover files {id}");
            show(client, out, &RemoveLeftover { id }, |()| text).await
        }
    }
}

/// Prints a hint on how to download each leftover that `request` selects.
pub(crate) async fn mention(client: &Client, out: &Out, request: &ListLeftovers) {
    if out.json {
        return;
    }

    // The request can fail, for example if the user lacks the right to list leftovers. This is only
    // a hint, so that must not fail the command.
    for leftover in client.request(request).await.unwrap_or_default() {
        out.note(&format!(
            "{} left {}, kept until {}: `covey data leftovers get {} FOLDER`",
            origin(&leftover),
            file_names(&leftover),
            expiry(&leftover),
            leftover.id,
        ));
    }
}

fn leftover_table(leftovers: &[LeftoverView], names: &NodeNameTable) -> String {
    if leftovers.is_empty() {
        return "No reachable computer has such leftover files.".to_owned();
    }

    let mut rows = Vec::new();
    for leftover in leftovers {
        rows.push(vec![
            leftover.id.clone(),
            origin(leftover),
            names.of(leftover.node),
            expiry(leftover),
            size(leftover.size),
            file_names(leftover),
        ]);
    }

    table(&["ID", "FROM", "COMPUTER", "KEPT UNTIL", ">SIZE", "FILES"], &rows)
}

/// Names the agent or job that wrote the files.
fn origin(leftover: &LeftoverView) -> String {
    match (&leftover.agent, leftover.job) {
        (Some(agent), _) => agent.to_string(),
        (None, Some(job)) => format!("job {job}"),
        (None, None) => String::new(),
    }
}

/// Returns the words that follow "kept until".
fn expiry(leftover: &LeftoverView) -> String {
    match leftover.expires {
        Some(time) => text::format_time(time),
        None => "you delete them".to_owned(),
    }
}

/// Lists the few file names that the node reports, and counts the other files.
fn file_names(leftover: &LeftoverView) -> String {
    let names = leftover.names.join(", ");
    match leftover.files.saturating_sub(leftover.names.len() as u64) {
        0 if names.is_empty() => "folders".to_owned(),
        0 => names,
        more => format!("{names} and {more} more"),
    }
}
