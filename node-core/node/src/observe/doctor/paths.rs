//! Checks of network paths: interfaces, multicast, firewalls and members.

use std::{collections::BTreeSet, net::IpAddr};

use covey_net::{
    CheckFailure, MulticastCheck, MulticastFailure, PeerCheck, ProbeResult, SourceKind, SourceState,
};
use covey_node_logic::node::NodeState;
use covey_types::NodeId;

use super::{CheckKind, CheckView, DoctorFacts, Verdict, facts::port_usage};

/// Checks for an active network interface.
pub(super) fn interfaces(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Interface;
    let (up, down): (Vec<_>, Vec<_>) =
        facts.evidence.interfaces.iter().partition(|address| address.up);
    if up.is_empty() {
        let down_lines =
            down.iter().map(|address| format!("{} is down or unplugged.", address.interface));
        let mut evidence: Vec<_> = down_lines.collect();
        evidence.dedup();
        if evidence.is_empty() {
            evidence.push("No interface but loopback has an address.".to_owned());
        }
        return CheckView::new(kind, Verdict::Fail, "No network connection")
            .with_evidence(evidence)
            .with_fix(
                "Connect the cable or join the wireless network. Covey continues without a \
                 restart.",
            );
    }
    let address_lines =
        up.iter().map(|address| format!("{} has {}.", address.interface, address.ip));
    let status = &facts.views.status;
    let witness = format!("Witness of a failover: {}.", status.witness.description());
    CheckView::new(kind, Verdict::Ok, "Connected to a network")
        .with_evidence(address_lines.chain((status.nodes_known > 1).then_some(witness)))
}

/// Checks multicast on every interface.
pub(super) fn multicast(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Multicast;
    let Some(checks) = &facts.evidence.multicast else { return check_disabled_multicast(facts) };
    let workaround = "Connecting by address always works: add the computer by its address on the \
                     page Computers.";
    // One working address family is enough for an interface.
    let passes = |check: &MulticastCheck| {
        checks.iter().any(|candidate| candidate.interface == check.interface && candidate.received)
    };
    let (passing, blocked): (Vec<_>, Vec<_>) = checks.iter().partition(|check| passes(check));
    if !blocked.is_empty() {
        let verdict = if passing.is_empty() { Verdict::Fail } else { Verdict::Warn };
        let is_port_taken =
            |check: &&MulticastCheck| check.receive_error == Some(MulticastFailure::PortTaken);
        let (title, fix) = if blocked.iter().any(is_port_taken) {
            let title = "Another program blocks the multicast port";
            let fix = "Stop it, or let it share UDP port 5353; Covey retries automatically.";
            (title, fix.to_owned())
        } else if blocked.iter().any(|check| lacks_consent(check)) {
            return report_missing_consent(verdict, &blocked, facts);
        } else {
            let commands = facts.firewall_commands("udp", "5353");
            let groups: BTreeSet<_> = blocked.iter().map(|check| check.group).collect();
            let groups: Vec<_> = groups.iter().map(IpAddr::to_string).collect();
            let fix = format!(
                "Let UDP port 5353 from and to {} pass this machine's firewall{commands}.",
                groups.join(" and ")
            );
            ("Multicast is blocked on this machine", fix)
        };
        return CheckView::new(kind, verdict, title)
            .with_evidence(
                blocked.into_iter().map(|check| describe_multicast_failure(check, facts)),
            )
            .with_fix(format!("{fix} {workaround}"));
    }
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
                 network. {workaround}"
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

/// Returns `true` for the error of a program that macOS keeps from the local network (Apple,
/// TN3179). Apple's internal interfaces, which have only IPv6, may report it at any time.
fn lacks_consent(check: &MulticastCheck) -> bool {
    /// `EHOSTUNREACH`, with its number on macOS.
    const ERROR: &str = "No route to host (os error 65)";

    check.group.is_ipv4() && check.send_error.as_deref() == Some(ERROR)
}

fn report_missing_consent(
    verdict: Verdict,
    blocked: &[&MulticastCheck],
    facts: &DoctorFacts<'_>,
) -> CheckView {
    CheckView::new(CheckKind::Multicast, verdict, "macOS may keep Covey from the local network")
        .with_evidence(blocked.iter().map(|check| describe_multicast_failure(check, facts)))
        .with_fix(
            "Allow Covey in System Settings, under Privacy & Security, Local Network, and start \
             it again. If it is not listed there, run `covey node` in Terminal, which needs no \
             consent.",
        )
}

/// Returns the number of reachable nodes on other machines if no node was announced by multicast.
fn count_unannounced(facts: &DoctorFacts<'_>) -> usize {
    let peers = &facts.evidence.peers;
    if peers.iter().any(|peer| peer.announced.is_some()) {
        return 0;
    }
    let remote_peers = peers.iter().filter(|peer| is_remote(peer) && peer.result.is_ok());
    // This node asks for announcements only where others can reach it.
    let listens_for = |ip: IpAddr| facts.excluded_address(ip).is_none();
    remote_peers.filter(|peer| peer.address.is_some_and(listens_for)).count()
}

/// Checks a node with multicast disabled. That is a fault only if no configured address or DNS name
/// replaces multicast.
fn check_disabled_multicast(facts: &DoctorFacts<'_>) -> CheckView {
    let has_configured_peers = facts.evidence.sources.iter().any(|source| {
        matches!(source.kind, SourceKind::Address | SourceKind::Dns)
            && source.state != SourceState::Failing
    });
    let verdict = if has_configured_peers { Verdict::Unknown } else { Verdict::Warn };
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
            let holder = facts.machine.multicast_holder.as_deref().unwrap_or("another program");
            format!("{holder} holds UDP port 5353 and does not share it")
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
        if let Some((network, ip)) = peer.address.and_then(|ip| facts.excluded_address(ip)) {
            unchecked_lines.push(format!(
                "{name} is connected by {network}, where this computer does not listen: add `{ip}` \
                 to `listen` in covey.toml, or to the command line as `--listen {ip}`."
            ));
            continue;
        }
        let Some((lobby, fabric)) = answer.reached else {
            unchecked_lines.push(format!("{name} responds, but did not check the ports."));
            continue;
        };
        let mut peer_lines = Vec::new();
        for (port, probe) in facts.evidence.ports.iter().zip([lobby, fabric]) {
            let number = port.bound_port.unwrap_or(port.configured_port);
            let usage = port_usage(port.network);
            match probe {
                ProbeResult::Open => {}
                ProbeResult::Refused => {
                    peer_lines.push(format!("{name} was refused at TCP port {number} ({usage})."));
                }
                ProbeResult::Silent => {
                    peer_lines
                        .push(format!("{name} got no answer from TCP port {number} ({usage})."));
                }
            }
        }
        if peer_lines.is_empty() {
            open_lines.push(format!("{name} reached both ports of this machine."));
        }
        blocked_lines.extend(peer_lines);
    }
    if !blocked_lines.is_empty() {
        let ports = facts.ports();
        let verdict = if open_lines.is_empty() { Verdict::Fail } else { Verdict::Warn };
        let commands = facts.firewall_commands("tcp", &ports);
        return CheckView::new(kind, verdict, "Other computers cannot reach this one")
            .with_evidence(blocked_lines.into_iter().chain(open_lines))
            .with_fix(format!(
                "Let TCP ports {ports} pass this machine's firewall{commands}. If they do, look at the \
                 firewall of the other machine."
            ));
    }
    if open_lines.is_empty() {
        if unchecked_lines.is_empty() {
            unchecked_lines.push("No other computer could test them over the network.".to_owned());
        }
        return CheckView::new(
            kind,
            Verdict::Unknown,
            "The ports of this computer were not checked",
        )
        .with_evidence(unchecked_lines);
    }
    CheckView::new(kind, Verdict::Ok, "Other computers reach this one").with_evidence(open_lines)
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
        // Without an announcement the node is currently offline.
        let Some(announced_ip) = peer.announced else { continue };
        let announcement =
            format!("{} is announced by multicast at {announced_ip}", facts.name(peer.node));
        if peer.was_asked_as_announced() {
            unreachable_lines.push(format!("{announcement}, {failure}."));
        } else {
            unchecked_lines.push(format!("{announcement}, and was not checked there yet."));
        }
    }
    if !unreachable_lines.is_empty() {
        let verdict = if reachable_count == 0 { Verdict::Fail } else { Verdict::Warn };
        return CheckView::new(kind, verdict, "Some computers are found but unreachable")
            .with_evidence(unreachable_lines)
            .with_fix(
                "Let TCP ports 4700 and 4701 pass the firewall of that machine, or the ports that \
                 this check names there.",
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
        return CheckView::new(kind, Verdict::Unknown, "This cluster has no other members")
            .with_evidence(["There are no connections to check.".to_owned()]);
    }
    let any_check = |node: NodeId, condition: fn(&PeerCheck) -> bool| {
        facts.evidence.peers.iter().any(|peer| peer.node == node && condition(peer))
    };
    let responds = |node| any_check(node, |peer| peer.result.is_ok());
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
            NodeState::Suspect | NodeState::Down | NodeState::Unseen if responds(row.id) => {
                blocked_lines
                    .push(format!("{name} responds, but its port for members is unreachable."));
            }
            NodeState::Suspect | NodeState::Down | NodeState::Unseen
                if any_check(row.id, PeerCheck::was_asked_as_announced) =>
            {
                blocked_lines.push(format!("{name} is announced, but unreachable."));
            }
            NodeState::Suspect | NodeState::Down | NodeState::Unseen
                if any_check(row.id, |peer| peer.announced.is_some()) =>
            {
                offline_lines
                    .push(format!("{name} is announced at an address that was not checked yet."));
            }
            NodeState::Suspect => offline_lines.push(format!("{name} does not respond.")),
            NodeState::Down => offline_lines.push(format!("{name} is offline.")),
            NodeState::Unseen => {
                offline_lines.push(format!("{name} has not connected since Covey started here."));
            }
        }
    }
    if !blocked_lines.is_empty() {
        return CheckView::new(kind, Verdict::Fail, "A member is online but unreachable")
            .with_evidence(blocked_lines.into_iter().chain(offline_lines))
            .with_fix(
                "Let the port of Covey pass the firewalls of both machines: TCP port 4701, or the \
                 one that this check names there.",
            );
    }
    if !offline_lines.is_empty() {
        return CheckView::new(kind, Verdict::Warn, "Some members are offline")
            .with_evidence(offline_lines)
            .with_fix(
                "Start Covey there, or check the network. If a computer is gone for good, remove \
                 it on the page Computers.",
            );
    }
    CheckView::new(kind, Verdict::Ok, "All members are connected")
        .with_evidence([format!("{connected_count} of {} other members are online.", others.len())])
}
