//! Open TCP ports of a computer, as a device in its network and another of its accounts find them.
//!
//! A scan of all numbers would take minutes. The kernel therefore lists the candidates, which
//! include the engine's ports because its proxy listens at each, and a client connects to them.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    os::unix::process::CommandExt as _,
    process::Command,
};

use crate::{Computer, Household, Lan, await_state};

/// Account that runs neither the node nor the engine.
const OTHER_ACCOUNT: u32 = 4_321;
/// Prints the port of each `ADDRESS PORT` among its arguments that accepts a connection.
const CLIENT: &str = "
import socket, sys
for address, port in map(str.split, sys.argv[1:]):
    try:
        socket.create_connection((address, int(port)), 5).close()
        print(port)
    except OSError:
        pass";

/// Numbers of the ports of one computer that accept connections.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenPorts {
    /// Ports for a device without Covey.
    pub from_lan: BTreeSet<u16>,
    /// Ports for another account of the computer, at any of its addresses.
    pub from_account: BTreeSet<u16>,
}

impl OpenPorts {
    /// Returns these ports and `numbers`, which are open to all.
    #[must_use]
    pub fn with(&self, numbers: &BTreeSet<u16>) -> Self {
        Self { from_lan: &self.from_lan | numbers, from_account: &self.from_account | numbers }
    }
}

impl Computer {
    /// Scans the ports of this computer.
    ///
    /// # Panics
    ///
    /// If `ss` fails, or lists no address.
    #[must_use]
    pub fn open_ports(&self) -> OpenPorts {
        let (lan, host) = (self.node.lan(), self.node.host());

        let (mut at_lan_address, mut at_any_address) = (BTreeSet::new(), BTreeSet::new());
        for line in run(lan, host, Command::new("ss").arg("-Hltn")).lines() {
            let socket = line.split_whitespace().nth(3).and_then(|it| it.rsplit_once(':'));
            let (address, port) = socket.unwrap_or_else(|| panic!("no socket in {line:?}"));
            at_lan_address.insert(format!("{} {port}", Lan::address(host)));

            let ips = match address.trim_matches(['[', ']']).parse::<IpAddr>() {
                Ok(ip) if !ip.is_unspecified() => vec![ip],
                _ => vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()],
            };
            at_any_address.extend(ips.iter().map(|ip| format!("{ip} {port}")));
        }

        OpenPorts {
            from_lan: connect(lan, Household::DEVICE, &at_lan_address),
            from_account: connect(lan, host, &at_any_address),
        }
    }

    /// Waits until exactly the `expected` ports are open.
    pub fn await_open_ports(&self, expected: &OpenPorts) {
        let description = format!("{} has {expected:?}", self.node.name());
        await_state(&description, || self.open_ports(), |ports| ports == expected);
    }

    /// Adopts all stacks of this computer. Checks that no port closes here or on `other`, and that
    /// those that open are the ones that the plan has named. Returns them for `other`.
    ///
    /// # Panics
    ///
    /// If the adoption fails, or the ports differ from its plan.
    pub fn adopt_all_and_compare_ports(&self, other: &Self) -> BTreeSet<u16> {
        let before = [self, other].map(Self::open_ports);

        let (succeeded, plan) = self.node.shell("/".as_ref(), "covey adopt --all --yes 2>&1");

        assert!(succeeded, "{plan}");
        let everywhere = named_ports(&plan, "Every computer also serves");
        let elsewhere = &everywhere | &named_ports(&plan, "Your other computers also open");
        let [own_ports, other_ports] = before;
        other.await_open_ports(&other_ports.with(&elsewhere));
        self.await_open_ports(&own_ports.with(&everywhere));
        elsewhere
    }
}

/// Returns the ports in the sentences of a plan that begin with `start`. A node without root opens
/// none below 1024.
fn named_ports(plan: &str, start: &str) -> BTreeSet<u16> {
    plan.lines()
        .filter_map(|line| line.trim_start().strip_prefix(start))
        .flat_map(|rest| rest.split([' ', ',']))
        .filter_map(|word| word.parse().ok())
        .filter(|number| *number >= 1_024)
        .collect()
}

/// Returns the ports of those `targets` that accept a connection from `host`.
fn connect(lan: &Lan, host: u8, targets: &BTreeSet<String>) -> BTreeSet<u16> {
    let mut client = Command::new("/usr/bin/python3");
    client.args(["-I", "-c", CLIENT]).args(targets).current_dir("/");
    client.uid(OTHER_ACCOUNT).gid(OTHER_ACCOUNT);

    let output = run(lan, host, &mut client);
    output.lines().filter_map(|line| line.parse().ok()).collect()
}

fn run(lan: &Lan, host: u8, command: &mut Command) -> String {
    match lan.inside(host, || command.output()) {
        Ok(output) if output.status.success() => {
            String::from_utf8_lossy(&output.stdout).into_owned()
        }
        result => panic!("{command:?} has failed: {result:?}"),
    }
}
