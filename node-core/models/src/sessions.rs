//! Asks a language model for its response in one round of a session.
//!
//! Most servers refuse a prompt that exceeds the model's context. Ollama instead cuts the prompt
//! silently, and the only sign of that is the token count in its reply. A model that has seen only
//! part of the subject must not get a say. So if the count looks suspicious, we send the chat again
//! with a little more text. If the count grows, there was room left, and the first prompt was
//! whole.

mod prompt;

use std::time::Duration;

use axum::http::StatusCode;
use covey_cluster_logic::sessions::{ParticipantAnswer, ParticipantFailure};
use covey_node::gateway::{ModelTurn, OwnModel, Spread};
use covey_types::{Epoch, Name, event::Excerpt};
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::{
    proxy::{ChatError, ChatReply, ModelProxy},
    registry::{ModelFacts, Models, can_chat},
};

/// Number of attempts after a lost server. The gateway tries all servers in each attempt.
const MAX_ATTEMPTS: u32 = 4;
/// Pause between attempts: the interval at which members report their models.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Upper bound of the tokens that a chat template adds to the messages.
const TEMPLATE_TOKENS: u64 = 64;
/// Maximum number of tokens of an answer under a budget. Many servers refuse a higher limit.
const MAX_ANSWER_TOKENS: u64 = 4_096;
/// Shortest length to which a server cuts a prompt: half of the smallest context, 512 tokens.
const MIN_CUT_TOKENS: u64 = 256;
/// Prose has four to five bytes per token. If a server counts so few tokens that each would have
/// this many bytes, it may have dropped part of the prompt.
const MAX_BYTES_PER_TOKEN: u64 = 6;

/// Turn of a model, with the proxy that carries its chats.
pub(crate) struct ModelCall {
    pub(crate) proxy: ModelProxy,
    pub(crate) turn: ModelTurn,
}

/// Model that `session.ask` could choose.
struct ChatCandidate {
    model: OwnModel,
    facts: ModelFacts,
    /// `true` if the model has answered before.
    is_used: bool,
}

impl ModelCall {
    /// Asks the model. Dropping the future ends the work of the server.
    pub(crate) async fn answer(&self, participant: &Name, subject: &str) -> ParticipantAnswer {
        self.try_answer(participant, subject)
            .await
            .unwrap_or_else(ParticipantAnswer::Failed)
    }

    async fn try_answer(
        &self,
        participant: &Name,
        subject: &str,
    ) -> Result<ParticipantAnswer, ParticipantFailure> {
        let mut chat =
            prompt::chat(&self.turn.model, participant.as_str(), &self.turn.request, subject);
        let prompt_bytes = prompt_bytes(&chat);

        if let Some(share) = self.turn.max_tokens {
            // We can't count the prompt's tokens, so assume the worst case of one token per byte.
            // The rest of the share is left for the answer.
            let answer_tokens = share.saturating_sub(prompt_bytes + TEMPLATE_TOKENS);
            if answer_tokens == 0 {
                let reason = format!("{share} tokens are too few for {prompt_bytes} bytes");
                return Err(ParticipantFailure::NotAsked { reason });
            }
            set_field(&mut chat, "max_tokens", answer_tokens.min(MAX_ANSWER_TOKENS).into());
        }

        let reply = self
            .send_with_retries(&chat, &self.turn.spread)
            .await
            .map_err(|error| declined(&error.to_string()))?;
        let mut tokens = reply.input_tokens.saturating_add(reply.output_tokens);

        let context_tokens = self.context_tokens(&reply.server.agent);
        if may_be_cut(prompt_bytes, reply.input_tokens, context_tokens) {
            tokens = tokens.saturating_add(self.check_prompt_fits(chat, &reply).await?);
        }

        // A count of zero means that the server states no usage.
        let tokens = if tokens == 0 { None } else { Some(tokens) };
        match prompt::response(&self.turn.request, &reply.text, tokens, self.turn.max_answer_len) {
            Ok(response) => {
                let node = reply.server.node;
                // Only agents have an epoch and a signature.
                Ok(ParticipantAnswer::Answered { epoch: Epoch(0), node, response, signature: None })
            }
            Err(_) if reply.is_truncated => Err(declined("the answer ends at the limit of tokens")),
            Err(problem) => Err(ParticipantFailure::Malformed { problem }),
        }
    }

    /// Sends a chat, and repeats it after transient errors.
    async fn send_with_retries(
        &self,
        chat: &Value,
        spread: &Spread,
    ) -> Result<ChatReply, ChatError> {
        for _ in 1..MAX_ATTEMPTS {
            match self.proxy.chat(chat, self.turn.account.clone(), Some(spread)).await {
                Err(error) if is_transient(&error) => sleep(RETRY_PAUSE).await,
                result => return result,
            }
        }

        // The result of the last attempt counts, whatever it is.
        self.proxy.chat(chat, self.turn.account.clone(), Some(spread)).await
    }

    /// Checks that the server read the whole prompt for `reply`, and returns the tokens spent on
    /// that.
    ///
    /// The chat is sent again with two more messages. If the server counts no more input tokens
    /// than before, it is cutting the prompt to a fixed length.
    async fn check_prompt_fits(
        &self,
        mut chat: Value,
        reply: &ChatReply,
    ) -> Result<u64, ParticipantFailure> {
        // Only the count of input tokens matters, so ask for the shortest possible answer.
        set_field(&mut chat, "max_tokens", 1.into());
        if let Some(messages) = chat.get_mut("messages").and_then(Value::as_array_mut) {
            messages.push(json!({ "role": "assistant", "content": "{}" }));
            messages.push(json!({ "role": "user", "content": "Again." }));
        }

        let same_server = Spread::confined_to(reply.server.agent.clone());
        let reason = match self.send_with_retries(&chat, &same_server).await {
            Ok(longer) if longer.input_tokens > reply.input_tokens => {
                return Ok(longer.input_tokens.saturating_add(longer.output_tokens));
            }
            Ok(_) => format!(
                "the subject is too long for the model, which read only {} tokens",
                reply.input_tokens
            ),
            Err(error) if is_outage(&error) => {
                format!("the server failed before it confirmed the whole subject: {error}")
            }
            // This server refuses a chat rather than cutting it, so it has read the first prompt in
            // full.
            Err(_) => return Ok(0),
        };

        Err(ParticipantFailure::NotAsked { reason: Excerpt::new(&reason).into() })
    }

    /// Returns the length of the model's context on a server, if the server states it.
    fn context_tokens(&self, server: &Name) -> Option<u64> {
        let standing = self.proxy.models.standing(server, &self.turn.model).or_else(|| {
            self.proxy
                .models
                .standing(server, &format!("{}:latest", self.turn.model))
        })?;
        standing.facts.context_tokens.map(u64::from)
    }
}

/// Returns the chat models of the cluster's own servers, the best first.
pub(crate) fn chat_models(models: &Models) -> Vec<OwnModel> {
    let mut candidates = Vec::new();
    for (id, (_created, agents)) in models.list() {
        for agent in agents {
            if let Some(standing) = models.standing(&agent, &id) {
                candidates.push(ChatCandidate {
                    model: OwnModel { agent, id: id.clone() },
                    is_used: standing.tokens_per_s.is_some(),
                    facts: standing.facts,
                });
            }
        }
    }

    rank_for_chats(candidates)
}

/// Prefers a loaded model, then a model that was used before, then the smallest.
fn rank_for_chats(mut candidates: Vec<ChatCandidate>) -> Vec<OwnModel> {
    candidates.retain(|candidate| !candidate.facts.is_hosted && can_chat(&candidate.model.id));
    candidates.sort_by_key(|candidate| {
        let needs_loading = candidate.facts.is_loaded == Some(false);
        (needs_loading, !candidate.is_used, candidate.facts.size_mib)
    });

    candidates.into_iter().map(|candidate| candidate.model).collect()
}

/// Returns `true` if the server may have cut a prompt of `bytes`, for which it counted `tokens`.
fn may_be_cut(bytes: u64, tokens: u64, context: Option<u64>) -> bool {
    if tokens < MIN_CUT_TOKENS {
        return false;
    }
    if bytes / tokens >= MAX_BYTES_PER_TOKEN {
        return true;
    }

    // Ollama cuts a prompt to the length of the context, or to half of it.
    if let Some(context) = context
        && is_near_multiple(tokens, context / 2)
    {
        return true;
    }

    // Ollama reports the context length only some seconds after loading the model, so we may not
    // know it yet. Context lengths are round numbers, so any round count is suspicious too.
    is_near_multiple(tokens, 256) || is_near_multiple(tokens, 500)
}

/// Returns `true` if `tokens` is at most two below or four above a multiple of `step`.
fn is_near_multiple(tokens: u64, step: u64) -> bool {
    tokens
        .saturating_add(2)
        .checked_rem(step)
        .is_some_and(|rest| rest <= 6)
}

/// Returns `true` if the server was lost, or this node does not know the model yet.
fn is_transient(error: &ChatError) -> bool {
    const STATUSES: [StatusCode; 3] =
        [StatusCode::NOT_FOUND, StatusCode::BAD_GATEWAY, StatusCode::SERVICE_UNAVAILABLE];

    matches!(error, ChatError::Unreadable { .. })
        || matches!(error, ChatError::Refused { status, .. } if STATUSES.contains(status))
}

/// Returns `true` if an error is about the state of the server, and tells nothing about the chat.
fn is_outage(error: &ChatError) -> bool {
    if is_transient(error) {
        return true;
    }

    let ChatError::Refused { status, .. } = error else {
        return false;
    };
    status.is_server_error() || *status == StatusCode::TOO_MANY_REQUESTS
}

/// Returns the total length of the texts of a chat's messages.
fn prompt_bytes(chat: &Value) -> u64 {
    let Some(messages) = chat.get("messages").and_then(Value::as_array) else {
        return 0;
    };
    messages
        .iter()
        .filter_map(|message| message.get("content")?.as_str())
        .map(|text| text.len() as u64)
        .sum()
}

fn set_field(chat: &mut Value, field: &str, value: Value) {
    if let Some(fields) = chat.as_object_mut() {
        fields.insert(field.to_owned(), value);
    }
}

fn declined(message: &str) -> ParticipantFailure {
    ParticipantFailure::Declined { message: Excerpt::new(message).into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prompt_is_checked_only_if_its_tokens_look_like_a_context() {
        // The context, one token less, and half of the context with the tokens that Ollama keeps.
        for tokens in [2_048, 4_095, 2_050, 10_000] {
            assert!(may_be_cut(tokens * 4, tokens, None), "{tokens}");
        }
        assert!(may_be_cut(50_000, 3_333, None), "too few tokens");
        assert!(may_be_cut(14_000, 3_333, Some(3_333)));
        assert!(!may_be_cut(50_000, 12_345, Some(32_768)));
        assert!(!may_be_cut(50_000, 0, None), "the server states no usage");
    }

    #[test]
    fn failing_or_busy_server_confirms_no_prompt() {
        let refusal = |status| ChatError::Refused { status, message: String::new() };

        assert!(is_outage(&refusal(StatusCode::INTERNAL_SERVER_ERROR)));
        assert!(is_outage(&refusal(StatusCode::TOO_MANY_REQUESTS)));
        assert!(!is_outage(&refusal(StatusCode::BAD_REQUEST)));
    }

    #[test]
    fn loaded_and_small_chat_models_come_first_and_hosted_ones_never() {
        let stored = |is_loaded, size_mib| ModelFacts {
            is_loaded: Some(is_loaded),
            size_mib: Some(size_mib),
            ..ModelFacts::default()
        };
        let candidates = [
            ("nomic-embed-text", stored(true, 1)),
            ("huge", stored(false, 40)),
            ("gemma", stored(false, 2)),
            ("qwen", stored(true, 9)),
            ("gpt", ModelFacts { is_hosted: true, ..ModelFacts::default() }),
        ];
        let candidates = candidates.map(|(id, facts)| ChatCandidate {
            model: OwnModel { agent: Name::new("ollama").unwrap(), id: id.to_owned() },
            facts,
            is_used: false,
        });

        let models = rank_for_chats(candidates.into());

        let ids: Vec<String> = models.into_iter().map(|model| model.id).collect();
        assert_eq!(ids, ["qwen", "gemma", "huge"]);
    }
}
