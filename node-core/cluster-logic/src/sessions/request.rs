//! The question of a round, prepared for models and people.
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
    /// Asks the participant to choose one of the options.
    #[serde(rename = "session.vote")]
    Vote { options: Vec<String> },
    /// Asks how much the participant approves of the subject.
    #[serde(rename = "session.weigh")]
    Weigh {},
    /// Asks for the participant's own answer to the subject.
    #[serde(rename = "session.solve")]
    Solve {
        /// `true` if the answer should be short, because it is compared with the others word by
        /// word.
        #[serde(default)]
        brief: bool,
    },
    /// Asks for a first text, or for a revision of `proposal` that addresses the `critiques`.
    #[serde(rename = "session.propose")]
    Propose { proposal: Option<String>, critiques: BTreeMap<String, String> },
    /// Asks the participant to accept a text or object to it.
    #[serde(rename = "session.review")]
    Review { proposal: String },
    /// Asks for a score for each answer. The answers are keyed by number to hide their authors.
    #[serde(rename = "session.judge")]
    Judge { answers: BTreeMap<String, String> },
}

impl SessionRequest {
    /// Possible answers to [`Self::Weigh`].
    pub const VOTES: [&str; 3] = ["approve", "neutral", "reject"];

    /// Returns the texts that the participant must read besides the subject, each under a heading.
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
            Self::Judge { answers } => answers
                .iter()
                .map(|(number, text)| format!("Answer {number}:\n{text}"))
                .collect(),
        }
    }
}

impl Session {
    /// Returns the request of the current round. Returns `None` if the protocol is only for agents,
    /// because its methods have no variant in [`SessionRequest`].
    #[must_use]
    pub fn request(&self) -> Option<SessionRequest> {
        let question = self.run.question();
        serde_json::from_value(json!({ "method": question.method, "body": question.body })).ok()
    }
}
