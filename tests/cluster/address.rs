//! Virtual IP addresses, with nodes without root and the real address helper.
//!
//! The kernels of the hosts tell who holds an address. The benchmark measures how long a client waits.

mod firewall;
mod network;
mod privileges;
mod stack;
mod takeover;

use std::{
    fs,
    net::Ipv4Addr,
    time::{Duration, Instant},
};

use covey_cluster::{Cluster, Lan, Watcher, api::Port, hold, lan_port, site};

const ADDRESS: Ipv4Addr = Lan::CLUSTER_ADDRESS;
/// Name and published port of the web service.
const SERVICE: &str = "album";
const PORT: u16 = 8_080;
/// Time for which a test watches that nothing happens. It exceeds a takeover, the lease of the
/// cluster's address, and the interval of announcements.
const OBSERVATION: Duration = Duration::from_secs(7);

/// Returns a cluster that serves [`SERVICE`] at [`ADDRESS`], and a client on the host after its nodes.
fn cluster_with_client(size: u8) -> Option<(Cluster, Watcher)> {
    let mut cluster = Cluster::without_root(size, 1)?;
    cluster.serve(site(SERVICE).ports([Port { published: Some(PORT), ..lan_port() }]));
    cluster.set_address(ADDRESS);

    keep_arp_cache(&cluster.lan, size + 1);
    let client = Watcher::http(&cluster.lan, size + 1, (ADDRESS, PORT).into());
    Some((cluster, client))
}

/// Makes a host trust its ARP cache for an hour, so that only an announcement leads it to a new holder.
fn keep_arp_cache(lan: &Lan, host: u8) {
    let setting = "/proc/sys/net/ipv4/neigh/eth0/delay_first_probe_time";
    lan.inside(host, || fs::write(setting, "3600")).unwrap();
}

/// Asserts that exactly the hosts `expected` have `address`, throughout `duration`.
#[track_caller]
fn assert_holders_stay(lan: &Lan, address: Ipv4Addr, expected: &[u8], duration: Duration) {
    let start = Instant::now();
    while start.elapsed() < duration {
        assert_eq!(lan.holders(address), expected, "{address} after {:?}", start.elapsed());
        hold(Duration::from_millis(200));
    }
}
