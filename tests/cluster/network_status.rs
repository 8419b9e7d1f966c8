//! Reports of nodes about their network (status, doctor, panel) match the real state after random
//! cable cuts, node losses and blocked ports.

use covey_cluster::{
    Cluster, Node, Panel, PanelPage, TIMEOUT,
    api::{CheckKind, CheckView, ProblemKind, ReadCounter, ReplicationScope, Subject, Verdict},
    eventually, get_counter, rounds_or,
};
use covey_simulator::rng::SimRng;

/// All traffic between members passes these ports, in both directions.
const FABRIC_RULES: [&str; 2] = ["tcp dport 4101", "tcp sport 4101"];
const LOBBY_RULES: [&str; 2] = ["tcp dport 4100", "tcp sport 4100"];

/// State of one host.
#[derive(Clone, Copy, Debug, Default)]
struct Host {
    unplugged: bool,
    killed: bool,
    /// Ports that the firewall of the host blocks.
    blocked: Ports,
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
fn reported_network_state_follows_each_fault() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    let mut panels: Vec<Panel> = cluster.nodes.iter().map(Panel::open).collect();
    let mut hosts = [Host::default(); 3];

    for round in 0..rounds_or(ROUNDS) {
        let mut rng = SimRng::new(u64::from(round), 0x7207);
        for _ in 0..=rng.below(2) {
            let index = usize::try_from(rng.below(3)).unwrap();
            toggle_fault(&mut cluster, index, &mut hosts[index], rng.below(4));
        }

        let (_, elapsed) = eventually(&format!("round {round}: {hosts:?}"), TIMEOUT, || {
            panels.iter_mut().enumerate().try_for_each(|(own_index, panel)| {
                let comparison =
                    ActualNetwork::new(&cluster.nodes, &hosts, own_index).compare(panel);
                comparison.map_err(|mismatch| {
                    format!("{} says {mismatch}", cluster.nodes[own_index].name())
                })
            })
        });
        println!("round {round}: true after {} ms: {hosts:?}", elapsed.as_millis());
    }
}

/// Injects a fault on a host, or repairs it if it is present.
fn toggle_fault(cluster: &mut Cluster, index: usize, host: &mut Host, fault: u64) {
    let lan = cluster.lan.clone();
    let node = &mut cluster.nodes[index];
    match fault {
        0 => {
            host.unplugged = !host.unplugged;
            if host.unplugged { node.unplug() } else { node.plug() }
        }
        1 => {
            host.killed = !host.killed;
            if host.killed { node.kill() } else { node.start() }
        }
        port_fault => {
            let ports = if port_fault == 2 { Ports::Fabric } else { Ports::Both };
            host.blocked = if host.blocked == Ports::None {
                ports
            } else {
                Ports::None
            };
            let rules = match host.blocked {
                Ports::None => Vec::new(),
                Ports::Fabric => FABRIC_RULES.to_vec(),
                Ports::Both => [FABRIC_RULES, LOBBY_RULES].concat(),
            };
            lan.drop_matching_packets(node.host(), &rules, &[]);
        }
    }
}

/// Actual state of the network around one node.
struct ActualNetwork<'a> {
    node: &'a Node,
    own_host: Host,
    peers: Vec<(&'a Node, Host)>,
}

impl<'a> ActualNetwork<'a> {
    fn new(nodes: &'a [Node], hosts: &[Host], own_index: usize) -> Self {
        let mut peers: Vec<(&Node, Host)> = nodes.iter().zip(hosts.iter().copied()).collect();
        let (node, own_host) = peers.remove(own_index);
        Self { node, own_host, peers }
    }

    /// Compares all reports of the node with the actual state. The error is the first wrong one.
    fn compare(&self, panel: &mut Panel) -> Result<(), String> {
        if self.own_host.killed {
            let link = panel.read().link;
            return if link == "Live" {
                Err("its panel is live".to_owned())
            } else {
                Ok(())
            };
        }
        self.compare_status()?;
        self.compare_doctor()?;
        self.compare_panel(&panel.read())
    }

    /// Returns `true` if multicast of the peer reaches this node, whatever ports are blocked.
    fn is_audible(&self, peer: Host) -> bool {
        !peer.killed && !peer.unplugged && !self.own_host.unplugged
    }

    fn is_connected(&self, peer: Host) -> bool {
        self.is_audible(peer) && [self.own_host.blocked, peer.blocked] == [Ports::None; 2]
    }

    fn lost_peers(&self) -> impl Iterator<Item = &'a Node> {
        self.peers
            .iter()
            .filter(|(_, host)| !self.is_connected(*host))
            .map(|(node, _)| *node)
    }

    /// Returns `true` if a linearizable read succeeds, which needs a majority.
    fn has_majority(&self) -> bool {
        let request =
            ReadCounter { scope: Some(ReplicationScope::Cluster), ..get_counter("visits") };
        self.node.try_request(&request).is_ok()
    }

    fn compare_status(&self) -> Result<(), String> {
        let status = self.node.status();
        let has_problem = |kind| status.all_problems().any(|problem| problem.kind == kind);
        let is_reported_down = |node: &Node| {
            status.problems.iter().any(|problem| {
                problem.kind == ProblemKind::NodeDown && problem.subject == Subject::Node(node.id())
            })
        };
        let alive_count = self.peers.len() + 1 - self.lost_peers().count();
        // A node that is cut off states nothing about the others.
        let are_connections_correct = if has_problem(ProblemKind::CutOff) {
            alive_count == 1 && !has_problem(ProblemKind::NodeDown)
        } else {
            self.peers
                .iter()
                .all(|(node, host)| is_reported_down(node) != self.is_connected(*host))
        };
        let is_correct = status.nodes_alive as usize == alive_count
            && are_connections_correct
            && has_problem(ProblemKind::NoQuorum) != self.has_majority();
        if is_correct { Ok(()) } else { Err(format!("{status:?}")) }
    }

    fn compare_doctor(&self) -> Result<(), String> {
        let report = self.node.doctor();
        let check = |kind| report.checks.iter().find(|check| check.kind == kind).unwrap();
        let is_failing = |check: &CheckView| matches!(check.verdict, Verdict::Warn | Verdict::Fail);
        let any_peer =
            |predicate: &dyn Fn(Host) -> bool| self.peers.iter().any(|(_, host)| predicate(*host));
        // Reachable nodes probe this node's ports, and get no response if their own ports are
        // blocked. A blocked port on either side therefore shows in this node's checks.
        let is_only_fabric_blocked = |peer: Host| {
            let blocked = [self.own_host.blocked, peer.blocked];
            self.is_audible(peer)
                && blocked.contains(&Ports::Fabric)
                && !blocked.contains(&Ports::Both)
        };
        let is_only_audible = |peer: Host| {
            self.is_audible(peer) && [self.own_host.blocked, peer.blocked].contains(&Ports::Both)
        };
        let statements = [
            (CheckKind::Interface, self.own_host.unplugged),
            (CheckKind::Members, self.lost_peers().next().is_some()),
            (CheckKind::Firewall, any_peer(&is_only_fabric_blocked)),
            (CheckKind::OneWay, any_peer(&is_only_audible)),
        ];
        for (kind, expected) in statements {
            if is_failing(check(kind)) != expected {
                return Err(format!("{:?}", check(kind)));
            }
        }
        let one_way = check(CheckKind::OneWay);
        let is_named =
            |node: &Node| one_way.evidence.concat().contains(&format!("“{}”", node.name()));
        if is_failing(one_way)
            && self
                .peers
                .iter()
                .any(|(node, host)| is_named(node) != is_only_audible(*host))
        {
            return Err(format!("{one_way:?}"));
        }
        let multicast = check(CheckKind::Multicast);
        if is_failing(multicast) && !self.own_host.unplugged {
            Err(format!("{multicast:?}"))
        } else {
            Ok(())
        }
    }

    /// Compares the first page of the panel, and the number of problems in its navigation.
    fn compare_panel(&self, panel: &PanelPage) -> Result<(), String> {
        let problems = &panel.problems;
        let has_problem = |words: &str| problems.iter().any(|line| line.starts_with(words));
        let node_count = self.peers.len() + 1;
        let lost_count = self.lost_peers().count();
        let cut_off = has_problem("This computer is cut off");
        let is_peer_shown_correctly = |(node, host): &(&Node, Host)| {
            let name = node.name();
            let connected = self.is_connected(*host);
            let offline = problems.iter().any(|line| {
                let is_lost = line.starts_with("No connection to ") || line.ends_with("offline");
                is_lost && line.split([' ', ',']).any(|word| word == name)
            });
            let state = if connected { "Up" } else { "Unreachable" };
            offline != (connected || cut_off)
                && panel.nodes.get(name).is_some_and(|shown| shown == state)
        };
        let count = match problems.len() {
            0 => String::new(),
            1 => "1 problem".to_owned(),
            problem_count => format!("{problem_count} problems"),
        };
        let headline = match problems.len() {
            _ if cut_off => "Only this computer is reachable".to_owned(),
            0 => "No agents are running".to_owned(),
            1 => "1 problem is open".to_owned(),
            problem_count => format!("{problem_count} problems are open"),
        };
        let statements = [
            panel.link == "Live",
            !cut_off || lost_count + 1 == node_count,
            panel.badge == count,
            panel.headline == headline,
            self.peers.iter().all(is_peer_shown_correctly),
            // A lost majority is folded into its cause.
            !has_problem("Too few computers"),
        ];
        if statements == [true; 6] {
            Ok(())
        } else {
            Err(format!("{statements:?}: {panel:?}"))
        }
    }
}
