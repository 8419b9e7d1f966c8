//! Reservations that their holder is about to lose.
//!
//! The *holder* of a reservation is the user for whom the time is reserved. If the holder got that
//! time free of charge and another user wants it, an auction called a *contest* decides who gets
//! it.

use covey_cluster_logic::market::MarketState;
use covey_node_logic::{
    Node,
    node::People,
    problems::{PersonalText, ProblemKind, ProblemView, Remedy},
};
use covey_types::{NodeId, alert::Subject};

use crate::{
    observe::event_text::capitalized,
    reservations::{format_local_time, target_name},
};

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
    if top_bidder == holder || node.role_of(holder).is_none() {
        return None;
    }

    let with_details = false;
    let view = auction.view(number, auction.opened, with_details);
    let lot = view.reservation?;
    let min_bid = view.min_bid?.get();

    let nodes = node.nodes();
    let people = People::new(&nodes);
    let holder_name = people.name(holder, None);
    let mut rival = people.name(top_bidder, None);
    if People::is_same_name(&rival, &holder_name) {
        rival = people.name_with_computer(top_bidder);
    }

    let bid =
        format!("{} bids for time on {}", capitalized(&rival), target_name(&lot.target, &nodes));
    let text = format!("{bid} that {holder_name} has reserved");
    let personal =
        PersonalText { own: format!("{bid} that you have reserved"), others: text.clone() };

    let start = format_local_time(lot.start);
    let end = format_local_time(lot.end);
    let detail = format!("Without a higher bid, {rival} gets it from {start} to {end}.");

    let problem = ProblemView::new(ProblemKind::ReservationContested, Subject::Node(holder), text)
        .detail(detail)
        .since(view.at)
        .remedy(Remedy::bid(number, min_bid));
    Some(ProblemView { personal: Some(personal), wanted_by: Some(top_bidder), ..problem })
}
