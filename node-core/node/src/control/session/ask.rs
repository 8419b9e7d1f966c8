//! Command that asks several models of the cluster the same question.
//!
//! The command is a shorthand for a session of the protocol `majority` in which all participants
//! are models. If the request names no models, one is chosen on each computer.

use std::collections::BTreeMap;

use covey_types::{ContentId, NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{SessionStarted, StartSession, participants::MODEL};
use crate::{
    control::{ApiResult, ErrorCode, caller::Caller},
    gateway::OwnModel,
    handle::SessionClient,
};

/// Asks models the same question independently, on distinct computers where possible. An answer
/// wins if more than half of the models give it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct AskModels {
    /// Question with its material, like the subject of `session.start`.
    #[serde(default)]
    #[ts(optional, as = "Option<String>")]
    pub question: String,
    /// Id of an uploaded question, instead of `question`; see `session.start`.
    pub stored_question: Option<ContentId>,
    /// Models to ask in turn; default: one chat model of each computer, and no hosted API.
    #[serde(default)]
    #[ts(optional, as = "Option<Vec<String>>")]
    pub models: Vec<String>,
    /// Number of answers, at most 8. Default: one per model if several `models` are given,
    /// otherwise 5.
    pub answers: Option<u8>,
    /// `true` waits for all answers, also once the majority is certain; default `false`.
    pub all: Option<bool>,
    /// Timeout for the answers in milliseconds; default 300,000.
    pub timeout_ms: Option<u64>,
    /// Time to wait for the result, in milliseconds: default 0, at most 3,600,000.
    pub wait_ms: Option<u64>,
}

/// Default number of answers: a majority remains after two wrong or missing answers.
const DEFAULT_ANSWERS: usize = 5;

/// Model of a server on a computer of the cluster.
struct ModelCandidate {
    node: NodeId,
    model: String,
    /// `true` if the model is reserved for a different account.
    is_reserved: bool,
}

/// Executes `session.ask`.
///
/// # Errors
///
/// [`ErrorCode::Unavailable`] without a model for chats, or an error of `session.start`.
pub async fn ask_models(caller: &Caller, request: AskModels) -> ApiResult<SessionStarted> {
    let AskModels { question, stored_question, models, answers, all, timeout_ms, wait_ms } =
        request;

    let default_answers = if models.len() > 1 {
        models.len()
    } else {
        DEFAULT_ANSWERS
    };
    let answers = answers.map_or(default_answers, usize::from);
    if answers < models.len() {
        let reason = format!("{answers} answers are too few for {} models", models.len());
        return Err(ErrorCode::BadArguments { reason }.into());
    }

    let models = if models.is_empty() {
        choose_one_per_node(candidates(&caller.session_client))
    } else {
        models
    };
    if models.is_empty() {
        let reason = "no computer of the cluster shares a model for chats".to_owned();
        return Err(ErrorCode::Unavailable { reason }.into());
    }

    // If there are more answers than models, the models take turns.
    let participants = models
        .iter()
        .cycle()
        .take(answers)
        .map(|model| format!("{MODEL}{model}"));
    // The protocol's option `early` ends the session as soon as the majority is certain.
    let early = if all == Some(true) { "no" } else { "yes" };
    let session = StartSession {
        protocol: "majority".to_owned(),
        subject: question,
        stored_subject: stored_question,
        options: BTreeMap::from([("early".to_owned(), early.to_owned())]),
        participants: Some(participants.collect()),
        answer_timeout_ms: timeout_ms,
        wait_ms,
        ..StartSession::default()
    };

    super::start(caller, session).await
}

/// Returns the chat models of all reachable servers, the best first.
fn candidates(sessions: &SessionClient) -> Vec<ModelCandidate> {
    let mut candidates = Vec::new();
    for OwnModel { agent, id } in sessions.models.read(|hook| hook.chat_models()) {
        if let Some(instance) = sessions.agent_instance(&agent) {
            let is_reserved = sessions.is_reserved(instance.node, &id);
            candidates.push(ModelCandidate { node: instance.node, model: id, is_reserved });
        }
    }
    candidates
}

/// Returns the first model of each computer, so that no computer has to load several.
fn choose_one_per_node(mut candidates: Vec<ModelCandidate>) -> Vec<String> {
    // Skip models that are reserved for someone else. If that would leave none, ask them anyway:
    // their refusals tell the user when the reservation ends.
    if candidates.iter().any(|candidate| !candidate.is_reserved) {
        candidates.retain(|candidate| !candidate.is_reserved);
    }

    // The sort is stable, so the best model of each node stays in front of its others.
    candidates.sort_by_key(|candidate| candidate.node);
    candidates.dedup_by_key(|candidate| candidate.node);

    candidates.into_iter().map(|candidate| candidate.model).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_computer_answers_with_its_best_model_and_no_reserved_one() {
        let candidates = [(4, "reserved"), (1, "qwen"), (2, "gemma"), (1, "gemma"), (2, "huge")];
        let candidates = candidates.map(|(node, model)| ModelCandidate {
            node: NodeId([node; 32]),
            model: model.to_owned(),
            is_reserved: model == "reserved",
        });

        assert_eq!(choose_one_per_node(candidates.into()), ["qwen", "gemma"]);
    }
}
