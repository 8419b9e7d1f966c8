//! Choice of the computer that holds the cluster's address.
//!
//! As in VRRP (RFC 5798, section 6.1), the candidates try a vacant address one after the other, so
//! one that fails only delays the next. Only the records of admins count.

use std::{net::Ipv4Addr, time::Duration};

use covey_types::{
    address::{AddressUse, WantedHold},
    ids::NodeId,
    time::Instant,
    uplink::Witness,
};

use super::ability::Obstacle;
use crate::{migration::scheduling_of, node::Node, records::PeerState, supervision::is_leaving};

/// Head start of each candidate over the next: time for a probe of 250 ms, and for its result to
/// spread.
const HEAD_START: Duration = Duration::from_secs(1);
/// Time for which a holder may be less fit than another candidate. A move ends all connections, a
/// renewed certificate reaches the admins a few gossip rounds apart, and a stack may only restart.
const FITNESS_GRACE: Duration = Duration::from_secs(5);
/// Lease of the only candidate. Nobody could take over, so a node that stalls under load keeps the
/// address.
const SOLE_LEASE: Duration = Duration::from_secs(30);
/// Longest wait of a leaving holder, which gives two candidates their turn.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(2);

/// Fitness of a candidate. Fields are compared from the top; a fitter one displaces the holder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Fitness {
    is_staying: bool,
    serves_domain: bool,
    /// Ports below 1024 and services in the host's network answer only on the computer that runs
    /// them, so the address follows the stacks.
    runs_stacks: bool,
}

/// Admin that is alive, and can hold the address.
#[derive(Clone, Copy, Debug)]
struct Contender {
    node: NodeId,
    fitness: Fitness,
    /// Term in which it holds the address.
    term: Option<u64>,
}

impl Node {
    /// Returns `true` while this node is leaving, and waits for another one to take the cluster's
    /// address.
    pub(in crate::node) fn is_handing_over_address(&self) -> bool {
        let Some(ip) = self.virtual_ip(&AddressUse::Cluster) else {
            return false;
        };
        let since = self.virtual_addresses.leaving_since.unwrap_or(self.now.at);
        if !self.is_giving_up_address() || self.now.at.since(since) >= HANDOVER_TIMEOUT {
            return false;
        }

        self.holder_of_ip(&AddressUse::Cluster, ip) == Some(self.me)
            && self
                .contenders(ip)
                .iter()
                .any(|it| it.node != self.me && it.fitness.is_staying)
    }

    /// Returns `true` if this node is about to stop, sleep or leave the cluster, or is drained.
    pub(super) fn is_giving_up_address(&self) -> bool {
        let view = self.local_view();
        self.supervision.is_leaving()
            || self.hand_over.is_some()
            || self.departure.is_some()
            || is_leaving(view, self.me)
            || scheduling_of(view, self.me).drain_until.is_some()
    }

    /// Returns the term in which this node holds the address.
    pub(super) fn own_address_term(&self) -> u64 {
        let term_of = |node: NodeId| self.address_record(node)?.term;
        term_of(self.me).unwrap_or_else(|| {
            let latest = self.admins().into_iter().filter_map(term_of).max();
            latest.unwrap_or(0).saturating_add(1)
        })
    }

    /// Completes `hold` if this node should keep or raise the cluster's address. `since` is the
    /// time from which it has been waiting for its turn.
    pub(super) fn contend_for_address(
        &mut self,
        mut hold: WantedHold,
        since: Option<Instant>,
    ) -> Option<WantedHold> {
        let contenders = self.contenders(hold.ip);
        let own = *contenders.iter().find(|it| it.node == self.me)?;
        if contenders.len() == 1 {
            hold.lease = Some(SOLE_LEASE);
        }

        let rival = contenders
            .iter()
            .filter(|it| it.node != self.me && it.term.is_some())
            .max_by_key(|it| (it.term, it.node));
        if let Some(rival) = rival.filter(|rival| rival.fitness < own.fitness) {
            hold.handover_from
                .clone_from(&self.address_record(rival.node)?.report.macs);
        }

        // Of two holders, the later one stays. Its probe found the address free, so the record of
        // the earlier one may be out of date.
        if own.term.is_some() {
            let is_latest = rival.is_none_or(|it| (it.term, it.node) < (own.term, own.node));
            return is_latest.then_some(hold);
        }

        let grace = match rival {
            Some(rival) if rival.fitness >= own.fitness => return None,
            Some(rival) if rival.fitness.is_staying => FITNESS_GRACE,
            _ => Duration::ZERO,
        };
        let head_starts: Duration = contenders
            .iter()
            .filter(|it| (it.fitness, it.node) > (own.fitness, own.node))
            .map(|_| HEAD_START)
            .sum();
        let since = since.unwrap_or(self.now.at);
        self.virtual_addresses.contending_since = Some(since);

        hold.needs_router = hold.router.is_some() && self.may_be_cut_off_from(hold.ip);
        (self.now.at.since(since) >= grace + head_starts).then_some(hold)
    }

    /// Returns the candidates. A suspect is none, so a takeover does not wait until it is down.
    fn contenders(&self, ip: Ipv4Addr) -> Vec<Contender> {
        let site = self.main_site();

        let mut contenders = Vec::new();
        for node in self.admins() {
            if self.membership.state(node) == PeerState::Alive
                && self.address_obstacle(node, &AddressUse::Cluster, ip).is_none()
                && let Some(record) = self.address_record(node)
            {
                let serves_domain =
                    !record.report.is_web_port_taken && self.has_domain_certificate(node);
                let fitness = Fitness {
                    is_staying: !record.is_leaving,
                    serves_domain,
                    runs_stacks: site == Some(node),
                };
                let term = record.term.filter(|_| record.holds(ip));
                contenders.push(Contender { node, fitness, term });
            }
        }

        contenders
    }

    /// Returns `true` if a candidate for `ip` has fallen silent, and only the router can show that
    /// the fault is not in this computer's own connection.
    fn may_be_cut_off_from(&self, ip: Ipv4Addr) -> bool {
        let membership = &self.membership;

        // Members that fall silent together become suspect up to a heartbeat apart.
        let is_heard = |node: NodeId| {
            membership.state(node) == PeerState::Alive
                && membership.overdue(self.now).all(|overdue| overdue != node)
        };
        let is_alone = self.roster.iter().all(|(node, _)| node == self.me || !is_heard(node));

        // A candidate may have raised the address after its last record.
        let is_silent_candidate = |node: NodeId| {
            matches!(membership.state(node), PeerState::Suspect | PeerState::Down)
                && !membership.is_refusing(self.now, node)
                && self
                    .address_record(node)
                    .is_some_and(|record| Obstacle::in_record(record, ip).is_none())
        };

        is_alone
            && membership.witness() == Witness::Router
            && self.admins().into_iter().any(is_silent_candidate)
    }
}
