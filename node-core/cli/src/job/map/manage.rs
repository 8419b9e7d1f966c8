//! Implements `covey job map`, which lists and controls maps.
//!
//! A map is a set of jobs that were started together, one for each input. A *detached* map keeps
//! running after the command that started it has exited.

use std::time::Duration;

use covey_node::{
    control::{CancelMap, JobReply, JobRequest, ListMaps, RepeatMap, ResumeMap},
    maps::MapView,
};

use super::output::MapOutput;
use crate::{
    CliError, CliResult,
    args::MapVerb,
    client::Client,
    job::socket::JobSocket,
    out::{Out, table},
    text,
};

pub(crate) async fn run(client: &Client, out: &Out, verb: MapVerb) -> CliResult<()> {
    match verb {
        MapVerb::Ls => client.show(out, &ListMaps {}, |maps| map_table(maps)).await?,
        MapVerb::Wait { map } => {
            let view = find(client, &map).await?;
            wait(client, out, &view).await?;
        }
        MapVerb::Cancel { map } => {
            let id = find(client, &map).await?.id;
            client.request(&CancelMap { map: id }).await?;
            out.done(&format!("cancelled {map}"));
        }
        MapVerb::Resume { map } => {
            let id = find(client, &map).await?.id;
            client.request(&ResumeMap { map: id }).await?;
            out.done(&format!("resumed {map}"));
        }
        MapVerb::Repeat { map } => {
            let id = find(client, &map).await?.id;
            let started = client.request(&RepeatMap { map: id }).await?;
            out.result(&started, || format!("started {map} again, with the id {}", started.map));
        }
    }

    Ok(())
}

/// Prints the results of a detached map, and downloads their files.
async fn wait(client: &Client, out: &Out, map: &MapView) -> CliResult<()> {
    let mut output = MapOutput::detached(client, out, map.total);
    let mut socket = JobSocket::open(client).await?;
    socket.send(&JobRequest::Wait(map.id)).await?;

    while !out.closed() {
        match socket.next().await? {
            JobReply::Results(jobs) => {
                for (index, view) in jobs {
                    output.add(index, Ok(view));
                }
            }
            JobReply::Missing { index, reason } => output.add(index, Err(CliError::Failed(reason))),
            JobReply::Cancelled => output.is_cancelled = true,
            JobReply::MapEnded => break,
            JobReply::Accepted(_)
            | JobReply::Ended(_)
            | JobReply::Wanted(_)
            | JobReply::Detached(_)
            | JobReply::Error(_) => return Err(CliError::MalformedResponse(None)),
        }

        output.print(&mut socket).await?;
    }

    output.finish(&mut socket).await
}

/// Returns the map with the name or id `text`.
async fn find(client: &Client, text: &str) -> CliResult<MapView> {
    let maps = client.request(&ListMaps {}).await?;
    let map = maps
        .into_iter()
        .find(|map| map.name == text || text.parse() == Ok(map.id));
    map.ok_or_else(|| CliError::Failed(format!("there is no map {text}")))
}

fn map_row(map: &MapView) -> Vec<String> {
    let remaining = map.remaining_ms.map(Duration::from_millis);
    vec![
        map.id.to_string(),
        map.name.clone(),
        format!("{}/{}", map.succeeded, map.total),
        map.running.values().sum::<usize>().to_string(),
        map.queued.to_string(),
        map.failed.to_string(),
        map.cancelled.to_string(),
        text::or_dash(remaining.map(text::span)),
        text::format_time(map.at),
    ]
}

fn map_table(maps: &[MapView]) -> String {
    let rows: Vec<_> = maps.iter().map(map_row).collect();
    let head = [
        ">ID",
        "NAME",
        ">DONE",
        ">RUNNING",
        ">QUEUED",
        ">FAILED",
        ">CANCELLED",
        ">LEFT",
        "STARTED",
    ];
    table(&head, &rows)
}
