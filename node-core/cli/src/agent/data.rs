//! Implements `covey agent data`: copies of an agent's data folder.

use std::{collections::BTreeSet, path::Path, sync::Arc, time::Duration};

use covey_core::node::{AgentView, DataView};
use covey_node::control::{DeleteDataCopy, EventQuery, ListAgents};
use covey_os::clock;
use covey_types::{
    ContentId, Name, NodeId, Wall,
    event::{EventKind, EventRecord},
};
use serde::Serialize;

use crate::{
    CliError, CliResult,
    args::DataVerb,
    client::Client,
    node,
    out::{Out, table},
    words::{self, NodeNameTable},
};

/// Row of the list of copies.
#[derive(Debug, Serialize)]
struct ListedCopy {
    id: ContentId,
    /// `true` for files without which the agent continued elsewhere.
    recovered: bool,
    at: Wall,
    /// Size of all files, in bytes.
    size: u64,
    /// Nodes that have the copy.
    nodes: Vec<NodeId>,
}

pub(super) async fn run(
    client: &Client,
    out: &Out,
    name: &Name,
    verb: Option<DataVerb>,
) -> CliResult<()> {
    match verb {
        None | Some(DataVerb::Ls) => list(client, out, name).await,
        Some(DataVerb::Get { id, folder }) => get(client, out, (name, &id), &folder).await,
        Some(DataVerb::Rm { id }) => delete(client, out, (name, &id)).await,
    }
}

/// Describes the newest copy of an agent's data to people, and the last copy with which the agent
/// continued. Prints nothing for an agent without a data folder.
pub(super) async fn describe(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    if out.json {
        return Ok(());
    }
    let Some(copy) = agent(client, name).await?.and_then(|agent| agent.data) else { return Ok(()) };
    let names = node::names(client).await?;
    out.line(&format!("\n{}", sentence(&copy, &names, clock::wall())));
    if let Some(event) = events(client, name, &["data_restored"]).await?.first()
        && let EventKind::DataRestored { node, age_ms, .. } = &event.fact
    {
        out.line(&format!(
            "At {}, {name} continued with a copy from {} that was {} old.",
            words::format_time(event.stamp.wall),
            names.of(*node),
            words::ago(Wall(*age_ms), Wall(0)),
        ));
    }
    Ok(())
}

fn sentence(copy: &DataView, names: &NodeNameTable, now: Wall) -> String {
    let nodes: Vec<String> = copy.nodes.iter().map(|node| names.of(*node)).collect();
    let place = match nodes.as_slice() {
        [] => "on its own computer only".to_owned(),
        nodes => format!("to {}", nodes.join(", ")),
    };
    let pause = copy.pause_us.map_or_else(String::new, |pause| {
        format!("; the program stood still for {}", words::span(Duration::from_micros(pause)))
    });
    let (size, age) = (size(copy.size), words::ago(now, copy.taken));
    format!("Data: {size}, copied {age} ago {place}{pause}.")
}

async fn list(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    let copies = copies(client, name).await?;
    let names = node::names_for(client, out).await?;
    out.result(&copies, || {
        if copies.is_empty() {
            return format!("There is no copy of data of {name}; `--keep-data` keeps a folder.");
        }
        let row = |copy: &ListedCopy| {
            let nodes: Vec<String> = copy.nodes.iter().map(|node| names.of(*node)).collect();
            vec![
                copy.id.short(),
                if copy.recovered { "recovered" } else { "newest" }.to_owned(),
                words::format_time(copy.at),
                size(copy.size),
                nodes.join(", "),
            ]
        };
        let rows: Vec<_> = copies.iter().map(row).collect();
        table(&["ID", "COPY", "TIME", ">SIZE", "NODES"], &rows)
    });
    Ok(())
}

async fn get(
    client: &Client,
    out: &Out,
    (name, id): (&Name, &str),
    folder: &Path,
) -> CliResult<()> {
    let copy = find(client, name, id).await?;
    let source = copy.nodes.first().map_or_else(String::new, |node| format!("?from={node}"));
    let address = format!("content/tree/{}{source}", copy.id);
    client.fetch_files(&address, folder, false).await?;
    out.done(&format!("wrote {} to {}", size(copy.size), folder.display()));
    Ok(())
}

async fn delete(client: &Client, out: &Out, (name, id): (&Name, &str)) -> CliResult<()> {
    let copy = find(client, name, id).await?;
    let Some(node) = copy.nodes.first().copied().filter(|_| copy.recovered) else {
        let reason = format!("{id} is the newest copy, which stays until {name} is removed");
        return Err(CliError::Failed(reason));
    };
    let text = format!("deleted a copy of {}", size(copy.size));
    client.change(out, &DeleteDataCopy { name: name.clone(), content: copy.id, node }, &text).await
}

/// Returns the copy with the id that begins with `id`.
async fn find(client: &Client, name: &Name, id: &str) -> CliResult<ListedCopy> {
    let prefix = id.to_ascii_lowercase();
    let copies = copies(client, name).await?;
    let copy = copies.into_iter().find(|copy| copy.id.to_string().starts_with(&prefix));
    copy.ok_or_else(|| {
        CliError::Failed(format!("there is no copy {id}; `covey agent data {name}` lists all"))
    })
}

/// Returns all copies, the newest first.
async fn copies(client: &Client, name: &Name) -> CliResult<Vec<ListedCopy>> {
    let newest = agent(client, name).await?.and_then(|agent| {
        let DataView { content: id, mut nodes, taken: at, size, .. } = agent.data?;
        nodes.extend(agent.node);
        Some(ListedCopy { id, recovered: false, at, size, nodes })
    });
    let events = events(client, name, &["data_recovered", "data_deleted"]).await?;
    Ok(newest.into_iter().chain(recovered(&events)).collect())
}

/// Returns the recovered copies of which no later event states the deletion; `events` are in order, the
/// newest first.
fn recovered(events: &[Arc<EventRecord>]) -> Vec<ListedCopy> {
    let (mut copies, mut deleted) = (Vec::new(), BTreeSet::new());
    for event in events {
        if let EventKind::DataDeleted { content, .. } = event.fact {
            deleted.insert((event.origin, content));
        } else if let EventKind::DataRecovered { content: id, size, .. } = event.fact
            && !deleted.contains(&(event.origin, id))
        {
            let (at, nodes) = (event.stamp.wall, vec![event.origin]);
            copies.push(ListedCopy { id, recovered: true, at, size, nodes });
        }
    }
    copies
}

async fn agent(client: &Client, name: &Name) -> CliResult<Option<AgentView>> {
    let agents = client.request(&ListAgents {}).await?;
    Ok(agents.into_iter().find(|agent| agent.id == *name))
}

/// Returns the newest events of some kinds about an agent.
async fn events(client: &Client, name: &Name, kinds: &[&str]) -> CliResult<Vec<Arc<EventRecord>>> {
    let kinds = Some(kinds.iter().map(|kind| (*kind).to_owned()).collect());
    let name = Some(name.clone());
    Ok(client.request(&EventQuery { kinds, name, ..EventQuery::default() }).await?.events)
}

fn size(bytes: u64) -> String {
    match bytes.div_ceil(1_024) {
        kib @ 0..10_240 => format!("{kib} KiB"),
        kib => format!("{} MiB", kib >> 10),
    }
}
