//! Implements `covey data`, which manages the snapshots of agents' data folders.
//!
//! The cluster takes snapshots of an agent's data folder, and keeps a history of them on several
//! computers. These commands list, compare and restore the snapshots. The node reads and
//! writes the files itself, so requests carry absolute paths, and may take a long time.

mod disk;
pub(crate) mod edits;
pub(crate) mod leftovers;
pub(crate) mod mounts;
pub(crate) mod tables;
mod unattended;

use std::{
    io::{self, IsTerminal as _},
    path::{self, Path},
};

use covey_backup::GetBackup;
use covey_node::control::{
    AcceptDataLoss, CommandRequest, DataHistory, DiffData, DiscardData, DownloadData, EventQuery,
    GetAgentState, GetDataHistory, ListAgents, ListData, ListDataFiles, ListLeftovers,
    MAX_LISTED_FILES, PutData, RestoreData, SnapshotStanding, SnapshotView, StartWithData,
};
use covey_node::operations::data::state::text::indent;
use covey_os::clock;
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, UnprotectedLocation},
    event::EventKind,
};

use self::tables::{files_and_size, snapshot_label};
use crate::{
    CliError, CliResult,
    args::DataVerb,
    client::{Client, MAX_TIMEOUT},
    node,
    out::Out,
    sync_replication, text, unprotected,
};

pub(super) async fn run(client: &Client, out: &Out, verb: DataVerb) -> CliResult<()> {
    match verb {
        DataVerb::Ls { name: None, .. } => list(client, out).await,
        DataVerb::Ls { name: Some(name), snapshot: None, .. } => history(client, out, name).await,
        DataVerb::Ls { name: Some(name), snapshot, path } => {
            let request = ListDataFiles { name, snapshot, path, limit: Some(MAX_LISTED_FILES) };
            show(client, out, &request, tables::files).await
        }
        DataVerb::Get { name, snapshot, folder, path } => {
            let folder = absolute_path(&folder)?;
            download(client, out, &DownloadData { name, snapshot, path, folder }).await
        }
        DataVerb::Put { name, folder } => put(client, out, &name, &folder).await,
        DataVerb::Restore { name, snapshot, path, discard_unsaved } => {
            let discard_unsaved = discard_unsaved.then_some(true);
            restore(client, out, &RestoreData { name, snapshot, path, discard_unsaved }).await
        }
        DataVerb::Diff { name, from, to } => {
            let request = DiffData { name, from, to, limit: Some(MAX_LISTED_FILES) };
            show(client, out, &request, tables::changes).await
        }
        DataVerb::Send { name } => edits::send(client, out, name).await,
        DataVerb::Discard { name, id } => discard(client, out, name, id).await,
        DataVerb::Mounts { name, choice } => mounts::run(client, out, name, choice).await,
        DataVerb::Disk(options) => disk::run(client, out, options).await,
        DataVerb::Leftovers { verb } => leftovers::run(client, out, verb).await,
        DataVerb::AcceptLoss { names } => accept_losses(client, out, names).await,
        DataVerb::Unattended(options) => unattended::run(client, out, options).await,
    }
}

/// Reassurance that `put` and `restore` print after they have replaced an agent's files.
pub(crate) const HISTORY_NOTE: &str = "the former files stay in the history";
/// Counterpart of [`HISTORY_NOTE`] for a state.
pub(crate) const STATE_HISTORY_NOTE: &str = "the former state stays in the history";

/// Prints a state as JSON: indented, or with `--json` as it was saved.
pub(super) async fn state(
    client: &Client,
    out: &Out,
    name: Name,
    snapshot: Option<String>,
) -> CliResult<()> {
    let request = GetAgentState { name, snapshot, whole: Some(true) };
    let state = client.request_within(&request, MAX_TIMEOUT).await?;

    out.text(&if out.json { state.text } else { indent(&state.text) });
    if let Some(warning) = &state.warning {
        out.note(warning);
    }
    Ok(())
}

/// Returns `true` if the data of an agent is a state, and not a folder.
pub(crate) async fn holds_state(client: &Client, name: &Name) -> CliResult<bool> {
    Ok(client
        .request(&GetDataHistory { name: name.clone() })
        .await?
        .holds_state)
}

/// Deletes data that no agent uses, such as the other side of a conflict. In a terminal, it asks
/// first.
async fn discard(client: &Client, out: &Out, name: Name, id: String) -> CliResult<()> {
    let may_ask = !out.json && io::stdin().is_terminal() && io::stderr().is_terminal();
    if may_ask && !out.confirm(&format!("Permanently delete the data {id} of {name}?")) {
        return Err(CliError::Failed("nothing was deleted".to_owned()));
    }

    let text = format!("discarded {id} of {name}");
    client.change(out, &DiscardData { name, id }, &text).await
}

/// Replaces the files of an agent by a copy of `folder`.
async fn put(client: &Client, out: &Out, name: &Name, folder: &Path) -> CliResult<()> {
    let request = PutData { name: name.clone(), folder: absolute_path(folder)? };
    let is_state = holds_state(client, name).await?;
    let snapshot = client.request_within(&request, MAX_TIMEOUT).await?;
    out.result(&snapshot, || {
        if is_state {
            return format!("{name} has that state now; {STATE_HISTORY_NOTE}");
        }
        format!("{name} has {} now; {HISTORY_NOTE}", files_and_size(&snapshot))
    });

    note_stopped_agent(client, out, name).await?;
    unprotected::print_uncopied(client, out, name).await
}

/// Restores an agent's files from a snapshot. It first warns about the folders and volumes that
/// snapshots don't cover, because those are not restored.
async fn restore(client: &Client, out: &Out, request: &RestoreData) -> CliResult<()> {
    let name = &request.name;
    unprotected::print(client, out, Some(name)).await?;

    let is_state = holds_state(client, name).await?;
    let source = client.request_within(request, MAX_TIMEOUT).await?;
    let subject = match &request.path {
        Some(path) => format!("{path} of {name}"),
        None => name.to_string(),
    };
    out.result(&source, || {
        let note = match request.discard_unsaved {
            Some(true) => "any changes that were in no snapshot are discarded",
            _ if is_state => STATE_HISTORY_NOTE,
            _ => HISTORY_NOTE,
        };
        format!("restored {subject} from {}; {note}", snapshot_label(&source))
    });

    note_stopped_agent(client, out, name).await
}

/// If the agent is stopped, tells the user that the new files take effect at its next start.
async fn note_stopped_agent(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    let agents = client.request(&ListAgents {}).await?;
    if !out.json && agents.iter().any(|agent| agent.id == *name && !agent.should_run) {
        out.line(&format!("{name} is stopped, and uses this data from its next start on"));
    }
    Ok(())
}

/// Prints the section of `covey show` about an agent's data, if the agent has a data folder.
pub(super) async fn describe(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    if out.json {
        return Ok(());
    }

    let histories = client.request(&ListData {}).await?;
    let Some(data) = histories.iter().find(|data| data.name == *name && data.has_agent) else {
        return Ok(());
    };

    let names = node::names(client).await?;
    out.line(&format!("\n{}", tables::summary(data, &names, clock::wall())));
    edits::print_originals(client, out, name).await?;

    // Mention what the last failover has lost.
    let query = EventQuery {
        kinds: Some(vec!["data_restored".to_owned(), "data_compared".to_owned()]),
        name: Some(name.clone()),
        ..EventQuery::default()
    };
    if let Some(event) = client.request(&query).await?.events.first() {
        let (lost, loss) = match &event.payload {
            EventKind::DataRestored { node, loss, .. } => (*node, loss),
            EventKind::DataCompared { loss, .. } => (event.origin, loss),
            _ => return Ok(()),
        };

        let outcome = loss.predicate(&names.of(lost));
        let time = text::format_time(event.stamp.wall);
        out.line(&format!("In its last failover, {name} {outcome} (reported at {time})."));
    }

    Ok(())
}

/// Starts a new agent whose data begins as a copy of `folder`. `pin` is the node to run it on.
pub(super) async fn start(
    client: &Client,
    spec: AgentSpec,
    pin: Option<NodeId>,
    folder: &Path,
) -> CliResult<()> {
    if !spec.keeps_state() {
        let text = "`--data-from` needs `--keep-data` or `--keep-state`";
        return Err(CliError::Usage(text.to_owned()));
    }

    let request = StartWithData {
        spec,
        pin,
        folder: absolute_path(folder)?,
        secrets: std::collections::BTreeMap::new(),
    };
    client.request_within(&request, MAX_TIMEOUT).await
}

/// Makes `folder` absolute for the node, whose working folder differs from that of this process.
pub(crate) fn absolute_path(folder: &Path) -> CliResult<String> {
    let usage_error =
        |reason| CliError::Usage(format!("the folder {}: {reason}", folder.display()));

    // Users copy commands from the panel, which puts paths in quotes. The shell does not expand a
    // quoted `~`, so such a path is passed on unchanged for the node to expand.
    let path = if folder.starts_with("~") {
        folder.to_owned()
    } else {
        path::absolute(folder).map_err(|error| usage_error(error.to_string()))?
    };

    match path.to_str() {
        Some(text) => Ok(text.to_owned()),
        None => Err(usage_error("its own path is not UTF-8".to_owned())),
    }
}

/// Sends a request that may copy many files, with the maximum timeout, and prints the reply like
/// `Client::show`.
async fn show<R: CommandRequest>(
    client: &Client,
    out: &Out,
    request: &R,
    text: impl FnOnce(&R::Reply) -> String,
) -> CliResult<()> {
    let reply = client.request_within(request, MAX_TIMEOUT).await?;
    out.result(&reply, || text(&reply));
    Ok(())
}

async fn list(client: &Client, out: &Out) -> CliResult<()> {
    let names = node::names_for(client, out).await?;
    let backup = client.request(&GetBackup {}).await?;
    client
        .show(out, &ListData {}, |histories| {
            tables::agents(histories, &backup, &names, clock::wall())
        })
        .await?;
    let all_agents = None;
    sync_replication::print(client, out, all_agents).await?;
    unprotected::print(client, out, all_agents).await
}

/// Lists the snapshots of an agent, followed by notes on the problems of its data.
async fn history(client: &Client, out: &Out, name: Name) -> CliResult<()> {
    let history = client.request(&GetDataHistory { name }).await?;
    let names = node::names(client).await?;
    out.result(&history, || tables::snapshots(&history, &names));

    for node in &history.silent {
        out.note(&format!("no answer from {}: snapshots may be missing", names.of(*node)));
    }
    tables::remarks(&history, &names)
        .iter()
        .for_each(|remark| out.note(remark));
    sync_replication::print(client, out, Some(&history.name)).await?;
    unprotected::print(client, out, Some(&history.name)).await?;

    let request = ListLeftovers { agent: Some(history.name), ..ListLeftovers::default() };
    leftovers::mention(client, out, &request).await;
    Ok(())
}

/// Writes the files of a snapshot to a folder, and fails if any had to be left out.
async fn download(client: &Client, out: &Out, request: &DownloadData) -> CliResult<()> {
    let is_state = holds_state(client, &request.name).await?;
    let result = client.request_within(request, MAX_TIMEOUT).await?;
    out.result(&result, || {
        let subject = match &request.path {
            Some(path) => path.clone(),
            None if is_state && result.snapshot.files > 0 => "the state".to_owned(),
            None => files_and_size(&result.snapshot),
        };
        let intact = if result.left_out.total == 0 {
            ""
        } else {
            "the intact part of "
        };
        let source = snapshot_label(&result.snapshot);
        format!(
            "wrote {intact}{subject} from {source} to {}{}",
            result.folder,
            omitted_suffix(&result.unprotected)
        )
    });

    if result.left_out.total == 0 {
        return Ok(());
    }

    result
        .left_out
        .paths
        .iter()
        .for_each(|path| out.note(&format!("left out: {path}")));
    Err(CliError::Failed(format!(
        "{} left out: damaged, or on no reachable computer; another snapshot may have them",
        tables::count_with_noun(result.left_out.total, "path")
    )))
}

/// Ends the wait of several agents. One that fails does not keep the others waiting.
async fn accept_losses(client: &Client, out: &Out, names: Vec<Name>) -> CliResult<()> {
    let mut result = Ok(());
    for name in names {
        let accepted = accept_loss(client, out, name).await;
        result = result.and(accepted);
    }
    result
}

/// Lets an agent start without waiting for the unreachable computer that has its newest data.
async fn accept_loss(client: &Client, out: &Out, name: Name) -> CliResult<()> {
    let names = node::names_for(client, out).await?;
    let request = AcceptDataLoss { name: name.clone() };
    client
        .show(out, &request, |wait| tables::accepted_loss(&name, wait, &names))
        .await
}

/// Returns the suffix ", without …" that lists `places`; an empty string if there are none.
fn omitted_suffix(places: &[UnprotectedLocation]) -> String {
    UnprotectedLocation::list(places)
        .map(|list| format!(", without {list}"))
        .unwrap_or_default()
}

/// Returns the snapshot from which the agent would continue. A conflict can have a later time.
fn newest(history: &DataHistory) -> Option<&SnapshotView> {
    history
        .snapshots
        .iter()
        .find(|snapshot| snapshot.standing == SnapshotStanding::Newest)
}
