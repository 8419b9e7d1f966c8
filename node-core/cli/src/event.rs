//! Implements `covey event`, which reads and appends to the event log of the cluster.
//!
//! Each node numbers the events that it writes, and is called their *origin*. Every node stores
//! the events of all origins, so these commands only need to ask the local node.

mod append;
mod export;
mod tail;

use std::time::Duration;

use covey_node::control::{
    CheckEvents, EventOrder, EventQuery, EventStatistics, EventView, GetEvent, GetEventStatistics,
};
use covey_os::clock;
use covey_types::{Wall, event::EventId};

use super::{
    CliError, CliResult,
    args::{EventVerb, FilterArgs, QueryArgs},
    client::Client,
    find_node, node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

/// Timeout for verifying every stored event; a million events take some seconds.
const CHECK_TIMEOUT: Duration = Duration::from_mins(10);

pub(super) async fn run(client: &Client, out: &Out, verb: EventVerb) -> CliResult<()> {
    match verb {
        EventVerb::Append(args) => append::append(client, out, args).await,
        EventVerb::Tail(args) => tail::run(client, out, args).await,
        EventVerb::Query(args) => query(client, out, args).await,
        EventVerb::Show { event } => show(client, out, event).await,
        EventVerb::Stats => stats(client, out).await,
        EventVerb::Check => check(client, out).await,
        EventVerb::Export { format, filter } => export::run(client, out, format, filter).await,
    }
}

async fn query(client: &Client, out: &Out, args: QueryArgs) -> CliResult<()> {
    let QueryArgs { filter, oldest, before, after, limit } = args;
    let order = if oldest { EventOrder::Oldest } else { EventOrder::Newest };
    let filtered = query_from_filter(client, filter).await?;
    let query = EventQuery { order: Some(order), before, after, limit: Some(limit), ..filtered };

    let page = client.request(&query).await?;
    let names = node::names_for(client, out).await?;
    out.result(&page, || {
        let lines: Vec<_> = page.events.iter().map(|event| line(event, &names)).collect();
        if lines.is_empty() {
            "No matching events.".to_owned()
        } else {
            lines.join("\n")
        }
    });

    if !out.json
        && let Some(next) = page.next
    {
        let option = if oldest { "--after" } else { "--before" };
        out.note(&format!("more events: {option} {next}"));
    }
    Ok(())
}

/// Converts the filter arguments into a query.
async fn query_from_filter(client: &Client, filter: FilterArgs) -> CliResult<EventQuery> {
    let FilterArgs { kind, node, name, correlation, parent, text, since, until } = filter;
    let origin = match node {
        Some(name_or_id) => Some(find_node::member(client, &name_or_id).await?),
        None => None,
    };

    let kinds = if kind.is_empty() { None } else { Some(kind) };

    // The command line gives both bounds as ages, such as `--since 2h`.
    let now = clock::wall();
    let time_before_now = |span: Duration| Wall(now.0.saturating_sub(text::millis(span)));
    let since = since.map(time_before_now);
    let until = until.map(time_before_now);

    Ok(EventQuery {
        kinds,
        origin,
        name,
        correlation,
        parent,
        text,
        since,
        until,
        ..EventQuery::default()
    })
}

async fn show(client: &Client, out: &Out, event: EventId) -> CliResult<()> {
    let Some(view) = client.request(&GetEvent { event }).await? else {
        return Err(CliError::Failed(format!("event {event} is not stored on this computer")));
    };

    let names = node::names_for(client, out).await?;
    out.result(&view, || line(&view, &names));
    Ok(())
}

async fn stats(client: &Client, out: &Out) -> CliResult<()> {
    let stats = client.request(&GetEventStatistics {}).await?;
    let names = node::names_for(client, out).await?;
    out.result(&stats, || stats_text(&stats, &names));
    Ok(())
}

/// Formats the size of the event log, followed by a row for each origin.
fn stats_text(stats: &EventStatistics, names: &NodeNameTable) -> String {
    let mut rows = Vec::new();
    for origin in &stats.origins {
        let count = (origin.last + 1).saturating_sub(origin.first);
        let lag = stats.lags.iter().find(|lag| lag.node == origin.node);
        rows.push(vec![
            names.of(origin.node),
            count.to_string(),
            origin.first.to_string(),
            origin.last.to_string(),
            origin.oldest.map(text::format_time).unwrap_or_default(),
            origin.newest.map(text::format_time).unwrap_or_default(),
            lag.map(|lag| lag.events.to_string()).unwrap_or_default(),
        ]);
    }

    let titles = ["COMPUTER", ">EVENTS", ">FIRST", ">LAST", "OLDEST", "NEWEST", ">LAG"];
    let days = stats.max_age_ms / 86_400_000;
    format!(
        "{} events use {} of {}, stored for {days} days; database size {}\n{}",
        stats.events,
        format_mib(stats.bytes),
        format_mib(stats.max_bytes),
        format_mib(stats.file_bytes),
        table(&titles, &rows)
    )
}

fn format_mib(bytes: u64) -> String {
    let whole_mib = bytes >> 20;
    // Dividing the remaining KiB (0 to 1,023) by 103 yields one decimal digit.
    let tenths = (bytes >> 10) % 1_024 / 103;
    format!("{whole_mib}.{tenths} MiB")
}

async fn check(client: &Client, out: &Out) -> CliResult<()> {
    let check = client.request_within(&CheckEvents {}, CHECK_TIMEOUT).await?;
    out.result(&check, || {
        if check.faults.is_empty() {
            format!("{} events checked, no faults", check.events)
        } else {
            check.faults.join("\n")
        }
    });

    match check.faults.len() {
        0 => Ok(()),
        count => Err(CliError::Failed(format!("{count} faults in the stored events"))),
    }
}

/// Formats an event as one line: its time, node and description. An event that an application
/// appended also shows its correlation id and its body.
pub(super) fn line(event: &EventView, names: &NodeNameTable) -> String {
    // For a change to the cluster state, the origin is the Raft group and not a node. The actor,
    // the node that requested the change, is more useful there.
    let node = if event.payload.is_cluster_change() {
        event.actor
    } else {
        Some(event.origin)
    };
    let source = match node {
        Some(node) => names.of(node),
        None => "cluster".to_owned(),
    };

    let mut columns =
        vec![text::format_time(event.stamp.wall), source, names.render(&event.sentence)];
    if let Some(repeats) = &event.repeats {
        columns.push(format!("({repeats})"));
    }
    if let Some(app_event) = event.report() {
        if let Some(id) = &app_event.correlation {
            columns.push(format!("[{id}]"));
        }

        columns.push(app_event.body.to_string());
    }

    columns.join("  ")
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use covey_types::{
        NodeId,
        event::{EventKind, EventRecord},
        hlc::Stamp,
    };

    use super::*;

    #[test]
    fn line_has_the_sentence_with_repeats_or_body() {
        let origin = NodeId([1; 32]);
        let names = NodeNameTable::with_name(origin, "attic");
        let line_of = |json| {
            let kind = EventKind::from_json(json).unwrap();
            let stamp = Stamp { wall: Wall(60_000), counter: 0, node: origin };
            line(
                &Arc::new(EventRecord { origin, seq: 1, stamp, actor: None, payload: kind }).into(),
                &names,
            )
        };

        assert_eq!(
            line_of(r#"{"kind":"agent_started","name":"b","times":12,"since":0}"#),
            "1970-01-01T00:01:00Z  attic  b runs on attic  (12 times in 1 min)"
        );
        assert_eq!(
            line_of(r#"{"kind":"reported","type":"shop.paid","body":{"n":1},"correlation":"o-7"}"#),
            r#"1970-01-01T00:01:00Z  attic  shop.paid  [o-7]  {"n":1}"#
        );
    }
}
