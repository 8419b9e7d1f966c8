//! Commands of a history as the steps that the shell of a node takes for them.
//!
//! The steps are in the memory of one process, and end with it. They follow `control` and
//! `operations` of `covey-node`, which the simulator cannot run. Adoptions and releases are in
//! `compose`.

use std::{collections::VecDeque, time::Duration};

use covey_history_checker::{Action, Agent, Command as UserCommand, Computer, Home, Outcome};
use covey_node_logic::{
    Command, Node,
    data_folders::ReplacementProgress,
    migration::HandOverReason,
    node::{NodeState, SpecVersionState},
    problems,
    procedures::restore,
};
use covey_simulator::World;
use covey_types::{
    Name, Ticket,
    agent::{AgentSpec, DataFolder, Program, Runtime},
};

use super::driver::find_snapshot;
use crate::{harness::name, originals::stack};

/// Time for which a check waits for a copy in progress.
const COPY_TIMEOUT: Duration = Duration::from_secs(10);
/// Time after which any other step fails.
const STEP_TIMEOUT: Duration = Duration::from_mins(2);

/// Command in progress.
pub(super) struct Operation {
    from: Computer,
    stages: VecDeque<Stage>,
    /// World time at which the first of `stages` began.
    since: Duration,
    pub(super) outcome: Option<Outcome>,
}

enum Stage {
    /// Refuses an operation that endangers data.
    Check(problems::Operation),
    Send(Command),
    AwaitReply(Ticket),
    /// Waits for the verdict on the latest version of an agent.
    AwaitTrial(Name),
    /// Waits until a computer has no agents.
    AwaitDrain(Computer),
    /// Copies all snapshots of a computer to the one that runs the operation.
    Evacuate(Computer),
    /// Waits until another computer has caught up with the data on this one.
    AwaitCopies,
    /// Waits for the outcome of the restore with this id.
    AwaitRestore(Name, u64),
}

impl Operation {
    pub(super) fn new(
        world: &mut World,
        home: &Home,
        from: Computer,
        command: &UserCommand,
    ) -> Self {
        let stages = stages(world, home, from, command);
        let outcome = stages.is_none().then(|| Outcome::Failed("not possible".to_owned()));
        Self { from, stages: stages.unwrap_or_default().into(), since: world.now(), outcome }
    }

    /// Returns the operation that gives a command, unless one of `checks` finds data at stake.
    pub(super) fn checked(
        world: &World,
        from: Computer,
        checks: Vec<problems::Operation>,
        command: Command,
    ) -> Self {
        let stages = checks.into_iter().map(Stage::Check).chain([Stage::Send(command)]);
        Self { from, stages: stages.collect(), since: world.now(), outcome: None }
    }

    /// Takes all steps that need no more time.
    pub(super) fn advance(&mut self, world: &mut World) {
        while self.outcome.is_none() {
            match self.try_stage(world) {
                Ok(false) if world.now() < self.since + STEP_TIMEOUT => return,
                Ok(false) => self.fail(world, "timed out".to_owned()),
                Err(error) => self.fail(world, error),
                Ok(true) => {
                    self.stages.pop_front();
                    self.since = world.now();
                    self.outcome = self.stages.is_empty().then_some(Outcome::Done);
                }
            }
        }
    }

    fn fail(&mut self, world: &mut World, error: String) {
        let is_stop = matches!(self.stages.back(), Some(Stage::Send(Command::Leave)));
        if is_stop && world.node(self.from).is_some() {
            world.command(self.from, Command::EndHandOver);
        }
        self.outcome = Some(Outcome::Failed(error));
    }

    /// Returns `true` if the first stage is complete.
    fn try_stage(&mut self, world: &mut World) -> Result<bool, String> {
        let node = world.node(self.from).ok_or("the node has ended")?;
        match &self.stages[0] {
            Stage::Check(operation) => {
                let stakes = node.data_at_stake(operation);
                let is_late = world.now() >= self.since + COPY_TIMEOUT;
                let refusal = stakes.iter().find(|stake| stake.is_lasting || is_late);
                refusal.map_or(Ok(stakes.is_empty()), |stake| Err(stake.text.clone()))
            }
            Stage::Send(command) => {
                self.stages[0] = Stage::AwaitReply(world.command(self.from, command.clone()));
                Ok(false)
            }
            Stage::AwaitReply(ticket) => {
                let reply = world.reply(*ticket).transpose();
                reply
                    .map(|outcome| outcome.is_some())
                    .map_err(|error| error.to_string())
            }
            Stage::AwaitTrial(name) => has_passed_trial(node, name),
            Stage::AwaitDrain(computer) => {
                let member = Some(world.id(*computer));
                let mut agents = node.agents().into_iter().filter(|agent| agent.should_run);
                Ok(agents.all(|agent| agent.node.is_some() && agent.node != member))
            }
            Stage::Evacuate(computer) => {
                let view = world.node_view(self.from, *computer);
                let is_alive = view.is_some_and(|view| view.state == NodeState::Alive);
                if !is_alive || !world.machine(*computer).powered {
                    return Err("the computer does not list its snapshots".to_owned());
                }

                for name in node.data_names() {
                    for snapshot in world.catalog(*computer, &name).snapshots.iter().rev() {
                        if !world.copy_snapshot(&name, snapshot.clone(), *computer, self.from) {
                            return Err("a snapshot was not copied".to_owned());
                        }
                    }
                }
                Ok(true)
            }
            Stage::AwaitCopies => Ok(node.awaited_copies().is_empty()),
            Stage::AwaitRestore(name, id) => match node.replacement_progress(name, *id) {
                ReplacementProgress::Pending => Ok(false),
                ReplacementProgress::Done => Ok(true),
                ReplacementProgress::Failed(reason) | ReplacementProgress::Unknown(reason) => {
                    Err(reason)
                }
            },
        }
    }
}

fn has_passed_trial(node: &Node, name: &Name) -> Result<bool, String> {
    match node
        .spec_versions(name)
        .into_iter()
        .next()
        .map(|version| version.state)
    {
        Some(SpecVersionState::Failed { reason, .. }) => Err(reason),
        Some(SpecVersionState::Updating { .. }) => {
            Ok(node.agent(name).is_some_and(|agent| !agent.should_run))
        }
        Some(_) | None => Ok(true),
    }
}

/// Returns the stages of a command; `None` if the computer does not know its subject.
fn stages(
    world: &mut World,
    home: &Home,
    from: Computer,
    command: &UserCommand,
) -> Option<Vec<Stage>> {
    let name = name(Agent::Notes.name());
    let is_unadopted = home.has_stack && world.node(from)?.spec(&name).is_none();
    Some(match command {
        UserCommand::Restore(id) => {
            let (standing, stored) = find_snapshot(world, from, id)?;
            let id = world.offer_files(&stored.snapshot);
            let replacement =
                Box::new(restore::replacement(id, &stored.snapshot, standing, stored.nodes));
            let command = Command::ReplaceData { name: name.clone(), replacement };
            vec![Stage::Send(command), Stage::AwaitRestore(name, id)]
        }
        UserCommand::Discard(id) => {
            vec![Stage::Send(Command::DiscardSnapshot { name, id: id.parse().ok()? })]
        }
        UserCommand::AcceptLoss => vec![Stage::Send(Command::AcceptDataLoss { name })],
        // Only the home of a stack can release or adopt it.
        UserCommand::Release => return None,
        UserCommand::Agent(Agent::Notes, Action::Start) if is_unadopted => return None,
        UserCommand::Agent(agent, action) => agent_stages(world, home, from, *agent, *action)?,
        UserCommand::Shutdown => {
            vec![
                Stage::AwaitCopies,
                Stage::Check(problems::Operation::Stop),
                Stage::Send(Command::HandOver {
                    before: HandOverReason::Shutdown,
                    limit: STEP_TIMEOUT,
                }),
                Stage::AwaitCopies,
                Stage::Check(problems::Operation::Stop),
                Stage::Send(Command::Leave),
            ]
        }
        UserCommand::Leave => vec![
            Stage::AwaitCopies,
            Stage::Check(problems::Operation::Leave),
            Stage::Send(Command::HandOver {
                before: HandOverReason::Departure,
                limit: STEP_TIMEOUT,
            }),
            Stage::Send(Command::LeaveCluster),
        ],
        UserCommand::Retire(computer) => {
            let node = world.id(*computer);
            let mut members = world.node(from)?.members();
            members.find(|(member, _, state)| *member == node && state.is_present())?;
            vec![
                Stage::Send(Command::Drain { node, deadline: Duration::from_mins(1) }),
                Stage::AwaitDrain(*computer),
                Stage::Evacuate(*computer),
                Stage::Check(problems::Operation::Retire(node)),
                Stage::Send(Command::Revoke { node }),
            ]
        }
    })
}

fn agent_stages(
    world: &World,
    home: &Home,
    from: Computer,
    agent: Agent,
    action: Action,
) -> Option<Vec<Stage>> {
    let node = world.node(from)?;
    let name = name(agent.name());
    let Some(spec) = node.spec(&name) else {
        let data = (agent == Agent::Notes).then(DataFolder::default);
        let pin = home
            .preferred
            .filter(|_| data.is_some())
            .map(|computer| world.id(computer));
        let spec = Box::new(AgentSpec { data, ..AgentSpec::new(name, program("serve", 0)) });
        let create = Stage::Send(Command::StartAgent { spec, pin, replace: false });
        return (action == Action::Start).then(|| vec![create]);
    };

    let mut spec = AgentSpec::clone(spec);
    let stack_home = spec.home_of_data();
    let runtime = |script, version| match stack_home {
        Some(home) => stack(home, script, version).runtime,
        None => program(script, version),
    };
    let send = |command| Some(vec![Stage::Send(command)]);
    let checked = |check, command| Some(vec![Stage::Check(check), Stage::Send(command)]);
    match action {
        Action::Start => return send(Command::ResumeAgent { name }),
        Action::Stop => return send(Command::StopAgent { name }),
        Action::Restart => return send(Command::RestartAgent { name }),
        Action::Remove => {
            return checked(problems::Operation::Remove(spec.name), Command::RemoveAgent { name });
        }
        Action::Move(to) => {
            let command = Command::MoveAgent { name, to: Some(world.id(to)) };
            return checked(problems::Operation::Move(spec.name), command);
        }
        Action::Edit => spec.restart.max_restarts += 1,
        Action::Scale(replicas) => spec.replicas = replicas,
        Action::Update(version) => spec.runtime = runtime("serve", version),
        Action::BadUpdate(version) => spec.runtime = runtime("crash", version),
        Action::RollBack => {
            let previous = node.spec_versions(&name).first()?.previous?;
            spec = AgentSpec::clone(node.spec_version(&name, previous)?);
        }
    }
    Some(vec![Stage::Send(Command::UpdateAgent { spec: Box::new(spec) }), Stage::AwaitTrial(name)])
}

fn program(script: &str, version: u32) -> Runtime {
    let command = vec![script.to_owned(), version.to_string()];
    Runtime::Program(Program { command, ..Program::default() })
}

/// Returns the version of the program in a specification.
pub(super) fn version_of(spec: &AgentSpec) -> u32 {
    if let Runtime::Project(project) = &spec.runtime {
        return project.services["app"].command[1].parse().unwrap();
    }

    let Runtime::Program(program) = &spec.runtime else {
        panic!("{} is no program", spec.name)
    };
    program.command[1].parse().unwrap()
}
