//! Third step of the tour: the owners of the other computers compete with the user for `studio`.
//!
//! The demo plays those owners, the *rivals*. One rival reserves the computer, and the other asks
//! for the same time, which makes Covey auction it. If a rival wins, the demo releases the
//! reservation and starts over, so that an auction is open whenever the user gets to this step.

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
/// Length of the reservation. At this length, the bidding lasts a minute.
const RESERVED_MINUTES: u64 = 10;
/// Highest bid of a rival, in credits.
const RIVAL_LIMIT: u64 = 20;
/// Bid that the tour suggests, in credits.
const SUGGESTED_BID: u64 = 25;
/// Number of bids that the rivals place right away, so that a new auction has a history to show.
const OPENING_BIDS: u64 = 4;
/// Remaining time at which a rival raises. Each bid extends the auction, so it lasts some minutes.
const RAISE_AT_MS: u64 = 20_000;

/// Simulated bidders: the owners of the computers that the user is not using.
#[derive(Debug, Default)]
pub(super) struct Rivals {
    /// Accounts for which the demo has bid. If the user's computer is switched off, the user
    /// continues on a rival's computer, and then bids from one of these accounts too.
    accounts: Vec<Account>,
}

impl Rivals {
    /// Makes the rivals' next move, and returns the state of this step.
    pub(super) async fn advance(
        &mut self,
        cluster: &Cluster,
        user_computer: &Computer,
    ) -> CliResult<Step> {
        let node = cluster.studio.id().ok_or(CliError::Lost)?;
        let target = ReservationTarget::Computer(node);
        let mut auctions = user_computer.call::<ListAuctions>(json!({})).await?;
        auctions.retain(|auction| {
            auction
                .reservation
                .as_ref()
                .is_some_and(|terms| terms.target == target)
        });

        if let Some(price) = auctions.iter().find_map(|auction| self.price_paid_by_user(auction)) {
            let text = format!("You won time on studio for {price} credits.");
            return Ok(Step::done(TITLE, text, None));
        }
        if !cluster.studio.is_on() {
            let text = "The auction is for time on studio, which is off.";
            return Ok(Step::open(TITLE, text, cluster.switch_on_action()));
        }

        let mut rivals = cluster.running();
        rivals.retain(|computer| computer.name != user_computer.name);
        rivals.reverse();
        let Some(auction) = auctions.iter().find(|auction| auction.phase == AuctionPhase::Open)
        else {
            return self.begin_round(cluster, &rivals, node).await;
        };

        self.raise(auction, user_computer, &rivals).await?;

        // Only the user bids above the limit of the rivals.
        if auction.min_bid.is_some_and(|bid| bid.get() > RIVAL_LIMIT + 1) {
            return Ok(Step::open(TITLE, "You lead. The bidding ends within a minute.", None));
        }
        Ok(invitation(cluster, node))
    }

    /// Returns the price in credits if a bid of the user has won `auction`.
    fn price_paid_by_user(&self, auction: &AuctionView) -> Option<u64> {
        let sale = auction.outcome.as_ref()?.sale.as_ref()?;
        // The account alone doesn't tell, because the user may have taken over a rival's account.
        let user_has_won = sale.bid.get() > RIVAL_LIMIT || !self.accounts.contains(&sale.winner);
        if user_has_won { Some(sale.price.get()) } else { None }
    }

    /// Lets a rival who does not lead place the minimum bid, if a bid is due and within the limit.
    async fn raise(
        &mut self,
        auction: &AuctionView,
        user_computer: &Computer,
        rivals: &[&Computer],
    ) -> CliResult<()> {
        let is_new = auction.bids < OPENING_BIDS;
        let user_leads = auction.leader == user_computer.account();
        let ends_soon = auction
            .remaining_ms
            .is_some_and(|remaining_ms| remaining_ms < RAISE_AT_MS);
        let is_due = is_new || user_leads || ends_soon;

        let Some(amount) = auction.min_bid else { return Ok(()) };
        if !is_due || amount.get() > RIVAL_LIMIT {
            return Ok(());
        }
        let Some(rival) = rivals.iter().find(|rival| rival.account() != auction.leader) else {
            return Ok(());
        };

        self.prepare_account(rival).await?;
        rival
            .call::<BidInAuction>(json!({ "auction": auction.auction, "amount": amount }))
            .await?;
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
        let mut rival_reservations = cluster.studio.call::<ListReservations>(json!({})).await?;
        rival_reservations.retain(|view| {
            matches!(view.phase, ReservationPhase::Booked | ReservationPhase::Active)
                && view.terms.target == target
                && self.accounts.contains(&Account::Owner(view.holder))
        });

        // With one computer off, the only rival has nobody to bid against. It keeps its unpaid
        // reservation, and the user's bid starts the auction. Once half of the reserved time has
        // passed, the code below replaces the reservation with a fresh one.
        if let ([rival], [view]) = (rivals, rival_reservations.as_slice())
            && rival.id() == Some(view.holder)
            && view.price.is_none()
            && view.terms.end > clock::wall() + Duration::from_mins(RESERVED_MINUTES / 2)
        {
            return Ok(invitation(cluster, node));
        }

        for view in rival_reservations {
            let Some(holder) = cluster.with_id(view.holder).filter(|holder| holder.is_on()) else {
                let text = "The next auction begins when the computer of the last winner is on.";
                return Ok(Step::open(TITLE, text, cluster.switch_on_action()));
            };
            holder
                .call::<ReleaseReservation>(json!({ "reservation": view.reservation }))
                .await?;
        }

        // The first rival gets the reservation, and Covey defends it automatically up to the limit.
        // The second rival opens with the minimum bid (`None`), and `raise` places its later bids.
        for (rival, bid) in rivals.iter().zip([Some(RIVAL_LIMIT), None]) {
            self.prepare_account(rival).await?;
            let request =
                json!({ "target": target, "length_ms": RESERVED_MINUTES * 60_000, "bid": bid });
            rival.call::<Reserve>(request).await?;
        }

        Ok(invitation(cluster, node))
    }

    /// Records that the demo bids for `rival`, and refills an account that earlier rounds emptied.
    async fn prepare_account(&mut self, rival: &Computer) -> CliResult<()> {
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
            rival
                .call::<IssueCredits>(json!({ "to": account, "amount": amount }))
                .await?;
        }

        Ok(())
    }
}

/// Returns the step that invites the user to bid for `studio`, whose id is `node`.
fn invitation(cluster: &Cluster, node: NodeId) -> Step {
    let text = format!("Others want time on studio, and bid up to {RIVAL_LIMIT} credits.");
    let computer = cluster.studio.name.to_owned();
    let bid = Action::Bid { computer, node, minutes: RESERVED_MINUTES, credits: SUGGESTED_BID };
    Step::open(TITLE, text, Some(bid))
}
