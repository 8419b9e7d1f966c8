//! Implements `covey data`: snapshots of the data folders of agents.

mod tables;

use std::path::{self, Path};

use covey_node::control::{
    AcceptDataLoss, CommandRequest, DataHistory, DiffData, DiscardData, DownloadData, EventQuery,
    ExportData, GetDataHistory, ImportData, ListAgents, ListData, ListDataFiles, MAX_LISTED_FILES,
    PutData, RestoreData, SnapshotStanding, SnapshotView, StartWithData,
};
use covey_os::clock;
use covey_types::{Name, NodeId, Wall, agent::AgentSpec, event::EventKind};

use self::tables::{extent, snapshot_words};
use crate::{
    CliError, CliResult,
    args::DataVerb,
    client::{Client, LONGEST_TIMEOUT},
    node,
    out::Out,
    text,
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
            let folder = absolute(&folder)?;
            download(client, out, &DownloadData { name, snapshot, path, folder }).await
        }
        DataVerb::Put { name, folder } => {
            let request = PutData { name: name.clone(), folder: absolute(&folder)? };
            let text = |put: &SnapshotView| format!("{name} has {} now; {KEPT}", extent(put));
            show(client, out, &request, text).await
        }
        DataVerb::Restore { name, snapshot, path } => {
            let what = path.as_ref().map_or(name.to_string(), |path| format!("{path} of {name}"));
            let text = |source: &SnapshotView| {
                format!("restored {what} from {}; {KEPT}", snapshot_words(source))
            };
            show(client, out, &RestoreData { name, snapshot, path }, text).await
        }
        DataVerb::Diff { name, from, to } => {
            let request = DiffData { name, from, to, limit: Some(MAX_LISTED_FILES) };
            show(client, out, &request, tables::changes).await
        }
        DataVerb::Discard { name, id } => {
            let text = format!("discarded {id} of {name}");
            client.change(out, &DiscardData { name, id }, &text).await
        }
        DataVerb::AcceptLoss { name } => accept_loss(client, out, name).await,
        DataVerb::Export { folder, names } => export(client, out, &folder, names).await,
        DataVerb::Import { folder, names } => import(client, out, &folder, names).await,
    }
}

/// End of the confirmation of a command that replaces files.
const KEPT: &str = "the former files stay in the history";

/// Describes the data of an agent to people. Prints nothing for an agent without a data folder.
pub(super) async fn describe(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    if out.json {
        return Ok(());
    }
    let all = client.request(&ListData {}).await?;
    let Some(data) = all.iter().find(|data| data.name == *name && data.has_agent) else {
        return Ok(());
    };
    let names = node::names(client).await?;
    out.line(&format!("\n{}", tables::summary(data, &names, clock::wall())));
    let kinds = Some(vec!["data_restored".to_owned()]);
    let agent = Some(name.clone());
    let query = EventQuery { kinds, name: agent, ..EventQuery::default() };
    if let Some(event) = client.request(&query).await?.events.first()
        && let EventKind::DataRestored { node, age_ms, .. } = &event.fact
    {
        out.line(&format!(
            "At {}, {name} continued with a snapshot from {} that was {} old.",
            text::format_time(event.stamp.wall),
            names.of(*node),
            text::ago(Wall(*age_ms), Wall(0)),
        ));
    }
    Ok(())
}

/// Requests the start of a new agent whose data begins as a copy of `folder`.
pub(super) async fn start(
    client: &Client,
    spec: AgentSpec,
    pin: Option<NodeId>,
    folder: &Path,
) -> CliResult<()> {
    if spec.data.is_none() {
        return Err(CliError::Usage("`--data-from` needs `--keep-data`".to_owned()));
    }
    let request = StartWithData { spec, pin, folder: absolute(folder)? };
    client.request_within(&request, LONGEST_TIMEOUT).await
}

/// Returns the path by which the node, which has a different working folder, finds a folder.
fn absolute(folder: &Path) -> CliResult<String> {
    let usage = |reason| CliError::Usage(format!("the folder {}: {reason}", folder.display()));
    // The node resolves the home folder, which command lines of the panel name in quotes.
    let path = if folder.starts_with("~") { Ok(folder.to_owned()) } else { path::absolute(folder) };
    let path = path.map_err(|error| usage(error.to_string()))?;
    let text = path.to_str().map(str::to_owned);
    text.ok_or_else(|| usage("its own path is not UTF-8".to_owned()))
}

/// Sends a request that may copy many files, and prints the reply: `text` for people.
async fn show<R: CommandRequest>(
    client: &Client,
    out: &Out,
    request: &R,
    text: impl FnOnce(&R::Reply) -> String,
) -> CliResult<()> {
    let reply = client.request_within(request, LONGEST_TIMEOUT).await?;
    out.result(&reply, || text(&reply));
    Ok(())
}

async fn list(client: &Client, out: &Out) -> CliResult<()> {
    let names = node::names_for(client, out).await?;
    client.show(out, &ListData {}, |all| tables::agents(all, &names)).await
}

async fn history(client: &Client, out: &Out, name: Name) -> CliResult<()> {
    let history = client.request(&GetDataHistory { name }).await?;
    let names = node::names(client).await?;
    out.result(&history, || tables::snapshots(&history, &names));
    for node in &history.silent {
        out.note(&format!("no answer from {}: snapshots may be missing", names.of(*node)));
    }
    tables::remarks(&history, &names).iter().for_each(|remark| out.note(remark));
    Ok(())
}

async fn download(client: &Client, out: &Out, request: &DownloadData) -> CliResult<()> {
    let written = client.request_within(request, LONGEST_TIMEOUT).await?;
    out.result(&written, || {
        let what = request.path.clone().unwrap_or_else(|| extent(&written.snapshot));
        let intact = if written.left_out.total == 0 { "" } else { "the intact part of " };
        let source = snapshot_words(&written.snapshot);
        format!("wrote {intact}{what} from {source} to {}", written.folder)
    });
    if written.left_out.total == 0 {
        return Ok(());
    }
    written.left_out.paths.iter().for_each(|path| out.note(&format!("left out: {path}")));
    Err(CliError::Failed(format!(
        "{} left out: damaged, or on no reachable computer; another snapshot may have them",
        tables::counted(written.left_out.total, "path")
    )))
}

async fn accept_loss(client: &Client, out: &Out, name: Name) -> CliResult<()> {
    let names = node::names_for(client, out).await?;
    let request = AcceptDataLoss { name: name.clone() };
    client.show(out, &request, |wait| tables::accepted_loss(&name, wait, &names)).await
}

/// Exports each agent, also after the failure of another.
async fn export(client: &Client, out: &Out, folder: &Path, names: Vec<Name>) -> CliResult<()> {
    let folder = absolute(folder)?;
    let all = client.request(&ListData {}).await?;
    let names = exported_names(client, &all, names).await?;
    let mut is_complete = true;
    for name in names {
        let request = ExportData { name: name.clone(), folder: folder.clone() };
        match client.request_within(&request, LONGEST_TIMEOUT).await {
            Ok(exported) if out.json => out.json_line(&exported),
            Ok(exported) => out.line(&format!(
                "exported {name} to {}: {} from {}",
                exported.folder,
                extent(&exported.snapshot),
                snapshot_words(&exported.snapshot)
            )),
            Err(error) => {
                out.error(&error);
                is_complete = false;
            }
        }
    }
    if is_complete { Ok(()) } else { Err(CliError::Exit(1)) }
}

/// Returns the stated agents with replicas in place of their common name; by default all with data.
async fn exported_names(
    client: &Client,
    all: &[DataHistory],
    stated: Vec<Name>,
) -> CliResult<Vec<Name>> {
    if stated.is_empty() {
        let kept = all.iter().filter(|data| data.has_agent);
        let names: Vec<Name> = kept.map(|data| data.name.clone()).collect();
        let none = || CliError::Failed("no agent keeps data: nothing was exported".to_owned());
        return Some(names).filter(|names| !names.is_empty()).ok_or_else(none);
    }
    let agents = client.request(&ListAgents {}).await?;
    let copies = |name: Name| {
        let copies = agents.iter().filter(|agent| agent.replica_of.as_ref() == Some(&name));
        let copies: Vec<Name> = copies.map(|agent| agent.id.clone()).collect();
        if copies.is_empty() { vec![name] } else { copies }
    };
    Ok(stated.into_iter().flat_map(copies).collect())
}

async fn import(client: &Client, out: &Out, folder: &Path, names: Vec<Name>) -> CliResult<()> {
    let names = Some(names).filter(|names| !names.is_empty());
    let request = ImportData { folder: absolute(folder)?, names };
    let imported = client.request_within(&request, LONGEST_TIMEOUT).await?;
    out.result(&imported, || {
        let lines = imported.iter().map(|agent| {
            format!("starting {} with its data of {}", agent.name, text::format_time(agent.taken))
        });
        lines.collect::<Vec<_>>().join("\n")
    });
    for agent in &imported {
        for secret in &agent.missing_secrets {
            out.note(&format!("{} needs a secret: `covey secret set {secret}`", agent.name));
        }
    }
    Ok(())
}

fn newest(history: &DataHistory) -> Option<&SnapshotView> {
    history.snapshots.iter().find(|snapshot| snapshot.standing == SnapshotStanding::Newest)
}
