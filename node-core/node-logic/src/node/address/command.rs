//! Setting and removing virtual addresses, and taking them along into another cluster.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    sync::Arc,
};

use covey_types::{
    address::{AddressError, AddressUse, VirtualAddress},
    agent::{AgentSpec, DataSetId, Project, Runtime, ServiceNetwork},
    alert::Subject,
    certificate::Role,
    event::EventKind,
    hlc::Stamp,
    ids::{Name, NodeId},
    network::NetworkId,
    time::Now,
    uplink::Router,
};

use super::view::owner_phrase;
use crate::{
    node::Node,
    outbox::CommandError,
    records::{SharedKey, SharedValue},
    supervision::{desired_state, spec_of, stored_addresses, summary_of, virtual_addresses},
};

impl Node {
    /// Returns what [`Command::SetAddress`](crate::Command::SetAddress) would store. Whether
    /// another device uses `ip` is for the caller to find out.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::NoAgent`] for an unknown stack, or [`CommandError::Address`].
    pub fn check_address(
        &self,
        usage: &AddressUse,
        ip: Ipv4Addr,
    ) -> Result<VirtualAddress, CommandError> {
        let network = self.home_network_of(ip)?;
        if self.virtual_ip(usage) != Some(ip) {
            if let Some(owner) = self.owner_of_ip(ip, network) {
                return Err(AddressError::Taken { ip, owner }.into());
            }
            self.check_address_is_unbound(usage)?;
        }

        let data_set = match usage {
            AddressUse::Cluster if self.has_stationary_linux_admin() => DataSetId::default(),
            AddressUse::Cluster => return Err(AddressError::NoCandidate.into()),
            AddressUse::Stack(name) => self.check_stack_for_address(name, ip)?,
        };
        Ok(VirtualAddress { ip, network, data_set })
    }

    pub(in crate::node) fn set_address(
        &mut self,
        actor: NodeId,
        usage: AddressUse,
        ip: Ipv4Addr,
    ) -> Result<(), CommandError> {
        let address = self.check_address(&usage, ip)?;

        // A removed stack would otherwise claim its address again when it is restored.
        for (former_use, former) in stored_addresses(&self.gossip) {
            if former.ip == ip && *former_use != usage {
                self.out
                    .write_shared(SharedKey::Address(former_use.clone()), SharedValue::Deleted);
            }
        }

        self.out
            .event_by(actor, EventKind::AddressSet { ip, stack: usage.stack().cloned() });
        self.out
            .write_shared(SharedKey::Address(usage), SharedValue::Address(Arc::new(address)));
        Ok(())
    }

    pub(in crate::node) fn remove_address(
        &mut self,
        actor: NodeId,
        usage: AddressUse,
    ) -> Result<(), AddressError> {
        let Some(ip) = self.virtual_ip(&usage) else {
            return Err(AddressError::NotSet { owner: owner_phrase(&usage).to_owned() });
        };
        self.check_address_is_unbound(&usage)?;

        self.out
            .event_by(actor, EventKind::AddressRemoved { ip, stack: usage.stack().cloned() });
        self.out.write_shared(SharedKey::Address(usage), SharedValue::Deleted);
        Ok(())
    }

    /// Refuses an edit after which a stack could not keep its address.
    pub(in crate::node) fn check_edit_keeps_address(
        &self,
        spec: &AgentSpec,
    ) -> Result<(), AddressError> {
        let usage = AddressUse::Stack(spec.name.clone());
        if self.address_plan().configured.contains_key(&usage) && single_stack(spec).is_none() {
            return Err(AddressError::HasAddress { name: spec.name.clone() });
        }
        Ok(())
    }

    /// Returns the addresses that end with the current cluster, because this node is its only
    /// member. In a larger cluster, the other members keep them.
    pub(in crate::node) fn export_addresses(&self) -> BTreeMap<AddressUse, VirtualAddress> {
        if self.roster.iter().all(|(node, _)| node == self.me) {
            virtual_addresses(&self.gossip)
        } else {
            BTreeMap::new()
        }
    }

    /// Returns the IP addresses and the domain that this node loses if it joins another cluster
    /// without becoming an admin there.
    #[must_use]
    pub fn exported_address_names(&self) -> Vec<String> {
        let addresses = self.export_addresses();
        let mut names: Vec<String> = addresses.values().map(|it| it.ip.to_string()).collect();
        for (_, value) in self.export_domain() {
            if let SharedValue::DomainConfig(config) = value {
                names.push(config.settings.name.as_str().to_owned());
            }
        }
        names
    }

    /// Writes the result of [`Self::export_addresses`], so that those of the new cluster win. A
    /// node that is no admin there may not write them, and records their end instead.
    pub(in crate::node) fn import_addresses(
        &mut self,
        now: Now,
        addresses: BTreeMap<AddressUse, VirtualAddress>,
    ) {
        let stamp = Stamp::yielding(self.me, now.wall);
        for (usage, address) in addresses {
            if self.profile.certificate.role() == Some(Role::Admin) {
                let value = SharedValue::Address(Arc::new(address));
                self.gossip
                    .adopt(now, SharedKey::Address(usage), stamp, value, &mut self.out);
            } else {
                let stack = usage.stack().cloned();
                self.out.event(EventKind::AddressRemoved { ip: address.ip, stack });
            }
        }
    }

    /// Finds the network of `ip` among this node's homes and the networks of stationary members.
    fn home_network_of(&self, ip: Ipv4Addr) -> Result<NetworkId, AddressError> {
        let mut own = self.networks.clone();
        own.retain(|network| self.profile.whereabouts.is_home(network));
        let others: Vec<NetworkId> = self
            .roster
            .iter()
            .flat_map(|(node, _)| self.stationary_networks(node))
            .copied()
            .collect();

        // A laptop may be in a second home with the same subnet.
        let networks = if self.is_portable() {
            [others, own]
        } else {
            [own, others]
        }
        .concat();
        if networks.is_empty() {
            return Err(AddressError::NotAtHome);
        }
        if let Some(network) = networks.iter().find(|network| network.contains(ip)) {
            return Ok(*network);
        }

        let subnets: BTreeSet<String> = networks
            .iter()
            .map(|it| format!("{}/{}", it.subnet, it.prefix))
            .collect();
        Err(AddressError::OutsideNetwork { ip, subnets: Vec::from_iter(subnets).join(" or ") })
    }

    /// Names what `ip` stands for already, as far as the cluster knows.
    fn owner_of_ip(&self, ip: Ipv4Addr, network: NetworkId) -> Option<String> {
        let is_broadcast = !network.contains(Ipv4Addr::from_bits(ip.to_bits().wrapping_add(1)));
        if ip == network.subnet || is_broadcast {
            return Some("the whole network".to_owned());
        }

        let configured = &self.address_plan().configured;
        if let Some((usage, _)) = configured.iter().find(|(_, other)| **other == ip) {
            return Some(owner_phrase(usage).to_owned());
        }

        let device = Router { ip, mac: None };
        let (node, _) = self
            .roster
            .iter()
            .find(|(node, _)| self.has_router_address(*node, device))?;
        Some(self.subject_name(&Subject::Node(node)))
    }

    fn has_stationary_linux_admin(&self) -> bool {
        self.admins().into_iter().any(|node| {
            !self.local_view().is_portable(node)
                && summary_of(&self.gossip, node).is_none_or(|summary| summary.os == "linux")
        })
    }

    /// Checks that `name` is a stack that would answer at `ip`, and returns its identity.
    fn check_stack_for_address(
        &self,
        name: &Name,
        ip: Ipv4Addr,
    ) -> Result<DataSetId, CommandError> {
        let name = name.clone();
        let Some(desired) = desired_state(&self.gossip, &name) else {
            return Err(match spec_of(&self.gossip, &name) {
                Some(_) => AddressError::NotAStack { name }.into(),
                None => CommandError::NoAgent { name },
            });
        };
        let Some(project) = single_stack(desired.spec) else {
            return Err(AddressError::NotAStack { name }.into());
        };

        let uses_host_network = project
            .services
            .values()
            .any(|service| service.network == ServiceNetwork::Host);
        let is_published = desired.spec.bindings().any(|binding| {
            binding
                .address
                .is_none_or(|bound| bound == Ipv4Addr::UNSPECIFIED || bound == ip)
        });
        if !uses_host_network && !is_published {
            return Err(AddressError::NothingPublished { name, ip }.into());
        }

        Ok(desired.intent.data_set)
    }

    /// Fails if a stack's ports name its address, because the stack could not start without it.
    fn check_address_is_unbound(&self, usage: &AddressUse) -> Result<(), AddressError> {
        if let Some(name) = usage.stack()
            && let Some(ip) = self.virtual_ip(usage)
            && let Some(spec) = spec_of(&self.gossip, name)
            && spec
                .bindings()
                .any(|binding| binding.address.is_some_and(|bound| bound == ip))
        {
            return Err(AddressError::Bound { name: name.clone(), ip });
        }
        Ok(())
    }
}

/// Returns the project of a stack without replicas.
fn single_stack(spec: &AgentSpec) -> Option<&Project> {
    match &spec.runtime {
        Runtime::Project(project) if !project.standalone && spec.replica_count() == 1 => {
            Some(project)
        }
        _ => None,
    }
}
