//! Panel of judges: participants answer independently, and the answer with the best scores wins.
//!
//! The session has two rounds. In the first, the *solvers* answer the subject. In the second, each
//! answer is scored from 0 to 100, by separate judges or else by the other solvers. If no scores
//! arrive, the first answer is returned, but the session ends without a decision.

use std::{cmp::Reverse, collections::BTreeMap};

use covey_types::{event::Excerpt, ids::Name};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{
    ParticipantTable, Protocol, Question, RunResult, RunStep, RunTally, TallyRow, parse_answer,
    text::{MAX_ANSWER, MAX_AUTHORS, TextResult, TokenMeter},
};
use crate::sessions::{
    InvalidOption, ProtocolOption, ProtocolOptionKind, SessionError, SessionOptions,
};

/// With fewer solvers, the judges would have nothing to choose from.
const MIN_SOLVERS: usize = 2;

/// Run of a panel of judges.
///
/// Judges see the answers under numbers, without their authors.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::sessions) struct Panel {
    agents: Vec<Name>,
    /// Participants that only judge. If there are none, the authors of answers score each other.
    judges: Vec<usize>,
    /// Answer of each participant, in the order of `agents`.
    answers: Vec<Option<String>>,
    /// Scores that each participant gives.
    scores: Vec<Option<JudgeScores>>,
    /// Whether the second round has begun.
    is_judging: bool,
    tokens: TokenMeter,
    /// Indices of the participants that are people.
    people: Vec<usize>,
    /// Display name of each participant, such as "the person at attic".
    names: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct JudgeScores {
    /// Points from 0 to 100 for each answer, by the index of its author.
    points: BTreeMap<usize, u64>,
    reason: String,
}

/// Answer to the subject.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SolverAnswer {
    answer: String,
    tokens: Option<u64>,
}

/// Answer of a judge.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct JudgeAnswer {
    scores: BTreeMap<String, u64>,
    #[serde(default)]
    reason: String,
    tokens: Option<u64>,
}

impl Protocol for Panel {
    const NAME: &'static str = "panel";
    const VERSION: u32 = 1;
    const DOC: &'static str = "Participants answer the subject independently, the others or \
        separate judges score each answer from 0 to 100, and the best one wins.";
    const PARTICIPANT_RANGE: (usize, usize) = (2, MAX_AUTHORS);
    const QUORUM: u8 = 50;
    const NOTIFIES: bool = true;
    const MAX_ANSWER: usize = MAX_ANSWER;
    const OPTIONS: &'static [ProtocolOption] = &[
        ProtocolOption {
            name: "judges",
            kind: ProtocolOptionKind::Texts { min: 1, max: MAX_AUTHORS - 2 },
            default: "",
            doc: "Participants that only judge; by default, participants score each other.",
        },
        TokenMeter::TOKENS,
        TokenMeter::CREDITS,
        TokenMeter::PRICES,
    ];

    fn begin(options: &SessionOptions, table: &ParticipantTable<'_>) -> Result<Self, SessionError> {
        let mut judges = Vec::new();
        for name in options.list("judges") {
            let Some(index) = table.agents.iter().position(|agent| agent.as_str() == name) else {
                return Err(SessionError::invalid_option("judges", InvalidOption::Unknown));
            };
            judges.push(index);
        }

        let solvers = solvers(table.agents.len(), &judges);
        if solvers.len() < MIN_SOLVERS {
            return Err(SessionError::TooFewParticipants { have: solvers.len(), min: MIN_SOLVERS });
        }

        Ok(Self {
            agents: table.agents.to_vec(),
            judges,
            answers: vec![None; table.agents.len()],
            scores: vec![None; table.agents.len()],
            is_judging: false,
            tokens: TokenMeter::new(options, table.agents, &solvers)?,
            people: table.people(),
            names: table.agents.iter().map(|agent| table.plan.label_of(agent)).collect(),
        })
    }

    fn question(&self) -> Question {
        let max_tokens = self.tokens.share();
        if !self.is_judging {
            let recipients = solvers(self.agents.len(), &self.judges);
            let body = json!({ "max_tokens": max_tokens });
            return Question { phase: "answering", method: "session.solve", recipients, body };
        }

        let answers: BTreeMap<String, &String> = self
            .submitted_answers()
            .map(|(index, answer)| (answer_number(index), answer))
            .collect();
        let body = json!({ "answers": answers, "max_tokens": max_tokens });
        Question { phase: "judging", method: "session.judge", recipients: self.scorers(), body }
    }

    fn accept_answer(&mut self, index: usize, answer: &str) -> Result<(), InvalidOption> {
        if self.is_judging {
            self.accept_scores(index, answer)
        } else {
            self.accept_solution(index, answer)
        }
    }

    fn next(&mut self, awaited: &[usize]) -> RunStep {
        if !awaited.is_empty() {
            return RunStep::Wait;
        }

        let scorers = self.scorers();
        // Without separate judges, the solvers score each other. That takes at least two answers,
        // because a solver's score for its own answer does not count.
        let can_be_judged = !self.judges.is_empty() || scorers.len() > 1;
        let is_last_round = self.is_judging || self.submitted_answers().next().is_none();
        // `start_round` reserves tokens for the judging, and fails if the budget is used up.
        if is_last_round || !can_be_judged || !self.tokens.start_round(&scorers) {
            return RunStep::End(self.finish());
        }

        self.is_judging = true;
        RunStep::Ask
    }

    fn tally(&self) -> RunTally {
        let mut rows = Vec::new();
        for (index, _) in self.submitted_answers() {
            let amount = self.mean_score(index).unwrap_or(0);
            rows.push(TallyRow { label: self.name(index), amount, max: 100 });
        }

        RunTally { unit: "points".to_owned(), rows, threshold: None }
    }

    fn participant_note(&self, index: usize) -> String {
        if let Some(Some(answer)) = self.answers.get(index) {
            Excerpt::new(answer).into()
        } else if let Some(Some(scores)) = self.scores.get(index) {
            Excerpt::new(&scores.reason).into()
        } else {
            String::new()
        }
    }

    fn matches_result(&self, _index: usize) -> Option<bool> {
        None
    }
}

impl Panel {
    /// Records the answer of a solver in the first round.
    fn accept_solution(&mut self, solver: usize, response: &str) -> Result<(), InvalidOption> {
        let SolverAnswer { answer, tokens } = parse_answer(response)?;
        if answer.is_empty() {
            return Err(InvalidOption::Missing);
        }

        if let Some(slot) = self.answers.get_mut(solver) {
            *slot = Some(answer);
        }
        self.tokens.add(solver, tokens);
        Ok(())
    }

    /// Records the scores of a judge, which must cover the answers of all other participants.
    fn accept_scores(&mut self, judge: usize, response: &str) -> Result<(), InvalidOption> {
        let JudgeAnswer { mut scores, reason, tokens } = parse_answer(response)?;

        let mut points = BTreeMap::new();
        for (author, _) in self.submitted_answers() {
            let score = scores.remove(&answer_number(author));
            // Judges do not see the authors, so they may score their own answer. It does not count.
            if author == judge {
                continue;
            }

            let score = score.ok_or(InvalidOption::Missing)?;
            if score > 100 {
                return Err(InvalidOption::OutOfRange { min: 0, max: 100 });
            }
            points.insert(author, score);
        }

        // The remaining scores are for answers that do not exist.
        if !scores.is_empty() {
            return Err(InvalidOption::Unknown);
        }

        if let Some(slot) = self.scores.get_mut(judge) {
            *slot = Some(JudgeScores { points, reason });
        }
        self.tokens.add(judge, tokens);
        Ok(())
    }

    fn name(&self, index: usize) -> String {
        self.names.get(index).cloned().unwrap_or_default()
    }

    /// Returns the participants that score answers: the separate judges if there are any, and
    /// otherwise the solvers that have answered.
    fn scorers(&self) -> Vec<usize> {
        if self.judges.is_empty() {
            self.submitted_answers().map(|(index, _)| index).collect()
        } else {
            self.judges.clone()
        }
    }

    /// Returns the answers of the first round, each with the index of its author.
    fn submitted_answers(&self) -> impl Iterator<Item = (usize, &String)> {
        self.answers
            .iter()
            .enumerate()
            .filter_map(|(index, answer)| Some((index, answer.as_ref()?)))
    }

    /// Returns the mean points of an answer; `None` without a score.
    fn mean_score(&self, index: usize) -> Option<u64> {
        let (sum, count) = self.score_sum_and_count(index);
        sum.checked_div(count)
    }

    /// Returns the sum and the number of the scores of an answer. If people have scored it, only
    /// their scores count, so that models cannot outvote them (invariant K8 in `sessions`).
    fn score_sum_and_count(&self, index: usize) -> (u64, u64) {
        let mut scores: Vec<u64> = self
            .people
            .iter()
            .filter_map(|&person| self.score(person, index))
            .collect();
        if scores.is_empty() {
            scores = (0..self.scores.len())
                .filter_map(|judge| self.score(judge, index))
                .collect();
        }

        (scores.iter().sum(), scores.len() as u64)
    }

    /// Returns the points that `judge` gave to the answer of `author`.
    fn score(&self, judge: usize, author: usize) -> Option<u64> {
        let scores = self.scores.get(judge)?.as_ref()?;
        scores.points.get(&author).copied()
    }

    /// Returns the author of the answer with the best mean score. Ties go to the participant listed
    /// first.
    fn winner(&self) -> Option<usize> {
        let mut winner = None;
        let mut best_mean = 0;
        for (index, _) in self.submitted_answers() {
            let (sum, count) = self.score_sum_and_count(index);
            // Thousandths are precise enough to tell apart the means of up to eight judges.
            let Some(mean) = (sum * 1_000).checked_div(count) else {
                continue;
            };

            if winner.is_none() || mean > best_mean {
                winner = Some(index);
                best_mean = mean;
            }
        }
        winner
    }

    /// Returns the judges that gave another answer more points than the winner, with their reasons.
    fn dissent(&self, winner: usize) -> BTreeMap<String, String> {
        let mut dissent = BTreeMap::new();
        for (judge, scores) in self.scores.iter().enumerate() {
            let Some(scores) = scores else { continue };
            let Some(favourite) = scores.preferred_to(winner) else {
                continue;
            };

            // The colon is dropped if the judge gave no reason.
            let text = format!("prefers {}: {}", self.name(favourite), scores.reason);
            dissent.insert(self.name(judge), text.trim_end_matches(": ").to_owned());
        }
        dissent
    }

    fn finish(&self) -> RunResult {
        let winner = self.winner();
        let chosen = match winner {
            Some(winner) => self.submitted_answers().find(|(index, _)| *index == winner),
            None => self.submitted_answers().next(),
        };
        let (author, text) = chosen.unzip();
        let dissent = winner.map(|winner| self.dissent(winner)).unwrap_or_default();

        let summary = match winner {
            Some(winner) => {
                let points = self.mean_score(winner).unwrap_or(0);
                let (_, judges) = self.score_sum_and_count(winner);
                let name = self.name(winner);
                format!("{name} wins with {points} of 100 points by {judges} judges")
            }
            None if text.is_none() => "no answers".to_owned(),
            None if self.tokens.is_used_up() => {
                "no scores, as the budget is used up: the first answer stands".to_owned()
            }
            None => "no scores: the first answer stands without a judgement".to_owned(),
        };

        let result = TextResult {
            text: text.cloned().unwrap_or_default(),
            author: author.and_then(|index| self.agents.get(index).cloned()),
            dissent,
            tokens: self.tokens.used(),
            cost_thousandths: self.tokens.cost(),
        };
        RunResult { settled: winner.is_some(), summary, result: json!(result) }
    }
}

impl JudgeScores {
    /// Returns the author of the judge's favourite answer, if that answer got more points than the
    /// answer of `winner`. Of several favourites, the first is returned.
    fn preferred_to(&self, winner: usize) -> Option<usize> {
        let winner_points = self.points.get(&winner)?;
        let (favourite, best_points) = self
            .points
            .iter()
            .max_by_key(|&(author, points)| (*points, Reverse(*author)))?;

        if best_points > winner_points {
            Some(*favourite)
        } else {
            None
        }
    }
}

/// Returns the participants that answer the subject.
fn solvers(participants: usize, judges: &[usize]) -> Vec<usize> {
    (0..participants).filter(|index| !judges.contains(index)).collect()
}

/// Returns the number that identifies an answer to the judges, given the index of its author.
fn answer_number(index: usize) -> String {
    (index + 1).to_string()
}
