//! Panel of judges: participants answer independently, and the answer with the best scores wins.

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

/// Run of a panel of judges.
///
/// Judges see the answers under numbers, without their authors.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::sessions) struct Panel {
    agents: Vec<Name>,
    /// Participants that only judge. If there are none, the authors of answers score each other.
    judges: Vec<usize>,
    answers: Vec<Option<String>>,
    /// Scores that each participant gives.
    scores: Vec<Option<JudgeScores>>,
    is_judging: bool,
    tokens: TokenMeter,
    people: Vec<usize>,
    /// Words for each participant, for display.
    names: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct JudgeScores {
    /// Points from 0 to 100 for the answer of each other participant.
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
        let index_of = |name: &String| table.agents.iter().position(|agent| agent.as_str() == name);
        let judges: Option<Vec<usize>> = options.list("judges").iter().map(index_of).collect();
        let judges = judges.ok_or_else(|| SessionError::Option {
            option: "judges".to_owned(),
            problem: InvalidOption::Unknown,
        })?;
        let solvers = solvers(table.agents.len(), &judges);
        let min = 2;
        let have = solvers.len();
        if have < min {
            return Err(SessionError::TooFewParticipants { have, min });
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
        let recipients =
            if self.is_judging { self.scorers() } else { solvers(self.agents.len(), &self.judges) };
        let max_tokens = self.tokens.share();
        if !self.is_judging {
            let body = json!({ "max_tokens": max_tokens });
            return Question { phase: "answering", method: "session.solve", recipients, body };
        }
        let answers: BTreeMap<String, &String> =
            self.submitted_answers().map(|(index, answer)| (label(index), answer)).collect();
        let body = json!({ "answers": answers, "max_tokens": max_tokens });
        Question { phase: "judging", method: "session.judge", recipients, body }
    }

    fn accept_answer(&mut self, index: usize, answer: &str) -> Result<(), InvalidOption> {
        if !self.is_judging {
            let SolverAnswer { answer, tokens } = parse_answer(answer)?;
            if answer.is_empty() {
                return Err(InvalidOption::Missing);
            }
            if let Some(slot) = self.answers.get_mut(index) {
                *slot = Some(answer);
            }
            self.tokens.add(index, tokens);
            return Ok(());
        }
        let JudgeAnswer { mut scores, reason, tokens } = parse_answer(answer)?;
        let mut points = BTreeMap::new();
        for (author, _) in self.submitted_answers() {
            match scores.remove(&label(author)) {
                // A judge's score for its own answer does not count.
                _ if author == index => {}
                Some(score @ 0..=100) => {
                    points.insert(author, score);
                }
                Some(_) => return Err(InvalidOption::OutOfRange { min: 0, max: 100 }),
                None => return Err(InvalidOption::Missing),
            }
        }
        if !scores.is_empty() {
            return Err(InvalidOption::Unknown);
        }
        if let Some(slot) = self.scores.get_mut(index) {
            *slot = Some(JudgeScores { points, reason });
        }
        self.tokens.add(index, tokens);
        Ok(())
    }

    fn next(&mut self, awaited: &[usize]) -> RunStep {
        if !awaited.is_empty() {
            return RunStep::Wait;
        }
        let judges = self.scorers();
        // The author of the only answer cannot judge it.
        let has_judges = !self.judges.is_empty() || judges.len() > 1;
        let is_last_round = self.is_judging || self.submitted_answers().next().is_none();
        if is_last_round || !has_judges || !self.tokens.start_round(&judges) {
            return RunStep::End(self.finish());
        }
        self.is_judging = true;
        RunStep::Ask
    }

    fn tally(&self) -> RunTally {
        let row = |(index, _): (usize, &String)| TallyRow {
            label: self.name(index),
            amount: self.mean(index).unwrap_or(0),
            max: 100,
        };
        RunTally {
            unit: "points".to_owned(),
            rows: self.submitted_answers().map(row).collect(),
            threshold: None,
        }
    }

    fn participant_note(&self, index: usize) -> String {
        let answer = self.answers.get(index).and_then(Option::as_ref);
        let reason = || Some(&self.scores.get(index)?.as_ref()?.reason);
        answer.or_else(reason).map_or_else(String::new, |text| Excerpt::new(text).into())
    }

    fn matches_result(&self, _place: usize) -> Option<bool> {
        None
    }
}

impl Panel {
    fn name(&self, index: usize) -> String {
        self.names.get(index).cloned().unwrap_or_default()
    }

    /// Returns the participants that score answers.
    fn scorers(&self) -> Vec<usize> {
        match self.judges.as_slice() {
            [] => self.submitted_answers().map(|(index, _)| index).collect(),
            judges => judges.to_vec(),
        }
    }

    fn submitted_answers(&self) -> impl Iterator<Item = (usize, &String)> {
        let answers = self.answers.iter().enumerate();
        answers.filter_map(|(index, answer)| Some((index, answer.as_ref()?)))
    }

    /// Returns the mean points of an answer; `None` without a score.
    fn mean(&self, index: usize) -> Option<u64> {
        let (sum, count) = self.points(index);
        sum.checked_div(count)
    }

    /// Returns the sum and the number of the scores of an answer. If people have scored it, only
    /// their scores count (K8).
    fn points(&self, index: usize) -> (u64, u64) {
        let score_by = |judge: usize| self.scores.get(judge)?.as_ref()?.points.get(&index).copied();
        let mut scores: Vec<u64> = self.people.iter().copied().filter_map(score_by).collect();
        if scores.is_empty() {
            scores.extend((0..self.scores.len()).filter_map(score_by));
        }
        (scores.iter().sum(), scores.len() as u64)
    }

    /// Returns the author of the answer with the best mean score. Ties go to the participant listed
    /// first.
    fn winner(&self) -> Option<usize> {
        let thousandths = |index: usize| {
            let (sum, count) = self.points(index);
            // Thousandths are precise enough to tell apart the means of up to eight judges.
            (sum * 1_000).checked_div(count)
        };
        let candidates = self
            .submitted_answers()
            .filter_map(|(index, _)| Some((thousandths(index)?, Reverse(index))));
        candidates.max().map(|(_, Reverse(index))| index)
    }

    /// Returns the judges that gave another answer more points than the winner, with their reasons.
    fn dissent(&self, winner: usize) -> BTreeMap<String, String> {
        let judges = self.scores.iter().enumerate();
        let objection = |(judge, scores): (usize, &Option<JudgeScores>)| {
            let JudgeScores { points, reason } = scores.as_ref()?;
            let (best_points, favourite) =
                points.iter().map(|(index, best_points)| (best_points, Reverse(index))).max()?;
            let prefers_another = points.get(&winner).is_some_and(|points| best_points > points);
            let text = format!("prefers {}: {reason}", self.name(*favourite.0));
            prefers_another.then(|| (self.name(judge), text.trim_end_matches(": ").to_owned()))
        };
        judges.filter_map(objection).collect()
    }

    fn finish(&self) -> RunResult {
        let winner = self.winner();
        let (index, text) = match winner {
            Some(winner) => self.submitted_answers().find(|(index, _)| *index == winner),
            None => self.submitted_answers().next(),
        }
        .unzip();
        let dissent = winner.map(|winner| self.dissent(winner)).unwrap_or_default();
        let summary = match winner {
            Some(winner) => {
                let points = self.mean(winner).unwrap_or(0);
                let (_, judges) = self.points(winner);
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
            author: index.and_then(|index| self.agents.get(index).cloned()),
            dissent,
            tokens: self.tokens.used(),
            cost_thousandths: self.tokens.cost(),
        };
        RunResult { settled: winner.is_some(), summary, result: json!(result) }
    }
}

/// Returns the participants that answer the subject.
fn solvers(participants: usize, judges: &[usize]) -> Vec<usize> {
    (0..participants).filter(|index| !judges.contains(index)).collect()
}

/// Returns the number under which judges see an answer.
fn label(index: usize) -> String {
    (index + 1).to_string()
}
