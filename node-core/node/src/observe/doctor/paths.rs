//! Checks of network paths: interfaces, multicast, firewalls and members.
//!
//! These checks of `covey doctor` follow the way to a connection: an interface must be up, nodes
//! must *announce* themselves by multicast, and each side must reach the ports of the other. A
//! check first sorts its observations into sentences, and then reports the most severe finding.

use std::{collections::BTreeSet, net::IpAddr};

use covey_net::{
    CheckFailure, MulticastCheck, MulticastFailure, PeerCheck, ProbeResult, SourceKind, SourceState,
};
use covey_node_logic::node::{NodeState, NodeView};
use covey_types::NodeId;

use super::{CheckKind, CheckView, DoctorFacts, Verdict, facts::port_usage};

/// Sentence that is appended to the suggested fixes for multicast.
const WORKAROUND: &str =
    "Connecting by address always works: add the computer by its address on the Computers page.";

/// Checks for an active network interface.
pub(super) fn interfaces(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Interface;
    let (up, down): (Vec<_>, Vec<_>) =
        facts.evidence.interfaces.iter().partition(|address| address.up);

    if up.is_empty() {
        // An interface appears once for each of its addresses.
        let mut evidence: Vec<_> = down
            .iter()
            .map(|address| format!("{} is down or unplugged.", address.interface))
            .collect();
        evidence.dedup();
        if evidence.is_empty() {
            evidence
                .push("No network interface has an IP address, apart from loopback.".to_owned());
        }

        return CheckView::new(kind, Verdict::Fail, "No network connection")
            .with_evidence(evidence)
            .with_fix(
                "Connect the cable or join the wireless network. Covey continues without a \
                 restart.",
            );
    }

    let mut evidence: Vec<_> = up
        .iter()
        .map(|address| format!("{} has {}.", address.interface, address.ip))
        .collect();

    // The witness is the router or link by which this node tells the loss of a member from the loss
    // of its own network. A single node has no use for it.
    let status = &facts.views.status;
    if status.nodes_known > 1 {
        evidence
            .push(format!("Network check before a failover: {}.", status.witness.description()));
    }

    CheckView::new(kind, Verdict::Ok, "Connected to a network").with_evidence(evidence)
}

/// Checks multicast on every interface.
pub(super) fn multicast(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Multicast;
    let Some(checks) = &facts.evidence.multicast else {
        return check_disabled_multicast(facts);
    };

    // One working address family is enough for an interface.
    let (passing, blocked): (Vec<_>, Vec<_>) = checks.iter().partition(|check| {
        checks
            .iter()
            .any(|other| other.interface == check.interface && other.received)
    });
    if !blocked.is_empty() {
        let verdict = if passing.is_empty() {
            Verdict::Fail
        } else {
            Verdict::Warn
        };
        return report_blocked_multicast(verdict, &blocked, facts);
    }

    // Multicast passes this machine, but the network may still drop it.
    let count = count_unannounced(facts);
    if count > 0 {
        return CheckView::new(kind, Verdict::Warn, "No multicast from other computers")
            .with_evidence([format!(
                "{count} {} found in other ways, and none is announced by multicast.",
                if count == 1 { "computer was" } else { "computers were" }
            )])
            .with_fix(format!(
                "Disable client isolation at the access point or switch, unless those computers \
                 have `mdns = false`, leave an address family out of `listen`, or are on another \
                 network. {WORKAROUND}"
            ));
    }

    if checks.is_empty() {
        return CheckView::new(kind, Verdict::Unknown, "Multicast was not checked")
            .with_evidence(["No interface is up.".to_owned()]);
    }

    let evidence = passing
        .iter()
        .filter(|check| check.received)
        .map(|check| format!("{} ({}): test message received.", check.interface, check.ip));
    CheckView::new(kind, Verdict::Ok, "Multicast works").with_evidence(evidence)
}

/// Reports the interfaces on which multicast fails, with the fix for the most specific cause.
fn report_blocked_multicast(
    verdict: Verdict,
    blocked: &[&MulticastCheck],
    facts: &DoctorFacts<'_>,
) -> CheckView {
    let kind = CheckKind::Multicast;
    let evidence = blocked.iter().map(|check| describe_multicast_failure(check, facts));

    if blocked
        .iter()
        .any(|check| check.receive_error == Some(MulticastFailure::PortTaken))
    {
        let fix = "Stop it, or let it share UDP port 5353; Covey retries automatically.";
        return CheckView::new(kind, verdict, "Another program blocks the multicast port")
            .with_evidence(evidence)
            .with_fix(format!("{fix} {WORKAROUND}"));
    }

    if blocked.iter().any(|check| lacks_consent(check)) {
        let fix = "Allow Covey in System Settings, under Privacy & Security, Local Network, and \
                   start it again. If it is not listed there, run `covey node` in Terminal, which \
                   needs no consent.";
        return CheckView::new(
            kind,
            verdict,
            "macOS may be blocking Covey's access to the local network",
        )
        .with_evidence(evidence)
        .with_fix(fix);
    }

    let addresses: BTreeSet<_> = blocked.iter().map(|check| check.group).collect();
    let groups = addresses
        .iter()
        .map(IpAddr::to_string)
        .collect::<Vec<_>>()
        .join(" and ");
    let commands = facts.firewall_commands("udp", "5353");
    let fix =
        format!("Allow UDP port 5353 from and to {groups} in this computer's firewall{commands}.");
    CheckView::new(kind, verdict, "Multicast is blocked on this computer")
        .with_evidence(evidence)
        .with_fix(format!("{fix} {WORKAROUND}"))
}

/// Returns `true` if sending failed the way it does when the user has not granted Local Network
/// access on macOS (Apple, TN3179). Only IPv4 counts, because Apple's internal IPv6-only interfaces
/// may report the same error even with that permission.
fn lacks_consent(check: &MulticastCheck) -> bool {
    /// `EHOSTUNREACH`, with its number on macOS.
    const ERROR: &str = "No route to host (os error 65)";

    check.group.is_ipv4() && check.send_error.as_deref() == Some(ERROR)
}

/// Counts the reachable nodes on other machines whose multicast announcements we should have heard.
/// Returns 0 if we heard any announcement, because the network then does deliver multicast.
fn count_unannounced(facts: &DoctorFacts<'_>) -> usize {
    let peers = &facts.evidence.peers;
    if peers.iter().any(|peer| peer.announced.is_some()) {
        return 0;
    }

    // We ask for announcements only on the addresses in our `listen` setting, so we expect none
    // from a node that we reach through another address.
    peers
        .iter()
        .filter(|peer| is_remote(peer) && peer.result.is_ok())
        .filter(|peer| peer.address.is_some_and(|ip| facts.excluded_address(ip).is_none()))
        .count()
}

/// Checks a node with multicast disabled. That is a fault only if no configured address or DNS name
/// replaces multicast.
fn check_disabled_multicast(facts: &DoctorFacts<'_>) -> CheckView {
    let has_configured_peers = facts.evidence.sources.iter().any(|source| {
        matches!(source.kind, SourceKind::Address | SourceKind::Dns)
            && source.state != SourceState::Failing
    });
    let verdict = if has_configured_peers {
        Verdict::Unknown
    } else {
        Verdict::Warn
    };

    let evidence = "The settings say `mdns = false`, or Covey runs with `--no-mdns`.";
    let check = CheckView::new(CheckKind::Multicast, verdict, "Multicast is off")
        .with_evidence([evidence.to_owned()]);
    if has_configured_peers {
        return check;
    }

    check.with_fix(
        "Start Covey without `mdns = false` in covey.toml and without `--no-mdns`, or name a \
         computer under `peers` or `dns`.",
    )
}

/// Describes the failure of multicast on an interface.
fn describe_multicast_failure(check: &MulticastCheck, facts: &DoctorFacts<'_>) -> String {
    let MulticastCheck { interface, ip, group, send_error, receive_error, .. } = check;
    let reason = match (receive_error, send_error) {
        (Some(MulticastFailure::PortTaken), _) => {
            let owner = facts.machine.multicast_owner.as_deref().unwrap_or("another program");
            format!("{owner} holds UDP port 5353 and does not share it")
        }
        (Some(MulticastFailure::Refused(error)), _) => {
            format!("nothing can be received from {group}: {error}")
        }
        (None, Some(error)) => format!("nothing could be sent to {group}: {error}"),
        (None, None) => format!("the test message to {group} was not received"),
    };

    format!("{interface} ({ip}): {reason}.")
}

fn is_remote(peer: &PeerCheck) -> bool {
    peer.address.is_some_and(|ip| !ip.is_loopback())
}

/// Checks for ports of this machine that other nodes cannot reach.
pub(super) fn firewall(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Firewall;
    let mut blocked_lines = Vec::new();
    let mut open_lines = Vec::new();
    let mut unchecked_lines = Vec::new();

    for peer in facts.evidence.peers.iter().filter(|peer| is_remote(peer)) {
        let Ok(answer) = &peer.result else { continue };
        let name = facts.name(peer.node);

        // A port on which this node does not listen says nothing about the firewall.
        if let Some((network, ip)) = peer.address.and_then(|ip| facts.excluded_address(ip)) {
            unchecked_lines.push(format!(
                "{name} is connected by {network}, where this computer does not listen: add `{ip}` \
                 to `listen` in covey.toml, or to the command line as `--listen {ip}`."
            ));
            continue;
        }

        // The peer has tried to connect back to our two ports: for joining (lobby) and for members
        // (fabric).
        let Some((lobby, fabric)) = answer.reached else {
            unchecked_lines.push(format!("{name} responds, but did not check the ports."));
            continue;
        };

        let peer_lines = describe_blocked_ports(facts, &name, [lobby, fabric]);
        if peer_lines.is_empty() {
            open_lines.push(format!("{name} reached both ports of this computer."));
        }
        blocked_lines.extend(peer_lines);
    }

    if !blocked_lines.is_empty() {
        let ports = facts.ports();
        let verdict = if open_lines.is_empty() {
            Verdict::Fail
        } else {
            Verdict::Warn
        };
        let commands = facts.firewall_commands("tcp", &ports);
        return CheckView::new(kind, verdict, "Other computers cannot reach this one")
            .with_evidence(blocked_lines.into_iter().chain(open_lines))
            .with_fix(format!(
                "Open TCP ports {ports} in this computer's firewall{commands}. If they are open, \
                 check the other computer's firewall."
            ));
    }

    if open_lines.is_empty() {
        if unchecked_lines.is_empty() {
            unchecked_lines.push("No other computer could test them over the network.".to_owned());
        }
        let title = "The ports of this computer were not checked";
        return CheckView::new(kind, Verdict::Unknown, title).with_evidence(unchecked_lines);
    }

    CheckView::new(kind, Verdict::Ok, "Other computers reach this one").with_evidence(open_lines)
}

/// Returns a sentence for each port of this machine that the node `name` could not reach.
fn describe_blocked_ports(
    facts: &DoctorFacts<'_>,
    name: &str,
    probes: [ProbeResult; 2],
) -> Vec<String> {
    let mut lines = Vec::new();
    for (port, probe) in facts.evidence.ports.iter().zip(probes) {
        let failure = match probe {
            ProbeResult::Open => continue,
            ProbeResult::Refused => "was refused at",
            ProbeResult::Silent => "got no answer from",
        };

        let number = port.bound_port.unwrap_or(port.configured_port);
        let usage = port_usage(port.network);
        lines.push(format!("{name} {failure} TCP port {number} ({usage})."));
    }
    lines
}

/// Checks for nodes that are announced but unreachable.
pub(super) fn one_way(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::OneWay;
    let mut unreachable_lines = Vec::new();
    let mut unchecked_lines = Vec::new();
    let mut reachable_count = 0;

    for peer in &facts.evidence.peers {
        let failure = match &peer.result {
            Ok(_) => {
                reachable_count += 1;
                continue;
            }
            Err(CheckFailure::Unreachable) => "but unreachable",
            Err(CheckFailure::Silent) => "but does not respond",
            // Reported by the version check.
            Err(CheckFailure::Version) => continue,
        };

        // A node that neither responds nor announces itself is simply offline.
        let Some(announced_ip) = peer.announced else { continue };
        let announcement =
            format!("{} is announced by multicast at {announced_ip}", facts.name(peer.node));

        // The failure counts only if we tried the address that the node announces.
        if peer.was_asked_as_announced() {
            unreachable_lines.push(format!("{announcement}, {failure}."));
        } else {
            unchecked_lines.push(format!("{announcement}, and was not checked there yet."));
        }
    }

    if !unreachable_lines.is_empty() {
        let verdict = if reachable_count == 0 {
            Verdict::Fail
        } else {
            Verdict::Warn
        };
        return CheckView::new(kind, verdict, "Some computers are found but unreachable")
            .with_evidence(unreachable_lines)
            .with_fix(
                "Open TCP ports 4700 and 4701 in that computer's firewall, or the ports that \
                 `covey doctor` shows there.",
            );
    }

    if !unchecked_lines.is_empty() {
        let title = "Some computers are found but not checked yet";
        return CheckView::new(kind, Verdict::Unknown, title).with_evidence(unchecked_lines);
    }

    match reachable_count {
        0 => CheckView::new(kind, Verdict::Unknown, "No other computers found")
            .with_evidence(["No computer is announced, and none responds.".to_owned()]),
        1 => CheckView::new(kind, Verdict::Ok, "All found computers are reachable")
            .with_evidence(["1 computer responds.".to_owned()]),
        count => CheckView::new(kind, Verdict::Ok, "All found computers are reachable")
            .with_evidence([format!("{count} computers respond.")]),
    }
}

/// Checks the connections to members.
pub(super) fn members(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Members;
    let others: Vec<_> = facts.views.nodes.iter().filter(|row| !row.this).collect();
    if others.is_empty() {
        return CheckView::new(kind, Verdict::Unknown, "This cluster has no other computers")
            .with_evidence(["There are no connections to check.".to_owned()]);
    }

    let mut blocked_lines = Vec::new();
    let mut offline_lines = Vec::new();
    let mut connected_count = 0;
    for row in &others {
        let name = facts.name(row.id);
        match row.state {
            NodeState::Alive => connected_count += 1,
            // A graceful leave or an announced sleep is not a fault.
            NodeState::Left | NodeState::Sleeping => {}
            NodeState::Resuming => offline_lines.push(format!("{name} is syncing after sleep.")),
            NodeState::Suspect | NodeState::Down | NodeState::Unseen => {
                if let Some(blockage) = describe_blockage(facts, row.id) {
                    blocked_lines.push(format!("{name} {blockage}."));
                } else {
                    offline_lines.push(format!("{name} {}.", describe_absence(facts, row)));
                }
            }
        }
    }

    if !blocked_lines.is_empty() {
        return CheckView::new(kind, Verdict::Fail, "A computer is online but unreachable")
            .with_evidence(blocked_lines.into_iter().chain(offline_lines))
            .with_fix(
                "Open Covey's port in the firewalls of both computers: TCP port 4701, or the port \
                 that `covey doctor` shows there.",
            );
    }

    if !offline_lines.is_empty() {
        return CheckView::new(kind, Verdict::Warn, "Some computers are offline")
            .with_evidence(offline_lines)
            .with_fix(
                "Start Covey there, or check the network. If a computer is gone for good, remove \
                 it on the Computers page.",
            );
    }

    CheckView::new(kind, Verdict::Ok, "All computers are connected").with_evidence([format!(
        "{connected_count} of {} other computers are online.",
        others.len()
    )])
}

/// Describes a member that is evidently online although we have no connection to it, which points
/// to a firewall. Returns `None` if nothing shows that it is online.
fn describe_blockage(facts: &DoctorFacts<'_>, member: NodeId) -> Option<&'static str> {
    let peers = &facts.evidence.peers;

    if peers.iter().any(|peer| peer.node == member && peer.result.is_ok()) {
        Some("responds, but its port for members is unreachable")
    } else if peers
        .iter()
        .any(|peer| peer.node == member && peer.was_asked_as_announced())
    {
        Some("is announced, but unreachable")
    } else {
        None
    }
}

/// Describes a disconnected member that is not known to be online.
fn describe_absence(facts: &DoctorFacts<'_>, member: &NodeView) -> &'static str {
    let peers = &facts.evidence.peers;
    if peers
        .iter()
        .any(|peer| peer.node == member.id && peer.announced.is_some())
    {
        return "is announced at an address that was not checked yet";
    }

    match member.state {
        NodeState::Suspect => "does not respond",
        NodeState::Unseen => "has not connected since Covey started here",
        _ => "is offline",
    }
}
