//! Requests of sessions in the form in which models and people get them.
//!
//! An agent gets the question of a round as a method call with a JSON body. A model needs a prompt
//! instead, and a person needs a form. Both are built from a [`SessionRequest`], which is that same
//! call parsed into a type.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::json;

use crate::sessions::Session;

/// Method and body of a request that a model or a person can answer.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(tag = "method", content = "body")]
pub enum SessionRequest {
    /// Choice of an option.
    #[serde(rename = "session.vote")]
    Vote { options: Vec<String> },
    /// Degree of approval.
    #[serde(rename = "session.weigh")]
    Weigh {},
    /// Answer to the subject.
    #[serde(rename = "session.solve")]
    Solve {
        /// `true` if the answer is compared with the other answers, word by word.
        #[serde(default)]
        brief: bool,
    },
    /// First text, or a revision of `proposal`.
    #[serde(rename = "session.propose")]
    Propose { proposal: Option<String>, critiques: BTreeMap<String, String> },
    /// Verdict on a text.
    #[serde(rename = "session.review")]
    Review { proposal: String },
    /// Scores of answers, which are given by number.
    #[serde(rename = "session.judge")]
    Judge { answers: BTreeMap<String, String> },
}

impl SessionRequest {
    /// Votes of [`Self::Weigh`].
    pub const VOTES: [&str; 3] = ["approve", "neutral", "reject"];

    /// Returns the texts that the request concerns besides the subject, each under a heading.
    #[must_use]
    pub fn material(&self) -> Vec<String> {
        match self {
            Self::Vote { .. }
            | Self::Weigh {}
            | Self::Solve { .. }
            | Self::Propose { proposal: None, .. } => Vec::new(),
            Self::Propose { proposal: Some(proposal), critiques } => {
                let mut texts = vec![format!("Previous text:\n{proposal}")];
                for critique in critiques.values() {
                    texts.push(format!("Objection:\n{critique}"));
                }
                texts
            }
            Self::Review { proposal } => vec![format!("Proposed text:\n{proposal}")],
            Self::Judge { answers } => {
                answers.iter().map(|(number, text)| format!("Answer {number}:\n{text}")).collect()
            }
        }
    }
}

impl Session {
    /// Returns the request of the current round; `None` in a protocol for agents alone.
    #[must_use]
    pub fn request(&self) -> Option<SessionRequest> {
        let question = self.run.question();
        serde_json::from_value(json!({ "method": question.method, "body": question.body })).ok()
    }
}
