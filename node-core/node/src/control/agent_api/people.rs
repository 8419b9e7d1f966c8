//! Questions that agents put to people.
//!
//! A question is stored in the cluster state, so that an admin can answer it at any node.

use covey_cluster_logic::questions::QuestionPlan;
use covey_os::task::TaskSet;
use covey_raft::Primitives;
use covey_runner::HostQuestion;
use covey_types::{ClusterId, certificate::Role};
use tokio::runtime::Handle;

use crate::control::{
    ApiResult,
    caller::Caller,
    person::{open_question, wait_for_end, withdraw},
};

/// Withdraws a question on drop, unless the question has ended.
struct QuestionWithdrawal<'a> {
    primitives: &'a Primitives,
    tasks: &'a TaskSet,
    /// Cluster and number of the question; `None` after its end.
    question: Option<(ClusterId, u64)>,
}

/// Asks admins, and returns the answer as JSON; `None` without an answer. Dropping
/// the future withdraws the question, by a task in `tasks`.
pub(super) async fn ask(
    user: &Caller,
    tasks: &TaskSet,
    question: HostQuestion,
) -> ApiResult<Option<String>> {
    let HostQuestion { agent, text, form, details, timeout_ms } = question;
    let primitives = &user.primitives.consensus;

    let plan = QuestionPlan {
        text,
        form,
        agent: Some(agent),
        role: Role::Admin,
        node: None,
        timeout_ms,
        default: None,
        details,
        session: None,
    };
    let idempotency_key = None;
    let (cluster, id) = open_question(primitives, plan, idempotency_key).await?;

    let mut withdrawal = QuestionWithdrawal { primitives, tasks, question: Some((cluster, id)) };
    let view = wait_for_end(primitives, cluster, id).await?;
    withdrawal.disarm();

    Ok(view.answer.map(|answer| answer.to_string()))
}

impl QuestionWithdrawal<'_> {
    fn disarm(&mut self) {
        self.question = None;
    }
}

impl Drop for QuestionWithdrawal<'_> {
    fn drop(&mut self) {
        let Some((cluster, question)) = self.question else {
            return;
        };
        let Ok(runtime) = Handle::try_current() else { return };

        // `drop` cannot await, so a task does the work.
        let primitives = self.primitives.clone();
        let withdrawal = async move { withdraw(&primitives, cluster, question).await };
        self.tasks.spawn_on(withdrawal, &runtime);
    }
}
