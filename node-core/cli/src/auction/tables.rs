//! Formats accounts and auctions.

use std::time::Duration;

use covey_cluster_logic::{
    market::{
        allowance::AllowanceView,
        auction::{
            AuctionBidsView, AuctionKindView, AuctionOutcome, AuctionUnit, AuctionView, BidRow,
            BidState, PaymentReason,
        },
        ledger::{AccountView, CreditHoldView, LedgerAudit, Statement},
    },
    settings::write_span,
};
use covey_types::account::Account;

use crate::{
    out::table,
    text::{NodeNameTable, account, format_time},
};

pub(super) fn list(auctions: &[AuctionView], names: &NodeNameTable) -> String {
    if auctions.is_empty() {
        return "No auctions yet. Open one with `covey auction create`.".to_owned();
    }
    let row = |view: &AuctionView| {
        let leader_name =
            view.leader.as_ref().map_or_else(String::new, |leader| account(leader, names));
        vec![
            view.auction.to_string(),
            view.kind.clone(),
            view.lot.clone(),
            account(&view.seller, names),
            view.phase.to_string(),
            format_span(view.remaining_ms),
            view.bids.to_string(),
            view.min_bid.map_or_else(String::new, |bid| bid.to_string()),
            sale_text(view.outcome.as_ref(), names).unwrap_or(leader_name),
        ]
    };
    let titles =
        ["AUCTION", "KIND", "LOT", "SELLER", "STATE", "ENDS IN", "BIDS", "PRICE", "LEADER"];
    table(&titles, &auctions.iter().map(row).collect::<Vec<_>>())
}

pub(super) fn auction(view: &AuctionView, names: &NodeNameTable) -> String {
    let terms = view
        .reservation
        .as_ref()
        .map_or_else(|| format!("by {}", account(&view.seller, names)), crate::reserved::span_text);
    let mut parts = vec![format!(
        "Auction {} ({}) of {} {terms} is {}.\n{}",
        view.auction, view.kind, view.lot, view.phase, view.rule,
    )];
    if let Some(remaining_ms) = view.remaining_ms {
        parts.push(format!("Next phase in {}.", format_span(Some(remaining_ms))));
    }
    if let Some(bidding) = &view.bidding {
        parts.push(bids_text(bidding, names));
    }
    let solicited_count: u32 = view.solicitations.iter().map(|tally| tally.solicited).sum();
    let silent_agents: Vec<&str> = view
        .solicitations
        .iter()
        .flat_map(|tally| &tally.silent)
        .map(|name| name.as_str())
        .collect();
    if solicited_count > 0 {
        let silent_agents =
            if silent_agents.is_empty() { "none".to_owned() } else { silent_agents.join(", ") };
        parts.push(format!(
            "{solicited_count} agents were asked; without an answer: {silent_agents}."
        ));
    }
    if let Some(outcome) = &view.outcome {
        parts.push(outcome_text(outcome, names));
    }
    parts.join("\n\n")
}

fn bids_text(bidding: &AuctionBidsView, names: &NodeNameTable) -> String {
    match bidding {
        AuctionBidsView::Ascending { reserve, increment, buy_now, extended, rows } => {
            let buy_now_text =
                buy_now.map_or_else(String::new, |price| format!(", buy now at {price}"));
            let extensions_text =
                if *extended > 0 { format!("; extended {extended} times") } else { String::new() };
            let terms =
                format!("Reserve {reserve}, steps of {increment}{buy_now_text}{extensions_text}.");
            format!("{terms}\n\n{}", bids_table(rows, names))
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
            let interval = format_span(Some(*interval_ms));
            let next_step_text = next_step_ms.map_or_else(
                || "its minimum".to_owned(),
                |ms| format!("next step in {}", format_span(Some(ms))),
            );
            let terms = format!(
                "From {start} to {floor} by {step} every {interval}; the price is {price}, {next_step_text}."
            );
            match winning_bid {
                Some(bid) => format!("{terms}\n\n{}", bids_table(std::slice::from_ref(bid), names)),
                None => terms,
            }
        }
        AuctionBidsView::Sealed { reserve, reveal_ms, rows } => {
            let window = format_span(Some(*reveal_ms));
            let terms = format!("Reserve {reserve}, bids are revealed within {window}.");
            format!("{terms}\n\n{}", bids_table(rows, names))
        }
    }
}

fn bids_table(rows: &[BidRow], names: &NodeNameTable) -> String {
    let row = |row: &BidRow| {
        vec![
            row.position.to_string(),
            account(&row.bidder, names),
            row.amount.map_or_else(|| "sealed".to_owned(), |amount| amount.to_string()),
            format_span(Some(row.after_ms)),
            bid_state_text(row.state).to_owned(),
        ]
    };
    if rows.is_empty() {
        return "No bids yet.".to_owned();
    }
    table(
        &["BID", "BIDDER", "CREDITS", "AFTER", "STATE"],
        &rows.iter().map(row).collect::<Vec<_>>(),
    )
}

fn outcome_text(outcome: &AuctionOutcome, names: &NodeNameTable) -> String {
    let mut parts = vec![match &outcome.sale {
        Some(sale) => {
            format!("{} bid {} and pays {}.", account(&sale.winner, names), sale.bid, sale.price)
        }
        None => "Not sold.".to_owned(),
    }];
    let row = |payment: &covey_cluster_logic::market::auction::AuctionPayment| {
        let cause = match payment.reason {
            PaymentReason::Payment => "payment",
            PaymentReason::Refund => "refund",
            PaymentReason::Forfeit => "forfeit: not revealed",
        };
        let from = account(&payment.from, names);
        let to = account(&payment.to, names);
        vec![cause.to_owned(), from, to, payment.amount.to_string()]
    };
    if !outcome.payments.is_empty() {
        let rows: Vec<_> = outcome.payments.iter().map(row).collect();
        parts.push(table(&["FOR", "FROM", "TO", "CREDITS"], &rows));
    }
    parts.join("\n\n")
}

/// Formats the winner and the price; returns `None` unless the lot is sold.
fn sale_text(outcome: Option<&AuctionOutcome>, names: &NodeNameTable) -> Option<String> {
    let sale = outcome?.sale.as_ref()?;
    Some(format!("{} for {}", account(&sale.winner, names), sale.price))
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
    let format_kind = |kind: &AuctionKindView| {
        let row = |option: &covey_cluster_logic::market::auction::AuctionOptionView| {
            let unit = match option.unit {
                AuctionUnit::Credits => "credits",
                AuctionUnit::Ms => "ms",
            };
            let default =
                option.default.map_or_else(|| "required".to_owned(), |value| value.to_string());
            vec![option.name.clone(), unit.to_owned(), default, option.description.clone()]
        };
        let rows: Vec<_> = kind.options.iter().map(row).collect();
        let options = table(&["OPTION", "UNIT", "DEFAULT", ""], &rows);
        format!("{}\n{}\n{}\n\n{options}", kind.name, kind.description, kind.rule)
    };
    kinds.iter().map(format_kind).collect::<Vec<_>>().join("\n\n")
}

pub(super) fn accounts(accounts: &[AccountView], names: &NodeNameTable) -> String {
    let row = |view: &AccountView| {
        let node_name = match &view.account {
            Account::Owner(node) => names.of(*node),
            Account::Agent(_) => view.node.map_or_else(String::new, |node| names.of(node)),
            Account::Issue | Account::Fees | Account::Escrow => String::new(),
        };
        vec![view.account.to_string(), node_name, view.balance.to_string(), view.held.to_string()]
    };
    table(&["ACCOUNT", "NODE", "CREDITS", "HELD"], &accounts.iter().map(row).collect::<Vec<_>>())
}

pub(super) fn holds(holds: &[CreditHoldView], names: &NodeNameTable) -> String {
    if holds.is_empty() {
        return "No holds.".to_owned();
    }
    let row = |hold: &CreditHoldView| {
        let end = auction_or_task(hold.auction, hold.task)
            .unwrap_or_else(|| format_span(hold.remaining_ms));
        let to = hold.to.as_ref().map_or_else(String::new, |to| account(to, names));
        vec![hold.hold.to_string(), account(&hold.from, names), to, hold.amount.to_string(), end]
    };
    let rows: Vec<_> = holds.iter().map(row).collect();
    table(&["HOLD", "FROM", "FOR", "CREDITS", "ENDS"], &rows)
}

pub(super) fn allowances(allowances: &[AllowanceView], names: &NodeNameTable) -> String {
    if allowances.is_empty() {
        return "No allowances. Set one with `covey ledger allow`.".to_owned();
    }
    let row = |view: &AllowanceView| {
        vec![
            account(&view.account, names),
            view.amount.to_string(),
            write_span(Duration::from_millis(view.interval_ms)),
            view.next_in_ms.map_or_else(|| "first bid".to_owned(), |ms| format_span(Some(ms))),
            view.limit.to_string(),
        ]
    };
    let rows: Vec<_> = allowances.iter().map(row).collect();
    table(&["ACCOUNT", "CREDITS", "EVERY", "NEXT IN", "UP TO"], &rows)
}

/// Names the auction or task that a hold or posting belongs to.
fn auction_or_task(auction: Option<u64>, task: Option<u64>) -> Option<String> {
    let auction = auction.map(|number| format!("auction {number}"));
    auction.or(task.map(|number| format!("task {number}")))
}

pub(super) fn statement(statement: &Statement, names: &NodeNameTable) -> String {
    let row = |line: &covey_cluster_logic::market::ledger::StatementLine| {
        let reference = auction_or_task(line.auction, line.task);
        let reference = reference.map(|reference| format!(", {reference}"));
        vec![
            line.posting.to_string(),
            format_time(line.at),
            format!("{}{}", line.reason.as_str(), reference.unwrap_or_default()),
            account(&line.counterparty, names),
            format!("{:+}", line.change),
            line.balance.to_string(),
        ]
    };
    let rows: Vec<_> = statement.lines.iter().map(row).collect();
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

/// Formats a time span of `ms` milliseconds; `None` becomes an empty table cell.
fn format_span(ms: Option<u64>) -> String {
    match ms {
        None => String::new(),
        Some(ms) if ms < 10_000 => format!("{}.{} s", ms / 1_000, ms % 1_000 / 100),
        Some(ms) if ms < 600_000 => format!("{} s", ms / 1_000),
        Some(ms) => format!("{} min", ms / 60_000),
    }
}
