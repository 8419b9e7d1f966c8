//! Weighted vote: each response counts by the weight and the confidence of the participant.
//!
//! In a single round, each participant states how much it approves of the subject, and how sure it
//! is. Participants with a good record in earlier sessions weigh more. If people take part, the
//! others are *advisers* without any weight. All arithmetic is in integers, so that every node
//! reaches the same result.

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{
    ParticipantTable, Protocol, Question, RunResult, RunStep, RunTally, TallyRow, Threshold,
    parse_answer, percent,
};
use crate::sessions::{
    InvalidOption, ParticipantRecord, ProtocolOption, ProtocolOptionKind, SessionError,
    SessionOptions,
};

/// Run of a weighted vote.
///
/// Each response adds weight × confidence × approval to the *support*. The subject is approved if
/// the support reaches a given percentage of its possible maximum. A missing response adds nothing,
/// so it has the same effect as a rejection. The weights are fixed when the run starts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::sessions) struct Weighted {
    /// Support that is required for approval, in percent of the maximum.
    threshold: u64,
    /// Whether the vote ends as soon as the result is certain.
    early: bool,
    voters: Vec<WeightedVoter>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct WeightedVoter {
    agent: Name,
    /// Weight in thousandths; 0 for an adviser.
    weight: u64,
    ballot: Option<WeightedBallot>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct WeightedBallot {
    /// Approval in percent.
    vote: u64,
    /// Confidence in percent.
    confidence: u64,
    reason: String,
}

/// Response of a participant.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct WeightedAnswer {
    vote: Value,
    #[serde(default = "default_confidence")]
    confidence: u64,
    #[serde(default)]
    reason: String,
}

const fn default_confidence() -> u64 {
    100
}

/// Support per unit of weight for 100 % approval with 100 % confidence.
const FULL_SUPPORT: u64 = 100 * 100;
/// Approval in percent that is neither for nor against.
const NEUTRAL: u64 = 50;

/// Verdicts, each with the support that it needs in percent of the maximum. Less means "reject".
const VERDICT_BANDS: [(u64, &str); 3] = [(70, "strong approve"), (50, "approve"), (30, "neutral")];

impl Protocol for Weighted {
    const NAME: &'static str = "weighted";
    const VERSION: u32 = 1;
    const DOC: &'static str = "Participants state their approval and confidence. Answers are \
        weighted by earlier performance, and no participant has more than half of all weight.";
    const PARTICIPANT_RANGE: (usize, usize) = (1, 50);
    const QUORUM: u8 = 50;
    const NOTIFIES: bool = false;
    const OPTIONS: &'static [ProtocolOption] = &[
        ProtocolOption {
            name: "weights",
            kind: ProtocolOptionKind::Choice(&["expertise", "performance", "equal"]),
            default: "expertise",
            doc: "Basis of the weights: expertise in the domain, last assessments, or none.",
        },
        ProtocolOption {
            name: "threshold",
            kind: ProtocolOptionKind::Integer { min: 1, max: 100, unit: "%" },
            default: "60",
            doc: "Required support, in percent of the total weight.",
        },
        ProtocolOption {
            name: "early",
            kind: ProtocolOptionKind::Choice(&["yes", "no"]),
            default: "yes",
            doc: "End as soon as the result is certain.",
        },
    ];

    fn begin(options: &SessionOptions, table: &ParticipantTable<'_>) -> Result<Self, SessionError> {
        let advisers = table.advisers();
        let mut voters = Vec::new();
        for (index, agent) in table.agents.iter().enumerate() {
            let is_adviser = advisers.contains(&index);
            let weight = if is_adviser {
                0
            } else {
                weight_of(agent, options, table)
            };
            voters.push(WeightedVoter { agent: agent.clone(), weight, ballot: None });
        }
        cap_greatest_weight(&mut voters);

        Ok(Self {
            threshold: options.number("threshold").unwrap_or(60),
            early: options.text("early") == "yes",
            voters,
        })
    }

    fn question(&self) -> Question {
        Question {
            phase: "voting",
            method: "session.weigh",
            recipients: (0..self.voters.len()).collect(),
            body: json!({ "threshold": self.threshold }),
        }
    }

    fn accept_answer(&mut self, index: usize, answer: &str) -> Result<(), InvalidOption> {
        let WeightedAnswer { vote, confidence, reason } = parse_answer(answer)?;
        let vote = parse_vote(&vote)?;
        if vote > 100 || confidence > 100 {
            return Err(InvalidOption::OutOfRange { min: 0, max: 100 });
        }

        if let Some(voter) = self.voters.get_mut(index) {
            voter.ballot = Some(WeightedBallot { vote, confidence, reason });
        }
        Ok(())
    }

    fn next(&mut self, awaited: &[usize]) -> RunStep {
        let decided = awaited.is_empty() || (self.early && self.is_decided(awaited));
        if decided {
            RunStep::End(self.finish())
        } else {
            RunStep::Wait
        }
    }

    fn tally(&self) -> RunTally {
        let answered_weight: u64 = self
            .voters
            .iter()
            .filter(|voter| voter.ballot.is_some())
            .map(|voter| voter.weight)
            .sum();
        let answered = answered_weight * 1_000 / self.total_weight().max(1);
        let support = self.support() * 1_000 / self.maximum_support().max(1);

        RunTally {
            unit: "‰ of all weight".to_owned(),
            rows: vec![
                TallyRow { label: "support".to_owned(), amount: support, max: 1_000 },
                TallyRow { label: "answered".to_owned(), amount: answered, max: 1_000 },
            ],
            threshold: Some(Threshold {
                label: format!("{} % support", self.threshold),
                amount: self.threshold * 10,
            }),
        }
    }

    fn participant_note(&self, index: usize) -> String {
        let Some(voter) = self.voters.get(index) else {
            return String::new();
        };
        let weight = if voter.weight == 0 {
            "only advises".to_owned()
        } else {
            let share = percent(voter.weight * 1_000 / self.total_weight());
            format!("counts for {share} of the result")
        };

        let Some(ballot) = &voter.ballot else { return weight };
        let summary = format!("{} % for it, {} % sure; {weight}", ballot.vote, ballot.confidence);
        match ballot.reason.as_str() {
            "" => summary,
            reason => format!("{summary}: {reason}"),
        }
    }

    fn matches_result(&self, index: usize) -> Option<bool> {
        let ballot = self.voters.get(index)?.ballot.as_ref()?;
        if ballot.vote == NEUTRAL {
            return None;
        }

        let is_in_favour = ballot.vote > NEUTRAL;
        Some(is_in_favour == self.is_approved(self.support()))
    }

    fn is_adviser(&self, index: usize) -> bool {
        self.voters.get(index).is_some_and(|voter| voter.weight == 0)
    }
}

impl Weighted {
    fn total_weight(&self) -> u64 {
        self.voters.iter().map(|voter| voter.weight).sum()
    }

    /// Returns the maximum support: full approval by all participants, with full confidence.
    fn maximum_support(&self) -> u64 {
        self.total_weight() * FULL_SUPPORT
    }

    fn support(&self) -> u64 {
        self.voters.iter().map(WeightedVoter::support).sum()
    }

    fn is_approved(&self, support: u64) -> bool {
        support * 100 >= self.threshold * self.maximum_support()
    }

    /// Returns the verdict that `support` reaches.
    fn verdict_for(&self, support: u64) -> &'static str {
        for (min_percent, verdict) in VERDICT_BANDS {
            if support * 100 >= min_percent * self.maximum_support() {
                return verdict;
            }
        }
        "reject"
    }

    /// Returns `true` if the `awaited` responses cannot change the outcome. A response can only add
    /// support, so it is enough to compare the two extremes: all reject, or all fully approve.
    fn is_decided(&self, awaited: &[usize]) -> bool {
        let awaited_weight: u64 = awaited
            .iter()
            .filter_map(|&index| self.voters.get(index))
            .map(|voter| voter.weight)
            .sum();
        let min_support = self.support();
        let max_support = min_support + awaited_weight * FULL_SUPPORT;

        self.verdict_for(min_support) == self.verdict_for(max_support)
            && self.is_approved(min_support) == self.is_approved(max_support)
    }

    /// Returns the weighted mean of the confidence in thousandths; a missing response counts as 0.
    fn confidence(&self) -> u64 {
        let mut sum: u64 = 0;
        for voter in &self.voters {
            if let Some(ballot) = &voter.ballot {
                sum += voter.weight * ballot.confidence;
            }
        }
        // The factor 10 converts percent to thousandths.
        sum * 10 / self.total_weight().max(1)
    }

    fn finish(&self) -> RunResult {
        let support = self.support();
        let settled = self.is_approved(support);
        let thousandths = support * 1_000 / self.maximum_support().max(1);

        let weights: serde_json::Map<_, _> = self
            .voters
            .iter()
            .map(|voter| (voter.agent.to_string(), voter.weight.into()))
            .collect();

        RunResult {
            settled,
            summary: format!(
                "{}: support {}, {} % needed",
                if settled { "approved" } else { "not approved" },
                percent(thousandths),
                self.threshold
            ),
            result: json!({
                "decision": self.verdict_for(support),
                "support_permille": thousandths,
                "confidence_permille": self.confidence(),
                "threshold_percent": self.threshold,
                "weights_permille": weights,
            }),
        }
    }
}

impl WeightedVoter {
    fn support(&self) -> u64 {
        self.ballot
            .as_ref()
            .map_or(0, |ballot| self.weight * ballot.confidence * ballot.vote)
    }
}

/// Returns the weight of a voter in thousandths.
fn weight_of(agent: &Name, options: &SessionOptions, table: &ParticipantTable<'_>) -> u64 {
    let record = table.history.record_of(agent);
    match options.text("weights") {
        "equal" => 1_000,
        "performance" => weight_for_score(record.performance()),
        _ => weight_for_score(expertise(&record, &table.plan.domain)),
    }
}

/// Scores a participant's track record, in thousandths. Accuracy and the record in `domain` count
/// 30 % each; consistency and performance count 20 % each.
fn expertise(record: &ParticipantRecord, domain: &Name) -> u64 {
    let correctness = record.accuracy() + record.in_domain(domain);
    (correctness * 3 + (record.consistency() + record.performance()) * 2) / 10
}

/// Converts a score to a weight, both in thousandths. Good scores are boosted: a score of 300 gives
/// a weight of 300, but a score of 1,000 gives 2,000. Even the worst score keeps a small weight.
fn weight_for_score(score: u64) -> u64 {
    let score = score.min(1_000);
    let weight = match score {
        800.. => 2 * power_seven_tenths(score),
        600.. => score * 15 / 10,
        400.. => score * 12 / 10,
        _ => score,
    };
    weight.clamp(100, 3_000)
}

/// Returns x^0.7, rounded down. `x` and the result are in thousandths, up to 1,000.
///
/// Floating-point results may differ between nodes, so we use integers, and search for the greatest
/// y with y^10 ≤ x^7.
fn power_seven_tenths(x: u64) -> u64 {
    // In thousandths, (y / 1000)^10 ≤ (x / 1000)^7 becomes y^10 ≤ x^7 · 10^9.
    let target = u128::from(x).pow(7) * 10_u128.pow(9);

    // Binary search, in which `low` always satisfies the inequality.
    let mut low = 0_u64;
    let mut high = 1_000_u64;
    while low < high {
        let middle = (low + high).div_ceil(2);
        if u128::from(middle).pow(10) <= target {
            low = middle;
        } else {
            high = middle - 1;
        }
    }
    low
}

/// Cuts the greatest weight to the sum of all others, so that no participant has more than half of
/// the total weight. A single participant keeps the full weight.
fn cap_greatest_weight(voters: &mut [WeightedVoter]) {
    let total: u64 = voters.iter().map(|voter| voter.weight).sum();
    let Some(greatest) = voters.iter_mut().max_by_key(|voter| voter.weight) else {
        return;
    };

    let others = total - greatest.weight;
    if others > 0 && greatest.weight > others {
        greatest.weight = others;
    }
}

/// Returns the approval in percent, which a participant gives as a number or as a word.
fn parse_vote(vote: &Value) -> Result<u64, InvalidOption> {
    if let Value::Number(number) = vote {
        return number.as_u64().ok_or(InvalidOption::NotInteger);
    }

    match vote.as_str() {
        Some("approve") => Ok(100),
        Some("neutral") => Ok(NEUTRAL),
        Some("reject") => Ok(0),
        _ => Err(unknown_vote()),
    }
}

fn unknown_vote() -> InvalidOption {
    let choices = ["approve", "neutral", "reject", "0 to 100"];
    InvalidOption::InvalidChoice { choices: choices.map(ToOwned::to_owned).to_vec() }
}
