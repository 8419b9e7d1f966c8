//! Virtual IP addresses on this computer.
//!
//! The state machine decides which addresses this computer should hold: its [`AddressPlan`]. The
//! task in `holder` passes the plan to the *address helper*, a program with root rights, and reports
//! the result. It renews leases only when the event loop asks, so a node that hangs loses its
//! addresses like one that has died. Without an address, the task never wakes.

mod holder;
mod marker;

use std::{
    collections::BTreeMap,
    io,
    net::Ipv4Addr,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use covey_types::{
    address::{AddressPlan, AddressReport, AddressUse, HelperState, HoldState},
    network::NetworkId,
};
use covey_vip::{AddressState, Client};
use parking_lot::Mutex;
use tokio::{net::TcpListener, sync::watch, time::timeout};

use self::marker::Marker;
use crate::base::Base;

/// Time for which a stack's start waits for its address. Raising takes a quarter of a second; the
/// rest is for the previous holder to let go.
const RAISE_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for which a stack's start waits until the node has closed a port that the stack needs.
const YIELD_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for which a starting node waits for a helper that it has used before.
const BOOT_TIMEOUT: Duration = Duration::from_secs(30);
/// Time for which a stopping node waits until the helper has its last plan.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Handle of the virtual addresses; cheap to clone. The default has no address and no task.
#[derive(Clone, Debug, Default)]
pub(crate) struct Addresses(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    /// Number of the latest renewal, and its plan.
    renewals: watch::Sender<(u64, AddressPlan)>,
    /// Number of the latest renewal that was carried out, and the state since then.
    reports: watch::Sender<(u64, AddressReport)>,
    local: watch::Sender<LocalAddresses>,
    /// Session with the helper, which allows one per process.
    client: Mutex<Option<Client>>,
    /// Set while the helper may have leases, which must be released even after a removal.
    marker: Marker,
    /// `true` once a plan without addresses means that there are none.
    is_settled: AtomicBool,
    is_web_port_taken: AtomicBool,
    /// For port 80 and 443, a channel that has a receiver while the node may have the port open.
    port_users: Mutex<BTreeMap<u16, watch::Sender<()>>>,
}

/// Virtual addresses, as far as the listeners of this computer need them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LocalAddresses {
    /// The cluster's address, wherever it is held.
    pub(crate) cluster: Option<Ipv4Addr>,
    /// `true` if this computer holds the cluster's address, or is about to raise it.
    pub(crate) is_wanted: bool,
    /// Addresses of stacks, wherever they are held.
    pub(crate) stacks: Vec<Ipv4Addr>,
}

/// Starts the task that holds the addresses.
pub(crate) fn start(base: &Base, data_dir: &Path) -> Addresses {
    let addresses = Addresses::open(data_dir);
    base.supervise_with("virtual addresses", addresses.clone(), holder::run);
    addresses
}

/// Returns the local networks of this computer, each with its router's address if that is known.
pub(crate) fn networks_with_routers() -> Vec<(NetworkId, Option<Ipv4Addr>)> {
    let routers = covey_net::routers();
    covey_net::local_networks()
        .into_iter()
        .map(|network| (network, routers.iter().copied().find(|ip| network.contains(*ip))))
        .collect()
}

impl Addresses {
    fn open(data_dir: &Path) -> Self {
        Self(Arc::new(Shared { marker: Marker::open(data_dir), ..Shared::default() }))
    }

    /// Notes that the node has heard from the members. The next renewal then also releases what
    /// the previous process has left of removed addresses.
    pub(crate) fn settle(&self) {
        self.0.is_settled.store(true, Ordering::Relaxed);
    }

    /// Carries out `plan`, with leases that count from now. The event loop calls this once a
    /// second, and at each change.
    pub(crate) fn renew(&self, plan: &AddressPlan) {
        let local = LocalAddresses::of(plan);
        let has_changed = *self.0.local.borrow() != local;
        if has_changed {
            self.0.local.send_replace(local);
        }

        let may_have_leases = self.0.marker.is_set() && self.0.is_settled.load(Ordering::Relaxed);
        if has_changed || !plan.configured.is_empty() || may_have_leases {
            self.0.renewals.send_modify(|(number, latest)| {
                *number += 1;
                latest.clone_from(plan);
            });
        }
    }

    pub(crate) fn watch(&self) -> watch::Receiver<LocalAddresses> {
        self.0.local.subscribe()
    }

    /// Listens on port 80 or 443 of the cluster's address, whether it is raised or not. Fails with
    /// [`io::ErrorKind::AddrInUse`] if the port is taken.
    pub(crate) async fn listen(&self, port: u16) -> io::Result<TcpListener> {
        let ip = self.0.local.borrow().cluster.ok_or(io::ErrorKind::AddrNotAvailable)?;
        let client = self.client().ok_or(io::ErrorKind::NotConnected)?;
        TcpListener::from_std(client.listen(ip, port).await?)
    }

    /// Marks `port` as used by the node, until the result is dropped.
    pub(crate) fn mark_port_used(&self, port: u16) -> watch::Receiver<()> {
        self.0.port_users.lock().entry(port).or_default().subscribe()
    }

    /// Waits for at most [`YIELD_TIMEOUT`] until the node no longer uses `port`.
    pub(crate) async fn await_port_closed(&self, port: u16) {
        let users = self.0.port_users.lock().get(&port).cloned();
        if let Some(users) = users
            && timeout(YIELD_TIMEOUT, users.closed()).await.is_err()
        {
            tracing::warn!(port, "the node still has a port that a stack needs");
        }
    }

    /// Sets whether this computer can serve port 443. The members learn it at the next renewal.
    pub(crate) fn set_web_port_usable(&self, is_usable: bool) {
        self.0.is_web_port_taken.store(!is_usable, Ordering::Relaxed);
    }

    /// Describes the device that has `ip`; `None` if the address is free. Takes up to ten seconds.
    pub(crate) async fn find_owner(&self, ip: Ipv4Addr) -> Option<&'static str> {
        if covey_net::routers().contains(&ip) {
            Some("your router")
        } else if covey_net::ipv4_addresses().contains(&ip.into()) {
            Some("this computer")
        } else {
            self.is_in_use(ip).await.then_some("another device")
        }
    }

    /// Returns `true` if another device in the local network answers at `ip`.
    async fn is_in_use(&self, ip: Ipv4Addr) -> bool {
        let client = match self.client() {
            Some(client) => Some(client),
            None => Client::connect(&covey_vip::socket_path()).await.ok(),
        };
        let state = match client {
            Some(client) => client.probe(ip).await.ok(),
            None => None,
        };

        match state {
            Some(AddressState::Free | AddressState::Held) => false,
            Some(AddressState::InUse(_) | AddressState::Reserved) => true,
            // The helper probes only allowed addresses, and most are allowed after they are set.
            _ => covey_net::is_address_in_use(ip).await,
        }
    }

    /// Waits until this computer holds `ip`. Returns `false` after [`RAISE_TIMEOUT`], or as soon
    /// as it is known that the helper will not raise it. A helper that is still starting gets
    /// [`BOOT_TIMEOUT`] on top.
    pub(crate) async fn await_held(&self, ip: Ipv4Addr) -> bool {
        let is_held = |report: &AddressReport| report.holds.get(&ip) == Some(&HoldState::Held);
        let is_final = |report: &AddressReport| is_held(report) || !is_allowed(&report.helper, ip);

        self.await_report(BOOT_TIMEOUT, |_| true).await;
        self.await_report(RAISE_TIMEOUT, is_final).await;
        is_held(&self.0.reports.borrow().1)
    }

    /// Ends the session with the helper, once that has the last plan. The cluster's address ends
    /// with the session, and the addresses of stacks with their leases.
    pub(crate) async fn close(&self) {
        self.await_report(CLOSE_TIMEOUT, |_| true).await;
        self.set_client(None);
    }

    /// Waits for at most `limit` until the latest renewal has a report that meets `condition`.
    async fn await_report(&self, limit: Duration, condition: impl Fn(&AddressReport) -> bool) {
        let latest = self.0.renewals.borrow().0;
        let mut reports = self.0.reports.subscribe();

        let report = reports.wait_for(|(number, report)| *number >= latest && condition(report));
        if timeout(limit, report).await.is_err() {
            tracing::debug!(?limit, "gave up waiting for the address helper");
        }
    }

    fn client(&self) -> Option<Client> {
        self.0.client.lock().clone()
    }

    fn set_client(&self, client: Option<Client>) {
        *self.0.client.lock() = client;
    }
}

impl LocalAddresses {
    fn of(plan: &AddressPlan) -> Self {
        let stacks = plan.configured.iter().filter(|(usage, _)| usage.stack().is_some());
        Self {
            cluster: plan.configured.get(&AddressUse::Cluster).copied(),
            is_wanted: plan.holds.iter().any(|hold| hold.usage == AddressUse::Cluster),
            stacks: stacks.map(|(_, ip)| *ip).collect(),
        }
    }
}

fn is_allowed(helper: &HelperState, ip: Ipv4Addr) -> bool {
    matches!(helper, HelperState::Ready(allowed) if allowed.contains(&ip))
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn stack_waits_only_for_a_port_that_the_node_uses() {
        let addresses = Addresses::default();
        let is_closed = |port| addresses.await_port_closed(port).now_or_never().is_some();

        let mark = addresses.mark_port_used(443);
        assert!(is_closed(80) && !is_closed(443));

        drop(mark);
        assert!(is_closed(443));
    }

    #[test]
    fn task_is_woken_only_from_the_first_address_to_its_removal() {
        let addresses = Addresses::default();
        let empty = AddressPlan::default();
        let configured = [(AddressUse::Cluster, Ipv4Addr::new(10, 0, 0, 200))].into();
        let set = AddressPlan { configured, ..AddressPlan::default() };

        let renewals = [&empty, &set, &set, &empty, &empty].map(|plan| {
            addresses.renew(plan);
            addresses.0.renewals.borrow().0
        });

        assert_eq!(renewals, [0, 1, 2, 3, 3]);
    }

    #[tokio::test]
    async fn next_process_releases_leftovers_once_it_has_settled() {
        let folder = tempfile::tempdir().unwrap();

        for has_leases in [true, false] {
            Marker::open(folder.path()).set(has_leases).await;
            let addresses = Addresses::open(folder.path());

            addresses.renew(&AddressPlan::default());
            addresses.settle();
            addresses.renew(&AddressPlan::default());

            assert_eq!(addresses.0.renewals.borrow().0, u64::from(has_leases));
        }
    }
}
