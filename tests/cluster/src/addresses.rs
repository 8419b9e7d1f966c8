//! Virtual addresses: their set-up, and their holders according to the kernels and the nodes.

use std::{net::Ipv4Addr, path::PathBuf};

use rustix::process::Signal;

use crate::{
    Cluster, Lan, Node,
    api::{AddressView, GetAddressStatus},
    await_ok, await_state,
    ip::ip,
};

impl Lan {
    /// Free address for the cluster.
    pub const CLUSTER_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 200);
    /// Free address for a stack.
    pub const STACK_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 201);

    /// Returns the hosts whose kernel has `address`, independent of the nodes' reports.
    #[must_use]
    pub fn holders(&self, address: Ipv4Addr) -> Vec<u8> {
        let address = address.to_string();
        let has_address = |host: &u8| {
            !ip(&["-n", &self.namespace(*host), "addr", "show", "to", &address]).is_empty()
        };
        (1..=self.hosts).filter(has_address).collect()
    }

    /// Waits until exactly one host has `address`, and returns that host.
    pub fn await_holder(&self, address: Ipv4Addr) -> u8 {
        let description = format!("one host has {address}");
        let [host] = await_ok(&description, || <[u8; 1]>::try_from(self.holders(address)));
        host
    }
}

impl Cluster {
    /// Allows `address` on all computers, and makes it the address of the cluster. Returns the index
    /// of the holder, once every other node can stand in.
    pub fn set_address(&mut self, address: Ipv4Addr) -> usize {
        for node in &mut self.nodes {
            node.allow_addresses(&[address]);
        }

        self.first().await_cli(&["address", "set", &address.to_string()]);
        self.await_stand_ins(address);
        self.await_holder(address)
    }

    /// Waits until exactly one host has `address`, and returns the index of its node.
    pub fn await_holder(&self, address: Ipv4Addr) -> usize {
        usize::from(self.lan.await_holder(address)) - 1
    }

    /// Waits until every node knows that `address` has a holder, and all others can stand in.
    pub fn await_stand_ins(&self, address: Ipv4Addr) {
        for node in &self.nodes {
            node.await_stand_ins(address, self.nodes.len() - 1);
        }
    }
}

impl Node {
    /// Allows the user `nobody` to raise `addresses` on this host, and starts the helper unless it
    /// runs. The node may run already.
    ///
    /// # Panics
    ///
    /// If the helper refuses an address, or does not start.
    pub fn allow_addresses(&mut self, addresses: &[Ipv4Addr]) {
        self.address_helper.allow(addresses);
        self.address_helper.start();
    }

    /// Returns the virtual addresses, as this node reports them.
    #[must_use]
    pub fn addresses(&self) -> Vec<AddressView> {
        self.request(&GetAddressStatus {}).addresses
    }

    /// Waits until this node knows a holder of `address`, and `count` other computers that could hold it.
    pub fn await_stand_ins(&self, address: Ipv4Addr, count: usize) {
        let is_expected = |view: &AddressView| {
            let able = view.computers.iter().filter(|computer| computer.obstacle.is_none());
            view.ip == address && view.holder.is_some() && able.count() == count + 1
        };
        let description = self.describe(&format!("{address} has a holder and {count} stand-ins"));
        await_state(&description, || self.addresses(), |views| views.iter().any(is_expected));
    }

    /// Restarts the helper, as an upgrade of the package does.
    pub fn restart_address_helper(&mut self) {
        self.address_helper.end(Signal::TERM);
        self.address_helper.start();
    }

    /// Path at which the node looks for its helper, in place of the socket of the machine.
    #[must_use]
    pub fn address_socket(&self) -> PathBuf {
        self.address_helper.socket()
    }
}
