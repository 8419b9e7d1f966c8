//! Shell for the real procedures that adopt and release the stack of a history.
//!
//! The shell runs on the stack's home, and takes one action at a time, so that a power loss can
//! fall between any two. It models the journal and the project's single container under Compose,
//! and panics if that container runs beside the agent's, or is left stopped.

use std::{collections::VecDeque, sync::Arc, task::Poll, time::Duration};

use covey_history_checker::{Action, Agent, Command as UserCommand, Computer, Outcome};
use covey_node_logic::{
    Command,
    problems::Operation as Risk,
    procedures::{
        AdoptionAction, AdoptionProcedure, JournalEntry, Next, Procedure, RecoveryAction,
        RecoveryProcedure, ReleaseAction, ReleaseProcedure, VolumeSurvey,
    },
};
use covey_simulator::World;
use covey_types::{
    Instant, Name,
    agent::{Runtime, ServicePhase, ServiceStatus},
};

use super::operation::Operation;
use crate::{harness::name, originals::stack};

/// Computer with the original folder of the stack.
pub(super) const HOME: Computer = 0;
/// Time that the agent gets to start or to stop; less than a person waits for a command.
const AGENT_TIMEOUT: Duration = Duration::from_mins(2);
/// Interval between two attempts at an unfinished journal entry.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Adoptions and releases on the home of the stack.
#[derive(Default)]
pub(super) struct Compose {
    pub(super) disk: ComposeDisk,
    /// Procedure in progress; it ends with the process of the node.
    task: Option<Task>,
    /// Command of a procedure that the node is executing.
    command: Option<Operation>,
    /// Command of a person that waits for an earlier hand-over. A real node refuses it, and the
    /// person tries again.
    queued: Option<UserCommand>,
    retry_at: Duration,
    pub(super) outcome: Option<Outcome>,
}

/// State that outlasts a power loss.
#[derive(Clone, Default)]
pub(super) struct ComposeDisk {
    journal: Option<JournalEntry<Container>>,
    /// `true` from the stop of the container by an adoption until it is parked or brought back.
    is_container_fenced: bool,
}

/// Record of the container of Compose.
#[derive(Clone)]
struct Container;

enum Task {
    Adoption(Run<AdoptionProcedure<Container>>),
    Release(Run<ReleaseProcedure>),
    Recovery(Box<Run<RecoveryProcedure<Container>>>),
}

/// Procedure with the actions that remain of its last step.
struct Run<P: Procedure> {
    procedure: P,
    actions: VecDeque<P::Action>,
}

impl<P: Procedure> Run<P> {
    fn new(procedure: P) -> Self {
        Self { procedure, actions: VecDeque::new() }
    }

    /// Passes the next action to `take`, unless the procedure waits or has ended.
    fn advance(
        &mut self,
        world: &mut World,
        take: impl FnOnce(&mut World, &mut P, P::Action) -> Result<(), String>,
    ) -> Poll<Result<(), String>> {
        loop {
            if let Some(action) = self.actions.pop_front() {
                take(world, &mut self.procedure, action)?;
                return Poll::Pending;
            }

            let now = Instant(0) + world.now();
            match self.procedure.step(world.node(HOME).unwrap(), now)? {
                Next::Act(actions) => self.actions = actions.into(),
                Next::Wait => return Poll::Pending,
                Next::Done => return Poll::Ready(Ok(())),
            }
        }
    }
}

impl Compose {
    /// Begins a command at the home and returns `true`, if it is an adoption or a release.
    pub(super) fn begin(&mut self, world: &World, command: &UserCommand) -> bool {
        let is_unadopted = world.node(HOME).is_some_and(|node| node.spec(&notes()).is_none());
        let is_hand_over = *command == UserCommand::Release
            || *command == UserCommand::Agent(Agent::Notes, Action::Start)
                && (is_unadopted || self.disk.journal.is_some());

        self.queued = is_hand_over.then(|| command.clone());
        self.outcome = None;
        is_hand_over
    }

    pub(super) fn is_busy(&self) -> bool {
        self.task.is_some() || self.queued.is_some()
    }

    /// Forgets all that is only in the memory of the node, if its process has ended.
    pub(super) fn notice_exit(&mut self, world: &World) {
        if world.node(HOME).is_none() {
            let outcome = Some(Outcome::Failed("the node has ended".to_owned()));
            *self = Self { disk: self.disk.clone(), outcome, ..Self::default() };
        }
    }

    /// Takes at most one action.
    pub(super) fn advance(&mut self, world: &mut World) {
        self.notice_exit(world);
        let process = world.machine(HOME).process.as_ref();
        if process.is_none_or(|process| process.frozen()) {
            return;
        }

        let Some(mut task) = self.task.take() else {
            self.task = self.next_task(world);
            return;
        };
        let Poll::Ready(result) = self.advance_task(world, &mut task) else {
            self.task = Some(task);
            return;
        };

        let Task::Recovery(run) = task else {
            self.task = Some(self.recovery(result.err()));
            return;
        };
        self.retry_at = world.now() + RETRY_INTERVAL;
        if self.queued.is_none() {
            let failure = result
                .err()
                .or(run.procedure.into_problem().map(|problem| problem.text));
            self.outcome = Some(failure.map_or(Outcome::Done, Outcome::Failed));
        }
    }

    /// Returns the recovery of an unfinished hand-over, or else the one that a person asks for.
    fn next_task(&mut self, world: &mut World) -> Option<Task> {
        let node = world.node(HOME)?;
        if self.disk.journal.is_some() {
            let is_due = node.is_settled() && self.retry_at <= world.now();
            return is_due.then(|| self.recovery(None));
        }
        assert!(!self.disk.is_container_fenced, "an adoption has left its container stopped");

        let name = notes();
        match (self.queued.take()?, node.spec(&name)) {
            (UserCommand::Release, Some(spec)) => {
                let is_at_home = spec.home_of_data() == Some(node.id());
                let obstacles = ReleaseProcedure::obstacles(node, &name);
                if !is_at_home || !obstacles.is_empty() {
                    self.outcome = Some(Outcome::Failed(format!("refused: {obstacles:?}")));
                    return None;
                }

                let is_away = ReleaseProcedure::is_away(node, &name);
                let release = ReleaseProcedure::new(Arc::clone(spec), is_away, AGENT_TIMEOUT);
                Some(Task::Release(Run::new(release)))
            }
            (UserCommand::Release, None) => {
                self.outcome = Some(Outcome::Failed("not possible".to_owned()));
                None
            }
            // The earlier hand-over has left the stack to Covey, so a start only resumes it.
            (_, Some(_)) => {
                let reply = world.ask(HOME, Command::ResumeAgent { name });
                self.outcome = Some(match reply {
                    Some(Ok(_)) => Outcome::Done,
                    failure => Outcome::Failed(format!("{failure:?}")),
                });
                None
            }
            (_, None) => {
                let spec = Arc::new(stack(node.id(), "serve", 0));
                Some(Task::Adoption(Run::new(AdoptionProcedure::new(spec, Vec::new()))))
            }
        }
    }

    fn recovery(&self, cause: Option<String>) -> Task {
        let entry = self.disk.journal.clone();
        let recovery = RecoveryProcedure::new(notes(), entry, cause, AGENT_TIMEOUT);
        Task::Recovery(Box::new(Run::new(recovery)))
    }

    fn advance_task(&mut self, world: &mut World, task: &mut Task) -> Poll<Result<(), String>> {
        if let Some(mut command) = self.command.take() {
            command.advance(world);
            match command.outcome {
                Some(Outcome::Done) => {}
                Some(Outcome::Failed(error)) => return Poll::Ready(Err(error)),
                None => {
                    self.command = Some(command);
                    return Poll::Pending;
                }
            }
        }

        match task {
            Task::Adoption(run) => {
                run.advance(world, |world, adoption, action| self.adopt(world, adoption, action))
            }
            Task::Release(run) => {
                run.advance(world, |world, release, action| self.release(world, release, action))
            }
            Task::Recovery(run) => {
                run.advance(world, |world, recovery, action| self.recover(world, recovery, action))
            }
        }
    }

    fn adopt(
        &mut self,
        world: &mut World,
        adoption: &mut AdoptionProcedure<Container>,
        action: AdoptionAction<Container>,
    ) -> Result<(), String> {
        match action {
            AdoptionAction::Record(entry) => self.disk.journal = Some(entry),
            AdoptionAction::Grant => world.grant_folder(HOME, &notes()),
            AdoptionAction::Precopy { .. } => world.precopy_original(HOME, &notes())?,
            AdoptionAction::ListContainers => {
                adoption.report_containers(Vec::new(), vec![Container]);
            }
            AdoptionAction::StopContainers(_) => self.disk.is_container_fenced = true,
            AdoptionAction::StartAgent { pin } => {
                assert!(self.disk.is_container_fenced, "the agent starts beside Compose");
                let spec = Box::new(stack(world.id(HOME), "serve", 0));
                let start = Command::StartAgent { spec, pin: Some(pin), replace: false };
                self.execute(world, Vec::new(), start);
            }
            AdoptionAction::Show(_) | AdoptionAction::CheckStart => {}
        }
        Ok(())
    }

    fn release(
        &mut self,
        world: &mut World,
        release: &mut ReleaseProcedure,
        action: ReleaseAction,
    ) -> Result<(), String> {
        let name = notes();
        match action {
            ReleaseAction::Record(entry) => self.disk.journal = Some(JournalEntry::Release(entry)),
            ReleaseAction::Execute(command) => self.execute(world, Vec::new(), *command),
            ReleaseAction::MoveAgent { to } => {
                let risks = vec![Risk::Move(name.clone()), Risk::Pin(name.clone(), to)];
                self.execute(world, risks, Command::MoveAgent { name, to: Some(to) });
            }
            ReleaseAction::AwaitContainers => check_no_instance(world)?,
            ReleaseAction::SurveyVolumes(spec) => {
                let Runtime::Project(project) = spec.runtime.clone() else {
                    panic!("{name} is no stack")
                };
                let survey = VolumeSurvey { project, own: Vec::new(), existing: [].into() };
                release.report_volumes(spec, survey);
            }
            ReleaseAction::WriteData { .. } => world.write_back(HOME, &name)?,
            ReleaseAction::RemoveAgent => {
                self.execute(
                    world,
                    vec![Risk::Remove(name.clone())],
                    Command::RemoveAgent { name },
                );
            }
            ReleaseAction::Show(_)
            | ReleaseAction::CheckInPlace
            | ReleaseAction::PrepareCompose(_) => {}
        }
        Ok(())
    }

    fn recover(
        &mut self,
        world: &mut World,
        recovery: &mut RecoveryProcedure<Container>,
        action: RecoveryAction<Container>,
    ) -> Result<(), String> {
        match action {
            RecoveryAction::Record(entry) | RecoveryAction::TryRecord(entry) => {
                self.disk.journal = Some(entry);
            }
            RecoveryAction::RemoveEntry => self.disk.journal = None,
            RecoveryAction::Execute(command) => self.execute(world, Vec::new(), *command),
            RecoveryAction::ReadServices => {
                let status =
                    ServiceStatus { phase: ServicePhase::Running, ..ServiceStatus::default() };
                let service = has_instance(world).then(|| ("app".to_owned(), status));
                recovery.report_services(service.into_iter().collect());
            }
            RecoveryAction::AwaitContainers => check_no_instance(world)?,
            RecoveryAction::Park(_) => self.disk.is_container_fenced = false,
            RecoveryAction::BringBack(_) => {
                assert!(!has_instance(world), "Compose starts beside the agent");
                self.disk.is_container_fenced = false;
                recovery.report_refusals(&[]);
            }
            RecoveryAction::Show(_)
            | RecoveryAction::CheckEngine
            | RecoveryAction::Revoke
            | RecoveryAction::TryRevoke
            | RecoveryAction::CleanUpRelease(_) => {}
        }
        Ok(())
    }

    fn execute(&mut self, world: &mut World, risks: Vec<Risk>, command: Command) {
        let operation = Operation::checked(world, HOME, risks, command);
        self.command.insert(operation).advance(world);
    }
}

fn check_no_instance(world: &World) -> Result<(), String> {
    if has_instance(world) {
        return Err("its containers do not stop".to_owned());
    }
    Ok(())
}

/// Returns `true` if the agent has a container on the home.
fn has_instance(world: &World) -> bool {
    let process = world.machine(HOME).process.as_ref().unwrap();
    process.host.instances().any(|(name, ..)| *name == notes())
}

fn notes() -> Name {
    name(Agent::Notes.name())
}
