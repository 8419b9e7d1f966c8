//! The plan for the address helper, and the record that tells the members about its results.

use std::{collections::BTreeMap, net::Ipv4Addr, sync::Arc, time::Duration};

use covey_types::{
    address::{AddressPlan, AddressReport, AddressUse, VirtualAddress, WantedHold},
    agent::{AgentPhase, Requirement, StackLease, UnmetRequirements},
    domain::RecordFinding,
    event::EventKind,
    ids::{Name, NodeId},
    time::{Instant, Now},
};

use super::ability::{Obstacle, Reach};
use crate::{
    node::Node,
    outbox::Effect,
    records::{AddressRecord, NodeRecord, NodeRecordKey},
    supervision::{spec_of, status_of, unmet_of, virtual_address, virtual_addresses},
};

/// Lease of an address that ends with its node. It outlasts two renewals that a busy computer
/// misses, and bounds the outage that a frozen node causes.
const NODE_LEASE: Duration = Duration::from_secs(3);

type Configured = BTreeMap<AddressUse, VirtualAddress>;

/// State of this node about virtual addresses.
#[derive(Debug, Default)]
pub(in crate::node) struct VirtualAddresses {
    /// Latest report of the shell.
    pub(in crate::node) report: Option<AddressReport>,
    /// Latest conclusive lookup of the domain's record.
    pub(in crate::node) dns_record: Option<RecordFinding>,
    /// Addresses of stacks that this computer cannot hold.
    pub(in crate::node) unmet: UnmetRequirements,
    plan: AddressPlan,
    record: Option<AddressRecord>,
    /// Time since which the cluster's address has no holder, or a less fit one than this node.
    pub(super) contending_since: Option<Instant>,
    pub(super) leaving_since: Option<Instant>,
    /// Time since which each address should have a holder, and has none.
    pub(super) vacant_since: BTreeMap<Ipv4Addr, Instant>,
}

impl VirtualAddresses {
    /// Returns `true` while this node waits for its turn to raise the cluster's address.
    pub(in crate::node) fn is_contending(&self) -> bool {
        self.contending_since.is_some()
    }
}

impl Node {
    /// Returns the current instructions for the address helper.
    #[must_use]
    pub fn address_plan(&self) -> &AddressPlan {
        &self.virtual_addresses.plan
    }

    /// Returns the address that is set for the cluster or a stack.
    #[must_use]
    pub fn virtual_ip(&self, usage: &AddressUse) -> Option<Ipv4Addr> {
        virtual_address(&self.gossip, usage).map(|address| address.ip)
    }

    /// Returns the last record of a member, even if the member is offline.
    pub(in crate::node) fn address_record(&self, node: NodeId) -> Option<&AddressRecord> {
        if node == self.me {
            return self.virtual_addresses.record.as_ref();
        }
        self.published_address_record(node)
    }

    fn published_address_record(&self, node: NodeId) -> Option<&AddressRecord> {
        match self.gossip.record_of(node, &NodeRecordKey::Addresses)? {
            NodeRecord::Addresses(record) => Some(record),
            _ => None,
        }
    }

    /// Updates the record and the plan. The failure detector causes ten steps a second during an
    /// election or a hand-over, so the delays in these rules need no timer.
    pub(in crate::node) fn advance_addresses(&mut self, now: Now) {
        let configured = virtual_addresses(&self.gossip);
        if configured.is_empty() && self.address_plan().configured.is_empty() {
            return;
        }

        // The record goes first, because placement may react to it by starting a stack.
        self.update_address_record(&configured);
        self.update_unmet_addresses(&configured);
        if !self.out.is_settled() {
            self.process_events(now);
        }

        self.update_vacancies(&configured);
        let plan = self.next_address_plan(&configured);
        if plan != self.virtual_addresses.plan {
            self.virtual_addresses.plan = plan.clone();
            self.out.effect(Effect::HoldAddresses(Box::new(plan)));
        }
    }

    fn update_address_record(&mut self, configured: &Configured) {
        let record = self.next_address_record(configured);
        if record.as_ref() != self.published_address_record(self.me) {
            let value = record.clone().map(|record| NodeRecord::Addresses(Arc::new(record)));
            self.out.publish_record(NodeRecordKey::Addresses, value);
        }

        for (usage, &VirtualAddress { ip, .. }) in configured {
            let was_held = self.address_record(self.me).is_some_and(|old| old.holds(ip));
            if !was_held && record.as_ref().is_some_and(|new| new.holds(ip)) {
                self.out
                    .event(EventKind::AddressRaised { ip, stack: usage.stack().cloned() });
            }
        }

        let state = &mut self.virtual_addresses;
        let is_leaving = record.as_ref().is_some_and(|record| record.is_leaving);
        state.leaving_since = is_leaving.then_some(state.leaving_since.unwrap_or(self.now.at));
        state.record = record;
    }

    fn next_address_record(&self, configured: &Configured) -> Option<AddressRecord> {
        if configured.is_empty() {
            return None;
        }

        // The report lags behind the plan, so it may list an address that is being released.
        let mut report = self.virtual_addresses.report.clone()?;
        let wanted = &self.address_plan().holds;
        report.holds.retain(|ip, _| wanted.iter().any(|hold| hold.ip == *ip));

        let out_of_reach = configured
            .values()
            .filter(|address| self.reach_of(address.network) == Reach::Elsewhere)
            .map(|address| address.ip)
            .collect();
        let is_leaving = self.is_giving_up_address();
        let mut record = AddressRecord { report, out_of_reach, is_leaving, term: None };

        let cluster_address = configured.get(&AddressUse::Cluster);
        if cluster_address.is_some_and(|address| record.holds(address.ip)) {
            record.term = Some(self.own_address_term());
        }
        Some(record)
    }

    /// Publishes each stack's address that this computer cannot hold as an unmet requirement, so
    /// that placement prefers other computers.
    fn update_unmet_addresses(&mut self, configured: &Configured) {
        let mut unmet = UnmetRequirements::new();
        for (usage, &VirtualAddress { ip, .. }) in configured {
            // Before the first report, a starting computer must not drive its stacks away.
            if let Some(name) = usage.stack()
                && let Some(record) = self.address_record(self.me)
                && let Some(obstacle) = Obstacle::in_record(record, ip)
            {
                let cause = format!("cannot hold {ip}, because it {obstacle}; see `covey address`");
                unmet.insert(Requirement::Address(name.clone()), cause);
            }
        }

        if unmet != self.virtual_addresses.unmet {
            self.virtual_addresses.unmet = unmet;
            let published = unmet_of(&self.gossip, self.me).cloned();
            self.on_unmet(published.unwrap_or_default());
        }
    }

    fn update_vacancies(&mut self, configured: &Configured) {
        let earlier = std::mem::take(&mut self.virtual_addresses.vacant_since);
        for (usage, &VirtualAddress { ip, .. }) in configured {
            let is_needed = usage.stack().is_none_or(|name| self.address_host(name).is_some());
            if is_needed && self.holder_of_ip(usage, ip).is_none() {
                let since = earlier.get(&ip).copied().unwrap_or(self.now.at);
                self.virtual_addresses.vacant_since.insert(ip, since);
            }
        }
    }

    fn next_address_plan(&mut self, configured: &Configured) -> AddressPlan {
        let mut plan = AddressPlan::default();
        let contending_since = self.virtual_addresses.contending_since.take();

        for (usage, &address) in configured {
            plan.configured.insert(usage.clone(), address.ip);
            plan.is_provisional = !self.supervision.has_decided_leases();

            let Some(hold) = self.basic_hold(usage, address) else {
                continue;
            };
            plan.holds.extend(match usage {
                AddressUse::Cluster => self.contend_for_address(hold, contending_since),
                AddressUse::Stack(name) => self.hold_for_stack(name, hold),
            });
        }

        plan
    }

    /// Returns a hold that ends with the node; `None` in another network (invariant A4).
    fn basic_hold(&self, usage: &AddressUse, address: VirtualAddress) -> Option<WantedHold> {
        let ip = address.ip;
        let router = match self.reach_of(address.network) {
            Reach::Behind(router) => router,
            Reach::Elsewhere if self.is_portable() => return None,
            // A computer in two networks does not list the one whose router restarts. It keeps what
            // it has, since the helper drops the address if the network has really changed.
            Reach::Elsewhere => {
                self.address_record(self.me).filter(|record| record.holds(ip))?;
                self.address_plan().holds.iter().find(|hold| hold.ip == ip)?.router
            }
        };

        Some(WantedHold {
            usage: usage.clone(),
            ip,
            lease: Some(NODE_LEASE),
            ends_with_connection: true,
            router,
            needs_router: self.is_portable() && router.is_some(),
            handover_from: Vec::new(),
        })
    }

    /// Gives `hold` the lease of a stack's containers (invariant A3); `None` unless they run here.
    fn hold_for_stack(&self, name: &Name, hold: WantedHold) -> Option<WantedHold> {
        let status = status_of(&self.gossip, self.me, name).filter(|it| needs_address(it.phase))?;
        let spec = spec_of(&self.gossip, name)?;
        if !spec.outlives_node() || !status.phase.is_active() {
            return Some(hold);
        }

        let lease = match status.lease {
            StackLease::Unlimited => None,
            lease => Some(lease.times(spec).kill),
        };
        Some(WantedHold { lease, ends_with_connection: false, ..hold })
    }

    /// Returns the online member that needs the address of a stack.
    pub(super) fn address_host(&self, name: &Name) -> Option<NodeId> {
        let (node, status) = self.supervision.host_of(name, self.local_view())?;
        needs_address(status.phase).then_some(node)
    }
}

/// Returns `true` if a stack has containers in this phase, or is about to.
fn needs_address(phase: AgentPhase) -> bool {
    phase.is_active() || phase == AgentPhase::BackingOff
}
