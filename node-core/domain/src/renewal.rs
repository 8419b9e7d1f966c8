//! Obtains the domain's certificate whenever it is this node's turn.
//!
//! The state machine decides about turns and keeps the results. The task has no timer while idle.

use std::time::Duration;

use covey_node::base::{Base, requests::AskError};
use covey_node_logic::{Command, Node, node::DomainCommand, records::DomainRound};
use tokio::{sync::watch, time::timeout};

/// Pause after an attempt, within which the event loop publishes the next [`Duty`].
const MIN_PAUSE: Duration = Duration::from_secs(2);

/// Handle of the task that obtains certificates; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct DomainRenewal {
    duty: watch::Sender<Duty>,
}

/// Part of the node's state that the task waits on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Duty {
    round: Option<DomainRound>,
    is_due: bool,
}

pub(crate) fn start(base: &Base) -> DomainRenewal {
    let (sender, duties) = watch::channel(Duty::default());
    base.supervise_with("domain certificate", duties, run);
    DomainRenewal { duty: sender }
}

impl DomainRenewal {
    /// Wakes the task if its work has changed.
    pub(crate) fn update(&self, node: &Node) {
        let duty = Duty { round: node.domain_round(), is_due: node.is_domain_attempt_due() };
        self.duty
            .send_if_modified(|current| std::mem::replace(current, duty) != duty);
    }
}

async fn run(base: Base, mut duties: watch::Receiver<Duty>) {
    while let Some(round) = next_turn(&mut duties).await {
        let result = Box::pin(attempt(&base, round, duties.clone())).await;

        // The shared back-off follows wall clocks. This pause also holds if they disagree.
        let pause = result.unwrap_or(MIN_PAUSE);
        let _ = timeout(pause, round_ended(duties.clone(), round)).await;
    }
}

/// Waits until an attempt is due; `None` once the node has stopped.
async fn next_turn(duties: &mut watch::Receiver<Duty>) -> Option<DomainRound> {
    duties.has_changed().ok()?;
    duties.wait_for(|duty| duty.is_due).await.ok()?.round
}

async fn round_ended(mut duties: watch::Receiver<Duty>, round: DomainRound) {
    // An error means that the node has stopped, which ends the round too.
    let _ = duties.wait_for(|duty| duty.round != Some(round)).await;
}

/// Makes one attempt, and returns the pause before another one in the same round.
async fn attempt(
    base: &Base,
    round: DomainRound,
    duties: watch::Receiver<Duty>,
) -> Result<Duration, AskError> {
    execute(base, DomainCommand::Begin(round)).await?;
    let (order, pause) = base
        .requests
        .read(|node| (node.domain_settings().zip(node.domain_access()), node.domain_retry_delay()))
        .await?;

    let is_test_enough = base.requests.read(Node::is_token_test_enough).await?;
    let result = match order {
        Some((settings, access)) if is_test_enough => {
            let Err(error) = Box::pin(covey_acme::test_token(&settings, &access)).await else {
                execute(base, DomainCommand::TokenProven(round)).await?;
                return Ok(MIN_PAUSE);
            };
            Err(error.to_string())
        }
        Some((settings, access)) => {
            let cancelled = round_ended(duties, round);
            let result = Box::pin(covey_acme::obtain(&settings, &access, cancelled)).await;
            result.map_err(|error| error.to_string())
        }
        None => Err("The DNS provider's token can't be read. Enter it again.".to_owned()),
    };
    if let Err(error) = &result {
        tracing::warn!(%error, "cannot obtain the domain's certificate");
    }

    execute(base, DomainCommand::End { round, result }).await?;
    Ok(pause)
}

async fn execute(base: &Base, command: DomainCommand) -> Result<(), AskError> {
    base.requests
        .command(base.id, Command::Domain(Box::new(command)))
        .await?;
    Ok(())
}
