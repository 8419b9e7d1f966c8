//! Text output of `covey auction` and `covey ledger`.
//!
//! Each function turns a reply of the node into tables and sentences. A user's account is
//! identified by a node id, which a `NodeNameTable` replaces with the person's name.
//!
//! The *lot* is what an auction sells, and the *reserve* is the lowest price that the seller
//! accepts. In the ledger, a *posting* moves credits between accounts, and a *hold* sets credits
//! aside for a later payment.

use std::time::Duration;

use covey_cluster_logic::{
    market::{
        allowance::AllowanceView,
        auction::{
            AuctionBidsView, AuctionKindView, AuctionOutcome, AuctionPayment, AuctionUnit,
            AuctionView, BidRow, BidState, PaymentReason,
        },
        ledger::{AccountView, CreditHoldView, LedgerAudit, Statement},
    },
    settings::write_span,
};
use covey_types::account::Account;

use crate::{
    out::table,
    text::{NodeNameTable, account, capitalized, format_time, verb_for},
};

/// Formats the table of `covey auction ls`.
pub(super) fn list(auctions: &[AuctionView], names: &NodeNameTable) -> String {
    if auctions.is_empty() {
        return "No auctions yet. Open one with `covey auction create`.".to_owned();
    }

    let mut rows = Vec::new();
    for view in auctions {
        rows.push(vec![
            view.auction.to_string(),
            view.kind.clone(),
            view.lot.clone(),
            account(&view.seller, names),
            view.phase.to_string(),
            view.remaining_ms.map(format_span).unwrap_or_default(),
            view.bids.to_string(),
            view.min_bid.map(|bid| bid.to_string()).unwrap_or_default(),
            leader_text(view, names),
        ]);
    }

    let titles =
        ["AUCTION", "KIND", "LOT", "SELLER", "STATE", "ENDS IN", "BIDS", "PRICE", "LEADER"];
    table(&titles, &rows)
}

/// Formats one auction with its terms, bids and outcome.
pub(super) fn auction(view: &AuctionView, names: &NodeNameTable) -> String {
    let terms = match &view.reservation {
        Some(reservation) => crate::reserved::span_text(reservation),
        None => format!("by {}", account(&view.seller, names)),
    };
    let mut parts = vec![format!(
        "Auction {} ({}) of {} {terms} is {}.\n{}",
        view.auction, view.kind, view.lot, view.phase, view.rule,
    )];

    if let Some(remaining_ms) = view.remaining_ms {
        parts.push(format!("Next phase in {}.", format_span(remaining_ms)));
    }
    if let Some(bidding) = &view.bidding {
        parts.push(bids_text(bidding, names));
    }
    if let Some(solicitations) = solicitations_text(view) {
        parts.push(solicitations);
    }
    if let Some(outcome) = &view.outcome {
        parts.push(outcome_text(outcome, names));
    }

    parts.join("\n\n")
}

/// Tells how many agents were asked to bid, and which did not answer; `None` if none were asked.
fn solicitations_text(view: &AuctionView) -> Option<String> {
    let asked: u32 = view.solicitations.iter().map(|tally| tally.solicited).sum();
    if asked == 0 {
        return None;
    }

    let silent: Vec<&str> = view
        .solicitations
        .iter()
        .flat_map(|tally| &tally.silent)
        .map(|name| name.as_str())
        .collect();
    let silent_text = if silent.is_empty() {
        "none".to_owned()
    } else {
        silent.join(", ")
    };
    Some(format!("{asked} agents were asked; without an answer: {silent_text}."))
}

/// Formats the bidding rules of an auction, followed by its bids.
fn bids_text(bidding: &AuctionBidsView, names: &NodeNameTable) -> String {
    match bidding {
        AuctionBidsView::Ascending { reserve, increment, buy_now, extended, rows } => {
            let mut terms = format!("Reserve {reserve}, steps of {increment}");
            if let Some(price) = buy_now {
                terms.push_str(&format!(", buy now at {price}"));
            }
            if *extended > 0 {
                terms.push_str(&format!("; extended {extended} times"));
            }

            format!("{terms}.\n\n{}", bids_table(rows, names))
        }
        AuctionBidsView::Descending {
            start,
            floor,
            step,
            interval_ms,
            price,
            next_step_ms,
            winning_bid,
            ..
        } => {
            let interval = format_span(*interval_ms);
            let next_step_text = match next_step_ms {
                Some(ms) => format!("next step in {}", format_span(*ms)),
                None => "its minimum".to_owned(),
            };
            let terms = format!(
                "From {start} to {floor} by {step} every {interval}; the price is {price}, \
                 {next_step_text}."
            );

            match winning_bid {
                Some(bid) => format!("{terms}\n\n{}", bids_table(std::slice::from_ref(bid), names)),
                None => terms,
            }
        }
        AuctionBidsView::Sealed { reserve, reveal_ms, rows } => {
            let window = format_span(*reveal_ms);
            let terms = format!("Reserve {reserve}, bids are revealed within {window}.");
            format!("{terms}\n\n{}", bids_table(rows, names))
        }
    }
}

fn bids_table(bids: &[BidRow], names: &NodeNameTable) -> String {
    if bids.is_empty() {
        return "No bids yet.".to_owned();
    }

    let mut rows = Vec::new();
    for bid in bids {
        let amount = match bid.amount {
            Some(amount) => amount.to_string(),
            None => "sealed".to_owned(),
        };
        rows.push(vec![
            bid.position.to_string(),
            account(&bid.bidder, names),
            amount,
            format_span(bid.after_ms),
            bid_state_text(bid.state).to_owned(),
        ]);
    }

    table(&["BID", "BIDDER", "CREDITS", "AFTER", "STATE"], &rows)
}

fn outcome_text(outcome: &AuctionOutcome, names: &NodeNameTable) -> String {
    let summary = match &outcome.sale {
        Some(sale) => {
            let mut winner = account(&sale.winner, names);
            let pays = verb_for(&winner, "pay");
            if matches!(sale.winner, Account::Owner(_)) {
                winner = capitalized(&winner);
            }
            format!("{winner} bid {} and {pays} {}.", sale.bid, sale.price)
        }
        None => "Not sold.".to_owned(),
    };
    if outcome.payments.is_empty() {
        return summary;
    }

    let rows: Vec<_> = outcome
        .payments
        .iter()
        .map(|payment| payment_row(payment, names))
        .collect();
    format!("{summary}\n\n{}", table(&["FOR", "FROM", "TO", "CREDITS"], &rows))
}

fn payment_row(payment: &AuctionPayment, names: &NodeNameTable) -> Vec<String> {
    let cause = match payment.reason {
        PaymentReason::Payment => "payment",
        PaymentReason::Refund => "refund",
        PaymentReason::Forfeit => "forfeit: not revealed",
    };
    let from = account(&payment.from, names);
    let to = account(&payment.to, names);

    vec![cause.to_owned(), from, to, payment.amount.to_string()]
}

/// Names the winner and the price if the lot is sold, and otherwise the leading bidder, if any.
fn leader_text(view: &AuctionView, names: &NodeNameTable) -> String {
    if let Some(outcome) = &view.outcome
        && let Some(sale) = &outcome.sale
    {
        return format!("{} for {}", account(&sale.winner, names), sale.price);
    }

    view.leader
        .as_ref()
        .map(|leader| account(leader, names))
        .unwrap_or_default()
}

fn bid_state_text(state: BidState) -> &'static str {
    match state {
        BidState::Leads => "leads",
        BidState::Outbid => "outbid",
        BidState::Won => "won",
        BidState::Sealed => "sealed",
        BidState::Revealed => "revealed",
        BidState::BelowReserve => "below the reserve",
        BidState::Forfeited => "forfeited",
        BidState::Returned => "returned",
    }
}

pub(super) fn kinds(kinds: &[AuctionKindView]) -> String {
    kinds.iter().map(kind_text).collect::<Vec<_>>().join("\n\n")
}

/// Describes a kind of auction, with a table of its options.
fn kind_text(kind: &AuctionKindView) -> String {
    let mut rows = Vec::new();
    for option in &kind.options {
        let unit = match option.unit {
            AuctionUnit::Credits => "credits",
            AuctionUnit::Ms => "ms",
        };
        let default = match option.default {
            Some(value) => value.to_string(),
            None => "required".to_owned(),
        };
        rows.push(vec![option.name.clone(), unit.to_owned(), default, option.description.clone()]);
    }

    let options = table(&["OPTION", "UNIT", "DEFAULT", ""], &rows);
    format!("{}\n{}\n{}\n\n{options}", kind.name, kind.description, kind.rule)
}

pub(super) fn accounts(accounts: &[AccountView], names: &NodeNameTable) -> String {
    let mut rows = Vec::new();
    for view in accounts {
        let node_name = match &view.account {
            Account::Owner(node) => names.of(*node),
            Account::Agent(_) => view.node.map(|node| names.of(node)).unwrap_or_default(),
            Account::Issue | Account::Fees | Account::Escrow => String::new(),
        };
        let holder = match &view.account {
            Account::Owner(node) if names.contains(*node) => names.person(*node),
            other => other.to_string(),
        };
        rows.push(vec![holder, node_name, view.balance.to_string(), view.held.to_string()]);
    }

    table(&["ACCOUNT", "COMPUTER", "CREDITS", "HELD"], &rows)
}

pub(super) fn holds(holds: &[CreditHoldView], names: &NodeNameTable) -> String {
    if holds.is_empty() {
        return "No holds.".to_owned();
    }

    let mut rows = Vec::new();
    for hold in holds {
        // A hold ends with its auction or task, or else after a fixed time.
        let end = match auction_or_task(hold.auction, hold.task) {
            Some(purpose) => purpose,
            None => hold.remaining_ms.map(format_span).unwrap_or_default(),
        };
        let from = account(&hold.from, names);
        let to = hold.to.as_ref().map(|to| account(to, names)).unwrap_or_default();
        rows.push(vec![hold.hold.to_string(), from, to, hold.amount.to_string(), end]);
    }

    table(&["HOLD", "FROM", "FOR", "CREDITS", "ENDS"], &rows)
}

pub(super) fn allowances(allowances: &[AllowanceView], names: &NodeNameTable) -> String {
    if allowances.is_empty() {
        return "No allowances. Set one with `covey ledger allow`.".to_owned();
    }

    let mut rows = Vec::new();
    for view in allowances {
        let next_payment = match view.next_in_ms {
            Some(ms) => format_span(ms),
            None => "first bid".to_owned(),
        };
        rows.push(vec![
            account(&view.account, names),
            view.amount.to_string(),
            write_span(Duration::from_millis(view.interval_ms)),
            next_payment,
            view.limit.to_string(),
        ]);
    }

    table(&["ACCOUNT", "CREDITS", "EVERY", "NEXT IN", "UP TO"], &rows)
}

/// Names the auction or task that a hold or posting belongs to.
fn auction_or_task(auction: Option<u64>, task: Option<u64>) -> Option<String> {
    match (auction, task) {
        (Some(number), _) => Some(format!("auction {number}")),
        (None, Some(number)) => Some(format!("task {number}")),
        (None, None) => None,
    }
}

/// Formats the postings of an account between its opening balance and its current balance.
pub(super) fn statement(statement: &Statement, names: &NodeNameTable) -> String {
    let mut rows = Vec::new();
    for line in &statement.lines {
        let reason = match auction_or_task(line.auction, line.task) {
            Some(reference) => format!("{}, {reference}", line.reason.as_str()),
            None => line.reason.as_str().to_owned(),
        };
        rows.push(vec![
            line.posting.to_string(),
            format_time(line.at),
            reason,
            account(&line.counterparty, names),
            format!("{:+}", line.change),
            line.balance.to_string(),
        ]);
    }

    let lines = if rows.is_empty() {
        "No postings.".to_owned()
    } else {
        table(&["POSTING", "AT", "FOR", "WITH", "CHANGE", "BALANCE"], &rows)
    };

    format!(
        "{}\nOpening balance: {}\n\n{lines}\n\nBalance: {}",
        statement.account, statement.brought_forward, statement.balance
    )
}

pub(super) fn audit(audit: &LedgerAudit) -> String {
    let LedgerAudit { accounts, postings, posted, holds, issued, held, faults } = audit;
    let summary = format!(
        "{issued} credits are issued, {held} of them held in {holds} holds; {accounts} accounts were \
         recomputed from {postings} of {posted} postings and their opening balances."
    );

    if faults.is_empty() {
        return format!("{summary}\nThe ledger is consistent.");
    }

    let faults: Vec<String> = faults.iter().map(ToString::to_string).collect();
    format!("{summary}\nThe ledger is INCONSISTENT:\n{}", faults.join("\n"))
}

/// Formats a span of `ms` milliseconds: `2.5 s`, `90 s` or `15 min`.
fn format_span(ms: u64) -> String {
    match ms {
        0..10_000 => format!("{}.{} s", ms / 1_000, ms % 1_000 / 100),
        10_000..600_000 => format!("{} s", ms / 1_000),
        _ => format!("{} min", ms / 60_000),
    }
}
