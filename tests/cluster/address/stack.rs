//! A stack with dnsmasq at its own address, which is also the resolver of both computers.

use std::{
    fs,
    io::{self, Read as _, Write as _},
    net::{Ipv4Addr, TcpStream, UdpSocket},
    time::Duration,
};

use covey_cluster::{
    Computer, EngineKind, Fault, Household, Image, Lan, Watcher, await_eq, await_ok,
};

use super::{OBSERVATION, assert_holders_stay, keep_arp_cache};

const ADDRESS: Ipv4Addr = Lan::STACK_ADDRESS;
const DESK: u8 = 1;
const ATTIC: u8 = 2;

const FILE: &str = "
services:
  dnsmasq:
    image: REGISTRY/dnsmasq:1
    command: [--log-queries, --address=/example/192.0.2.7]
    restart: unless-stopped
    ports: ['53:53/udp', '53:53/tcp']
    volumes: ['./lists:/lists']
";
/// Address that dnsmasq returns for every name.
const ANSWER: [u8; 4] = [192, 0, 2, 7];
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
/// Time without a node. It exceeds the ten seconds for which the kernel keeps an address by itself.
const DOWNTIME: Duration = Duration::from_secs(11);

#[test]
fn dns_server_survives_an_upgrade_and_a_power_loss() {
    let Some(mut dns) = Dns::start() else { return };
    let client = Watcher::start(&dns.home.lan, Household::DEVICE, || query_udp("phone"));
    dns.await_service_on(&dns.desk, "first");

    dns.desk.node.inject(Fault::Upgrade);
    dns.desk.node.restart_address_helper();
    assert_holders_stay(&dns.home.lan, ADDRESS, &[DESK], DOWNTIME);
    client.await_answer();
    dns.desk.node.launch();
    assert_holders_stay(&dns.home.lan, ADDRESS, &[DESK], OBSERVATION);
    dns.desk.node.await_endpoint();
    dns.await_service_on(&dns.desk, "upgraded");
    dns.await_standby();

    dns.home.registry.switch_off();
    dns.desk.pull_plug();

    dns.await_service_on(&dns.attic, "taken-over");
    println!("the longest gap was {:?}", client.finish());
}

/// The café has the same subnet and the same router address as the home.
#[test]
fn laptop_raises_no_address_in_another_network() {
    let Some(mut dns) = Dns::start() else { return };
    dns.set_cluster_address();
    let laptop = &mut dns.desk.node;
    let settings = laptop.data().join("covey.toml");
    let text = fs::read_to_string(&settings).unwrap();
    fs::write(settings, text.replace("portable = false", "portable = true")).unwrap();
    laptop.inject(Fault::Upgrade);
    laptop.start();
    dns.await_service_on(&dns.desk, "home");
    let lan = &dns.home.lan;
    await_eq(
        "the laptop leaves the cluster's address",
        || lan.holders(Lan::CLUSTER_ADDRESS),
        [ATTIC],
    );
    let wake_beside = |router_mac: &str| {
        let sleeper = lan.freeze(DESK);
        lan.unplug(DESK);
        lan.replace_router(router_mac);
        lan.plug(DESK);
        sleeper.thaw();
    };

    lan.unplug(ATTIC);
    wake_beside("3c:a6:2f:00:00:02");

    dns.desk.node.await_status("it is away", |status| status.away);
    await_eq("the laptop drops the address", || lan.holders(ADDRESS).len(), 0);
    assert_holders_stay(lan, ADDRESS, &[], OBSERVATION);
    assert!(!lan.holders(Lan::CLUSTER_ADDRESS).contains(&DESK));

    wake_beside("3c:a6:2f:00:00:01");
    lan.plug(ATTIC);
    dns.await_recovery("back");
}

mod variants {
    use covey_cluster::{await_eq, hold, until};

    use super::{ADDRESS, ATTIC, DESK, DOWNTIME, Dns, FILE, assert_holders_stay};

    #[test]
    fn one_holder_remains_after_partition_router_and_sleep() {
        let Some(mut dns) = Dns::start() else { return };
        dns.set_cluster_address();
        let lan = &dns.home.lan;

        lan.stop_router(&[]);
        assert_holders_stay(lan, ADDRESS, &[DESK], DOWNTIME);
        lan.start_router();
        dns.await_recovery("router");

        let sleeper = lan.freeze(DESK);
        lan.unplug(DESK);
        hold(DOWNTIME);
        lan.plug(DESK);
        sleeper.thaw();
        dns.await_recovery("sleep");
        dns.await_standby();

        lan.separate(&[DESK, ATTIC]);
        await_eq("both sides have the address", || lan.holders(ADDRESS), [DESK, ATTIC]);
        lan.heal();
        dns.await_recovery("partition");
    }

    #[test]
    fn address_outlives_a_crashed_node_and_then_moves() {
        let Some(mut dns) = Dns::start() else { return };

        dns.desk.node.kill();

        assert_holders_stay(&dns.home.lan, ADDRESS, &[DESK], DOWNTIME);
        dns.await_service_on(&dns.attic, "taken-over");
        dns.desk.node.start();
        dns.await_recovery("restarted");
    }

    #[test]
    fn stack_bound_to_its_address_boots_moves_and_ends() {
        let Some(mut dns) = Dns::start() else { return };
        let file = dns
            .home
            .write("dns/compose.yaml", &FILE.replace("'53:", &format!("'{ADDRESS}:53:")));
        dns.desk.node.cli_ok(&["apply", &file, "--yes"]);
        until("the binding applies", || {
            dns.desk.engine.run(&["ps"]).contains(&ADDRESS.to_string())
        });
        dns.await_service_on(&dns.desk, "bound");
        let refusal = dns.desk.node.cli(&["release", "dns", "--yes"]).stderr;
        assert!(refusal.contains("exists only in Covey"), "{refusal}");

        dns.desk.node.await_cli(&["move", "dns", "attic"]);
        dns.await_service_on(&dns.attic, "moved");

        dns.attic.pull_plug();
        dns.attic.power_on();
        dns.await_recovery("booted");

        dns.desk.node.await_cli(&["stop", "dns"]);
        await_eq("no host has the address", || dns.home.lan.holders(ADDRESS).len(), 0);
    }
}

/// The stack of [`FILE`], adopted on `desk`.
struct Dns {
    desk: Computer,
    attic: Computer,
    home: Household,
}

impl Dns {
    fn start() -> Option<Self> {
        let (home, mut desk) = Household::with_resolver(EngineKind::Docker, Some(ADDRESS))?;
        keep_arp_cache(&home.lan, Household::DEVICE);
        home.registry.publish("dnsmasq:1", Image::Dnsmasq);
        home.write("dns/lists/blocked", "ads.example");
        desk.engine
            .compose(&home.write("dns/compose.yaml", FILE), &["up", "-d"]);
        desk.node.cli_ok(&["adopt", "dns", "--yes"]);

        desk.node.allow_addresses(&[ADDRESS]);
        desk.node
            .await_cli(&["address", "set", &ADDRESS.to_string(), "--stack", "dns"]);
        let mut attic = home.pair_second(&desk);
        attic.node.allow_addresses(&[ADDRESS]);

        let dns = Self { desk, attic, home };
        dns.await_standby();
        Some(dns)
    }

    fn set_cluster_address(&mut self) {
        for computer in [&mut self.desk, &mut self.attic] {
            computer.node.allow_addresses(&[Lan::CLUSTER_ADDRESS]);
        }
        self.desk
            .node
            .await_cli(&["address", "set", &Lan::CLUSTER_ADDRESS.to_string()]);
        self.attic.node.await_stand_ins(Lan::CLUSTER_ADDRESS, 1);
    }

    fn await_standby(&self) {
        for node in [&self.desk.node, &self.attic.node] {
            node.await_stand_ins(ADDRESS, 1);
            node.await_agent("dns", "has a standby", |agent| agent.takeover.is_some());
        }
    }

    fn await_service_on(&self, computer: &Computer, label: &str) {
        let node = &computer.node;
        node.await_running_on("dns", node);
        await_eq("the address is with its stack", || self.home.lan.holders(ADDRESS), [node.host()]);
        self.await_logged_queries(computer, label);
    }

    /// Waits until both computers are back, each address has one holder, and dnsmasq answers.
    fn await_recovery(&self, label: &str) {
        self.desk.node.await_alive(2);
        self.attic.node.await_alive(2);
        for view in self.desk.node.addresses() {
            self.home.lan.await_holder(view.ip);
        }
        self.await_logged_queries(&self.desk, label);
    }

    /// Waits until the device resolves a name over UDP and over TCP, and `observer` finds both queries
    /// in the log with the device's address. Each call needs another `label`.
    fn await_logged_queries(&self, observer: &Computer, label: &str) {
        for protocol in ["udp", "tcp"] {
            let query = if protocol == "udp" { query_udp } else { query_tcp };
            let label = format!("{label}-{protocol}");
            let line = format!("{label}.example from {}", Lan::address(Household::DEVICE));

            await_ok(&format!("dnsmasq answers, and logs {line}"), || {
                self.home.lan.inside(Household::DEVICE, || query(&label))?;
                let log = observer.node.agent_log("dns", &label);
                if log.iter().any(|entry| entry.text.contains(&line)) {
                    return Ok(());
                }
                Err(io::Error::other(format!("{log:?}")))
            });
        }
    }
}

fn query_udp(label: &str) -> io::Result<()> {
    // A connected socket ignores an answer from another address, as a resolver does.
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    socket.connect((ADDRESS, 53))?;
    socket.set_read_timeout(Some(QUERY_TIMEOUT))?;
    socket.send(&question(label))?;

    let mut response = [0; 512];
    let length = socket.recv(&mut response)?;
    check_answer(&response[..length])
}

fn query_tcp(label: &str) -> io::Result<()> {
    let mut stream = TcpStream::connect_timeout(&(ADDRESS, 53).into(), QUERY_TIMEOUT)?;
    stream.set_read_timeout(Some(QUERY_TIMEOUT))?;
    let question = question(label);
    stream.write_all(&u16::try_from(question.len()).unwrap().to_be_bytes())?;
    stream.write_all(&question)?;

    let mut length = [0; 2];
    stream.read_exact(&mut length)?;
    let mut response = vec![0; usize::from(u16::from_be_bytes(length))];
    stream.read_exact(&mut response)?;
    check_answer(&response)
}

/// Returns the query for the A record of `LABEL.example` (RFC 1035, section 4.1).
fn question(label: &str) -> Vec<u8> {
    let mut query = vec![0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, u8::try_from(label.len()).unwrap()];
    query.extend(label.as_bytes());
    query.extend(b"\x07example\x00\x00\x01\x00\x01");
    query
}

fn check_answer(response: &[u8]) -> io::Result<()> {
    if !response.ends_with(&ANSWER) {
        return Err(io::Error::other(format!("wrong answer: {response:?}")));
    }
    Ok(())
}
