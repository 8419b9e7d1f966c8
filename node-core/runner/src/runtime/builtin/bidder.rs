//! Builtin agent that bids in auctions, limited by its valuation of the lot and by its balance.
//!
//! The method `value` tells the bidder what a lot is worth. An auction then calls `auction.bid`.
//! With sealed bids, the answer is only a *commitment*, a hash that hides the amount, and the
//! bidder reveals the bid when the auction calls `auction.open`.

use std::collections::BTreeMap;

use bytes::Bytes;
use covey_cluster_logic::market::auction::commitment;
use covey_os::entropy;
use covey_types::{Credits, account::Account, agent::AgentState, ids::hex};
use parking_lot::Mutex;
use serde::Deserialize;

use super::{invalid, no_method, parse};
use crate::{call::LocalCallError, node_api::NodeApiError};

/// Response of a bidder that makes no bid.
const PASS: &str = r#"{"pass":true}"#;

/// State of a bidder. The amounts and nonces of sealed bids are not exported, because a snapshot
/// would reveal them.
#[derive(Debug, Default)]
pub(crate) struct Bidder {
    /// Valuations by lot.
    values: Mutex<BTreeMap<String, Credits>>,
    /// Sealed bids by the number of their auction.
    sealed_bids: Mutex<BTreeMap<u64, SealedBid>>,
}

/// Bid to which the bidder has committed itself.
#[derive(Clone, Copy, Debug)]
struct SealedBid {
    amount: Credits,
    /// Random bytes that keep others from guessing the amount from the commitment.
    nonce: [u8; 32],
}

/// Request of an auction; see `docs/reference/auctions.md`.
#[derive(Deserialize)]
struct BidderRequest {
    auction: BidderAuction,
    you: BidderAccount,
}

#[derive(Deserialize)]
struct BidderAuction {
    auction: u64,
    kind: String,
    lot: String,
    min_bid: Option<Credits>,
}

#[derive(Deserialize)]
struct BidderAccount {
    account: Account,
    balance: u64,
}

/// Parameters of `value`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ValueParams {
    lot: String,
    credits: Credits,
}

impl Bidder {
    /// Maximum number of stored sealed bids, which also limits the concurrent auctions with sealed
    /// bids.
    const MAX_SEALED_BIDS: usize = 1_024;

    pub(super) fn handle(&self, method: &str, params: &Bytes) -> Result<Bytes, LocalCallError> {
        match method {
            "value" => {
                let ValueParams { lot, credits } = parse(params)?;
                self.values.lock().insert(lot, credits);
                Ok(Bytes::from_static(b"null"))
            }
            "auction.bid" => self.bid(&parse(params)?),
            "auction.open" => self.reveal(&parse(params)?),
            _ => Err(no_method(method)),
        }
    }

    pub(super) fn state(&self) -> String {
        serde_json::to_string(&*self.values.lock()).unwrap_or_default()
    }

    pub(super) fn restore(&self, state: &AgentState) -> Result<(), serde_json::Error> {
        *self.values.lock() = serde_json::from_slice(&state.0)?;
        Ok(())
    }

    /// Answers `auction.bid` with the strategy for the kind of auction.
    fn bid(&self, request: &BidderRequest) -> Result<Bytes, LocalCallError> {
        let BidderRequest { auction, you } = request;
        let max_bid = self.valuation(auction).get().min(you.balance);

        let response = match auction.kind.as_str() {
            // English: the price rises, so bid the minimum for as long as it is affordable.
            "english" => match auction.min_bid {
                Some(bid) if bid.get() <= max_bid => format!(r#"{{"bid":{bid}}}"#),
                _ => PASS.to_owned(),
            },
            // Dutch: the price falls, so name the highest price that the bidder accepts.
            "dutch" if max_bid > 0 => format!(r#"{{"accept":{max_bid}}}"#),
            // First price: the winner pays its own bid, so a quarter of the value stays as profit.
            // Vickrey: the winner pays the second price, so the full value is the best bid.
            "first_price" => self.seal(auction.auction, &you.account, max_bid - max_bid / 4)?,
            "vickrey" => self.seal(auction.auction, &you.account, max_bid)?,
            _ => PASS.to_owned(),
        };

        Ok(Bytes::from(response))
    }

    /// Returns a response with the commitment to a bid, and stores the amount and the nonce to
    /// reveal them later.
    fn seal(&self, auction: u64, account: &Account, amount: u64) -> Result<String, LocalCallError> {
        let amount = Credits::new(amount).map_err(|error| failed(&error))?;
        if amount.is_zero() {
            return Ok(PASS.to_owned());
        }

        let new_bid =
            SealedBid { amount, nonce: entropy::bytes().map_err(|error| failed(&error))? };
        let mut sealed_bids = self.sealed_bids.lock();
        if sealed_bids.len() >= Self::MAX_SEALED_BIDS {
            // Forget the bid in the oldest auction, which has the lowest number.
            sealed_bids.pop_first();
        }

        // A repeated request gets the same commitment.
        let bid = *sealed_bids.entry(auction).or_insert(new_bid);
        let commitment = commitment(auction, account, bid.amount, &bid.nonce);
        Ok(format!(r#"{{"commit":"{}"}}"#, hex(&commitment)))
    }

    fn reveal(&self, request: &BidderRequest) -> Result<Bytes, LocalCallError> {
        let sealed_bid = self.sealed_bids.lock().get(&request.auction.auction).copied();
        let Some(SealedBid { amount, nonce }) = sealed_bid else {
            return Err(invalid("there is no sealed bid for this auction".to_owned()));
        };

        Ok(Bytes::from(format!(r#"{{"amount":{amount},"nonce":"{}"}}"#, hex(&nonce))))
    }

    /// Returns the valuation of the lot; zero by default.
    fn valuation(&self, auction: &BidderAuction) -> Credits {
        self.values.lock().get(&auction.lot).copied().unwrap_or_default()
    }
}

fn failed(error: &dyn std::fmt::Display) -> LocalCallError {
    LocalCallError::agent(NodeApiError::FAILED, error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lot_without_a_value_gets_no_bid_in_any_kind_of_auction() {
        for kind in ["english", "dutch", "first_price", "vickrey"] {
            let bidder = Bidder::default();
            let request = format!(
                r#"{{"auction":{{"auction":1,"kind":"{kind}","lot":"a job","min_bid":1}},
                "you":{{"account":"agent/one","balance":500}}}}"#
            );
            let request_bid =
                || bidder.handle("auction.bid", &Bytes::from(request.clone())).unwrap();

            assert_eq!(request_bid(), PASS, "{kind}");
            let value = Bytes::from_static(br#"{"lot":"a job","credits":70}"#);
            bidder.handle("value", &value).unwrap();
            assert_ne!(request_bid(), PASS, "{kind}");
        }
    }
}
