//! The handler for bids, which turns an amount into the answer that each kind of auction needs.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::{
    agent::Agent,
    client::Client,
    error::{Error, Result},
    locked,
    random::{hex, random_hex},
};

/// Sealed bids are remembered for this many auctions, because Covey may ask for one again.
const REMEMBERED_BIDS: usize = 10_000;

/// An auction that asks for a bid.
#[derive(Clone, Debug, Deserialize)]
pub struct Auction {
    #[serde(rename = "auction")]
    pub id: u64,
    /// Rule of the auction, such as `english`, `dutch`, `first_price` or `vickrey`.
    pub kind: String,
    /// Description of the thing for sale.
    pub lot: String,
    /// Lowest bid that counts at the moment.
    pub min_bid: Option<u64>,
    /// Credits of this agent.
    #[serde(skip)]
    pub balance: u64,
}

#[derive(Deserialize)]
struct Solicitation {
    auction: Auction,
    you: Bidder,
}

#[derive(Deserialize)]
struct Bidder {
    account: String,
    balance: u64,
}

#[derive(Deserialize)]
struct Opening {
    auction: Auction,
}

#[derive(Serialize)]
struct SealedBid {
    amount: u64,
    nonce: String,
}

/// Sealed bids by auction. They are not part of the kept state, which other computers can read.
#[derive(Default)]
struct SealedBids(Mutex<BTreeMap<u64, SealedBid>>);

impl Agent {
    /// Takes part in auctions. The handler returns its bid in credits, or `None` to pass.
    pub fn bid<Work>(
        self,
        handler: impl Fn(Client, Auction) -> Work + Send + Sync + 'static,
    ) -> Self
    where
        Work: Future<Output = Result<Option<u64>>> + Send,
    {
        let sealed = Arc::new(SealedBids::default());
        let to_open = Arc::clone(&sealed);

        self.on("auction.bid", move |client, Solicitation { auction, you }| {
            let amount = handler(client, Auction { balance: you.balance, ..auction.clone() });
            let sealed = Arc::clone(&sealed);
            async move {
                // A sealed bid that the agent can't pay would cost it a penalty.
                let amount = amount.await?.unwrap_or(0).min(you.balance);
                match auction.kind.as_str() {
                    _ if amount == 0 => Ok(json!({ "pass": true })),
                    "dutch" => Ok(json!({ "accept": amount })),
                    "first_price" | "vickrey" => sealed.commit(auction.id, &you.account, amount),
                    _ if amount < auction.min_bid.unwrap_or(0) => Ok(json!({ "pass": true })),
                    _ => Ok(json!({ "bid": amount })),
                }
            }
        })
        .on("auction.open", move |_, Opening { auction }| {
            std::future::ready(to_open.open(auction.id))
        })
    }
}

impl SealedBids {
    /// Returns the commitment to a bid. If Covey asks again, the first bid stands.
    fn commit(&self, auction: u64, account: &str, amount: u64) -> Result<Value> {
        let nonce = random_hex::<32>()?;

        let mut bids = locked(&self.0);
        if bids.len() > REMEMBERED_BIDS {
            bids.pop_first();
        }
        let SealedBid { amount, nonce } =
            bids.entry(auction).or_insert(SealedBid { amount, nonce });

        let text = format!("covey sealed bid 1\n{auction}\n{account}\n{amount}\n{nonce}\n");
        Ok(json!({ "commit": hex(&Sha256::digest(text)) }))
    }

    fn open(&self, auction: u64) -> Result<Value> {
        match locked(&self.0).get(&auction) {
            Some(bid) => Ok(json!(bid)),
            None => Err(Error::new("the sealed bid was lost when the agent restarted")),
        }
    }
}
