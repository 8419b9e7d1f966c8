//! Errors of requests to models, in the format of the OpenAI API.

use covey_node::gateway::NotShared;
use covey_types::{Name, model_key::BudgetPeriod};
use hyper::StatusCode;
use serde_json::{Value, json};

/// Reason why a request to a model has no response.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ModelError {
    /// The request comes from a page of another site.
    #[error(
        "pages of other sites have no access to the models of this cluster, unless the setting \
        \"Pages that may use models\" lists them"
    )]
    ForeignPage,
    /// This node is an observer, which may not call agents.
    #[error("this computer is an observer of its cluster, and may use no models")]
    Observer,
    /// The body is too long.
    #[error("the request is longer than {max} bytes")]
    TooLong { max: usize },
    /// The body ended early, or its framing is invalid.
    #[error("the request cannot be read: {reason}")]
    Unreadable { reason: String },
    /// The requests of all clients take too much memory.
    #[error("too many long requests wait for an answer on this computer: try again in a moment")]
    NoRoom,
    /// The body names no model.
    #[error("the request has to be a JSON object or a form with the field `model`")]
    NoModel,
    /// The path or the method is not part of the API.
    #[error("there is no {path}: Covey passes on only POST requests that run a model")]
    UnknownPath { path: String },
    /// The request would manage a server, for example delete a model, rather than use its models.
    #[error(transparent)]
    NotShared(NotShared),
    /// No server has the model.
    #[error("no computer of this cluster has the model `{model}`; `/v1/models` lists all")]
    UnknownModel { model: String },
    /// The servers with the model did not accept the request in time.
    #[error("no computer with the model `{model}` answers: start it, or its model server")]
    Away { model: String },
    /// The only computer with the model is asleep or down, and was sent a Wake-on-LAN packet.
    #[error(
        "the computer with the model `{model}` is down: Covey sent it a wake-up signal; \
        try again in a minute, or start it"
    )]
    Asleep { model: String },
    /// All servers with the model are reserved for other accounts.
    #[error("the model `{model}` is not available: {reservation}")]
    Reserved { model: String, reservation: String },
    /// All servers with the model have exhausted their daily budget of tokens.
    #[error("the daily budget of tokens for the model `{model}` is used up until midnight UTC")]
    UsedUp { model: String },
    /// A device without Covey has sent no key.
    #[error("this address needs an API key: create one on Covey's Models page")]
    NoKey,
    /// The key is unknown, revoked or void.
    #[error("the API key is not valid: create one on Covey's Models page")]
    InvalidKey,
    /// The key has used up its tokens.
    #[error("the key `{key}` has used up its budget of tokens until {}", end_of(*.period))]
    KeyUsedUp { key: Name, period: BudgetPeriod },
    /// The server demands a key, which Covey does not have.
    #[error(
        "the model server `{agent}` requires a key: remove it, and share it again with its key"
    )]
    ServerNeedsKey { agent: Name },
    /// The request uses Ollama's API, but only other kinds of servers have the model.
    #[error("no Ollama of this cluster has the model `{model}`: use the API of OpenAI at `/v1`")]
    NotAtOllama { model: String },
    /// The node stops.
    #[error("Covey is stopping on this computer")]
    Stopping,
    /// The server was lost before the end of its response.
    #[error("{0}")]
    Lost(String),
}

/// Type and code of the error for a budget that is used up. Clients do not repeat such a request.
const INSUFFICIENT_QUOTA: &str = "insufficient_quota";

fn end_of(period: BudgetPeriod) -> &'static str {
    match period {
        BudgetPeriod::Day => "midnight UTC",
        BudgetPeriod::Month => "the end of the month",
    }
}

impl ModelError {
    /// Whether a retry is futile, although the HTTP status invites the client to retry.
    pub(super) fn is_lasting(&self) -> bool {
        matches!(
            self,
            Self::UsedUp { .. }
                | Self::KeyUsedUp { .. }
                | Self::Reserved { .. }
                | Self::ServerNeedsKey { .. }
        )
    }

    /// Returns the status of the response.
    pub(crate) fn status(&self) -> StatusCode {
        match self {
            Self::ForeignPage | Self::Observer | Self::NotShared(_) => StatusCode::FORBIDDEN,
            Self::TooLong { .. } => StatusCode::PAYLOAD_TOO_LARGE,
            Self::Unreadable { .. } | Self::NoModel => StatusCode::BAD_REQUEST,
            Self::NoKey | Self::InvalidKey => StatusCode::UNAUTHORIZED,
            Self::UnknownPath { .. } | Self::UnknownModel { .. } | Self::NotAtOllama { .. } => {
                StatusCode::NOT_FOUND
            }
            Self::NoRoom
            | Self::Stopping
            | Self::Away { .. }
            | Self::Asleep { .. }
            | Self::Reserved { .. } => StatusCode::SERVICE_UNAVAILABLE,
            Self::UsedUp { .. } | Self::KeyUsedUp { .. } => StatusCode::TOO_MANY_REQUESTS,
            Self::Lost(_) | Self::ServerNeedsKey { .. } => StatusCode::BAD_GATEWAY,
        }
    }

    /// Returns the body of the response, by which clients recognize the error.
    pub(crate) fn body(&self) -> Value {
        let (code, param) = match self {
            Self::ForeignPage => ("foreign_page", None),
            Self::Observer => ("observer", None),
            Self::TooLong { .. } => ("request_too_large", None),
            Self::Unreadable { .. } => ("unreadable_request", None),
            Self::NoRoom => ("no_room", None),
            Self::NoModel => ("missing_required_parameter", Some("model")),
            Self::UnknownPath { .. } => ("unknown_url", None),
            Self::NotShared(_) => ("not_shared", None),
            Self::UnknownModel { .. } | Self::NotAtOllama { .. } => {
                ("model_not_found", Some("model"))
            }
            Self::Reserved { .. } => ("reserved", None),
            Self::Away { .. } => ("server_away", None),
            Self::Asleep { .. } => ("server_asleep", None),
            Self::UsedUp { .. } | Self::KeyUsedUp { .. } => (INSUFFICIENT_QUOTA, None),
            Self::NoKey | Self::InvalidKey => ("invalid_api_key", None),
            Self::ServerNeedsKey { .. } => ("key_refused", None),
            Self::Stopping => ("stopping", None),
            Self::Lost(_) => ("server_lost", None),
        };

        let kind = if code == INSUFFICIENT_QUOTA {
            INSUFFICIENT_QUOTA
        } else if self.status().is_client_error() {
            "invalid_request_error"
        } else {
            "server_error"
        };

        let message = self.to_string();
        json!({ "error": { "message": message, "type": kind, "param": param, "code": code } })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_has_the_format_of_the_openai_api() {
        let unknown = ModelError::UnknownModel { model: "gpt-5".to_owned() };

        assert_eq!(unknown.status(), StatusCode::NOT_FOUND);
        let body = unknown.body();
        assert_eq!(body["error"]["code"], "model_not_found");
        assert_eq!(body["error"]["type"], "invalid_request_error");
        assert!(body["error"]["message"].as_str().unwrap().contains("`gpt-5`"), "{body}");
        let used_up = ModelError::UsedUp { model: "llama".to_owned() };
        assert_eq!(used_up.status(), StatusCode::TOO_MANY_REQUESTS);
        assert_eq!(used_up.body()["error"]["code"], "insufficient_quota");
        let away = ModelError::Away { model: "llama".to_owned() }.body();
        assert_eq!(away["error"]["type"], "server_error");
    }

    #[test]
    fn filter_of_the_gateway_refuses_in_the_same_format() {
        let refusal = NotShared { request: "POST /api/pull".to_owned() };

        assert_eq!(refusal.body(), ModelError::NotShared(refusal).body());
    }
}
