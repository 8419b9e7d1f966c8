//! Waits for a state of the cluster and reports progress.

use std::{ops::ControlFlow, time::Duration};

use covey_node::control::Topic;
use covey_node_logic::node::AgentWaitView;
use covey_os::clock;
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

/// Formats the wait for an instance: its reason, its deadline, and a line for each choice.
pub(super) fn describe(wait: &AgentWaitView) -> String {
    let mut lines = vec![format!("{} {}", wait.reason, wait.next.sentence(clock::wall()))];
    for remedy in &wait.remedies {
        lines.push(format!("  {}: {}", remedy.label, remedy.line));
    }
    lines.join("\n")
}

/// Progress message about a wait. It stays the same while only the time passes.
#[derive(Default)]
pub(super) struct WaitText {
    shown: Option<AgentWaitView>,
    text: String,
}

impl WaitText {
    /// Drift of a deadline that is not worth another message, in milliseconds.
    const TOLERANCE_MS: u64 = 60_000;

    /// Returns the message, without a final full stop.
    pub(super) fn text(&mut self, wait: &AgentWaitView) -> &str {
        self.refresh(wait);
        self.text.trim_end_matches('.')
    }

    /// Prints the message if it has changed.
    pub(super) fn print(&mut self, out: &Out, wait: &AgentWaitView) {
        if self.refresh(wait) {
            out.note(&format!("waiting: {}", self.text));
        }
    }

    /// Returns `true` if `wait` has changed the message.
    fn refresh(&mut self, wait: &AgentWaitView) -> bool {
        let deadline = |wait: &AgentWaitView| wait.next.at.map_or(0, |at| at.0);
        let is_same = self.shown.as_ref().is_some_and(|shown| {
            shown.reason == wait.reason
                && shown.next.text == wait.next.text
                && deadline(shown).abs_diff(deadline(wait)) < Self::TOLERANCE_MS
        });

        if !is_same {
            *self = Self { shown: Some(wait.clone()), text: describe(wait) };
        }
        !is_same
    }
}
