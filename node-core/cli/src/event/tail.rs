//! Implements `covey event tail`.

use std::time::Duration;

use covey_node::control::{EventQuery, EventView, FollowEvents, Topic};

use super::line;
use crate::{
    CliError, CliResult,
    args::TailArgs,
    client::{ANSWER_TIMEOUT, Client},
    node,
    out::Out,
};

/// Long-poll timeout of one request for events.
const WAIT: Duration = Duration::from_secs(20);

pub(super) async fn run(client: &Client, out: &Out, args: TailArgs) -> CliResult<()> {
    match args.from {
        Some(from) => follow(client, out, from, args.once).await,
        None => watch(client, out, args.lines).await,
    }
}

/// Prints every event after a position exactly once.
async fn follow(client: &Client, out: &Out, mut position: String, once: bool) -> CliResult<()> {
    let mut names = node::names_for(client, out).await?;
    while !out.closed() {
        let wait = if once { Duration::ZERO } else { WAIT };
        let request = FollowEvents {
            position,
            limit: Some(EventQuery::MAX_LIMIT),
            wait_ms: u32::try_from(wait.as_millis()).unwrap_or(u32::MAX),
        };
        let followed = client.request_within(&request, wait + ANSWER_TIMEOUT).await?;
        for gap in &followed.gaps {
            if out.json {
                out.json_line(&serde_json::json!({ "gap": gap }));
            } else {
                let whose = names.of(gap.origin);
                out.line(&format!(
                    "events {} to {} of {whose} are no longer stored",
                    gap.from, gap.to
                ));
            }
        }
        for event in &followed.events {
            if out.json {
                out.json_line(event);
                continue;
            }
            if !event.fact.is_cluster_change() && !names.0.contains_key(&event.origin) {
                names = node::names(client).await?;
            }
            out.line(&line(event, &names));
        }
        let idle = followed.events.is_empty() && followed.gaps.is_empty();
        position = followed.position;
        if out.json && !idle {
            out.json_line(&serde_json::json!({ "position": position }));
        }
        if once && !followed.more && request.position != FollowEvents::NEWEST {
            out.note(&format!("continue with --from {position}"));
            return Ok(());
        }
    }
    Ok(())
}

/// Prints the newest events, then each new event.
async fn watch(client: &Client, out: &Out, lines: usize) -> CliResult<()> {
    let mut names = node::names(client).await?;
    let mut feed = client.watch(&Topic::Events).await?;
    let mut first = true;
    while let Some(rows) = feed.next_rows(out).await? {
        let skipped = if first { rows.len().saturating_sub(lines) } else { 0 };
        first = false;
        for row in rows.into_iter().skip(skipped) {
            if out.json {
                out.json_line(&row);
                continue;
            }
            let event: EventView = serde_json::from_value(row).map_err(|_| CliError::Garbled)?;
            if !event.fact.is_cluster_change() && !names.0.contains_key(&event.origin) {
                names = node::names(client).await?;
            }
            out.line(&line(&event, &names));
        }
    }
    Ok(())
}
