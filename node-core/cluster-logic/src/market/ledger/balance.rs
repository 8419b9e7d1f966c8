//! Balances of accounts.

use covey_types::ids::{Epoch, NodeId};
use serde::{Deserialize, Serialize};

/// Balance and posting totals of an account.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountBalance {
    /// Credits that the account can spend. Only the account `issue` is ever negative.
    pub balance: i64,
    /// Sum of the postings that are no longer kept.
    pub(super) forward: i64,
    /// Number of kept postings of this account.
    pub(super) posting_count: u32,
    /// For an agent's account, the newest instance of the agent that has used it. Requests from
    /// older instances are refused.
    pub(super) instance: Option<AccountInstance>,
}

/// Instance of an agent, and its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountInstance {
    pub epoch: Epoch,
    pub node: NodeId,
}
