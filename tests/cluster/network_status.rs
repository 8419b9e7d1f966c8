//! Reports of nodes about their network (status, doctor, panel) match the real state after random
//! cable cuts, node losses and blocked ports.

use std::time::Duration;

use covey_cluster::{Cluster, Node, Panel, eventually, rounds_or};
use covey_sim::rng::SimRng;
use serde_json::{Value, json};

use crate::consensus::await_full_voter_set;

/// Longest time for which a report may be wrong.
const BOUND: Duration = Duration::from_secs(30);
/// All traffic between members passes these ports, in both directions.
const FABRIC: [&str; 2] = ["tcp dport 4101", "tcp sport 4101"];
const LOBBY: [&str; 2] = ["tcp dport 4100", "tcp sport 4100"];

/// State of one host.
#[derive(Clone, Copy, Debug, Default)]
struct Host {
    unplugged: bool,
    killed: bool,
    /// Its ports that are shut.
    shut: Ports,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Ports {
    #[default]
    None,
    Fabric,
    Both,
}

/// Number of rounds that the product's guarantee states.
const ROUNDS: u32 = 50;

#[test]
fn reported_network_state_is_accurate_within_30_seconds() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    let mut panels: Vec<Panel> = cluster.nodes.iter().map(Panel::open).collect();
    let mut hosts = [Host::default(); 3];

    for round in 0..rounds_or(ROUNDS) {
        let mut rng = SimRng::new(u64::from(round), 0x7207);
        for _ in 0..=rng.below(2) {
            let place = usize::try_from(rng.below(3)).unwrap();
            change(&mut cluster, place, &mut hosts[place], rng.below(4));
        }

        let (_, took) = eventually(&format!("round {round}: {hosts:?}"), BOUND, || {
            panels.iter_mut().enumerate().try_for_each(|(me, panel)| {
                let reported = ActualNetwork::of(&cluster.nodes, &hosts, me).compare(panel);
                reported.map_err(|untrue| format!("{} says {untrue}", cluster.nodes[me].name()))
            })
        });
        println!("round {round}: true after {} ms: {hosts:?}", took.as_millis());
    }
}

/// Injects a fault on a host, or repairs it if it is present.
fn change(cluster: &mut Cluster, place: usize, host: &mut Host, what: u64) {
    let lan = cluster.lan.clone();
    let node = &mut cluster.nodes[place];
    match what {
        0 => {
            host.unplugged = !host.unplugged;
            if host.unplugged { node.unplug() } else { node.plug() }
        }
        1 => {
            host.killed = !host.killed;
            if host.killed { node.kill() } else { node.start() }
        }
        more => {
            let broken = if more == 2 { Ports::Fabric } else { Ports::Both };
            host.shut = if host.shut == Ports::None { broken } else { Ports::None };
            let rules = match host.shut {
                Ports::None => Vec::new(),
                Ports::Fabric => FABRIC.to_vec(),
                Ports::Both => [FABRIC, LOBBY].concat(),
            };
            lan.shut(node.host(), &rules, &[]);
        }
    }
}

/// Actual state of the network around one node.
struct ActualNetwork<'a> {
    node: &'a Node,
    here: Host,
    others: Vec<(&'a Node, Host)>,
}

impl<'a> ActualNetwork<'a> {
    fn of(nodes: &'a [Node], hosts: &[Host], me: usize) -> Self {
        let mut others: Vec<(&Node, Host)> = nodes.iter().zip(hosts.iter().copied()).collect();
        let (node, here) = others.remove(me);
        Self { node, here, others }
    }

    /// Compares all reports of the node with the actual state. The error is the first wrong one.
    fn compare(&self, panel: &mut Panel) -> Result<(), String> {
        if self.here.killed {
            let link = panel.read()["link"].clone();
            return if link == "Live" { Err("its panel is live".to_owned()) } else { Ok(()) };
        }
        self.compare_status()?;
        self.compare_doctor()?;
        self.compare_panel(&panel.read())
    }

    fn is_audible(&self, other: Host) -> bool {
        !other.killed && !other.unplugged && !self.here.unplugged
    }

    fn is_connected(&self, other: Host) -> bool {
        self.is_audible(other) && [self.here.shut, other.shut] == [Ports::None; 2]
    }

    fn lost(&self) -> impl Iterator<Item = &'a Node> {
        self.others.iter().filter(|(_, host)| !self.is_connected(*host)).map(|(node, _)| *node)
    }

    /// Returns `true` if a majority answers.
    fn has_majority(&self) -> bool {
        let ask = json!({ "counter": "visits", "scope": "cluster" });
        self.node.ask("counter.get", &ask).is_ok()
    }

    fn compare_status(&self) -> Result<(), String> {
        let status = self.node.get("status.get", &json!({}));
        let problems = status["problems"].as_array().unwrap();
        let reports = |kind: &str| problems.iter().any(|problem| problem["kind"] == kind);
        let down = |node: &Node| {
            let mut down = problems.iter().filter(|problem| problem["kind"] == "node_down");
            down.any(|problem| problem["subject"]["node"] == node.id())
        };
        let alive = self.others.len() + 1 - self.lost().count();
        // A node that is cut off states nothing about the others.
        let connections = if reports("cut_off") {
            alive == 1 && !reports("node_down")
        } else {
            self.others.iter().all(|(node, host)| down(node) != self.is_connected(*host))
        };
        let right = status["nodes_alive"] == alive
            && connections
            && reports("no_quorum") != self.has_majority();
        if right { Ok(()) } else { Err(status.to_string()) }
    }

    fn compare_doctor(&self) -> Result<(), String> {
        let report = self.node.does(&["doctor"]);
        let check = |kind: &str| {
            let checks = report["checks"].as_array().unwrap();
            checks.iter().find(|check| check["kind"] == kind).unwrap().clone()
        };
        let bad = |check: &Value| check["verdict"] == "warn" || check["verdict"] == "fail";
        let any = |is: &dyn Fn(Host) -> bool| self.others.iter().any(|(_, host)| is(*host));
        // Reachable nodes probe this node's ports, and get no response if their own ports are
        // blocked.
        let fabric_alone = |other: Host| {
            let shut = [self.here.shut, other.shut];
            self.is_audible(other) && shut.contains(&Ports::Fabric) && !shut.contains(&Ports::Both)
        };
        let heard_alone = |other: Host| {
            self.is_audible(other) && [self.here.shut, other.shut].contains(&Ports::Both)
        };
        let statements = [
            ("interface", self.here.unplugged),
            ("members", self.lost().next().is_some()),
            ("firewall", any(&fabric_alone)),
            ("one_way", any(&heard_alone)),
        ];
        for (kind, expected) in statements {
            if bad(&check(kind)) != expected {
                return Err(check(kind).to_string());
            }
        }
        let one_way = check("one_way");
        let names =
            |node: &Node| one_way["evidence"].to_string().contains(&format!("“{}”", node.name()));
        if bad(&one_way) && self.others.iter().any(|(node, host)| names(node) != heard_alone(*host))
        {
            return Err(one_way.to_string());
        }
        let multicast = check("multicast");
        if bad(&multicast) && !self.here.unplugged { Err(multicast.to_string()) } else { Ok(()) }
    }

    /// Compares the first page of the panel and its status bar.
    fn compare_panel(&self, panel: &Value) -> Result<(), String> {
        let problems: Vec<&str> = panel["problems"]
            .as_array()
            .unwrap()
            .iter()
            .map(|line| line.as_str().unwrap())
            .collect();
        let reports = |words: &str| problems.iter().any(|line| line.starts_with(words));
        let all = self.others.len() + 1;
        let lost = self.lost().count();
        let cut_off = reports("This computer is cut off");
        let right = |(node, host): &(&Node, Host)| {
            let name = node.name();
            let connected = self.is_connected(*host);
            let offline = problems.iter().any(|line| {
                let is_lost = line.starts_with("No connection to ") || line.ends_with("offline");
                is_lost && line.split([' ', ',']).any(|word| word == name)
            });
            let state = if connected { "Up" } else { "Unreachable" };
            offline != (connected || cut_off) && panel["nodes"][name] == state
        };
        let bar = panel["bar"].as_str().unwrap();
        let count = match problems.len() {
            0 => "no problems".to_owned(),
            1 => "1 problem".to_owned(),
            more => format!("{more} problems"),
        };
        let headline = match all - lost {
            _ if cut_off => "Only this computer is reachable".to_owned(),
            1 => format!("1 of {all} computers is reachable"),
            alive if alive == all => format!("All {all} computers are reachable"),
            alive => format!("{alive} of {all} computers are reachable"),
        };
        let statements = [
            panel["link"] == "Live",
            !cut_off || lost + 1 == all,
            bar.starts_with("Cut off") == cut_off,
            bar.contains(&format!("peers {}/{}", all - 1 - lost, all - 1)),
            bar.ends_with(&count),
            panel["headline"] == headline,
            self.others.iter().all(right),
            reports("No majority") != self.has_majority(),
        ];
        if statements == [true; 8] { Ok(()) } else { Err(format!("{statements:?}: {panel}")) }
    }
}
