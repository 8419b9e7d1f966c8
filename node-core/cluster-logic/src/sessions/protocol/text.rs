//! Results and budgets, shared by the protocols whose participants write text, such as language
//! models.
//!
//! A session may have a budget in tokens, in credits, or in both. Before each round, the rest of
//! the budget is divided among the participants that are asked, and each is told its limit. Credits
//! are only a measure here: no account is charged.

use std::collections::BTreeMap;

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::sessions::{
    InvalidOption, ProtocolOption, ProtocolOptionKind, SessionError, SessionOptions,
};

/// Maximum length of a response in bytes, about 1,200 words.
///
/// Responses are kept in the replicated state. With at most [`MAX_AUTHORS`] participants and five
/// rounds, all running sessions together take less space there than the cluster's variables may.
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
    /// Cost in thousandths of a credit, according to the `prices` option. A participant that did
    /// not report its usage is assumed to have used all the tokens it was allowed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub cost_thousandths: Option<u64>,
}

/// Keeps a session within its budgets of tokens and credits.
///
/// At the start of a round, we give each asked participant a token limit, and charge it that many
/// tokens in advance. When the participant reports what it really used, we correct the charge. If
/// it never reports, for example because it failed, the full charge stays.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct TokenMeter {
    /// Budget in tokens.
    budget: Option<u64>,
    /// Sum of the reported tokens; `None` until a participant reports any.
    used: Option<u64>,
    /// Token limit for each response in the current round; `None` without a budget.
    share: Option<u64>,
    /// Budget in thousandths of a credit.
    credits: Option<u64>,
    /// Price of a token by participant, in thousandths of a credit; empty unless all have a price.
    prices: Vec<u64>,
    /// Tokens charged to each participant so far, including those charged in advance.
    charged: Vec<u64>,
}

impl TokenMeter {
    pub(super) const TOKENS: ProtocolOption = ProtocolOption {
        name: "tokens",
        kind: ProtocolOptionKind::Integer { min: 1, max: u64::MAX, unit: "" },
        default: "",
        doc: "Budget of tokens, divided among the participants of each round.",
    };
    pub(super) const CREDITS: ProtocolOption = ProtocolOption {
        name: "credits",
        kind: ProtocolOptionKind::Integer { min: 1, max: u64::MAX, unit: "" },
        default: "",
        doc: "Budget of credits at the stated prices; no account is charged.",
    };
    pub(super) const PRICES: ProtocolOption = ProtocolOption {
        name: "prices",
        kind: ProtocolOptionKind::Amounts { min: 1, max: MAX_AUTHORS, max_amount: 1_000_000 },
        default: "",
        doc: "Credits for 1,000 tokens by participant; by default, those that the agents state.",
    };

    /// Reads the budgets and prices, and starts the first round.
    ///
    /// # Errors
    ///
    /// [`SessionError::Option`] for a missing or unknown price, and for a budget that does not
    /// allow one token for each participant in `recipients`.
    pub(super) fn new(
        options: &SessionOptions,
        agents: &[Name],
        recipients: &[usize],
    ) -> Result<Self, SessionError> {
        let prices = Self::read_prices(options, agents)?;
        let credits = options.number(Self::CREDITS.name);
        if credits.is_some() && prices.is_none() {
            return Err(SessionError::invalid_option(Self::PRICES.name, InvalidOption::Missing));
        }

        let mut meter = Self {
            budget: options.number(Self::TOKENS.name),
            used: None,
            share: None,
            credits: credits.map(|credits| credits.saturating_mul(1_000)),
            prices: prices.unwrap_or_default(),
            charged: vec![0; agents.len()],
        };
        if meter.start_round(recipients) {
            return Ok(meter);
        }

        // One of the budgets is too small even for the first round. Tell the user which one, and
        // how large it must be to allow one token per recipient.
        let min_tokens = u64::try_from(recipients.len()).unwrap_or(u64::MAX);
        let (option, min) = match meter.budget {
            Some(budget) if budget < min_tokens => (Self::TOKENS, min_tokens),
            _ => (Self::CREDITS, meter.price_of(recipients).div_ceil(1_000)),
        };
        let problem = InvalidOption::OutOfRange { min, max: u64::MAX };
        Err(SessionError::invalid_option(option.name, problem))
    }

    /// Returns the price of each participant, in the order of `agents`; `None` unless all have one.
    fn read_prices(
        options: &SessionOptions,
        agents: &[Name],
    ) -> Result<Option<Vec<u64>>, SessionError> {
        let price_list = options.amounts(Self::PRICES.name);
        for (name, _) in &price_list {
            if !agents.iter().any(|agent| agent.as_str() == name) {
                return Err(SessionError::invalid_option(
                    Self::PRICES.name,
                    InvalidOption::Unknown,
                ));
            }
        }

        let mut prices = Vec::new();
        for agent in agents {
            let Some((_, price)) = price_list.iter().find(|(name, _)| name == agent.as_str())
            else {
                return Ok(None);
            };
            prices.push(*price);
        }
        Ok(Some(prices))
    }

    /// Divides what is left of the budgets among the `recipients` of the next round, and charges
    /// them in advance. Returns `false` if there is not even one token left for each.
    pub(super) fn start_round(&mut self, recipients: &[usize]) -> bool {
        let count = u64::try_from(recipients.len()).unwrap_or(u64::MAX);
        let charged = self.charged.iter().copied().fold(0, u64::saturating_add);
        let share_by_tokens = self
            .budget
            .map(|budget| budget.saturating_sub(charged) / count.max(1));

        let cost = self.cost().unwrap_or(0);
        let price = self.price_of(recipients);
        let share_by_credits = self
            .credits
            .map(|credits| credits.saturating_sub(cost) / price.max(1));

        // If both budgets are set, the tighter one applies.
        self.share = match (share_by_tokens, share_by_credits) {
            (Some(by_tokens), Some(by_credits)) => Some(by_tokens.min(by_credits)),
            (share, None) | (None, share) => share,
        };

        for index in recipients {
            if let Some(charged) = self.charged.get_mut(*index) {
                *charged = charged.saturating_add(self.share.unwrap_or(0));
            }
        }

        !self.is_used_up()
    }

    /// Returns the token limit for each response; `None` without a budget.
    ///
    /// The limit is part of the question. It stays constant during a round, because a node that
    /// takes over the session must repeat exactly the same question.
    pub(super) fn share(&self) -> Option<u64> {
        self.share
    }

    /// Returns `true` if the budgets did not allow one token per participant for the latest round.
    pub(super) fn is_used_up(&self) -> bool {
        self.share == Some(0)
    }

    /// Records the usage that a participant has reported, in place of what it was charged in
    /// advance. Does nothing if the response included no report.
    pub(super) fn add(&mut self, index: usize, tokens: Option<u64>) {
        let Some(tokens) = tokens else { return };

        self.used = Some(self.used.unwrap_or(0).saturating_add(tokens));
        if let Some(charged) = self.charged.get_mut(index) {
            let earlier_rounds = charged.saturating_sub(self.share.unwrap_or(0));
            *charged = earlier_rounds.saturating_add(tokens);
        }
    }

    /// Returns the reported tokens.
    pub(super) fn used(&self) -> Option<u64> {
        self.used
    }

    /// Returns the cost of all charged tokens in thousandths of a credit; `None` unless all
    /// participants have a price.
    pub(super) fn cost(&self) -> Option<u64> {
        if self.prices.is_empty() {
            return None;
        }

        let mut cost: u64 = 0;
        for (tokens, price) in self.charged.iter().zip(&self.prices) {
            cost = cost.saturating_add(tokens.saturating_mul(*price));
        }
        Some(cost)
    }

    /// Returns the price of one token from each of the `recipients`, added up.
    fn price_of(&self, recipients: &[usize]) -> u64 {
        recipients.iter().filter_map(|index| self.prices.get(*index)).sum()
    }
}
