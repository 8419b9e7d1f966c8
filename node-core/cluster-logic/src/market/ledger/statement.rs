//! Account statements.
//!
//! Like a bank statement, a statement lists the newest postings of one account, each with the
//! balance after it. Those balances are not stored, but derived from the current balance.

use std::collections::BTreeMap;

use covey_types::{account::Account, credits::Credits, ids::NodeId, time::Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::market::{
    Ledger,
    ledger::{CreditHoldView, Posting, PostingReason},
};

/// Account in a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AccountView {
    pub account: Account,
    /// Balance in credits; negative only for `issue`.
    pub balance: i64,
    /// Credits of the account on hold, excluded from the balance.
    pub held: Credits,
    /// Node that acts for the account: the owner's node, or that of the agent's latest instance.
    pub node: Option<NodeId>,
}

/// Account with its newest postings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Statement {
    pub account: Account,
    /// Balance before the first line, in credits.
    pub brought_forward: i64,
    /// Changes of the balance, oldest first.
    pub lines: Vec<StatementLine>,
    /// Current balance: the sum of `brought_forward` and all lines.
    pub balance: i64,
    /// Open holds of the account.
    pub holds: Vec<CreditHoldView>,
}

/// Change of an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct StatementLine {
    pub posting: u64,
    /// Wall-clock time of the proposing node, in milliseconds since 1970.
    pub at: Wall,
    /// Number of the proposal in the log.
    pub proposal: u64,
    /// Proposing node.
    pub by: NodeId,
    pub reason: PostingReason,
    pub auction: Option<u64>,
    pub task: Option<u64>,
    /// Other account of the posting.
    pub counterparty: Account,
    /// Change in credits; negative for a payment.
    pub change: i64,
    /// Balance after the posting.
    pub balance: i64,
}

impl Ledger {
    /// Returns a statement with the account's newest `limit` postings; older ones are summed up in
    /// `brought_forward`. The Raft time `clock` is used to show how long each hold has left.
    #[must_use]
    pub fn statement(&self, account: &Account, limit: usize, clock: u64) -> Statement {
        let balance = self.balance(account);

        // Walk backwards from the current balance, and undo one posting after the other.
        let mut running_balance = balance;
        let mut lines = Vec::new();
        for posting in self.postings.iter().rev() {
            if lines.len() >= limit {
                break;
            }
            if posting.debit == *account || posting.credit == *account {
                let line = statement_line(account, posting, running_balance);
                running_balance = running_balance.saturating_sub(line.change);
                lines.push(line);
            }
        }
        lines.reverse();

        let holds = self
            .holds()
            .filter(|(_, hold)| hold.from == *account)
            .map(|(number, hold)| hold.view(number, clock))
            .collect();

        Statement {
            account: account.clone(),
            brought_forward: running_balance,
            lines,
            balance,
            holds,
        }
    }

    /// Returns all accounts in order.
    #[must_use]
    pub fn account_views(&self) -> Vec<AccountView> {
        let mut held_by_account: BTreeMap<&Account, Credits> = BTreeMap::new();
        for hold in self.holds.values() {
            let sum = held_by_account.entry(&hold.from).or_default();
            *sum = sum.checked_add(hold.amount).unwrap_or(Credits::MAX);
        }

        let mut views = Vec::new();
        for (account, state) in &self.accounts {
            let node = match account {
                Account::Owner(node) => Some(*node),
                Account::Agent(_) => state.instance.map(|instance| instance.node),
                Account::Issue | Account::Fees | Account::Escrow => None,
            };
            views.push(AccountView {
                account: account.clone(),
                balance: state.balance,
                held: held_by_account.get(account).copied().unwrap_or_default(),
                node,
            });
        }
        views
    }
}

/// Returns a posting as `account` sees it. `balance` is the balance after the posting.
fn statement_line(account: &Account, posting: &Posting, balance: i64) -> StatementLine {
    let is_payer = posting.debit == *account;
    let amount = posting.amount.signed();

    StatementLine {
        posting: posting.number,
        at: posting.at,
        proposal: posting.proposal,
        by: posting.by,
        reason: posting.reason,
        auction: posting.within.auction,
        task: posting.within.task,
        counterparty: if is_payer {
            posting.credit.clone()
        } else {
            posting.debit.clone()
        },
        change: if is_payer { amount.saturating_neg() } else { amount },
        balance,
    }
}
