//! Third step of the tour: the owners of the other computers compete with the user for `studio`.
//!
//! One rival reserves the computer, and the other contests that time. A rival who wins gives the
//! time up again, so that there is an auction whenever the user comes.

use std::time::Duration;

use covey_cluster_logic::market::{
    auction::{AuctionPhase, AuctionView},
    reservation::{ReservationPhase, ReservationTarget},
};
use covey_node::control::{
    BidInAuction, IssueCredits, ListAccounts, ListAuctions, ListReservations, ReleaseReservation,
    Reserve,
};
use covey_os::clock;
use covey_types::{NodeId, account::Account};
use serde_json::json;

use super::{
    cluster::Cluster,
    computer::Computer,
    view::{Action, Step},
};
use crate::{CliError, CliResult};

pub(super) const TITLE: &str = "Win an auction";
/// Length of the reservation, for which the bidding lasts a minute.
const MINUTES: u64 = 10;
/// Highest bid of a rival, in credits.
const RIVAL_LIMIT: u64 = 20;
/// Bid that the tour suggests, in credits.
const SUGGESTED_BID: u64 = 25;
/// Number of bids that follow each other at once, so that a new auction has a history.
const OPENING_BIDS: u64 = 4;
/// Remaining time at which a rival raises. Each bid extends the auction, so it lasts some minutes.
const RAISE_AT_MS: u64 = 20_000;

/// Simulated bidders: the owners of the computers that the user is not using.
#[derive(Debug, Default)]
pub(super) struct Rivals {
    /// Accounts for which the demo has bid. The user takes one over when `desk` is switched off.
    accounts: Vec<Account>,
}

impl Rivals {
    /// Makes the next move of the rivals, and returns the step. `own` is the user's computer.
    pub(super) async fn advance(&mut self, cluster: &Cluster, own: &Computer) -> CliResult<Step> {
        let node = cluster.studio.id().ok_or(CliError::Lost)?;
        let target = ReservationTarget::Computer(node);
        let mut auctions = own.call::<ListAuctions>(json!({})).await?;
        auctions.retain(|auction| {
            auction.reservation.as_ref().is_some_and(|terms| terms.target == target)
        });

        if let Some(price) = auctions.iter().find_map(|auction| self.price_of_user(auction)) {
            let text = format!("You won time on studio for {price} credits.");
            return Ok(Step::done(TITLE, text, None));
        }
        if !cluster.studio.is_on() {
            let text = "The auction is for time on studio, which is off.";
            return Ok(Step::open(TITLE, text, cluster.switch_on_action()));
        }

        let mut rivals = cluster.running();
        rivals.retain(|computer| computer.name != own.name);
        rivals.reverse();
        let Some(auction) = auctions.iter().find(|auction| auction.phase == AuctionPhase::Open)
        else {
            return self.begin_round(cluster, &rivals, node).await;
        };

        self.raise(auction, own, &rivals).await?;

        // Only the user bids above the limit of the rivals.
        if auction.min_bid.is_some_and(|bid| bid.get() > RIVAL_LIMIT + 1) {
            return Ok(Step::open(TITLE, "You lead. The bidding ends within a minute.", None));
        }
        Ok(invitation(cluster, node))
    }

    /// Returns the price in credits if a bid of the user has won `auction`.
    fn price_of_user(&self, auction: &AuctionView) -> Option<u64> {
        let sale = auction.outcome.as_ref()?.sale.as_ref()?;
        let is_of_user = sale.bid.get() > RIVAL_LIMIT || !self.accounts.contains(&sale.winner);
        if is_of_user { Some(sale.price.get()) } else { None }
    }

    /// Lets a rival who does not lead place the minimum bid, if a bid is due and within the limit.
    async fn raise(
        &mut self,
        auction: &AuctionView,
        own: &Computer,
        rivals: &[&Computer],
    ) -> CliResult<()> {
        let is_new = auction.bids < OPENING_BIDS;
        let user_leads = auction.leader == own.account();
        let ends_soon = auction.remaining_ms.is_some_and(|remaining_ms| remaining_ms < RAISE_AT_MS);
        let is_due = is_new || user_leads || ends_soon;

        let Some(amount) = auction.min_bid else { return Ok(()) };
        if !is_due || amount.get() > RIVAL_LIMIT {
            return Ok(());
        }
        let Some(rival) = rivals.iter().find(|rival| rival.account() != auction.leader) else {
            return Ok(());
        };

        self.enter(rival).await?;
        rival.call::<BidInAuction>(json!({ "auction": auction.auction, "amount": amount })).await?;
        Ok(())
    }

    /// Starts a new auction: the rivals release their reservations, and both request the same time.
    async fn begin_round(
        &mut self,
        cluster: &Cluster,
        rivals: &[&Computer],
        node: NodeId,
    ) -> CliResult<Step> {
        let target = ReservationTarget::Computer(node);
        let mut held = cluster.studio.call::<ListReservations>(json!({})).await?;
        held.retain(|view| {
            matches!(view.phase, ReservationPhase::Booked | ReservationPhase::Active)
                && view.terms.target == target
                && self.accounts.contains(&Account::Owner(view.holder))
        });

        // A single rival has nobody to compete with. It keeps its free reservation for the user to
        // contest, until half of the time has passed.
        if let ([rival], [view]) = (rivals, held.as_slice())
            && rival.id() == Some(view.holder)
            && view.price.is_none()
            && view.terms.end > clock::wall() + Duration::from_mins(MINUTES / 2)
        {
            return Ok(invitation(cluster, node));
        }

        for view in held {
            let Some(holder) = cluster.with_id(view.holder).filter(|holder| holder.is_on()) else {
                let text = "The next auction begins when the computer of the last winner is on.";
                return Ok(Step::open(TITLE, text, cluster.switch_on_action()));
            };
            holder.call::<ReleaseReservation>(json!({ "reservation": view.reservation })).await?;
        }

        // Covey bids for the holder up to the limit; the challenger raises by hand.
        for (rival, bid) in rivals.iter().zip([Some(RIVAL_LIMIT), None]) {
            self.enter(rival).await?;
            let request = json!({ "target": target, "length_ms": MINUTES * 60_000, "bid": bid });
            rival.call::<Reserve>(request).await?;
        }

        Ok(invitation(cluster, node))
    }

    /// Records that the demo bids for `rival`, and refills an account that earlier rounds emptied.
    async fn enter(&mut self, rival: &Computer) -> CliResult<()> {
        let account = rival.account().ok_or(CliError::Lost)?;
        if !self.accounts.contains(&account) {
            self.accounts.push(account.clone());
        }

        let amount = 2 * SUGGESTED_BID;
        let accounts = rival.call::<ListAccounts>(json!({})).await?;
        let is_low = accounts
            .iter()
            .any(|view| view.account == account && view.balance < amount.cast_signed());
        if is_low {
            rival.call::<IssueCredits>(json!({ "to": account, "amount": amount })).await?;
        }

        Ok(())
    }
}

/// Returns the step that invites the user to bid for `studio`, whose id is `node`.
fn invitation(cluster: &Cluster, node: NodeId) -> Step {
    let text = format!("Others want time on studio, and bid up to {RIVAL_LIMIT} credits.");
    let computer = cluster.studio.name.to_owned();
    let bid = Action::Bid { computer, node, minutes: MINUTES, credits: SUGGESTED_BID };
    Step::open(TITLE, text, Some(bid))
}
