//! Reservations that their holder is about to lose.

use covey_cluster_logic::market::Economics;
use covey_node_logic::{
    Node,
    problems::{ProblemKind, ProblemView, Remedy},
};
use covey_types::{NodeId, alert::Subject};

use crate::serve::reservations::{format_local_time, member_name, target_name};

/// Returns a problem for each holder who is outbid: that of the oldest such contest.
///
/// Every node reports it, so a phone is told even while the holder's computer is off.
pub(super) fn problems(node: &Node, economics: &Economics) -> Vec<ProblemView> {
    let problem = |(number, holder): (u64, NodeId)| {
        let auction = economics.auctions().get(number)?;
        let rival = auction.leading_user().filter(|leader| *leader != holder)?;
        let nodes = node.nodes();
        let member = nodes.iter().find(|member| member.id == holder)?;

        let view = auction.view(number, auction.opened, false);
        let lot = view.reservation?;
        let is_leading = nodes.iter().any(|member| member.this && member.id == rival);
        let min_bid = view.min_bid?.get();
        let remedy =
            if is_leading { Remedy::view_auction(number) } else { Remedy::bid(number, min_bid) };

        let rival = member_name(rival, &nodes);
        let target = target_name(&lot.target, &nodes);
        let text = format!("{rival} bids for the time that {} holds on {target}", member.name);
        let [start, end] = [lot.start, lot.end].map(format_local_time);
        let detail = format!("Without a higher bid, {rival} gets it from {start} to {end}.");
        let problem =
            ProblemView::new(ProblemKind::ReservationContested, Subject::Node(holder), text);
        Some(problem.detail(detail).since(view.at).remedy(remedy))
    };

    let mut problems: Vec<_> = economics.reservations().contested().filter_map(problem).collect();
    problems.sort_by(|a, b| a.subject.cmp(&b.subject));
    problems.dedup_by(|a, b| a.subject == b.subject);
    problems
}
