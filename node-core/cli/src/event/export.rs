//! Implements `covey event export`, which prints all matching events, oldest first, as CSV or as
//! one JSON object per line.

use covey_node::{
    base::csv,
    control::{EventOrder, EventQuery},
};
use covey_types::event::EventRecord;

use crate::{
    CliResult,
    args::{EventExportFormat, FilterArgs},
    client::Client,
    out::Out,
    text,
};

const CSV_HEADER: &str =
    "origin,seq,time,wall_ms,counter,actor,kind,type,correlation,parent,payload";

pub(super) async fn run(
    client: &Client,
    out: &Out,
    format: EventExportFormat,
    filter: FilterArgs,
) -> CliResult<()> {
    let order = Some(EventOrder::Oldest);
    let limit = Some(EventQuery::MAX_LIMIT);
    let mut query = EventQuery { order, limit, ..super::query_from_filter(client, filter).await? };

    if format == EventExportFormat::Csv {
        out.text(CSV_HEADER);
    }

    while !out.closed() {
        let page = client.request(&query).await?;
        for event in &page.events {
            match format {
                EventExportFormat::Ndjson => out.json_line(&event.record),
                EventExportFormat::Csv => out.text(&row(event)),
            }
        }

        if page.next.is_none() {
            break;
        }
        query.after = page.next;
    }

    Ok(())
}

/// Formats an event as a CSV row with the columns of [`CSV_HEADER`].
fn row(event: &EventRecord) -> String {
    let payload = covey_node::control::to_json(&event.payload);
    let kind = payload.get("kind").and_then(serde_json::Value::as_str);

    // A report is an event that an application appended. Covey's own events leave these cells
    // empty.
    let report = event.report();
    let report_type = report.map(|report| report.kind.as_str());
    let correlation = report.and_then(|report| report.correlation.as_deref());
    let parent = report.and_then(|report| report.parent);

    let cells = [
        event.origin.to_string(),
        event.seq.to_string(),
        text::format_time(event.stamp.wall),
        event.stamp.wall.0.to_string(),
        event.stamp.counter.to_string(),
        event.actor.map(|actor| actor.to_string()).unwrap_or_default(),
        kind.unwrap_or_default().to_owned(),
        report_type.unwrap_or_default().to_owned(),
        correlation.unwrap_or_default().to_owned(),
        parent.map(|parent| parent.to_string()).unwrap_or_default(),
        payload.to_string(),
    ];
    csv::row(cells)
}
