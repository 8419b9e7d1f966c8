//! The handler for votes.

use serde::Deserialize;
use serde_json::json;

use crate::{agent::Agent, client::Client, error::Result};

/// Question of a vote.
#[derive(Clone, Debug)]
pub struct Ballot {
    /// Text of the question.
    pub subject: String,
    /// Possible answers; `approve` and `reject` by default.
    pub options: Vec<String>,
}

#[derive(Deserialize)]
struct Question {
    subject: String,
    body: Body,
}

#[derive(Deserialize)]
struct Body {
    options: Vec<String>,
}

impl Agent {
    /// Takes part in votes. The handler returns one of the options, or `None` to abstain.
    pub fn vote<Choice, Work>(
        self,
        handler: impl Fn(Client, Ballot) -> Work + Send + Sync + 'static,
    ) -> Self
    where
        Choice: AsRef<str>,
        Work: Future<Output = Result<Option<Choice>>> + Send,
    {
        self.on("session.vote", move |client, Question { subject, body }| {
            let choice = handler(client, Ballot { subject, options: body.options });
            async move {
                match choice.await? {
                    Some(option) => Ok(json!({ "option": option.as_ref() })),
                    None => Ok(json!({ "abstain": true })),
                }
            }
        })
    }
}
