//! A single node, through its public API.

mod conversion;
mod events;
mod images;
mod jobs;
mod model_keys;
mod paths;
mod people;
mod probes;
mod problems;
mod projects;
mod repeated_events;
mod secrets;
mod sensors;
mod settings;
mod sites;
mod tcp_ports;

use std::{collections::BTreeMap, sync::Arc};

use covey_cluster_logic::cluster_state::Voters;
use covey_types::{
    agent::{
        AgentExit, AgentPhase, AgentSpec, Builtin, DataOperation, ExitReason, Port, Program,
        RestartRule, Runtime, Stdio,
    },
    alert::AlertRule,
    certificate::Role,
    ids::{Epoch, Incarnation, Name, Ticket},
    time::{Instant, Now, Wall},
};
use ed25519_dalek::SigningKey;

use crate::{
    event_store::Retention,
    message::SeqRange,
    node::{Command, Input, Machine, Node, Restore, StoredState},
    outbox::{CommandError, CommandOutcome, Effect, Entrance, StoreRecord},
    pairing::PairingSettings,
    problems::ProblemKind,
};

#[test]
fn first_start_founds_a_cluster_with_this_node_as_admin() {
    let node = TestNode::start();

    assert_eq!(node.node.role_of(node.node.id()), Some(Role::Admin));
    assert_eq!(node.node.nodes().len(), 1);
}

#[test]
fn reply_waits_until_its_records_are_on_disk() {
    let mut node = TestNode::start();

    node.command(Command::StartAgent { spec: Box::new(echo("a")), pin: None, replace: false });

    assert!(node.replies.is_empty());
    node.sync();
    assert_eq!(node.replies, [(Ticket(900), Ok(CommandOutcome::Done))]);
}

#[test]
fn lone_node_starts_desired_agents_at_once() {
    let mut node = TestNode::start();

    node.command(Command::StartAgent { spec: Box::new(echo("a")), pin: None, replace: false });

    assert_eq!(node.started.len(), 1);
    node.report_started("a");
    assert_eq!(node.phase("a"), Some(AgentPhase::Running));
}

#[test]
fn second_agent_of_one_name_is_refused() {
    let mut node = TestNode::start();
    node.command(Command::StartAgent { spec: Box::new(echo("a")), pin: None, replace: false });
    node.sync();
    node.replies.clear();

    node.command(Command::StartAgent { spec: Box::new(echo("a")), pin: None, replace: false });

    let name = Name::new("a").unwrap();
    assert_eq!(node.replies, [(Ticket(900), Err(CommandError::AgentExists { name }))]);
}

#[test]
fn flapping_agent_is_parked_after_its_restart_intensity() {
    let mut node = TestNode::start();
    node.command(Command::StartAgent { spec: Box::new(echo("a")), pin: None, replace: false });

    for _ in 0..=RestartRule::default().max_restarts {
        node.report_crash("a");
        node.run_for_ms(2_500);
    }

    assert_eq!(node.phase("a"), Some(AgentPhase::Failed));
    assert_eq!(node.started.len(), 1 + 5);
    let agents = node.node.agents();
    assert_eq!(agents[0].last_exit.as_ref().unwrap().reason, ExitReason::Exited { code: 1 });
}

#[test]
fn permanent_agent_keeps_trying_about_every_ten_seconds() {
    let mut node = TestNode::start();
    node.command(Command::StartAgent { spec: Box::new(echo("a")), pin: None, replace: false });
    for _ in 0..=RestartRule::default().max_restarts {
        node.report_crash("a");
        node.run_for_ms(2_500);
    }

    for attempt in 1..=4 {
        node.run_for_ms(4_900);
        assert_eq!(node.phase("a"), Some(AgentPhase::Failed));
        node.run_for_ms(7_700);
        assert_eq!(node.started.len(), 1 + 5 + attempt);
        node.report_crash("a");
    }
}

#[test]
fn restart_limit_is_final_for_a_transient_agent_and_in_a_group() {
    use covey_types::agent::{GroupStrategy, RestartPolicy, SupervisionGroup};

    let name = Name::new("all").unwrap();
    let group = SupervisionGroup { name, strategy: GroupStrategy::OneForAll, order: 0 };
    for (policy, group) in
        [(RestartPolicy::Transient, None), (RestartPolicy::Permanent, Some(group))]
    {
        let mut node = TestNode::start();
        let restart = RestartRule { policy, max_restarts: 0, ..RestartRule::default() };
        let spec = AgentSpec { restart, group, ..echo("a") };
        node.command(Command::StartAgent { spec: Box::new(spec), pin: None, replace: false });

        node.report_crash("a");
        node.run_for_ms(60_000);

        assert_eq!((node.started.len(), node.phase("a")), (1, Some(AgentPhase::Failed)));
    }
}

#[test]
fn failed_agent_starts_again_when_a_person_asks() {
    let mut node = TestNode::start();
    let restart = RestartRule { max_restarts: 0, ..RestartRule::default() };
    let spec = AgentSpec { restart, ..echo("a") };
    node.command(Command::StartAgent { spec: Box::new(spec), pin: None, replace: false });
    node.report_crash("a");
    assert_eq!(node.phase("a"), Some(AgentPhase::Failed));

    node.command(Command::RestartAgent { name: Name::new("a").unwrap() });

    assert_eq!(node.phase("a"), Some(AgentPhase::Starting));
}

#[test]
fn crash_after_a_manual_restart_waits_for_its_whole_delay() {
    let mut node = TestNode::start();
    let restart = RestartRule { backoff_ms: 10_000, ..RestartRule::default() };
    let spec = AgentSpec { restart, ..echo("a") };
    node.command(Command::StartAgent { spec: Box::new(spec), pin: None, replace: false });
    node.report_crash("a");
    node.run_for_ms(7_000);
    node.command(Command::RestartAgent { name: Name::new("a").unwrap() });
    assert_eq!(node.started.len(), 2);

    node.report_crash("a");
    // The first delay ends after at most 12.5 seconds, and the second after at least 14.5.
    node.run_for_ms(6_500);

    assert_eq!((node.started.len(), node.phase("a")), (2, Some(AgentPhase::BackingOff)));
}

#[test]
fn stopped_agent_is_released() {
    let mut node = TestNode::start();
    node.command(Command::StartAgent { spec: Box::new(echo("a")), pin: None, replace: false });
    node.report_started("a");

    node.command(Command::StopAgent { name: Name::new("a").unwrap() });
    node.report_exit("a", ExitReason::Stopped);

    assert_eq!(node.phase("a"), None);
    assert!(!node.node.agents()[0].should_run);
}

#[test]
fn restarted_node_runs_desired_agents_under_a_higher_epoch() {
    let mut node = TestNode::start();
    node.command(Command::StartAgent { spec: Box::new(echo("a")), pin: None, replace: false });
    node.sync();
    let first_epoch = node.started[0].1;

    let node = node.restart();

    assert_eq!(node.started.len(), 1);
    assert!(node.started[0].1 > first_epoch);
}

#[test]
fn failed_disk_makes_the_node_read_only() {
    let mut node = TestNode::start();
    node.command(Command::StartAgent { spec: Box::new(echo("a")), pin: None, replace: false });

    node.fail_disk();

    assert!(matches!(node.replies[0].1, Err(CommandError::ReadOnly { .. })));
    assert!(!node.node.status().writable);
    node.command(Command::Rename { name: "b".to_owned() });
    assert!(matches!(node.replies[1].1, Err(CommandError::ReadOnly { .. })));
}

#[test]
fn recovered_disk_retries_failed_writes_and_accepts_commands() {
    let mut node = TestNode::start();
    node.command(Command::StartAgent { spec: Box::new(echo("a")), pin: None, replace: false });
    let failed_writes = node.unsynced.clone();
    node.fail_disk();
    for (ticket, _) in failed_writes {
        node.input(Input::Appended { ticket });
    }

    node.input(Input::StoreRecovered);

    assert!(node.node.status().writable);
    node.command(Command::Rename { name: "b".to_owned() });
    node.sync();
    assert_eq!(node.replies.last().map(|(_, result)| result.is_ok()), Some(true));
}

#[test]
fn non_member_may_run_no_command() {
    let mut node = TestNode::start();
    let stranger = covey_types::NodeId([9; 32]);
    let command = Command::StopAgent { name: Name::new("a").unwrap() };

    node.input(Input::Command { ticket: Ticket(900), actor: stranger, command });

    assert_eq!(node.replies[0].1, Err(CommandError::Forbidden { required_role: Role::Admin }));
}

#[test]
fn lost_majority_is_the_first_problem_and_an_alert_until_it_is_back() {
    let mut node = TestNode::start();
    node.measure_for_seconds(1);
    assert_eq!((node.node.status().problems, node.alerts()), (vec![], vec![]), "nothing is known");

    node.input(Input::Voters(Voters { have: 0, need: 1 }));
    node.measure_for_seconds(40);

    assert_eq!(node.node.problems()[0].kind, ProblemKind::NoQuorum);
    assert_eq!(node.alerts(), [AlertRule::NoQuorum]);

    node.input(Input::Voters(Voters { have: 1, need: 1 }));
    node.measure_for_seconds(40);

    assert_eq!(node.node.status().problems, []);
    assert_eq!(node.alerts(), []);
}

/// Node whose disk and host perform their effects when the test steps them.
struct TestNode {
    node: Node,
    at_ms: u64,
    unsynced: Vec<(Ticket, Vec<StoreRecord>)>,
    disk: Vec<StoreRecord>,
    started: Vec<(Name, Epoch)>,
    data_operations: Vec<DataOperation>,
    /// TCP ports at which the node listens for agents.
    listeners: BTreeMap<u16, Name>,
    /// TCP ports at which the node listens for its containers.
    container_listeners: BTreeMap<u16, Name>,
    /// Agents that the node serves to the local network.
    entrance: Entrance,
    replies: Vec<(Ticket, Result<CommandOutcome, CommandError>)>,
    incarnation: u64,
}

impl TestNode {
    fn start() -> Self {
        Self::from_disk(1, 0, Vec::new(), 1)
    }

    /// Restores a node whose new events are numbered from `events_from` on.
    fn from_disk(incarnation: u64, at_ms: u64, disk: Vec<StoreRecord>, events_from: u64) -> Self {
        let mut shared = BTreeMap::new();
        let mut snapshots = BTreeMap::new();
        let mut locals = BTreeMap::new();
        let mut writes_since = None;
        let mut profile = None;
        let mut event_extents = BTreeMap::new();
        for record in &disk {
            match record.clone() {
                StoreRecord::Shared(write) => {
                    shared.insert((write.key.clone(), write.stamp.node), write);
                }
                StoreRecord::ForgetShared(key, writer) => drop(shared.remove(&(key, writer))),
                StoreRecord::Snapshot(name, Some(snapshot)) => {
                    drop(snapshots.insert(name, snapshot));
                }
                StoreRecord::Snapshot(name, None) => drop(snapshots.remove(&name)),
                StoreRecord::ClearShared => {
                    shared.clear();
                    writes_since = None;
                }
                StoreRecord::WritesSince(since) => writes_since = Some(since),
                StoreRecord::Local(name, variable) => drop(locals.insert(name, variable)),
                StoreRecord::Profile(stored_profile) => profile = Some(stored_profile),
                StoreRecord::Event(event) => {
                    event_extents.insert(event.origin, SeqRange::up_to(event.seq));
                }
                StoreRecord::EventsFrom { .. } => {}
            }
        }
        let restore = Restore {
            key: SigningKey::from_bytes(&[7; 32]),
            seed: [3; 32],
            default_name: "amber-otter".to_owned(),
            stored: StoredState {
                catalogs: Vec::new(),
                running_stacks: Vec::new(),
                incarnation: Incarnation(incarnation),
                profile,
                shared: shared.into_values().collect(),
                snapshots: snapshots.into_iter().collect(),
                writes_since,
                locals: locals
                    .into_iter()
                    .filter_map(|(name, stored_variable)| Some((name, stored_variable?)))
                    .collect(),
                event_extents,
                events_from,
                ..StoredState::default()
            },
            retention: Retention::default(),
            machine: Machine { os: "linux".to_owned(), ..Machine::default() },
            pairing: PairingSettings::default(),
            is_temporary: false,
        };
        let node = Node::new(now(at_ms), restore);
        let mut test_node = Self {
            node,
            at_ms,
            unsynced: Vec::new(),
            disk,
            started: Vec::new(),
            data_operations: Vec::new(),
            listeners: BTreeMap::new(),
            container_listeners: BTreeMap::new(),
            entrance: Entrance::default(),
            replies: Vec::new(),
            incarnation,
        };
        test_node.drain();
        test_node
    }

    fn restart(mut self) -> Self {
        self.sync();
        Self::from_disk(self.incarnation + 1, self.at_ms + 1_000, self.disk, 1)
    }

    fn command(&mut self, command: Command) {
        self.input(Input::Command { ticket: Ticket(900), actor: self.node.id(), command });
    }

    fn input(&mut self, input: Input) {
        self.node.handle(now(self.at_ms), input);
        self.drain();
    }

    /// Performs all pending effects of the node.
    fn drain(&mut self) {
        while let Some(effect) = self.node.poll_effect() {
            match effect {
                Effect::Append { ticket, records } => self.unsynced.push((ticket, records)),
                Effect::Listen(ports) => self.listeners = ports,
                Effect::ListenForContainers(ports) => self.container_listeners = ports,
                Effect::Serve(entrance) => self.entrance = *entrance,
                Effect::StartAgent { spec, epoch, .. } => {
                    let mut numbers = spec.ports.iter().filter_map(Port::tcp_number);
                    assert!(!numbers.any(|number| self.listeners.contains_key(&number)));
                    self.started.push((spec.name.clone(), epoch));
                }
                Effect::Data { operation, .. } => self.data_operations.push(operation),
                Effect::Reply { ticket, result } => self.replies.push((ticket, result)),
                _ => {}
            }
        }
    }

    /// Completes all pending writes to the disk.
    fn sync(&mut self) {
        for (ticket, records) in std::mem::take(&mut self.unsynced) {
            self.disk.extend(records);
            self.input(Input::Appended { ticket });
        }
    }

    fn fail_disk(&mut self) {
        for (ticket, _) in std::mem::take(&mut self.unsynced) {
            self.input(Input::AppendFailed { ticket, reason: "disk full".to_owned() });
        }
    }

    fn run_for_ms(&mut self, span_ms: u64) {
        let end = self.at_ms + span_ms;
        while let Some(due) = self.node.poll_timeout()
            && due.0 <= end * 1_000
        {
            self.at_ms = self.at_ms.max(due.0.div_ceil(1_000));
            self.node.handle_timeout(now(self.at_ms));
            self.drain();
        }
        self.at_ms = end;
    }

    /// Returns the name and epoch of the latest started instance of an agent.
    fn latest_instance(&self, name: &str) -> (Name, Epoch) {
        self.started
            .iter()
            .rev()
            .find(|(started, _)| started.as_str() == name)
            .cloned()
            .unwrap()
    }

    fn report_started(&mut self, name: &str) {
        let (name, epoch) = self.latest_instance(name);
        self.input(Input::AgentStarted { name, epoch });
    }

    fn report_crash(&mut self, name: &str) {
        self.report_started(name);
        self.report_exit(name, ExitReason::Exited { code: 1 });
    }

    fn report_exit(&mut self, name: &str, reason: ExitReason) {
        let (name, epoch) = self.latest_instance(name);
        self.input(Input::AgentExited {
            name,
            epoch,
            exit: AgentExit { reason, tail: Vec::new(), handling: false },
        });
    }

    /// Lets time pass, with the same breaches in every second.
    fn measure_for_seconds(&mut self, seconds: u32) {
        for _ in 0..seconds {
            self.run_for_ms(1_000);
            self.input(Input::Measured(self.node.breaches.clone()));
        }
    }

    /// Returns the rules of the active alerts.
    fn alerts(&self) -> Vec<AlertRule> {
        let alerts = crate::problems::alerts(&self.node.gossip);
        alerts
            .filter(|(_, alert)| alert.is_active())
            .map(|(key, _)| key.rule)
            .collect()
    }

    fn phase(&self, name: &str) -> Option<AgentPhase> {
        self.node
            .agents()
            .into_iter()
            .find(|agent| agent.id.as_str() == name)?
            .phase
    }
}

fn now(at_ms: u64) -> Now {
    Now { at: Instant(at_ms * 1_000), wall: Wall(1_700_000_000_000 + at_ms) }
}

fn echo(name: &str) -> AgentSpec {
    AgentSpec::new(Name::new(name).unwrap(), Runtime::Builtin { agent: Builtin::Echo })
}

#[test]
fn specification_round_trips_with_its_files() {
    let file = covey_types::agent::SpecFile {
        path: "main.py".to_owned(),
        contents: Arc::from(&b"print(1)"[..]),
        executable: false,
    };
    let spec = AgentSpec {
        runtime: Runtime::Program(Program {
            command: vec!["python3".to_owned(), "main.py".to_owned()],
            files: vec![file],
            stdio: Stdio::JsonRpc,
            ..Program::default()
        }),
        ports: vec![Port::default()],
        ..echo("a")
    };

    assert_eq!(covey_types::wire::decode(&covey_types::wire::encode(&spec)), Ok(spec));
}
