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

/// Calls `check` on the rows of `topic` after each frame, until it returns `Break` or `limit`
/// expires. `Continue` carries a description of what is still awaited, which is printed as
/// progress.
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
            () = sleep_until(progress_time), if last_message != awaited_condition => {
                out.note(&format!("waiting: {awaited_condition} ..."));
                last_message.clone_from(&awaited_condition);
                continue;
            }
        };

        match frame {
            Err(_) => return Err(CliError::TimedOut(format!("timed out: {awaited_condition}"))),
            Ok(Ok(None)) => return Err(CliError::Failed("the node stopped".to_owned())),
            Ok(Err(error)) => return Err(error),
            Ok(Ok(Some(frame))) => rows.apply(frame)?,
        }

        match check(&rows) {
            ControlFlow::Break(result) => return result,
            ControlFlow::Continue(text) => awaited_condition = text,
        }
    }
}
