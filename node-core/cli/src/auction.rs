//! Implements `covey auction`.
//!
//! Auctions sell a *lot* for credits, the unit of the cluster's ledger. Most commands are a single
//! request. A sealed bid takes two steps: the bidder first commits to a hash of the amount and a
//! random nonce, and reveals both after the bidding has ended.
//!
//! In the requests, `key` is an optional idempotency key, and `stale` permits an answer from the
//! node's own copy of the state, which may lag behind.

pub(super) mod ledger;
pub(super) mod reservation;
mod tables;

use covey_cluster_logic::market::auction::{AuctionView, OfferTaken, commitment};
use covey_node::{
    auctions::BidOpening,
    control::{
        AcceptPrice, BidInAuction, CancelAuction, CloseAuction, CommitBid, CreateAuction,
        GetAuction, GetStatement, GetStatus, ListAuctionKinds, ListAuctions, RevealBid,
    },
};
use covey_os::entropy;
use covey_types::{Credits, account::Account, ids::hex};

use super::{
    CliError, CliResult,
    args::{AccountArg, AuctionVerb, CreateArgs},
    client::Client,
    find_node::computer_of,
    node,
    out::Out,
    text,
};

pub(super) async fn run(client: &Client, out: &Out, verb: AuctionVerb) -> CliResult<()> {
    match verb {
        AuctionVerb::Create(args) => create(client, out, args).await,
        AuctionVerb::Bid { auction, amount, agent } => {
            let request = BidInAuction { auction, amount, agent, key: None };
            client
                .show(out, &request, |bid| format_bid_outcome(bid.outcome))
                .await
        }
        AuctionVerb::Accept { auction, max: max_price, agent } => {
            let request = AcceptPrice { auction, max_price, agent, key: None };
            client
                .show(out, &request, |bid| format_bid_outcome(bid.outcome))
                .await
        }
        AuctionVerb::Seal { auction, amount, by_hand } => {
            seal(client, out, auction, amount, by_hand).await
        }
        AuctionVerb::Reveal { auction, amount, nonce } => {
            let request = RevealBid { auction, amount, nonce, key: None };
            client
                .show(out, &request, |bid| format_bid_outcome(bid.outcome))
                .await
        }
        AuctionVerb::Close { auction } => {
            let request = CloseAuction { auction };
            client
                .show(out, &request, |view| format!("auction {auction} is {}", view.phase))
                .await
        }
        AuctionVerb::Cancel { auction, reason } => {
            let request = CancelAuction { auction, reason };
            client
                .show(out, &request, |view| format!("auction {auction} is {}", view.phase))
                .await
        }
        AuctionVerb::Ls => {
            let auctions = client.request(&ListAuctions { limit: None, stale: false }).await?;
            let names = node::names_for(client, out).await?;
            out.result(&auctions, || tables::list(&auctions, &names));
            Ok(())
        }
        AuctionVerb::Show { auction } => show(client, out, auction).await,
        AuctionVerb::Kinds => {
            client
                .show(out, &ListAuctionKinds {}, |kinds| tables::kinds(kinds))
                .await
        }
    }
}

async fn create(client: &Client, out: &Out, args: CreateArgs) -> CliResult<()> {
    let CreateArgs { kind, lot, duration, set, capability, bidder, solicit } = args;

    let mut bidders = Vec::new();
    for account in bidder {
        bidders.push(resolve_account(client, account).await?);
    }

    let request = CreateAuction {
        kind,
        lot,
        duration_ms: text::millis(duration),
        options: set.into_iter().collect(),
        capability,
        bidders,
        solicit,
        key: None,
    };
    client
        .show(out, &request, |response| response.auction.to_string())
        .await
}

/// Commits to a sealed bid. With `by_hand`, the node gets only the commitment, and the user reveals
/// the bid later with the printed nonce.
async fn seal(
    client: &Client,
    out: &Out,
    auction: u64,
    amount: Credits,
    by_hand: bool,
) -> CliResult<()> {
    let status = client.request(&GetStatus {}).await?;
    let account = Account::Owner(status.node);
    // We need only the balance, so ask for a statement without any postings.
    let request = GetStatement { account: account.clone(), limit: Some(0), stale: false };
    let balance = client.request(&request).await?.balance;

    // Check the balance now: the node may not learn the amount until the bid is revealed, and a bid
    // that the bidder cannot pay forfeits the deposit.
    if amount.signed() > balance {
        return Err(CliError::Failed(format!(
            "you have {balance} credits, and the bid is {amount}"
        )));
    }

    let nonce = entropy::bytes::<32>().map_err(|error| CliError::Failed(error.to_string()))?;

    // The opening is the amount and the nonce. If the node gets it, the node reveals the bid for
    // us.
    let bid_hash = commitment(auction, &account, amount, &nonce);
    let opening = if by_hand {
        // Print the nonce before sending the bid. Without it, the user could not reveal the bid,
        // and would lose the deposit.
        out.note(&format!("nonce {}", hex(&nonce)));
        None
    } else {
        Some(BidOpening { amount, nonce: hex(&nonce) })
    };

    let request = CommitBid { auction, commitment: hex(&bid_hash), opening, key: None };
    client
        .show(out, &request, |bid| format_bid_outcome(bid.outcome))
        .await
}

async fn show(client: &Client, out: &Out, auction: u64) -> CliResult<()> {
    let view: AuctionView = client.request(&GetAuction { auction, stale: false }).await?;
    let names = node::names_for(client, out).await?;
    out.result(&view, || tables::auction(&view, &names));
    Ok(())
}

/// Resolves an account argument, which may name a node in place of its owner's account.
pub(super) async fn resolve_account(client: &Client, argument: AccountArg) -> CliResult<Account> {
    match argument {
        AccountArg::Full(account) => Ok(account),
        AccountArg::OwnerOf(node) => Ok(Account::Owner(computer_of(client, &node).await?)),
    }
}

fn format_bid_outcome(outcome: OfferTaken) -> String {
    match outcome {
        OfferTaken::Leads { .. } => "your bid leads".to_owned(),
        OfferTaken::Won { price } => format!("won for {price} credits"),
        OfferTaken::Committed { position, deposit } => {
            format!("sealed bid {position} placed; {deposit} credits are held until it is revealed")
        }
        OfferTaken::Revealed => "bid revealed; bids are shown once all are revealed".to_owned(),
    }
}
