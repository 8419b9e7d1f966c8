//! Implements `covey job map`.

use std::time::Duration;

use covey_node::{
    control::{CancelMap, ListMaps, ResumeMap},
    work::maps::MapView,
};

use crate::{
    CliError, CliResult,
    args::MapVerb,
    client::Client,
    out::{Out, table},
    text,
};

pub(crate) async fn run(client: &Client, out: &Out, verb: MapVerb) -> CliResult<()> {
    match verb {
        MapVerb::Ls => client.show(out, &ListMaps {}, |maps| map_table(maps)).await?,
        MapVerb::Cancel { map } => {
            client.request(&CancelMap { map: find(client, &map).await? }).await?;
            out.done(&format!("cancelled {map}"));
        }
        MapVerb::Resume { map } => {
            client.request(&ResumeMap { map: find(client, &map).await? }).await?;
            out.done(&format!("resumed {map}"));
        }
    }
    Ok(())
}

/// Returns the id of the map with the name or id `text`.
async fn find(client: &Client, text: &str) -> CliResult<u64> {
    let maps = client.request(&ListMaps {}).await?;
    let map = maps.iter().find(|map| map.name == text || text.parse() == Ok(map.id));
    map.map(|map| map.id).ok_or_else(|| CliError::Failed(format!("there is no map {text}")))
}

fn map_table(maps: &[MapView]) -> String {
    let row = |map: &MapView| {
        let remaining = map.remaining_ms.map(Duration::from_millis);
        vec![
            map.id.to_string(),
            map.name.clone(),
            format!("{}/{}", map.succeeded, map.total),
            map.running.values().sum::<usize>().to_string(),
            map.queued.to_string(),
            map.failed.to_string(),
            map.cancelled.to_string(),
            remaining.map_or_else(|| "-".to_owned(), text::span),
            text::format_time(map.at),
        ]
    };
    let rows: Vec<_> = maps.iter().map(row).collect();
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
