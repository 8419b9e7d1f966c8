//! Views and problems of virtual addresses, which any member derives from the published records.

use std::{net::Ipv4Addr, time::Duration};

use covey_types::{
    address::{AddressComputerView, AddressState, AddressUse, AddressView, HoldState},
    alert::Subject,
    ids::{Name, NodeId},
};

use super::ability::Obstacle;
use crate::{
    node::Node,
    problems::{ProblemKind, ProblemView, Remedy},
    records::{SharedKey, SharedValue},
    supervision::{desired_state, placement, spec_of, summary_of, unmet_of},
};

/// Time for which an address may lack a holder without being a problem. A starting node needs up to
/// seven seconds to hear from the members.
const VACANCY_GRACE: Duration = Duration::from_secs(10);

impl Node {
    /// Returns the virtual addresses, the cluster's first.
    #[must_use]
    pub fn address_views(&self) -> Vec<AddressView> {
        let configured = &self.address_plan().configured;
        configured
            .iter()
            .map(|(usage, ip)| self.address_view(usage, *ip))
            .collect()
    }

    /// Returns the online member that holds the address of the cluster or of a stack.
    #[must_use]
    pub fn address_holder(&self, usage: &AddressUse) -> Option<NodeId> {
        self.holder_of_ip(usage, *self.address_plan().configured.get(usage)?)
    }

    pub(super) fn holder_of_ip(&self, usage: &AddressUse, ip: Ipv4Addr) -> Option<NodeId> {
        let holders = self.responsible_for(usage).into_iter().filter_map(|node| {
            let record = self.address_record(node)?;
            (record.holds(ip) && self.membership.is_present(node)).then_some((record.term, node))
        });
        holders.max().map(|(_, node)| node)
    }

    /// Returns the reason why the cluster's address `ip` cannot move to a member, if one is known.
    pub(in crate::node) fn cluster_address_fault(
        &self,
        to: NodeId,
        ip: Ipv4Addr,
    ) -> Option<String> {
        let usage = AddressUse::Cluster;
        if let Some(obstacle) = self.address_obstacle(to, &usage, ip) {
            let is_lasting = obstacle != Obstacle::NoReport;
            return is_lasting.then(|| format!("{} {obstacle}", self.computer_name(to)));
        }

        self.is_long_vacant(ip).then(|| self.explain_vacancy(&usage, ip).1)
    }

    /// Returns a problem for each address that has lacked a holder for a while.
    pub(in crate::node) fn virtual_address_problems(&self) -> Vec<ProblemView> {
        let mut problems = Vec::new();
        for (usage, &ip) in &self.address_plan().configured {
            // A computer that is cut off knows nothing about the holder.
            if !self.is_long_vacant(ip) || self.is_away() || self.local_view().is_isolated() {
                continue;
            }

            let (state, cause) = self.explain_vacancy(usage, ip);
            let advice = if state == AddressState::Conflict {
                "Give that device another address, or choose one for Covey that is outside your \
                 router's DHCP range."
                    .to_owned()
            } else {
                self.advice_for_vacancy(usage, ip)
            };

            let subject = match usage {
                AddressUse::Cluster => Subject::Cluster(self.cluster()),
                AddressUse::Stack(name) => Subject::Agent(name.clone()),
            };
            let text = format!("The address {ip} of {} doesn't work: {cause}", owner_phrase(usage));
            let mut problem =
                ProblemView::new(ProblemKind::AddressDown, subject, text).detail(advice);
            if state != AddressState::Conflict {
                problem.waits_for = self.responsible_for(usage).into_iter().find(|node| {
                    !self.membership.is_present(*node) && !self.local_view().is_portable(*node)
                });
            }
            problems.push(problem.remedy(Remedy::view_address()));
        }

        problems
    }

    fn advice_for_vacancy(&self, usage: &AddressUse, ip: Ipv4Addr) -> String {
        let step = self.responsible_for(usage).into_iter().find_map(|node| {
            let AddressComputerView { name, command, .. } = self.address_computer(node, usage, ip);
            Some(format!("Run `{}` on {name}.", command?))
        });
        step.unwrap_or_else(|| "Covey keeps trying, and uses the address as soon as it can.".into())
    }

    fn address_view(&self, usage: &AddressUse, ip: Ipv4Addr) -> AddressView {
        let mut computers: Vec<AddressComputerView> = self
            .roster
            .iter()
            .map(|(node, _)| self.address_computer(node, usage, ip))
            .collect();
        computers.sort_by(|a, b| a.name.cmp(&b.name));

        let holder = self.holder_of_ip(usage, ip);
        let (state, text, note) = match computers.iter().find(|it| Some(it.node) == holder) {
            Some(AddressComputerView { node, name, .. }) => {
                let spec = usage.stack().and_then(|stack| spec_of(&self.gossip, stack));
                let is_stand_in = |other: &AddressComputerView| {
                    other.node != *node
                        && other.obstacle.is_none()
                        && self.stack_caveat(other.node, usage).is_none()
                };
                let has_stand_in =
                    spec.is_none_or(|spec| !spec.is_pinned()) && computers.iter().any(is_stand_in);
                let note = format!("No other computer can take over if {name} fails.");
                (AddressState::Held, format!("held by {name}"), (!has_stand_in).then_some(note))
            }
            None => {
                let (state, text) = self.explain_vacancy(usage, ip);
                (state, text, None)
            }
        };

        AddressView { ip, stack: usage.stack().cloned(), state, holder, text, note, computers }
    }

    fn address_computer(
        &self,
        node: NodeId,
        usage: &AddressUse,
        ip: Ipv4Addr,
    ) -> AddressComputerView {
        let obstacle = self.address_obstacle(node, usage, ip);
        let command = match obstacle {
            Some(Obstacle::NotAllowed | Obstacle::HelperOutdated) => self
                .address_record(node)
                .and_then(|record| record.report.command.clone()),
            _ => None,
        };

        let lacks_port = *usage == AddressUse::Cluster
            && self.gossip.served_domain().is_some()
            && self.is_web_port_taken(node);
        let caveat = if lacks_port {
            Some("its port 443 is taken, so names under your domain don't work there".to_owned())
        } else if *usage == AddressUse::Cluster
            && let Some(advice) = self.firewall_advice(node)
        {
            Some(format!("its firewall keeps devices out; {advice}"))
        } else {
            self.stack_caveat(node, usage)
        };

        AddressComputerView {
            node,
            name: self.subject_name(&Subject::Node(node)),
            obstacle: obstacle.map(|obstacle| obstacle.to_string()),
            command,
            caveat: caveat.filter(|_| obstacle.is_none()),
        }
    }

    /// Says that a member could not take over the stack of an address, as a clause that follows
    /// "but".
    fn stack_caveat(&self, node: NodeId, usage: &AddressUse) -> Option<String> {
        let name = usage.stack().filter(|name| self.address_host(name) != Some(node))?;
        let desired = desired_state(&self.gossip, name)?;
        let summary = summary_of(&self.gossip, node)?;
        if !placement::is_suitable(desired.spec, summary)
            || !placement::is_permitted(desired.spec, &desired.intent, node, summary)
        {
            return Some(format!("it can't run {name}"));
        }

        let unmet = unmet_of(&self.gossip, node)?;
        let cause = desired.spec.requirements().iter().find_map(|need| unmet.get(need))?;
        Some(format!("it can't run {name} ({cause})"))
    }

    /// Returns the state of an address without a holder, and its cause.
    fn explain_vacancy(&self, usage: &AddressUse, ip: Ipv4Addr) -> (AddressState, String) {
        let nodes = self.responsible_for(usage);
        if let Some(name) = usage.stack()
            && nodes.is_empty()
        {
            return (AddressState::Stopped, format!("no reachable computer runs {name}"));
        }

        let mut causes = Vec::new();
        let mut may_succeed = false;
        for node in nodes {
            let name = self.subject_name(&Subject::Node(node));
            if let Some(obstacle) = self.address_obstacle(node, usage, ip) {
                may_succeed |= obstacle == Obstacle::NoReport;
                causes.push(format!("{name} {obstacle}"));
                continue;
            }

            may_succeed = true;
            let result = self.address_record(node).and_then(|it| it.report.holds.get(&ip));
            causes.push(match result {
                Some(HoldState::InUse(mac)) => match self.member_with_mac(*mac) {
                    Some(member) => format!("{member} hasn't released it"),
                    None => return (AddressState::Conflict, conflict_phrase(*mac)),
                },
                Some(HoldState::OtherNetwork) => format!("{name} sees an unknown router"),
                Some(HoldState::RouterSilent) => format!("{name} gets no answer from the router"),
                Some(HoldState::NoNetwork) => format!("{name} isn't connected to that network"),
                Some(HoldState::Failed(cause)) => format!("{name} can't use it ({cause})"),
                Some(HoldState::Held) | None => format!("{name} is still checking it"),
            });
        }

        if may_succeed && !self.is_long_vacant(ip) {
            return (AddressState::Pending, "waiting for a computer to take it".to_owned());
        }
        causes.dedup();
        (AddressState::Down, causes.join("; "))
    }

    /// Returns the members whose records count for an address.
    fn responsible_for(&self, usage: &AddressUse) -> Vec<NodeId> {
        match usage {
            AddressUse::Cluster => self.admins(),
            AddressUse::Stack(name) => Vec::from_iter(self.address_host(name)),
        }
    }

    fn is_long_vacant(&self, ip: Ipv4Addr) -> bool {
        let since = self.virtual_addresses.vacant_since.get(&ip);
        since.is_some_and(|since| self.now.at.since(*since) >= VACANCY_GRACE)
    }

    /// Returns the name of the member with a hardware address. The shared values also cover members
    /// from which this node has not heard since its start.
    fn member_with_mac(&self, mac: [u8; 6]) -> Option<String> {
        let (node, _) = self.roster.iter().find(|(node, _)| {
            let is_stored = match self.gossip.shared().get(&SharedKey::LanAddresses(*node)) {
                Some(SharedValue::LanAddresses(all)) => all.iter().any(|it| it.mac == mac),
                _ => false,
            };
            is_stored
                || self
                    .address_record(*node)
                    .is_some_and(|it| it.report.macs.contains(&mac))
        })?;
        Some(self.subject_name(&Subject::Node(node)))
    }
}

/// Names the cluster or the stack within a sentence.
pub(super) fn owner_phrase(usage: &AddressUse) -> &str {
    usage.stack().map_or("the cluster", Name::as_str)
}

fn conflict_phrase(mac: [u8; 6]) -> String {
    let octets = mac.map(|byte| format!("{byte:02x}"));
    format!("another device uses it (MAC address {})", octets.join(":"))
}
