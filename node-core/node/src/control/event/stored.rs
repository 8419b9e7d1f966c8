//! Reads stored events: conversion of queries, and commands that combine several reads.

use covey_store::{Edge, FollowPosition, Followed};
use covey_types::DurationExt as _;
use tokio::time::{Instant, timeout_at};

use super::{EventQuery, EventStatistics, EventView, EventsFollowed, FollowEvents, check_limit};
use crate::control::{ApiResult, Control, ErrorCode, GetEventStatistics, core::wait_time};

impl EventQuery {
    /// Converts the query for the store.
    pub(super) fn stored(self) -> ApiResult<covey_store::StoreEventQuery> {
        let Self { kinds, origin, name, correlation, parent, text, since, until, .. } = self;
        let cursor = |field: &str, text: Option<String>| {
            let parse = |text: String| text.parse().map_err(|_| ErrorCode::bad_value(field, text));
            text.map(parse).transpose()
        };
        Ok(covey_store::StoreEventQuery {
            kinds: kinds.into_iter().flatten().collect(),
            origin,
            agent: name,
            correlation,
            parent,
            text,
            since,
            until,
            order: self.order.unwrap_or_default(),
            before: cursor("before", self.before)?,
            after: cursor("after", self.after)?,
            limit: self.limit.unwrap_or(Self::DEFAULT_LIMIT),
        })
    }
}

/// Returns the events after a position; waits if there are none.
pub(crate) async fn follow(control: &Control, request: FollowEvents) -> ApiResult<EventsFollowed> {
    check_limit(request.limit)?;
    let wait = wait_time("wait_ms", request.wait_ms.into(), FollowEvents::MAX_WAIT)?;
    let store = &control.caller.store;
    let limit = request.limit.unwrap_or(EventQuery::DEFAULT_LIMIT);
    let position = match request.position.as_str() {
        FollowEvents::NEWEST => {
            let position = store.event_position(Edge::Newest).await?;
            return Ok(EventsFollowed {
                position: position.to_string(),
                ..EventsFollowed::default()
            });
        }
        FollowEvents::OLDEST => store.event_position(Edge::Oldest).await?,
        text => position(text)?,
    };
    let until = Instant::now() + wait;
    let mut news = store.subscribe_events();
    loop {
        // Marked before the read, so that the wait misses no event.
        news.mark_unchanged();
        let followed = store.follow_events(&position, limit).await?;
        if !followed.events.is_empty() || !followed.gaps.is_empty() {
            return Ok(followed_view(followed));
        }
        match timeout_at(until, news.changed()).await {
            Ok(Ok(())) => {}
            Ok(Err(_store_closed)) => return Err(ErrorCode::Stopping.into()),
            Err(_) => return Ok(followed_view(followed)),
        }
    }
}

fn position(text: &str) -> ApiResult<FollowPosition> {
    text.parse().map_err(|_| ErrorCode::bad_value("position", text).into())
}

fn followed_view(followed: Followed) -> EventsFollowed {
    let Followed { events, gaps, position, more } = followed;
    let events = events.into_iter().map(EventView::from).collect();
    EventsFollowed { events, gaps, position: position.to_string(), more }
}

/// Combines the statistics of the store with the replication lag of members.
pub(crate) async fn statistics(
    control: &Control,
    _: GetEventStatistics,
) -> ApiResult<EventStatistics> {
    let stored = control.caller.store.event_statistics().await?;
    let lags = |node: &covey_core::Node| (node.event_lags(), node.retention());
    let (lags, retention) = control.node.read(lags).await?;
    Ok(EventStatistics {
        events: stored.origins.iter().map(|it| (it.last + 1).saturating_sub(it.first)).sum(),
        bytes: stored.bytes,
        file_bytes: stored.file_bytes,
        max_bytes: retention.bytes,
        max_age_ms: retention.age.saturating_millis(),
        origins: stored.origins,
        lags,
    })
}
