//! Contract net (Smith, "The Contract Net Protocol", 1980): a task is announced, participants bid,
//! and the task is awarded to the best bidder that is still willing to take it.
//!
//! The first round collects the bids of all agents. Each later round offers the award to one
//! bidder, from the best bid down, until a bidder accepts or none is left.

use std::cmp::Reverse;

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{
    ParticipantTable, Protocol, Question, RunResult, RunStep, RunTally, TallyRow, Threshold,
    parse_answer,
};
use crate::sessions::{
    InvalidOption, ProtocolOption, ProtocolOptionKind, SessionError, SessionOptions,
};

/// Run of a contract net.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::sessions) struct ContractNet {
    /// `true` if the highest price wins, `false` if the lowest does.
    highest: bool,
    /// Worst acceptable price.
    limit: Option<u64>,
    agents: Vec<Name>,
    /// Bid of each participant, in the order of `agents`; `None` without a response.
    answers: Vec<Option<ContractAnswer>>,
    /// Bidders in the order in which the award is offered; empty during the bidding.
    ranking: Vec<usize>,
    /// Position in `ranking` of the bidder that is currently offered the award.
    offered: usize,
    /// Whether the bidder at `offered` has accepted the award.
    accepted: bool,
    /// Participants that refused the award, with the reason.
    refusals: Vec<(usize, String)>,
}

/// Bidder that is offered the award, with its bid.
#[derive(Default)]
struct AwardCandidate<'a> {
    index: usize,
    price: u64,
    terms: &'a str,
}

/// A [`BidAnswer`] in the form in which the run stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum ContractAnswer {
    Bid { price: u64, terms: String },
    Declined(String),
}

/// Response to the announcement, in the JSON form in which an agent sends it.
#[derive(Deserialize)]
#[serde(untagged, deny_unknown_fields)]
enum BidAnswer {
    Bid {
        price: u64,
        #[serde(default)]
        terms: String,
    },
    Declined {
        decline: String,
    },
}

/// Response to the award.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AcceptAnswer {
    accept: bool,
    #[serde(default)]
    reason: String,
}

impl Protocol for ContractNet {
    const NAME: &'static str = "contract_net";
    const VERSION: u32 = 1;
    const DOC: &'static str = "A task is announced, and participants bid a price and terms. The \
        best bidder gets the award and may refuse it; the next best follows.";
    const PARTICIPANT_RANGE: (usize, usize) = (1, 50);
    const QUORUM: u8 = 0;
    const NOTIFIES: bool = true;
    const AGENTS_ONLY: bool = true;
    const OPTIONS: &'static [ProtocolOption] = &[
        ProtocolOption {
            name: "award",
            kind: ProtocolOptionKind::Choice(&["lowest_price", "highest_price"]),
            default: "lowest_price",
            doc: "Winning bid; of equal bids, the participant listed first wins.",
        },
        ProtocolOption {
            name: "limit",
            kind: ProtocolOptionKind::Integer { min: 0, max: u64::MAX, unit: "" },
            default: "",
            doc: "Maximum price; with `highest_price` the minimum.",
        },
    ];

    fn begin(options: &SessionOptions, table: &ParticipantTable<'_>) -> Result<Self, SessionError> {
        Ok(Self {
            highest: options.text("award") == "highest_price",
            limit: options.number("limit"),
            agents: table.agents.to_vec(),
            answers: vec![None; table.agents.len()],
            ranking: Vec::new(),
            offered: 0,
            accepted: false,
            refusals: Vec::new(),
        })
    }

    fn question(&self) -> Question {
        match self.candidate() {
            None => Question {
                phase: "bidding",
                method: "session.offer",
                recipients: (0..self.answers.len()).collect(),
                body: json!({ "award": self.rule(), "limit": self.limit }),
            },
            Some(AwardCandidate { index, price, terms }) => Question {
                phase: "awarding",
                method: "session.accept",
                recipients: vec![index],
                body: json!({ "price": price, "terms": terms }),
            },
        }
    }

    fn accept_answer(&mut self, index: usize, answer: &str) -> Result<(), InvalidOption> {
        if self.is_bidding() {
            let answer = match parse_answer(answer)? {
                BidAnswer::Bid { price, terms } => ContractAnswer::Bid { price, terms },
                BidAnswer::Declined { decline } => ContractAnswer::Declined(decline),
            };
            if let Some(slot) = self.answers.get_mut(index) {
                *slot = Some(answer);
            }
            return Ok(());
        }

        let AcceptAnswer { accept, reason } = parse_answer(answer)?;
        if accept {
            self.accepted = true;
        } else {
            self.refusals.push((index, reason));
        }
        Ok(())
    }

    fn next(&mut self, awaited: &[usize]) -> RunStep {
        if !awaited.is_empty() {
            return RunStep::Wait;
        }
        if self.accepted {
            return RunStep::End(self.result_with_award());
        }

        if self.is_bidding() {
            self.ranking = self.rank();
        } else {
            // The candidate has refused or has not answered, so the next best bidder follows.
            self.record_silence_as_refusal();
            self.offered += 1;
        }

        if self.candidate().is_some() {
            RunStep::Ask
        } else {
            RunStep::End(self.result_without_award())
        }
    }

    fn tally(&self) -> RunTally {
        let prices = (0..self.agents.len()).filter_map(|index| self.price(index));
        let max = prices.chain(self.limit).max().unwrap_or(0);

        let mut rows = Vec::new();
        for (index, agent) in self.agents.iter().enumerate() {
            if let Some(price) = self.price(index) {
                rows.push(TallyRow { label: agent.to_string(), amount: price, max });
            }
        }

        let label = if self.highest { "at least" } else { "at most" };
        RunTally {
            unit: "price".to_owned(),
            rows,
            threshold: self.limit.map(|amount| Threshold { label: label.to_owned(), amount }),
        }
    }

    fn participant_note(&self, index: usize) -> String {
        let Some(Some(answer)) = self.answers.get(index) else {
            return String::new();
        };
        let bid = match answer {
            ContractAnswer::Bid { price, terms } if terms.is_empty() => format!("bids {price}"),
            ContractAnswer::Bid { price, terms } => format!("bids {price}: {terms}"),
            ContractAnswer::Declined(reason) => format!("declines: {reason}"),
        };

        let has_won = self.accepted && self.candidate().is_some_and(|winner| winner.index == index);
        let refusal = self.refusals.iter().find(|(bidder, _)| *bidder == index);
        match refusal {
            Some((_, reason)) => format!("{bid}; refuses the award: {reason}"),
            None if has_won => format!("{bid}; accepts the award"),
            None => bid,
        }
    }

    fn matches_result(&self, _index: usize) -> Option<bool> {
        None
    }
}

impl ContractNet {
    fn is_bidding(&self) -> bool {
        self.ranking.is_empty()
    }

    /// Returns the value of the `award` option, which tells bidders which price wins.
    fn rule(&self) -> &'static str {
        if self.highest { "highest_price" } else { "lowest_price" }
    }

    /// Returns the price that a participant has bid; `None` if it declined or has not responded.
    fn price(&self, index: usize) -> Option<u64> {
        match self.answers.get(index)? {
            Some(ContractAnswer::Bid { price, .. }) => Some(*price),
            Some(ContractAnswer::Declined(_)) | None => None,
        }
    }

    /// Returns the bidder that is currently offered the award. Returns `None` during the bidding,
    /// and after all bidders have refused.
    fn candidate(&self) -> Option<AwardCandidate<'_>> {
        let index = *self.ranking.get(self.offered)?;
        match self.answers.get(index)? {
            Some(ContractAnswer::Bid { price, terms }) => {
                Some(AwardCandidate { index, price: *price, terms })
            }
            Some(ContractAnswer::Declined(_)) | None => None,
        }
    }

    /// Returns the bidders within the limit, best first.
    fn rank(&self) -> Vec<usize> {
        let mut bidders: Vec<usize> = (0..self.answers.len())
            .filter(|&index| self.price(index).is_some_and(|price| self.is_within_limit(price)))
            .collect();

        // The sort is stable, so of equal bids the participant listed first wins.
        if self.highest {
            bidders.sort_by_key(|&index| Reverse(self.price(index)));
        } else {
            bidders.sort_by_key(|&index| self.price(index));
        }
        bidders
    }

    fn is_within_limit(&self, price: u64) -> bool {
        match self.limit {
            Some(limit) if self.highest => price >= limit,
            Some(limit) => price <= limit,
            None => true,
        }
    }

    /// Counts a missing response to the award as a refusal.
    fn record_silence_as_refusal(&mut self) {
        if let Some(&index) = self.ranking.get(self.offered)
            && self.refusals.iter().all(|(bidder, _)| *bidder != index)
        {
            self.refusals.push((index, "no answer".to_owned()));
        }
    }

    fn result_with_award(&self) -> RunResult {
        // This is called only after the candidate has accepted, so the default is never used.
        let AwardCandidate { index, price, terms } = self.candidate().unwrap_or_default();
        let winner = self.agents.get(index);
        let name = winner.map(Name::to_string).unwrap_or_default();

        RunResult {
            settled: true,
            summary: format!("awarded to {name} at {price}"),
            result: json!({
                "winner": winner,
                "price": price,
                "terms": terms,
                "refusals": self.refusals_by_agent(),
            }),
        }
    }

    fn result_without_award(&self) -> RunResult {
        let bids = (0..self.answers.len())
            .filter(|&index| self.price(index).is_some())
            .count();
        let offers = self.ranking.len();
        let (reason, summary) = if bids == 0 {
            ("no_bids", "no deal: no bids".to_owned())
        } else if offers == 0 {
            ("none_within_limit", format!("no deal: none of {bids} within the limit"))
        } else {
            ("all_refused", format!("no deal: all {offers} refused the award"))
        };

        let refusals = self.refusals_by_agent();
        let result = json!({ "winner": null, "reason": reason, "refusals": refusals });
        RunResult { settled: false, summary, result }
    }

    fn refusals_by_agent(&self) -> serde_json::Map<String, serde_json::Value> {
        let mut refusals = serde_json::Map::new();
        for (index, reason) in &self.refusals {
            if let Some(agent) = self.agents.get(*index) {
                refusals.insert(agent.to_string(), reason.as_str().into());
            }
        }
        refusals
    }
}
