//! Review: the first participant proposes a text, the others criticise, and the proposer revises
//! until all accept.
//!
//! Rounds of proposing and of reviewing alternate. If the session reaches its limit of proposals or
//! uses up its budget first, the result is the last reviewed text with the objections to it.

use std::collections::BTreeMap;

use covey_types::{event::Excerpt, ids::Name};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{
    ParticipantTable, Protocol, Question, RunResult, RunStep, RunTally, TallyRow, Threshold,
    parse_answer,
    text::{MAX_ANSWER, MAX_AUTHORS, TextResult, TokenMeter},
};
use crate::sessions::{
    InvalidOption, ProtocolOption, ProtocolOptionKind, SessionError, SessionOptions,
};

/// Index of the participant that writes the text.
const PROPOSER: usize = 0;

/// Run of a review.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::sessions) struct Review {
    /// Participants; the first is the proposer.
    agents: Vec<Name>,
    /// Maximum number of proposals.
    rounds: u64,
    /// Number of proposals sent to the reviewers so far. This is not the session's round number,
    /// since each proposal takes two rounds.
    round: u64,
    /// Current proposal; `None` until the proposer answers.
    proposal: Option<String>,
    /// Previous proposal, which the proposer revises.
    rejected: Option<String>,
    /// Participants that review. A reviewer that fails to respond is dropped for later rounds.
    reviewers: Vec<usize>,
    /// Latest verdict of each participant.
    verdicts: Vec<Option<ReviewVerdict>>,
    /// Whether the current round asks the reviewers, rather than the proposer.
    is_reviewing: bool,
    tokens: TokenMeter,
    /// Reviewers that are people. A text counts as accepted only if each of them accepts it
    /// (invariant K8 in `sessions`).
    people: Vec<usize>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct ReviewVerdict {
    accepts: bool,
    critique: String,
}

/// Response of the proposer.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ProposerAnswer {
    proposal: String,
    tokens: Option<u64>,
}

/// Response of a reviewer.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ReviewerAnswer {
    accept: bool,
    #[serde(default)]
    critique: String,
    tokens: Option<u64>,
}

impl Protocol for Review {
    const NAME: &'static str = "review";
    const VERSION: u32 = 1;
    const DOC: &'static str = "The participant listed first proposes a text, the others criticise \
        it, and the proposer revises until all accept or the rounds are used up.";
    const PARTICIPANT_RANGE: (usize, usize) = (2, MAX_AUTHORS);
    const QUORUM: u8 = 50;
    const NOTIFIES: bool = true;
    const MAX_ANSWER: usize = MAX_ANSWER;
    const OPTIONS: &'static [ProtocolOption] = &[
        ProtocolOption {
            name: "rounds",
            kind: ProtocolOptionKind::Integer { min: 1, max: 5, unit: "" },
            default: "3",
            doc: "Maximum number of proposals, including revisions.",
        },
        TokenMeter::TOKENS,
        TokenMeter::CREDITS,
        TokenMeter::PRICES,
    ];

    fn begin(options: &SessionOptions, table: &ParticipantTable<'_>) -> Result<Self, SessionError> {
        Ok(Self {
            agents: table.agents.to_vec(),
            rounds: options.number("rounds").unwrap_or(1),
            round: 0,
            proposal: None,
            rejected: None,
            reviewers: (1..table.agents.len()).collect(),
            verdicts: vec![None; table.agents.len()],
            is_reviewing: false,
            tokens: TokenMeter::new(options, table.agents, &[PROPOSER])?,
            people: table
                .people()
                .into_iter()
                .filter(|index| *index != PROPOSER)
                .collect(),
        })
    }

    fn question(&self) -> Question {
        if self.is_reviewing {
            return Question {
                phase: "reviewing",
                method: "session.review",
                recipients: self.reviewers.clone(),
                body: json!({ "proposal": self.proposal, "max_tokens": self.tokens.share() }),
            };
        }

        Question {
            phase: if self.rejected.is_none() {
                "proposing"
            } else {
                "revising"
            },
            method: "session.propose",
            recipients: vec![PROPOSER],
            body: json!({
                "proposal": self.rejected,
                "critiques": self.dissent(),
                "max_tokens": self.tokens.share(),
            }),
        }
    }

    fn accept_answer(&mut self, index: usize, answer: &str) -> Result<(), InvalidOption> {
        if !self.is_reviewing {
            let ProposerAnswer { proposal, tokens } = parse_answer(answer)?;
            if proposal.is_empty() {
                return Err(InvalidOption::Missing);
            }

            self.proposal = Some(proposal);
            self.tokens.add(index, tokens);
            return Ok(());
        }

        let ReviewerAnswer { accept, critique, tokens } = parse_answer(answer)?;
        // An objection without a critique would give the proposer nothing to work with.
        if !accept && critique.is_empty() {
            return Err(InvalidOption::Missing);
        }

        if let Some(slot) = self.verdicts.get_mut(index) {
            *slot = Some(ReviewVerdict { accepts: accept, critique });
        }
        self.tokens.add(index, tokens);
        Ok(())
    }

    fn next(&mut self, awaited: &[usize]) -> RunStep {
        if !awaited.is_empty() {
            return RunStep::Wait;
        }

        if self.is_reviewing {
            self.after_review()
        } else {
            self.after_proposal()
        }
    }

    fn tally(&self) -> RunTally {
        let max = self.agents.len().saturating_sub(1) as u64;
        let row = TallyRow { label: "accept".to_owned(), amount: self.count_accepting(), max };

        RunTally {
            unit: "reviewers".to_owned(),
            rows: vec![row],
            threshold: Some(Threshold { label: "all".to_owned(), amount: max }),
        }
    }

    fn participant_note(&self, index: usize) -> String {
        if index == PROPOSER {
            return match self.proposal.as_ref().or(self.rejected.as_ref()) {
                Some(text) => Excerpt::new(text).into(),
                None => String::new(),
            };
        }

        let Some(Some(verdict)) = self.verdicts.get(index) else {
            return String::new();
        };
        if verdict.accepts && verdict.critique.is_empty() {
            return "accepts".to_owned();
        }

        let stance = if verdict.accepts { "accepts" } else { "objects" };
        format!("{stance}: {}", Excerpt::new(&verdict.critique).as_str())
    }

    fn matches_result(&self, _index: usize) -> Option<bool> {
        None
    }
}

impl Review {
    /// Passes the new proposal to the reviewers, if there is a proposal and the budget allows.
    fn after_proposal(&mut self) -> RunStep {
        if self.proposal.is_none() || !self.tokens.start_round(&self.reviewers) {
            return RunStep::End(self.finish());
        }

        // The verdicts so far were about the previous proposal.
        self.verdicts = vec![None; self.agents.len()];
        self.round += 1;
        self.is_reviewing = true;
        RunStep::Ask
    }

    /// Asks the proposer for a revision, if one is needed and still possible.
    fn after_review(&mut self) -> RunStep {
        // A reviewer that has not responded is not asked again.
        self.reviewers
            .retain(|&index| matches!(self.verdicts.get(index), Some(Some(_))));

        // Revising is pointless if nobody objects. It is also pointless once a person has dropped
        // out, because no text can be accepted without that person.
        let is_last_round =
            self.dissent().is_empty() || self.round >= self.rounds || self.has_person_dropped_out();
        if is_last_round || !self.tokens.start_round(&[PROPOSER]) {
            return RunStep::End(self.finish());
        }

        self.rejected = self.proposal.take();
        self.is_reviewing = false;
        RunStep::Ask
    }

    /// Returns `true` if a person has failed to review a proposal.
    fn has_person_dropped_out(&self) -> bool {
        self.people.iter().any(|person| !self.reviewers.contains(person))
    }

    fn count_accepting(&self) -> u64 {
        self.verdicts
            .iter()
            .flatten()
            .filter(|verdict| verdict.accepts)
            .count() as u64
    }

    /// Returns the objections to the latest reviewed proposal.
    fn dissent(&self) -> BTreeMap<String, String> {
        let mut objections = BTreeMap::new();
        for (agent, verdict) in self.agents.iter().zip(&self.verdicts) {
            if let Some(verdict) = verdict
                && !verdict.accepts
            {
                objections.insert(agent.to_string(), verdict.critique.clone());
            }
        }
        objections
    }

    fn finish(&self) -> RunResult {
        let accept_count = self.count_accepting();
        let dissent = self.dissent();
        let settled = self.is_reviewing
            && accept_count > 0
            && dissent.is_empty()
            && !self.has_person_dropped_out();

        // If a revision was never reviewed, the result is the previous proposal, because that is
        // the text which the verdicts are about.
        let reviewed_proposal = if self.is_reviewing {
            None
        } else {
            self.rejected.as_ref()
        };
        let text = reviewed_proposal.or(self.proposal.as_ref());

        let reviewers = self.agents.len().saturating_sub(1);
        let supporters = format!("{accept_count} of {reviewers} reviewers");
        let round = self.round;
        let summary = if text.is_none() {
            "no proposal".to_owned()
        } else if settled {
            format!("accepted by {supporters}, as proposal {round}")
        } else {
            let budget = if self.tokens.is_used_up() {
                ", and the budget is used up"
            } else {
                ""
            };
            format!("not accepted: {supporters} accept proposal {round}{budget}")
        };

        let result = TextResult {
            author: if text.is_some() {
                self.agents.get(PROPOSER).cloned()
            } else {
                None
            },
            text: text.cloned().unwrap_or_default(),
            dissent,
            tokens: self.tokens.used(),
            cost_thousandths: self.tokens.cost(),
        };
        RunResult { settled, summary, result: json!(result) }
    }
}
