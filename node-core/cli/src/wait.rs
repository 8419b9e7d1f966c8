//! Waits for a state of the cluster and reports progress.

use std::{ops::ControlFlow, time::Duration};

use covey_node::control::Topic;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::{
    CliError, CliResult,
    client::{Client, TopicTable},
    out::Out,
};

/// Delay before the first progress message, so that quick operations stay silent.
pub(super) const PROGRESS_DELAY: Duration = Duration::from_secs(1);

/// Subscribes to `topic`, a live table such as the list of nodes, and calls `check` after each
/// update, for at most `limit`.
///
/// `check` returns `Break` with the final result, or `Continue` with a description of what it is
/// still waiting for. That description is printed as progress, and ends up in the timeout error.
pub(super) async fn until<R: DeserializeOwned, T>(
    client: &Client,
    out: &Out,
    topic: &Topic,
    limit: Duration,
    mut check: impl FnMut(&TopicTable<R>) -> ControlFlow<CliResult<T>, String>,
) -> CliResult<T> {
    let start = Instant::now();
    let progress_time = start + PROGRESS_DELAY;
    let mut feed = client.watch(topic).await?;
    let mut rows = TopicTable::new();
    let mut awaited_condition = String::new();
    let mut last_message = String::new();

    loop {
        let frame = tokio::select! {
            frame = timeout_at(start + limit, feed.next()) => frame,
            // Once `progress_time` has passed, this fires at once for each new description.
            () = sleep_until(progress_time), if last_message != awaited_condition => {
                out.note(&format!("waiting: {awaited_condition} ..."));
                last_message.clone_from(&awaited_condition);
                continue;
            }
        };

        // The outer `Result` is the timeout, the inner one is the feed's, and `None` is its end.
        match frame {
            Err(_) => return Err(CliError::TimedOut(format!("timed out: {awaited_condition}"))),
            Ok(Ok(None)) => {
                return Err(CliError::Failed("Covey stopped on this computer".to_owned()));
            }
            Ok(Err(error)) => return Err(error),
            Ok(Ok(Some(frame))) => rows.apply(frame)?,
        }

        match check(&rows) {
            ControlFlow::Break(result) => return result,
            ControlFlow::Continue(text) => awaited_condition = text,
        }
    }
}
