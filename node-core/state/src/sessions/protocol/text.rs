//! Parts of protocols whose participants write text, such as language models: result, dissent, and
//! budgets.

use std::collections::BTreeMap;

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::sessions::{
    InvalidOption, ProtocolOption, ProtocolOptionKind, SessionError, SessionOptions,
};

/// Maximum length of a response in bytes: about 1,200 words. With at most [`MAX_AUTHORS`]
/// participants and five rounds, all running sessions take less than variables may.
pub(super) const MAX_ANSWER: usize = 8 * 1_024;
/// Maximum number of participants.
pub(super) const MAX_AUTHORS: usize = 8;

/// Result of a session whose participants write text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct TextResult {
    /// Accepted or best text; without a decision, the latest one. Empty if there is none.
    pub text: String,
    /// Author of the text.
    pub author: Option<Name>,
    /// Objections, by participant.
    pub dissent: BTreeMap<String, String>,
    /// Number of tokens that the participants reported; `None` if no participant did.
    pub tokens: Option<u64>,
    /// Cost in thousandths of a credit, by the stated prices. Participants without a report count with
    /// the tokens that were reserved for them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub cost_thousandths: Option<u64>,
}

/// Budgets in tokens and credits, and the tokens that participants report.
///
/// Each round reserves the largest possible consumption of the asked participants. The report of a
/// participant releases the rest. Without a report, as after a failure, the reserve counts as consumed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct TokenMeter {
    budget: Option<u64>,
    used: Option<u64>,
    /// Tokens for each response of the current round.
    share: Option<u64>,
    /// Budget in thousandths of a credit.
    credits: Option<u64>,
    /// Price of a token by participant, in thousandths of a credit; empty unless all have a price.
    prices: Vec<u64>,
    /// Reported and reserved tokens by participant.
    charged: Vec<u64>,
}

impl TokenMeter {
    pub(super) const TOKENS: ProtocolOption = ProtocolOption {
        name: "tokens",
        kind: ProtocolOptionKind::Whole { min: 1, max: u64::MAX, unit: "" },
        default: "",
        doc: "Budget of tokens, divided among the participants of each round.",
    };
    pub(super) const CREDITS: ProtocolOption = ProtocolOption {
        name: "credits",
        kind: ProtocolOptionKind::Whole { min: 1, max: u64::MAX, unit: "" },
        default: "",
        doc: "Budget of credits at the stated prices; no account is charged.",
    };
    pub(super) const PRICES: ProtocolOption = ProtocolOption {
        name: "prices",
        kind: ProtocolOptionKind::Amounts { min: 1, max: MAX_AUTHORS, greatest: 1_000_000 },
        default: "",
        doc: "Credits for 1,000 tokens by participant; by default, those that the agents state.",
    };

    /// Reads the budgets and prices, and starts the first round.
    ///
    /// # Errors
    ///
    /// [`SessionError::Option`] for an incomplete or unknown price, and for a budget without a token
    /// for each of the `asked` participants.
    pub(super) fn new(
        options: &SessionOptions,
        agents: &[Name],
        asked: &[usize],
    ) -> Result<Self, SessionError> {
        let refused = |option: &ProtocolOption, problem| SessionError::Option {
            option: option.name.to_owned(),
            problem,
        };
        let stated = options.amounts(Self::PRICES.name);
        let is_known = |name: &String| agents.iter().any(|agent| agent.as_str() == name);
        if !stated.iter().all(|(name, _)| is_known(name)) {
            return Err(refused(&Self::PRICES, InvalidOption::Unknown));
        }
        let price = |agent: &Name| {
            stated.iter().find(|(name, _)| name == agent.as_str()).map(|(_, price)| *price)
        };
        let prices: Option<Vec<u64>> = agents.iter().map(price).collect();
        let credits = options.number(Self::CREDITS.name);
        if credits.is_some() && prices.is_none() {
            return Err(refused(&Self::PRICES, InvalidOption::Missing));
        }
        let mut meter = Self {
            budget: options.number(Self::TOKENS.name),
            used: None,
            share: None,
            credits: credits.map(|credits| credits.saturating_mul(1_000)),
            prices: prices.unwrap_or_default(),
            charged: vec![0; agents.len()],
        };
        if meter.start_round(asked) {
            return Ok(meter);
        }
        let tokens = u64::try_from(asked.len()).unwrap_or(u64::MAX);
        let (option, min) = match meter.budget {
            Some(budget) if budget < tokens => (Self::TOKENS, tokens),
            Some(_) | None => (Self::CREDITS, meter.price_of(asked).div_ceil(1_000)),
        };
        Err(refused(&option, InvalidOption::OutOfRange { min, max: u64::MAX }))
    }

    /// Divides the rest of the budgets among the `asked` participants of the next round, and reserves
    /// the parts; returns `false` if there is not a token for each.
    pub(super) fn start_round(&mut self, asked: &[usize]) -> bool {
        let count = u64::try_from(asked.len()).unwrap_or(u64::MAX);
        let charged = self.charged.iter().copied().fold(0, u64::saturating_add);
        let tokens = self.budget.map(|budget| budget.saturating_sub(charged) / count.max(1));
        let cost = self.cost().unwrap_or(0);
        let price = self.price_of(asked);
        let paid = self.credits.map(|credits| credits.saturating_sub(cost) / price.max(1));
        self.share = tokens.into_iter().chain(paid).min();
        for place in asked {
            if let Some(charged) = self.charged.get_mut(*place) {
                *charged = charged.saturating_add(self.share.unwrap_or(0));
            }
        }
        !self.is_used_up()
    }

    /// Returns the tokens for each response; `None` without a budget. Constant during a round,
    /// since a new steward repeats the same question.
    pub(super) fn share(&self) -> Option<u64> {
        self.share
    }

    /// Returns `true` if a budget has no token for each participant of a further round.
    pub(super) fn is_used_up(&self) -> bool {
        self.share == Some(0)
    }

    /// Replaces the reserve of a participant by the reported tokens, if any.
    pub(super) fn add(&mut self, place: usize, tokens: Option<u64>) {
        let Some(tokens) = tokens else { return };
        self.used = Some(self.used.unwrap_or(0).saturating_add(tokens));
        if let Some(charged) = self.charged.get_mut(place) {
            let before = charged.saturating_sub(self.share.unwrap_or(0));
            *charged = before.saturating_add(tokens);
        }
    }

    /// Returns the reported tokens.
    pub(super) fn used(&self) -> Option<u64> {
        self.used
    }

    /// Returns the cost in thousandths of a credit, reserves included; `None` unless all participants
    /// have a price.
    pub(super) fn cost(&self) -> Option<u64> {
        let charged = self.charged.iter().zip(&self.prices);
        let costs = charged.map(|(tokens, price)| tokens.saturating_mul(*price));
        (!self.prices.is_empty()).then(|| costs.fold(0, u64::saturating_add))
    }

    /// Returns the price of a token for each of the `asked` participants.
    fn price_of(&self, asked: &[usize]) -> u64 {
        asked.iter().filter_map(|place| self.prices.get(*place)).sum()
    }
}
