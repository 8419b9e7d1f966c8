//! Virtual addresses that are in effect, read from the shared values.
//!
//! Only admins write addresses, but admins remove stacks. An address therefore counts only while
//! the stack for which it was set exists.

use std::collections::BTreeMap;

use covey_types::address::{AddressUse, VirtualAddress};

use crate::{
    gossip::GossipState,
    records::{SharedKey, SharedValue},
    supervision::desired_state,
};

/// Iterates over the stored addresses, including those of removed stacks.
pub(crate) fn stored_addresses(
    gossip: &GossipState,
) -> impl Iterator<Item = (&AddressUse, VirtualAddress)> {
    gossip
        .shared()
        .range(SharedKey::Address(AddressUse::Cluster)..)
        .take_while(|(key, _)| matches!(key, SharedKey::Address(_)))
        .filter_map(|entry| match entry {
            (SharedKey::Address(usage), SharedValue::Address(address)) => Some((usage, **address)),
            _ => None,
        })
}

/// Returns the addresses in effect. If two admins have given one IP address to different uses, as
/// in a partition, the first use keeps it.
pub(crate) fn virtual_addresses(gossip: &GossipState) -> BTreeMap<AddressUse, VirtualAddress> {
    let mut addresses: BTreeMap<AddressUse, VirtualAddress> = BTreeMap::new();
    for (usage, address) in stored_addresses(gossip) {
        let is_current = usage.stack().is_none_or(|name| {
            desired_state(gossip, name).is_some_and(|it| it.intent.data_set == address.data_set)
        });
        if is_current && addresses.values().all(|other| other.ip != address.ip) {
            addresses.insert(usage.clone(), address);
        }
    }

    addresses
}

/// Returns the address in effect for one use.
pub(crate) fn virtual_address(gossip: &GossipState, usage: &AddressUse) -> Option<VirtualAddress> {
    virtual_addresses(gossip).remove(usage)
}
