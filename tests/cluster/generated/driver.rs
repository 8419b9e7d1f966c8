//! Driver of histories for real nodes.
//!
//! Replies are read by single fields, so that `COVEY_BIN` can name another version of the program.

use std::{
    io::Write as _,
    net::{Ipv4Addr, TcpStream},
    path::{Path, PathBuf},
    sync::Arc,
    thread::{self, JoinHandle},
    time::Duration,
};

use covey_cluster::{
    Address, Lan, TIMEOUT, all_processes,
    api::{NodeId, Role},
    field, hold, pair_as, read_to_end, require_root,
};
use covey_history_checker::{
    Agent, Command, Computer, Driver, Event, Home, Instance, Load, Outcome, Snapshot, SnapshotKind,
    Write, WriteId,
};
use covey_simulator::rng::SimRng;
use serde_json::{Value, json};

use super::{
    commands::RunningCommand,
    machine::{Departure, Machine},
    workload::{Part, Workload},
};

/// Interval between the requests of a client.
const REQUEST_INTERVAL: Duration = Duration::from_secs(1);

/// Computers of a history, on a network with a router.
pub(super) struct RealHome {
    pub(super) home: Home,
    pub(super) lan: Arc<Lan>,
    pub(super) machines: Vec<Machine>,
    /// Replaced computers, whose logs a failure prints too.
    pub(super) former_machines: Vec<Machine>,
    pub(super) workload: Workload,
    /// Id of the cluster.
    pub(super) cluster: Value,
    /// Chooses between the forms of a step that only real files distinguish.
    pub(super) rng: SimRng,
    /// `true` for even seeds only, because the status never calls data with excluded files safe.
    pub(super) excludes_films: bool,
    /// Library that the nodes preload.
    pub(super) library: Option<PathBuf>,
    /// Lead of the wall clocks of the nodes.
    pub(super) skipped: Duration,
    command: Option<RunningCommand>,
    /// Last request of the client at each computer.
    requests: Vec<Option<JoinHandle<()>>>,
    next_requests_at: Duration,
}

impl RealHome {
    /// Starts and pairs the computers; `None` if the test is skipped.
    pub(super) fn new(home: &Home, seed: u64, library: Option<&Path>) -> Option<Self> {
        require_root()?;
        let lan = Lan::with_router(home.computers.try_into().ok()?)?;
        let mut machines: Vec<Machine> = Vec::new();
        for computer in 0..home.computers {
            let mut machine = Machine::new(&lan, home, computer);
            machine.power_on(Duration::ZERO, library);
            if let Some(founder) = machines.first() {
                pair_as(Role::Admin, &machine.node, &founder.node);
            }
            machines.push(machine);
        }

        let mut workload = Workload::new(home);
        let excludes_films = seed.is_multiple_of(2);
        if !excludes_films {
            workload.waive(Part::ExcludedFile);
        }

        let real_home = Self {
            home: home.clone(),
            lan,
            cluster: field(&machines[0].status().unwrap_or_default(), "/cluster"),
            requests: machines.iter().map(|_| None).collect(),
            machines,
            former_machines: Vec::new(),
            workload,
            excludes_films,
            rng: SimRng::new(seed, 0),
            library: library.map(Path::to_owned),
            skipped: Duration::ZERO,
            command: None,
            next_requests_at: Duration::ZERO,
        };
        (0..home.computers).for_each(|computer| real_home.await_members(computer, home.computers));
        Some(real_home)
    }

    /// Sends a write through the gateway of each computer whose client does not wait any more.
    fn send_requests(&mut self) {
        const HEAD: &str = "POST / HTTP/1.1\r\nContent-Length: 0\r\nConnection: close\r\n";

        self.next_requests_at = self.now() + REQUEST_INTERVAL;
        for (machine, request) in self.machines.iter().zip(&mut self.requests) {
            let is_usable = machine.is_awake() && machine.departure.is_none();
            if is_usable && request.as_ref().is_none_or(JoinHandle::is_finished) {
                let address = Address::of(&machine.node, Agent::Notes.name());
                // The program itself reports the write, even if the response is lost.
                *request = Some(thread::spawn(move || drop(address.exchange(HEAD, read_to_end))));
            }
        }
    }

    fn computer_of(&self, id: NodeId) -> Option<Computer> {
        self.machines.iter().position(|machine| machine.node.id() == id)
    }

    fn parse_snapshot(&self, view: &Value) -> Snapshot {
        let kind = match field::<String>(view, "/standing").as_str() {
            "newest" => SnapshotKind::Newest,
            "earlier" | "superseded" => SnapshotKind::History,
            "conflict" | "last_seconds" | "unreplicated" | "failed_update" => {
                SnapshotKind::Conflict
            }
            "removed" => SnapshotKind::Removed,
            standing => panic!("the model knows no standing {standing:?}"),
        };
        let nodes: Vec<NodeId> = field(view, "/nodes");
        let computers = nodes.into_iter().filter_map(|id| self.computer_of(id)).collect();
        Snapshot { id: field(view, "/id"), kind, computers }
    }
}

impl Driver for RealHome {
    fn now(&self) -> Duration {
        self.workload.now()
    }

    fn wait(&mut self, duration: Duration, load: Load) {
        for (computer, machine) in self.machines.iter().enumerate() {
            self.workload
                .set_flag(computer, "outside", machine.departure == Some(Departure::Left));
            self.workload.set_flag(computer, "logger", load == Load::Logger);
        }
        if load == Load::Clients && self.now() >= self.next_requests_at {
            self.send_requests();
        }

        hold(duration);
    }

    fn skip(&mut self, duration: Duration) {
        self.skipped += duration;
    }

    fn take_writes(&mut self) -> Vec<Write> {
        self.workload.take_writes()
    }

    fn begin(&mut self, from: Computer, command: &Command) {
        let line = self.prepare(from, command);
        let node = &self.machines[from].node;
        self.command = Some(RunningCommand::spawn(node, self.workload.path(), line));
    }

    fn outcome(&mut self) -> Option<Outcome> {
        self.command.as_mut()?.outcome()
    }

    fn inject(&mut self, computer: Computer, event: Event) -> bool {
        self.apply(computer, event);
        true
    }

    fn instances(&mut self, agent: Agent) -> Vec<Instance> {
        let present = self.machines.iter().filter(|machine| self.is_present(machine));
        let nodes: Vec<_> = present.map(|machine| &machine.node).collect();
        let mut processes = all_processes(&nodes);
        processes.retain(|name, _| name.split('.').next() == Some(agent.name()));

        let mut instances = Vec::new();
        for (name, processes) in processes {
            for process in processes {
                let computer = self.computer_of(process.node).unwrap();
                let run = process.pid.into();
                if self.workload.port(computer, run).is_some() {
                    instances.push(Instance { name: name.clone(), computer, run });
                }
            }
        }
        instances
    }

    fn folder(&mut self, instance: &Instance) -> Vec<WriteId> {
        // A request through a gateway would count as service to a client.
        let port = self.workload.port(instance.computer, instance.run).unwrap();
        let response = self.lan.inside(self.machines[instance.computer].node.host(), || {
            let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
            stream.set_read_timeout(Some(TIMEOUT))?;
            stream.write_all(b"GET /notes HTTP/1.0\r\n\r\n")?;
            read_to_end(&mut stream)
        });

        // An instance that has ended meanwhile shows no writes.
        let response = response.unwrap_or_default();
        serde_json::from_str(response.lines().last().unwrap_or_default()).unwrap_or_default()
    }

    fn snapshots(&mut self, from: Computer) -> Vec<Snapshot> {
        let request = json!({ "name": Agent::Notes.name() });
        let history = self.machines[from].ask("data.history", &request);
        let views: Vec<Value> =
            history.map(|reply| field(&reply, "/snapshots")).unwrap_or_default();
        views.iter().map(|view| self.parse_snapshot(view)).collect()
    }

    fn read(&mut self, from: Computer, id: &str) -> Option<Vec<WriteId>> {
        let copy = tempfile::tempdir().ok()?;
        let request = json!({ "name": Agent::Notes.name(), "snapshot": id, "folder": copy.path() });
        let reply = self.machines[from].ask("data.get", &request)?;
        self.workload
            .read_copy(copy.path())
            .filter(|_| field::<u64>(&reply, "/left_out/total") == 0)
    }

    fn is_called_safe(&mut self, from: Computer) -> bool {
        let status = self.machines[from].status();
        status.is_some_and(|status| field::<String>(&status, "/summary").contains("All data"))
    }

    fn status(&mut self, from: Computer) -> String {
        let node = &self.machines[from].node;
        let output_of = |line: &str| {
            let output = self
                .lan
                .inside(node.host(), || node.covey().args(line.split(' ')).output());
            format!("\n$ covey {line}\n{}", String::from_utf8_lossy(&output.unwrap().stdout))
        };
        ["status", "agent ls", "agent why notes", "data ls notes"]
            .map(output_of)
            .concat()
    }

    fn apply_remedies(&mut self, from: Computer) -> Vec<String> {
        let machine = &self.machines[from];
        let problems = machine
            .status()
            .map(|status| field::<Vec<Value>>(&status, "/problems"));
        let remedies_of = |problem: Value| field::<Vec<Value>>(&problem, "/remedies");

        let mut texts = Vec::new();
        for remedy in problems.into_iter().flatten().flat_map(remedies_of) {
            let action = &remedy["action"];
            if let Some(command) = action["command"].as_str().filter(|name| *name != "open") {
                let result = machine.node.ask(command, &action["arguments"]);
                texts.push(format!("{}: {result:?}", field::<String>(&remedy, "/line")));
            }
        }
        texts
    }
}
