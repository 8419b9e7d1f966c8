//! State machine of accounts and holds.
//!
//! Balances change only through *postings*, each of which moves credits from one account to
//! another. A *hold* parks credits in the escrow account until they are captured for a recipient or
//! released to the payer. Auctions, reservations and paid tasks are all built on holds.
//!
//! Every command runs all its checks before its first change, because an error must leave the state
//! as it was.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use covey_types::{
    DurationExt as _, account::Account, credits::Credits, event::EventKind, ids::NodeId,
};
use serde::{Deserialize, Serialize};

use crate::market::{
    Party, ProposalOrigin,
    ledger::{
        AccountBalance, AccountInstance, CreditHold, CreditHoldEnd, LedgerCommand, LedgerError,
        LedgerResponse, Posting, PostingContext, PostingReason,
    },
};

/// Replicated state: accounts, holds and the newest postings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ledger {
    pub(super) accounts: BTreeMap<Account, AccountBalance>,
    pub(super) holds: BTreeMap<u64, CreditHold>,
    /// Deadline and number of each hold that ends by the clock.
    schedule: BTreeSet<(u64, u64)>,
    /// Number of the hold of each paid task, by task number.
    pub(super) task_holds: BTreeMap<u64, u64>,
    /// Number of the last hold.
    held: u64,
    pub(super) postings: VecDeque<Posting>,
    /// Number of the last posting.
    posted: u64,
}

/// Details of a hold that ends at a deadline.
struct TimedHold<'a> {
    amount: Credits,
    beneficiary: &'a Account,
    /// Raft clock in nanoseconds.
    deadline: u64,
}

impl Ledger {
    /// Maximum number of accounts. An empty account without kept postings is evicted for a new one.
    pub const MAX_ACCOUNTS: usize = 100_000;
    /// Maximum number of holds.
    pub const MAX_HOLDS: usize = 100_000;
    /// Number of kept postings: 3 MB in a snapshot, at about 150 bytes each.
    pub const MAX_POSTINGS: usize = 20_000;
    /// Maximum duration of a hold with a deadline.
    pub const MAX_HOLD_DURATION: Duration = Duration::from_hours(30 * 24);
    /// Minimum duration of a hold with a deadline.
    pub const MIN_HOLD_DURATION: Duration = Duration::from_millis(1);

    /// Applies a command, and appends its events to `events`.
    ///
    /// # Errors
    ///
    /// See [`LedgerError`].
    pub fn apply(
        &mut self,
        origin: &ProposalOrigin,
        command: LedgerCommand,
        events: &mut Vec<EventKind>,
    ) -> Result<LedgerResponse, LedgerError> {
        match command {
            LedgerCommand::Issue { to, amount } => {
                self.check_issue(&to, amount)?;

                events.push(EventKind::CreditsIssued { to: to.clone(), amount });
                self.post(
                    origin,
                    Account::Issue,
                    to,
                    amount,
                    PostingReason::Issued,
                    PostingContext::default(),
                );
            }
            LedgerCommand::Transfer { from, to, amount } => {
                let account = self.account_of(origin.by, &from)?;
                self.check_transfer(&account, &to, amount)?;
                self.ensure_capacity(&to)?;

                self.record_instance(origin.by, &from);
                self.post(
                    origin,
                    account,
                    to,
                    amount,
                    PostingReason::Transferred,
                    PostingContext::default(),
                );
            }
            LedgerCommand::Hold { from, to, amount, span } => {
                return self.create_timed_hold(origin, &from, to, amount, span);
            }
            LedgerCommand::Capture { hold, by, amount } => {
                self.capture_for_party(origin, hold, &by, amount)?;
            }
            LedgerCommand::Release { hold, by } => {
                self.check_beneficiary(origin, hold, &by)?;
                self.record_instance(origin.by, &by);
                self.release(origin, hold);
            }
            LedgerCommand::Expire { hold } => {
                self.check_expired(origin.clock, hold)?;
                self.release(origin, hold);
            }
        }

        Ok(LedgerResponse::Posted { posting: self.posted })
    }

    /// Returns the account that `node` uses when it acts for `party`. Fails if the party is an
    /// outdated instance of an agent, or is known to run on another node.
    ///
    /// # Errors
    ///
    /// [`LedgerError::StaleInstance`] and [`LedgerError::WrongNode`].
    pub fn account_of(&self, node: NodeId, party: &Party) -> Result<Account, LedgerError> {
        let account = party.account(node);
        let Party::Agent { name, epoch } = party else {
            return Ok(account);
        };

        // After a restart or a move, an agent's previous instance may still be running. It has a
        // lower epoch, and must no longer spend the agent's credits.
        let latest_instance = self.accounts.get(&account).and_then(|balance| balance.instance);
        match latest_instance {
            Some(instance) if instance.epoch > *epoch => {
                Err(LedgerError::StaleInstance { agent: name.clone() })
            }
            Some(instance) if instance.epoch == *epoch && instance.node != node => {
                Err(LedgerError::WrongNode { agent: name.clone(), node: instance.node })
            }
            _ => Ok(account),
        }
    }

    /// Returns the balance of an account; zero for an unknown account.
    #[must_use]
    pub fn balance(&self, account: &Account) -> i64 {
        self.accounts.get(account).map_or(0, |balance| balance.balance)
    }

    /// Returns all accounts in order.
    pub fn accounts(&self) -> impl Iterator<Item = (&Account, &AccountBalance)> {
        self.accounts.iter()
    }

    /// Returns all holds in order.
    pub fn holds(&self) -> impl Iterator<Item = (u64, &CreditHold)> {
        self.holds.iter().map(|(number, hold)| (*number, hold))
    }

    /// Returns the deadline and the number of each hold that has a deadline, earliest first.
    pub fn schedule(&self) -> impl Iterator<Item = (u64, u64)> {
        self.schedule.iter().copied()
    }

    /// Returns an open hold.
    #[must_use]
    pub fn hold(&self, hold: u64) -> Option<&CreditHold> {
        self.holds.get(&hold)
    }

    /// Returns the kept postings, oldest first.
    pub fn postings(&self) -> impl DoubleEndedIterator<Item = &Posting> + ExactSizeIterator {
        self.postings.iter()
    }

    /// Returns the number of the last posting.
    #[must_use]
    pub fn last_posting(&self) -> u64 {
        self.posted
    }

    /// Remembers which instance of an agent has just used its account, so that `account_of` refuses
    /// older instances and other nodes from now on. Does nothing for a user.
    pub(in crate::market) fn record_instance(&mut self, node: NodeId, party: &Party) {
        if let Party::Agent { epoch, .. } = party {
            let instance = Some(AccountInstance { epoch: *epoch, node });
            self.accounts.entry(party.account(node)).or_default().instance = instance;
        }
    }

    /// Checks that an account can cover a new hold.
    pub(in crate::market) fn check_hold(
        &mut self,
        from: &Account,
        amount: Credits,
    ) -> Result<(), LedgerError> {
        self.check_balance(from, amount)?;
        if self.holds.len() >= Self::MAX_HOLDS {
            return Err(LedgerError::Full { capacity: Self::MAX_HOLDS });
        }
        Ok(())
    }

    /// Opens an account unless it exists.
    pub(in crate::market) fn open(&mut self, account: &Account) -> Result<(), LedgerError> {
        self.ensure_capacity(account)?;
        self.accounts.entry(account.clone()).or_default();
        Ok(())
    }

    /// Checks that an account can be opened, and evicts unused accounts at the limit.
    ///
    /// Must be the last check of a command, because an error has to leave the state unchanged.
    pub(in crate::market) fn ensure_capacity(
        &mut self,
        account: &Account,
    ) -> Result<(), LedgerError> {
        if self.accounts.len() < Self::MAX_ACCOUNTS || self.accounts.contains_key(account) {
            return Ok(());
        }

        let used = self.accounts.values().filter(|balance| balance.is_used()).count();
        if used >= Self::MAX_ACCOUNTS {
            return Err(LedgerError::Full { capacity: Self::MAX_ACCOUNTS });
        }

        self.accounts.retain(|_, balance| balance.is_used());
        Ok(())
    }

    /// Creates a hold that [`Self::check_hold`] has allowed, and returns its number.
    pub(in crate::market) fn create_hold(
        &mut self,
        origin: &ProposalOrigin,
        hold: CreditHold,
    ) -> u64 {
        self.held = self.held.saturating_add(1);
        let number = self.held;

        let reason = PostingReason::Held(number);
        self.post(origin, hold.from.clone(), Account::Escrow, hold.amount, reason, hold.context());
        if let CreditHoldEnd::At { clock, .. } = hold.end {
            self.schedule.insert((clock, number));
        }

        debug_assert!(!self.holds.contains_key(&number), "a hold number is used twice");
        debug_assert!(
            self.schedule.len() <= self.holds.len().saturating_add(1),
            "$2: an ended hold is scheduled"
        );
        self.holds.insert(number, hold);
        number
    }

    fn remove_hold(&mut self, number: u64) -> Option<CreditHold> {
        let hold = self.holds.remove(&number)?;
        if let CreditHoldEnd::At { clock, .. } = hold.end {
            self.schedule.remove(&(clock, number));
        }
        Some(hold)
    }

    /// Closes an account. `heir` gets its balance, and replaces it as payer or beneficiary of
    /// holds.
    pub(in crate::market) fn close(
        &mut self,
        origin: &ProposalOrigin,
        account: &Account,
        heir: &Account,
    ) -> Result<(), LedgerError> {
        self.ensure_capacity(heir)?;

        for hold in self.holds.values_mut() {
            if hold.from == *account {
                hold.from.clone_from(heir);
            }
            if let CreditHoldEnd::At { to, .. } = &mut hold.end
                && to == account
            {
                to.clone_from(heir);
            }
        }

        let balance = self.spendable(account);
        self.post(
            origin,
            account.clone(),
            heir.clone(),
            balance,
            PostingReason::Transferred,
            PostingContext::default(),
        );
        Ok(())
    }

    /// Releases a hold, and returns the payer and the amount.
    pub(in crate::market) fn release(
        &mut self,
        origin: &ProposalOrigin,
        number: u64,
    ) -> Option<(Account, Credits)> {
        let hold = self.remove_hold(number)?;
        self.post(
            origin,
            Account::Escrow,
            hold.from.clone(),
            hold.amount,
            PostingReason::Released(number),
            hold.context(),
        );
        Some((hold.from, hold.amount))
    }

    /// Captures up to `amount` of a hold for `to`, releases the rest, and returns the captured
    /// amount. `reason` is the `PostingReason` variant to record, which is given the hold's number.
    pub(in crate::market) fn capture(
        &mut self,
        origin: &ProposalOrigin,
        number: u64,
        reason: fn(u64) -> PostingReason,
        to: Account,
        amount: Credits,
    ) -> Credits {
        let Some(hold) = self.remove_hold(number) else {
            return Credits::ZERO;
        };

        let paid = amount.min(hold.amount);
        let within = hold.context();
        self.post(origin, Account::Escrow, to, paid, reason(number), within.clone());

        let rest = hold.amount.saturating_sub(paid);
        self.post(
            origin,
            Account::Escrow,
            hold.from,
            rest,
            PostingReason::Released(number),
            within,
        );

        paid
    }

    /// Returns the balance of an account as credits; a negative balance counts as zero.
    fn spendable(&self, account: &Account) -> Credits {
        let balance = u64::try_from(self.balance(account)).unwrap_or_default();
        Credits::new(balance).unwrap_or_default()
    }

    fn check_issue(&mut self, to: &Account, amount: Credits) -> Result<(), LedgerError> {
        if amount.is_zero() {
            return Err(LedgerError::ZeroAmount);
        }
        if !to.is_payable() {
            return Err(LedgerError::NotPayable { account: to.clone() });
        }

        // The account `issue` is negative by the total that was issued. A limit on that total keeps
        // every other balance from overflowing.
        let issued = Credits::new(self.balance(&Account::Issue).unsigned_abs()).unwrap_or_default();
        if issued.checked_add(amount).is_none() {
            return Err(LedgerError::IssueFull { issued, max: Credits::MAX });
        }

        self.ensure_capacity(to)
    }

    /// Checks that `amount` is not zero, and that the balance of `from` covers it.
    pub(in crate::market) fn check_balance(
        &self,
        from: &Account,
        amount: Credits,
    ) -> Result<(), LedgerError> {
        if amount.is_zero() {
            return Err(LedgerError::ZeroAmount);
        }
        if self.balance(from) < amount.signed() {
            return Err(LedgerError::Insufficient {
                account: from.clone(),
                balance: self.spendable(from),
                amount,
            });
        }
        Ok(())
    }

    /// Adds `amount` to the `sum` that `from` has to pay. An overflow is reported as insufficient
    /// credits, since no account could pay that much.
    pub(in crate::market) fn add_to_sum(
        &self,
        from: &Account,
        sum: Credits,
        amount: Credits,
    ) -> Result<Credits, LedgerError> {
        sum.checked_add(amount).ok_or_else(|| LedgerError::Insufficient {
            account: from.clone(),
            balance: self.spendable(from),
            amount: Credits::MAX,
        })
    }

    fn check_transfer(
        &self,
        from: &Account,
        to: &Account,
        amount: Credits,
    ) -> Result<(), LedgerError> {
        if from == to {
            return Err(LedgerError::SameAccount { account: to.clone() });
        }
        if !to.is_payable() {
            return Err(LedgerError::NotPayable { account: to.clone() });
        }
        self.check_balance(from, amount)
    }

    /// Holds credits of `from` for the duration `span`, during which `to` may capture them.
    fn create_timed_hold(
        &mut self,
        origin: &ProposalOrigin,
        from: &Party,
        to: Account,
        amount: Credits,
        span: Duration,
    ) -> Result<LedgerResponse, LedgerError> {
        if span < Self::MIN_HOLD_DURATION || span > Self::MAX_HOLD_DURATION {
            let min_ms = Self::MIN_HOLD_DURATION.saturating_millis();
            let max_ms = Self::MAX_HOLD_DURATION.saturating_millis();
            return Err(LedgerError::Duration { min_ms, max_ms });
        }

        let account = self.account_of(origin.by, from)?;
        self.check_transfer(&account, &to, amount)?;
        self.check_hold(&account, amount)?;
        self.ensure_capacity(&to)?;

        self.record_instance(origin.by, from);
        let ends = origin.clock.saturating_add(span.saturating_nanos());
        let end = CreditHoldEnd::At { clock: ends, to };
        let hold = self.create_hold(origin, CreditHold { from: account, amount, end });
        Ok(LedgerResponse::Held { hold, ends })
    }

    /// Captures a timed hold for its beneficiary `by`. If `amount` is `None`, all of it is
    /// captured.
    fn capture_for_party(
        &mut self,
        origin: &ProposalOrigin,
        number: u64,
        by: &Party,
        amount: Option<Credits>,
    ) -> Result<(), LedgerError> {
        let (held_amount, to) = self.check_beneficiary(origin, number, by)?;
        let amount = amount.unwrap_or(held_amount);
        if amount.is_zero() {
            return Err(LedgerError::ZeroAmount);
        }
        if amount > held_amount {
            return Err(LedgerError::ExceedsHold { hold: number, held: held_amount, amount });
        }
        self.ensure_capacity(&to)?;

        self.record_instance(origin.by, by);
        self.capture(origin, number, PostingReason::Captured, to, amount);
        Ok(())
    }

    /// Returns the amount and the beneficiary of a hold that `by` may capture.
    fn check_beneficiary(
        &self,
        origin: &ProposalOrigin,
        number: u64,
        by: &Party,
    ) -> Result<(Credits, Account), LedgerError> {
        let account = self.account_of(origin.by, by)?;
        let hold = self.timed_hold(number)?;
        if *hold.beneficiary != account {
            return Err(LedgerError::NotBeneficiary { hold: number, account });
        }

        // The hold is over at its deadline, even if its expiry has not been proposed yet.
        if hold.deadline <= origin.clock {
            return Err(LedgerError::HoldExpired { hold: number });
        }

        Ok((hold.amount, account))
    }

    fn check_expired(&self, now: u64, number: u64) -> Result<(), LedgerError> {
        let deadline = self.timed_hold(number)?.deadline;
        if deadline > now {
            let retry_ms = deadline.saturating_sub(now).div_ceil(1_000_000);
            return Err(LedgerError::TooEarly { hold: number, retry_ms });
        }
        Ok(())
    }

    /// Looks up a hold with a deadline. Holds of auctions and tasks have none, and yield an error.
    fn timed_hold(&self, number: u64) -> Result<TimedHold<'_>, LedgerError> {
        let hold = self
            .holds
            .get(&number)
            .ok_or(LedgerError::UnknownHold { hold: number })?;

        match &hold.end {
            CreditHoldEnd::Auction(auction) => {
                Err(LedgerError::AuctionHold { hold: number, auction: *auction })
            }
            CreditHoldEnd::Task(task) => Err(LedgerError::TaskHold { hold: number, task: *task }),
            CreditHoldEnd::At { clock, to } => {
                Ok(TimedHold { amount: hold.amount, beneficiary: to, deadline: *clock })
            }
        }
    }

    /// Moves credits from `debit` to `credit`; the caller must have checked the balance. `within`
    /// names the auction or task concerned, and is the empty default for a direct payment.
    fn post(
        &mut self,
        origin: &ProposalOrigin,
        debit: Account,
        credit: Account,
        amount: Credits,
        reason: PostingReason,
        within: PostingContext,
    ) {
        if amount.is_zero() {
            return;
        }

        self.add_posting(&debit, amount.signed().saturating_neg());
        self.add_posting(&credit, amount.signed());
        debug_assert!(self.balance(&Account::Escrow) >= 0, "$2: escrow is overdrawn");

        self.posted = self.posted.saturating_add(1);
        self.postings.push_back(Posting {
            number: self.posted,
            at: origin.at,
            proposal: origin.number,
            by: origin.by,
            reason,
            within,
            debit,
            credit,
            amount,
        });

        // An evicted posting is carried forward, so that an audit can still recompute the balances.
        if self.postings.len() > Self::MAX_POSTINGS
            && let Some(oldest) = self.postings.pop_front()
        {
            self.carry_forward(&oldest.debit, oldest.amount.signed().saturating_neg());
            self.carry_forward(&oldest.credit, oldest.amount.signed());
        }
    }

    /// Adds one side of a new posting to the balance of `account`.
    fn add_posting(&mut self, account: &Account, delta: i64) {
        // The lookup comes first because `entry` needs a clone of the account.
        if let Some(balance) = self.accounts.get_mut(account) {
            balance.add_posting(delta);
        } else {
            self.accounts.entry(account.clone()).or_default().add_posting(delta);
        }
    }

    /// Moves one side of an evicted posting into the carried-forward sum of `account`.
    fn carry_forward(&mut self, account: &Account, delta: i64) {
        if let Some(balance) = self.accounts.get_mut(account) {
            balance.forward = balance.forward.saturating_add(delta);
            balance.posting_count = balance.posting_count.saturating_sub(1);
        }
    }
}

impl AccountBalance {
    /// Whether the account has credits or appears in a kept posting, and so must not be evicted.
    fn is_used(&self) -> bool {
        self.balance != 0 || self.posting_count > 0
    }

    fn add_posting(&mut self, delta: i64) {
        self.balance = self.balance.saturating_add(delta);
        self.posting_count = self.posting_count.saturating_add(1);
    }
}
