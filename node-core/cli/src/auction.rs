//! Implements `covey auction`.

pub(super) mod ledger;
mod tables;

use covey_node::{
    control::{
        AcceptPrice, BidInAuction, CancelAuction, CloseAuction, CommitBid, CreateAuction,
        GetAuction, GetStatement, GetStatus, ListAuctionKinds, ListAuctions, RevealBid,
    },
    decide::market::BidOpening,
};
use covey_os::entropy;
use covey_state::economics::auction::{AuctionView, OfferTaken, commitment};
use covey_types::{Credits, account::Account, ids::hex};

use super::{
    CliError, CliResult,
    args::{AccountArg, AuctionVerb, CreateArgs},
    client::Client,
    find::member,
    node,
    out::Out,
    text,
};

pub(super) async fn run(client: &Client, out: &Out, verb: AuctionVerb) -> CliResult<()> {
    match verb {
        AuctionVerb::Create(args) => create(client, out, args).await,
        AuctionVerb::Bid { auction, amount, agent } => {
            let request = BidInAuction { auction, amount, agent, key: None };
            client.show(out, &request, |bid| offer_result(bid.outcome)).await
        }
        AuctionVerb::Accept { auction, max: max_price, agent } => {
            let request = AcceptPrice { auction, max_price, agent, key: None };
            client.show(out, &request, |bid| offer_result(bid.outcome)).await
        }
        AuctionVerb::Seal { auction, amount, by_hand } => {
            seal(client, out, auction, amount, by_hand).await
        }
        AuctionVerb::Reveal { auction, amount, nonce } => {
            let request = RevealBid { auction, amount, nonce, key: None };
            client.show(out, &request, |bid| offer_result(bid.outcome)).await
        }
        AuctionVerb::Close { auction } => {
            let request = CloseAuction { auction };
            client.show(out, &request, |now| format!("auction {auction} is {}", now.phase)).await
        }
        AuctionVerb::Cancel { auction, reason } => {
            let request = CancelAuction { auction, reason };
            client.show(out, &request, |now| format!("auction {auction} is {}", now.phase)).await
        }
        AuctionVerb::Ls => {
            let auctions = client.request(&ListAuctions { limit: None, stale: false }).await?;
            let names = node::names_for(client, out).await?;
            out.result(&auctions, || tables::list(&auctions, &names));
            Ok(())
        }
        AuctionVerb::Show { auction } => show(client, out, auction).await,
        AuctionVerb::Kinds => {
            client.show(out, &ListAuctionKinds {}, |kinds| tables::kinds(kinds)).await
        }
    }
}

async fn create(client: &Client, out: &Out, args: CreateArgs) -> CliResult<()> {
    let CreateArgs { kind, lot, duration, set, capability, bidder, solicit } = args;
    let mut bidders = Vec::new();
    for account in bidder {
        bidders.push(account_of(client, account).await?);
    }
    let asked = CreateAuction {
        kind,
        lot,
        duration_ms: text::millis(duration),
        options: set.into_iter().collect(),
        capability,
        bidders,
        solicit,
        key: None,
    };
    client.show(out, &asked, |opened| opened.auction.to_string()).await
}

/// Commits to a sealed bid. With `by_hand`, the amount does not leave this program.
async fn seal(
    client: &Client,
    out: &Out,
    auction: u64,
    amount: Credits,
    by_hand: bool,
) -> CliResult<()> {
    let status = client.request(&GetStatus {}).await?;
    let account = Account::Owner(status.node);
    let asked = GetStatement { account: account.clone(), limit: Some(0), stale: false };
    let balance = client.request(&asked).await?.balance;
    // The amount is hidden after sealing, and an unfunded bid forfeits the deposit.
    if amount.signed() > balance {
        return Err(CliError::Failed(format!(
            "you have {balance} credits, and the bid is {amount}"
        )));
    }
    let nonce = entropy::bytes::<32>().map_err(|error| CliError::Failed(error.to_string()))?;
    let sealed = commitment(auction, &account, amount, &nonce);
    let opening = if by_hand {
        // Printed before the bid is sent: without the nonce the deposit is lost.
        out.note(&format!("nonce {}", hex(&nonce)));
        None
    } else {
        Some(BidOpening { amount, nonce: hex(&nonce) })
    };
    let asked = CommitBid { auction, commitment: hex(&sealed), opening, key: None };
    client.show(out, &asked, |bid| offer_result(bid.outcome)).await
}

async fn show(client: &Client, out: &Out, auction: u64) -> CliResult<()> {
    let view: AuctionView = client.request(&GetAuction { auction, stale: false }).await?;
    let names = node::names_for(client, out).await?;
    out.result(&view, || tables::auction(&view, &names));
    Ok(())
}

/// Resolves a typed account.
async fn account_of(client: &Client, typed: AccountArg) -> CliResult<Account> {
    match typed {
        AccountArg::Full(account) => Ok(account),
        AccountArg::OwnerOf(node) => Ok(Account::Owner(member(client, &node).await?)),
    }
}

fn offer_result(outcome: OfferTaken) -> String {
    match outcome {
        OfferTaken::Leads { .. } => "your bid leads".to_owned(),
        OfferTaken::Won { price } => format!("won for {price} credits"),
        OfferTaken::Committed { position, deposit } => {
            format!("sealed bid {position} placed; {deposit} credits are held until it is revealed")
        }
        OfferTaken::Revealed => "bid revealed; bids are shown once all are revealed".to_owned(),
    }
}
