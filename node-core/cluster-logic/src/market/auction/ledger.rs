//! Ledger access for auction mechanisms: holds for bids, and payments at the end.
//!
//! A *hold* sets credits of a bidder aside, so that they cannot be spent twice. It ends in a sale,
//! a refund or a forfeit. The kinds of auctions move credits only through [`AuctionLedger`], which
//! ties each hold to its auction, and lists the final payments in the outcome.

use covey_types::{account::Account, credits::Credits};

use crate::market::{
    Ledger, ProposalOrigin,
    auction::{AuctionError, AuctionOutcome, AuctionPayment, PaymentReason, Sale},
    ledger::{CreditHold, CreditHoldEnd, LedgerError, PostingReason},
};

/// Ledger, restricted to one auction.
#[derive(Debug)]
pub struct AuctionLedger<'a> {
    pub(super) ledger: &'a mut Ledger,
    pub(super) origin: &'a ProposalOrigin,
    pub(super) auction: u64,
    /// Recipient of the price; `None` for a reservation, whose price stays on hold.
    pub(super) seller: Option<&'a Account>,
}

impl AuctionLedger<'_> {
    /// Returns the number of the auction.
    #[must_use]
    pub fn auction(&self) -> u64 {
        self.auction
    }

    /// Returns the Raft clock in nanoseconds.
    #[must_use]
    pub fn clock(&self) -> u64 {
        self.origin.clock
    }

    /// Holds credits of an account until the auction releases them, and returns the number of the
    /// hold.
    ///
    /// # Errors
    ///
    /// [`AuctionError::Ledger`] for insufficient credits.
    pub fn hold(&mut self, from: &Account, amount: Credits) -> Result<u64, AuctionError> {
        self.ledger.check_hold(from, amount)?;

        let end = CreditHoldEnd::Auction(self.auction);
        let hold = CreditHold { from: from.clone(), amount, end };
        Ok(self.ledger.create_hold(self.origin, hold))
    }

    /// Returns the available balance of an account.
    #[must_use]
    pub fn balance(&self, account: &Account) -> Credits {
        let balance = u64::try_from(self.ledger.balance(account)).unwrap_or_default();
        Credits::new(balance).unwrap_or_default()
    }

    /// Returns the amount of a hold.
    #[must_use]
    pub fn held_credits(&self, hold: u64) -> Credits {
        self.ledger.hold(hold).map(|hold| hold.amount).unwrap_or_default()
    }

    /// Checks that the payer of `hold` can pay `amount` from that hold and its balance together.
    ///
    /// # Errors
    ///
    /// [`AuctionError::Ledger`] for insufficient credits.
    pub fn check_can_pay(&self, hold: u64, amount: Credits) -> Result<(), AuctionError> {
        let Some(credit_hold) = self.ledger.hold(hold) else {
            return Err(LedgerError::UnknownHold { hold }.into());
        };

        let remainder = amount.saturating_sub(credit_hold.amount);
        if !remainder.is_zero() {
            self.ledger.check_balance(&credit_hold.from, remainder)?;
        }
        Ok(())
    }

    /// Replaces `old_hold` with a hold of `amount`, and returns the number of the new hold. To
    /// raise the amount, the caller must first check it with [`Self::check_can_pay`].
    pub fn replace_hold(&mut self, old_hold: u64, amount: Credits) -> u64 {
        let Some((from, _)) = self.ledger.release(self.origin, old_hold) else {
            return old_hold;
        };
        let end = CreditHoldEnd::Auction(self.auction);
        self.ledger.create_hold(self.origin, CreditHold { from, amount, end })
    }

    /// Releases a hold before the end of the auction.
    pub fn release(&mut self, hold: u64) {
        self.ledger.release(self.origin, hold);
    }

    /// Releases a hold, and records the refund in the outcome.
    pub fn refund(&mut self, outcome: &mut AuctionOutcome, hold: u64) {
        if let Some((account, amount)) = self.ledger.release(self.origin, hold) {
            outcome.payments.push(refund_payment(account, amount));
        }
    }

    /// Sells the lot: pays the price from the hold to the seller, and releases the rest. The price
    /// of a reservation stays on hold for [`Account::Fees`].
    pub fn sell(&mut self, outcome: &mut AuctionOutcome, hold: u64, bid: Credits, price: Credits) {
        let Some(winner) = self.ledger.hold(hold).map(|hold| hold.from.clone()) else {
            return;
        };

        let (recipient, paid) = if let Some(seller) = self.seller {
            let reason = PostingReason::Captured;
            let captured = self.ledger.capture(self.origin, hold, reason, seller.clone(), price);
            (seller.clone(), captured)
        } else {
            // A reservation is paid afterwards, and only for the time in which it was usable. For
            // now, we just reduce the hold to the price.
            let held_price = price.min(self.held_credits(hold));
            self.replace_hold(hold, held_price);
            (Account::Fees, held_price)
        };
        outcome.payments.push(AuctionPayment {
            from: winner.clone(),
            to: recipient,
            amount: paid,
            reason: PaymentReason::Payment,
        });

        let rest = bid.saturating_sub(paid);
        if !rest.is_zero() {
            outcome.payments.push(refund_payment(winner.clone(), rest));
        }

        outcome.sale = Some(Sale { winner, bid, price: paid });
    }

    /// Forfeits `fee` of a hold to [`Account::Fees`], and releases the rest. If the fee went to the
    /// seller, a seller could bid through an accomplice and withhold the reveal at no cost.
    pub fn forfeit(&mut self, outcome: &mut AuctionOutcome, hold: u64, fee: Credits) {
        let Some(credit_hold) = self.ledger.hold(hold).cloned() else {
            return;
        };

        let amount =
            self.ledger
                .capture(self.origin, hold, PostingReason::Forfeited, Account::Fees, fee);
        outcome.payments.push(AuctionPayment {
            from: credit_hold.from.clone(),
            to: Account::Fees,
            amount,
            reason: PaymentReason::Forfeit,
        });

        let rest = credit_hold.amount.saturating_sub(amount);
        if !rest.is_zero() {
            outcome.payments.push(refund_payment(credit_hold.from, rest));
        }
    }
}

/// Returns the record of a refund, which is listed as a payment of an account to itself.
fn refund_payment(account: Account, amount: Credits) -> AuctionPayment {
    AuctionPayment { from: account.clone(), to: account, amount, reason: PaymentReason::Refund }
}
