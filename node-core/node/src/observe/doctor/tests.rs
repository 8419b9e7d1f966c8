//! Tests that the doctor names each cause, and that no check passes without evidence.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use covey_net::{
    CheckFailure, DuplicateIdentity, Evidence, InterfaceAddress, MulticastCheck, MulticastFailure,
    Network, PeerAnswer, PeerCheck, PortReport, ProbeResult, SourceKind, SourceReport, SourceState,
};
use covey_node_logic::{
    message::DiscoveryMethod,
    node::{NodeState, NodeView, StatusView},
    pairing::{NearbyView, PairingView},
    problems::{ProblemKind, ProblemView},
};
use covey_types::{ClusterId, NodeId, Wall, agent::ProgramPolicy, certificate::Role};

use super::{machine::Firewall, *};
use crate::{Views, base::options::UnusableSetting};

const OTHER: NodeId = NodeId([2; 32]);
const LAN: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);

/// Evidence of a healthy pair of nodes. Each test breaks one thing.
struct Case {
    evidence: Evidence,
    views: Views,
    config: DoctorConfig,
    machine: MachineEvidence,
}

impl Case {
    fn examine(&self) -> DoctorReport {
        let Self { evidence, views, config, machine } = self;
        examine(&DoctorFacts { evidence, views, config, machine })
    }

    /// Returns the check that must report the fault. All other checks must be unchanged.
    #[track_caller]
    fn assert_only(&self, kind: CheckKind, verdict: Verdict) -> CheckView {
        let report = self.examine();
        // Duplicate identities are detected by multicast.
        let lacks_multicast = !self.evidence.multicast.iter().flatten().any(|check| check.received);
        for check in &report.checks {
            let expected = if check.kind == kind {
                verdict
            } else if lacks_multicast && check.kind == CheckKind::Identity {
                Verdict::Unknown
            } else {
                Verdict::Ok
            };
            assert_eq!(check.verdict, expected, "{check:#?}");
        }
        let check = report.checks.into_iter().find(|check| check.kind == kind).unwrap();
        let is_fault = verdict > Verdict::Ok;
        assert_eq!(check.fix.is_some(), is_fault, "exactly the faults have a fix: {check:#?}");
        assert!(!is_fault || !check.evidence.is_empty(), "a fault has evidence: {check:#?}");
        check.fix.iter().for_each(|fix| assert_usable(fix));
        assert_eq!(report.verdict, verdict.max(Verdict::Ok));
        check
    }

    fn peer(&mut self) -> &mut PeerCheck {
        &mut self.evidence.peers[0]
    }

    fn answer(&mut self) -> &mut PeerAnswer {
        self.peer().result.as_mut().unwrap()
    }
}

/// Settings that the advice quotes must be valid. The tests of `covey-cli` check its commands.
#[track_caller]
fn assert_usable(advice: &str) {
    for quoted in advice.split('`').skip(1).step_by(2) {
        if quoted.contains(" = ") {
            assert!(toml::from_str::<crate::StartOptions>(quoted).is_ok(), "{quoted}");
        }
    }
}

#[test]
fn healthy_pair_has_no_findings() {
    for check in healthy().examine().checks {
        assert_eq!((check.verdict, &check.fix), (Verdict::Ok, &None), "{check:#?}");
    }
}

#[test]
fn lone_node_reports_which_checks_need_a_peer() {
    let mut case = healthy();
    case.evidence.peers.clear();
    case.views.nodes.truncate(1);

    let report = case.examine();

    assert_eq!(report.verdict, Verdict::Ok);
    let unknown = [CheckKind::Firewall, CheckKind::OneWay, CheckKind::Members, CheckKind::Version]
        .into_iter()
        .chain([CheckKind::Clock]);
    for kind in unknown {
        let check = report.checks.iter().find(|check| check.kind == kind).unwrap();
        assert_eq!(check.verdict, Verdict::Unknown, "{check:#?}");
    }
}

#[test]
fn unplugged_cable_is_named() {
    let mut case = healthy();
    case.evidence.interfaces[0].up = false;

    let check = case.assert_only(CheckKind::Interface, Verdict::Fail);

    assert_eq!(check.evidence, ["eth0 is down or unplugged."]);
}

#[test]
fn missing_consent_of_macos_is_named() {
    let mut case = healthy();
    let send_error = Some("No route to host (os error 65)".to_owned());
    case.evidence.multicast =
        Some(vec![MulticastCheck { received: false, send_error, ..multicast() }]);

    let fix = case.assert_only(CheckKind::Multicast, Verdict::Fail).fix.unwrap();

    assert!(fix.contains("Local Network") && !fix.contains("by address"), "{fix}");
}

#[test]
fn blocked_multicast_is_named_with_its_interface() {
    let mut case = healthy();
    let wlan = MulticastCheck {
        interface: "wlan0".to_owned(),
        received: false,
        send_error: Some("operation not permitted".to_owned()),
        ..multicast()
    };
    case.evidence.multicast.as_mut().unwrap().push(wlan);

    let partly_blocked = case.assert_only(CheckKind::Multicast, Verdict::Warn);
    case.evidence.multicast.as_mut().unwrap().remove(0);
    let fully_blocked = case.assert_only(CheckKind::Multicast, Verdict::Fail);

    assert!(
        partly_blocked.evidence[0].contains("wlan0")
            && partly_blocked.evidence[0].contains("not permitted")
    );
    assert_eq!(partly_blocked.evidence, fully_blocked.evidence);
}

#[test]
fn program_that_monopolizes_multicast_is_blamed_instead_of_a_firewall() {
    let mut case = healthy();
    let blocked_check = MulticastCheck {
        received: false,
        receive_error: Some(MulticastFailure::PortTaken),
        ..multicast()
    };
    case.evidence.multicast = Some(vec![blocked_check]);
    case.machine.multicast_owner = Some("mdnsd (process 12)".to_owned());

    let check = case.assert_only(CheckKind::Multicast, Verdict::Fail);

    let text = "eth0 (10.0.0.1): mdnsd (process 12) holds UDP port 5353 and does not share it.";
    assert_eq!(check.evidence, [text]);
    assert!(!check.fix.unwrap().contains("firewall"));
}

#[test]
fn interface_with_one_working_address_family_is_healthy() {
    let mut case = healthy();
    let v6 = MulticastCheck { ip: "fe80::1".parse().unwrap(), received: false, ..multicast() };
    case.evidence.multicast.as_mut().unwrap().push(v6);

    case.assert_only(CheckKind::Multicast, Verdict::Ok);
}

#[test]
fn missing_incoming_multicast_is_reported() {
    let mut case = healthy();
    case.peer().announced = None;

    let check = case.assert_only(CheckKind::Multicast, Verdict::Warn);

    assert!(check.fix.unwrap().contains("isolation"));
}

#[test]
fn disabled_multicast_is_a_fault_only_without_other_discovery() {
    let mut case = healthy();
    case.evidence.multicast = None;
    case.assert_only(CheckKind::Multicast, Verdict::Warn);

    case.evidence
        .sources
        .push(source(SourceKind::Dns, "nodes.lan", SourceState::Found));

    case.assert_only(CheckKind::Multicast, Verdict::Unknown);
}

#[test]
fn taken_port_is_named_with_its_owner() {
    let mut case = healthy();
    case.evidence.ports[0].bound_port = Some(40_000);
    case.machine.owners = vec![(4_700, "nginx (process 12)".to_owned())];

    let check = case.assert_only(CheckKind::Port, Verdict::Warn);

    assert_eq!(
        check.evidence[0],
        "Port 4700 is taken by nginx (process 12), so Covey uses port 40000 for joining."
    );
}

#[test]
fn local_firewall_is_reported_with_the_command_that_opens_it() {
    let mut case = healthy();
    case.answer().reached = Some((ProbeResult::Open, ProbeResult::Silent));
    case.machine.firewall = Some(Firewall::Ufw);

    let check = case.assert_only(CheckKind::Firewall, Verdict::Fail);

    assert_eq!(check.evidence, ["“heron” got no answer from TCP port 4701 (for members)."]);
    assert!(check.fix.unwrap().contains("`sudo ufw allow 4701/tcp`"));
    case.machine.firewall = Some(Firewall::Firewalld);
    let check = case.assert_only(CheckKind::Firewall, Verdict::Fail);
    let command = "`sudo firewall-cmd --permanent --add-port=4701/tcp`";
    assert!(check.fix.as_ref().unwrap().contains(command), "{check:?}");
}

#[test]
fn one_way_path_is_named() {
    let mut case = healthy();
    case.views.nodes.truncate(1);
    case.peer().result = Err(CheckFailure::Unreachable);

    let report = case.examine();

    let check = report
        .checks
        .iter()
        .find(|check| check.kind == CheckKind::OneWay)
        .unwrap();
    assert_eq!(check.verdict, Verdict::Fail);
    assert_eq!(
        check.evidence,
        ["02020202 is announced by multicast at 10.0.0.2, but unreachable."]
    );
}

/// All other computers lost power. Their earlier announcements are no evidence of a firewall.
#[test]
fn silent_member_is_reported_as_gone_and_not_as_firewalled() {
    for failure in [CheckFailure::Unreachable, CheckFailure::Silent] {
        let mut case = healthy();
        case.views.nodes[1].state = NodeState::Down;
        (case.peer().result, case.peer().announced) = (Err(failure), None);

        let report = case.examine();

        let findings: Vec<_> = report
            .checks
            .iter()
            .filter(|check| check.verdict > Verdict::Ok)
            .collect();
        assert_eq!(findings.len(), 1, "{findings:#?}");
        assert_eq!(findings[0].evidence, ["“heron” is offline."]);
    }
}

#[test]
fn member_that_announces_itself_and_is_not_reached_is_behind_a_firewall() {
    let mut case = healthy();
    case.views.nodes[1].state = NodeState::Down;
    case.peer().result = Err(CheckFailure::Unreachable);

    let report = case.examine();

    let check = report
        .checks
        .iter()
        .find(|check| check.kind == CheckKind::Members)
        .unwrap();
    assert!(check.fix.as_ref().unwrap().contains("firewalls"), "{check:?}");
}

/// A machine with many bridges announces itself from its LAN address, but was dialled at the
/// bridges' addresses.
#[test]
fn node_dialled_only_at_other_addresses_is_not_reported_as_firewalled() {
    for failure in [CheckFailure::Unreachable, CheckFailure::Silent] {
        let mut case = healthy();
        case.views.nodes[1].state = NodeState::Down;
        case.peer().result = Err(failure);
        case.peer().address = Some(IpAddr::from([172, 17, 0, 1]));

        let report = case.examine();

        let blames_firewall = |check: &&CheckView| {
            check.fix.as_ref().is_some_and(|fix| fix.contains("firewall"))
                || check.verdict == Verdict::Fail
        };
        assert_eq!(report.checks.iter().find(blames_firewall), None);
        let check = report
            .checks
            .iter()
            .find(|check| check.kind == CheckKind::OneWay)
            .unwrap();
        assert_eq!(check.verdict, Verdict::Unknown);
        let text = "“heron” is announced by multicast at 10.0.0.2, and was not checked there yet.";
        assert_eq!(check.evidence, [text]);
    }
}

/// With `--listen ::`, a node that is connected by IPv4 is refused there, and receives no request.
#[test]
fn address_family_left_out_of_listen_is_named_and_neither_firewall_nor_access_point_blamed() {
    let mut case = healthy();
    case.config.listen = vec![Ipv6Addr::UNSPECIFIED.into()];
    let v6 =
        InterfaceAddress { ip: "fe80::1".parse().unwrap(), ..case.evidence.interfaces[0].clone() };
    case.evidence.interfaces.push(v6);
    case.answer().reached = Some((ProbeResult::Refused, ProbeResult::Refused));
    case.peer().announced = None;

    let check = case.assert_only(CheckKind::Firewall, Verdict::Unknown);

    assert!(check.evidence[0].contains("`--listen 0.0.0.0`"), "{check:?}");
    case.config.listen.push(Ipv4Addr::UNSPECIFIED.into());
    let report = case.examine();
    let check = report
        .checks
        .iter()
        .find(|check| check.kind == CheckKind::Firewall)
        .unwrap();
    assert_eq!(check.verdict, Verdict::Fail);
}

/// The machine is on two networks, and listens only on the one that the peer is not on.
#[test]
fn network_left_out_of_listen_is_named_and_neither_firewall_nor_access_point_blamed() {
    let mut case = healthy();
    let second_interface = InterfaceAddress {
        interface: "eth1".to_owned(),
        ip: IpAddr::from([192, 168, 0, 5]),
        up: true,
    };
    case.config.listen = vec![second_interface.ip];
    case.evidence.interfaces.push(second_interface);
    case.machine.sources.insert(IpAddr::from([10, 0, 0, 2]), LAN.into());
    case.answer().reached = Some((ProbeResult::Refused, ProbeResult::Refused));
    case.peer().announced = None;

    let check = case.assert_only(CheckKind::Firewall, Verdict::Unknown);

    assert!(check.evidence[0].contains("`--listen 10.0.0.1`"), "{check:?}");
}

/// `--listen ::` on a machine that has only IPv4.
#[test]
fn node_that_listens_on_no_local_network_is_pointed_to_the_setting() {
    let mut case = healthy();
    case.config.listen = vec![Ipv6Addr::UNSPECIFIED.into()];
    case.evidence.peers.clear();
    case.views.nodes.truncate(1);

    let checks = case.examine().checks;

    let check = checks.iter().find(|check| check.kind == CheckKind::Port).unwrap();
    assert_eq!(check.verdict, Verdict::Fail);
    assert_eq!(check.evidence, ["eth0 has 10.0.0.1, which `listen` leaves out."]);
    assert!(check.fix.as_ref().unwrap().contains("--listen"), "{check:?}");
}

#[test]
fn member_behind_a_closed_fabric_port_is_named() {
    let mut case = healthy();
    case.views.nodes[1].state = NodeState::Down;

    let check = case.assert_only(CheckKind::Members, Verdict::Fail);

    assert!(check.evidence[0].contains("“heron” responds, but its port for members"));
}

/// A node of another cluster is not connected, and the reason is reported.
#[test]
fn other_clusters_are_named() {
    let mut case = healthy();
    case.views.pairing.nearby.push(nearby());

    let check = case.assert_only(CheckKind::OtherCluster, Verdict::Ok);

    assert!(check.evidence[0].contains("belongs to “other”"), "{check:?}");
}

#[test]
fn lone_node_beside_a_cluster_is_advised_to_join() {
    let mut case = healthy();
    case.views.nodes.truncate(1);
    case.views.pairing.nearby.push(nearby());

    let report = case.examine();

    let check = report
        .checks
        .iter()
        .find(|check| check.kind == CheckKind::OtherCluster)
        .unwrap();
    assert_eq!(check.verdict, Verdict::Warn);
    assert!(check.fix.as_ref().unwrap().contains("To join one of them"));
}

#[test]
fn different_and_incompatible_versions_are_distinguished() {
    let mut case = healthy();
    case.answer().version = "0.9.0".to_owned();
    case.views.nodes[1].version = "0.9.0".to_owned();
    case.assert_only(CheckKind::Version, Verdict::Warn);

    case.evidence.other_versions.push(OTHER);

    case.assert_only(CheckKind::Version, Verdict::Fail);

    case.evidence.other_versions.clear();
    let subject = covey_types::alert::Subject::Node(OTHER);
    let problem = ProblemView::new(ProblemKind::VersionRefused, subject, "Too old");
    case.views.status.problems.push(problem);

    case.assert_only(CheckKind::Version, Verdict::Fail);
}

#[test]
fn clock_skew_blames_the_local_clock_if_all_peers_agree() {
    let mut case = healthy();
    case.answer().clock_ms = -8_000;
    let check = case.assert_only(CheckKind::Clock, Verdict::Warn);
    assert_eq!(check.evidence, ["The clock of “heron” is 8 s behind this one."]);

    case.answer().clock_ms = 300_000;
    let second = case.evidence.peers[0].clone();
    case.evidence
        .peers
        .push(PeerCheck { node: NodeId([3; 32]), ..second });
    let check = case.assert_only(CheckKind::Clock, Verdict::Fail);

    assert_eq!(check.title, "This computer's clock is wrong");
}

#[test]
fn node_whose_events_are_dated_ahead_is_named() {
    let mut case = healthy();
    let subject = covey_types::alert::Subject::Node(OTHER);
    let problem = ProblemView::new(ProblemKind::ClockAhead, subject, "Clock out of sync");
    case.views.status.problems.push(problem);

    case.assert_only(CheckKind::Clock, Verdict::Fail);
}

#[test]
fn failed_backup_is_reported_unless_it_is_dismissed() {
    let mut case = healthy();
    let subject = covey_types::alert::Subject::Node(OTHER);
    let problem = ProblemView::new(ProblemKind::BackupFailed, subject, "The last backup failed")
        .remedy(covey_node_logic::problems::Remedy::view_backup())
        .detail("The disk is full.");

    case.views.status.problems = vec![problem.clone()];
    let check = case.assert_only(CheckKind::Backup, Verdict::Warn);
    assert_eq!(check.evidence, ["The last backup failed. The disk is full."]);

    case.views.status.problems = vec![problem.quiet()];
    assert_eq!(case.examine().verdict, Verdict::Ok);
}

#[test]
fn second_machine_with_our_identity_is_named() {
    let mut case = healthy();
    let address = "10.0.0.9:4700".to_owned();
    case.evidence.duplicate = Some(DuplicateIdentity { address, up_ms: 600_000, later: false });

    let check = case.assert_only(CheckKind::Identity, Verdict::Fail);

    assert!(check.evidence[0].contains("10.0.0.9:4700") && check.evidence[0].contains("10 min"));
}

#[test]
fn ignored_setting_is_reported() {
    let mut case = healthy();
    let key = "peers".to_owned();
    let reason = "it is no list".to_owned();
    case.config.unusable.push(UnusableSetting { key, reason });

    case.assert_only(CheckKind::Settings, Verdict::Warn);
}

#[test]
fn unreachable_seed_is_reported() {
    let mut case = healthy();
    let mut seed = source(SourceKind::Address, "nowhere.lan", SourceState::Failing);
    seed.error = Some("the name is not known".to_owned());
    case.evidence.sources.push(seed);

    let check = case.assert_only(CheckKind::Source, Verdict::Warn);

    assert_eq!(check.evidence, ["nowhere.lan: the name is not known."]);
}

#[test]
fn folder_of_this_machine_that_cannot_be_used_is_named() {
    let mut case = healthy();
    let mut folder = source(SourceKind::SameMachine, "/tmp/covey-1", SourceState::Failing);
    folder.error = Some("it is not a folder".to_owned());
    case.evidence.sources.push(folder);

    let check = case.assert_only(CheckKind::Source, Verdict::Warn);

    assert_eq!(check.evidence, ["/tmp/covey-1: it is not a folder."]);
}

#[test]
fn node_without_discovery_is_reported() {
    let mut case = healthy();
    case.evidence.sources[0].state = SourceState::Off;

    case.assert_only(CheckKind::Source, Verdict::Fail);
}

#[test]
fn join_key_is_listed_among_the_sources() {
    let mut case = healthy();
    case.config.join_key = Some(nearby().cluster);
    case.views.pairing.nearby.push(nearby());

    let sources = case.examine().sources;

    let key = sources
        .iter()
        .find(|source| source.kind == SourceKind::JoinKey)
        .unwrap();
    assert_eq!((key.state, key.found), (SourceState::Found, 1));
}

fn healthy() -> Case {
    let port =
        |network, port| PortReport { network, configured_port: port, bound_port: Some(port) };
    let answer = PeerAnswer {
        version: "0.1.0".to_owned(),
        clock_ms: 2,
        reached: Some((ProbeResult::Open, ProbeResult::Open)),
    };
    let evidence = Evidence {
        interfaces: vec![InterfaceAddress {
            interface: "eth0".to_owned(),
            ip: LAN.into(),
            up: true,
        }],
        multicast: Some(vec![multicast()]),
        ports: vec![port(Network::Lobby, 4_700), port(Network::Fabric, 4_701)],
        sources: vec![source(SourceKind::Mdns, "", SourceState::Found)],
        peers: vec![PeerCheck {
            node: OTHER,
            address: Some(IpAddr::from([10, 0, 0, 2])),
            announced: Some(IpAddr::from([10, 0, 0, 2])),
            result: Ok(answer),
        }],
        other_versions: Vec::new(),
        duplicate: None,
    };
    let views = Views {
        status: status(),
        nodes: vec![node(NodeId([1; 32]), "otter"), node(OTHER, "heron")],
        agents: Vec::new(),
        pairing: PairingView::default(),
        events: Vec::new(),
        traffic: Vec::new(),
    };
    Case { evidence, views, config: DoctorConfig::default(), machine: MachineEvidence::default() }
}

fn multicast() -> MulticastCheck {
    let interface = "eth0".to_owned();
    let group = Ipv4Addr::new(224, 0, 0, 251).into();
    MulticastCheck {
        interface,
        ip: LAN.into(),
        group,
        received: true,
        send_error: None,
        receive_error: None,
    }
}

fn source(kind: SourceKind, target: &str, state: SourceState) -> SourceReport {
    let found = u32::from(state == SourceState::Found);
    let target = target.to_owned();
    SourceReport { kind, target, state, tried_ms_ago: Some(1), found, error: None }
}

fn nearby() -> NearbyView {
    NearbyView {
        node: NodeId([7; 32]),
        name: "stranger".to_owned(),
        cluster: ClusterId([9; 32]),
        cluster_name: "other".to_owned(),
        members: 3,
        admits: true,
        version: "0.1.0".to_owned(),
        os: "linux".to_owned(),
        discovered_by: DiscoveryMethod::Mdns,
        seen: Wall(1),
        offers: false,
        incompatible: false,
    }
}

fn node(id: NodeId, name: &str) -> NodeView {
    NodeView {
        id,
        name: name.to_owned(),
        this: id != OTHER,
        role: Role::Admin,
        state: NodeState::Alive,
        since: Wall(1),
        version: "0.1.0".to_owned(),
        os: "linux".to_owned(),
        arch: "x86_64".to_owned(),
        cpus: 4,
        memory_mib: 8_192,
        cpu_percent: 10,
        used_mib: 1_000,
        messages_per_s: 0,
        agents: 1,
        ask: None,
        disk: covey_types::node_summary::DiskState::Healthy,
        labels: std::collections::BTreeMap::new(),
        programs: ProgramPolicy::Own,
        addresses: Vec::new(),
        started: None,
        link: None,
        scheduling: None,
        seen_by: Vec::new(),
        certified_by: None,
        certified: None,
        portable: false,
        managed: false,
        unattended: false,
        away: false,
        temperature_c: None,
        disk_mib: None,
        disk_used_mib: None,
        snapshot_free_mib: None,
        network_bytes_per_s: None,
        gpus: Vec::new(),
        person: None,
        device_people: std::collections::BTreeMap::new(),
        verdict: None,
        drill: None,
    }
}

fn status() -> StatusView {
    StatusView {
        node: NodeId([1; 32]),
        name: "otter".to_owned(),
        cluster: ClusterId([8; 32]),
        cluster_name: "otter".to_owned(),
        role: Role::Admin,
        version: "0.1.0".to_owned(),
        nodes_alive: 2,
        nodes_known: 2,
        agents_running: 0,
        agents_known: 0,
        converged: 2,
        messages_per_s: 0,
        writable: true,
        witness: covey_types::uplink::Witness::Router,
        headline: String::new(),
        summary: String::new(),
        verdict: None,
        problems: Vec::new(),
        frozen: None,
        questions: Vec::new(),
        network: None,
        away: false,
        former_members: Vec::new(),
    }
}
