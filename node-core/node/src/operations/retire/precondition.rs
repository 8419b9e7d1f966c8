//! Refusal of commands that would lose or strand data.
//!
//! Commands that stop a node, or move or remove an agent, first ask the node which data is at
//! stake. Many risks end by themselves once a snapshot has been copied, so the check waits a little
//! before it refuses.

use std::time::Duration;

use covey_node_logic::{Node, problems::Operation};
use tokio::time::{Instant, sleep};

use super::RetireError;
use crate::NodeHandle;

/// Time that a risk gets to end by itself. A snapshot follows a change within ten seconds.
const RISK_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest wait for copies, even if they make progress. Stopping a node waits twice, and both waits
/// must fit into the hour after which the client gives up.
const MAX_COPY_TIME: Duration = Duration::from_mins(25);
/// Interval between two checks.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Returns once the operation endangers no data, or at once if a person forces the operation.
pub(crate) async fn check(
    handle: &NodeHandle,
    operation: Operation,
    force: bool,
) -> Result<(), RetireError> {
    if force {
        return Ok(());
    }
    if matches!(operation, Operation::Stop | Operation::Leave) {
        await_copies(handle).await?;
    }

    let deadline = Instant::now() + RISK_TIMEOUT;
    loop {
        let operation = operation.clone();
        let at_stake = handle.read(move |node| node.data_at_stake(&operation)).await?;
        if at_stake.is_empty() {
            return Ok(());
        }

        let is_lasting = at_stake.iter().any(|data| data.is_lasting);
        if is_lasting || Instant::now() >= deadline {
            let risks = at_stake.into_iter().map(|data| data.text).collect();
            return Err(RetireError::DataAtRisk { risks });
        }

        sleep(POLL_INTERVAL).await;
    }
}

/// Waits for the data that this node is currently sending to other nodes. The agents keep running
/// meanwhile, so it is enough that each agent's copy catches up once.
async fn await_copies(handle: &NodeHandle) -> Result<(), RetireError> {
    let start = Instant::now();
    let mut agents = handle.read(Node::awaited_copies).await?;
    while !agents.is_empty() {
        if Instant::now() >= copy_deadline(start, handle.parts.content.last_sent()) {
            let risks = agents.iter().map(|agent| {
                format!("The newest data of {agent} is still being copied to another computer")
            });
            return Err(RetireError::DataAtRisk { risks: risks.collect() });
        }

        sleep(POLL_INTERVAL).await;

        // Never add an agent back to the list: one that keeps writing would make the wait endless.
        let remaining_agents = handle.read(Node::awaited_copies).await?;
        agents.retain(|agent| remaining_agents.contains(agent));
    }

    Ok(())
}

/// Returns when to give up on copies: once they have made no progress for `Node::COPY_TIMEOUT`, and
/// at the latest `MAX_COPY_TIME` after `start`.
fn copy_deadline(start: Instant, last_progress: Option<Instant>) -> Instant {
    let idle_since = last_progress.map_or(start, |at| at.max(start));
    (idle_since + Node::COPY_TIMEOUT).min(start + MAX_COPY_TIME)
}

/// Checks the result of the hand-over before a departure. With `force`, an incomplete hand-over is
/// not an error.
pub(crate) fn check_hand_over(
    result: Result<(), RetireError>,
    force: bool,
) -> Result<(), RetireError> {
    match result {
        Err(RetireError::HandOverIncomplete { .. }) if force => Ok(()),
        result => result,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_extends_the_wait_for_a_copy_up_to_a_limit() {
        let now = Instant::now();
        let minute = |count| now + Duration::from_mins(count);

        let deadlines =
            [None, Some(0), Some(10), Some(60)].map(|at| copy_deadline(minute(1), at.map(minute)));

        assert_eq!(deadlines, [3, 3, 12, 26].map(minute));
    }
}
