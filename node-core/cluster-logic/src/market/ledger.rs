//! Double-entry ledger in whole credits: every posting debits one account, credits another, and
//! names the proposal that caused it.
//!
//! The newest [`Ledger::MAX_POSTINGS`] postings are kept. The sum of older postings is carried
//! forward in each account, so statements still explain the balance, and audits can recompute it.

mod audit;
mod balance;
mod command;
mod costs;
mod error;
mod export;
mod hold;
mod machine;
mod posting;
mod statement;
mod task;

pub use audit::{LedgerAudit, LedgerFault};
pub use balance::{AccountBalance, AccountInstance};
pub use command::{LedgerCommand, LedgerResponse};
pub use costs::{CostPurpose, CostView};
pub use error::LedgerError;
pub use export::{PostingView, csv};
pub use hold::{CreditHold, CreditHoldEnd, CreditHoldView};
pub use machine::Ledger;
pub use posting::{Posting, PostingContext, PostingReason};
pub use statement::{AccountView, Statement, StatementLine};
