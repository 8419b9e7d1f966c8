//! Reservations that their holder is about to lose.
//!
//! The *holder* of a reservation is the user for whom the time is reserved. If the holder got that
//! time free of charge and another user wants it, an auction called a *contest* decides who gets
//! it.

use covey_cluster_logic::market::MarketState;
use covey_node_logic::{
    Node,
    problems::{ProblemKind, ProblemView, Remedy},
};
use covey_types::{NodeId, alert::Subject};

use crate::reservations::{format_local_time, member_name, target_name};

/// Returns one problem for each holder who is outbid. A holder who is losing several contests is
/// told only about the oldest.
///
/// Every node reports it, so that a phone is notified even while the holder's computer is off.
pub(super) fn problems(node: &Node, market_state: &MarketState) -> Vec<ProblemView> {
    let mut problems: Vec<ProblemView> = Vec::new();
    for (auction, holder) in market_state.reservations().contested() {
        problems.extend(contest_problem(node, market_state, auction, holder));
    }

    // The sort is stable, so the first contest of each holder is the one that remains.
    problems.sort_by(|a, b| a.subject.cmp(&b.subject));
    problems.dedup_by(|a, b| a.subject == b.subject);
    problems
}

/// Returns a problem for `holder` if another user is the top bidder in the auction `number`.
fn contest_problem(
    node: &Node,
    market_state: &MarketState,
    number: u64,
    holder: NodeId,
) -> Option<ProblemView> {
    let auction = market_state.auctions().get(number)?;
    let top_bidder = auction.leading_user()?;
    if top_bidder == holder {
        return None;
    }

    let nodes = node.nodes();
    let member = nodes.iter().find(|member| member.id == holder)?;
    let with_details = false;
    let view = auction.view(number, auction.opened, with_details);
    let lot = view.reservation?;
    let min_bid = view.min_bid?.get();

    // The top bidder sees the problem on their own node too, but has no reason to bid again.
    let is_leading = nodes.iter().any(|member| member.this && member.id == top_bidder);
    let remedy = if is_leading {
        Remedy::view_auction(number)
    } else {
        Remedy::bid(number, min_bid)
    };

    let rival = member_name(top_bidder, &nodes);
    let target = target_name(&lot.target, &nodes);
    let text = format!("{rival} bids for the time that {} holds on {target}", member.name);
    let start = format_local_time(lot.start);
    let end = format_local_time(lot.end);
    let detail = format!("Without a higher bid, {rival} gets it from {start} to {end}.");

    let problem = ProblemView::new(ProblemKind::ReservationContested, Subject::Node(holder), text);
    Some(problem.detail(detail).since(view.at).remedy(remedy))
}
