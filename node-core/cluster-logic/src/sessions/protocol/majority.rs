//! Majority of independent answers (self-consistency; Wang et al., ICLR 2023).
//!
//! In a single round, each participant answers the subject in its own words. Answers that differ
//! only in case, spacing or enclosing punctuation form a group, and a group with more than half of
//! the voters wins. If people take part, the others are *advisers*, whose answers are not counted.

use std::{cmp::Reverse, collections::BTreeMap};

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

/// State of the protocol in one session. An answer needs more than half of all voters to win,
/// including the voters that did not respond.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::sessions) struct Majority {
    agents: Vec<Name>,
    /// Answer of each participant, in the order of `agents`; `None` without a response.
    answers: Vec<Option<MajorityBallot>>,
    /// `true` if the session ends as soon as an answer has the majority.
    early: bool,
    tokens: TokenMeter,
    /// Participants whose answers are not counted.
    advisers: Vec<usize>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct MajorityBallot {
    answer: String,
    reason: String,
}

/// Response of a participant.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct MajorityAnswer {
    answer: String,
    #[serde(default)]
    reason: String,
    tokens: Option<u64>,
}

/// Participants with the same answer.
struct AnswerGroup<'a> {
    /// Answer in the spelling of the first member.
    answer: &'a str,
    members: Vec<usize>,
}

impl Protocol for Majority {
    const NAME: &'static str = "majority";
    const VERSION: u32 = 1;
    const DOC: &'static str = "Participants answer the subject briefly and independently, and the \
        answer of more than half of them wins.";
    const PARTICIPANT_RANGE: (usize, usize) = (1, MAX_AUTHORS);
    // No separate quorum is needed, because a majority already takes answers from more than half of
    // the voters. If fewer respond, the session should still end with the answers that it got.
    const QUORUM: u8 = 0;
    const NOTIFIES: bool = true;
    const MAX_ANSWER: usize = MAX_ANSWER;
    const OPTIONS: &'static [ProtocolOption] = &[
        ProtocolOption {
            name: "early",
            kind: ProtocolOptionKind::Choice(&["yes", "no"]),
            default: "yes",
            doc: "End as soon as an answer has the majority.",
        },
        TokenMeter::TOKENS,
        TokenMeter::CREDITS,
        TokenMeter::PRICES,
    ];

    fn begin(options: &SessionOptions, table: &ParticipantTable<'_>) -> Result<Self, SessionError> {
        let recipients: Vec<usize> = (0..table.agents.len()).collect();

        Ok(Self {
            agents: table.agents.to_vec(),
            answers: vec![None; table.agents.len()],
            early: options.text("early") == "yes",
            tokens: TokenMeter::new(options, table.agents, &recipients)?,
            advisers: table.advisers(),
        })
    }

    fn question(&self) -> Question {
        Question {
            phase: "answering",
            method: "session.solve",
            recipients: (0..self.agents.len()).collect(),
            body: json!({ "brief": true, "max_tokens": self.tokens.share() }),
        }
    }

    fn accept_answer(&mut self, index: usize, answer: &str) -> Result<(), InvalidOption> {
        let MajorityAnswer { answer, reason, tokens } = parse_answer(answer)?;
        if normalize(&answer).is_empty() {
            return Err(InvalidOption::Missing);
        }

        if let Some(slot) = self.answers.get_mut(index) {
            *slot = Some(MajorityBallot { answer: answer.trim().to_owned(), reason });
        }
        self.tokens.add(index, tokens);
        Ok(())
    }

    fn next(&mut self, awaited: &[usize]) -> RunStep {
        let is_decided = awaited.is_empty() || (self.early && self.winner().is_some());
        if is_decided {
            RunStep::End(self.finish())
        } else {
            RunStep::Wait
        }
    }

    fn tally(&self) -> RunTally {
        let mut rows = Vec::new();
        for group in self.groups() {
            rows.push(TallyRow {
                label: Excerpt::new(group.answer).into(),
                amount: group.members.len() as u64,
                max: self.voter_count() as u64,
            });
        }

        let amount = self.required_answers() as u64;
        RunTally {
            unit: "answers".to_owned(),
            rows,
            threshold: Some(Threshold { label: "more than half".to_owned(), amount }),
        }
    }

    fn participant_note(&self, index: usize) -> String {
        let Some(Some(MajorityBallot { answer, reason })) = self.answers.get(index) else {
            return String::new();
        };

        let separator = if reason.is_empty() { "" } else { ": " };
        Excerpt::new(&format!("{answer}{separator}{reason}")).into()
    }

    fn matches_result(&self, index: usize) -> Option<bool> {
        let ballot = self.answers.get(index)?.as_ref()?;
        let winner = self.winner()?;
        Some(normalize(winner.answer) == normalize(&ballot.answer))
    }

    fn is_adviser(&self, index: usize) -> bool {
        self.advisers.contains(&index)
    }
}

impl Majority {
    fn voter_count(&self) -> usize {
        self.agents.len().saturating_sub(self.advisers.len())
    }

    fn required_answers(&self) -> usize {
        self.voter_count() / 2 + 1
    }

    /// Returns the groups, the largest first. Ties go to the participant listed first.
    fn groups(&self) -> Vec<AnswerGroup<'_>> {
        let mut by_answer = BTreeMap::new();
        for (index, ballot) in self.answers.iter().enumerate() {
            let Some(MajorityBallot { answer, .. }) = ballot else {
                continue;
            };
            if self.is_adviser(index) {
                continue;
            }

            let group = by_answer
                .entry(normalize(answer))
                .or_insert_with(|| AnswerGroup { answer, members: Vec::new() });
            group.members.push(index);
        }

        let mut groups: Vec<AnswerGroup<'_>> = by_answer.into_values().collect();
        groups.sort_by_key(|group| (Reverse(group.members.len()), group.members.first().copied()));
        groups
    }

    fn winner(&self) -> Option<AnswerGroup<'_>> {
        self.groups()
            .into_iter()
            .find(|group| group.members.len() >= self.required_answers())
    }

    /// Returns the answers that differ from the most frequent answer, by the voter's name.
    /// `supporters` are the voters that gave the most frequent answer.
    fn dissent(&self, supporters: &[usize]) -> BTreeMap<String, String> {
        let mut dissent = BTreeMap::new();
        for (index, agent) in self.agents.iter().enumerate() {
            let Some(Some(ballot)) = self.answers.get(index) else {
                continue;
            };
            if !supporters.contains(&index) && !self.is_adviser(index) {
                dissent.insert(agent.to_string(), ballot.answer.clone());
            }
        }
        dissent
    }

    /// Returns the result, which names the most frequent answer even if it has no majority.
    fn finish(&self) -> RunResult {
        let groups = self.groups();
        let leader = groups.first();
        let members = leader.map(|group| group.members.as_slice()).unwrap_or_default();

        let count = members.len();
        let total = self.voter_count();
        let settled = count >= self.required_answers();
        let summary = match leader {
            Some(group) if settled => {
                format!("{}, with {count} of {total} answers", Excerpt::new(group.answer).as_str())
            }
            Some(_) => format!("no majority: the most frequent answer has {count} of {total}"),
            None => "no answers".to_owned(),
        };

        let result = TextResult {
            text: leader.map(|group| group.answer.to_owned()).unwrap_or_default(),
            author: members.first().and_then(|index| self.agents.get(*index).cloned()),
            dissent: self.dissent(members),
            tokens: self.tokens.used(),
            cost_thousandths: self.tokens.cost(),
        };
        RunResult { settled, summary, result: json!(result) }
    }
}

/// Returns the form in which answers are compared: without case, extra spaces, enclosing quotes or
/// emphasis, and a final full stop.
///
/// Only ASCII letters are lowercased. Nodes with different versions of Covey may have different
/// Unicode tables, and could then disagree about which answers are equal.
fn normalize(answer: &str) -> String {
    const ENCLOSING: [char; 5] = [' ', '"', '\'', '`', '*'];

    let words: Vec<&str> = answer.split_ascii_whitespace().collect();
    words
        .join(" ")
        .trim_start_matches(ENCLOSING)
        .trim_end_matches(|character: char| character == '.' || ENCLOSING.contains(&character))
        .to_ascii_lowercase()
}
