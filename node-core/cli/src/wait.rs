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
pub(super) const SILENCE: Duration = Duration::from_secs(1);

/// Waits until `check` breaks with a result on the rows of `topic`. `check` continues with a
/// description of the missing condition, which is printed as progress.
pub(super) async fn until<R: DeserializeOwned, T>(
    client: &Client,
    out: &Out,
    topic: &Topic,
    limit: Duration,
    mut check: impl FnMut(&TopicTable<R>) -> ControlFlow<CliResult<T>, String>,
) -> CliResult<T> {
    let start = Instant::now();
    let mut feed = client.watch(topic).await?;
    let mut rows = TopicTable::new();
    let mut waits_for = String::new();
    let mut last_message = String::new();
    loop {
        let speak = start + SILENCE;
        let frame = tokio::select! {
            frame = timeout_at(start + limit, feed.next()) => frame,
            () = sleep_until(speak), if last_message != waits_for => {
                out.note(&format!("waiting: {waits_for} ..."));
                last_message.clone_from(&waits_for);
                continue;
            }
        };
        match frame {
            Err(_) => return Err(CliError::TimedOut(format!("timed out: {waits_for}"))),
            Ok(Ok(None)) => return Err(CliError::Failed("the node stopped".to_owned())),
            Ok(Err(error)) => return Err(error),
            Ok(Ok(Some(frame))) => rows.apply(frame)?,
        }
        match check(&rows) {
            ControlFlow::Break(result) => return result,
            ControlFlow::Continue(text) => waits_for = text,
        }
    }
}
