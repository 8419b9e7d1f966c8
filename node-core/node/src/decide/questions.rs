//! Steward of questions to people: proposes the end of each question after its deadline.
//!
//! The replicated state machine is `covey_state::questions`.

use std::time::Duration;

use covey_state::{
    cluster_state::StatePart,
    questions::{QuestionCommand, Questions},
};
use futures::future::join_all;
use tokio::time::sleep;

use crate::base::{Base, stewardship::Stewardship};

/// Maximum time between two rounds, if nothing changes.
const CHECK_INTERVAL: Duration = Duration::from_mins(1);
/// Pause after a proposal, unless the questions change earlier: there may be no majority.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Starts the steward of questions.
pub(crate) fn start(base: &Base) {
    base.supervise("question steward", |base| follow(base.stewardship(StatePart::Questions)));
}

/// Runs until the node stops.
async fn follow(mut stewardship: Stewardship) {
    loop {
        let pause = end_due(&stewardship).await;
        tokio::select! {
            runs = stewardship.changed() => if !runs { return },
            () = sleep(pause) => {}
        }
    }
}

/// Proposes the ends that are due, and returns the time to the next round.
async fn end_due(stewardship: &Stewardship) -> Duration {
    if !stewardship.is_steward(Questions::STEWARD_KEY) {
        return CHECK_INTERVAL;
    }
    let clock = stewardship.clock();
    let open = stewardship.read_local(|state| -> Vec<(u64, u64)> {
        let open = state.questions().iter_open();
        open.map(|question| (question.id, question.deadline)).collect()
    });
    let mut pause = CHECK_INTERVAL;
    let mut proposals = Vec::new();
    for (question, deadline) in open.unwrap_or_default() {
        if deadline <= clock {
            pause = pause.min(RETRY_INTERVAL);
            proposals.push(stewardship.propose(QuestionCommand::Expire { question }, None));
        } else {
            pause = pause.min(Duration::from_nanos(deadline - clock));
        }
    }
    for result in join_all(proposals).await {
        if let Err(error) = result {
            tracing::debug!(%error, "the end of a question was not accepted");
        }
    }
    pause
}
