//! Allowances: credits that an account is issued at regular intervals.
//!
//! The user of every node gets a default allowance, which begins with the first bid or reservation.
//! A cluster that uses neither thus has an empty ledger.
//!
//! Intervals are measured by the Raft clock, so that a wrong wall clock cannot issue credits. The
//! state machine has no timers: one member, the *steward*, proposes each payment when it is due.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{DurationExt as _, account::Account, credits::Credits, event::EventKind};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::market::{
    Ledger, ProposalOrigin,
    ledger::{LedgerCommand, LedgerError},
};

/// Replicated state: the allowance of each account that has one.
///
/// When an admin ends a user's allowance, we keep it with an amount of zero. If we removed it, the
/// user's next bid would start the default allowance again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Allowances(BTreeMap<Account, Allowance>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Allowance {
    amount: Credits,
    interval: Duration,
    /// Raft clock of the next payment, in nanoseconds.
    next: u64,
}

/// Command about allowances.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AllowanceCommand {
    /// Sets the allowance of an account, or ends it with an amount of zero; reserved for admins. A
    /// new allowance is paid at once.
    Set { to: Account, amount: Credits, interval: Duration },
    /// Pays an allowance if the payment is due; proposed by the steward.
    Pay { to: Account },
    /// Begins the default allowance of the proposing node's user, unless that user ever had one.
    Begin,
}

/// Allowance, for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AllowanceView {
    pub account: Account,
    pub amount: Credits,
    /// Interval between two payments, in milliseconds.
    pub interval_ms: u64,
    /// Milliseconds until the next payment; `None` if the allowance starts with the user's first
    /// bid.
    pub next_in_ms: Option<u64>,
    /// The allowance tops the account up to this many credits at most, counting those on hold.
    pub limit: Credits,
}

impl Allowances {
    /// Maximum number of allowances.
    pub const CAPACITY: usize = 1_000;
    /// Number of payments that an account can save up. Without a limit, a member that was away for
    /// months would win every auction for weeks.
    pub const MAX_SAVED: u64 = 3;
    /// Credits of the default allowance: enough to outbid others for a few evenings on a computer.
    const DEFAULT_AMOUNT: u64 = 100;
    /// Interval of the default allowance.
    const DEFAULT_INTERVAL: Duration = Duration::from_hours(7 * 24);
    /// Minimum interval between two payments.
    const MIN_INTERVAL: Duration = Duration::from_mins(1);
    /// Maximum interval between two payments.
    const MAX_INTERVAL: Duration = Duration::from_hours(31 * 24);

    /// Returns the Raft clock of the next payment to each account, in nanoseconds.
    pub fn schedule(&self) -> impl Iterator<Item = (u64, &Account)> {
        self.0
            .iter()
            .filter(|(_, allowance)| !allowance.amount.is_zero())
            .map(|(account, allowance)| (allowance.next, account))
    }

    /// Returns all allowances for display at `clock`. Any of `users` who has not begun an allowance
    /// yet is listed with the default.
    #[must_use]
    pub fn views(&self, clock: u64, users: &[Account]) -> Vec<AllowanceView> {
        let mut views = Vec::new();
        for (account, allowance) in &self.0 {
            if !allowance.amount.is_zero() {
                let next_in_ms = allowance.next.saturating_sub(clock) / 1_000_000;
                views.push(allowance.view(account, Some(next_in_ms)));
            }
        }

        for user in users {
            if !self.contains(user) {
                let next_in_ms = None;
                views.push(Allowance::default_at(clock).view(user, next_in_ms));
            }
        }

        views
    }

    /// Returns `true` if an account has an allowance, or is a user whose allowance was ended.
    #[must_use]
    pub fn contains(&self, account: &Account) -> bool {
        self.0.contains_key(account)
    }

    pub(super) fn remove(&mut self, account: &Account) {
        self.0.remove(account);
    }

    /// Applies a command, and appends its events to `events`.
    pub(super) fn apply(
        &mut self,
        ledger: &mut Ledger,
        origin: &ProposalOrigin,
        command: AllowanceCommand,
        events: &mut Vec<EventKind>,
    ) -> Result<(), LedgerError> {
        match command {
            AllowanceCommand::Begin => {
                let to = Account::Owner(origin.by);
                if self.contains(&to) {
                    return Ok(());
                }

                let allowance = Allowance::default_at(origin.clock);
                self.check(&to, allowance.interval)?;
                allowance.pay(ledger, origin, &to, events)?;
                self.0.insert(to, allowance);
            }

            // Agents have no default allowance, so an ended one need not be remembered.
            AllowanceCommand::Set { to: to @ Account::Agent(_), amount, .. }
                if amount.is_zero() =>
            {
                self.remove(&to);
            }

            AllowanceCommand::Set { to, amount, interval } => {
                self.check(&to, interval)?;
                let next = origin.clock.saturating_add(interval.saturating_nanos());
                let mut allowance = Allowance { amount, interval, next };

                if let Some(previous) = self.0.get(&to)
                    && !previous.amount.is_zero()
                {
                    // A change brings no extra payment, and does not postpone the next one.
                    allowance.next = next.min(previous.next);
                } else {
                    allowance.pay(ledger, origin, &to, events)?;
                }
                self.0.insert(to, allowance);
            }

            AllowanceCommand::Pay { to } => {
                if let Some(allowance) = self.0.get_mut(&to)
                    && allowance.next <= origin.clock
                {
                    // If the ledger is full, this payment is skipped. Returning the error would
                    // make the steward repeat the command without end.
                    let _ = allowance.pay(ledger, origin, &to, events);
                    allowance.next =
                        origin.clock.saturating_add(allowance.interval.saturating_nanos());
                }
            }
        }

        Ok(())
    }

    /// Checks that the account `to` can be given an allowance with this interval.
    fn check(&self, to: &Account, interval: Duration) -> Result<(), LedgerError> {
        if !matches!(to, Account::Owner(_) | Account::Agent(_)) {
            return Err(LedgerError::NotPayable { account: to.clone() });
        }
        if !(Self::MIN_INTERVAL..=Self::MAX_INTERVAL).contains(&interval) {
            return Err(LedgerError::Interval);
        }
        if self.0.len() >= Self::CAPACITY && !self.contains(to) {
            return Err(LedgerError::Full { capacity: Self::CAPACITY });
        }
        Ok(())
    }
}

impl Allowance {
    /// Returns the default allowance that begins at `clock`.
    fn default_at(clock: u64) -> Self {
        let amount = Credits::new(Allowances::DEFAULT_AMOUNT).unwrap_or_default();
        let interval = Allowances::DEFAULT_INTERVAL;
        Self { amount, interval, next: clock.saturating_add(interval.saturating_nanos()) }
    }

    fn view(&self, account: &Account, next_in_ms: Option<u64>) -> AllowanceView {
        AllowanceView {
            account: account.clone(),
            amount: self.amount,
            interval_ms: self.interval.saturating_millis(),
            next_in_ms,
            limit: self.limit(),
        }
    }

    /// Returns the most credits that an account can save up from this allowance.
    fn limit(&self) -> Credits {
        Credits::new(self.amount.get().saturating_mul(Allowances::MAX_SAVED))
            .unwrap_or(Credits::MAX)
    }

    /// Issues one payment, or as much of it as keeps the account within the limit.
    fn pay(
        &self,
        ledger: &mut Ledger,
        origin: &ProposalOrigin,
        to: &Account,
        events: &mut Vec<EventKind>,
    ) -> Result<(), LedgerError> {
        let balance = Credits::new(ledger.balance(to).unsigned_abs()).unwrap_or(Credits::MAX);
        let mut room = self.limit().saturating_sub(balance);

        // Credits on hold count too, because they may return to the account.
        for (_, hold) in ledger.holds() {
            if hold.from == *to {
                room = room.saturating_sub(hold.amount);
            }
        }

        let amount = self.amount.min(room);
        if !amount.is_zero() {
            ledger.apply(origin, LedgerCommand::Issue { to: to.clone(), amount }, events)?;
        }
        Ok(())
    }
}
