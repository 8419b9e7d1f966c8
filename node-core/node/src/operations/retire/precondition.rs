//! Refusal of commands that would lose or strand data.

use std::time::Duration;

use covey_core::{Node, problems::Operation};
use tokio::time::{Instant, sleep};

use super::RetireError;
use crate::NodeHandle;

/// Time to wait for a replication in progress. A snapshot follows a change within ten seconds.
const COPY_TIMEOUT: Duration = Duration::from_secs(10);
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

    let deadline = Instant::now() + COPY_TIMEOUT;
    loop {
        let operation = operation.clone();
        let at_stake = handle.read(move |node| node.data_at_stake(&operation)).await?;
        if at_stake.is_empty() {
            return Ok(());
        }
        if at_stake.iter().any(|data| data.is_lasting) || Instant::now() >= deadline {
            let risks = at_stake.into_iter().map(|data| data.text).collect();
            return Err(RetireError::DataAtRisk { risks });
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Waits until another node has caught up once with each agent whose data this node is sending. The
/// agents keep running meanwhile.
async fn await_copies(handle: &NodeHandle) -> Result<(), RetireError> {
    let deadline = Instant::now() + Node::COPY_TIMEOUT;
    let mut agents = handle.read(Node::awaited_copies).await?;
    while !agents.is_empty() {
        if Instant::now() >= deadline {
            let risks = agents.iter().map(|agent| {
                format!("The newest data of {agent} is still being copied to another computer")
            });
            return Err(RetireError::DataAtRisk { risks: risks.collect() });
        }

        sleep(POLL_INTERVAL).await;
        let remaining_agents = handle.read(Node::awaited_copies).await?;
        agents.retain(|agent| remaining_agents.contains(agent));
    }
    Ok(())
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
