//! OAuth callback: the page to which a browser returns after the sign-in to a remote MCP server.
//!
//! Covey asks a person to sign in by opening a *question* with a link. The answer to that question
//! is the address to which the browser returns, and this page submits it for the person.
//!
//! The page needs no token. It answers only an open question whose link has the same `state`, a
//! random value that web pages, programs and other users of the computer cannot read.

use axum::{
    extract::State,
    http::{StatusCode, Uri},
};
use covey_types::mcp::{SIGN_IN_CALLBACK, SIGN_IN_FIELD};
use serde_json::json;

use super::HttpContext;
use crate::control::{AnswerQuestion, ListQuestions, person};

const DONE: &str = "Covey has received the result of the sign-in. You can close this page.\n";
const UNKNOWN: &str =
    "This sign-in has ended. Covey's Home page shows a new question if it needs one.\n";

/// Finds the open question that belongs to this sign-in, and submits the callback URL as its answer
/// on behalf of the node's user.
pub(super) async fn finish(State(shared): HttpContext, uri: Uri) -> (StatusCode, String) {
    let control = &shared.control;
    let address = format!("{SIGN_IN_CALLBACK}?{}", uri.query().unwrap_or_default());

    let all_questions = ListQuestions { question: None };
    let questions = person::questions(control, all_questions).await.unwrap_or_default();
    let question = questions.into_iter().find(|question| {
        let link_state = question.link.as_deref().and_then(state_of);
        link_state.is_some() && link_state == state_of(&address)
    });
    let Some(question) = question else {
        return (StatusCode::NOT_FOUND, UNKNOWN.to_owned());
    };

    let answer = json!({ SIGN_IN_FIELD: address });
    match person::answer(control, AnswerQuestion { question: question.id, answer }).await {
        Ok(()) => (StatusCode::OK, DONE.to_owned()),
        Err(error) => {
            let remedy =
                "Paste the address of this page into the question, on an operator or admin.";
            (StatusCode::CONFLICT, format!("{error}\n\n{remedy}\n"))
        }
    }
}

/// Returns the last `state` parameter of a URL. The last one counts, because Covey appends its
/// `state` to an address that the remote server has chosen.
fn state_of(url: &str) -> Option<&str> {
    let (_, query) = url.split_once('?')?;
    query.rsplit('&').find_map(|pair| pair.strip_prefix("state="))
}
