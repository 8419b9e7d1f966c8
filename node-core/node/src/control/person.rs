//! Commands about people: their names, and questions to them.
//!
//! A program can ask people for an approval, a choice or a filled-in form. The question is stored
//! in the Raft log, so that it can be answered on any computer and only the first answer counts.
//! The *plan* of a question is its fixed part: the text, the form, and who may answer.

use std::time::Duration;

use covey_cluster_logic::{
    cluster_state::{ApplyResponse, ClusterState, StatePart},
    questions::{
        AnswerForm, PersonQuestion, QuestionCommand, QuestionError, QuestionPlan, QuestionResponse,
        QuestionState, QuestionView,
    },
    request_key::IdempotencyKey,
};
use covey_node_logic::Command;
use covey_os::clock;
use covey_raft::{PROPOSE_TIMEOUT, Primitives, ProposeError, RaftGroup};
use covey_types::{ClusterId, Name, NodeId, certificate::Role, time::Wall};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::time::sleep;
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode, ListDevices, caller::Caller, device, dispatch::key};
use crate::questions::form::Form;

/// Names the person who uses a computer or a paired device. A name grants no rights.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct NamePerson {
    /// Name of 1 to 40 characters; without it, the name is removed.
    pub name: Option<String>,
    /// Computer of the person; default: this one. Another computer needs the role `admin`.
    pub node: Option<NodeId>,
    /// Device of the person, among those that this node lists; excludes `node`.
    pub device: Option<Name>,
}

/// Asks people, and waits for an answer or the deadline. Without `options` and `schema` the answer
/// is `true` to approve, or `false` to reject.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct AskPerson {
    /// Text of the question, at most 1,024 bytes.
    pub question: String,
    /// Options to choose from, 2 to 10.
    pub options: Option<Vec<String>>,
    /// JSON Schema of a form: an object whose properties are texts, numbers or booleans, at most
    /// 4 KiB.
    #[ts(optional, type = "unknown")]
    pub schema: Option<Value>,
    /// Answer that counts after the deadline; default: none.
    #[ts(optional, type = "unknown")]
    pub default: Option<Value>,
    /// Time for an answer in milliseconds: default 3,600,000, at most 2,592,000,000.
    pub timeout_ms: Option<u64>,
    /// Only node whose user may answer; default: any.
    pub node: Option<NodeId>,
    /// Minimum role that a node needs for its user to answer; default `admin`, or `worker` if
    /// `node` is given.
    pub role: Option<Role>,
    /// Idempotency key: a repeated request returns the answer to the first one.
    pub key: Option<String>,
}

/// Answers a question as the user of this node; the first answer counts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct AnswerQuestion {
    pub question: u64,
    /// Answer in the requested form: `true` or `false`, an option, or an object.
    #[ts(type = "unknown")]
    pub answer: Value,
}

/// Lists the questions to people: open ones, then recent ones, latest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct ListQuestions {
    /// Only question to list; default: all.
    pub question: Option<u64>,
}

/// Default time for an answer; long, because people are not always at a computer.
pub const ANSWER_TIMEOUT_MS: u64 = 60 * 60 * 1_000;
/// Maximum time between two checks of an open question. Watching the Raft group is not enough: a
/// forced recovery replaces the group, and the old one would never report the answer.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Time for which the submission of an answer is retried. It outlasts several elections, so that a
/// person need not answer twice after the loss of the leader.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) async fn name(control: &Control, request: NamePerson) -> ApiResult<()> {
    let NamePerson { name, node, device } = request;
    device::check_person_name(name.as_deref())?;

    if let Some(device) = &device {
        if node.is_some() {
            let reason = "either a computer or a device".to_owned();
            return Err(ErrorCode::BadArguments { reason }.into());
        }

        let devices = device::list(control, ListDevices {}).await?;
        if devices.iter().all(|paired| paired.name != *device) {
            let reason = format!("no device called {device} is paired with this computer");
            return Err(ErrorCode::BadArguments { reason }.into());
        }
    }

    let node = node.unwrap_or_else(|| control.node.id());
    control.execute(Command::NamePerson { node, device, name }).await
}

pub(super) async fn ask(caller: &Caller, request: AskPerson) -> ApiResult<QuestionView> {
    let key = key(request.key.clone())?;
    let plan = build_plan(caller, request).await?;

    let primitives = &caller.primitives.consensus;
    let (cluster, question) = open_question(primitives, plan, key).await?;
    let _waiting = caller.begin_wait();
    wait_for_end(primitives, cluster, question).await
}

/// Asks a question. Returns the cluster, and the number of the question in that cluster.
///
/// # Errors
///
/// Fails without a majority, or if the plan is refused.
pub async fn open_question(
    primitives: &Primitives,
    plan: QuestionPlan,
    key: Option<IdempotencyKey>,
) -> ApiResult<(ClusterId, u64)> {
    let group = primitives.wait_for_group().await?;
    let command = QuestionCommand::Ask(Box::new(plan));
    let response = group.propose(command, key, PROPOSE_TIMEOUT).await?;
    let ApplyResponse::Questions(QuestionResponse::Asked { question }) = response else {
        return Err(ProposeError::Unknown.into());
    };

    Ok((group.cluster(), question))
}

pub(crate) async fn answer(control: &Control, request: AnswerQuestion) -> ApiResult<()> {
    let AnswerQuestion { question, answer } = request;
    let group = control.node.primitives().wait_for_group().await?;
    let plan = find_plan(&group, question).await?;
    control.authorise(plan.role).await?;

    if let AnswerForm::Fields { schema } = &plan.form {
        let schema: Value = serde_json::from_str(schema).unwrap_or_default();
        Form::parse(&schema)
            .and_then(|form| form.check(&answer))
            .map_err(|reason| ErrorCode::BadArguments { reason })?;
    }

    let answer = answer.to_string();
    let device = control.caller.device.clone().map(|(name, _)| name);
    let command = QuestionCommand::Answer { question, role: plan.role, answer, device };
    let idempotency_key = None;
    group.propose(command, idempotency_key, DELIVERY_TIMEOUT).await?;

    // An empty linearizable read waits until this node has applied the answer, so that the client's
    // next read shows it. A failure is ignored, because the answer is already committed.
    let _ = group.read_linearizable(PROPOSE_TIMEOUT, |_| ()).await;
    Ok(())
}

/// Returns the plan of a question.
///
/// A plan never changes, so the local replica is good enough if it has the question. That avoids
/// waiting for a leader that may have been lost.
async fn find_plan(group: &RaftGroup, question: u64) -> Result<QuestionPlan, ProposeError> {
    let find = |state: &ClusterState| Some(state.questions().get(question)?.plan.clone());
    if let (Some(plan), _revision) = group.read_local(find) {
        return Ok(plan);
    }

    let (plan, _revision) = group.read_linearizable(PROPOSE_TIMEOUT, find).await?;
    plan.ok_or_else(|| unknown_question_error(question))
}

pub(crate) async fn questions(
    control: &Control,
    request: ListQuestions,
) -> ApiResult<Vec<QuestionView>> {
    let group = control.node.primitives().wait_for_group().await?;
    let raft_clock = group.raft_clock();

    let (views, _revision) = group.read_local(|state| {
        let questions = state.questions();
        questions
            .iter_open()
            .chain(questions.iter_ended())
            .filter(|question| request.question.is_none_or(|id| question.id == id))
            .map(|question| question_view(question, raft_clock))
            .collect()
    });
    Ok(views)
}

/// Describes a question as of `raft_clock`, which counts nanoseconds.
fn question_view(question: &PersonQuestion, raft_clock: u64) -> QuestionView {
    let mut view = QuestionView::from(question);

    // The Raft clock stands still while the cluster is off or has no majority. That postpones the
    // deadline of an open question, so its wall time is computed from the time that remains.
    if question.end.is_none() {
        let remaining_ms = question.deadline.saturating_sub(raft_clock) / 1_000_000;
        view.deadline = Wall(clock::wall().0.saturating_add(remaining_ms));
    }

    view
}

/// Tries to withdraw a question. If that fails, the question simply expires at its deadline.
pub async fn withdraw(primitives: &Primitives, cluster: ClusterId, question: u64) {
    let Ok(group) = primitives.wait_for_group().await else {
        return;
    };

    // This node may have joined another cluster since it asked. There, the same number would refer
    // to an unrelated question.
    if group.cluster() != cluster {
        return;
    }

    let command = QuestionCommand::Withdraw { question };
    let idempotency_key = None;
    if let Err(error) = group.propose(command, idempotency_key, PROPOSE_TIMEOUT).await {
        tracing::debug!(question, %error, "a question was not withdrawn");
    }
}

/// Waits until a question is answered on any node, or expires.
///
/// # Errors
///
/// Fails if the question is unknown, or if this node has left the cluster.
pub async fn wait_for_end(
    primitives: &Primitives,
    cluster: ClusterId,
    id: u64,
) -> ApiResult<QuestionView> {
    loop {
        let group = primitives.wait_for_group().await?;
        // If this node has joined another cluster meanwhile, it will never learn the answer.
        if group.cluster() != cluster {
            return Err(ErrorCode::NoAnswer.into());
        }

        // Subscribe before reading, so that no change in between is missed.
        let mut changes = group.follow(StatePart::Questions);
        let (ended, _revision) = group.read_local(|state| ended_question(state, id));
        if let Some(view) = ended? {
            return Ok(view);
        }

        tokio::select! {
            _ = changes.changed() => {}
            () = sleep(CHECK_INTERVAL) => {}
        }
    }
}

/// Returns the question `id` if it has ended, and `None` if the caller has to keep waiting.
fn ended_question(state: &ClusterState, id: u64) -> Result<Option<QuestionView>, ProposeError> {
    let questions = state.questions();

    match questions.get(id).map(QuestionView::from) {
        Some(view) if view.state == QuestionState::Open => Ok(None),
        Some(view) => Ok(Some(view)),
        // The question existed, but the cluster has forgotten it.
        None if questions.was_asked(id) => Err(unknown_question_error(id)),
        // This node may not have applied the question yet.
        None => Ok(None),
    }
}

/// Validates a request, and fills in its defaults.
async fn build_plan(caller: &Caller, request: AskPerson) -> ApiResult<QuestionPlan> {
    let AskPerson { question: text, options, schema, default, timeout_ms, node, role, .. } =
        request;

    let form = match (options, schema) {
        (None, None) => AnswerForm::Approval,
        (Some(options), None) => AnswerForm::Choice { options },
        (None, Some(schema)) => {
            check_fields(&schema, default.as_ref())
                .map_err(|reason| ErrorCode::BadArguments { reason })?;
            AnswerForm::Fields { schema: schema.to_string() }
        }
        (Some(_), Some(_)) => {
            let reason = "either options or a schema".to_owned();
            return Err(ErrorCode::BadArguments { reason }.into());
        }
    };

    if let Some(node) = node
        && caller.view_now().await?.nodes.iter().all(|member| member.id != node)
    {
        return Err(ErrorCode::UnknownNode { node }.into());
    }

    let default_role = if node.is_none() { Role::Admin } else { Role::Worker };
    Ok(QuestionPlan {
        text,
        form,
        agent: caller.name(),
        role: role.unwrap_or(default_role),
        node,
        timeout_ms: timeout_ms.unwrap_or(ANSWER_TIMEOUT_MS),
        default: default.map(|answer| answer.to_string()),
        details: None,
        session: None,
    })
}

/// Checks that a form can show all properties of a JSON Schema, and that the default answer fits.
fn check_fields(schema: &Value, default: Option<&Value>) -> Result<(), String> {
    let form = Form::parse(schema)?;
    match default {
        Some(answer) => form.check(answer),
        None => Ok(()),
    }
}

fn unknown_question_error(question: u64) -> ProposeError {
    ProposeError::Refused(QuestionError::Unknown { question }.into())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn form_has_fields_that_people_can_fill_in_and_a_default_that_fits() {
        let port = json!({ "properties": { "port": { "type": "integer", "maximum": 9 } } });
        let nested = json!({ "properties": { "ports": { "type": "array" } } });

        assert_eq!(check_fields(&port, Some(&json!({ "port": 7 }))), Ok(()));
        assert!(check_fields(&port, Some(&json!({ "port": 10 }))).is_err());
        assert!(check_fields(&nested, None).unwrap_err().contains("ports"));
        assert!(check_fields(&json!({ "type": "string" }), None).is_err());
    }
}
