//! Views that a test publishes in place of a node.

use std::{collections::BTreeMap, sync::Arc};

use covey_node_logic::{
    message::DiscoveryMethod,
    node::{AgentView, NodeState, NodeView, StatusView},
    pairing::{NearbyView, PairingView},
};
use covey_types::{
    ClusterId, Name, NodeId, Wall,
    agent::{AgentKind, AgentPhase, Builtin, ProgramPolicy, RestartRule, Runtime},
    certificate::Role,
    event::{EventKind, EventRecord},
    hlc::Stamp,
    node_summary::DiskState,
};
use tokio::sync::watch;

use crate::{NodeHandle, Views, control::Control};

const THIS: NodeId = NodeId([1; 32]);
const OTHER: NodeId = NodeId([2; 32]);

/// Views that the test publishes.
pub(super) struct FakeViews(pub(super) watch::Sender<Arc<Views>>);

impl FakeViews {
    pub(super) fn new() -> Self {
        Self(watch::Sender::new(Arc::new(views())))
    }

    pub(super) fn change(&self, change: impl FnOnce(&mut Views)) {
        self.0.send_modify(|views| change(Arc::make_mut(views)));
    }

    /// The control interface of a real node, whose subscribers see these views instead of its own.
    pub(super) fn control(&self, node: &NodeHandle) -> Control {
        Control::new(NodeHandle { views: self.0.clone(), ..node.clone() })
    }
}

pub(super) fn event(seq: u64) -> Arc<EventRecord> {
    let stamp = Stamp { wall: Wall(seq), counter: 0, node: THIS };
    let kind = EventKind::MemberUp { node: OTHER };
    Arc::new(EventRecord { origin: THIS, seq, stamp, actor: None, payload: kind })
}

pub(super) fn agent(name: &str) -> AgentView {
    AgentView {
        remote_ports: Vec::new(),
        address: None,
        id: Name::new(name).unwrap(),
        kind: AgentKind::Builtin,
        traffic: None,
        runtime: Runtime::Builtin { agent: Builtin::Counter },
        redacted: false,
        ports: Vec::new(),
        capabilities: Vec::new(),
        restart: RestartRule::default(),
        stop_ms: 30_000,
        should_run: true,
        health: covey_node_logic::node::AgentHealth::Healthy,
        health_note: None,
        probes: Vec::new(),
        takeover: None,
        tied_to: Vec::new(),
        phase: Some(AgentPhase::Running),
        since: Some(Wall(5)),
        node: Some(THIS),
        pin: None,
        owner: THIS,
        restarts: 0,
        last_exit: None,
        last_exit_at: None,
        replica_of: None,
        waiting: Vec::new(),
        moving_to: None,
        data: None,
        replication: None,
        unattended: false,
        backup: None,
        unprotected: Vec::new(),
        group: None,
        depends_on: Vec::new(),
        updated: None,
        wait: None,
    }
}

pub(super) fn node(id: NodeId, name: &str) -> NodeView {
    NodeView {
        id,
        name: name.to_owned(),
        this: id == THIS,
        role: Role::Admin,
        state: NodeState::Alive,
        since: Wall(1),
        version: "0.1.0".into(),
        os: "linux".into(),
        arch: "x86_64".into(),
        cpus: 4,
        memory_mib: 8_192,
        cpu_percent: 10,
        used_mib: 1_000,
        messages_per_s: 0,
        agents: 1,
        ask: None,
        disk: DiskState::Healthy,
        labels: BTreeMap::new(),
        scheduling: None,
        programs: ProgramPolicy::Own,
        addresses: Vec::new(),
        started: None,
        link: None,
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
        device_people: BTreeMap::new(),
        verdict: None,
        drill: None,
    }
}

fn views() -> Views {
    let nearby = NearbyView {
        node: OTHER,
        name: "heron".into(),
        cluster: ClusterId([9; 32]),
        cluster_name: "heron".into(),
        members: 1,
        admits: true,
        version: "0.1.0".into(),
        os: "linux".into(),
        discovered_by: DiscoveryMethod::Mdns,
        seen: Wall(900),
        offers: false,
        incompatible: false,
    };
    Views {
        status: StatusView {
            node: THIS,
            name: "otter".into(),
            cluster: ClusterId([8; 32]),
            cluster_name: "otter".into(),
            role: Role::Admin,
            version: "0.1.0".into(),
            nodes_alive: 1,
            nodes_known: 1,
            agents_running: 1,
            agents_known: 1,
            converged: 1,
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
        },
        nodes: vec![node(THIS, "otter")],
        agents: vec![agent("adder")],
        pairing: PairingView { nearby: vec![nearby], ..PairingView::default() },
        events: vec![event(1), event(2)],
        traffic: Vec::new(),
    }
}
