//! Builtin agent that bids in auctions, limited by its valuation of the lot and by its balance.

use std::collections::BTreeMap;

use bytes::Bytes;
use covey_cluster_logic::market::auction::commitment;
use covey_os::entropy;
use covey_types::{Credits, account::Account, agent::AgentState, ids::hex};
use parking_lot::Mutex;
use serde::Deserialize;

use super::{invalid, parse};
use crate::LocalCallError;

/// State of a bidder. The amounts and nonces of sealed bids are not exported, because a snapshot
/// would reveal them.
#[derive(Debug, Default)]
pub(crate) struct Bidder {
    /// Valuations by lot.
    values: Mutex<BTreeMap<String, Credits>>,
    /// Amount and nonce of each sealed bid, by auction.
    sealed_bids: Mutex<BTreeMap<u64, (Credits, [u8; 32])>>,
}

/// Request of an auction; see `docs/market.md`.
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
            _ => Err(LocalCallError::agent(
                LocalCallError::METHOD_NOT_FOUND,
                format!("there is no method {method:?}"),
            )),
        }
    }

    pub(super) fn state(&self) -> String {
        serde_json::to_string(&*self.values.lock()).unwrap_or_default()
    }

    pub(super) fn restore(&self, state: &AgentState) -> Result<(), serde_json::Error> {
        *self.values.lock() = serde_json::from_slice(&state.0)?;
        Ok(())
    }

    fn bid(&self, request: &BidderRequest) -> Result<Bytes, LocalCallError> {
        let BidderRequest { auction, you } = request;
        let max_bid = self.valuation(auction).get().min(you.balance);
        let response = match auction.kind.as_str() {
            "english" => match auction.min_bid.filter(|bid| bid.get() <= max_bid) {
                Some(bid) => format!(r#"{{"bid":{bid}}}"#),
                None => PASS.to_owned(),
            },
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
        let to_call_error =
            |error: &dyn std::fmt::Display| LocalCallError::agent(-32_000, error.to_string());
        let amount = Credits::new(amount).map_err(|error| to_call_error(&error))?;
        if amount.is_zero() {
            return Ok(PASS.to_owned());
        }
        let nonce = entropy::bytes().map_err(|error| to_call_error(&error))?;
        let mut sealed_bids = self.sealed_bids.lock();
        if sealed_bids.len() >= Self::MAX_SEALED_BIDS {
            sealed_bids.pop_first();
        }
        // A repeated request gets the same commitment.
        let (amount, nonce) = *sealed_bids.entry(auction).or_insert((amount, nonce));
        let commitment = commitment(auction, account, amount, &nonce);
        Ok(format!(r#"{{"commit":"{}"}}"#, hex(&commitment)))
    }

    fn reveal(&self, request: &BidderRequest) -> Result<Bytes, LocalCallError> {
        let sealed_bid = self.sealed_bids.lock().get(&request.auction.auction).copied();
        let (amount, nonce) = sealed_bid
            .ok_or_else(|| invalid("there is no sealed bid for this auction".to_owned()))?;
        Ok(Bytes::from(format!(r#"{{"amount":{amount},"nonce":"{}"}}"#, hex(&nonce))))
    }

    /// Returns the valuation of the lot; zero by default.
    fn valuation(&self, auction: &BidderAuction) -> Credits {
        self.values.lock().get(&auction.lot).copied().unwrap_or_default()
    }
}

const PASS: &str = r#"{"pass":true}"#;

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
