//! Commands of people, given on the command line.

use std::{
    fs::File,
    io::{self, Seek as _},
    path::Path,
    process::{Child, Stdio},
};

use covey_cluster::{Lan, Node, until};
use covey_history_checker::{Action, Agent, Command, Computer, Outcome};
use serde_json::json;

use super::{
    driver::RealHome,
    machine::{Departure, Machine},
    workload::Part,
};

/// Process of a command; killed on drop.
pub(super) struct RunningCommand {
    line: String,
    process: Child,
    output: File,
}

impl RunningCommand {
    /// Starts `covey` with the words of `line`, in `folder`.
    pub(super) fn spawn(node: &Node, folder: &Path, line: String) -> Self {
        let output = tempfile::tempfile().unwrap();
        let mut command = node.covey();
        command
            .args(line.split_whitespace())
            .current_dir(folder)
            .stdin(Stdio::null());
        command
            .stdout(output.try_clone().unwrap())
            .stderr(output.try_clone().unwrap());

        let process = node.lan().inside(node.host(), || command.spawn()).unwrap();
        Self { line, process, output }
    }

    pub(super) fn outcome(&mut self) -> Option<Outcome> {
        let status = self.process.try_wait().unwrap()?;
        if status.success() {
            return Some(Outcome::Done);
        }

        self.output.rewind().unwrap();
        let text = io::read_to_string(&self.output).unwrap();
        assert!(!text.contains("Usage:"), "`covey {}` is malformed: {text}", self.line);
        Some(Outcome::Failed(format!("{status}: {}", text.trim())))
    }
}

impl Drop for RunningCommand {
    fn drop(&mut self) {
        // The process may already have ended.
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

impl RealHome {
    /// Returns the arguments of a command, and records what the person gives up with it.
    pub(super) fn prepare(&mut self, from: Computer, command: &Command) -> String {
        if matches!(command, Command::Agent(Agent::Notes, Action::Remove | Action::Scale(2..))) {
            // A new agent or replica has its own folder.
            self.workload.waive(Part::ExcludedFile);
        }

        match command {
            Command::Agent(agent, action) => self.action_line(from, *agent, *action),
            Command::Restore(id) if self.rng.chance(500) => {
                // The other files may be of another side of a conflict.
                self.workload.waive(Part::CurrentFolder);
                format!("data restore notes {id} --path notes.db")
            }
            Command::Restore(id) => format!("data restore notes {id}"),
            Command::Discard(id) => format!("data discard notes {id}"),
            Command::AcceptLoss => "data accept-loss notes".to_owned(),
            Command::Release => "release notes --yes".to_owned(),
            Command::Shutdown => "node stop".to_owned(),
            Command::Leave => {
                self.machines[from].departure = Some(Departure::Left);
                "node leave".to_owned()
            }
            Command::Retire(computer) => {
                self.machines[*computer].departure = Some(Departure::Retired);
                format!("node retire computer{computer}")
            }
        }
    }

    fn action_line(&mut self, from: Computer, agent: Agent, action: Action) -> String {
        let name = agent.name();
        let set = |changes: String| format!("agent set {name} {changes}");
        match action {
            Action::Start => self.start_line(from, agent),
            Action::Stop => format!("stop {name} --wait 0s"),
            Action::Restart => format!("restart {name} --wait 0s"),
            Action::Remove => format!("rm {name}"),
            Action::Edit => set(format!("restart.max_restarts={}", 5 + self.rng.below(5))),
            Action::Scale(replicas) => set(format!("--replicas {replicas}")),
            Action::Update(version) => set(format!("--env VERSION={version} --env LIFETIME=inf")),
            Action::BadUpdate(version) => set(format!("--env VERSION={version} --env LIFETIME=2")),
            Action::RollBack => format!("rollback {name}"),
            Action::Move(computer) => format!("move {name} computer{computer}"),
        }
    }

    fn start_line(&self, from: Computer, agent: Agent) -> String {
        let name = agent.name();
        let knows_agent =
            |machine: &Machine| machine.ask("agent.spec", &json!({ "name": name })).is_some();
        let is_well = |machine: &Machine| {
            machine.is_awake()
                && machine.is_plugged
                && machine.room.is_none()
                && machine.departure.is_none()
        };
        if self.machines.iter().all(is_well) {
            // A computer that has only returned may still list an agent that was removed.
            until("the computers agree on the existence of the agent", || {
                self.machines.iter().all(knows_agent) || !self.machines.iter().any(knows_agent)
            });
        }
        if knows_agent(&self.machines[from]) {
            return format!("start {name}");
        }

        let data = if self.excludes_films {
            "--keep-data --exclude films/**"
        } else {
            "--keep-data"
        };
        let options = match (agent, self.home.preferred) {
            (Agent::Notes, Some(computer)) => format!("{data} --on computer{computer}"),
            (Agent::Notes, None) => data.to_owned(),
            (Agent::Web, _) => String::new(),
        };
        format!(
            "start {name} {options} --port 0 --env OUTSIDE={} --env ROUTER={} \
             --env VERSION=0 --env LIFETIME=inf -- python3 -S notes.py",
            self.workload.path().display(),
            Lan::ROUTER
        )
    }
}
