//! Implements `covey event tail`, which prints events as they happen.
//!
//! By default the command subscribes to the node's live feed. With `--from` it polls from a
//! position instead, so that a script can resume where it stopped without missing an event.

use std::time::Duration;

use covey_node::control::{EventQuery, EventView, FollowEvents, Topic};

use super::line;
use crate::{
    CliError, CliResult,
    args::TailArgs,
    client::{Client, RESPONSE_TIMEOUT},
    node,
    out::Out,
    text::NodeNameTable,
};

/// Long-poll timeout of one request for events.
const POLL_TIMEOUT: Duration = Duration::from_secs(20);

pub(super) async fn run(client: &Client, out: &Out, args: TailArgs) -> CliResult<()> {
    match args.from {
        Some(from) => poll_from_position(client, out, from, args.once).await,
        None => follow_live_feed(client, out, args.lines).await,
    }
}

/// Prints every event after `position`, a cursor into the event log, without repeating any. With
/// `once`, returns at the end of the log instead of waiting for new events.
async fn poll_from_position(
    client: &Client,
    out: &Out,
    mut position: String,
    once: bool,
) -> CliResult<()> {
    let mut names = node::names_for(client, out).await?;

    while !out.closed() {
        let wait = if once { Duration::ZERO } else { POLL_TIMEOUT };
        let request = FollowEvents {
            position,
            limit: Some(EventQuery::MAX_LIMIT),
            wait_ms: u32::try_from(wait.as_millis()).unwrap_or(u32::MAX),
        };
        let page = client.request_within(&request, wait + RESPONSE_TIMEOUT).await?;

        for gap in &page.gaps {
            if out.json {
                out.json_line(&serde_json::json!({ "gap": gap }));
            } else {
                let origin_name = names.of(gap.origin);
                out.line(&format!(
                    "events {} to {} of {origin_name} are no longer stored",
                    gap.from, gap.to
                ));
            }
        }

        for event in &page.events {
            if out.json {
                out.json_line(event);
            } else {
                print_event(client, out, event, &mut names).await?;
            }
        }

        let is_empty = page.events.is_empty() && page.gaps.is_empty();
        position = page.position;
        if out.json && !is_empty {
            out.json_line(&serde_json::json!({ "position": position }));
        }

        // A request from `newest` returns only a position, so `--once` needs a second request.
        if once && !page.more && request.position != FollowEvents::NEWEST {
            out.note(&format!("continue with --from {position}"));
            return Ok(());
        }
    }

    Ok(())
}

/// Prints the newest events, then each new event.
async fn follow_live_feed(client: &Client, out: &Out, lines: usize) -> CliResult<()> {
    let mut names = node::names(client).await?;
    let mut feed = client.watch(&Topic::Events).await?;
    let mut is_first_frame = true;

    while let Some(rows) = feed.next_rows(out).await? {
        // The first frame carries past events, of which only the last `lines` are wanted.
        let skipped_rows = if is_first_frame {
            rows.len().saturating_sub(lines)
        } else {
            0
        };
        is_first_frame = false;

        for row in rows.into_iter().skip(skipped_rows) {
            if out.json {
                out.json_line(&row);
            } else {
                let event: EventView = serde_json::from_value(row).map_err(CliError::malformed)?;
                print_event(client, out, &event, &mut names).await?;
            }
        }
    }

    Ok(())
}

/// Prints an event as text. Reloads `names` first if they lack the node that wrote the event.
async fn print_event(
    client: &Client,
    out: &Out,
    event: &EventView,
    names: &mut NodeNameTable,
) -> CliResult<()> {
    // That node may have joined after the names were loaded. Changes to the cluster state come from
    // the Raft group instead of a node, so reloading would not help for them.
    if !event.payload.is_cluster_change() && !names.contains(event.origin) {
        *names = node::names(client).await?;
    }

    out.line(&line(event, names));
    Ok(())
}
