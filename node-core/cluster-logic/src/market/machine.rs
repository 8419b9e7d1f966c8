//! The replicated state machine.
//!
//! [`MarketState`] is the market's part of the cluster state. It passes each committed command to
//! the ledger, the auctions, the reservations or the allowances, and keeps these consistent where
//! one command concerns several of them.

use covey_types::{account::Account, event::EventKind};
use serde::{Deserialize, Serialize};

use crate::market::{
    Auctions, Ledger, MarketCommand, MarketResponse, MarketResult, ProposalOrigin,
    allowance::Allowances,
    ledger,
    reservation::{Reservations, Transaction},
};

/// Replicated state: ledger, auctions, reservations and allowances.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MarketState {
    ledger: Ledger,
    auctions: Auctions,
    #[serde(default)]
    reservations: Reservations,
    #[serde(default)]
    allowances: Allowances,
}

impl MarketState {
    /// Applies a command, and appends its events to `events`.
    ///
    /// # Errors
    ///
    /// See [`MarketError`](super::MarketError).
    pub fn apply(
        &mut self,
        origin: &ProposalOrigin,
        command: MarketCommand,
        events: &mut Vec<EventKind>,
    ) -> MarketResult {
        match command {
            MarketCommand::Ledger(command) => {
                let response = self.ledger.apply(origin, command, events)?;
                Ok(MarketResponse::Ledger(response))
            }
            MarketCommand::Auction(command) => {
                let number = command.auction();
                let response = self.auctions.apply(&mut self.ledger, origin, command, events)?;

                // If the auction is for time that a user has reserved, the reservation has to
                // react: with an automatic counter-bid for that user, or by passing to the winner.
                if let Some(number) = number {
                    let Self { auctions, ledger, reservations, .. } = self;
                    let mut transaction = Transaction { auctions, ledger, origin, events };
                    reservations.follow_auction(&mut transaction, number);
                }

                Ok(MarketResponse::Auction(response))
            }
            MarketCommand::Reservation(command) => {
                let Self { auctions, ledger, reservations, .. } = self;
                reservations.apply(&mut Transaction { auctions, ledger, origin, events }, command)
            }
            MarketCommand::Allowance(command) => {
                self.allowances.apply(&mut self.ledger, origin, command, events)?;
                Ok(MarketResponse::Recorded)
            }
            MarketCommand::Close { agent, owner } => {
                let account = Account::Agent(agent);
                let heir = Account::Owner(owner);
                self.ledger.close(origin, &account, &heir)?;
                self.auctions.change_seller(&account, &heir);
                self.allowances.remove(&account);

                Ok(MarketResponse::Ledger(ledger::LedgerResponse::Posted {
                    posting: self.ledger.last_posting(),
                }))
            }
        }
    }

    /// Returns `true` if an account has credits, or may receive some from a hold, an open
    /// auction or an allowance.
    #[must_use]
    pub fn has_stake(&self, account: &Account) -> bool {
        self.ledger.balance(account) > 0
            || self.ledger.holds().any(|(_, hold)| hold.involves(account))
            || self.auctions.open().any(|(_, auction)| auction.seller == *account)
            || self.allowances.contains(account)
    }

    /// Returns the ledger.
    #[must_use]
    pub fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    /// Returns the ledger for task payments.
    pub(crate) fn ledger_mut(&mut self) -> &mut Ledger {
        &mut self.ledger
    }

    /// Returns the open and the recently closed auctions.
    #[must_use]
    pub fn auctions(&self) -> &Auctions {
        &self.auctions
    }

    /// Returns the reservations.
    #[must_use]
    pub fn reservations(&self) -> &Reservations {
        &self.reservations
    }

    /// Returns the allowances.
    #[must_use]
    pub fn allowances(&self) -> &Allowances {
        &self.allowances
    }
}
