//! Formats accounts and auctions.

use covey_state::economics::{
    auction::{
        AuctionBidsView, AuctionKindView, AuctionOutcome, AuctionUnit, AuctionView, BidRow,
        BidState, PaymentReason,
    },
    ledger::{AccountView, CreditHoldView, LedgerAudit, Statement},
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
    let row = |it: &AuctionView| {
        let leads = it.leader.as_ref().map_or_else(String::new, |leader| account(leader, names));
        vec![
            it.auction.to_string(),
            it.kind.clone(),
            it.lot.clone(),
            account(&it.seller, names),
            it.phase.to_string(),
            remaining(it.remaining_ms),
            it.bids.to_string(),
            it.min_bid.map_or_else(String::new, |bid| bid.to_string()),
            sale(it.outcome.as_ref(), names).unwrap_or(leads),
        ]
    };
    let titles =
        ["AUCTION", "KIND", "LOT", "SELLER", "STATE", "ENDS IN", "BIDS", "PRICE", "LEADER"];
    table(&titles, &auctions.iter().map(row).collect::<Vec<_>>())
}

pub(super) fn auction(it: &AuctionView, names: &NodeNameTable) -> String {
    let mut parts = vec![format!(
        "Auction {} ({}) of {} by {} is {}.\n{}",
        it.auction,
        it.kind,
        it.lot,
        account(&it.seller, names),
        it.phase,
        it.rule,
    )];
    if let Some(due) = it.remaining_ms {
        parts.push(format!("Next phase in {}.", remaining(Some(due))));
    }
    if let Some(bidding) = &it.bidding {
        parts.push(bids_text(bidding, names));
    }
    let asked: u32 = it.solicitations.iter().map(|tally| tally.solicited).sum();
    let silent: Vec<&str> =
        it.solicitations.iter().flat_map(|tally| &tally.silent).map(|name| name.as_str()).collect();
    if asked > 0 {
        let silent = if silent.is_empty() { "none".to_owned() } else { silent.join(", ") };
        parts.push(format!("{asked} agents were asked; without an answer: {silent}."));
    }
    if let Some(outcome) = &it.outcome {
        parts.push(outcome_text(outcome, names));
    }
    parts.join("\n\n")
}

fn bids_text(bidding: &AuctionBidsView, names: &NodeNameTable) -> String {
    match bidding {
        AuctionBidsView::Ascending { reserve, increment, buy_now, extended, rows } => {
            let buy = buy_now.map_or_else(String::new, |price| format!(", buy now at {price}"));
            let moved =
                if *extended > 0 { format!("; extended {extended} times") } else { String::new() };
            let terms = format!("Reserve {reserve}, steps of {increment}{buy}{moved}.");
            format!("{terms}\n\n{}", bids(rows, names))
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
            let interval = remaining(Some(*interval_ms));
            let next = next_step_ms.map_or_else(
                || "its minimum".to_owned(),
                |ms| format!("next step in {}", remaining(Some(ms))),
            );
            let terms = format!(
                "From {start} to {floor} by {step} every {interval}; the price is {price}, {next}."
            );
            match winning_bid {
                Some(bid) => format!("{terms}\n\n{}", bids(std::slice::from_ref(bid), names)),
                None => terms,
            }
        }
        AuctionBidsView::Sealed { reserve, reveal_ms, rows } => {
            let window = remaining(Some(*reveal_ms));
            let terms = format!("Reserve {reserve}, bids are revealed within {window}.");
            format!("{terms}\n\n{}", bids(rows, names))
        }
    }
}

fn bids(rows: &[BidRow], names: &NodeNameTable) -> String {
    let row = |row: &BidRow| {
        vec![
            row.position.to_string(),
            account(&row.bidder, names),
            row.amount.map_or_else(|| "sealed".to_owned(), |amount| amount.to_string()),
            remaining(Some(row.after_ms)),
            state(row.state).to_owned(),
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
    let row = |flow: &covey_state::economics::auction::AuctionPayment| {
        let cause = match flow.reason {
            PaymentReason::Payment => "payment",
            PaymentReason::Refund => "refund",
            PaymentReason::Forfeit => "forfeit: not revealed",
        };
        let from = account(&flow.from, names);
        let to = account(&flow.to, names);
        vec![cause.to_owned(), from, to, flow.amount.to_string()]
    };
    if !outcome.payments.is_empty() {
        let rows: Vec<_> = outcome.payments.iter().map(row).collect();
        parts.push(table(&["FOR", "FROM", "TO", "CREDITS"], &rows));
    }
    parts.join("\n\n")
}

fn sale(outcome: Option<&AuctionOutcome>, names: &NodeNameTable) -> Option<String> {
    let sale = outcome?.sale.as_ref()?;
    Some(format!("{} for {}", account(&sale.winner, names), sale.price))
}

fn state(state: BidState) -> &'static str {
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
    let part = |kind: &AuctionKindView| {
        let row = |option: &covey_state::economics::auction::AuctionOptionView| {
            let unit = match option.unit {
                AuctionUnit::Credits => "credits",
                AuctionUnit::Ms => "ms",
            };
            let default = option.default.map_or_else(|| "required".to_owned(), |it| it.to_string());
            vec![option.name.clone(), unit.to_owned(), default, option.description.clone()]
        };
        let rows: Vec<_> = kind.options.iter().map(row).collect();
        let options = table(&["OPTION", "UNIT", "DEFAULT", ""], &rows);
        format!("{}\n{}\n{}\n\n{options}", kind.name, kind.description, kind.rule)
    };
    kinds.iter().map(part).collect::<Vec<_>>().join("\n\n")
}

pub(super) fn accounts(accounts: &[AccountView], names: &NodeNameTable) -> String {
    let row = |it: &AccountView| {
        let whose = match &it.account {
            Account::Owner(node) => names.of(*node),
            Account::Agent(_) => it.node.map_or_else(String::new, |node| names.of(node)),
            Account::Issue | Account::Fees | Account::Escrow => String::new(),
        };
        vec![it.account.to_string(), whose, it.balance.to_string(), it.held.to_string()]
    };
    table(&["ACCOUNT", "NODE", "CREDITS", "HELD"], &accounts.iter().map(row).collect::<Vec<_>>())
}

pub(super) fn holds(holds: &[CreditHoldView], names: &NodeNameTable) -> String {
    if holds.is_empty() {
        return "No holds.".to_owned();
    }
    let row = |it: &CreditHoldView| {
        let end = context(it.auction, it.task).unwrap_or_else(|| remaining(it.remaining_ms));
        let to = it.to.as_ref().map_or_else(String::new, |to| account(to, names));
        vec![it.hold.to_string(), account(&it.from, names), to, it.amount.to_string(), end]
    };
    let rows: Vec<_> = holds.iter().map(row).collect();
    table(&["HOLD", "FROM", "FOR", "CREDITS", "ENDS"], &rows)
}

/// Names the auction or task that a hold or posting belongs to.
fn context(auction: Option<u64>, task: Option<u64>) -> Option<String> {
    let auction = auction.map(|number| format!("auction {number}"));
    auction.or(task.map(|number| format!("task {number}")))
}

pub(super) fn statement(statement: &Statement, names: &NodeNameTable) -> String {
    let row = |line: &covey_state::economics::ledger::StatementLine| {
        let within = context(line.auction, line.task);
        let within = within.map(|within| format!(", {within}"));
        vec![
            line.posting.to_string(),
            format_time(line.at),
            format!("{}{}", line.reason.as_str(), within.unwrap_or_default()),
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
    let sum = format!(
        "{issued} credits are issued, {held} of them held in {holds} holds; {accounts} accounts were \
         recomputed from {postings} of {posted} postings and their opening balances."
    );
    if faults.is_empty() {
        return format!("{sum}\nThe ledger is consistent.");
    }
    let faults: Vec<String> = faults.iter().map(ToString::to_string).collect();
    format!("{sum}\nThe ledger is INCONSISTENT:\n{}", faults.join("\n"))
}

fn remaining(ms: Option<u64>) -> String {
    match ms {
        None => String::new(),
        Some(ms) if ms < 10_000 => format!("{}.{} s", ms / 1_000, ms % 1_000 / 100),
        Some(ms) if ms < 600_000 => format!("{} s", ms / 1_000),
        Some(ms) => format!("{} min", ms / 60_000),
    }
}
