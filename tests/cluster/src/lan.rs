//! Virtual LAN: a switch, hosts and optionally a router, in network namespaces.

use std::{
    fs::File,
    net::Ipv4Addr,
    os::fd::AsFd as _,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    thread,
};

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use crate::{
    await_ok,
    cleanup::{NAMESPACES, PREFIX, remove, sweep},
    ip::{filter, in_namespace, ip, shape},
    privileges,
};

/// A switch and hosts 1 to `hosts`, each with one cable; removed on drop.
#[derive(Debug)]
pub struct Lan {
    name: String,
    pub(crate) hosts: u8,
}

impl Lan {
    /// Maximum number of groups in a network split.
    pub const MAX_GROUPS: usize = 3;
    /// Address of the router, if the network has one.
    pub const ROUTER: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 254);

    /// Creates a network of `hosts` hosts; returns `None` and prints the reason if namespaces are
    /// not available.
    ///
    /// # Panics
    ///
    /// If a namespace cannot be created.
    #[must_use]
    pub fn new(hosts: u8) -> Option<Arc<Self>> {
        static COUNT: AtomicU32 = AtomicU32::new(0);

        privileges::require_namespaces()?;
        sweep();
        let number = COUNT.fetch_add(1, Ordering::Relaxed);
        let lan = Self { name: format!("{PREFIX}{}-{number}", std::process::id()), hosts };
        let switch = lan.switch();
        ip(&["netns", "add", &switch]);
        // Without multicast snooping, like a cheap home switch. Bridge 0 serves the whole network,
        // the other bridges the groups of a split.
        let bridge = |number| {
            let kind = "type bridge mcast_snooping 0 forward_delay 0";
            format!("link add br{number} {kind}\nlink set br{number} up\n")
        };
        in_namespace(&switch, &(0..=Self::MAX_GROUPS).map(bridge).collect::<String>());
        for host in 1..=hosts {
            let namespace = lan.namespace(host);
            ip(&["netns", "add", &namespace]);
            let port = format!(
                "link add p{host} type veth peer name eth0 netns {namespace}\n\
                 link set p{host} master br0\n\
                 link set p{host} up\n"
            );
            in_namespace(&switch, &port);
            let host = format!(
                "link set lo up\n\
                 addr add {}/24 dev eth0\n\
                 link set eth0 up\n\
                 route add 224.0.0.0/4 dev eth0\n",
                Self::address(host)
            );
            in_namespace(&namespace, &host);
        }

        for host in 1..=hosts {
            lan.await_link(&format!("p{host}"), &lan.namespace(host));
        }
        Some(Arc::new(lan))
    }

    /// Creates a network like [`Self::new`], with a router as the default gateway of all hosts.
    #[must_use]
    pub fn with_router(hosts: u8) -> Option<Arc<Self>> {
        let lan = Self::new(hosts)?;
        let router = lan.router();
        ip(&["netns", "add", &router]);
        let port = format!(
            "link add router type veth peer name eth0 netns {router}\n\
             link set router master br0\n\
             link set router up\n"
        );
        in_namespace(&lan.switch(), &port);
        lan.replace_router("3c:a6:2f:00:00:01");
        in_namespace(
            &router,
            &format!("addr add {}/24 dev eth0\nlink set eth0 up\n", Self::ROUTER),
        );
        for host in 1..=hosts {
            lan.configure_interfaces(host, &format!("route add default via {}\n", Self::ROUTER));
        }

        lan.await_link("router", &router);
        Some(lan)
    }

    /// Waits until the new cable between a `port` of the switch and `namespace` carries packets.
    ///
    /// The kernel activates a link in the background, after `ip` has returned. Until then, which
    /// can take a second on a busy machine, packets are dropped.
    fn await_link(&self, port: &str, namespace: &str) {
        await_ok("the link carries packets", || {
            let near_end = ip(&["-n", &self.switch(), "-details", "link", "show", "dev", port]);
            let far_end = ip(&["-n", namespace, "link", "show", "dev", "eth0"]);
            if near_end.contains("state forwarding") && far_end.contains("state UP") {
                Ok(())
            } else {
                Err(format!("{near_end}{far_end}"))
            }
        });
    }

    /// Switches the router off; all links stay up. The hosts in `wired` share a switch and still
    /// reach each other, while every other host is isolated.
    pub fn stop_router(&self, wired: &[u8]) {
        let others: Vec<u8> = (1..=self.hosts).filter(|host| !wired.contains(host)).collect();
        let detach = others.iter().map(|host| format!("link set p{host} nomaster\n"));
        in_namespace(
            &self.switch(),
            &format!("link set router nomaster\n{}", detach.collect::<String>()),
        );
    }

    /// Switches the router on, and connects all hosts.
    pub fn start_router(&self) {
        in_namespace(&self.switch(), "link set router master br0\n");
        self.heal();
    }

    /// Gives the router another hardware address, such as `3c:a6:2f:00:00:02`.
    pub fn replace_router(&self, mac: &str) {
        in_namespace(&self.router(), &format!("link set eth0 address {mac}\n"));
        (1..=self.hosts).for_each(|host| self.configure_interfaces(host, "neigh flush dev eth0\n"));
    }

    /// Drops packets to the router that match one of the `nft` rules; replaces earlier rules.
    pub fn drop_packets_at_router(&self, inbound_rules: &[&str]) {
        drop_packets(&self.router(), inbound_rules, &[]);
    }

    /// Separates `hosts` from each other until [`Self::heal`]. Each still reaches the router and
    /// all other hosts, as on an access point that isolates its clients.
    pub fn separate(&self, hosts: &[u8]) {
        let commands = hosts
            .iter()
            .map(|host| format!("link set p{host} type bridge_slave isolated on\n"));
        in_namespace(&self.switch(), &commands.collect::<String>());
    }

    /// Address of a host.
    #[must_use]
    pub fn address(host: u8) -> Ipv4Addr {
        Ipv4Addr::new(10, 77, 0, host)
    }

    /// Unplugs the cable of a host at the switch.
    pub fn unplug(&self, host: u8) {
        in_namespace(&self.switch(), &format!("link set p{host} down\n"));
    }

    /// Plugs the cable of a host back in.
    pub fn plug(&self, host: u8) {
        in_namespace(&self.switch(), &format!("link set p{host} up\n"));
    }

    /// Splits the network: hosts of `groups` reach only their own group, with all cables plugged
    /// in. Hosts that are in no group form a further group.
    ///
    /// # Panics
    ///
    /// For more than [`Self::MAX_GROUPS`] groups.
    pub fn split(&self, groups: &[&[u8]]) {
        assert!(groups.len() <= Self::MAX_GROUPS, "{groups:?} are too many groups");
        let commands = (1..).zip(groups).flat_map(|(number, group)| {
            group
                .iter()
                .map(move |host| format!("link set p{host} master br{number}\n"))
        });
        in_namespace(&self.switch(), &commands.collect::<String>());
    }

    /// Connects all hosts to one switch again.
    pub fn heal(&self) {
        let commands = (1..=self.hosts).map(|host| {
            format!(
                "link set p{host} master br0\nlink set p{host} type bridge_slave isolated off\n"
            )
        });
        in_namespace(&self.switch(), &commands.collect::<String>());
    }

    /// Drops `percent` of the packets that a host sends; 0 ends the loss.
    pub fn set_packet_loss(&self, host: u8, percent: u8) {
        let rule = match percent {
            0 => String::new(),
            100.. => "oif eth0 drop".to_owned(),
            percent => format!("oif eth0 numgen random mod 100 < {percent} drop"),
        };
        let table = "table inet loss";
        let chain = format!("chain out {{\ntype filter hook output priority 0\n{rule}\n}}");
        filter(
            &self.namespace(host),
            &format!("{table}\ndelete {table}\n{table} {{\n{chain}\n}}\n"),
        );
    }

    /// Limits the rate at which a host sends, in Mbit/s.
    pub fn limit(&self, host: u8, mbit_per_second: u32) {
        let command = format!(
            "qdisc replace dev eth0 root tbf rate {mbit_per_second}mbit burst 256kb latency 50ms\n"
        );
        shape(&self.namespace(host), &command);
    }

    /// Limits the rate at which a host receives, in Mbit/s; `None` ends the limit.
    pub fn limit_inbound(&self, host: u8, mbit_per_second: Option<u32>) {
        let queue = match mbit_per_second {
            Some(rate) => format!("tbf rate {rate}mbit burst 32kb latency 100ms"),
            None => "pfifo".to_owned(),
        };
        shape(&self.switch(), &format!("qdisc replace dev p{host} root {queue}\n"));
    }

    /// Drops packets of a host that match one of the `nft` rules, such as `udp dport 5353`;
    /// replaces earlier rules.
    pub fn drop_matching_packets(&self, host: u8, inbound_rules: &[&str], outbound_rules: &[&str]) {
        drop_packets(&self.namespace(host), inbound_rules, outbound_rules);
    }

    /// Replaces the address of a host, like a new DHCP lease.
    pub fn readdress(&self, host: u8, address: Ipv4Addr) {
        let commands = format!(
            "addr flush dev eth0\naddr add {address}/24 dev eth0\n\
             route replace 224.0.0.0/4 dev eth0\n"
        );
        in_namespace(&self.namespace(host), &commands);
    }

    /// Configures the interfaces of a host with lines for `ip -batch`.
    pub fn configure_interfaces(&self, host: u8, commands: &str) {
        in_namespace(&self.namespace(host), commands);
    }

    /// Runs `work` in the network of a host; its sockets and processes stay there.
    ///
    /// # Panics
    ///
    /// If `work` does, or the namespace cannot be entered.
    pub fn inside<T: Send>(&self, host: u8, work: impl FnOnce() -> T + Send) -> T {
        let path = Path::new(NAMESPACES).join(self.namespace(host));
        let enter = move || {
            let namespace = File::open(&path)?;
            move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network))?;
            Ok::<_, std::io::Error>(work())
        };
        let thread_result = thread::scope(|scope| scope.spawn(enter).join());
        match thread_result {
            Ok(Ok(result)) => result,
            Ok(Err(error)) => panic!("host {host} of {} cannot be entered: {error}", self.name),
            Err(panic) => std::panic::resume_unwind(panic),
        }
    }

    pub(crate) fn switch(&self) -> String {
        format!("{}-sw", self.name)
    }

    fn router(&self) -> String {
        format!("{}-rt", self.name)
    }

    pub(crate) fn namespace(&self, host: u8) -> String {
        assert!((1..=self.hosts).contains(&host), "there is no host {host}");
        format!("{}-h{host}", self.name)
    }
}

impl Drop for Lan {
    fn drop(&mut self) {
        for host in 1..=self.hosts {
            remove(&self.namespace(host));
        }
        remove(&self.router());
        remove(&self.switch());
    }
}

/// Replaces the rules by which a namespace drops received and sent packets.
fn drop_packets(namespace: &str, inbound_rules: &[&str], outbound_rules: &[&str]) {
    let drops =
        |rules: &[&str]| rules.iter().map(|rule| format!("{rule} drop\n")).collect::<String>();
    let chain = |name: &str, rules: &[&str]| {
        format!("chain {name} {{\ntype filter hook {name} priority 0\n{}}}\n", drops(rules))
    };
    let input = chain("input", inbound_rules);
    let output = chain("output", outbound_rules);
    let table = "table inet shut";
    filter(namespace, &format!("{table}\ndelete {table}\n{table} {{\n{input}{output}}}\n"));
}
