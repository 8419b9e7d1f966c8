//! Builtin agent that bids in auctions, limited by its valuation of the lot and by its balance.

use std::collections::BTreeMap;

use bytes::Bytes;
use covey_os::entropy;
use covey_state::economics::auction::commitment;
use covey_types::{Credits, account::Account, agent::AgentState, ids::hex};
use parking_lot::Mutex;
use serde::Deserialize;

use super::{invalid, parse};
use crate::LocalCallError;

/// State of a bidder. Openings of sealed bids stay out of the exported state, which would reveal
/// them.
#[derive(Debug, Default)]
pub(crate) struct Bidder {
    /// Valuations by lot.
    values: Mutex<BTreeMap<String, Credits>>,
    sealed: Mutex<BTreeMap<u64, (Credits, [u8; 32])>>,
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
    /// Maximum number of stored openings, and so of concurrent auctions with sealed bids.
    const SEALED: usize = 1_024;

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

    fn bid(&self, question: &BidderRequest) -> Result<Bytes, LocalCallError> {
        let BidderRequest { auction, you } = question;
        let most = self.valuation(auction).get().min(you.balance);
        let answer = match auction.kind.as_str() {
            "english" => match auction.min_bid.filter(|bid| bid.get() <= most) {
                Some(bid) => format!(r#"{{"bid":{bid}}}"#),
                None => PASS.to_owned(),
            },
            "dutch" if most > 0 => format!(r#"{{"accept":{most}}}"#),
            // First price: the winner pays its own bid, so a quarter of the value stays as profit.
            // Vickrey: the winner pays the second price, so the full value is the best bid.
            "first_price" => self.seal(auction.auction, &you.account, most - most / 4)?,
            "vickrey" => self.seal(auction.auction, &you.account, most)?,
            _ => PASS.to_owned(),
        };
        Ok(Bytes::from(answer))
    }

    /// Answers with a commitment, and stores its opening.
    fn seal(&self, auction: u64, account: &Account, amount: u64) -> Result<String, LocalCallError> {
        let failed =
            |error: &dyn std::fmt::Display| LocalCallError::agent(-32_000, error.to_string());
        let amount = Credits::new(amount).map_err(|error| failed(&error))?;
        if amount.is_zero() {
            return Ok(PASS.to_owned());
        }
        let nonce = entropy::bytes().map_err(|error| failed(&error))?;
        let mut sealed = self.sealed.lock();
        if sealed.len() >= Self::SEALED {
            sealed.pop_first();
        }
        let (amount, nonce) = *sealed.entry(auction).or_insert((amount, nonce));
        let commitment = commitment(auction, account, amount, &nonce);
        Ok(format!(r#"{{"commit":"{}"}}"#, hex(&commitment)))
    }

    fn reveal(&self, question: &BidderRequest) -> Result<Bytes, LocalCallError> {
        let sealed = self.sealed.lock().get(&question.auction.auction).copied();
        let (amount, nonce) = sealed.ok_or_else(|| invalid("nothing is sealed".to_owned()))?;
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
            let question = format!(
                r#"{{"auction":{{"auction":1,"kind":"{kind}","lot":"a job","min_bid":1}},
                "you":{{"account":"agent/one","balance":500}}}}"#
            );
            let ask = || bidder.handle("auction.bid", &Bytes::from(question.clone())).unwrap();

            assert_eq!(ask(), PASS, "{kind}");
            let value = Bytes::from_static(br#"{"lot":"a job","credits":70}"#);
            bidder.handle("value", &value).unwrap();
            assert_ne!(ask(), PASS, "{kind}");
        }
    }
}
