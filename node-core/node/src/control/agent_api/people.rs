//! Questions that agents put to people, and the tokens that result from sign-ins.
//!
//! A question is stored in the cluster state, so that an operator can answer it at any node. A
//! question with a link asks the person to sign in to an outside service for the agent. The tokens
//! from that sign-in are stored as a secret.

use covey_cluster_logic::{cluster_state::ClusterState, questions::QuestionPlan};
use covey_node_logic::{Command, Node};
use covey_os::task::TaskSet;
use covey_raft::{PROPOSE_TIMEOUT, Primitives};
use covey_runner::HostQuestion;
use covey_types::{
    ClusterId, Name, NodeId,
    audience::Audience,
    certificate::Role,
    ids::hex,
    secret::{SecretName, SecretValue},
};
use tokio::runtime::Handle;

use crate::control::{
    ApiResult, ErrorCode,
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

/// Asks operators and admins, and returns the answer as JSON; `None` without an answer. Dropping
/// the future withdraws the question, by a task in `tasks`.
pub(super) async fn ask(
    user: &Caller,
    tasks: &TaskSet,
    question: HostQuestion,
) -> ApiResult<Option<String>> {
    let HostQuestion { agent, text, form, details, link, timeout_ms } = question;
    let primitives = &user.primitives.consensus;
    if link.is_some() {
        withdraw_stale_sign_ins(primitives, user.messages().node(), &agent).await?;
    }

    let plan = QuestionPlan {
        text,
        form,
        agent: Some(agent),
        role: Role::Operator,
        node: None,
        timeout_ms,
        default: None,
        details,
        link,
        session: None,
    };
    let idempotency_key = None;
    let (cluster, id) = open_question(primitives, plan, idempotency_key).await?;

    let mut withdrawal = QuestionWithdrawal { primitives, tasks, question: Some((cluster, id)) };
    let view = wait_for_end(primitives, cluster, id).await?;
    withdrawal.disarm();

    Ok(view.answer.map(|answer| answer.to_string()))
}

/// Returns the tokens that this node has stored from the agent's last sign-in, if any.
pub(super) async fn sign_in(user: &Caller, agent: &Name) -> ApiResult<Option<SecretValue>> {
    let name = sign_in_secret_name(user, agent).await?;
    let secrets = user.read(move |node: &Node| node.open_secrets(&[name]).ok()).await?;
    let Some(mut secrets) = secrets else { return Ok(None) };

    Ok(secrets.pop().map(|(_, value)| value))
}

/// Stores an agent's tokens as a secret that only this node can read.
///
/// A refresh token may be used only once. If two nodes shared it, both would use it, and the
/// outside service would revoke it.
pub(super) async fn store_sign_in(
    user: &Caller,
    agent: &Name,
    value: SecretValue,
) -> ApiResult<()> {
    let name = sign_in_secret_name(user, agent).await?;
    let audience = Some(Audience::Only([user.messages().node()].into()));

    user.command(Command::SetSecret { name, value, audience }).await?;
    Ok(())
}

/// Returns the name of the secret in which this node stores the agent's tokens.
///
/// Fails if another node has created a secret of that name. A secret's owner can always read it, so
/// that node would get our tokens.
async fn sign_in_secret_name(user: &Caller, agent: &Name) -> ApiResult<SecretName> {
    let me = user.messages().node();
    let suffix: String = hex(&me.0).chars().take(8).collect();
    let text = format!("{agent}/SIGN_IN_{suffix}");
    let name = SecretName::new(&text).map_err(|_| ErrorCode::bad_value("name", text.clone()))?;

    let secrets = user.read(Node::secrets).await?;
    if secrets.iter().any(|secret| secret.name == name && secret.owner != me) {
        let reason = format!("the secret {name} belongs to a different computer");
        return Err(ErrorCode::BadArguments { reason }.into());
    }

    Ok(name)
}

/// Withdraws the sign-in questions that an agent left open when this node last stopped, because no
/// answer can complete them any more.
async fn withdraw_stale_sign_ins(
    primitives: &Primitives,
    me: NodeId,
    agent: &Name,
) -> ApiResult<()> {
    let group = primitives.wait_for_group().await?;
    let (stale_questions, _) = group
        .read_linearizable(PROPOSE_TIMEOUT, |state: &ClusterState| {
            pending_sign_ins(state, me, agent)
        })
        .await?;

    for question in stale_questions {
        tracing::debug!(%agent, question, "withdrawing a stale sign-in question");
        withdraw(primitives, group.cluster(), question).await;
    }

    Ok(())
}

/// Returns the numbers of the open sign-in questions that the node `me` has asked for `agent`.
fn pending_sign_ins(state: &ClusterState, me: NodeId, agent: &Name) -> Vec<u64> {
    state
        .questions()
        .iter_open()
        .filter(|open| open.by == me && open.plan.agent.as_ref() == Some(agent))
        .filter(|open| open.plan.link.is_some())
        .map(|open| open.id)
        .collect()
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
