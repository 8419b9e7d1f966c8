//! Vote: each participant has one ballot, and an option with enough ballots wins.
//!
//! The vote has a single round, and may end early once the missing ballots cannot change the winner
//! (invariant K4 in `sessions`). If people take part, models and agents are *advisers*: their
//! ballots are shown, but not counted. The participants whose ballots count are the *voters*.

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{
    ParticipantTable, Protocol, Question, RunResult, RunStep, RunTally, TallyRow, Threshold,
    option_without_effect, parse_answer,
};
use crate::sessions::{
    InvalidOption, ProtocolOption, ProtocolOptionKind, SessionError, SessionOptions,
};

/// Run of a vote.
///
/// The number of ballots needed to win is computed from all voters, including those that abstain or
/// don't respond. With five voters, a majority is three, even if only three of them vote.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::sessions) struct Vote {
    /// Choices on the ballot, such as "approve" and "reject".
    options: Vec<String>,
    rule: VoteRule,
    /// `true` if the option listed first wins a tie.
    first_wins: bool,
    /// `true` if the vote ends as soon as the winner is certain.
    early: bool,
    agents: Vec<Name>,
    /// Ballot of each participant, in the order of `agents`; `None` without a response.
    ballots: Vec<Option<VoteBallot>>,
    /// Participants whose ballots are not counted.
    advisers: Vec<usize>,
}

/// Rule for the number of ballots that an option needs to win.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum VoteRule {
    Majority,
    SuperMajority,
    Unanimous,
    Plurality,
    Percent(u64),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct VoteBallot {
    /// Index of the option; `None`: abstention.
    option: Option<usize>,
    reason: String,
}

/// Voters that did not vote for the leading option.
#[derive(Default)]
struct NonSupporters<'a> {
    /// Voted for another option.
    dissent: Vec<&'a Name>,
    abstained: Vec<&'a Name>,
    /// Did not respond.
    absent: Vec<&'a Name>,
}

/// Response of a participant.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct VoteAnswer {
    option: Option<String>,
    #[serde(default)]
    abstain: bool,
    #[serde(default)]
    reason: String,
}

impl Protocol for Vote {
    const NAME: &'static str = "vote";
    const VERSION: u32 = 1;
    const DOC: &'static str = "Each participant has one ballot, and an option wins by the chosen \
        rule. If people take part, the others only advise them. With the rule `unanimous`, the \
        dissent or absence of any participant blocks.";
    const PARTICIPANT_RANGE: (usize, usize) = (1, 50);
    const QUORUM: u8 = 50;
    const NOTIFIES: bool = false;
    const OPTIONS: &'static [ProtocolOption] = &[
        ProtocolOption {
            name: "options",
            kind: ProtocolOptionKind::Texts { min: 2, max: 10 },
            default: "approve, reject",
            doc: "Options to vote for.",
        },
        ProtocolOption {
            name: "rule",
            kind: ProtocolOptionKind::Choice(&[
                "majority",
                "super_majority",
                "unanimous",
                "plurality",
                "percent",
            ]),
            default: "majority",
            doc: "Required ballots: more than half of the participants, two thirds, all, more than \
                any other option, or `percent`.",
        },
        ProtocolOption {
            name: "percent",
            kind: ProtocolOptionKind::Integer { min: 1, max: 100, unit: "%" },
            default: "",
            doc: "Required share of participants, for the rule `percent`.",
        },
        ProtocolOption {
            name: "ties",
            kind: ProtocolOptionKind::Choice(&["none", "first"]),
            default: "none",
            doc: "Winner of a tie: none, or the option listed first.",
        },
        ProtocolOption {
            name: "early",
            kind: ProtocolOptionKind::Choice(&["yes", "no"]),
            default: "yes",
            doc: "End as soon as the result is certain.",
        },
    ];

    fn begin(options: &SessionOptions, table: &ParticipantTable<'_>) -> Result<Self, SessionError> {
        let percent = options.number("percent");
        let rule = match options.text("rule") {
            "super_majority" => VoteRule::SuperMajority,
            "unanimous" => VoteRule::Unanimous,
            "plurality" => VoteRule::Plurality,
            "percent" => match percent {
                Some(percent) => VoteRule::Percent(percent),
                None => {
                    return Err(SessionError::invalid_option("percent", InvalidOption::Missing));
                }
            },
            _ => VoteRule::Majority,
        };
        if percent.is_some() && !matches!(rule, VoteRule::Percent(_)) {
            return Err(option_without_effect("percent"));
        }

        Ok(Self {
            options: options.list("options"),
            rule,
            first_wins: options.text("ties") == "first",
            early: options.text("early") == "yes",
            agents: table.agents.to_vec(),
            ballots: vec![None; table.agents.len()],
            // In a unanimous vote, models and agents cannot outvote a person. So their ballots
            // count too, which lets them block a decision, but never make one.
            advisers: if rule == VoteRule::Unanimous {
                Vec::new()
            } else {
                table.advisers()
            },
        })
    }

    fn question(&self) -> Question {
        Question {
            phase: "voting",
            method: "session.vote",
            recipients: (0..self.ballots.len()).collect(),
            body: json!({ "options": self.options }),
        }
    }

    fn accept_answer(&mut self, index: usize, answer: &str) -> Result<(), InvalidOption> {
        let VoteAnswer { option, abstain, reason } = parse_answer(answer)?;
        let option = match option.as_deref() {
            None if abstain => None,
            None => return Err(InvalidOption::Missing),
            Some(_) if abstain => return Err(InvalidOption::NoEffect),
            Some(choice) => Some(self.index_of(choice)?),
        };

        if let Some(ballot) = self.ballots.get_mut(index) {
            *ballot = Some(VoteBallot { option, reason });
        }
        Ok(())
    }

    fn next(&mut self, awaited: &[usize]) -> RunStep {
        let decided = awaited.is_empty() || (self.early && self.is_decided(awaited.len()));
        if decided {
            RunStep::End(self.finish())
        } else {
            RunStep::Wait
        }
    }

    fn tally(&self) -> RunTally {
        let max = self.voter_count();
        let mut rows = Vec::new();
        for (option, count) in self.options.iter().zip(self.counts()) {
            rows.push(TallyRow { label: option.clone(), amount: count, max });
        }

        let threshold = if self.rule == VoteRule::Plurality {
            None
        } else {
            Some(Threshold { label: self.rule.describe(), amount: self.required_ballots() })
        };

        RunTally { unit: "ballots".to_owned(), rows, threshold }
    }

    fn participant_note(&self, index: usize) -> String {
        let Some(Some(ballot)) = self.ballots.get(index) else {
            return String::new();
        };
        let choice = match ballot.option.and_then(|option| self.options.get(option)) {
            Some(option) => option.as_str(),
            None => "abstains",
        };

        match ballot.reason.as_str() {
            "" => choice.to_owned(),
            reason => format!("{choice}: {reason}"),
        }
    }

    fn matches_result(&self, index: usize) -> Option<bool> {
        let winner = self.winner(&self.counts())?;
        let ballot = self.ballots.get(index)?.as_ref()?;
        Some(ballot.option? == winner)
    }

    fn is_adviser(&self, index: usize) -> bool {
        self.advisers.contains(&index)
    }
}

impl Vote {
    /// Returns the index of the option with the text `choice`.
    fn index_of(&self, choice: &str) -> Result<usize, InvalidOption> {
        self.options
            .iter()
            .position(|option| option == choice)
            .ok_or_else(|| InvalidOption::InvalidChoice { choices: self.options.clone() })
    }

    fn voter_count(&self) -> u64 {
        self.counted_ballots().count() as u64
    }

    /// Returns the ballot of each voter; `None` without a response.
    fn counted_ballots(&self) -> impl Iterator<Item = Option<&VoteBallot>> {
        self.ballots
            .iter()
            .enumerate()
            .filter(|(index, _)| !self.is_adviser(*index))
            .map(|(_, ballot)| ballot.as_ref())
    }

    /// Returns the number of ballots for each option.
    fn counts(&self) -> Vec<u64> {
        let mut counts = vec![0_u64; self.options.len()];
        for ballot in self.counted_ballots().flatten() {
            if let Some(option) = ballot.option
                && let Some(count) = counts.get_mut(option)
            {
                *count += 1;
            }
        }
        counts
    }

    /// Returns the number of ballots required to win.
    fn required_ballots(&self) -> u64 {
        let voters = self.voter_count();
        match self.rule {
            VoteRule::Majority => voters / 2 + 1,
            VoteRule::SuperMajority => (voters * 2).div_ceil(3),
            VoteRule::Unanimous => voters,
            VoteRule::Plurality => 1,
            VoteRule::Percent(percent) => (voters * percent).div_ceil(100).max(1),
        }
    }

    /// Returns the winning option if no further ballots arrive.
    fn winner(&self, counts: &[u64]) -> Option<usize> {
        let top_count = *counts.iter().max()?;
        if top_count < self.required_ballots() {
            return None;
        }

        let first_leader = counts.iter().position(|count| *count == top_count)?;
        let is_sole_leader = counts.iter().filter(|count| **count == top_count).count() == 1;
        if is_sole_leader || self.first_wins {
            Some(first_leader)
        } else {
            None
        }
    }

    /// Returns `true` if `pending` further ballots cannot change the winner.
    fn is_decided(&self, pending: usize) -> bool {
        let counts = self.counts();
        let pending = pending as u64;

        let Some(winner) = self.winner(&counts) else {
            // There will be no winner if no option can reach the required number any more.
            return counts.iter().all(|count| count + pending < self.required_ballots());
        };
        let Some(winner_count) = counts.get(winner).copied() else {
            return false;
        };

        // The winner must stay ahead even if all pending ballots go to a single rival.
        for (rival, count) in counts.iter().enumerate() {
            let best_case = count + pending;
            let loses_tie = self.first_wins && winner < rival;
            let stays_behind = best_case < winner_count || (best_case == winner_count && loses_tie);
            if rival != winner && !stays_behind {
                return false;
            }
        }
        true
    }

    /// Groups the voters that did not vote for the leading option by what they did instead.
    fn non_supporters(&self, leader: Option<usize>) -> NonSupporters<'_> {
        let mut voters = NonSupporters::default();
        for (index, (agent, ballot)) in self.agents.iter().zip(&self.ballots).enumerate() {
            if self.is_adviser(index) {
                continue;
            }

            match ballot {
                None => voters.absent.push(agent),
                Some(ballot) if ballot.option.is_none() => voters.abstained.push(agent),
                Some(ballot) if ballot.option != leader => voters.dissent.push(agent),
                Some(_) => {}
            }
        }
        voters
    }

    fn finish(&self) -> RunResult {
        let counts = self.counts();
        let winner = self.winner(&counts).and_then(|winner| self.options.get(winner));
        let top_count = counts.iter().max().copied().unwrap_or_default();
        let leader = counts.iter().position(|count| *count == top_count);
        let NonSupporters { dissent, abstained, absent } = self.non_supporters(leader);

        let needed = self.required_ballots();
        let eligible = self.voter_count();
        let summary = match winner {
            Some(winner) if eligible == 1 => winner.clone(),
            Some(winner) => format!("{winner}, with {top_count} of {eligible} votes"),
            None if self.rule == VoteRule::Unanimous => format!(
                "not unanimous: {} against, {} abstained, {} did not answer",
                dissent.len(),
                abstained.len(),
                absent.len()
            ),
            None if top_count >= needed => format!("a tie at {top_count} of {eligible} votes"),
            None => format!("no option has the required {needed} of {eligible} votes"),
        };

        let mut counts_by_option = serde_json::Map::new();
        for (option, count) in self.options.iter().zip(counts) {
            counts_by_option.insert(option.clone(), count.into());
        }

        let result = json!({
            "winner": winner,
            "counts": counts_by_option,
            "needed": needed,
            "eligible": eligible,
            "dissent": dissent,
            "abstained": abstained,
            "absent": absent,
        });
        RunResult { settled: winner.is_some(), summary, result }
    }
}

impl VoteRule {
    fn describe(self) -> String {
        match self {
            Self::Majority => "more than half".to_owned(),
            Self::SuperMajority => "two thirds".to_owned(),
            Self::Unanimous => "all".to_owned(),
            Self::Plurality => "more than any other".to_owned(),
            Self::Percent(percent) => format!("{percent} %"),
        }
    }
}
