//! Reads events from this node's database.
//!
//! A client follows the events by long polling. Each reply carries a *position*, which says how far
//! the client has read, and from which its next request continues on any node.

use std::str::FromStr;

use covey_database::{Edge, FollowPage, FollowPosition, Store};
use covey_types::DurationExt as _;
use tokio::time::{Instant, timeout_at};

use super::{EventQuery, EventStatistics, EventView, EventsFollowed, FollowEvents, check_limit};
use crate::control::{ApiResult, Control, ErrorCode, GetEventStatistics, dispatch::wait_time};

impl EventQuery {
    /// Converts the query for the store.
    pub(super) fn into_store_query(self) -> ApiResult<covey_database::StoreEventQuery> {
        Ok(covey_database::StoreEventQuery {
            kinds: self.kinds.unwrap_or_default().into_iter().collect(),
            origin: self.origin,
            agent: self.name,
            correlation: self.correlation,
            parent: self.parent,
            text: self.text,
            since: self.since,
            until: self.until,
            order: self.order.unwrap_or_default(),
            before: parse_cursor("before", self.before)?,
            after: parse_cursor("after", self.after)?,
            limit: self.limit.unwrap_or(Self::DEFAULT_LIMIT),
        })
    }
}

/// Parses the page cursor in the argument `field`, if the query has one.
fn parse_cursor<T: FromStr>(field: &str, text: Option<String>) -> ApiResult<Option<T>> {
    let Some(text) = text else { return Ok(None) };

    let cursor = text.parse::<T>().map_err(|_| ErrorCode::bad_value(field, text))?;
    Ok(Some(cursor))
}

/// Returns the events after a position; waits if there are none.
pub(crate) async fn follow(control: &Control, request: FollowEvents) -> ApiResult<EventsFollowed> {
    check_limit(request.limit)?;
    let wait = wait_time("wait_ms", request.wait_ms.into(), FollowEvents::MAX_WAIT)?;
    let store = &control.caller.store;
    let limit = request.limit.unwrap_or(EventQuery::DEFAULT_LIMIT);

    let position = resolve_position(store, &request.position).await?;
    if request.position == FollowEvents::NEWEST {
        // The client only asks for a position to start from.
        return Ok(EventsFollowed { position: position.to_string(), ..EventsFollowed::default() });
    }

    let deadline = Instant::now() + wait;
    let mut new_events = store.subscribe_events();
    loop {
        // Reset the change signal before the read, not after it. Otherwise an event that is stored
        // during the read could be missed by both the read and the wait below.
        new_events.mark_unchanged();
        let batch = store.follow_events(&position, limit).await?;
        if !batch.events.is_empty() || !batch.gaps.is_empty() {
            return Ok(followed_view(batch));
        }

        match timeout_at(deadline, new_events.changed()).await {
            Ok(Ok(())) => {} // New events were stored, so read again.
            Ok(Err(_store_closed)) => return Err(ErrorCode::Stopping.into()),
            Err(_timed_out) => return Ok(followed_view(batch)),
        }
    }
}

/// Resolves `oldest`, `newest`, or a position from an earlier reply.
pub(super) async fn resolve_position(store: &Store, text: &str) -> ApiResult<FollowPosition> {
    match text {
        FollowEvents::NEWEST => Ok(store.event_position(Edge::Newest).await?),
        FollowEvents::OLDEST => Ok(store.event_position(Edge::Oldest).await?),
        _ => text
            .parse()
            .map_err(|_| ErrorCode::bad_value("position", text).into()),
    }
}

fn followed_view(batch: FollowPage) -> EventsFollowed {
    let FollowPage { events, gaps, position, more } = batch;
    let events = events.into_iter().map(EventView::from).collect();
    EventsFollowed { events, gaps, position: position.to_string(), more }
}

/// Combines the statistics of the store with the replication lag of members.
pub(crate) async fn statistics(
    control: &Control,
    _: GetEventStatistics,
) -> ApiResult<EventStatistics> {
    let statistics = control.caller.store.event_statistics().await?;
    let (lags, retention) = control
        .node
        .read(|node| (node.event_lags(), node.retention()))
        .await?;

    // `first` and `last` are inclusive sequence numbers.
    let events = statistics
        .origins
        .iter()
        .map(|origin| (origin.last + 1).saturating_sub(origin.first))
        .sum();

    Ok(EventStatistics {
        events,
        bytes: statistics.bytes,
        file_bytes: statistics.file_bytes,
        max_bytes: retention.bytes,
        max_age_ms: retention.age.saturating_millis(),
        origins: statistics.origins,
        lags,
    })
}
