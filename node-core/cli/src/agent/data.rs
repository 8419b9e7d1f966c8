//! Data of an agent in `covey agent show`.

use std::{sync::Arc, time::Duration};

use covey_core::node::{AgentView, DataView};
use covey_node::control::{EventQuery, ListAgents};
use covey_os::clock;
use covey_types::{
    Name, Wall,
    event::{EventKind, EventRecord},
};

use crate::{
    CliResult,
    client::Client,
    node,
    out::Out,
    words::{self, NodeNameTable},
};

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
