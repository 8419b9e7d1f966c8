//! Steward of questions to people: proposes the end of each question after its deadline.
//!
//! The replicated state machine, `covey_cluster_logic::questions`, changes only through log
//! entries, so a question does not expire by itself. This task runs on every node, but acts only if
//! its node is the *steward*: the one live member that hashing selects for all questions.

pub(crate) mod form;

use std::time::Duration;

use covey_cluster_logic::{
    cluster_state::StatePart,
    questions::{QuestionCommand, Questions},
};
use futures::future::join_all;
use tokio::time::sleep;

use crate::base::{Base, stewardship::Stewardship};

/// Maximum time between two rounds, if nothing changes.
const CHECK_INTERVAL: Duration = Duration::from_mins(1);
/// Pause before a proposal is repeated, for example for lack of a majority. A change of the
/// questions ends the pause early.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Starts the steward of questions.
pub(crate) fn start(base: &Base) {
    base.supervise("question steward", |base| follow(base.stewardship(StatePart::Questions)));
}

/// Runs until the node stops.
async fn follow(mut stewardship: Stewardship) {
    loop {
        let pause = expire_due_questions(&stewardship).await;
        tokio::select! {
            is_running = stewardship.changed() => if !is_running { return },
            () = sleep(pause) => {}
        }
    }
}

/// Proposes the expiry of the questions whose deadline has passed, and returns the time until the
/// next round.
async fn expire_due_questions(stewardship: &Stewardship) -> Duration {
    if !stewardship.is_steward(Questions::STEWARD_KEY) {
        return CHECK_INTERVAL;
    }

    let clock = stewardship.clock();
    let deadlines = stewardship.read_local(|state| -> Vec<(u64, u64)> {
        state
            .questions()
            .iter_open()
            .map(|question| (question.id, question.deadline))
            .collect()
    });

    let mut pause = CHECK_INTERVAL;
    let mut proposals = Vec::new();
    for (question, deadline) in deadlines.unwrap_or_default() {
        if deadline <= clock {
            // Check again soon, in case the proposal fails.
            pause = pause.min(RETRY_INTERVAL);
            let idempotency_key = None;
            proposals
                .push(stewardship.propose(QuestionCommand::Expire { question }, idempotency_key));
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
